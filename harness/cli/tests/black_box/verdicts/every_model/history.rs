//! Operations of a simulated history, and changes that must keep its verdict.

use tribunal_history::Random;

use super::datum::Datum;

/// Distance between the moments of a simulation, which leaves room for further operations. A moment
/// is 0.1 ms.
pub(crate) const TICK: u64 = 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Outcome {
    #[default]
    Ok,
    Fail,
    Info,
    /// The history has no completion.
    Open,
    /// The history lacks the operation, although it took effect.
    Hidden,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Op {
    pub process: u64,
    pub node: u64,
    pub function: &'static str,
    pub key: i64,
    pub argument: Datum,
    pub answer: Datum,
    pub outcome: Outcome,
    pub begin: u64,
    pub end: u64,
    /// Whether the operation is one of those that end a run.
    pub is_final: bool,
}

impl Op {
    /// Whether the operation never changes an object.
    pub(crate) fn only_reads(&self) -> bool {
        let reads = |step: &Datum| matches!(step.list()[0].word(), "r" | "read");
        match self.function {
            "read" | "get" | "peek" | "contains" => true,
            "txn" => self.argument.list().iter().all(reads),
            _ => false,
        }
    }
}

/// The history in which a process also tries one of its operations, and fails.
pub(crate) fn with_fail(ops: &[Op], random: &mut Random) -> Option<Vec<Op>> {
    let ended: Vec<&Op> = ops.iter().filter(|op| op.outcome == Outcome::Ok).collect();
    // The end of a process is the place that checkers of final reads look at.
    let first = if random.chance(1, 2) { ended.len().saturating_sub(3) } else { 0 };
    let (before, tried) = (*random.pick(&ended[first..])?, random.pick(ops)?.clone());
    let Op { process, node, end, .. } = *before;
    let failed =
        Op { process, node, begin: end + 1, end: end + 2, outcome: Outcome::Fail, ..tried };
    Some([ops, &[Op { is_final: false, ..failed }]].concat())
}

/// The history in which the answer to one change is lost, and its client continues as another
/// process. A lock belongs to its process, so that one crashes only in its last operation.
pub(crate) fn with_info(ops: &[Op], random: &mut Random) -> Option<Vec<Op>> {
    let follows = |later: &Op, op: &Op| later.process == op.process && later.begin > op.begin;
    let may_crash = |op: &&Op| {
        let is_lock = matches!(op.function, "acquire" | "release");
        let is_change = op.outcome == Outcome::Ok && !op.only_reads();
        is_change && !(is_lock && ops.iter().any(|later| follows(later, op)))
    };
    let crashed = *random.pick(&ops.iter().filter(may_crash).collect::<Vec<_>>())?;
    let changed = |op: &Op| Op {
        outcome: if op.begin == crashed.begin { Outcome::Info } else { op.outcome },
        process: if follows(op, crashed) { 500 } else { op.process },
        ..op.clone()
    };
    Some(ops.iter().map(changed).collect())
}
