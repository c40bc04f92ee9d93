//! Turns the contradiction that ended a search into a proof.

use std::collections::{BTreeMap, BTreeSet};

use super::ordered_graph::Arrow;
use super::{Decision, Part};
use crate::isolation::dependencies::{Dependencies, Hop, Link};
use crate::isolation::groups::NONE;
use crate::isolation::proof::{Basis, Choice, Edge, Proof, Reason};

/// Proof from a cycle and the decisions on which it depends.
pub(super) fn proof(
    dependencies: &Dependencies<'_>,
    decisions: &[Decision],
    cycle: &[Part],
) -> Proof {
    let versions = dependencies.versions();
    let mut used = BTreeSet::new();
    let mut links: BTreeMap<(u32, u32), Option<Link>> = BTreeMap::new();
    let mut waiting = vec![cycle];
    while let Some(parts) = waiting.pop() {
        for part in parts {
            let Part::Arrow(arrow) = part else { continue };
            if arrow.decision == NONE {
                links.insert((arrow.from, arrow.to), None);
            } else if used.insert(arrow.decision)
                && let Some((opposite, cycle)) = &decisions[arrow.decision as usize].refutes
            {
                used.insert(*opposite);
                waiting.push(cycle);
            }
        }
    }
    dependencies.each(&mut |hop| {
        if let Some(link) = links.get_mut(&(hop.from, hop.to))
            && link.is_none_or(|known| hop.link.weight() < known.weight())
        {
            *link = Some(hop.link);
        }
    });
    let used: Vec<u32> = used.into_iter().collect();
    let number = |decision: u32| used.partition_point(|it| *it < decision) as u32;
    let hop = |part: &Part| {
        let Arrow { from, to, decision, read } = match *part {
            Part::Arrow(arrow) => arrow,
            Part::Known(hop) => return hop,
        };
        let Some(Decision { first, second, .. }) = decisions.get(decision as usize) else {
            let link = links[&(from, to)].expect("invariant: the graph has these edges");
            return Hop { from, to, link };
        };
        let (later, basis) = (versions.first(*second), Basis::Choice(number(decision)));
        dependencies.hop(match read {
            NONE => Reason::Ww { earlier: versions.last(*first), later, basis },
            _ => Reason::Rw { read, later, basis },
        })
    };
    let edges = |parts: &[Part]| -> Vec<Edge> {
        let mut edges = dependencies.edges(&parts.iter().map(hop).collect::<Vec<_>>());
        dependencies.analysis.simplify(&mut edges);
        edges
    };
    let choice = |decision: &u32| {
        let Decision { first, second, refutes, .. } = &decisions[*decision as usize];
        Choice {
            first: versions.first(*first),
            second: versions.first(*second),
            refutes: refutes.as_ref().map(|(opposite, cycle)| (number(*opposite), edges(cycle))),
        }
    };
    Proof { choices: used.iter().map(choice).collect(), cycle: edges(cycle) }
}
