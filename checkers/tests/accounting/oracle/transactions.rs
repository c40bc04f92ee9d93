//! Oracle for transactions that are seen whole, which tries every order of the transactions.

use tribunal_history::{History, Value, Verdict};

use super::{Op, OracleResult, count, done, ops};

/// Step of a transaction: whether it writes, the register and the value.
type Step = (bool, Value, Value);

fn steps(list: &Value) -> Vec<Step> {
    let Value::List(steps) = list else { panic!("{list}") };
    let step = |step: &Value| {
        let Value::List(parts) = step else { panic!("{step}") };
        (parts[0] == Value::text("w"), parts[1].clone(), parts[2].clone())
    };
    steps.iter().map(step).collect()
}

/// Register and value of each read that does not return the transaction's own latest write.
fn reads(op: &Op) -> Vec<(Value, Value)> {
    let Some(result) = &op.result else { return Vec::new() };
    let steps = steps(result);
    let is_own = |at: usize| {
        let own = steps[..at].iter().rfind(|step| step.0 && step.1 == steps[at].1);
        own.is_some_and(|own| own.2 == steps[at].2)
    };
    let mut reads: Vec<(Value, Value)> = (0..steps.len())
        .filter(|at| !steps[*at].0 && !is_own(*at))
        .map(|at| (steps[at].1.clone(), steps[at].2.clone()))
        .collect();
    reads.sort();
    reads.dedup();
    reads
}

/// Whether a read returns another value than the transaction's own latest write.
fn misses_own_write(op: &Op) -> bool {
    let steps = op.result.as_ref().map(steps).unwrap_or_default();
    steps.iter().enumerate().any(|(at, (writes, register, value))| {
        let own = steps[..at].iter().rfind(|step| step.0 && step.1 == *register);
        !writes && own.is_some_and(|own| own.2 != *value)
    })
}

fn writes(op: &Op, register: &Value) -> Vec<Value> {
    let steps = steps(&op.argument);
    steps.into_iter().filter(|step| step.0 && step.1 == *register).map(|step| step.2).collect()
}

/// All orders of `0..count`.
fn orders(count: usize) -> Vec<Vec<usize>> {
    let mut orders = vec![Vec::new()];
    for next in 0..count {
        let longer = |order: &Vec<usize>| {
            let order = order.clone();
            (0..=order.len()).map(move |at| {
                let mut longer = order.clone();
                longer.insert(at, next);
                longer
            })
        };
        orders = orders.iter().flat_map(longer).collect();
    }
    orders
}

/// Oracle for the checker `all-or-nothing`. Expects that every value is written once, and that no
/// transaction writes nil.
pub(crate) fn all_or_nothing(history: &History) -> OracleResult {
    let ops = ops(history);
    let (mut total, mut aborted, mut nowhere) = (0, 0, 0);
    let mut is_half = false;
    // For each read, the reading transaction, the register and the writing transaction; no writer
    // for the initial value.
    let mut seen: Vec<(usize, Value, Option<usize>)> = Vec::new();
    for (reader, op) in ops.iter().enumerate().filter(|(_, op)| done(op)) {
        for (register, value) in reads(op) {
            total += 1;
            if value.is_nil() {
                seen.push((reader, register, None));
                continue;
            }
            let writer = ops.iter().position(|other| writes(other, &register).contains(&value));
            let in_time =
                |writer: &usize| *writer != reader && ops[*writer].call.invoked < op.call.completed;
            match writer.filter(in_time) {
                None => nowhere += 1,
                Some(writer) if ops[writer].failed() => aborted += 1,
                Some(writer) if writes(&ops[writer], &register).last() != Some(&value) => {
                    is_half = true;
                }
                Some(writer) => seen.push((reader, register, Some(writer))),
            }
        }
    }
    // Whether each read saw an earlier write in this order. If `whole`, no transaction may see only
    // a part of another one.
    let fits = |order: &[usize], whole: bool| {
        let place = |writer: Option<usize>| {
            writer.map_or(0, |writer| 1 + order.iter().position(|it| *it == writer).unwrap())
        };
        seen.iter().all(|(reader, register, source)| {
            let others =
                seen.iter().filter(|(other, _, writer)| other == reader && writer.is_some());
            let mut newer = others.filter(|(_, _, writer)| {
                writer != source && !writes(&ops[writer.unwrap()], register).is_empty()
            });
            place(*source) < place(Some(*reader))
                && (!whole || newer.all(|(_, _, writer)| place(*writer) < place(*source)))
        })
    };
    let orders = orders(ops.len());
    // The initial value is older than every write.
    let misses = seen.iter().any(|(reader, register, source)| {
        let others = seen.iter().filter(|(other, _, _)| other == reader);
        let mut writers = others.filter_map(|(_, _, writer)| *writer);
        source.is_none() && writers.any(|writer| !writes(&ops[writer], register).is_empty())
    });
    let figures = vec![
        ("transactions", ops.len() as u64),
        ("reads", total),
        ("aborted reads", aborted),
        ("values from nowhere", nowhere),
    ];
    let (verdict, anomaly) = if is_half || misses {
        (Verdict::Invalid, "half a transaction")
    } else if aborted > 0 {
        (Verdict::Invalid, "aborted read")
    } else if nowhere > 0 {
        (Verdict::Invalid, "value from nowhere")
    } else if ops.iter().filter(|op| done(op)).any(misses_own_write) {
        (Verdict::Invalid, "own write missed")
    } else if !orders.iter().any(|order| fits(order, false)) {
        (Verdict::Invalid, "circular reads")
    } else if !orders.iter().any(|order| fits(order, true)) {
        (Verdict::Invalid, "half a transaction")
    } else if count(total > 0) == 0 {
        (Verdict::Unknown, "")
    } else {
        (Verdict::Valid, "")
    };
    (verdict, anomaly, figures)
}
