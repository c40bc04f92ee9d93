//! The faults of a failed run in words.

use std::collections::BTreeSet;

use tribunal_history::{
    Action, Direction, DiskFault, Effect, FaultFamily, FaultId, FaultRecord, FaultSpec, Hold, Link,
    MachinePart, Nanos, PartitionShape, Phase, Place, PlannedKind, Targets,
};

use super::oracle::{FailedRun, load_start};
use super::roles::Hit;
use crate::one_run::plan::CRASH_MODEL;
use crate::one_run::run::FinishedRun;

/// Largest number of faults in a sentence, and in a list.
const SENTENCE_FAULTS_MAX: usize = 6;
const LISTED_FAULTS_MAX: usize = 20;
/// Largest number of holds, or of their places, in a sentence.
const SENTENCE_HOLDS_MAX: usize = 2;
/// Largest number of links that are named.
const LINKS_MAX: usize = 4;

/// Parts of a plan without which its runs have passed.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Needed {
    pub(super) faults: Vec<FaultId>,
    pub(super) has_crash_model: bool,
}

/// A sentence such as `a pause of the leader for 7 s, then a cut of n2 for 500 ms`.
pub(crate) fn needs(run: &FinishedRun) -> String {
    needs_among(run, None)
}

/// As [`needs`], but only counts the faults that are not `shown` to be needed.
pub(super) fn needs_among(run: &FinishedRun, shown: Option<&Needed>) -> String {
    let all = FailedRun::new(None, &run.record, &run.trial.phases).faults;
    // The heal of a failed sync loses what a power cut would.
    let families = [FaultFamily::Power, FaultFamily::Disk];
    let loses_data = all.iter().any(|(_, it)| families.contains(&it.planned.family));
    let (needed, others): (Vec<_>, Vec<_>) = all
        .into_iter()
        .partition(|(_, it)| shown.is_none_or(|all| all.faults.contains(&it.planned.id)));
    let mut sentence = match (needed.is_empty(), others.len()) {
        (_, 0) => sequence(&needed, run),
        (true, 1) => "perhaps its one fault".to_owned(),
        (true, count) => format!("perhaps some of its {count} faults"),
        (false, 1) => format!("{}, and perhaps 1 other fault", sequence(&needed, run)),
        (false, count) => format!("{}, and perhaps {count} other faults", sequence(&needed, run)),
    };
    match due_holds(run).as_slice() {
        [] => {}
        holds if holds.len() <= SENTENCE_HOLDS_MAX => {
            let phrases: Vec<_> = holds.iter().map(hold_phrase).collect();
            sentence += &format!(", with {}", phrases.join(" and "));
        }
        holds => {
            sentence += &format!(", with {} holds of threads", holds.len());
            let places = BTreeSet::from_iter(holds.iter().map(|it| it.place.to_string()));
            if places.len() <= SENTENCE_HOLDS_MAX {
                sentence += &format!(" {}", Vec::from_iter(places).join(" and "));
            }
        }
    }
    let timing = &run.record.test().timing;
    // Holds at functions bring them, and shrinking does not try without.
    if timing.equipment.contains(&MachinePart::Processors)
        && timing.holds.iter().all(|it| it.function().is_none())
    {
        sentence += ", perhaps on several processors";
    }
    match run.trial.plan.options.get(CRASH_MODEL).filter(|_| loses_data) {
        Some(model) if shown.is_some_and(|it| !it.has_crash_model) => {
            format!("{sentence}, and perhaps {CRASH_MODEL}={model}")
        }
        Some(model) => format!("{sentence}, under {CRASH_MODEL}={model}"),
        None => sentence,
    }
}

/// Holds whose time came before the end of the load.
fn due_holds(run: &FinishedRun) -> Vec<Hold> {
    let load = run.trial.phases.iter().find(|span| span.phase == Phase::Load);
    let end = load.and_then(|span| span.ended).unwrap_or(Nanos::MAX);
    let began = load_start(&run.trial.phases);
    run.record.test().timing.holds.iter().filter(|it| it.time(began) < end).cloned().collect()
}

fn hold_phrase(Hold { node, place, duration, .. }: &Hold) -> String {
    let node = node.map(|it| format!(" of {it}")).unwrap_or_default();
    format!("a thread{node} held for {} {place}", brief(*duration))
}

fn sequence(faults: &[(Nanos, FaultRecord)], run: &FinishedRun) -> String {
    let (mut sentence, mut healed) = (String::new(), None);
    for (start, fault) in faults.iter().take(SENTENCE_FAULTS_MAX) {
        sentence += match healed {
            None => "",
            Some(healed) if *start < healed => ", meanwhile ",
            Some(_) => ", then ",
        };
        sentence += &phrase(fault, run);
        healed = Some(*start + fault.planned.lasts.unwrap_or(Nanos::MAX));
    }
    match faults.len() {
        0 => "no fault".to_owned(),
        1..=SENTENCE_FAULTS_MAX => sentence,
        all => format!("{sentence}, and {} more", all - SENTENCE_FAULTS_MAX),
    }
}

/// A line for each installed fault and each hold, with its start.
pub(super) fn schedule_lines(run: &FinishedRun) -> Vec<String> {
    let FailedRun { faults, load, .. } = FailedRun::new(None, &run.record, &run.trial.phases);
    let holds = due_holds(run).into_iter().take(LISTED_FAULTS_MAX);
    let holds = holds
        .map(|it| format!("  at {:>7}   {}", brief(it.time(load).since(load)), hold_phrase(&it)));
    let line = |(start, fault): &(Nanos, FaultRecord)| {
        format!("  at {:>7}   fault {}: {}", brief(*start), fault.planned.id, phrase(fault, run))
    };
    let more = faults.len().saturating_sub(LISTED_FAULTS_MAX);
    let more = (more > 0).then(|| format!("  and {more} more in schedule.json"));
    faults.iter().take(LISTED_FAULTS_MAX).map(line).chain(more).chain(holds).collect()
}

fn phrase(fault: &FaultRecord, run: &FinishedRun) -> String {
    let spec = &run.record.test().spec(&fault.planned);
    let start = match &spec.on {
        // Each sequence of a live hunt begins so. It says only that the system serves.
        Some(on) if on.event == Action::Answers && on.what == "ok" => String::new(),
        Some(on) if on.delay == Nanos::ZERO => format!("when {on}, "),
        Some(on) => format!("{on}, "),
        None => String::new(),
    };
    let end = match (&spec.until, fault.planned.lasts) {
        (Some(until), _) => format!(" until {until}"),
        (None, Some(lasts)) => format!(" for {}", brief(lasts)),
        (None, None) => String::new(),
    };
    let port = spec.port.as_ref().map(|name| format!(" on port {name}")).unwrap_or_default();
    format!("{start}{} {}{port}{end}", action(spec), targets(fault, spec, run))
}

/// Words for a kind of fault, which its targets follow.
fn action(fault: &FaultSpec) -> String {
    if let Effect::Slowness(speed) = fault.effect {
        return format!("a slowdown to {speed} % of");
    }
    let words = match fault.kind() {
        _ if fault.own_name().is_some() => return format!("'{}' on", fault.name()),
        _ if fault.effect == Effect::Absence => "an absence of",
        PlannedKind::Partition { shape, .. } if !fault.targets.are_named() => match shape {
            PartitionShape::OneWay(Direction::Inbound) => "an inbound cut of",
            PartitionShape::OneWay(Direction::Outbound) => "an outbound cut of",
            PartitionShape::Bridge => "a bridge that cuts",
            PartitionShape::MajoritiesRing => "a ring that cuts",
            PartitionShape::Halves | PartitionShape::One => "a cut of",
        },
        PlannedKind::Partition { .. } => "a cut of",
        PlannedKind::ClientCut { .. } => "a cut between the clients and",
        PlannedKind::LoseReply => "lost replies of",
        PlannedKind::Kill => "a kill of",
        PlannedKind::Pause => "a pause of",
        PlannedKind::Disk(DiskFault::Wipe) => "a wipe of",
        PlannedKind::Power => "a power cut of",
        PlannedKind::Suspend => "a suspension of",
        PlannedKind::Leave => "a removal of",
        PlannedKind::HandOver => "a hand-over by",
        kind => return format!("a {} fault ({}) of", fault.family(), kind.describe()),
    };
    fault.process.as_ref().map_or_else(|| words.to_owned(), |name| format!("{words} {name} on"))
}

fn targets(fault: &FaultRecord, spec: &FaultSpec, run: &FinishedRun) -> String {
    let Hit { nodes, role } = Hit::of(fault, &run.record.test().topology(run.trial.plan.nodes));
    let links = fault.resolved.as_ref().map_or(&[][..], |it| &it.links);
    let has_reverse = |link: &Link| links.contains(&Link { from: link.to, to: link.from });
    let planned = &fault.planned.targets;
    let is_cut = matches!(fault.planned.kind, PlannedKind::Partition { .. });
    let is_one_way = is_cut && planned.are_named() && !links.iter().all(has_reverse);
    let names: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    let names = names.join(" and ");
    let group = spec.group.as_ref().map(|name| format!(" of {name}")).unwrap_or_default();
    match (spec.place, role) {
        (Some(Place::Node), _) => "that node".to_owned(),
        (Some(Place::Peer), _) => "its peer".to_owned(),
        (Some(Place::Link), _) => "the link to its peer".to_owned(),
        (Some(Place::SameAs(id)), _) => format!("the target of fault {id}"),
        _ if nodes.is_empty() || is_one_way => {
            let once = links.iter().filter(|link| link.from < link.to || !has_reverse(link));
            let arrow = |link| if has_reverse(link) { "↔" } else { "→" };
            let all: Vec<_> = once.map(|it| format!("{}{}{}", it.from, arrow(it), it.to)).collect();
            if all.len() > LINKS_MAX { format!("{} links", all.len()) } else { all.join(" and ") }
        }
        _ if nodes.len() > 1 && nodes.len() == usize::from(run.trial.plan.nodes) => {
            "all nodes".to_owned()
        }
        (None, Some(role)) if role == *planned => match (role, nodes.len()) {
            (Targets::Follower, _) => format!("a follower{group}"),
            (_, 1) => format!("the leader{group}"),
            (_, count) => format!("{count} nodes with the leader{group}"),
        },
        (_, Some(Targets::Leader)) if nodes.len() == 1 => format!("the leader {names}"),
        _ => names,
    }
}

/// A time without needless zeros: `7 s` for `7.00 s`.
fn brief(time: Nanos) -> String {
    let text = time.to_string();
    match text.split_once(' ').filter(|(number, _)| number.contains('.')) {
        Some((number, unit)) => {
            format!("{} {unit}", number.trim_end_matches('0').trim_end_matches('.'))
        }
        None => text,
    }
}
