//! Gates of a live run that depend on what its system does under faults.

use tribunal_cluster::quantity;
use tribunal_history::{Check, FaultFamily, GateKind, Group, Nanos, with_thousands};
use tribunal_systems::Failover;

use super::{Gate, GateResult, Remedy, Waiver, fault_gates, health_row};
use crate::run::Run;
use crate::run::faults::FaultEntry;
use crate::run::fitting::{FAILOVER_MAX, Live};
use crate::run::settling::Settling;

/// Number of operations that the drawn faults of a family must meet.
const OPERATIONS_MIN: u64 = 10;

impl Live {
    /// Remedy for faults that were too short or too few.
    const fn longer_faults(&self) -> Remedy {
        match &self.fitting {
            fitting if fitting.nemeses.is_empty() => Remedy::DrawFaults,
            fitting if fitting.has_fixed_lengths => Remedy::RaiseFaultLength,
            fitting if fitting.is_open_ended => Remedy::ReadLogs,
            _ => Remedy::LeaveTimeLimitOut,
        }
    }

    /// Hint for a system in which no node was seen to take over.
    fn failover_hint(&self) -> Option<&'static str> {
        (self.fitting.times.failover == Failover::Unstated && self.roles.failovers == 0).then_some(
            "if no node ever takes over, state failover = \"never\" in [times] of system.toml",
        )
    }
}

impl Run {
    /// Gates of one family of faults.
    pub(in crate::run) fn family_gates(
        &self,
        live: Option<&Live>,
        (family, wanted): (FaultFamily, &str),
    ) -> Vec<Gate> {
        let entries = self.faults.entries();
        let mut gates =
            fault_gates::family_gates((family, wanted), entries, self.faults.has_commands);
        let Some(live) = live.filter(|_| !self.threads.is_scripted()) else { return gates };
        let mut installed =
            entries.iter().filter(|it| it.name() == wanted && it.record.is_installed());
        let is_of_links = matches!(family, FaultFamily::Partition | FaultFamily::Packet);
        match &mut gates[..] {
            [effect]
                if is_of_links && live.has_idle_links && installed.clone().any(|it| it.ok > 0) =>
            {
                effect.waive(Waiver::IdleLinks);
            }
            [effect]
                if is_of_links
                    && !live.fitting.is_own_system
                    && installed.clone().next().is_some() =>
            {
                effect.remedy = live.longer_faults();
                effect.hint = Some(format!(
                    "nodes must reach each other at {{address.…}}; if they never talk, leave \
                     {wanted} out of --nemesis"
                ));
            }
            [Gate { remedy: remedy @ Remedy::RaiseTimeLimit, .. }] => {
                *remedy = live.longer_faults()
            }
            [_, operations] => {
                let met = installed.clone().filter(|it| it.record.is_effective());
                let invoked: u64 = met.clone().map(|it| it.invoked).sum();
                let interrupted: u64 = met.clone().map(|it| it.interrupted).sum();
                let commands =
                    self.faults.has_test_commands.then(|| met.clone().map(|it| it.commands).sum());
                self.judge_operations(live, commands.unwrap_or(invoked + interrupted), operations);
                // Clients that follow the leader have nobody else, and no node notices their cut.
                let cuts_leader = |it: &FaultEntry| {
                    let mut links = it.record.resolved.iter().flat_map(|fault| &fault.links);
                    let leaders = it.record.observed.as_ref().map(|it| self.topology().leaders(it));
                    links.any(|link| leaders.iter().flatten().any(|leader| link.touches(*leader)))
                };
                let has_only_leader = family == FaultFamily::Client
                    && met.clone().all(|it| cuts_leader(it) && it.ok == 0)
                    && installed.any(|it| !cuts_leader(it) && it.ok > 0);
                if has_only_leader && invoked >= OPERATIONS_MIN {
                    operations.waive(Waiver::ClientsOnlyAtLeader);
                }
                // No fault asked for service, so this run is no evidence for others of its batch.
                let asks_for_service =
                    |it: &FaultEntry| it.record.survivable || it.aim.port.is_some() && it.ok > 0;
                if operations.has_passed() && !met.clone().any(asks_for_service) {
                    operations.result = GateResult::Untested;
                }
            }
            _ => {}
        }
        if wanted == family.as_str() && self.spared_state(live, family).is_some() {
            gates[0].result = GateResult::Failed;
            gates[0].figure.push_str("; none met a node with state");
            gates[0].remedy = live.longer_faults();
        }
        gates.extend(self.notice_gate(live, family).filter(|_| wanted == family.as_str()));
        gates
    }

    /// Gate: a drawn fault of this family lasted longer than the system says that it needs to
    /// notice one. `None` unless such a fault had an effect.
    fn notice_gate(&self, live: &Live, family: FaultFamily) -> Option<Gate> {
        let notice = live.time_to_notice(family)?;
        let longest_of = |is_slow: bool| {
            let drawn = self.faults.entries().iter().zip(&live.fitting.nemeses);
            let fitted =
                drawn.filter(|(_, it)| it.has_fitted_length() && it.slows_nodes() == is_slow);
            let entries = fitted.map(|it| it.0);
            let met = entries.filter(|it| it.name() == family.as_str() && it.record.is_effective());
            met.map(FaultEntry::lasted).max()
        };
        // A slow node still sends heartbeats, so it counts only if no other fault had an effect.
        let longest = longest_of(false).or_else(|| longest_of(true))?;
        let figure = format!("the longest lasted {longest}, and the system needs {notice}");
        let kind = GateKind::Noticed(family.as_str().into());
        Some(Gate::new(kind, longest > notice, figure, live.longer_faults()))
    }

    fn judge_operations(&self, live: &Live, met: u64, gate: &mut Gate) {
        let needs_one = live.fitting.nemeses.is_empty() || self.faults.has_test_commands;
        let least = if needs_one { 1 } else { OPERATIONS_MIN };
        if met == 0 && self.faults.has_test_commands {
            gate.result = GateResult::Failed;
            gate.figure.push_str("; no command ran long enough under a fault");
            gate.remedy = Remedy::Specific("let the commands run longer, or faults earlier".into());
        } else if met < least {
            gate.result = GateResult::Failed;
            gate.remedy = Remedy::Specific("raise --rate and --concurrency".into());
        } else if gate.has_failed() && self.has_no_failover(live) {
            gate.waive(Waiver::NoFailover);
        } else {
            gate.remedy = live.longer_faults();
            gate.hint = live.failover_hint().map(str::to_owned);
        }
    }

    /// Whether the system states that no node takes over, or states nothing and has shown it.
    pub(in crate::run) fn has_no_failover(&self, live: &Live) -> bool {
        let shows_it = |fault: &FaultEntry| {
            let is_long = fault.lasted() >= FAILOVER_MAX && fault.record.is_effective();
            let may_have_led = |node| !live.roles.had_leader || fault.led_before(node);
            is_long
                && fault.record.survivable
                && fault.lost_nodes(self.topology()).into_iter().any(may_have_led)
                && (live.roles.had_leader || fault.ok == 0 || live.pacer.gave_up_failover)
        };
        match live.fitting.times.failover {
            Failover::Never => true,
            Failover::Unstated => {
                live.roles.failovers == 0
                    && live.pacer.failover.is_none()
                    && self.faults.entries().iter().any(shows_it)
            }
            _ => false,
        }
    }

    /// Gate: another node took the lead. `None` unless the nemesis can take the leader of another
    /// project's system away, and its roles or its [pairs](Run::pairs) can show a failover.
    pub(in crate::run) fn failover_gate(&self, live: &Live) -> Option<Gate> {
        // A wait in vain does not show that no node would have taken over later.
        if live.fitting.times.failover == Failover::Never {
            return None;
        }
        let mut faults = 0..live.fitting.nemeses.len();
        let count = live.roles.failovers;
        let gate = |passed, figure| {
            Gate::new(GateKind::Failover, passed, figure, live.longer_faults())
                .with_hint(live.failover_hint())
        };
        if live.roles.is_sampling() && faults.any(|at| self.against_leader(live, at).is_some()) {
            let failovers = quantity(count, "failover");
            return Some(match live.pacer.replaced_cut_leader {
                Some(false) if count > 0 => gate(false, failovers + ", but none under a partition"),
                _ => gate(count > 0, failovers),
            });
        }
        if let Some(Group { name, .. }) = self.separate_standby(live) {
            let mut gate = gate(false, format!("no fault waited for group {name} to take over"));
            gate.remedy = Remedy::Specific(format!(
                "give {name} and its primary one `part-of` and votes = false, or state failover = \
                 \"never\""
            ));
            return Some(gate);
        }
        self.pairs(live).first()?;
        let Some(node) = self.untried_of_pairs(live).filter(|_| count == 0) else {
            let figure = match count {
                0 => "the system served without each replica".to_owned(),
                _ => quantity(count, "failover"),
            };
            return Some(gate(true, figure));
        };
        let mut gate = gate(false, format!("the system never served without {node}"));
        if !self.topology().can_lose(node) {
            let advice = format!(
                "if the other node takes over from {node}, write votes = false in their group"
            );
            gate.remedy = Remedy::Specific(advice);
        }
        Some(gate)
    }

    /// Gate: the roles agreed before the final reads. `None` unless the run has waited for that.
    pub(super) fn roles_gate(&self) -> Option<Gate> {
        let Settling::Ended { at, disagreements, .. } = &self.phases.settling else { return None };
        let figure = match disagreements.first() {
            Some(disagreement) => disagreement.to_string(),
            None => at.since(self.phases.healed_at?).to_string(),
        };
        let hint = Some("roles.jsonl has the roles that the nodes told");
        Some(self.gate_after_heal(GateKind::RolesAgree, disagreements.is_empty(), figure, hint))
    }

    /// Rows that say what the faults exercised, and how fast the system reacted.
    pub(super) fn exercise_rows(&self, live: &Live) -> Vec<Check> {
        let effective = self.faults.entries().iter().filter(|it| it.record.is_effective());
        let Some(longest) = effective.max_by_key(|it| it.lasted()) else { return Vec::new() };
        let failovers = match live.roles.failovers {
            0 if self.has_no_failover(live) => "no failover (no node takes over), ".into(),
            0 if live.roles.had_leader => "no failover, ".into(),
            0 => String::new(),
            count => quantity(count, "failover") + ", ",
        };
        let (operations, lasted) = (with_thousands(self.faults.invoked), longest.lasted());
        let noun = if self.faults.invoked == 1 { "operation" } else { "operations" };
        let figure = format!(
            "{failovers}{operations} {noun} under faults, longest fault {lasted} ({})",
            longest.name()
        );
        let pacer = &live.pacer;
        let row =
            |(name, time): (&str, Option<Nanos>)| Some(health_row(name, None, time?.to_string()));
        let times = [
            ("time to notice", pacer.notice),
            ("time to fail over", pacer.failover),
            ("time to recover", pacer.recovery),
        ];
        [GateKind::Exercised.row(figure)]
            .into_iter()
            .chain(times.into_iter().filter_map(row))
            .collect()
    }
}
