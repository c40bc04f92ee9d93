//! The promise `nothing-invented` for a broker, whose polls and transactions only [`Log`] reads.

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::NOTHING_INVENTED;
use tribunal_history::{Finding, Record, Verdict};

use super::Log;
use crate::checker::plain_finding;
use crate::{Budget, Checker};

const ANOMALIES: [&str; 2] = ["aborted read", VALUE_FROM_NOWHERE];

/// Checks that every polled message was sent by an operation that did not fail.
#[derive(Clone, Copy, Debug)]
pub struct InventedMessages;

impl Checker for InventedMessages {
    fn name(&self) -> &'static str {
        NOTHING_INVENTED
    }

    fn anomalies(&self) -> Vec<&'static str> {
        ANOMALIES.to_vec()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let restate = |found: Finding| match found.verdict {
            Verdict::Valid => {
                let summary = "every polled message was sent".to_owned();
                plain_finding(self.name(), Verdict::Valid, summary, found.cost)
            }
            _ => Finding { checker: self.name().to_owned(), ..found },
        };
        Log::subscribed().only(&ANOMALIES).check(record, budget).into_iter().map(restate).collect()
    }
}
