//! The checker `strictly-linearizable`: a change that its server gave up does not happen later.

mod search;
mod text;

use std::collections::BTreeMap;

use tribunal_history::anomalies::LATE_WRITE;
use tribunal_history::properties::STRICTLY_LINEARIZABLE;
use tribunal_history::{
    Cost, DetailKind, Finding, History, Object, Promise, Record, Value, Verdict,
};

use crate::checker::plain_finding;
use crate::count::plural;
use crate::{Budget, Checker, Linearizable, judge_of};
use search::{Answer, Key};

/// Judges strict linearizability (Aguilera and Frølund 2003) for the operations that a server has
/// [given up](tribunal_history::GIVEN_UP). Each takes effect before its end, or never. Any other
/// operation of unknown outcome may still take effect at any later time.
///
/// The checker tries both cases with the checker of linearizability. That takes a few checks of a
/// key for each such operation, and exponentially many in the worst case, limited by the budget.
pub struct StrictlyLinearizable {
    linearizable: Box<dyn Checker>,
    /// Whether it also reports the violations of plain linearizability.
    is_alone: bool,
    /// Whether reads may be stale, so that only changes can show a late write.
    ignores_reads: bool,
}

impl StrictlyLinearizable {
    /// Judges keys as registers: read, write, cas.
    pub fn register() -> StrictlyLinearizable {
        let linearizable = Box::new(Linearizable::register());
        StrictlyLinearizable { linearizable, is_alone: true, ignores_reads: false }
    }

    /// Checker that finds only late writes, to run beside that of linearizability. It has no
    /// finding if only that one finds a violation. `None` unless the object
    /// [allows it](Object::can_be_strict).
    #[doc(hidden)]
    pub fn of_late_writes(object: Object) -> Option<StrictlyLinearizable> {
        let linearizable = judge_of(object, Promise::Linearizable)?;
        object.can_be_strict().then_some(StrictlyLinearizable {
            linearizable,
            is_alone: false,
            ignores_reads: false,
        })
    }

    /// Says whether reads may be stale. One that misses a change then does not show that the change
    /// came late.
    #[doc(hidden)]
    #[must_use]
    pub fn with_stale_reads(self, ignores_reads: bool) -> StrictlyLinearizable {
        StrictlyLinearizable { ignores_reads, ..self }
    }

    fn finding(&self, history: &History, budget: &Budget<'_>) -> Finding {
        let (mut given_up, mut undecided) = (0, None);
        let mut cost = Cost { operations: history.operations(), ..Cost::default() };
        for (name, mut positions) in keys_with_given_up(history) {
            let is_read = |at: &u32| history.events()[*at as usize].function.is_read();
            positions.retain(|at| !(self.ignores_reads && is_read(at)));
            let mut key = Key::new(history, positions, &*self.linearizable, budget);
            let answer = key.decide();
            given_up += key.given_up.len() as u64;
            cost.states += key.states;
            match answer {
                Answer::Strict => {}
                Answer::Undecided => _ = undecided.get_or_insert(name),
                Answer::Late(cases) => return text::violation(history, &name, &key, &cases, cost),
            }
        }
        let finding = |verdict, summary| plain_finding(self.name(), verdict, summary, cost);
        match (undecided, given_up) {
            (Some(name), _) => {
                let key = if name.is_nil() { String::new() } else { format!(" of key {name}") };
                let remedy = "raise --states, or give each key fewer operations";
                let summary =
                    format!("the budget ended before the given-up changes{key} were placed");
                finding(Verdict::Unknown, format!("{summary}; {remedy}"))
            }
            (None, 0) => Finding {
                details: vec![DetailKind::NotJudged.line("late writes; no change was given up")],
                ..finding(Verdict::Valid, "no server gave up a change".into())
            },
            (None, count) => {
                let summary = format!(
                    "servers gave up {}, and none was seen to happen later",
                    plural(count, "change")
                );
                let skipped = "late writes that only reads show, because reads may be stale";
                let details = self.ignores_reads.then(|| DetailKind::NotJudged.line(skipped));
                Finding { details: Vec::from_iter(details), ..finding(Verdict::Valid, summary) }
            }
        }
    }
}

/// Positions of the events of each key on which a change was given up.
fn keys_with_given_up(history: &History) -> BTreeMap<Value, Vec<u32>> {
    let events = || (0..).zip(history.events());
    let marked = events().filter(|(at, it)| history.is_given_up(*at) && !it.function.is_read());
    let mut keys: BTreeMap<_, Vec<u32>> = marked.map(|(_, it)| (it.key, Vec::new())).collect();
    for (position, event) in events() {
        keys.entry(event.key).and_modify(|positions| positions.push(position));
    }
    keys.into_iter().map(|(key, positions)| (history.value(key), positions)).collect()
}

impl Checker for StrictlyLinearizable {
    fn name(&self) -> &'static str {
        STRICTLY_LINEARIZABLE
    }

    fn anomalies(&self) -> Vec<&'static str> {
        let plain = if self.is_alone { self.linearizable.anomalies() } else { Vec::new() };
        plain.into_iter().chain([LATE_WRITE]).collect()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let plain = self.linearizable.verdict(record, budget);
        if self.is_alone && plain == Verdict::Invalid {
            return self.linearizable.check(record, budget);
        }
        match self.finding(&record.history, budget) {
            found if found.verdict == Verdict::Invalid || plain == Verdict::Valid => vec![found],
            _ if self.is_alone => self.linearizable.check(record, budget),
            found if (found.verdict, plain) == (Verdict::Unknown, Verdict::Invalid) => vec![found],
            _ => Vec::new(),
        }
    }
}
