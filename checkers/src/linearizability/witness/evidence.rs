//! Witness of a finding: the readable form of a conflict.

use tribunal_history::{
    Call, TimeBase, Values, Witness, WitnessOperation, WitnessRole, WitnessStep,
};

use super::shown_call::{SHOWN_MAX, entry};
use super::speaker::describe;
use crate::linearizability::engine::{Answer, is_recorded, search};
use crate::linearizability::operations::{Operations, Typed, spans};
use crate::{Budget, Interval, Kind, Notation, Speaker};

/// Maximum number of operations that a witness shows as impossible next steps.
const REFUSED_MAX: usize = 8;

/// Conflict with the data that its explanation needs.
pub(crate) struct Evidence<'a, N: Notation> {
    pub model: &'a N,
    pub calls: &'a [Call],
    pub values: &'a Values,
    /// Unit of the calls' times.
    pub clock: TimeBase,
    /// Operations that have no legal order, sorted by their beginnings.
    pub conflict: &'a [Interval<N>],
    pub kind: &'a dyn Kind<N>,
    /// Number of operations of the key before shrinking.
    pub shrunk_from: u64,
}

/// Longest order that the search reached, and the reasons why it cannot continue.
pub(crate) struct BlockedOrder {
    /// Operations in this order, as positions in the conflict.
    pub order: Vec<usize>,
    /// Number of steps of the order that were replayed.
    pub steps: usize,
    /// Operations that might come next, each with the reason why it cannot. The operation
    /// that blocks the order comes first.
    pub refused: Vec<(usize, String)>,
}

impl<N: Notation> Evidence<'_, N> {
    /// Call of an operation of the conflict.
    pub(crate) fn call(&self, position: usize) -> &Call {
        &self.calls[self.conflict[position].call]
    }

    /// Witness, and the position in the conflict of the operation that blocks the order.
    pub(crate) fn witness(&self, budget: &Budget<'_>) -> (Witness, Option<usize>) {
        let mut normal = self.conflict.to_vec();
        self.model.normalise(&mut normal);
        let states = vec![self.model.init()];
        let mut replay = TypedReplay { evidence: self, normal: &normal, states };
        let conflict = &Typed::new(self.model, self.conflict);
        let blocked =
            blocked_order(conflict, &Typed::new(self.model, &normal), &mut replay, budget);
        let scene = Scene { calls: self.calls, clock: self.clock, conflict, replay: &replay };
        scene.witness(blocked, self.shrunk_from)
    }
}

/// Replay of an order of a conflict's normal form, with the texts of the model. An `index` refers
/// to the normal form, and a `position` to the conflict.
pub(super) trait Replay {
    /// Applies an operation; returns false if it is not legal.
    fn step(&mut self, index: usize) -> bool;

    /// Reason why an operation cannot come next; `None` if it can.
    fn refusal(&self, index: usize) -> Option<String>;

    /// Text of the state after the first `steps` steps.
    fn state(&self, steps: usize) -> String;

    /// Text of an operation, and its [`Notation::remark`].
    fn label(&self, position: usize) -> (String, &'static str);

    /// See [`Kind::argument`].
    fn argument(&self, shown: &[usize]) -> Option<Vec<String>>;
}

struct TypedReplay<'a, N: Notation> {
    evidence: &'a Evidence<'a, N>,
    normal: &'a [Interval<N>],
    /// Initial state, and the state after each step.
    states: Vec<N::State>,
}

impl<N: Notation> Replay for TypedReplay<'_, N> {
    fn step(&mut self, index: usize) -> bool {
        let state = self.states.last().expect("invariant: there is a first state");
        let (input, output) = self.normal[index].input_output();
        let Ok(next) = self.evidence.model.step(state, input, output) else { return false };
        self.states.push(next);
        true
    }

    fn refusal(&self, index: usize) -> Option<String> {
        let state = self.states.last().expect("invariant: there is a first state");
        let (input, output) = self.normal[index].input_output();
        let why = self.evidence.model.step(state, input, output).err()?;
        Some(self.evidence.model.explain(why, state, (input, output), self.evidence.values))
    }

    fn state(&self, steps: usize) -> String {
        self.evidence.model.describe_state(&self.states[steps], self.evidence.values)
    }

    fn label(&self, position: usize) -> (String, &'static str) {
        let Evidence { model, values, conflict, .. } = self.evidence;
        let call = self.evidence.call(position);
        let label = model.describe_in_conflict(call, position, conflict, values);
        (
            label.unwrap_or_else(|| model.describe_op(call, values)),
            model.remark(call, &conflict[position]),
        )
    }

    fn argument(&self, shown: &[usize]) -> Option<Vec<String>> {
        self.evidence.kind.argument(&Speaker { evidence: self.evidence, shown })
    }
}

// The code below is not generic, so that it is compiled once and not for each model.

/// [`Evidence`] after its longest order was replayed.
pub(super) struct Scene<'a> {
    calls: &'a [Call],
    pub clock: TimeBase,
    pub conflict: &'a dyn Operations,
    pub replay: &'a dyn Replay,
}

impl Scene<'_> {
    pub(super) fn call(&self, position: usize) -> &Call {
        &self.calls[self.conflict.span(position).call]
    }

    fn witness(&self, blocked: BlockedOrder, shrunk_from: u64) -> (Witness, Option<usize>) {
        let shown = shown(self.conflict.len(), &blocked.order, &blocked.refused);
        let is_shown = |position: &usize| shown.contains(position);
        let skipped = blocked.order.iter().filter(|position| !is_shown(position)).count();
        let (mut labels, mut steps) = (Vec::new(), Vec::new());
        for position in &shown {
            let (label, remark) = self.replay.label(*position);
            labels.push((self.call(*position), label + remark));
        }
        for (position, step) in blocked.order.iter().zip(1..=blocked.steps) {
            if is_shown(position) {
                steps.push((*position, self.replay.state(step)));
            }
        }
        let witness = Witness {
            operations: operations(labels, &shown, &blocked.order, &blocked.refused),
            core: self.conflict.len() as u64,
            clock: self.clock,
            order: order(steps, &shown),
            refused: refused(&blocked.refused, &shown),
            initial: self.replay.state(skipped),
            shrunk_from,
            words: describe(self, &blocked, &shown),
        };
        (witness, blocked.refused.first().map(|(position, _)| *position))
    }
}

/// Longest order of the conflict, from a new search on its normal form. Replays that order.
fn blocked_order(
    conflict: &dyn Operations,
    normal: &dyn Operations,
    replay: &mut dyn Replay,
    budget: &Budget<'_>,
) -> BlockedOrder {
    let stuck = match search(normal, budget).answer {
        Answer::Impossible(stuck) | Answer::Exhausted(_, stuck) => stuck,
        Answer::Legal(_) => Default::default(),
    };
    let (conflict, normal) = (spans(conflict), spans(normal));
    let position = |index: usize| conflict.iter().position(|span| span.call == normal[index].call);
    let steps = stuck.order.iter().take_while(|index| replay.step(**index)).count();
    let mut refused: Vec<(usize, String)> = Vec::new();
    if let Some(wall) = stuck.blocked.filter(|_| !is_recorded(normal.len())) {
        let why = "has no place in any legal order".to_owned();
        refused.extend(position(wall).map(|position| (position, why)));
    } else if let Some(wall) = stuck.blocked {
        let next = (0..normal.len()).filter(|index| {
            *index != wall
                && !stuck.order.contains(index)
                && normal[*index].begin < normal[wall].end
        });
        for index in std::iter::once(wall).chain(next) {
            if refused.len() < REFUSED_MAX
                && let Some(why) = replay.refusal(index)
            {
                refused.extend(position(index).map(|position| (position, why)));
            }
        }
    }
    let order: Vec<_> = stuck.order.iter().filter_map(|index| position(*index)).collect();
    BlockedOrder { order, steps, refused }
}

/// Positions that are shown: all of a small conflict. Of a larger one, the refused operations and
/// as much of the end of the order as fits.
fn shown(conflict: usize, order: &[usize], refused: &[(usize, String)]) -> Vec<usize> {
    if conflict <= SHOWN_MAX {
        return (0..conflict).collect::<Vec<_>>();
    }
    let mut shown: Vec<usize> = refused.iter().map(|(position, _)| *position).collect();
    let later = order.iter().rev().copied().chain((0..conflict).rev());
    for position in later {
        if shown.len() < SHOWN_MAX && !shown.contains(&position) {
            shown.push(position);
        }
    }
    shown.sort_unstable();
    shown
}

/// Index of a conflict position among the positions that are shown.
fn place(position: usize, shown: &[usize]) -> Option<u16> {
    shown.iter().position(|at| *at == position).map(|place| place as u16)
}

fn order(steps: Vec<(usize, String)>, shown: &[usize]) -> Vec<WitnessStep> {
    steps
        .into_iter()
        .filter_map(|(position, state)| {
            Some(WitnessStep { operation: place(position, shown)?, state })
        })
        .collect()
}

fn refused(refused: &[(usize, String)], shown: &[usize]) -> Vec<(u16, String)> {
    refused
        .iter()
        .filter_map(|(position, why)| Some((place(*position, shown)?, why.clone())))
        .collect()
}

/// Entries of the witness for the shown operations, each given by its call and its label.
fn operations(
    labels: Vec<(&Call, String)>,
    shown: &[usize],
    order: &[usize],
    refused: &[(usize, String)],
) -> Vec<WitnessOperation> {
    let role = |position: &usize| {
        if order.contains(position) {
            WitnessRole::Ordered
        } else if refused.iter().any(|(refused, _)| refused == position) {
            WitnessRole::Refused
        } else {
            WitnessRole::Waiting
        }
    };
    labels
        .into_iter()
        .zip(shown)
        .map(|((call, label), position)| entry(call, label, role(position)))
        .collect()
}
