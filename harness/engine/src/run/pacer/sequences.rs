//! A second and a third fault during a planned one.

use tribunal_history::{Action, FaultAim, Nanos};
use tribunal_nemesis::draw_sequence;

use super::Outage;
use crate::run::Run;
use crate::run::faults::Stage;
use crate::run::fitting::Live;

impl Run {
    /// Whether other faults may follow the one that is due. A sequence may stop all service, so
    /// single faults must have passed the gates.
    pub(super) fn may_lead_sequence(&self, live: &Live, index: usize) -> bool {
        let has_evidence =
            |name| self.family_gates(Some(live), name).iter().all(|gate| gate.has_passed());
        live.fitting.draws_sequences
            && self.is_for_sequences(live, index)
            && self.gates.lacking().is_none()
            && self.faults.names().into_iter().all(has_evidence)
            && self.failover_gate(live).is_none_or(|gate| gate.has_passed())
    }

    fn is_for_sequences(&self, live: &Live, index: usize) -> bool {
        let entry = &self.faults.entries[index];
        live.fitting.nemeses[index].is_for_sequences()
            && entry.aim == *FaultAim::NONE
            && self.faults.reaches_all(entry.record.planned.id)
    }

    /// Adds the faults that follow one which has just been installed.
    pub(super) fn add_sequence(&mut self, live: &mut Live, outage: &mut Outage) {
        let first = &self.faults.entries[outage.index];
        let lost = first.lost_nodes(self.topology());
        if lost.is_empty() || !first.record.survivable {
            return;
        }
        let planned = self.plan.schedule.faults.iter().enumerate();
        let usable = planned.filter(|(at, _)| self.is_for_sequences(live, *at));
        let models: Vec<_> = usable.map(|(at, it)| (at, live.fitting.nemeses[at], it)).collect();
        let elects = live.roles.failovers > 0 && lost.iter().any(|node| first.led_before(*node));
        let drawn = draw_sequence(&first.record.planned, elects, &models, self.plan.seed);
        for (like, fault, aim) in drawn {
            let index = self.faults.entries.len();
            live.fitting.nemeses.push(live.fitting.nemeses[like]);
            self.faults.add(like, fault);
            self.faults.entries[index].set_aim(aim);
            outage.sequence.push(index);
        }
        // The run finds these events itself, so the driver need not know.
        if !self.observing.awaited.contains(&Action::Becomes) {
            self.observing.awaited.push(Action::Becomes);
        }
    }

    /// As [`Run::follow`]. Times under several faults say nothing about the system, and no fault is
    /// held.
    pub(super) fn follow_sequence(
        &mut self,
        live: &mut Live,
        outage: &mut Outage,
        now: Nanos,
    ) -> bool {
        let first = &self.faults.entries[outage.index];
        if !matches!(first.stage, Stage::Active(Some(heal_at)) if now < heal_at) {
            let after = now.since(first.record.installed.unwrap_or(now));
            outage.sequence.iter().for_each(|index| self.faults.give_up_event(*index, after));
        }
        let all = outage.sequence.iter().chain([&outage.index]).map(|it| &self.faults.entries[*it]);
        if all.clone().any(|entry| entry.stage != Stage::Done) {
            outage.has_answered = false;
            return true;
        }
        let healed = all.filter_map(|entry| entry.record.healed).max();
        healed.is_some_and(|healed| self.recovers(live, outage, now, healed))
    }
}
