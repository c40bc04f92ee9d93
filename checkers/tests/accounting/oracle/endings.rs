//! Oracles for objects that are judged by their final reads. They try each reading of the history
//! that the manual allows.

use tribunal_history::{EventKind, History, Value, Verdict};

use super::elements::is_state;
use super::{Op, OracleResult, done, number, ops, subsets};

/// Reads that may be final, each with whether it is final in every reading of the history.
fn final_reads<'a>(history: &History, ops: &'a [Op]) -> Vec<(&'a Op, bool)> {
    let adds = || ops.iter().filter(|op| op.is("add") && !op.failed());
    let follows = |read: &Op, add: &Op| {
        read.call.invoked > if done(add) { add.call.completed } else { add.call.invoked }
    };
    let reads = ops.iter().filter(|op| op.is("read") && done(op));
    let late = reads.filter(|read| adds().all(|add| follows(read, add)));
    if history.has_final_marks() {
        let marked = late.filter(|read| history.is_marked_final(read.call.invoked));
        return marked.map(|read| (read, true)).collect();
    }
    // Operations that later went to the copy that `read` saw.
    let later = |read: &'a Op| {
        ops.iter().filter(move |op| {
            let same_node = op.call.node.is_some() && op.call.node == read.call.node;
            op.call.invoked > read.call.invoked
                && (same_node || op.call.process == read.call.process)
        })
    };
    let is_certain = |read: &'a Op| {
        let mut rest = history.events()[read.call.invoked as usize..].iter();
        let waited = rest.any(|event| {
            event.kind == EventKind::Info && history.function_name(event.function) == "add"
        });
        !waited && !later(read).any(Op::crashed)
    };
    let lasts = late.filter(|read| !later(read).any(|op| op.is("read") && done(op)));
    lasts.map(|read| (read, is_certain(read))).collect()
}

/// Result if `anomaly` names the error of a final read, or is empty.
fn by_final_reads(history: &History, anomaly: &dyn Fn(&[Op], &Op) -> &'static str) -> OracleResult {
    let ops = ops(history);
    let finals = final_reads(history, &ops);
    let wrong = finals.iter().map(|(read, certain)| (anomaly(&ops, read), *certain));
    let wrong: Vec<_> = wrong.filter(|(anomaly, _)| !anomaly.is_empty()).collect();
    let violation = wrong.iter().find(|(_, certain)| *certain);
    // A violation counts only the reads that are final in every reading.
    let counts = |certain: bool| certain || violation.is_none();
    let figures = vec![
        ("final reads", finals.iter().filter(|it| counts(it.1)).count() as u64),
        ("wrong", wrong.iter().filter(|it| counts(it.1)).count() as u64),
    ];
    match violation {
        Some((anomaly, _)) => (Verdict::Invalid, anomaly, figures),
        None if finals.is_empty() || !wrong.is_empty() => (Verdict::Unknown, "", figures),
        None => (Verdict::Valid, "", figures),
    }
}

/// Maelstrom's definition: a final read has the acknowledged adds and any of the uncertain ones.
pub(crate) fn pn_counter(history: &History) -> OracleResult {
    by_final_reads(history, &|ops, read| {
        let adds = || ops.iter().filter(|op| op.is("add"));
        let sum = |adds: &[&Op]| adds.iter().map(|add| number(&add.argument)).sum::<i64>();
        let base = sum(&adds().filter(|add| done(add)).collect::<Vec<_>>());
        let open: Vec<&Op> = adds().filter(|add| add.crashed()).collect();
        let seen = number(read.result.as_ref().unwrap_or(&Value::Nil));
        let is_sum = subsets(&open).any(|applied| base + sum(&applied) == seen);
        if is_sum { "" } else { "wrong final count" }
    })
}

pub(crate) fn converged_set(history: &History) -> OracleResult {
    let (verdict, anomaly, _figures_of_counters) = by_final_reads(history, &|ops, read| {
        let certain = final_reads(history, ops).into_iter().filter(|(_, is_certain)| *is_certain);
        let kept: Vec<Value> = certain.flat_map(|(read, _)| read.items()).collect();
        let mut adds = ops.iter().filter(|op| op.is("add"));
        let is_added = |element: &Value| {
            let mut adds = ops.iter().filter(|op| op.is("add") && !op.failed());
            adds.any(|add| add.argument == *element)
        };
        if is_state(ops, read) {
            ""
        } else if adds.any(|add| done(add) && !kept.contains(&add.argument)) {
            "lost element"
        } else if !read.items().iter().all(is_added) {
            "unexpected element"
        } else {
            "copies differ in the end"
        }
    });
    (verdict, anomaly, Vec::new())
}
