//! A run as the search draws, keeps and varies it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{Nanos, Random, Schedule, WorldTiming};
use tribunal_nemesis::SequenceBuilder;

use super::reach::{Point, Reach};
use crate::one_run::settings::Settings;
use crate::released::schedule_file::WrittenSchedule;

/// Name under which the flags and the yields have the kind of load.
pub(super) const LOAD: &str = "load";
/// Its value for a storm in unmodified programs.
pub(super) const STORM_LOAD: &str = "storm";
/// Its values for the bursts of requests: with few holds, and with many at functions.
pub(super) const RACES_LOAD: &str = "races";
pub(super) const THREADS_LOAD: &str = "threads";
/// Its value for a run that repeats another up to a site.
pub(super) const SITE_LOAD: &str = "site";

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
    #[serde(with = "crate::released::hunt_steps")]
    pub(super) steps: SequenceBuilder,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) timing: WorldTiming,
    /// Time of the history at which the load began, once the run has been made in a world.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) load_began: Nanos,
    /// Point up to which a world should repeat the run that this one varies.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) origin: Option<Point>,
    /// Some functions that no run had entered before this one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) new_functions: Vec<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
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

    pub(super) fn is_storm(&self) -> bool {
        self.flags.get(LOAD).is_some_and(|it| it == STORM_LOAD)
    }

    pub(super) fn is_burst(&self) -> bool {
        self.flags.get(LOAD).is_some_and(|it| it == RACES_LOAD || it == THREADS_LOAD)
    }

    /// Whether faults can be added. A run that fits its faults has no schedule beforehand.
    pub(super) fn has_schedule(&self) -> bool {
        !self.steps.is_empty() || !self.flags.contains_key("nemesis") && self.load > Nanos::ZERO
    }

    /// Words for the kind of a run in a world, which has reached these things.
    pub(crate) fn label(&self, reach: &Reach) -> String {
        match self.origin {
            Some(point) if point.is_entry() => format!("branch for a function at {}", point.time),
            Some(point) if reach.points.contains(&point) => format!("branch at {}", point.time),
            Some(point) => format!("branch before {}", point.time),
            None => self.flags.get(LOAD).map_or("targeted", String::as_str).to_lowercase(),
        }
    }

    /// Settings of the run. Those that the user gave take precedence.
    pub(super) fn settings(&self, given: &Settings) -> Settings {
        let mut settings = self.settings_without_faults(given);
        if !self.steps.is_empty() {
            let faults = self.steps.iter().map(|step| &step.fault);
            settings.nemesis = None;
            settings.faults = Some(WrittenSchedule::new(Schedule::VERSION, faults));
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
