//! Small histories with times, for tests.

use tribunal_history::{
    ErrorClass, Finding, Function, Nanos, NodeId, Operation, Outcome, ProcessId, Record, Value,
    Verdict,
};

/// Call of a process at node 1: its times in milliseconds, the operation as
/// `function key argument`, and its result, `fail` with an error, or `info`. Values are in JSON,
/// with single quotes.
pub(crate) type TimedCall<'a> = (u32, [u64; 2], &'a str, &'a str);

fn value(text: &str) -> Value {
    serde_json::from_str(&text.replace('\'', "\"")).expect("a value in JSON")
}

pub(crate) fn record(calls: &[TimedCall<'_>]) -> Record {
    record_on(|_| NodeId(1), calls)
}

/// As [`record`], with the node of each process.
pub(crate) fn record_on(node: fn(u32) -> NodeId, calls: &[TimedCall<'_>]) -> Record {
    let mut events: Vec<_> =
        calls.iter().flat_map(|it| [(it.1[0], false, it), (it.1[1], true, it)]).collect();
    events.sort_by_key(|(millis, ..)| *millis);
    let mut record = Record::default();
    for (millis, is_completion, &(process, _, operation, result)) in events {
        let (time, process) = (Nanos::from_millis(millis), ProcessId(process));
        let parts: Vec<&str> = operation.splitn(3, ' ').collect();
        let function = Function::from_name(parts[0]).expect("a function");
        let operation = Operation::new(function, value(parts[1]), value(parts[2]));
        let outcome = match result {
            "fail timeout" => Outcome::Fail(ErrorClass::Timeout),
            "fail rejected" => Outcome::Fail(ErrorClass::Rejected),
            "info" => Outcome::Info(ErrorClass::Timeout),
            _ => Outcome::Ok(value(result)),
        };
        match is_completion {
            true => record.history.complete(time, process, &outcome).unwrap(),
            false => {
                record.history.invoke(time, process, Some(node(process.0)), &operation).unwrap()
            }
        };
    }
    record
}

/// Anomalies of the findings that are not valid; `unknown` for one without a verdict.
pub(crate) fn anomalies(findings: &[Finding]) -> Vec<&str> {
    let mut names = Vec::new();
    for finding in findings.iter().filter(|it| it.verdict != Verdict::Valid) {
        names.push(if finding.verdict == Verdict::Invalid { &*finding.anomaly } else { "unknown" });
    }
    names
}
