//! The checker `echo`: every answer repeats its request.

use tribunal_history::properties::ECHO;
use tribunal_history::{Finding, Function, Record};

use super::key_calls::{KeyCalls, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check};
use super::proof::Proof;
use super::unknown_reason::UnknownReason;
use crate::{Budget, Checker};

/// Checks that each `send` or `echo` that ended `ok` returned its argument. The verdict is unknown
/// if none ended `ok`.
///
/// O(n).
#[derive(Clone, Copy, Debug, Default)]
pub struct Echo;

impl Checker for Echo {
    fn name(&self) -> &'static str {
        Echo::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["wrong echo"]
    }
}

impl Account for Echo {
    const NAME: &'static str = ECHO;
    const OBJECT: &'static str = "the answers";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "every answer repeats its request"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let (mut answered, mut wrong) = (0, None);
        for (position, call) in key_calls.calls.iter().enumerate() {
            if call.function != Function::Send && key_calls.function(call) != "echo" {
                return Err(key_calls.unsupported(call, "echo").into());
            }
            if !is_ok(call) {
                continue;
            }
            answered += 1;
            if call.result() != Some(call.argument) && wrong.is_none() {
                wrong = Some(position);
            }
        }
        let figures = vec![("answered", answered)];
        Ok(match wrong {
            Some(position) => KeyResult::invalid(violation(key_calls, position), figures),
            None if answered == 0 => KeyResult::unknown("no request was answered", figures),
            None => KeyResult::valid(figures),
        })
    }
}

fn violation(key_calls: KeyCalls<'_>, position: usize) -> KeyViolation {
    let call = &key_calls.calls[position];
    let sent = key_calls.show(call.argument);
    let answer = call.result().map(|id| key_calls.show(id)).unwrap_or_default();
    let proof = Proof::new(key_calls, position, []);
    let argument = vec![format!("{} sent {sent} and got {answer}", proof.name(position))];
    KeyViolation {
        anomaly: "wrong echo",
        subject: String::new(),
        headline: format!("answered {sent} with {answer}"),
        at: call.completed_at,
        witness: proof.witness(format!("it was sent {sent}"), argument),
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{History, Nanos, Operation, Outcome, ProcessId, Value, Verdict};

    use super::*;

    fn judge(answers: &[i64]) -> Verdict {
        let mut history = History::new();
        for (number, answer) in answers.iter().enumerate() {
            let time = Nanos(number as u64);
            let operation = Operation::new(Function::Send, 0, Value::Int(number as i64));
            history.invoke(time, ProcessId(1), None, &operation).unwrap();
            history.complete(time, ProcessId(1), &Outcome::Ok(Value::Int(*answer))).unwrap();
        }
        let record = Record { history, ..Record::default() };
        Echo.check(&record, &Budget::DEFAULT)[0].verdict
    }

    #[test]
    fn an_answer_must_repeat_its_request() {
        assert_eq!(judge(&[0, 1, 2]), Verdict::Valid);
        assert_eq!(judge(&[0, 2, 2]), Verdict::Invalid);
        assert_eq!(judge(&[]), Verdict::Unknown);
    }
}
