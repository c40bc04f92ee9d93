//! Decides each part of the operations on its own, and combines the results.

use super::{Decision, Doubt, Ground, Ruling, decide_part};
use crate::linearizability::algorithm::Obstacle;
use crate::linearizability::certificate::is_linearization;
use crate::linearizability::engine::Aim;
use crate::linearizability::normal::Applied;
use crate::structures::sort::Sort;
use crate::{Budget, Interval, Model};

/// Decides each part in turn until one has no legal order. Linearizability is local (Herlihy and
/// Wing 1990, Theorem 1), so the whole has a legal order if every part has one. `obstacles` are the
/// reasons why no algorithm applied to the whole. All parts together may use `budget.states`.
pub(super) fn decide_parts<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    parts: Vec<Vec<usize>>,
    (budget, aim): (&Budget<'_>, Aim),
    obstacles: Vec<(&'static str, Obstacle)>,
) -> Decision<M> {
    let mut whole = Decision {
        ruling: Ruling::Legal(Vec::new()),
        decided_by: "",
        obstacles,
        applied: Applied::default(),
        cost: Default::default(),
    };
    let mut points: Vec<(u64, usize)> = Vec::with_capacity(operations.len());
    for part in parts {
        let members: Vec<Interval<M>> =
            part.iter().map(|position| operations[*position].clone()).collect();
        let states = budget.states.saturating_sub(whole.cost.states);
        let decision = decide_part(model, &members, &Budget { states, ..*budget }, aim);
        whole.add_part(&decision, &part);
        match decision.ruling {
            Ruling::Legal(order) => {
                let mut latest = 0;
                for index in order {
                    latest = members[index].begin.max(latest);
                    points.push((latest, part[index]));
                }
            }
            Ruling::Impossible(ground) => {
                whole.ruling = Ruling::Impossible(match ground {
                    Ground::Until(until) => Ground::Part(part, until),
                    known => known,
                });
                return whole;
            }
            // The checker has a defect, so no other answer is used.
            Ruling::Unknown(doubt @ Doubt::Certificate(_)) => {
                whole.ruling = Ruling::Unknown(doubt);
                return whole;
            }
            Ruling::Unknown(Doubt::Exhausted(what, blocked)) => {
                if matches!(whole.ruling, Ruling::Legal(_)) {
                    let blocked = blocked.map(|blocked| part[blocked]);
                    whole.ruling = Ruling::Unknown(Doubt::Exhausted(what, blocked));
                }
            }
        }
    }
    if let Ruling::Legal(order) = &mut whole.ruling {
        *order = merged(points);
        // The model may divide the operations wrongly, so the merged order is checked too.
        if !is_linearization(model, operations, order) {
            whole.ruling = Ruling::Unknown(Doubt::Certificate("judging by parts"));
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
    points.sort_on(|(moment, _)| *moment);
    points.into_iter().map(|(_, position)| position).collect()
}

impl<M: Model> Decision<M> {
    /// Adds the cost, the obstacles and the counts of crashed operations of a part.
    fn add_part(&mut self, part: &Decision<M>, positions: &[usize]) {
        if self.decided_by.is_empty() || part.decided_by == super::SEARCH {
            self.decided_by = part.decided_by;
        }
        add_obstacles(&mut self.obstacles, &part.obstacles, positions);
        self.cost.states += part.cost.states;
        self.cost.bytes = self.cost.bytes.max(part.cost.bytes);
        add_applied(&mut self.applied, &part.applied);
    }
}

fn add_obstacles(
    known: &mut Vec<(&'static str, Obstacle)>,
    part: &[(&'static str, Obstacle)],
    positions: &[usize],
) {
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
