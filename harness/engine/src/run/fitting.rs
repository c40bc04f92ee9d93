//! Freedom of a live run to depart from its plan, and the state that it needs for that.

use std::sync::{Arc, OnceLock};

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tribunal_history::{Check, GateKind, Nanos, Phase, PhaseSpan, Plan, Record, TestFile};
use tribunal_nemesis::NemesisInfo;
use tribunal_systems::{Failover, SystemTimes};

use super::pacer::Pacer;
use super::role_watch::RoleWatch;
use super::{Run, RunOptions, Timeline};

/// Longest wait for a failover of a system whose times are unknown.
pub(super) const FAILOVER_MAX: Nanos = Nanos::from_secs(60);

/// Ways in which a live run fits its faults and its length to the system. With the default, it
/// follows its plan.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Fitting {
    /// Times that the system states.
    pub times: SystemTimes,
    /// Nemesis of each planned fault. Empty if the faults must stay as they are.
    #[serde(serialize_with = "write_names", deserialize_with = "read_names")]
    pub nemeses: Vec<&'static NemesisInfo>,
    /// Whether the nodes are Tribunal's own. The planned lengths suit them, so none is drawn again.
    pub is_own_system: bool,
    /// Whether the user gave the length of faults.
    pub has_fixed_lengths: bool,
    /// Whether a fault begins even if the system has not recovered from the last one.
    pub overlap: bool,
    /// Whether the run adds faults during others, once its gates have their evidence.
    pub draws_sequences: bool,
    /// Whether the load may last longer than planned.
    pub is_open_ended: bool,
    /// Longest time that an own fault takes to start and heal without other faults.
    pub own_fault_time: Nanos,
    /// Time without operations between the last heal and the final reads.
    pub quiet_time: Nanos,
    /// Whether the recovery and the final reads go on without nodes that have crashed.
    #[doc(hidden)]
    pub spares_crashed: bool,
    /// Whether the nodes that serve answer the final reads, if others miss the recovery limit.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub spares_silent: bool,
    /// Inputs of the run besides its plan.
    pub test: TestFile,
    /// Patterns of files outside the data directory that the system calls no data.
    #[doc(hidden)]
    pub not_data: Vec<String>,
    /// Paths of the shared volumes of each node, which no wipe deletes.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_volumes: Vec<Vec<String>>,
    /// Whether nodes could keep data that no wipe deletes, and no tracer finds.
    #[doc(hidden)]
    #[serde(default)]
    pub has_unwatched_files: bool,
    /// Whether the system is a folder that allows no third node, and so hardly needs a majority.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_at_most_two_nodes: bool,
    /// Sentences on what the system's folder declares, but this run leaves out.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omissions: Vec<String>,
    /// Place where the run leaves its observations when it ends; `None` if it keeps none.
    #[doc(hidden)]
    #[serde(skip)]
    pub timeline: Option<Arc<OnceLock<Timeline>>>,
}

impl Fitting {
    pub(super) const fn stated_failover(&self) -> Option<Nanos> {
        if let Failover::After(time) = self.times.failover { Some(time) } else { None }
    }

    /// Remarks on what did not run.
    pub(crate) fn rows_of_omissions(&self) -> impl Iterator<Item = Check> {
        self.omissions.iter().map(|text| GateKind::Remark.row(text.clone()))
    }

    /// Writes into `plan` the faults and the length that the run had.
    pub fn amend(&self, plan: &mut Plan, record: &Record, phases: &[PhaseSpan]) {
        let Some(load) = phases.iter().find(|span| span.phase == Phase::Load) else { return };
        if !self.nemeses.is_empty() {
            plan.schedule.faults = record.faults.iter().map(|it| it.planned.clone()).collect();
        }
        // Whole tenths of a second, so that a late timer changes no plan.
        let lasted = load.ended.unwrap_or_default().since(load.began).as_millis() / 100 * 100;
        if self.is_open_ended {
            plan.time_limit = plan.time_limit.max(Nanos::from_millis(lasted));
        }
    }
}

fn write_names<S: Serializer>(nemeses: &[&NemesisInfo], output: S) -> Result<S::Ok, S::Error> {
    output.collect_seq(nemeses.iter().map(|nemesis| nemesis.name))
}

fn read_names<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<&'static NemesisInfo>, D::Error> {
    let named = |name: &String| {
        NemesisInfo::of_drawn_fault(name)
            .ok_or_else(|| D::Error::custom(format!("there is no nemesis '{name}'")))
    };
    Vec::<String>::deserialize(input)?.iter().map(named).collect()
}

/// State that only a live run has.
pub(super) struct Live {
    pub(super) fitting: Fitting,
    pub(super) pacer: Pacer,
    pub(super) roles: RoleWatch,
    /// See [`tribunal_cluster::Cluster::has_idle_links`].
    pub(super) has_idle_links: bool,
}

impl Run {
    /// Creates a run in virtual time, which takes only the inputs and the timeline of `fitting`.
    #[doc(hidden)]
    pub fn simulated(options: RunOptions, fitting: &Fitting) -> Run {
        let mut run = Run::with_test(options, &fitting.test);
        run.observing.keep_timeline(fitting.timeline.clone());
        run
    }

    /// Makes this a live run.
    pub(crate) fn fitted(mut self, fitting: Fitting) -> Run {
        self.faults.has_programs = !fitting.is_own_system;
        self.observing.keep_timeline(fitting.timeline.clone());
        let roles = RoleWatch::new(self.topology().clone());
        self.live =
            Some(Box::new(Live { fitting, pacer: Pacer::default(), roles, has_idle_links: false }));
        self
    }

    /// `None` unless the run is live.
    pub(crate) fn fitting(&self) -> Option<&Fitting> {
        self.live.as_ref().map(|live| &live.fitting)
    }

    /// Tells the run whether it is certain that no node has sent anything to another.
    pub(crate) fn note_idle_links(&mut self, are_idle: bool) {
        if let Some(live) = &mut self.live {
            live.has_idle_links = are_idle;
        }
    }
}
