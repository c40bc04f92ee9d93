//! The sentence about the faults before a violation.
//!
//! Kills, power cuts and losses on disk erase state, which shows only later. Unless a simulation
//! decides, one of them is therefore told in any case, and the earlier ones are named as possible
//! causes.

use tribunal_history::{FaultFamily, FaultKind, NodeId};

use super::Scene;
use crate::faults::relevance::{Evidence, RelevantFaults, erases, is_mild};
use crate::faults::sides;
use crate::faults::view::{Fate, FaultView};
use crate::released::unsynced::Unsynced;
use crate::text::{counted, listed, node_list, seconds, shortened};

/// Maximum number of faults in the sentence, apart from one that erases state.
const TOLD_MAX: usize = 2;
/// Maximum number of further faults that it only names.
const UNTOLD_MAX: usize = 3;
/// Maximum length of a fault's description, in characters.
const WHAT_MAX: usize = 80;

pub(super) fn sentence(
    scene: &Scene,
    all: &[FaultView<'_>],
    relevant: &RelevantFaults<'_, '_>,
    possible: &[&FaultView<'_>],
    nodes: u16,
) -> Option<String> {
    if relevant.evidence == Evidence::NoneNeeded {
        return Some("the violation also happens in a simulation without faults".into());
    }
    let begun = all.iter().filter(|it| it.record.begun.is_some_and(|at| at <= scene.at));
    let earlier: Vec<_> = begun.filter(|it| it.fate != Fate::Skipped).collect();
    if earlier.is_empty() {
        return Some("no fault came before the violation".into());
    }
    let mut told: Vec<_> = relevant.suspects().take(TOLD_MAX).collect();
    if relevant.evidence == Evidence::Time && !told.iter().any(|it| erases(it)) {
        told.extend(relevant.suspects().find(|it| erases(it)));
    }
    // A run may need an old fault only to choose its leader.
    let is_old = |it: &&FaultView<'_>| it.ended.is_some_and(|ended| ended < scene.from);
    if relevant.evidence == Evidence::Needed && told.get(1).is_some_and(is_old) {
        told.truncate(1);
    }
    if told.is_empty() {
        // Damage can show long after its fault.
        let hits_accused = |it: &FaultView<'_>| {
            let both = it.record.resolved.as_ref().zip(scene.actors.first());
            both.is_some_and(|(fault, (node, _))| fault.nodes.contains(node))
        };
        let effective = earlier.into_iter().filter(|it| it.record.has_acted());
        told.extend(effective.max_by_key(|it| (!is_mild(it), hits_accused(it), it.began)));
        told.extend(relevant.faults.first());
        told.dedup_by_key(|it| it.record.planned.id);
    }
    told.sort_by_key(|it| it.began);
    let mut clauses: Vec<String> = told.iter().filter_map(|it| clause(it, scene, nodes)).collect();
    let needed: Vec<_> = relevant.suspects().collect();
    clauses.extend(match relevant.evidence {
        Evidence::Needed => untold(&needed, &told).map(|it| format!("it also needs {it}")),
        _ => untold(possible, &told).map(|it| format!("{it} also came before the violation")),
    });
    (!clauses.is_empty()).then(|| clauses.join("; "))
}

/// List of the other faults that may be responsible.
fn untold(possible: &[&FaultView<'_>], told: &[&FaultView<'_>]) -> Option<String> {
    let others = possible.iter().filter(|it| told.iter().all(|told| told.name != it.name));
    let mut names: Vec<String> =
        others.filter_map(|it| Some(format!("{} at {}", it.name, seconds(it.began?)))).collect();
    if names.len() > UNTOLD_MAX {
        let rest = names.split_off(UNTOLD_MAX).len();
        names.push(format!("{rest} more"));
    }
    (!names.is_empty()).then(|| listed(&names))
}

fn clause(view: &FaultView<'_>, scene: &Scene, nodes: u16) -> Option<String> {
    let (fault, began) = (view.record.resolved.as_ref()?, seconds(view.began?));
    let FaultView { name, resolved, .. } = view;
    let when = match view.record.healed {
        Some(healed) => format!("from {began} to {}", seconds(healed)),
        None => format!("at {began}"),
    };
    let parts = sides::parts(&fault.links, nodes.min(64));
    let targets = node_list(&fault.nodes);
    let text = match (fault.kind, parts.as_deref()) {
        _ if view.fate != Fate::Installed => format!("{name} may have hit {resolved} {when}"),
        (_, Some([large, small])) if view.family == FaultFamily::Partition && !view.has_port => {
            format!("{name} cut {} off from {} {when}", node_list(small), node_list(large))
        }
        (FaultKind::Kill, _) if view.is_outage && view.family != FaultFamily::Membership => {
            format!("{name} took {targets} down at {began}{}", restarts(view))
        }
        (FaultKind::Power, _) if view.is_outage => {
            format!("{name} cut the power of {targets} at {began}{}", restarts(view))
        }
        (FaultKind::Pause, _) if view.is_outage => format!("{name} froze {targets} {when}"),
        _ if view.what == view.label => format!("{name} acted on {resolved} {when}"),
        _ => format!("{name} ({}) acted on {resolved} {when}", shortened(&view.what, WHAT_MAX)),
    };
    Some(match Unsynced::of(view.record) {
        Unsynced::NotKnown => text,
        Unsynced::Nothing => format!("{text} (it discarded no data)"),
        Unsynced::Data(losses) => format!("{text} ({})", loss(&losses, scene, &fault.nodes)),
    })
}

/// What a power cut took from the accused node. The files of others would mislead, unless the cut
/// spared that node.
fn loss(losses: &[(NodeId, String)], scene: &Scene, targets: &[NodeId]) -> String {
    let accused = scene.actors.first().map(|it| it.0).filter(|it| targets.contains(it));
    let Some((node, loss)) = losses.iter().find(|it| accused.is_none_or(|node| node == it.0))
    else {
        let others: Vec<NodeId> = losses.iter().map(|it| it.0).collect();
        return format!("it discarded data of {}", node_list(&others));
    };
    match losses.len() as u64 - 1 {
        0 => format!("{node}: {loss}"),
        more => format!(
            "{node}: {loss}; {} had unsynced data",
            counted(more, "more node", "more nodes")
        ),
    }
}

/// The record has the time at which a node was found ready. It may have served earlier.
fn restarts(view: &FaultView<'_>) -> String {
    let down = view.still_down();
    match view.returns.iter().filter_map(|it| it.1).max() {
        Some(last) if down.is_empty() => format!(", with a restart by {}", seconds(last)),
        _ if down.is_empty() || view.record.healed.is_some() => String::new(),
        _ => format!(", and {} did not come back", node_list(&down)),
    }
}
