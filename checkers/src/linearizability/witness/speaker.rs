//! Explanation of a conflict in the form *Let … Then … a contradiction*, as Elle prints it.

use tribunal_history::{Call, Nanos, TimeBase, Values, Witness};

use super::evidence::{BlockedOrder, Evidence, Scene};
use super::shown_call::introduction;
use crate::{Interval, Notation};

/// Maximum number of lines that order two operations by time.
const ORDERED_MAX: usize = 8;

/// Lines of the explanation.
pub(super) fn describe(scene: &Scene<'_>, blocked: &BlockedOrder, shown: &[usize]) -> Vec<String> {
    let mut introduced = Vec::with_capacity(shown.len());
    for position in shown {
        let (label, remark) = scene.replay.label(*position);
        let name = name(*position, shown).unwrap_or_default();
        introduced.push(introduction(&name, &label, remark, scene.call(*position), scene.clock));
    }
    let argument =
        scene.replay.argument(shown).unwrap_or_else(|| general_argument(scene, blocked, shown));
    lines(introduced, scene.conflict.len() - shown.len(), argument)
}

/// Access to a counterexample for a [`Kind`](crate::Kind) that explains it.
///
/// The operations of the conflict are named by letters, in the order in which they are shown.
pub struct Speaker<'a, N: Notation> {
    pub(super) evidence: &'a Evidence<'a, N>,
    pub(super) shown: &'a [usize],
}

impl<'a, N: Notation> Speaker<'a, N> {
    /// Name of an operation: `A`, `B`, … `Z`, `A1`, …; `None` if it is not shown.
    pub fn name(&self, position: usize) -> Option<String> {
        name(position, self.shown)
    }

    /// Model that judged the history.
    pub fn model(&self) -> &'a N {
        self.evidence.model
    }

    /// All calls of the history.
    pub fn calls(&self) -> &'a [Call] {
        self.evidence.calls
    }

    /// Call of an operation of the conflict.
    pub fn call(&self, position: usize) -> &'a Call {
        self.evidence.call(position)
    }

    /// Values of the history.
    pub fn values(&self) -> &'a Values {
        self.evidence.values
    }

    /// Operations of the conflict: a few operations that have no legal order.
    pub fn core(&self) -> &'a [Interval<N>] {
        self.evidence.conflict
    }

    /// Positions in the conflict of the operations that are shown.
    pub fn shown(&self) -> &'a [usize] {
        self.shown
    }

    /// Time between the end of `earlier` and the beginning of `later`, followed by a blank; empty
    /// if the history does not show it.
    pub fn gap(&self, earlier: usize, later: usize) -> String {
        gap(self.call(earlier), self.call(later), self.evidence.clock)
    }
}

// The functions below are not generic, so that they are compiled once and not for each model.

/// General argument, for every kind of contradiction: the order of the operations by time, how far
/// a legal order gets, and why it cannot continue.
fn general_argument(scene: &Scene<'_>, blocked: &BlockedOrder, shown: &[usize]) -> Vec<String> {
    let mut spans = Vec::with_capacity(shown.len());
    for position in shown {
        let span = scene.conflict.span(*position);
        spans.push((span.begin, span.end, scene.call(*position)));
    }
    let mut lines = ordered(&spans, scene.clock);
    let state = scene.replay.state(blocked.steps);
    lines.extend(furthest(&blocked.order, &state, &blocked.refused, shown));
    lines
}

fn lines(introduced: Vec<String>, hidden: usize, argument: Vec<String>) -> Vec<String> {
    let mut lines = vec!["Let:".to_owned()];
    lines.extend(introduced);
    if hidden > 0 {
        lines.push(format!("  {hidden} more operations are not shown"));
    }
    lines.push("Then:".to_owned());
    lines.extend(argument.into_iter().map(|line| format!("  {line}")));
    lines
}

/// Letter of a position of the conflict, if the operation is shown.
fn name(position: usize, shown: &[usize]) -> Option<String> {
    shown.iter().position(|at| *at == position).map(Witness::name)
}

fn gap(earlier: &Call, later: &Call, clock: TimeBase) -> String {
    clock.gap(earlier.completed_at.unwrap_or(Nanos::MAX), later.invoked_at)
}

/// Lines for pairs of operations of which one ended before the other began, without a third in
/// between. Each operation is given by its beginning, its end and its call.
fn ordered(shown: &[(u64, u64, &Call)], clock: TimeBase) -> Vec<String> {
    let before = |a: usize, b: usize| shown[a].1 < shown[b].0;
    let mut lines = Vec::new();
    for later in 0..shown.len() {
        for earlier in (0..shown.len()).filter(|earlier| before(*earlier, later)) {
            let is_between = |middle| before(earlier, middle) && before(middle, later);
            if lines.len() == ORDERED_MAX || (0..shown.len()).any(is_between) {
                continue;
            }
            let (a, b) = (Witness::name(earlier), Witness::name(later));
            let gap = gap(shown[earlier].2, shown[later].2, clock);
            lines.push(format!("{a} ended {gap}before {b} began, so {a} comes before {b};"));
        }
    }
    lines
}

/// Lines that show how far an order gets, and why it cannot continue.
fn furthest(
    order: &[usize],
    state: &str,
    refused: &[(usize, String)],
    shown: &[usize],
) -> Vec<String> {
    let names: Vec<_> = order.iter().filter_map(|position| name(*position, shown)).collect();
    let mut lines = vec![match names.len() {
        0 if shown.len() == 1 => {
            format!("without the operations that cannot explain it, the state is {state};")
        }
        0 => format!("at first the state is {state};"),
        _ => {
            format!(
                "the furthest any order gets is {}, then the state is {state};",
                names.join(", ")
            )
        }
    }];
    for (position, why) in refused {
        lines.extend(name(*position, shown).map(|name| format!("{name} {why};")));
    }
    lines.push("so no order of these operations is legal: a contradiction".to_owned());
    lines
}
