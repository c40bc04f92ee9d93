//! Pace of the faults of a live run.
//!
//! The pacer changes the times of planned faults just before they are due, and the
//! [`FaultTracker`](super::faults::FaultTracker) then executes them as usual. So the record has the
//! schedule that really ran.
//!
//! A nemesis plans lengths that suit Tribunal's own nodes. A partition of three seconds tests
//! little if the system needs ten to notice it, so the pacer changes the plan:
//!
//! - If the system reports roles, the first fault that can take the leader away is aimed at the
//!   leader. So is the first partition, because a system may notice a kill at once and a cut never.
//! - A fault that stops or cuts off a minority lasts until the other nodes lead and acknowledge
//!   writes. After one wait in vain the run does not wait again, except once for a leader that has
//!   never been replaced.
//! - Once a failover is measured, most later faults get a drawn length: shorter than a heartbeat,
//!   about one failover, or two to three.
//! - The next fault waits until the system has recovered and served for a while.
//!
//! Every wait leaves room for one fault of each family that has had none.

mod behind_proxies;
mod more_evidence;
mod outage;
mod sequences;

use std::collections::BTreeSet;

use tribunal_history::{FaultFamily, Nanos, NodeId, Outcome, PlannedFault, Role, Targets};
use tribunal_nemesis::fitted_length;

use super::faults::Stage;
use super::fitting::{FAILOVER_MAX, Live};
use super::healthy_roles::Disagreement;
use super::role_watch::has_role;
use super::{Outstanding, Run};
use outage::Outage;

/// Time between two looks at the system, and by which a heal or a start is put off each time.
const STEP: Nanos = Nanos::from_millis(100);
/// Time by which a load may last longer than planned, unless the system states long times.
const EXTENSION_MAX: Nanos = Nanos::from_secs(300);
/// Shortest limit of the wait for a failover.
const WAIT_MIN: Nanos = Nanos::from_secs(10);
/// Longest wait for more changes after the first, for workloads and rates with few changes.
const CHANGES_WAIT: Nanos = Nanos::from_secs(3);
/// Shortest gap in service that counts as a failover if no roles show one.
const GAP_MIN: Nanos = Nanos::from_secs(1);
/// Longest wait of the first fault for a change. A failover of an empty system can lose nothing.
const FIRST_CHANGE_WAIT: Nanos = Nanos::from_secs(2);
/// Longest time of ordinary service that a run waits for after a fault.
const REST_MAX: Nanos = Nanos::from_secs(5);

/// State of the pacer.
#[derive(Default)]
pub(super) struct Pacer {
    pub(super) look_at: Nanos,
    /// Reaction to the last fault with a fitted length, until the system has rested.
    outage: Option<Outage>,
    /// Longest times that the system took to notice a fault, to fail over and to recover.
    pub(super) notice: Option<Nanos>,
    pub(super) failover: Option<Nanos>,
    pub(super) recovery: Option<Nanos>,
    /// Whether a wait reached its limit. The run then does not wait for that again.
    pub(super) gave_up_failover: bool,
    gave_up_recovery: bool,
    /// Whether the first wait for a new leader was in vain, and the run has granted a second one.
    retries_failover: bool,
    /// Families and own faults that have had a fault with a fitted length.
    begun: Vec<String>,
    /// Whether the system has acknowledged a change.
    has_changed: bool,
    has_aimed_at_leader: bool,
    /// Whether such a fault was a partition. A system may notice a kill at once, and a cut never.
    has_aimed_cut: bool,
    /// Whether another node took over from a leader that was cut off; `None` if none was.
    pub(super) replaced_cut_leader: Option<bool>,
    /// Name of each fault that the run has added.
    added: Vec<String>,
    /// Nodes without which the others have acknowledged a change.
    pub(super) served_without: BTreeSet<NodeId>,
    /// What the run waits for, for the progress line.
    pub(super) waits_for: Option<String>,
}

impl Live {
    /// Time of a failover, as stated or measured.
    fn failover(&self) -> Option<Nanos> {
        self.fitting.stated_failover().max(self.pacer.failover)
    }

    /// Stated time after which the nodes take a peer for down that faults of this family have hit.
    pub(super) fn time_to_notice(&self, family: FaultFamily) -> Option<Nanos> {
        use FaultFamily::{Kill, Partition, Pause, Power};
        self.fitting.times.notice.filter(|_| matches!(family, Partition | Kill | Pause | Power))
    }

    /// Gives up on failovers, except after the first attempt at a leader. That fault may have come
    /// before the nodes knew each other, as sentinels do only after seconds.
    const fn end_vain_wait(&mut self) {
        let lacks_failover = self.roles.is_sampling()
            && self.roles.had_leader
            && (self.roles.failovers == 0 || matches!(self.pacer.replaced_cut_leader, Some(false)));
        if lacks_failover && !self.pacer.retries_failover {
            (self.pacer.retries_failover, self.pacer.has_aimed_at_leader) = (true, false);
            self.pacer.has_aimed_cut = false;
        } else {
            self.pacer.gave_up_failover = true;
        }
    }

    /// Longest wait for a failover. A measured time does not shorten it: a system may notice a kill
    /// at once, and a cut only after a long timeout.
    fn failover_limit(&self) -> Nanos {
        self.fitting.stated_failover().map_or(FAILOVER_MAX, |stated| stated.times(4).max(WAIT_MIN))
    }
}

impl Run {
    /// Fits the faults that are due, and the end of the load, to what the system does.
    pub(super) fn pace(&mut self, now: Nanos, load: Nanos) {
        let Some(live) = &self.live else { return };
        let due = self.faults.next_due(load).unwrap_or(Nanos::MAX).min(self.phases.deadline);
        if now < due.min(live.pacer.look_at) {
            return;
        }
        let Some(mut live) = self.live.take() else { return };
        (live.pacer.look_at, live.pacer.waits_for) = (now + STEP, None);
        if let Some(mut outage) = live.pacer.outage.take() {
            let goes_on = self.follow(&mut live, &mut outage, now, load);
            live.pacer.outage = goes_on.then_some(outage);
        }
        self.fit_due_faults(&mut live, now, load);
        self.seek_evidence(&mut live, now, load);
        self.live = Some(live);
    }

    /// Passes the outcome of an operation to the parts of a live run.
    pub(super) fn watch(
        &mut self,
        now: Nanos,
        node: NodeId,
        done: &Outstanding,
        outcome: &Outcome,
    ) {
        let Some(live) = &mut self.live else { return };
        let is_read = done.operation.function == self.probe.function;
        let may_change = !is_read || self.gates.has_one_function() || self.faults.has_test_commands;
        let may_read = is_read || self.faults.has_test_commands;
        if may_read
            && live.roles.is_sampling()
            && has_role(self.roles.roles(), node, Role::Follower)
        {
            let after_heal = self.phases.healed_at.is_some_and(|healed| done.invoked >= healed);
            live.roles.read(node, (done.invoked, now), outcome, after_heal);
        }
        live.pacer.has_changed |= may_change && matches!(outcome, Outcome::Ok(_));
        let (Some(outage), Outcome::Ok(_)) = (&mut live.pacer.outage, outcome) else { return };
        let fault = &self.faults.entries[outage.index];
        outage.has_answered |= fault.record.healed.is_some_and(|healed| done.invoked >= healed);
        if matches!(fault.stage, Stage::Active(_)) && may_change {
            outage.changed(node, done.invoked, now);
        }
    }

    /// Latest end of the load.
    fn latest_end(&self, live: &Live, load: Nanos) -> Nanos {
        let stated = live.fitting.stated_failover().max(live.fitting.times.notice);
        let slow = stated.unwrap_or_default().times(10);
        let more = if live.fitting.is_open_ended { EXTENSION_MAX.max(slow) } else { Nanos::ZERO };
        load + self.plan.time_limit + more
    }

    /// Time until which faults may be put off or prolonged. It leaves room for one fault of each
    /// family that has had none, and for some load after the last heal.
    fn latest_wait(&self, live: &Live, load: Nanos) -> Nanos {
        let after = Nanos(self.plan.time_limit.0 / 10).min(Nanos::from_secs(2));
        self.latest_end(live, load) - after - self.faults.time_for_all_families()
    }

    /// Follows the system through a fault. Returns false when the next fault may begin.
    fn follow(&mut self, live: &mut Live, outage: &mut Outage, now: Nanos, load: Nanos) -> bool {
        let is_active = matches!(self.faults.entries[outage.index].stage, Stage::Active(_));
        if is_active && std::mem::take(&mut outage.may_lead) {
            self.add_sequence(live, outage);
        }
        if !outage.sequence.is_empty() {
            return self.follow_sequence(live, outage, now);
        }
        let fault = &self.faults.entries[outage.index];
        match (fault.stage, fault.record.installed, fault.record.healed) {
            (Stage::Active(Some(heal_at)), Some(installed), _) => {
                outage.observe(
                    now,
                    fault,
                    (self.roles.roles(), self.topology()),
                    live.roles.changed,
                );
                live.pacer.measure(outage, installed);
                let is_cut = fault.record.planned.family == FaultFamily::Partition;
                let took_leader = outage.lost.iter().flatten().any(|it| fault.led_before(*it));
                if is_cut && took_leader && fault.record.survivable {
                    let replaced = &mut live.pacer.replaced_cut_leader;
                    *replaced = (*replaced).max(Some(outage.led.is_some()));
                }
                let holds = self.holds(live, outage, now, installed);
                if holds && heal_at <= now && now + STEP <= self.latest_wait(live, load) {
                    self.faults.prolong(outage.index, now + STEP);
                }
                true
            }
            (Stage::Done, _, Some(healed)) => self.recovers(live, outage, now, healed),
            (stage, ..) => stage != Stage::Done,
        }
    }

    /// Whether a fault should stay, because other nodes have not served long enough.
    fn holds(&self, live: &mut Live, outage: &mut Outage, now: Nanos, installed: Nanos) -> bool {
        if !outage.is_held || !self.is_worth_waiting() {
            return false;
        }
        let limit = live.failover_limit();
        let Some(first) = outage.first_change else {
            let what = if outage.led.is_some() { "other nodes to serve" } else { "a new leader" };
            live.pacer.waits_for = Some(format!("{what}, at most {limit}"));
            if now >= installed + limit {
                outage.is_held = false;
                live.end_vain_wait();
            }
            return outage.is_held;
        };
        live.pacer.waits_for = outage.served.is_none().then(|| "more writes".into());
        // A quarter more, so that the stored length is also enough for a repetition.
        let served = outage.served.unwrap_or(Nanos::MAX).min(first + CHANGES_WAIT);
        now < served + Nanos(served.since(installed).0 / 4)
    }

    /// Whether the system still needs time after a heal.
    fn recovers(&self, live: &mut Live, outage: &mut Outage, now: Nanos, healed: Nanos) -> bool {
        let has_roles = live.roles.is_sampling() && live.roles.had_leader;
        // A fault that meets two leaders is a good test, so only the final reads wait for rivals.
        let disagreements =
            live.roles.healthy.disagreements(self.roles.roles(), &self.faults.departed());
        // But a later fault may bring a deposed leader back, with the writes that only it has.
        let targets = &self.faults.entries[outage.index].record.planned.targets;
        let has_spared_proxies = matches!(targets, Targets::Links(_));
        let may_stay = |it: &Disagreement| it.is_of_rivals() && !has_spared_proxies;
        if outage.has_answered && (!has_roles || disagreements.iter().all(may_stay)) {
            let took = outage.recovered.get_or_insert(now).since(healed);
            live.pacer.recovery = live.pacer.recovery.max(Some(took));
        }
        let limit = self.plan.recovery_limit;
        if outage.recovered.is_none() && !live.pacer.gave_up_recovery && self.is_worth_waiting() {
            live.pacer.waits_for = Some(format!("recovery, at most {limit}"));
            live.pacer.gave_up_recovery = now >= healed + limit;
            return true;
        }
        let stated = healed + live.fitting.times.recovery.unwrap_or_default();
        // Long faults use up the planned pauses, and their damage shows only in later operations.
        let rest = Nanos(self.faults.entries[outage.index].lasted().0 / 4).min(REST_MAX);
        now < stated.max(outage.recovered.unwrap_or(healed) + rest)
    }

    /// Whether the system has ever served, and no crash has decided the run.
    fn is_worth_waiting(&self) -> bool {
        (self.counts.ok > 0 || self.awaits_first_command()) && self.first_crash().is_none()
    }

    /// Puts off the faults that are due, or chooses their targets and lengths.
    fn fit_due_faults(&mut self, live: &mut Live, now: Nanos, load: Nanos) {
        if live.fitting.nemeses.is_empty() {
            return;
        }
        let mut due = self.faults.due(now, load);
        // The faults of a sequence keep their times.
        due.retain(|index| self.faults.entries[*index].aim.place.is_none());
        let is_recovering = live.pacer.outage.is_some() && !live.fitting.overlap;
        let is_empty = !live.pacer.has_changed
            && !live.fitting.is_own_system
            && live.roles.is_sampling()
            && now < load + FIRST_CHANGE_WAIT;
        let must_wait =
            !due.is_empty() && (is_recovering || is_empty || self.awaits_first_command());
        // A fault that meets a restarting node would be skipped.
        let is_healing = |it: &Outage| self.faults.entries[it.index].stage == Stage::Healing;
        let awaits_heal = is_recovering && live.pacer.outage.as_ref().is_some_and(is_healing);
        if must_wait && (awaits_heal || now < self.latest_wait(live, load)) {
            return self.faults.put_off(now + STEP, load);
        }
        for index in due {
            let id = self.faults.entries[index].record.planned.id;
            // A fault that overlaps another keeps its planned length.
            let is_alone = live.pacer.outage.is_none() || !live.fitting.overlap;
            if is_alone
                && live.fitting.nemeses[index].has_fitted_length()
                && !self.faults.unsupported.contains_key(&id)
            {
                let room = self.latest_wait(live, load).since(now);
                self.fit(live, index, room);
            }
        }
    }

    /// A fault against the leader, as a cut that leaves it to the proxies if it can be one. After a
    /// wait in vain it stays as it is, because the proxies may be those who replace a leader.
    fn sparing_proxies(&self, live: &Live, index: usize, fault: PlannedFault) -> PlannedFault {
        let may_spare = fault.family == FaultFamily::Partition
            && !live.pacer.has_aimed_cut
            && !live.pacer.retries_failover
            && self.faults.entries[index].aim.group.is_none();
        let mut random = self.plan.seed.child("nemesis").child("behind proxies").random();
        match behind_proxies::cut_of_leader(self.topology(), self.roles.roles(), &mut random) {
            Some(links) if may_spare => PlannedFault { targets: Targets::Links(links), ..fault },
            _ => fault,
        }
    }

    fn fit(&mut self, live: &mut Live, index: usize, room: Nanos) {
        let is_cut = self.faults.entries[index].record.planned.family == FaultFamily::Partition;
        let must_aim = !live.pacer.has_aimed_at_leader
            || is_cut && !live.pacer.has_aimed_cut && !live.fitting.is_own_system;
        let aimed = self.against_leader(live, index).filter(|_| must_aim);
        let aimed = aimed.map(|fault| self.sparing_proxies(live, index, fault));
        let has_no_failover = live.pacer.gave_up_failover
            || !live.pacer.retries_failover && self.has_no_failover(live);
        let is_added = index >= self.plan.schedule.faults.len();
        let name = self.faults.entries[index].name().to_owned();
        let fault = &mut self.faults.entries[index].record.planned;
        // These faults must give evidence, so none of them is short.
        let is_needed = aimed.is_some() || is_added || !live.pacer.begun.contains(&name);
        if is_needed {
            live.pacer.begun.push(name);
        }
        if let Some(aimed) = aimed {
            (*fault, live.pacer.has_aimed_at_leader) = (aimed, true);
            live.pacer.has_aimed_cut |= is_cut;
        }
        let mut is_held = !live.fitting.has_fixed_lengths && !has_no_failover;
        let is_free = !live.fitting.has_fixed_lengths && !live.fitting.is_own_system;
        if let Some(failover) = live.failover().filter(|_| is_free) {
            let notice = live.fitting.times.notice.or(live.pacer.notice).unwrap_or(failover);
            let drawn =
                fitted_length(fault, self.plan.seed, notice, failover).filter(|_| !is_needed);
            is_held &= drawn.is_none();
            let planned = fault.lasts.unwrap_or_default();
            let wanted = drawn.unwrap_or(planned.max(failover + Nanos(failover.0 / 4)));
            fault.lasts = Some(wanted.min(room.max(planned)));
        }
        if let Some(notice) = live.time_to_notice(fault.family).filter(|_| is_free && is_needed) {
            // Half as long again, so that the system also acts on what it has noticed.
            let wanted = (notice + Nanos(notice.0 / 2)).min(room);
            fault.lasts = fault.lasts.map(|lasts| lasts.max(wanted));
        }
        let may_lead =
            fault.lasts.is_some_and(|it| it < room) && self.may_lead_sequence(live, index);
        live.pacer.outage = Some(Outage::new(index, is_held, may_lead));
    }
}

impl Pacer {
    /// Learns the system's times from a fault in force.
    fn measure(&mut self, outage: &Outage, installed: Nanos) {
        self.notice = self.notice.max(outage.noticed.map(|at| at.since(installed)));
        self.served_without
            .extend(outage.lost.iter().flatten().filter(|_| outage.first_change.is_some()));
        let gap = outage.first_change.map(|at| at.since(installed));
        let is_failover =
            |gap: &Nanos| outage.led > Some(installed) || outage.is_held && *gap >= GAP_MIN;
        self.failover = self.failover.max(gap.filter(is_failover).map(|gap| gap.min(FAILOVER_MAX)));
    }
}
