//! Damage in a whole run, whether or not a counterexample shows it.

use std::collections::{BTreeMap, BTreeSet};

use super::{Calls, Course, Extent, answers, elements, texts};
use crate::known::Damage;
use crate::properties::BANK;
use crate::{Call, Finding, Function, History, Trial};

/// State in which a run has left the data.
#[derive(Debug, Default)]
pub struct Ending {
    /// Kinds of damage on any key.
    pub damage: Vec<Damage>,
    /// Whether a final read, drain or poll shows damage or a wrong total.
    pub is_wrong: bool,
}

impl Ending {
    /// Measures what matters to the checker of this violation. O(n log n), for a run of any size.
    pub fn of(trial: &Trial, history: &History, violation: &Finding) -> Ending {
        if history.has_own_object() {
            return Ending::default();
        }
        let calls = Calls::of_any_size(trial, history);
        let lasts = |it: Option<Extent>| it.is_some_and(|it| it.course == Course::Lasting);
        let is_outdated = violation.property().forbids_staleness && lasts(answers::stale(&calls))
            || answers::is_outdated_everywhere(&calls);
        let gap = || texts::read_with_gap(&calls.all, history.values()).map(|_| Course::NotKnown);
        let courses = [
            (Damage::Missing, elements::unexplained_loss(&calls).or_else(gap)),
            (Damage::Duplicated, elements::duplicated(&calls).map(|it| it.course)),
            (Damage::Outdated, is_outdated.then_some(Course::Lasting)),
        ];
        Ending {
            damage: courses.iter().filter(|it| it.1.is_some()).map(|it| it.0).collect(),
            is_wrong: courses.iter().any(|it| it.1 == Some(Course::Lasting))
                || violation.checker == BANK && lasts(answers::wrong_totals(&calls)),
        }
    }

    /// Whether a node with a forbidden stale read or a wrong total was never seen right again.
    pub fn is_open(trial: &Trial, history: &History, violation: &Finding) -> bool {
        let calls = Calls::of_any_size(trial, history);
        let wrong = match violation.checker.as_str() {
            _ if history.has_own_object() => None,
            BANK => answers::wrong_totals(&calls),
            _ if violation.property().forbids_staleness => answers::stale(&calls),
            _ => None,
        };
        wrong.is_some_and(|it| it.course == Course::NotKnown)
    }

    /// False if the history has elements, and has dropped operations that may have moved them.
    pub fn is_measurable(history: &History) -> bool {
        use Function::{Add, Append, Enqueue, Send, Txn};
        let mut functions = history.events().iter().map(|it| it.function);
        history.dropped().is_none()
            || !functions.any(|it| matches!(it, Add | Append | Enqueue | Send | Txn))
    }

    /// Position of each node's last answered final read or poll of each key.
    pub fn last_reads(trial: &Trial, history: &History) -> BTreeSet<u32> {
        let calls = Calls::of_any_size(trial, history);
        last_of(calls.all.iter().filter(|it| calls.is_final(it)))
    }

    /// The same at any time, for sets, counters and logs, in which no change covers up a loss.
    pub fn last_reads_of_growing(trial: &Trial, history: &History) -> BTreeSet<u32> {
        let calls = Calls::of_any_size(trial, history).all;
        let grows = calls.iter().any(|it| matches!(it.function, Function::Add | Function::Send));
        last_of(calls.iter().filter(|_| grows))
    }
}

fn last_of<'a>(calls: impl Iterator<Item = &'a Call>) -> BTreeSet<u32> {
    let answered = calls.filter(|it| it.result().is_some());
    let reads = answered.filter(|it| it.function.is_read() || it.function == Function::Poll);
    let last: BTreeMap<_, _> = reads.map(|it| ((it.node, it.key), it.invoked)).collect();
    last.into_values().collect()
}
