//! Witness of a finding: the readable form of a conflict.

use tribunal_history::{
    Call, TimeBase, Values, Witness, WitnessOperation, WitnessRole, WitnessStep,
};

use super::shown_call::{SHOWN_MAX, entry};
use super::speaker::describe;
use crate::linearizability::engine::{Answer, is_recorded, search};
use crate::structures::sort::Sort;
use crate::{Budget, Interval, Kind, Notation};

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
pub(crate) struct BlockedOrder<N: Notation> {
    /// Operations in this order, as positions in the conflict.
    pub order: Vec<usize>,
    /// Initial state, and the state after each step.
    pub states: Vec<N::State>,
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
        let blocked = self.blocked_order(budget);
        let shown = shown(self.conflict.len(), &blocked.order, &blocked.refused);
        let is_shown = |position: &usize| shown.contains(position);
        let skipped = blocked.order.iter().filter(|position| !is_shown(position)).count();
        let show = |state: &N::State| self.model.describe_state(state, self.values);
        let (mut labels, mut steps) = (Vec::new(), Vec::new());
        for position in &shown {
            let call = self.call(*position);
            let remark = self.model.remark(call, &self.conflict[*position]);
            labels.push((call, self.model.describe_op(call, self.values) + remark));
        }
        for (position, state) in blocked.order.iter().zip(&blocked.states[1..]) {
            if is_shown(position) {
                steps.push((*position, show(state)));
            }
        }
        let witness = Witness {
            operations: operations(labels, &shown, &blocked.order, &blocked.refused),
            core: self.conflict.len() as u64,
            clock: self.clock,
            order: order(steps, &shown),
            refused: refused(&blocked.refused, &shown),
            initial: show(&blocked.states[skipped]),
            shrunk_from: self.shrunk_from,
            words: describe(self, &blocked, &shown),
        };
        (witness, blocked.refused.first().map(|(position, _)| *position))
    }

    /// Longest order of the conflict, from a new search on its normal form.
    fn blocked_order(&self, budget: &Budget<'_>) -> BlockedOrder<N> {
        let mut operations = self.conflict.to_vec();
        self.model.normalise(&mut operations);
        let stuck = match search(self.model, &operations, budget).answer {
            Answer::Impossible(stuck) | Answer::Exhausted(_, stuck) => stuck,
            Answer::Legal(_) => Default::default(),
        };
        let position = |index: usize| {
            self.conflict.iter().position(|operation| operation.call == operations[index].call)
        };
        let mut states = vec![self.model.init()];
        for index in &stuck.order {
            let operation = &operations[*index];
            let state = states.last().expect("invariant: there is a first state");
            match self.model.step(state, &operation.input, operation.output.as_ref()) {
                Ok(next) => states.push(next),
                Err(_) => break,
            }
        }
        let state = states.last().expect("invariant: there is a first state");
        let mut refused: Vec<(usize, String)> = Vec::new();
        if let Some(wall) = stuck.blocked.filter(|_| !is_recorded(&operations)) {
            let why = "has no place in any legal order".to_owned();
            refused.extend(position(wall).map(|position| (position, why)));
        } else if let Some(wall) = stuck.blocked {
            let next = (0..operations.len()).filter(|index| {
                *index != wall
                    && !stuck.order.contains(index)
                    && operations[*index].begin < operations[wall].end
            });
            for index in std::iter::once(wall).chain(next) {
                let Interval { input, output, .. } = &operations[index];
                if let Err(why) = self.model.step(state, input, output.as_ref())
                    && refused.len() < REFUSED_MAX
                {
                    let why = self.model.explain(why, state, (input, output.as_ref()), self.values);
                    refused.extend(position(index).map(|position| (position, why)));
                }
            }
        }
        let order = stuck.order.iter().filter_map(|index| position(*index)).collect();
        BlockedOrder { order, states, refused }
    }
}

// The functions below are not generic, so that they are compiled once and not for each model.

/// Positions that are shown: all of a small conflict. Of a larger one, the refused operations and
/// as much of the end of the order as fits.
fn shown(conflict: usize, order: &[usize], refused: &[(usize, String)]) -> Vec<usize> {
    if conflict <= SHOWN_MAX {
        return (0..conflict).collect();
    }
    let mut shown: Vec<usize> = refused.iter().map(|(position, _)| *position).collect();
    let later = order.iter().rev().copied().chain((0..conflict).rev());
    for position in later {
        if shown.len() < SHOWN_MAX && !shown.contains(&position) {
            shown.push(position);
        }
    }
    shown.sort_ascending();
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
