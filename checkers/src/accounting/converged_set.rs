//! The checker `converged-set`: in the end, every node shows every acknowledged element.

use tribunal_history::anomalies::COPIES_DIFFER_IN_THE_END;
use tribunal_history::properties::CONVERGED_SET;
use tribunal_history::{Finding, Record};

use super::final_reads::{Ending, FinalReads};
use super::key_calls::KeyCalls;
use super::key_result::KeyResult;
use super::key_totals::{Account, Failed, check_from};
use super::set::{ANOMALIES, FAILED_ADDS, PartlyMissing, judge_reads, reads};
use super::unknown_reason::UnknownReason;
use crate::start::Start;
use crate::{Budget, Checker};

/// Checks the final reads of an eventually consistent set. Each must contain every acknowledged
/// element, and only elements that were added.
///
/// Operations: `add` of an element, `read` of the list of all. [`super::PnCounter`] defines final
/// reads; other reads are not checked. [`super::Set`] defines lost and unexpected elements, but
/// one that some final read shows is not lost: the copies differ. The verdict is unknown without a
/// final read, or if only reads are wrong that may not be final.
///
/// O(final reads · operations + elements in final reads); memory proportional to operations.
#[derive(Clone, Copy, Debug, Default)]
pub struct ConvergedSet;

impl ConvergedSet {
    /// The checker with another rule for final reads.
    pub(crate) fn with(rule: FinalReads) -> impl Checker {
        ConvergedSetWith(rule)
    }
}

impl Checker for ConvergedSet {
    fn name(&self) -> &'static str {
        Ended::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        ConvergedSet::with(FinalReads::Guessed).check(record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        [&ANOMALIES[..], &[COPIES_DIFFER_IN_THE_END]].concat()
    }
}

struct ConvergedSetWith(FinalReads);

impl Checker for ConvergedSetWith {
    fn name(&self) -> &'static str {
        Ended::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let start = &Start::NOTHING;
        check_from(&Ended(Ending::new(record, start, self.0)), record, start, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        [&ANOMALIES[..], &[COPIES_DIFFER_IN_THE_END]].concat()
    }
}

/// [`ConvergedSet`] for one record.
struct Ended<'a>(Ending<'a>);

impl Account for Ended<'_> {
    const NAME: &'static str = CONVERGED_SET;
    const OBJECT: &'static str = "the set";
    const FAILED: Failed = FAILED_ADDS;

    fn claim(&self) -> &'static str {
        "every final read holds every acknowledged element and nothing unexpected"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        vec!["whether the final reads agree on the adds of unknown outcome"]
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        // Fails if a call is not an operation on a set.
        reads(key_calls)?;
        let judge = |finals: &[usize]| {
            judge_reads(key_calls, finals, "a final read", PartlyMissing::CopiesDiffer)
        };
        self.0.judge(key_calls, &judge, "mark the final reads with :final? true")
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{
        Function, History, Nanos, NodeId, Operation, Outcome, ProcessId, Value, Verdict,
    };

    use super::*;

    /// Finding for a history of calls that do not overlap. Each call is its process, and either the
    /// element to add, or the elements that a read returned.
    fn judge(calls: &[(u32, Result<i64, &[i64]>)]) -> Finding {
        judge_on(|_| None, calls)
    }

    /// As [`judge`]; `node_of` gives the node of each process.
    fn judge_on(
        node_of: fn(u32) -> Option<NodeId>,
        calls: &[(u32, Result<i64, &[i64]>)],
    ) -> Finding {
        let mut history = History::new();
        for (time, (process, call)) in calls.iter().enumerate() {
            let node = node_of(*process);
            let (time, process) = (Nanos(time as u64 * 10), ProcessId(*process));
            let (operation, result) = match call {
                Ok(element) => {
                    let element = Value::Int(*element);
                    (Operation::new(Function::Add, 0, element.clone()), element)
                }
                Err(read) => {
                    let read = Value::List(read.iter().copied().map(Value::Int).collect());
                    (Operation::new(Function::Read, 0, Value::Nil), read)
                }
            };
            history.invoke(time, process, node, &operation).unwrap();
            history.complete(Nanos(time.0 + 1), process, &Outcome::Ok(result)).unwrap();
        }
        let record = Record { history, ..Record::default() };
        ConvergedSet.check(&record, &Budget::DEFAULT).remove(0)
    }

    #[test]
    fn a_read_that_is_not_final_may_be_stale() {
        let valid = judge(&[(1, Ok(5)), (2, Err(&[])), (1, Err(&[5])), (2, Err(&[5]))]);
        assert_eq!(valid.verdict, Verdict::Valid, "{valid:#?}");
    }

    #[test]
    fn an_element_is_lost_only_if_every_final_read_lacks_it() {
        let adds = [(1, Ok(5)), (1, Ok(6))];
        for (other, anomaly, words) in [
            (&[5, 6][..], "copies differ in the end", "has a copy that lacks 2 elements"),
            (&[5], "lost element", "lost 1 element: a final read lacks 6"),
        ] {
            let finding = judge(&[&adds[..], &[(2, Err(&[][..])), (1, Err(other))]].concat());
            assert_eq!((finding.verdict, &*finding.anomaly), (Verdict::Invalid, anomaly));
            assert!(finding.summary.contains(words), "{}", finding.summary);
        }
    }

    #[test]
    fn only_the_last_read_of_a_node_is_final() {
        // Processes 1 and 3 are clients of the same node.
        let node = |process: u32| Some(NodeId(process as u16 % 2 + 1));
        let early = [(2, Ok(5)), (1, Err(&[][..])), (3, Err(&[5][..])), (2, Err(&[5][..]))];
        assert_eq!(judge_on(node, &early).verdict, Verdict::Valid);
        assert_eq!(judge_on(node, &early[..2]).verdict, Verdict::Invalid);
    }

    #[test]
    fn a_stale_test_of_membership_is_ignored() {
        let text = "0 :invoke :add 5\n0 :ok :add 5\n1 :invoke :contains 5\n1 :ok :contains false\n\
                    1 :invoke :read nil\n1 :ok :read [5]\n";
        let parsed = tribunal_history::reading::read(text.as_bytes(), &Default::default());
        let record = Record { history: parsed.unwrap().history, ..Record::default() };
        assert_eq!(ConvergedSet.check(&record, &Budget::DEFAULT)[0].verdict, Verdict::Valid);
    }

    #[test]
    fn without_a_final_read_the_verdict_is_unknown() {
        let finding = judge(&[(1, Err(&[])), (1, Ok(5))]);
        assert_eq!(finding.verdict, Verdict::Unknown);
    }
}
