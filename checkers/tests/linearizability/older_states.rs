//! A store whose only defect is that reads return older states shows no other anomaly.

use tribunal_checkers::{Budget, Verdict, find_checker};
use tribunal_history::{
    ErrorClass, Function, History, Nanos, Operation, Outcome, ProcessId, Random, Record, Seed,
    Value,
};

/// History of one key whose changes take effect within their calls. They write one of `values`
/// texts, and append if `functions` has that.
fn history(random: &mut Random, functions: &[Function], values: u64) -> History {
    let (mut history, mut states, mut count) = (History::new(), vec![String::new()], 0);
    let mut clients: Vec<_> = (0..4).map(|it| (ProcessId(it), None, None)).collect();
    for _ in 0..90 {
        let (process, invoked, answer) = &mut clients[random.below(4) as usize];
        if let Some(text) = answer.take() {
            let is_lost = random.chance(1, 10);
            let outcome =
                if is_lost { Outcome::Info(ErrorClass::Timeout) } else { Outcome::Ok(text) };
            history.complete(Nanos::ZERO, *process, &outcome).unwrap();
            process.0 += if is_lost { 4 } else { 0 };
        } else if let Some((function, text)) = invoked.take() {
            let text: String = text;
            match function {
                Function::Put => states.push(text.clone()),
                Function::Append => states.push(states[states.len() - 1].clone() + &text),
                _ => {}
            }
            let age = if random.chance(1, 4) { 1 + random.below(3) as usize } else { 0 };
            let seen = &states[(states.len() - 1).saturating_sub(age)];
            *answer = Some(Value::text(if function.is_read() { seen } else { &text }));
        } else {
            count += 1;
            let (function, text) =
                (*random.pick(functions).unwrap(), format!("{},", count % values));
            let argument = if function.is_read() { Value::Nil } else { Value::text(&text) };
            let operation = Operation::new(function, 0, argument);
            history.invoke(Nanos::ZERO, *process, None, &operation).unwrap();
            *invoked = Some((function, text));
        }
    }
    history
}

#[test]
fn reads_of_older_states_are_named_stale_or_lost() {
    use Function::{Append, Get, Put};
    let checker = (find_checker("kv").unwrap().make)();
    for (functions, values) in [(&[Get, Put, Append][..], u64::MAX), (&[Get, Put], 4)] {
        let mut stale = 0;
        for number in 0..300 {
            let history = history(&mut Seed(number).random(), functions, values);
            let record = Record { history, ..Record::default() };
            let found = checker.check(&record, &Budget::DEFAULT).remove(0);
            let is_stale = found.anomaly == "stale read";
            // Only the final reads of a run tell a late write from a lost one.
            let is_expected =
                found.verdict == Verdict::Valid || is_stale || found.anomaly == "lost write";
            assert!(is_expected, "{functions:?}, seed {number}: {found:?}");
            stale += u32::from(is_stale);
        }
        assert!(stale > 50, "{functions:?}: {stale}");
    }
}
