//! Isolation levels of transactions on lists and on registers.
//!
//! The definitions are those of Adya, *Weak Consistency* (1999), with the workloads and names of
//! Kingsbury and Alvaro, *Elle* (VLDB 2020). `docs/checkers/transactions.md` has the rules.
//!
//! A check has these parts, each in its own module:
//!
//! 1. `transactions` reads the steps, and `reads` finds the write that each read saw. This reveals
//!    the anomalies that need no cycle.
//! 2. `versions` and `inference` collect the known order of each key's writes.
//! 3. `dependencies` lists the edges of a level's graph, and `cycle` finds a short cycle in it.
//! 4. Where the order of writes is open, `visibility` and `order_search` decide it. Where lists
//!    disagree about it, `forks` does.
//! 5. If the level holds, `execution` says how, and `replay` checks that against the history.
//! 6. Otherwise `violations` collects one of each anomaly, with the help of `cycle_classes`.
//!    `proof` verifies every cycle against the history again, and `explanation` words it.
//!
//! `predicates` turns reads of ranges and conditions, inserts and deletes into such steps. `cut`
//! names the transactions of a long history that a check may drop.

mod anomaly;
mod cut;
mod cycle;
mod cycle_classes;
mod decide;
mod dependencies;
mod excerpt;
mod execution;
mod explanation;
mod finding;
mod forbidden;
mod forks;
mod graph;
mod groups;
mod independent;
mod inference;
mod level;
mod levels;
mod order_search;
mod pasts;
mod predicates;
mod proof;
mod reads;
mod replay;
mod shares;
mod transactions;
mod versions;
mod violations;
mod visibility;

pub use cut::Cut;
pub use inference::Inference;
pub use level::IsolationLevel;
pub use levels::IsolationLevels;

use tribunal_history::properties::ISOLATION;
use tribunal_history::{Event, EventKind, Finding, Record, Values};

use crate::start::{Begins, Start};
use crate::{Budget, Checker};
use transactions::Datatype;

/// Checker of an isolation level. Every write to a key must have a value of its own.
///
/// A transaction is an operation `txn`, `read` or `write` with a list of steps. If operations have
/// keys, the transactions of each key are judged apart from the others.
///
/// A *valid* finding rests on an order of the commits that was replayed against every step. After
/// a violation there is one finding for each anomaly, beginning with that of the weakest level.
///
/// Time and memory are linear in the history, including the lengths of the lists that were read,
/// with these exceptions. *Causal* takes up to steps × processes. For
/// *prefix* and the levels that forbid lost updates, the order of writes that no read reveals is
/// searched for, which is NP-complete; if [`Budget::states`] for each key are not enough, the
/// verdict is *unknown*. The same holds for *read uncommitted*, where lists disagree.
///
/// ```
/// use tribunal_checkers::{Budget, Checker, Isolation, IsolationLevel, Verdict};
/// use tribunal_history::Record;
/// use tribunal_history::reading::{ReadOptions, read};
///
/// let log = "0 :invoke :txn [[:r :x nil] [:w :y 1]]\n\
///            1 :invoke :txn [[:r :y nil] [:w :x 1]]\n\
///            0 :ok :txn [[:r :x nil] [:w :y 1]]\n\
///            1 :ok :txn [[:r :y nil] [:w :x 1]]\n";
/// let history = read(log.as_bytes(), &ReadOptions::default()).unwrap().history;
/// let record = Record { history, ..Record::default() };
/// let check = |level| Isolation::rw_register(level).check(&record, &Budget::DEFAULT).remove(0);
/// assert_eq!(check(IsolationLevel::SNAPSHOT_ISOLATION).verdict, Verdict::Valid);
/// assert_eq!(check(IsolationLevel::SERIALIZABLE).anomaly, "G2-item");
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Isolation {
    datatype: Datatype,
    level: IsolationLevel,
    /// Levels that are judged in turn, instead of `level`.
    levels: Option<IsolationLevels>,
    inference: Inference,
}

impl Isolation {
    /// Checker for transactions of the steps `["append" key element]` and `["r" key list]`.
    pub const fn list_append(level: IsolationLevel) -> Isolation {
        Isolation { datatype: Datatype::List, level, levels: None, inference: Inference::NONE }
    }

    /// Checker for transactions of the steps `["w" key value]` and `["r" key value]`, and of
    /// `["rp" predicate rows]`, `["insert" key value]` and `["delete" key value]`.
    pub const fn rw_register(level: IsolationLevel) -> Isolation {
        Isolation { datatype: Datatype::Register, level, levels: None, inference: Inference::NONE }
    }

    /// The same checker for these levels instead of its own. Each level has its own findings.
    #[must_use]
    pub const fn at_levels(self, levels: IsolationLevels) -> Isolation {
        Isolation { levels: Some(levels), ..self }
    }

    /// Memory in bytes that a check needs at least for the transactions of these events. With less
    /// in [`Budget::bytes`] its verdict is *unknown*, unless they have keys. O(events).
    pub fn least_bytes(events: &[Event], values: &Values) -> u64 {
        let invocations = events.iter().filter(|it| it.kind == EventKind::Invoke);
        let steps = invocations.map(|it| values.list(it.value).map_or(0, <[_]>::len));
        steps.map(|steps| decide::TRANSACTION_BYTES + steps as u64 * decide::STEP_BYTES).sum()
    }

    /// The same checker with further promises about the order of each key's writes.
    #[must_use]
    pub const fn inferring(self, inference: Inference) -> Isolation {
        Isolation { inference, ..self }
    }
}

impl Checker for Isolation {
    fn name(&self) -> &'static str {
        ISOLATION
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        let cycles = proof::NAMES.as_flattened().iter().chain(&proof::PREDICATE_NAMES);
        anomaly::NAMES.iter().chain(cycles).copied().collect()
    }
}

impl Begins for Isolation {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let of_level = |level| {
            independent::findings(
                &Isolation { level, ..*self },
                &record.history,
                start.value,
                budget,
            )
        };
        let Some(levels) = self.levels else { return of_level(self.level) };
        let mut findings = Vec::new();
        levels.iter().for_each(|level| findings.append(&mut of_level(level)));
        findings
    }
}
