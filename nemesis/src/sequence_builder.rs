//! Builder of faults that follow each other. Its callers draw kinds and times, each with a
//! distribution of its own.

use std::ops::Deref;

use tribunal_history::{At, FaultId, FaultSpec, Nanos, Place};

/// Largest number of faults in a builder.
pub const STEPS_MAX: usize = 120;

/// Faults in order of their ids, each of which refers only to earlier ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SequenceBuilder(pub Vec<SequenceStep>);

/// Fault of a sequence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SequenceStep {
    /// The fault.
    pub fault: FaultSpec,
    /// Time of the load at which it began, once the sequence has been run.
    pub began: Nanos,
}

impl SequenceBuilder {
    /// Place of a fault on the nodes of the one that it follows.
    pub const SAME_NODES: Place = Place::SameAs(FaultId(0));
    /// Place on other nodes than these.
    pub const OTHER_NODES: Place = Place::OtherThan(FaultId(0));

    /// Appends a fault and returns its new id; `None` if the builder is full.
    pub fn push(&mut self, fault: FaultSpec) -> Option<FaultId> {
        let mut first = None;
        for mut fault in fault.into_parts().take(STEPS_MAX.saturating_sub(self.len())) {
            fault.id = FaultId(self.last().map_or(0, |last| last.fault.id.0).checked_add(1)?);
            first = first.or(Some(fault.id));
            self.0.push(SequenceStep { fault, began: Nanos::ZERO });
        }
        first
    }

    /// As [`Self::push`], for a fault that follows an `earlier` one, or else the start of the load.
    pub fn follow(
        &mut self,
        earlier: Option<FaultId>,
        delay: Nanos,
        fault: FaultSpec,
    ) -> Option<FaultId> {
        let at = earlier.map_or(At::Time(delay), |fault| At::After { fault, delay });
        let place = match fault.place {
            Some(Place::SameAs(_)) => earlier.map(Place::SameAs),
            Some(Place::OtherThan(_)) => earlier.map(Place::OtherThan),
            other => other,
        };
        self.push(FaultSpec { at, place, ..fault })
    }

    /// Keeps some faults after a run. Those that followed a removed one keep their times.
    pub fn retain(&mut self, is_kept: impl FnMut(&mut SequenceStep) -> bool) {
        self.0.retain_mut(is_kept);
        let ids: Vec<FaultId> = self.iter().map(|step| step.fault.id).collect();
        for SequenceStep { fault, began } in &mut self.0 {
            if matches!(fault.at, At::After { fault, .. } if !ids.contains(&fault)) {
                let delay = fault.on.as_ref().map(|on| on.delay + Nanos::from_millis(1));
                fault.at = At::Time(began.since(delay.unwrap_or_default()));
            }
            fault.place.take_if(|place| place.earlier().is_some_and(|id| !ids.contains(&id)));
        }
    }
}

impl Deref for SequenceBuilder {
    type Target = [SequenceStep];

    fn deref(&self) -> &[SequenceStep] {
        &self.0
    }
}
