//! A fault as text, for all outputs.

use std::collections::BTreeSet;

use tribunal_history::{
    At, Fault, FaultAim, FaultFamily, FaultKind, FaultRecord, Group, Injection, Nanos, NodeEvent,
    NodeId, NodeState, Phase, Record, Roles, Trial, WitnessOperation,
};

use crate::faults::sides;
use crate::text::{clean, interval, node_list, seconds};

/// Outcome of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Installed,
    Skipped,
    Indeterminate,
    NotReached,
}

impl Fate {
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Fate::Installed => "installed",
            Fate::Skipped => "skipped",
            Fate::Indeterminate => "indeterminate",
            Fate::NotReached => "not reached",
        }
    }

    pub(crate) const fn mark(self) -> &'static str {
        match self {
            Fate::Installed => "✓",
            Fate::Skipped => "–",
            Fate::Indeterminate => "?",
            Fate::NotReached => "·",
        }
    }
}

/// A fault with its times in the run, and its texts.
pub(crate) struct FaultView<'a> {
    pub(crate) record: &'a FaultRecord,
    /// Sets of nodes of which a majority side has a quorum each; empty if all nodes are equal.
    pub(crate) quorums: Vec<Group>,
    /// Name such as `partition #2`.
    pub(crate) name: String,
    pub(crate) family: FaultFamily,
    /// Name of the own fault or else of the family.
    pub(crate) label: String,
    pub(crate) what: String,
    pub(crate) fate: Fate,
    /// Planned start of the fault; `None` if the start depends on other events.
    pub(crate) planned_from: Option<Nanos>,
    /// Planned time of the fault, as text.
    pub(crate) planned: String,
    /// Time at which the fault came into force, or at which its installation began.
    pub(crate) began: Option<Nanos>,
    /// End of the fault; `None` if the fault was not healed or never began. A fault without a
    /// planned duration ends after `FaultRecord::INSTANT_WINDOW`.
    pub(crate) ended: Option<Nanos>,
    /// Whether the fault kills or pauses whole nodes.
    pub(crate) is_outage: bool,
    /// Whether it can cause a violation at the moment at which it begins.
    pub(crate) acts_at_once: bool,
    /// Whether it affects only one port of its links.
    pub(crate) has_port: bool,
    /// Targets of an installed outage, each with the time at which it ran again.
    pub(crate) returns: Vec<(NodeId, Option<Nanos>)>,
    /// Time during which the fault was in force, as text.
    pub(crate) actual: String,
    pub(crate) intended: String,
    pub(crate) resolved: String,
    /// Evidence or reasons for the results of installing and healing the fault.
    pub(crate) evidence: String,
    pub(crate) observation: String,
    pub(crate) recovery: String,
}

impl FaultView<'_> {
    /// Whether the fault was, or may have been, in force at `time`.
    pub(crate) fn acts_at(&self, time: Nanos) -> bool {
        matches!(self.fate, Fate::Installed | Fate::Indeterminate)
            && self.began.is_some_and(|began| began <= time)
            && self.ended.is_none_or(|ended| time <= ended)
    }

    /// Whether the node ran again before `time`, even if other targets stayed down.
    pub(crate) fn has_left(&self, node: NodeId, time: Nanos) -> bool {
        self.returns.iter().any(|it| it.0 == node && it.1.is_some_and(|back| back < time))
    }

    /// Finds the returns of the targets. A heal fails as a whole if one of them stays down.
    fn add_returns(&mut self, starts: &BTreeSet<(NodeId, Nanos)>) {
        let (Some(fault), Some(began)) = (&self.record.resolved, self.began) else { return };
        let back = |node| starts.range((node, began + Nanos(1))..=(node, Nanos::MAX)).next();
        self.returns = fault.nodes.iter().map(|it| (*it, back(*it).map(|it| it.1))).collect();
        let last = self.returns.iter().filter_map(|it| it.1).max();
        let (Some(last), None) = (last, self.record.healed) else { return };
        let down = self.still_down();
        self.actual = interval(began, Some(last));
        if down.is_empty() {
            self.ended = Some(last);
        } else {
            self.actual += &format!(", but {} did not come back", node_list(&down));
        }
    }

    /// Targets of an outage that never ran again.
    pub(crate) fn still_down(&self) -> Vec<NodeId> {
        self.returns.iter().filter(|it| it.1.is_none()).map(|it| it.0).collect()
    }

    /// Whether the fault was in force at some time of an operation. Of one without an end, only
    /// the invocation counts.
    pub(crate) fn acts_during(&self, operation: &WitnessOperation) -> bool {
        let first = self.began.unwrap_or_default().max(operation.invoked);
        self.acts_at(first) && first <= operation.completed.unwrap_or(operation.invoked)
    }
}

/// See [`FaultView::quorums`]. The roles at the first fault show which groups share a leader.
fn quorums(record: &Record, nodes: u16) -> Vec<Group> {
    let test = record.test();
    let observed = record.faults.iter().filter_map(|it| it.begun.zip(it.observed.as_ref()));
    match observed.min_by_key(|(begun, _)| *begun).filter(|_| !test.groups.is_empty()) {
        Some((_, roles)) => test.topology(nodes).with_roles(roles).quorums().to_vec(),
        None => test.groups.clone(),
    }
}

/// All faults of the run, in the order of the record.
pub(crate) fn fault_views<'a>(trial: &Trial, record: &'a Record) -> Vec<FaultView<'a>> {
    let load = trial.phases.iter().find(|span| span.phase == Phase::Load);
    let load = load.map_or(Nanos::ZERO, |span| span.began);
    let quorums = quorums(record, trial.plan.nodes);
    let mut views: Vec<_> = record
        .faults
        .iter()
        .map(|fault| {
            view(
                fault,
                record.test().aim(fault.planned.id),
                load,
                trial.plan.nodes,
                (&record.test().groups, &quorums),
            )
        })
        .collect();
    let starts = record.node_events.iter().filter_map(|event| match event {
        NodeEvent::State { time, node, state: NodeState::Running, .. } => Some((*node, *time)),
        _ => None,
    });
    let starts = starts.collect();
    for view in views.iter_mut().filter(|it| it.is_outage && it.fate == Fate::Installed) {
        view.add_returns(&starts);
    }
    if trial.plan.cluster == "none" {
        // The kind of another tool's fault is only the closest one, so show the tool's own words.
        for view in views.iter_mut().filter(|view| view.record.observed.is_none()) {
            if let Some(injection) = &view.record.injection {
                view.what = clean(injection.text(), 80);
            }
        }
    }
    views
}

fn view<'a>(
    record: &'a FaultRecord,
    aim: &FaultAim,
    load: Nanos,
    nodes: u16,
    (groups, quorums): (&[Group], &[Group]),
) -> FaultView<'a> {
    let planned = &record.planned;
    let planned_from = match planned.at {
        At::Time(after) => Some(load + after),
        At::After { .. } | At::Mark { .. } => None,
    };
    let began = match aim.own {
        // The command of an own fault may have its effect long before it exits.
        Some(_) => record.begun.or(record.installed),
        None => record.installed.or(record.begun),
    };
    let ended = match (record.healed, planned.lasts, began) {
        (Some(healed), _, _) => Some(healed),
        (None, None, Some(began)) if !planned.is_departure() => {
            Some(began + FaultRecord::INSTANT_WINDOW)
        }
        (None, _, _) => None,
    };
    let label = clean(aim.own.as_deref().unwrap_or(planned.family_name()), 40);
    let process = aim.process.as_ref().map(|it| clean(it, 40) + " of ").unwrap_or_default();
    FaultView {
        record,
        quorums: quorums.to_vec(),
        name: match planned.family {
            _ if planned.is_unknown() => format!("unknown fault #{}", planned.id),
            // `client #2` would read like the name of a client.
            FaultFamily::Client => format!("client fault #{}", planned.id),
            _ => format!("{label} #{}", planned.id),
        },
        family: planned.family,
        label,
        what: clean(&(aim.describe(planned) + &aim.events()), 400),
        fate: fate(record),
        planned_from,
        planned: planned_words(record, planned_from.filter(|_| aim.on.is_none())),
        began,
        ended,
        is_outage: aim.own.is_none()
            && aim.process.is_none()
            && aim.speed.is_none()
            && record.resolved.as_ref().is_some_and(|it| {
                matches!(it.kind, FaultKind::Kill | FaultKind::Power | FaultKind::Pause)
            }),
        acts_at_once: aim.own.is_some()
            || matches!(planned.family, FaultFamily::Clock | FaultFamily::Disk),
        has_port: aim.port.is_some(),
        returns: Vec::new(),
        actual: actual_words(record, began),
        intended: clean(&aim.targets(planned), 80),
        resolved: record
            .resolved
            .as_ref()
            .map_or("–".into(), |it| process + &targets(it, nodes, groups)),
        evidence: evidence(record),
        observation: record.observed.as_ref().map_or("–".into(), |it| leaders(it, groups)),
        recovery: recovery(record),
    }
}

/// Text of the targets, such as `n2, n3 (router)`.
fn targets(fault: &Fault, nodes: u16, groups: &[Group]) -> String {
    let hit = groups.iter().filter(|group| group.nodes.iter().any(|it| fault.nodes.contains(it)));
    let names: Vec<&str> = hit.map(|group| &*group.name).collect();
    let text = sides::describe(fault, nodes);
    if names.is_empty() { text } else { format!("{text} ({})", clean(&names.join(", "), 80)) }
}

/// Text of the leaders, such as `n1 leads config, n5 leads shard`.
fn leaders(roles: &Roles, groups: &[Group]) -> String {
    let words = |group: &Group| Some(format!("{} leads {}", group.leader(roles)?, group.name));
    let all: Vec<String> = groups.iter().filter_map(words).collect();
    if all.is_empty() { roles.to_string() } else { clean(&all.join(", "), 200) }
}

fn fate(record: &FaultRecord) -> Fate {
    match &record.injection {
        Some(Injection::Installed(_)) => Fate::Installed,
        Some(Injection::Skipped(_)) => Fate::Skipped,
        Some(Injection::Indeterminate(_)) => Fate::Indeterminate,
        None => Fate::NotReached,
    }
}

fn planned_words(record: &FaultRecord, from: Option<Nanos>) -> String {
    let lasting = record
        .planned
        .lasts
        .map_or("to the end of the load".into(), |lasts| format!("for {lasts}"));
    match (record.planned.at, from) {
        (_, Some(from)) => match record.planned.lasts {
            Some(lasts) => interval(from, Some(from + lasts)),
            None => seconds(from),
        },
        (At::After { fault, delay }, None) => format!("{delay} after #{fault}, {lasting}"),
        (At::Mark { mark }, None) => format!("when {mark}, {lasting}"),
        (At::Time(after), None) => format!("from {after} into the load, {lasting}"),
    }
}

fn actual_words(record: &FaultRecord, began: Option<Nanos>) -> String {
    match (began, record.healed, record.planned.lasts) {
        (None, _, _) => "–".into(),
        _ if matches!(record.injection, Some(Injection::Skipped(_))) => "–".into(),
        (Some(began), None, None) => seconds(began),
        (Some(began), None, Some(_)) => format!("{} – never healed", seconds(began)),
        (Some(began), healed, _) => interval(began, healed),
    }
}

fn evidence(record: &FaultRecord) -> String {
    // Faults of disks list the files of several nodes, and own faults quote their commands.
    let most = match record.planned.family {
        FaultFamily::Power | FaultFamily::Disk | FaultFamily::DiskLoss => 4_000,
        FaultAim::OWN_FAMILY => 2_000,
        _ => 200,
    };
    let mut parts = Vec::new();
    if let Some(injection) = &record.injection {
        parts.push(clean(injection.text(), most));
    }
    match &record.healing {
        Some(Injection::Installed(text)) => parts.push(format!("healed: {}", clean(text, most))),
        Some(other) => parts.push(format!("heal {}: {}", other.word(), clean(other.text(), most))),
        None => {}
    }
    for reading in record.readings.iter().take(9) {
        let (before, after) = (millis(reading.before_ns), millis(reading.after_ns));
        parts.push(format!("{} clock {before} → {after}", reading.node));
    }
    if record.effective == Some(false) {
        parts.push("ineffective: nothing was affected".into());
    }
    parts.retain(|part| !part.is_empty());
    parts.join("; ")
}

fn millis(nanos: i64) -> String {
    format!("{:+.1} ms", nanos as f64 / 1e6)
}

fn recovery(record: &FaultRecord) -> String {
    match (record.healed, record.first_ok) {
        (Some(healed), Some(ok)) => format!("{} to first ok", ok.since(healed)),
        (Some(_), None) => "no ok after heal".into(),
        (None, _) => "–".into(),
    }
}
