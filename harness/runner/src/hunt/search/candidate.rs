//! A run as the search draws, keeps and varies it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{At, FaultAim, FaultId, Nanos, Place, PlannedFault, Random, Schedule};

use crate::settings::Settings;

/// Largest number of faults of a run.
pub(super) const STEPS_MAX: usize = 120;

/// Everything that the search chooses for a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Candidate {
    pub(super) seed: u64,
    /// Values by the names of their flags.
    pub(super) flags: BTreeMap<String, String>,
    pub(super) options: BTreeMap<String, String>,
    /// Duration of the load.
    pub(super) load: Nanos,
    /// Time in which the system reacts to a fault. Lengths and delays are drawn around it.
    pub(super) pace: Nanos,
    /// Position of the level of the claim whose faults the run gets.
    pub(super) level: usize,
    /// Number of the variant of the protocol.
    pub(super) variant: u32,
    /// Whether the run varies another.
    pub(super) is_varied: bool,
    /// Faults in order of their ids.
    pub(super) steps: Vec<Step>,
}

/// Fault of a candidate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Step {
    pub(super) fault: PlannedFault,
    pub(super) aim: FaultAim,
    /// In a kept run, the time of the load at which the fault began.
    pub(super) began: Nanos,
}

impl Candidate {
    /// A candidate with only a seed.
    pub(super) fn new(random: &mut Random) -> Candidate {
        let mut candidate = Candidate::default();
        candidate.reseed(random);
        candidate
    }

    pub(super) fn reseed(&mut self, random: &mut Random) {
        // As short as the seeds that `run` draws.
        self.seed = random.below(100_000_000);
    }

    pub(super) fn set(&mut self, flag: &str, value: &dyn ToString) {
        self.flags.insert(flag.to_owned(), value.to_string());
    }

    pub(super) fn set_option(&mut self, name: &str, value: &dyn ToString) {
        self.options.insert(name.to_owned(), value.to_string());
    }

    /// Appends a fault and returns its new id; `None` if the run is full.
    pub(super) fn push(&mut self, mut step: Step) -> Option<FaultId> {
        let id = FaultId(self.steps.last().map_or(0, |last| last.fault.id.0).checked_add(1)?);
        step.fault.id = id;
        (self.steps.len() < STEPS_MAX).then(|| self.steps.push(step)).map(|()| id)
    }

    /// Keeps some faults of a kept run. Those that followed a removed one keep their times.
    pub(super) fn retain(&mut self, is_kept: &mut dyn FnMut(&mut Step) -> bool) {
        self.steps.retain_mut(is_kept);
        let ids: Vec<FaultId> = self.steps.iter().map(|step| step.fault.id).collect();
        for Step { fault, aim, began } in &mut self.steps {
            if matches!(fault.at, At::After { fault, .. } if !ids.contains(&fault)) {
                let delay = aim.on.as_ref().map(|on| on.delay + Nanos::from_millis(1));
                fault.at = At::Time(began.since(delay.unwrap_or_default()));
            }
            aim.place.take_if(|place| Place::earlier(*place).is_some_and(|id| !ids.contains(&id)));
        }
    }

    /// Settings of the run. Those that the user gave take precedence.
    pub(super) fn settings(&self, given: &Settings) -> Settings {
        let mut settings = self.settings_without_faults(given);
        if !self.steps.is_empty() {
            let faults = self.steps.iter().map(|step| step.fault.clone());
            (settings.nemesis, settings.faults) =
                (None, Some(Schedule::new(faults.collect::<Vec<_>>())));
            settings.aims.extend(self.steps.iter().map(|step| (step.fault.id, step.aim.clone())));
        } else if let Some(names) = self.flags.get("nemesis") {
            settings.nemesis = Some(names.clone());
        }
        settings
    }

    pub(super) fn settings_without_faults(&self, given: &Settings) -> Settings {
        let mut settings = given.clone();
        (settings.seed, settings.nemesis) = (Some(self.seed), Some("none".into()));
        for (name, value) in [
            ("workload", &mut settings.workload),
            ("concurrency", &mut settings.concurrency),
            ("rate", &mut settings.rate),
            ("operation-timeout", &mut settings.operation_timeout),
            ("recovery-limit", &mut settings.recovery_limit),
        ] {
            *value = value.take().or_else(|| self.flags.get(name).cloned());
        }
        settings.nodes = given.nodes.or_else(|| self.flags.get("nodes")?.parse().ok());
        if self.load > Nanos::ZERO {
            settings.time_limit.get_or_insert_with(|| format!("{}ms", self.load.as_millis()));
        }
        // Of two values of an option, the later one counts.
        let drawn = self.options.iter().map(|(name, value)| format!("{name}={value}"));
        settings.options = drawn.chain(given.options.iter().cloned()).collect();
        settings
    }
}
