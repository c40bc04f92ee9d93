//! Decides each part of the operations on its own, and combines the results.

use super::{Decided, Doubt, Found, Obstacles, Portfolio, Proof, decide_part};
use crate::Budget;
use crate::linearizability::algorithm::Obstacle;
use crate::linearizability::engine::Aim;
use crate::linearizability::normal::Applied;

/// Decides each part in turn until one has no legal order. Linearizability is local (Herlihy and
/// Wing 1990, Theorem 1), so the whole has a legal order if every part has one. `obstacles` are the
/// reasons why no algorithm applied to the whole. All parts together may use `budget.states`.
pub(super) fn decide_parts(
    portfolio: &mut dyn Portfolio,
    parts: Vec<Vec<usize>>,
    (budget, aim): (&Budget<'_>, Aim),
    obstacles: Obstacles,
) -> Decided {
    let mut whole = Decided::by("", Found::Legal(Vec::new()), obstacles);
    let mut points: Vec<(u64, usize)> = Vec::with_capacity(portfolio.operations().len());
    for part in parts {
        let states = budget.states.saturating_sub(whole.cost.states);
        let decision = decide_part(&mut *portfolio.part(&part), &Budget { states, ..*budget }, aim);
        whole.add_part(&decision, &part);
        match decision.found {
            Found::Legal(order) => {
                let mut latest = 0;
                for index in order {
                    latest = portfolio.operations().span(part[index]).begin.max(latest);
                    points.push((latest, part[index]));
                }
            }
            Found::Impossible(proof) => {
                whole.found = Found::Impossible(match proof {
                    Proof::Until(until) => Proof::Part(part, until),
                    known => known,
                });
                return whole;
            }
            // The checker has a defect, so no other answer is used.
            Found::Unknown(doubt @ Doubt::Certificate(_)) => {
                whole.found = Found::Unknown(doubt);
                return whole;
            }
            Found::Unknown(Doubt::Exhausted(what, blocked)) => {
                if matches!(whole.found, Found::Legal(_)) {
                    let blocked = blocked.map(|blocked| part[blocked]);
                    whole.found = Found::Unknown(Doubt::Exhausted(what, blocked));
                }
            }
        }
    }
    if let Found::Legal(order) = &mut whole.found {
        *order = merged(points);
        // The model may divide the operations wrongly, so the merged order is checked too.
        if !portfolio.operations().is_linearization(order) {
            whole.found = Found::Unknown(Doubt::Certificate("judging by parts"));
        }
    }
    whole
}

/// Merges the legal orders of the parts into one. The operations are sorted by a key: the latest
/// beginning among the operation and those before it in the order of its part.
///
/// The merged order keeps the order of each part, because these keys ascend there. It keeps real
/// time, because an operation begins at its key or earlier and ends at its key or later.
fn merged(mut points: Vec<(u64, usize)>) -> Vec<usize> {
    points.sort_by_key(|(moment, _)| *moment);
    points.into_iter().map(|(_, position)| position).collect()
}

impl Decided {
    /// Adds the cost, the obstacles and the counts of crashed operations of a part.
    fn add_part(&mut self, part: &Decided, positions: &[usize]) {
        if self.decided_by.is_empty() || part.decided_by == super::SEARCH {
            self.decided_by = part.decided_by;
        }
        add_obstacles(&mut self.obstacles, &part.obstacles, positions);
        self.cost.states += part.cost.states;
        self.cost.bytes = self.cost.bytes.max(part.cost.bytes);
        add_applied(&mut self.applied, &part.applied);
    }
}

fn add_obstacles(known: &mut Obstacles, part: &[(&'static str, Obstacle)], positions: &[usize]) {
    for (name, obstacle) in part {
        if known.iter().all(|(known, _)| known != name) {
            let example = obstacle.example.map(|example| positions[example]);
            known.push((name, Obstacle { why: obstacle.why.clone(), example }));
        }
    }
}

fn add_applied(whole: &mut Applied, part: &Applied) {
    whole.pure += part.pure;
    whole.unobserved += part.unobserved;
    whole.bounded += part.bounded;
    whole.kept += part.kept;
    if whole.why_kept.is_none() {
        whole.why_kept.clone_from(&part.why_kept);
    }
}
