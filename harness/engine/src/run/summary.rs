//! Summary of a run: counts, gates and health.

mod client_errors;
mod fault_gates;
mod gate;
mod live_gates;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_cluster::launching::Loss;
use tribunal_history::{
    Check, ExitRecord, FaultProfile, Function, GateKind, History, Nanos, NodeId, Operation,
    Outcome, PhaseSpan,
};

use super::Run;
use super::awaited_functions::{Kind, Outcomes};
pub use client_errors::never_worked;
use fault_gates::healing_gate;
use gate::{Gate, GateResult, Remedy, Waiver};

/// Limit of recorded notes. Further notes are only counted.
pub(super) const NOTES_MAX: u64 = 200_000;

/// Numbers of operations, late replies and notes in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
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
    succeeded: BTreeMap<Function, u64>,
    nodes: u16,
}

impl GateTracker {
    pub(super) const fn new(required: Vec<Function>, nodes: u16) -> GateTracker {
        GateTracker { required, succeeded: BTreeMap::new(), nodes }
    }

    /// Whether one function both reads and writes, as a transaction does.
    pub(super) const fn has_one_function(&self) -> bool {
        self.required.len() <= 1
    }

    /// First required function that has not succeeded.
    pub(super) fn lacking(&self) -> Option<Function> {
        self.required.iter().copied().find(|function| !self.succeeded.contains_key(function))
    }

    pub(super) fn succeeded(&mut self, function: Function) {
        *self.succeeded.entry(function).or_default() += 1;
    }
}

/// Summary of a run in addition to its record.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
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
    /// Makes lost machines the error of the run. Silence takes time to count as a loss, so the run
    /// may have ended with one of its consequences.
    pub(crate) fn blame(&mut self, losses: &[Loss]) {
        let Some(first) = losses.iter().min_by_key(|loss| loss.time) else { return };
        let mut error = format!("{}: {}", first.node, first.text);
        let others = losses.iter().filter(|loss| loss.node != first.node);
        let others: Vec<String> = others.map(|loss| loss.node.to_string()).collect();
        if !others.is_empty() {
            error.push_str(&format!("; also lost: {}", others.join(", ")));
        }
        self.harness_error = Some(error);
        self.unserved.clear();
        for Loss { node, time, text } in losses {
            self.exits.retain(|exit| exit.node != *node || exit.asked || exit.time < *time);
            self.exits.push(ExitRecord::loss(*node, *time, text));
        }
    }
}

impl Run {
    /// Adds the [obstacles](tribunal_cluster::Cluster::obstacles) of a cluster. They explain why a
    /// gate or the set-up failed, so their remedy replaces the advice to run longer. Without
    /// any, the clients' errors in `history` explain a lack of successes.
    pub(crate) fn explain_by(
        &self,
        obstacles: Vec<Check>,
        history: &History,
        summary: &mut RunSummary,
    ) {
        if let Some(obstacle) = obstacles.first() {
            summary.gates = self.gate_checks(Some(obstacle), None);
            if let Some(error) = &mut summary.harness_error {
                error.push_str(&format!("; {}", obstacle.remedy));
            }
        } else if let Some(lacking) = self.gates.lacking()
            && let Some(advice) = client_errors::advice(
                history,
                (self.counts.ok > 0).then_some(lacking),
                self.faults.entries(),
            )
        {
            // Only the advice changes, so that the verdict cannot.
            let advised = summary.gates.iter_mut().zip(self.gate_checks(None, Some(advice)));
            for (gate, new) in advised.filter(|(gate, new)| gate.name == new.name) {
                gate.remedy = new.remedy;
            }
        }
        let mut unread = self.phases.unread.iter().chain(&self.phases.reading);
        if let Some(gate) = summary.gates.iter_mut().find(|it| it.kind() == GateKind::FinalReads)
            && obstacles.is_empty()
            && self.counts.ok > 0
            && let Some(Operation { key, .. }) = unread.next()
            && history.values().find(key).is_some_and(|key| {
                let begun = self.faults.entries().iter().filter_map(|it| it.record.begun);
                never_worked(&history.calls(), key, begun.min().unwrap_or(Nanos::MAX))
            })
        {
            gate.remedy = format!(
                "key {key} never worked, not even without faults; create it, or lower --option keys"
            );
        }
        summary.health.extend(obstacles);
    }

    fn gate_checks(&self, obstacle: Option<&Check>, error_advice: Option<String>) -> Vec<Check> {
        let is_scripted = self.threads.is_scripted();
        let mut gates = vec![self.functions_gate()];
        for name in self.faults.names() {
            gates.extend(self.family_gates(self.live.as_deref(), name));
        }
        gates.extend(self.live.as_ref().and_then(|live| self.failover_gate(live)));
        gates.extend(healing_gate(self.faults.entries()));
        if !is_scripted {
            gates.extend(self.generator.can_probe().then(|| self.recovery_gate()));
            gates.extend(self.stuck_gates());
            gates.extend(self.roles_gate());
            gates.extend((!self.faults.has_test_commands).then(|| self.final_reads_gate()));
        }
        if let Some(advice) = error_advice {
            gates[0].remedy = Remedy::Specific(advice);
            // Where nothing succeeds, more time passes no other gate either.
            for gate in &mut gates {
                if self.counts.ok == 0 && !matches!(gate.remedy, Remedy::Specific(_)) {
                    (gate.remedy, gate.hint) = (Remedy::Specific(String::new()), None);
                }
            }
        }
        gates.into_iter().map(|gate| gate.into_check(is_scripted, obstacle)).collect()
    }

    /// Summary of the run; preliminary before its end.
    pub fn summary(&self) -> RunSummary {
        let entries = self.faults.entries();
        let mut health = self.health();
        let remedy = "the node ran, so compare its log with `ready` and the ports of its \
                      [[process]]; raise `within` there if it is only slow";
        health.extend(self.was_unready.then(|| GateKind::ErrorRemedy.row(remedy)));
        health.extend(self.live.iter().flat_map(|live| self.exercise_rows(live)));
        RunSummary {
            phases: self.phases.spans.clone(),
            gates: self.gate_checks(None, None),
            health,
            exits: self.exits.clone(),
            counts: self.counts.clone(),
            effective: FaultProfile::recorded(entries.iter().map(|entry| &entry.record)),
            unserved: self.unserved(),
            interrupted: self.interrupted,
            harness_error: self.harness_error.clone(),
        }
    }

    fn functions_gate(&self) -> Gate {
        let count = |function: &Function| self.gates.succeeded.get(function).copied().unwrap_or(0);
        let figures: Vec<_> = self
            .gates
            .required
            .iter()
            .map(|function| format!("{function} {}", count(function)))
            .collect();
        let never_served =
            self.live.is_some() && self.counts.ok == 0 && self.counts.fail + self.counts.info >= 10;
        let remedy = if never_served { Remedy::ReadLogs } else { Remedy::RaiseTimeLimitOrRate };
        Gate::new(GateKind::Successes, self.gates.lacking().is_none(), figures.join(", "), remedy)
    }

    /// Serving nodes without an `ok` since the last heal, except those that left permanently, and
    /// followers that refuse by design.
    pub(super) fn silent_nodes(&self) -> impl Iterator<Item = NodeId> + use<'_> {
        let (recovered, departed) = (&self.phases.recovered, self.faults.departed());
        let is_silent = move |node: &NodeId| {
            self.generator.can_probe()
                && !recovered.contains_key(node)
                && !departed.contains(node)
                && !self.refuses(*node)
        };
        NodeId::all(self.gates.nodes).filter(|node| self.topology().serves(*node)).filter(is_silent)
    }

    fn unserved(&self) -> Vec<NodeId> {
        let is_healed = healing_gate(self.faults.entries()).is_none_or(|it| it.has_passed());
        let was_waited_for = is_healed
            && self.phases.healed_at.is_some()
            && !self.interrupted
            && self.harness_error.is_none()
            && !self.threads.is_scripted();
        if was_waited_for { self.silent_nodes().collect::<Vec<_>>() } else { Vec::new() }
    }

    fn recovery_gate(&self) -> Gate {
        let recovered = &self.phases.recovered;
        let missing: Vec<_> = self.silent_nodes().map(|node| node.to_string()).collect();
        let commands = self.silent_commands();
        if missing.is_empty() && !commands.is_empty() {
            let names: Vec<_> = commands.iter().map(|it| format!("command '{it}'")).collect();
            let figure = format!("{} never passed again", names.join(", "));
            let hint = Some("commands.log in each node's folder has the output");
            return self.gate_after_heal(GateKind::Recovery, false, figure, hint);
        }
        let victims: Vec<_> = self.faults.disk_victims.iter().map(NodeId::to_string).collect();
        let healed = self.phases.healed_at;
        let first_answers =
            recovered.iter().map(|(node, at)| self.phases.settling.answer_of(*node).unwrap_or(*at));
        let slowest = first_answers.max().zip(healed).map(|(last, healed)| last - healed);
        let crashed: Vec<_> = self.faults.crashed.iter().map(NodeId::to_string).collect();
        let figure = match (missing.is_empty(), slowest) {
            (true, _) if !crashed.is_empty() => {
                format!("without {}, which crashed", crashed.join(", "))
            }
            (true, Some(slowest)) if NodeId::all(self.gates.nodes).any(|it| self.refuses(it)) => {
                format!("{slowest}; followers refuse")
            }
            (true, Some(slowest)) if !victims.is_empty() => {
                format!("{slowest}; down after a disk fault: {}", victims.join(", "))
            }
            (true, Some(slowest)) => format!("{slowest}"),
            _ if healed.is_none() => "never healed".into(),
            _ => format!("not {}", missing.join(", ")),
        };
        let lacks_roles = self
            .live
            .as_ref()
            .is_some_and(|live| !live.roles.had_leader && !live.fitting.is_own_system);
        let hint = (lacks_roles && !recovered.is_empty())
            .then_some("if only the leader serves, let the client tell roles");
        self.gate_after_heal(GateKind::Recovery, missing.is_empty(), figure, hint)
    }

    /// Failed gates for the functions that did not work again. Failing writes explain all others.
    fn stuck_gates(&self) -> Vec<Gate> {
        let in_vain = || self.phases.functions.in_vain();
        let too_few_tries = |(kind, outcomes): (Kind, &Outcomes), remedy: &str| {
            let name = format!("enough tries of {} after the last heal", outcomes.name(kind));
            let figure = format!("none of {} ok", outcomes.failures);
            Gate::new(GateKind::Other(name), false, figure, Remedy::Specific(remedy.into()))
        };
        if self.may_miss_leader() {
            let remedy = "raise --concurrency, so that each node has a client";
            return in_vain().map(|it| too_few_tries(it, remedy)).collect();
        }
        let gate =
            |kind, count| self.gate_after_heal(kind, false, format!("none of {count}"), None);
        let writes = in_vain().filter(|(kind, _)| kind.is_plain_write() && kind.part.is_none());
        let writes = writes.filter(|(kind, it)| it.is_stuck(*kind));
        if let count @ 1.. = writes.map(|(_, it)| it.failures).sum::<u64>() {
            return vec![gate(GateKind::Writes, count)];
        }
        let stuck = in_vain().filter(|(kind, it)| it.is_stuck(*kind));
        let stuck_gate = |(kind, it): (Kind, &Outcomes)| {
            // A few early successes may be chance, on a node that accepts only its own keys.
            if kind.node().is_some() && !self.phases.functions.are_first_changes_enough() {
                let remedy = "raise --rate or start the faults later, so that 20 changes come \
                              before the first fault";
                return too_few_tries((kind, it), remedy);
            }
            gate(GateKind::WorksAgain(it.name(kind)), it.failures)
        };
        let stuck: Vec<_> = stuck.map(stuck_gate).collect();
        // A stuck function may keep the load from trying others.
        if !stuck.is_empty() {
            return stuck;
        }
        in_vain().map(|it| too_few_tries(it, "raise --rate or --recovery-limit")).collect()
    }

    /// Gate that the system must pass within the recovery limit.
    fn gate_after_heal(
        &self,
        kind: GateKind,
        passed: bool,
        figure: String,
        hint: Option<&str>,
    ) -> Gate {
        let passed = passed && self.phases.healed_at.is_some();
        let ended = self.silent_nodes().find(|node| self.has_ended(*node));
        match (self.faults.disk_victims.first(), ended) {
            (Some(node), _) => {
                let advice = format!("{node} refuses its disk, which it may; raise --nodes");
                Gate::new(kind, passed, figure, Remedy::Specific(advice))
            }
            (None, Some(node)) => {
                let advice =
                    format!("{node} has crashed, so more time would not help; read its log");
                Gate::new(kind, passed, figure, Remedy::Specific(advice))
            }
            (None, None) => {
                Gate::new(kind, passed, figure, Remedy::RaiseRecoveryLimit).with_hint(hint)
            }
        }
    }

    fn final_reads_gate(&self) -> Gate {
        let left = self.phases.unread.len() + self.phases.reading.len();
        let read = self.phases.keys_read;
        let mut unread = self.phases.unread.iter().chain(&self.phases.reading);
        let hint = unread
            .any(|read| read.function == Function::Poll)
            .then_some("if the polls were answered, acknowledged messages are late or lost");
        let figure = format!("{read} / {}", read + left as u64);
        self.gate_after_heal(GateKind::FinalReads, left == 0, figure, hint)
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
