//! Summary of a run: counts, gates and health.

use tribunal_history::sorted::{SortedMap, SortedSet};
use tribunal_history::{
    Check, ExitRecord, FaultFamily, FaultProfile, Function, Injection, Nanos, NodeId, Outcome,
    PhaseSpan,
};

use super::Run;
use super::faults::FaultEntry;

/// Limit of recorded notes. Further notes are only counted.
pub(super) const NOTES_MAX: u64 = 200_000;

/// Limit of characters for a reason in a gate's figure.
const REASON_CHARS_MAX: usize = 200;

const RAISE_TIME_LIMIT: &str = "raise --time-limit";
const RAISE_TIME_LIMIT_OR_RATE: &str = "raise --time-limit or --rate";
const RAISE_RATE_OR_TIME_LIMIT: &str = "raise --rate or --time-limit";
const RAISE_RECOVERY_LIMIT: &str = "raise --recovery-limit";
/// Remedies that do not apply to a scripted load.
const LOAD_REMEDIES: [&str; 3] =
    [RAISE_TIME_LIMIT, RAISE_TIME_LIMIT_OR_RATE, RAISE_RATE_OR_TIME_LIMIT];

/// Numbers of operations, late replies and notes in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Operations that ended `ok`.
    pub ok: u64,
    /// Operations that ended `fail`.
    pub fail: u64,
    /// Operations that ended `info`.
    pub info: u64,
    /// Replies to operations that the run had already ended.
    pub late: u64,
    /// Notes received from nodes.
    pub notes: u64,
    /// Notes lost between nodes and the harness.
    pub notes_dropped: u64,
    /// Histogram of the delay between the planned and the actual invocation, by powers of two in
    /// microseconds.
    lags: [u64; 32],
}

impl Counts {
    pub(super) fn count(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Ok(_) => self.ok += 1,
            Outcome::Fail(_) => self.fail += 1,
            Outcome::Info(_) => self.info += 1,
        }
    }

    pub(super) fn count_lag(&mut self, lag: Nanos) {
        let micros = lag.0 / 1_000;
        let bin = (64 - micros.leading_zeros() as usize).min(self.lags.len() - 1);
        self.lags[bin] += 1;
    }

    /// Upper bound of the 99th percentile of the invocation delay; at most twice the exact value.
    pub fn lag_p99(&self) -> Nanos {
        let total: u64 = self.lags.iter().sum();
        let mut seen = 0;
        for (bin, count) in self.lags.iter().enumerate() {
            seen += count;
            if seen * 100 >= total * 99 && total > 0 {
                return Nanos::from_micros(1 << bin);
            }
        }
        Nanos::ZERO
    }
}

/// Data for the gates, which check that a run was meaningful.
pub(super) struct GateTracker {
    required: Vec<Function>,
    succeeded: SortedMap<Function, u64>,
    nodes: u16,
}

impl GateTracker {
    pub(super) const fn new(required: Vec<Function>, nodes: u16) -> GateTracker {
        GateTracker { required, succeeded: SortedMap::new(), nodes }
    }

    pub(super) fn succeeded(&mut self, function: Function) {
        *self.succeeded.entry(function).or_default() += 1;
    }
}

/// Summary of a run in addition to its record.
#[derive(Clone, Debug)]
pub struct RunSummary {
    /// Phases in order.
    pub phases: Vec<PhaseSpan>,
    /// Gates: checks that the run was meaningful.
    pub gates: Vec<Check>,
    /// Checks of the harness that the interpreter performs.
    pub health: Vec<Check>,
    /// Exits of the nodes' processes.
    pub exits: Vec<ExitRecord>,
    /// Counts of operations and notes.
    pub counts: Counts,
    /// Faults that were certainly in force and had an effect.
    pub effective: FaultProfile,
    /// Nodes without an `ok` operation between the last heal and the recovery limit. Always empty
    /// if the run did not wait for recovery: after a failed heal, an interrupt or a harness error,
    /// and in a scripted run.
    pub unserved: Vec<NodeId>,
    /// True after an interrupt.
    pub interrupted: bool,
    /// Harness error that ended the run.
    pub harness_error: Option<String>,
}

impl RunSummary {
    /// Adds the [obstacles](tribunal_cluster::Cluster::obstacles) of a cluster. They explain why a
    /// gate or the set-up failed, so their remedy replaces the advice to run longer.
    pub(crate) fn explain_by(&mut self, obstacles: Vec<Check>) {
        if let Some(Check { remedy, .. }) = obstacles.first() {
            let asks_for_more = |gate: &Check| {
                let mut advice = LOAD_REMEDIES.iter().chain([&RAISE_RECOVERY_LIMIT]);
                gate.passed == Some(false) && advice.any(|it| gate.remedy.starts_with(it))
            };
            for gate in self.gates.iter_mut().filter(|gate| asks_for_more(gate)) {
                gate.remedy.clone_from(remedy);
            }
            if let Some(error) = &mut self.harness_error {
                error.push_str(&format!("; {remedy}"));
            }
        }
        self.health.extend(obstacles);
    }
}

impl Run {
    /// Summary of the run; preliminary before its end.
    pub fn summary(&self) -> RunSummary {
        let entries = self.faults.entries();
        let families: SortedSet<_> = entries.iter().map(family).collect();
        let mut gates = vec![self.functions_gate()];
        for family in FaultFamily::ALL.iter().filter(|family| families.contains(family)) {
            gates.extend(family_gates(*family, entries, self.faults.has_commands));
        }
        if self.threads.is_scripted() {
            let of_load = gates.iter_mut().filter(|it| LOAD_REMEDIES.contains(&it.remedy.as_str()));
            of_load.for_each(|gate| gate.remedy.clear());
        }
        gates.extend(healing_gate(entries));
        if !self.threads.is_scripted() {
            gates.push(self.recovery_gate());
            gates.push(self.final_reads_gate());
        }
        RunSummary {
            phases: self.phases.spans.clone(),
            gates,
            health: self.health(),
            exits: self.exits.clone(),
            counts: self.counts.clone(),
            effective: FaultProfile::recorded(entries.iter().map(|entry| &entry.record)),
            unserved: self.unserved(),
            interrupted: self.interrupted,
            harness_error: self.harness_error.clone(),
        }
    }

    fn functions_gate(&self) -> Check {
        let count = |function: &Function| self.gates.succeeded.get(function).copied().unwrap_or(0);
        let figures: Vec<_> = self
            .gates
            .required
            .iter()
            .map(|function| format!("{function} {}", count(function)))
            .collect();
        Check {
            name: "ok of every kind".into(),
            passed: Some(self.gates.required.iter().all(|function| count(function) > 0)),
            figure: figures.join(", "),
            remedy: RAISE_TIME_LIMIT_OR_RATE.into(),
            shared: true,
        }
    }

    /// Nodes without an `ok` since the last heal, except those that left permanently.
    pub(super) fn silent_nodes(&self) -> impl Iterator<Item = NodeId> + use<'_> {
        let (recovered, departed) = (&self.phases.recovered, self.faults.departed());
        let is_silent =
            move |node: &NodeId| !recovered.contains_key(node) && !departed.contains(node);
        NodeId::all(self.gates.nodes).filter(is_silent)
    }

    fn unserved(&self) -> Vec<NodeId> {
        let is_healed =
            healing_gate(self.faults.entries()).is_none_or(|it| it.passed == Some(true));
        let was_waited_for = is_healed
            && self.phases.healed_at.is_some()
            && !self.interrupted
            && self.harness_error.is_none()
            && !self.threads.is_scripted();
        if was_waited_for { self.silent_nodes().collect() } else { Vec::new() }
    }

    fn recovery_gate(&self) -> Check {
        let recovered = &self.phases.recovered;
        let missing: Vec<_> = self.silent_nodes().map(|node| node.to_string()).collect();
        let healed = self.phases.healed_at;
        let slowest = recovered.values().max().zip(healed).map(|(last, healed)| *last - healed);
        let figure = match (missing.is_empty(), slowest) {
            (true, Some(slowest)) => format!("{slowest}"),
            _ if healed.is_none() => "never healed".into(),
            _ => format!("not {}", missing.join(", ")),
        };
        Check {
            name: Check::RECOVERY.into(),
            passed: Some(missing.is_empty() && healed.is_some()),
            figure,
            remedy: RAISE_RECOVERY_LIMIT.into(),
            shared: false,
        }
    }

    fn final_reads_gate(&self) -> Check {
        let left = self.phases.unread.len() + self.phases.reading.len();
        let read = self.phases.keys_read;
        let mut unread = self.phases.unread.iter().chain(&self.phases.reading);
        let or_lost = match unread.any(|read| read.function == Function::Poll) {
            true => "; if the polls were answered, acknowledged messages are late or lost",
            false => "",
        };
        Check {
            name: Check::FINAL_READS.into(),
            passed: Some(left == 0 && self.phases.healed_at.is_some()),
            figure: format!("{read} / {}", read + left as u64),
            remedy: format!("{RAISE_RECOVERY_LIMIT}{or_lost}"),
            shared: false,
        }
    }

    fn health(&self) -> Vec<Check> {
        let counts = &self.counts;
        let lag = counts.lag_p99();
        let lag_limit = Nanos::from_millis(100);
        vec![
            health_row("generator lag p99", Some(lag <= lag_limit), format!("≤ {lag}")),
            health_row("late replies", None, counts.late.to_string()),
            health_row("notes dropped", None, {
                (counts.notes_dropped + counts.notes.saturating_sub(NOTES_MAX)).to_string()
            }),
        ]
    }
}

fn health_row(name: &str, passed: Option<bool>, figure: String) -> Check {
    Check { name: name.into(), passed, figure, remedy: String::new(), shared: false }
}

fn family(entry: &FaultEntry) -> FaultFamily {
    entry.record.planned.family
}

/// Gate: all faults were healed. Otherwise recovery and final reads would prove nothing.
fn healing_gate(entries: &[FaultEntry]) -> Option<Check> {
    let lasting = |entry: &&FaultEntry| {
        entry.record.installed.is_some() && !entry.record.planned.is_departure()
    };
    let begun: Vec<_> = entries.iter().filter(lasting).collect();
    let is_healed = |entry: &&&FaultEntry| match &entry.record.healing {
        // `Skipped` means that the cluster has no such fault in force.
        Some(Injection::Installed(_) | Injection::Skipped(_)) => true,
        Some(Injection::Indeterminate(_)) | None => false,
    };
    let healed = begun.iter().filter(is_healed).count();
    let figure = format!("{healed} / {}", begun.len());
    (!begun.is_empty()).then(|| Check {
        name: "every fault healed".into(),
        passed: Some(healed == begun.len()),
        figure,
        remedy: "see the healing of each fault in the report".into(),
        shared: false,
    })
}

/// First line of a reason, shortened to the limit. The other lines can be log output of a node.
fn brief(reason: &str) -> String {
    let line = reason.lines().next().unwrap_or_default();
    match line.char_indices().nth(REASON_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// Gates of one fault family: at least one fault had an effect, and operations ran under it.
fn family_gates(wanted: FaultFamily, entries: &[FaultEntry], has_commands: bool) -> Vec<Check> {
    let family_entries: Vec<_> = entries.iter().filter(|entry| family(entry) == wanted).collect();
    let mut installed: Vec<_> =
        family_entries.iter().filter(|entry| entry.record.is_installed()).collect();
    let skipped = family_entries.iter().filter_map(|entry| match &entry.record.injection {
        Some(Injection::Skipped(reason)) => Some(reason.as_str()),
        _ => None,
    });
    let effective = installed.iter().filter(|entry| entry.record.is_effective()).count();
    let mut figure = format!("{} / {}", installed.len(), family_entries.len());
    if effective < installed.len() {
        figure.push_str(&format!(", {} met nothing", installed.len() - effective));
    }
    let mut indeterminate =
        family_entries.iter().filter_map(|entry| match &entry.record.injection {
            Some(Injection::Indeterminate(reason)) => Some(reason.as_str()),
            _ => None,
        });
    let indeterminate = indeterminate.next().filter(|_| installed.is_empty());
    if installed.is_empty()
        && let Some(reason) = indeterminate.or(skipped.into_iter().next())
    {
        figure.push_str(&format!(" ({})", brief(reason)));
    }
    // If a fault was skipped although it was due, a longer run would not help.
    let refused = family_entries.iter().any(|entry| {
        entry.record.begun.is_some()
            && matches!(entry.record.injection, Some(Injection::Skipped(_)))
    });
    let is_unsupported = installed.is_empty() && family_entries.iter().any(|it| it.unsupported);
    let can_have_commands =
        has_commands && matches!(wanted, FaultFamily::Kill | FaultFamily::Pause);
    let remedy = if is_unsupported && can_have_commands {
        format!("give each [[node]] the commands for {wanted}, or leave it out of --nemesis")
    } else if is_unsupported {
        format!("choose another --cluster, or leave {wanted} out of --nemesis")
    } else if indeterminate.is_some() {
        "see faults.jsonl: the cluster did not do what it was asked in time; see `tribunal doctor`"
            .into()
    } else if refused {
        format!("raise --nodes, or leave {wanted} out of --nemesis")
    } else if effective == 0 && has_commands && !installed.is_empty() {
        format!("check the {wanted} command of each [[node]]: the nodes kept answering")
    } else if !installed.is_empty() && effective == 0 {
        format!(
            "raise --time-limit; if {wanted} cannot affect this system, leave it out of --nemesis"
        )
    } else {
        RAISE_TIME_LIMIT.into()
    };
    let gate = Check {
        name: format!("{wanted} faults installed"),
        passed: Some(effective > 0),
        figure,
        remedy,
        shared: true,
    };
    installed.retain(|entry| entry.record.is_effective());
    if installed.is_empty() {
        return vec![gate];
    }
    // Ignore operations under faults without an effect.
    let invoked: u64 = installed.iter().map(|entry| entry.invoked).sum();
    let ok: u64 = installed.iter().map(|entry| entry.ok).sum();
    // Require a successful operation only if the faults left a majority.
    let mut survivable = installed.iter().filter(|entry| entry.record.survivable).peekable();
    let answered = survivable.peek().is_none() || survivable.any(|entry| entry.ok > 0);
    let but =
        if ok > 0 && !answered { ", but none under a fault that left a majority" } else { "" };
    let operations_gate = Check {
        name: format!("{}{wanted}", Check::OPERATIONS_UNDER),
        passed: Some(invoked > 0 && answered),
        figure: format!("{invoked} invoked, {ok} ok{but}"),
        // More operations do not help if the fault ends before the cluster serves again.
        remedy: if invoked == 0 { RAISE_RATE_OR_TIME_LIMIT } else { RAISE_TIME_LIMIT }.into(),
        shared: true,
    };
    vec![gate, operations_gate]
}
