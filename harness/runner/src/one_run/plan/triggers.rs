//! Refuses events and places with which a fault could never begin or end as written.

use tribunal_cluster::observations::{CONNECTION, DATA};
use tribunal_history::{
    Action, Effect, FaultSpec, Nanos, PartitionShape, Place, PlannedKind, Targets, Trigger,
    stable_words,
};

use super::PreparedTest;
use crate::failure::{Failure, usage};
use crate::one_run::clusters::SIM;

/// Largest number of faults in a schedule with events or places. Each event is shown to them all.
const FAULTS_MAX: usize = 20_000;
const WHAT_BYTES_MAX: usize = 1_000;
const SKIP_MAX: u32 = 1_000_000;
const DELAY_MAX: Nanos = Nanos::from_secs(24 * 3_600);

impl PreparedTest {
    pub(super) fn check_triggers(&self) -> Result<(), Failure> {
        let faults: Vec<_> = self.faults().collect();
        for (index, fault) in faults.iter().enumerate() {
            if fault.place.is_none() && fault.on.is_none() && fault.until.is_none() {
                continue;
            }
            let of = |key, trigger: &Option<Trigger>| {
                Some(format!("`{key}`: {}", self.trigger_flaw(trigger.as_ref()?)?))
            };
            let flaw = (faults.len() > FAULTS_MAX)
                .then(|| {
                    format!("events and places need a schedule of at most {FAULTS_MAX} faults")
                })
                .or_else(|| place_flaw(fault, &faults[..index]).map(str::to_owned))
                .or_else(|| of("on", &fault.on))
                .or_else(|| of("until", &fault.until));
            if let Some(flaw) = flaw {
                let message = format!("the schedule cannot be run: fault {}: {flaw}", fault.id);
                return Err(usage(message, "see `tribunal help sequences`"));
            }
        }
        Ok(())
    }

    fn trigger_flaw(&self, trigger: &Trigger) -> Option<String> {
        let (event, what) = (trigger.event.as_str(), trigger.what.as_str());
        if let Some(reason) = self.unobservable(trigger.event) {
            let any = Trigger::new(trigger.event, "");
            return Some(format!("this run cannot see that {any}: {reason}"));
        }
        Some(match what {
            _ if trigger.skip > SKIP_MAX => format!("`skip` must be at most {SKIP_MAX}"),
            _ if trigger.delay > DELAY_MAX => "`delay` must be at most 24 h".into(),
            "" => return None,
            _ if what.len() > WHAT_BYTES_MAX => {
                format!("`what` must have at most {WHAT_BYTES_MAX} bytes")
            }
            _ if what.contains(char::is_control) => "`what` must be one line of text".into(),
            _ if stable_words(what).next().is_none() => {
                format!("'{what}' needs a word without digits, because the others are ignored")
            }
            _ => match &self.texts_of(trigger.event)?[..] {
                [] => format!("`{event}` has no text here; leave `what` out"),
                texts if texts.iter().any(|text| trigger.is_in(text)) => return None,
                texts => format!("no node {event} '{what}'; give one of: {}", texts.join(", ")),
            },
        })
    }

    /// All texts that such an action can have, if they are known.
    fn texts_of(&self, action: Action) -> Option<Vec<&'static str>> {
        let is_simulated = self.plan.cluster == SIM;
        let has_labels = || self.system.programs().is_some_and(|it| it.messages().is_some());
        Some(match action {
            Action::Becomes => vec!["leader", "candidate", "follower"],
            Action::Reaches if self.system.programs().is_none() => {
                self.system.marks().iter().map(|mark| mark.name()).collect::<Vec<_>>()
            }
            Action::Sends if !is_simulated && !has_labels() => vec![CONNECTION, DATA],
            Action::Syncs if is_simulated => Vec::new(),
            Action::Starts => Vec::new(),
            _ => return None,
        })
    }
}

fn place_flaw(fault: &FaultSpec, before: &[FaultSpec]) -> Option<&'static str> {
    use PlannedKind::{Packet, Partition};
    if fault.effect == Effect::Absence {
        return Some("a kill of the family membership takes no `on`, `until` or `place`");
    }
    let place = fault.place?;
    Some(match (place.earlier(), fault.kind()) {
        (None, _) if fault.on.is_none() => "this `place` needs an event; give one with `on`",
        (Some(id), _) if before.iter().rev().all(|it| it.id != id) => {
            "`place` must name a fault that is listed before this one"
        }
        _ if matches!(fault.targets, Targets::Nodes(_) | Targets::Links(_)) => {
            "give either `place` or named `targets`"
        }
        (_, Partition { .. } | Packet { .. }) if place == Place::Link => return None,
        _ if place == Place::Link => "only `partition` and `packet` can have the place `link`",
        (_, Partition { shape: PartitionShape::MajoritiesRing, .. }) => {
            "a ring has all nodes, so it takes no `place`"
        }
        _ => return None,
    })
}
