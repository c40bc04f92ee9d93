//! Test that is ready to run: its plan, and the parts that the plan names.

use std::sync::Arc;

use tribunal_checkers::Monitor;
use tribunal_engine::Obligations;
use tribunal_history::{
    Claim, FaultProfile, FaultSpec, Function, History, Nanos, NodeId, Plan, RunPlan, Seed, Setting,
    Status, TestFile, UserMix,
};
use tribunal_nodes::Config;
use tribunal_workloads::Workload;

use crate::failure::Failure;
use crate::one_run::clusters::ClusterKind;
use crate::one_run::context::Context;
use crate::one_run::plan::{Purpose, run_options};
use crate::one_run::settings::SiteSettings;
use crate::one_run::settings::threshold::Threshold;
use crate::one_run::system::SystemUnderTest;
use crate::one_run::workload::OwnWorkload;
use crate::one_run::workload::judges::Judges;

/// Test that is ready to run.
#[derive(Clone)]
pub struct PreparedTest {
    /// The plan.
    pub plan: Plan,
    /// All values with their origins.
    pub settings: Vec<Setting>,
    /// The system of the plan.
    pub(crate) system: Arc<dyn SystemUnderTest>,
    /// The workload of the plan.
    pub(crate) workload: Workload,
    /// The kind of cluster of the plan.
    pub(crate) cluster: ClusterKind,
    /// Machines of the cluster. `hosts` includes those of `--hosts-file`.
    pub(crate) sites: SiteSettings,
    pub(crate) context: Context,
    /// Whether there is a project file, but no setting is from it or from a stored plan.
    pub(crate) ignores_project: bool,
    /// Changes that a live run may make to the plan.
    pub(crate) fitting: tribunal_engine::Fitting,
    /// Whether the load ends at the first violation.
    pub stop_on_violation: bool,
    /// Whether `stop_on_violation` also judges the record so far. False only in the replay of a run
    /// that was made without that.
    pub(crate) judges_prefixes: bool,
    /// Number of operations from which a live run drops those that no longer matter; 0 for never.
    pub(crate) window: u64,
    /// Whether the history is stored with gzip.
    pub(crate) compresses: bool,
    /// Times that the load follows, if the run examines the client.
    pub(crate) timetable: Option<super::timetable::Timetable>,
    /// Whether to simulate the plan again and compare the runs.
    pub verify: bool,
    /// Leaders of the recorded run, each with the start of its leadership since the load began.
    /// Where the plan names the node that was leader at that time, the replay uses the current
    /// leader. Empty if the replay uses the named nodes.
    pub leaders: Vec<(Nanos, NodeId)>,
    /// Limits for the figures of the run.
    pub thresholds: Vec<Threshold>,
    /// Whether the run leaves to its batch the gates that only one run of a batch must pass.
    pub shares_gates: bool,
    /// Whether the judge does not know the planted bugs. Otherwise it blames them also for the
    /// anomalies that the claim allows.
    pub(crate) is_blind: bool,
    /// Whether the checkers give up early, because thousands of other runs could use the time.
    pub(crate) is_checked_briefly: bool,
    pub(crate) purpose: Purpose,
    /// Whether a stale read is a known finding of the system.
    pub(crate) knows_stale_reads: bool,
    /// Things that a hunt wants to see of the nodes' code.
    pub(crate) code_view: Option<Arc<super::CodeView>>,
    /// Whether it follows up a run of other builds of its programs.
    pub(crate) may_have_new_programs: bool,
}

impl PreparedTest {
    /// Inputs besides the plan.
    pub const fn test(&self) -> &TestFile {
        &self.fitting.test
    }

    /// The planned faults.
    pub(crate) fn faults(&self) -> impl Iterator<Item = FaultSpec> {
        self.plan.schedule.faults.iter().map(|fault| self.test().spec(fault))
    }

    /// All inputs. The test keeps them in the released types, which systems and clusters take.
    pub(crate) fn run_plan(&self) -> RunPlan {
        RunPlan::from_released(self.plan.clone(), self.test().clone())
    }

    /// Replaces the inputs by a variation that needs the same system, workload and cluster.
    pub(crate) fn set_run_plan(&mut self, plan: &RunPlan) {
        (self.plan, self.fitting.test) = plan.to_released();
    }

    /// Takes the seed of the repetition with this number, counted from 0. The faults stay.
    pub(crate) fn vary_seed(&mut self, number: u64) {
        self.plan.seed = seed_of_run(self.plan.seed, number);
        for setting in self.settings.iter_mut().filter(|it| it.name == "seed") {
            setting.value = self.plan.seed.to_string();
        }
    }

    /// Configuration of the system's nodes; `None` unless they run a protocol of `tribunal-nodes`.
    pub(crate) fn config(&self) -> Option<Config> {
        self.system.config(&self.plan, self.workload.object)
    }

    /// Claim by which the run is judged.
    pub(crate) fn claim(&self) -> Claim {
        let mut claim = self.system.claim_of(&self.plan);
        self.replace_level(&mut claim.rungs.iter_mut());
        let claim = self.workload.judged_part(claim);
        let names = self.test().planned_names(&self.plan.schedule.faults);
        let claim = self.test().claim_under(claim, &names);
        if self.plan.strict_claim { claim.strict() } else { claim }
    }

    /// Monitors that check the history during the run.
    pub(crate) fn monitors(&self) -> Vec<Box<dyn Monitor>> {
        let planned = FaultProfile::planned(&self.plan.schedule.faults);
        let obligations = self.obligations(planned).with_test(self.test().clone());
        let mut monitors = obligations.monitors();
        if self.stop_on_violation && self.judges_prefixes {
            let is_live = !self.cluster.abilities().has_virtual_time && !self.cluster.is_virtual();
            monitors.push(obligations.into_prefix_monitor(self.has_unique_values(), is_live));
        }
        monitors
    }

    /// Whether the workload certainly writes no value twice. Every delete writes nil.
    pub(crate) fn has_unique_values(&self) -> bool {
        let repeats =
            |mix: &UserMix| mix.values.is_some() || mix.functions.contains_key(&Function::Delete);
        self.own_workload().is_none() && !self.plan.mix.as_ref().is_some_and(repeats)
    }

    /// Checks that a run with these faults must pass.
    pub(crate) fn obligations(&self, faults: FaultProfile) -> Obligations {
        let all = self.judges().obligations(
            (&self.plan, self.test()),
            self.claim(),
            &self.workload,
            faults,
        );
        if self.is_blind { all.planted(false) } else { all }
    }

    /// Model and checkers of the user.
    pub(crate) fn judges(&self) -> Judges {
        self.own_workload().map(|own| own.judges).unwrap_or_default()
    }

    /// The workload, if the caller brought it or it has programs.
    pub(crate) fn own_workload(&self) -> Option<OwnWorkload> {
        let brought = self.context.own.workload.clone();
        brought.filter(|own| own.info.name == self.workload.name).or_else(|| {
            let programs = self.system.folder()?.workload_programs(&self.plan)?;
            Some(OwnWorkload::of_programs(self.workload, programs))
        })
    }

    /// Commands that start the nodes and clients of another project, with example addresses.
    pub fn commands(&self) -> Vec<String> {
        self.system.programs().map(|it| it.commands(&self.plan)).unwrap_or_default()
    }

    /// The first operations, with the answers of a correct system. Those on a user's object fail.
    ///
    /// # Errors
    /// If the workload's program fails.
    pub fn first_operations(&self, count: usize) -> Result<History, Failure> {
        let options = run_options(self, !self.system.is_in_process());
        let mut dry = tribunal_engine::dry_run_with(options, self.test(), count);
        dry.record.set_test(self.test().clone());
        let failed =
            |error| Failure::new(Status::Harness, error, "see `tribunal help own-operations`");
        let error = dry.summary.harness_error.filter(|_| self.own_workload().is_some());
        error.map_or(Ok(dry.record.history), |error| Err(failed(error)))
    }
}

/// Seed of a repetition in virtual time, counted from 0.
pub(crate) const fn seed_of_run(first: Seed, number: u64) -> Seed {
    Seed(first.0.wrapping_add(number))
}
