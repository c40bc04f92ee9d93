//! The two operations that decide a counterexample, found in its witness.

use tribunal_history::{EventKindName, History, Nanos, TimeBase, Trial, Witness, WitnessOperation};

use crate::faults::sides;
use crate::faults::view::FaultView;
use crate::text::{clean, seconds};
use crate::violation::answer::Answer;

/// One operation of a counterexample, as text.
pub(crate) struct WitnessRow {
    /// Name of the operation in the explanation.
    pub(crate) letter: String,
    pub(crate) client: String,
    pub(crate) label: String,
    pub(crate) outcome: &'static str,
    pub(crate) when: String,
    pub(crate) via: String,
    /// See [`Answer::error`].
    pub(crate) error: String,
    /// Position of the node in a fault, such as `minority side of partition #2`, or else a fault
    /// elsewhere; empty if none was in force.
    pub(crate) stance: String,
}

/// The two operations that contradict each other: B fits into no order, and A is the last operation
/// before B that changed the state.
pub(crate) struct DecisivePair {
    /// Sentence that explains the contradiction between A and B.
    pub(crate) explanation: String,
    /// Time at which B ended, or began if it never ended.
    pub(crate) at: Nanos,
}

/// Decisive pair of a witness; `None` if the witness has no refused operation.
pub(crate) fn decisive_pair(
    run: (&Trial, &History),
    faults: &[FaultView<'_>],
    witness: &Witness,
) -> Option<DecisivePair> {
    let (position, reason) = witness.refused.first()?;
    let index = usize::from(*position);
    let b = witness.operations.get(index)?;
    let reason = clean(reason, 200);
    let witness_row = |index: usize| witness_row(run, faults, witness, index);
    let (later, a) = (witness_row(index)?, last_change_before(witness, b));
    let explanation =
        match a.and_then(|a| Some((witness_row(a)?, witness.operations[a].completed?))) {
            Some((earlier, end)) => {
                let gap = witness.clock.gap(end, b.invoked);
                let (a, b) = (&earlier.letter, &later.letter);
                format!("{a} finished {gap}before {b} began, yet {b} fits no order: {reason}.")
            }
            None => format!("{} fits no order: {reason}.", later.letter),
        };
    Some(DecisivePair { explanation, at: b.completed.unwrap_or(b.invoked) })
}

/// Last operation in the legal order that changed the state and had ended when `b` began.
pub(crate) fn last_change_before(witness: &Witness, b: &WitnessOperation) -> Option<usize> {
    let before = std::iter::once(&witness.initial).chain(witness.order.iter().map(|it| &it.state));
    let changes = witness.order.iter().zip(before).filter(|(step, before)| step.state != **before);
    let has_ended = |index: &usize| {
        let end = witness.operations.get(*index).and_then(|it| it.completed);
        end.is_some_and(|end| end <= b.invoked)
    };
    changes.map(|(step, _)| usize::from(step.operation)).filter(has_ended).last()
}

/// Text of the operation at this index; `None` if there is none.
pub(crate) fn witness_row(
    (trial, history): (&Trial, &History),
    faults: &[FaultView<'_>],
    witness: &Witness,
    index: usize,
) -> Option<WitnessRow> {
    let operation = witness.operations.get(index)?;
    let Answer { node, via, error } = Answer::of(operation, history);
    let during = || faults.iter().filter(|fault| fault.acts_during(operation));
    let is_back =
        |it: &FaultView<'_>| node.is_some_and(|node| it.has_left(node, operation.invoked));
    let stance = during().filter(|it| !is_back(it)).find_map(|fault| {
        let stance = sides::stance(
            fault.record.resolved.as_ref()?,
            node?,
            trial.plan.nodes,
            &fault.quorums,
        )?;
        Some(format!("{stance} {}", fault.name))
    });
    let elsewhere = during().find(|fault| fault.record.effective != Some(false));
    let stance = stance.or_else(|| Some(format!("during {}", elsewhere?.name)));
    Some(WitnessRow {
        letter: Witness::name(index),
        client: format!("client {}", operation.process),
        label: clean(&operation.label, 120),
        outcome: outcome_word(operation.outcome),
        when: span(witness, operation),
        via,
        error,
        stance: stance.unwrap_or_default(),
    })
}

/// Text such as `30.911–31.204 s` or `line 3 – line 4`. An operation without end has only its
/// beginning.
pub(crate) fn span(witness: &Witness, operation: &WitnessOperation) -> String {
    let instant = |at: Nanos| match witness.clock {
        TimeBase::Time => seconds(at),
        clock => clock.instant(at),
    };
    let begin = instant(operation.invoked);
    match operation.completed {
        Some(end) if witness.clock.is_time() => {
            format!("{}–{}", begin.trim_end_matches(" s"), instant(end))
        }
        Some(end) => format!("{begin} – {}", instant(end)),
        None => format!("{begin} – open"),
    }
}

pub(crate) const fn outcome_word(outcome: EventKindName) -> &'static str {
    match outcome {
        EventKindName::Ok => "ok",
        EventKindName::Fail => "fail",
        EventKindName::Info => "info",
    }
}
