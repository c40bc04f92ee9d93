//! One run of a prepared plan, live or simulated, from its folder to its report.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Instant;

use tokio::sync::{mpsc, watch};
use tribunal_cluster::ClusterError;
use tribunal_engine::{Evidence, Progress, RunFolder, RunOutput, Stall, StoreError, drive_fitted};
use tribunal_history::{
    Finding, GateKind, Object, Plan, PlanFile, Record, RunResult, RunState, Status, StoredTrace,
    TestFile, Trial, View,
};
use tribunal_reports::accepted_junit;

use super::recovery::{Patience, no_recovery, overdue_messages};
use super::{FinishedRun, live_cluster, memory, post_run, trial};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::observer::{Activity, BatchPosition, Observer};
use crate::one_run::clusters;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::{PreparedTest, run_options};
use crate::one_run::run::sim;
use crate::one_run::run::watchdog::Watchdog;
use crate::one_run::settings::{FullStatus, Settings};
use crate::one_run::store::bundle;
use crate::one_run::store::node_data::DataLimits;
use crate::one_run::store::programs::{PROGRAMS_FILE, UsedPrograms};
use crate::released::schedule_file::WrittenSchedule;

/// Free disk space that the store needs at the start of a run, in bytes.
const ROOM_BYTES: u64 = 64 << 20;
/// Largest number of attempts to find an unused folder name.
const NAMES_MAX: u32 = 100;

/// Performs the run of a prepared plan and writes its folder.
///
/// The settings decide what stays in the folder: the limits of node data, and `--fail-on` for the
/// JUnit file.
///
/// # Errors
/// If the run cannot start, because the store is not writable or the machine does not meet a
/// requirement.
pub(crate) fn attempt_once(
    prepared: PreparedTest,
    settings: &Settings,
    patience: Patience,
) -> Result<FinishedRun, Failure> {
    // The nodes of a cluster that ran already go on running, and may use their folders.
    let owns_nodes = prepared.system.programs().is_none_or(|it| it.existing().is_none());
    let limits = DataLimits::of(settings)?;
    let context = prepared.context.clone();
    let store = &context.store;
    let purpose = prepared.purpose;
    let has_probes = prepared.code_view.as_ref().is_some_and(|it| it.probes.is_some());
    environment::require_room(store, ROOM_BYTES)?;
    environment::require_files(&prepared.plan)?;
    require_programs(&prepared, &prepared.test().own_faults())?;
    let has_password = prepared.system.folder().is_some_and(|it| it.has_password());
    let limits = if has_password { limits.for_password(settings) } else { limits };
    live_cluster::require_program(&prepared)?;
    let started = environment::wall_clock();
    let folder = new_folder(&started, &prepared)?;
    if prepared.compresses {
        let created = folder.compress_history();
        created.map_err(|error| environment_failure("cannot store the history", &error))?;
    }
    let origin = Instant::now();
    let mut begun = trial::begun(folder.id(), &started, &prepared);
    begun.environment = environment::describe(&prepared.plan);
    begun.environment.facts.extend(prepared.test().groups_line().map(|it| ("groups".into(), it)));
    write_inputs(&folder, &begun, prepared.test())?;
    if purpose.position().is_none() {
        announce(&context, &begun);
        if let Some(groups) = prepared.test().groups_line() {
            context.say(format!("  groups: {groups}"));
        }
    }
    let catchable =
        AssertUnwindSafe(|| perform(begun.clone(), &folder, origin, prepared, patience));
    let mut done = match catch_unwind(catchable) {
        Ok(done) => done?,
        Err(panic) => post_run::panicked(&context, begun, &folder, &*panic),
    };
    // Otherwise the probes may be the reason why it differs, which their check finds out first.
    if !has_probes {
        super::world::announce_repetition(&context, &done.trial, purpose);
    }
    let is_batch = purpose.shares_evidence();
    let status = done.result().status(View { in_batch: is_batch, ..View::ALONE });
    let is_discarded = is_batch && !settings.batch.keep_all && done.status() == Status::Valid;
    if owns_nodes
        && !is_discarded
        && let Some(row) = limits.apply(folder.path(), done.trial.plan.nodes, status)
    {
        // A run that only lacks the evidence of its batch will probably lose its whole folder.
        if !is_batch || settings.batch.keep_all || status != Status::Valid {
            context.say(format!("{}: {}; {}", row.name, row.figure, row.remedy));
        }
        done.trial.health.push(row);
        if done.unsaved.is_none() {
            done.unsaved = done.write_again().err().map(|error| error.to_string());
        }
    }
    if done.unsaved.is_none() {
        let written = write_accepted_junit(&done, settings);
        done.unsaved = written.err().map(|error| error.to_string());
    }
    done.took = origin.elapsed().into();
    Ok(done)
}

/// Replaces the JUnit file of a run whose failure `--fail-on` accepts.
pub(super) fn write_accepted_junit(
    done: &FinishedRun,
    settings: &Settings,
) -> Result<(), StoreError> {
    if !FullStatus::of_run(done).is_accepted(&settings.fail_on) {
        return Ok(());
    }
    done.folder.replace("junit.xml", accepted_junit(&done.trial, &done.record).as_bytes())
}

/// Checks that the programs of a system and of these own faults are installed.
pub(crate) fn require_programs(
    prepared: &PreparedTest,
    own_faults: &[&str],
) -> Result<(), Failure> {
    let Some(program) = prepared.missing_program(own_faults) else { return Ok(()) };
    let programs = prepared.system.programs();
    let message = format!("system '{}' needs the program '{program}'", prepared.system.name());
    let system = prepared.settings.iter().find(|it| it.name == "system");
    let help = if system.is_some_and(|it| Path::new(&it.value).join(&program).is_file()) {
        format!("for the file beside system.toml, write program = \"{{here}}/{program}\"")
    } else if prepared.cluster.is_virtual() && programs.is_some_and(|it| it.image().is_some()) {
        "a virtual world uses no image: install the program, or use --cluster docker".to_owned()
    } else {
        "install it, or add its folder to PATH".to_owned()
    };
    Err(Failure::new(Status::Environment, message, help))
}

/// Performs the run, from the start of the cluster to the report.
fn perform(
    begun: Trial,
    folder: &RunFolder,
    origin: Instant,
    mut prepared: PreparedTest,
    patience: Patience,
) -> Result<FinishedRun, Failure> {
    if let clusters::Driver::Simulator = prepared.cluster.driver {
        return perform_simulated(begun, folder, &prepared);
    }
    if prepared.cluster.is_virtual() {
        return super::world::perform(begun, folder, prepared, patience);
    }
    let runtime = background_runtime()?;
    let (program, observer) = (prepared.context.program.as_deref(), &prepared.context.observer);
    // Our own nodes start no processes, so they need no watchdog. An `ssh` whose link is dead does.
    let is_needed = prepared.system.programs().is_some()
        || prepared.cluster.has_hosts()
        || prepared.cluster.has_pods();
    let watchdog = is_needed.then(|| Watchdog::start(program, folder.path())).transpose();
    let _watchdog =
        watchdog.map_err(|error| environment_failure("cannot start the watchdog", &error))?;
    // One token for the nodes and one for the agents.
    let token = (environment::token()?, environment::token()?);
    let (counter, interrupts) = InterruptCounter::with_receiver(&**observer)?;
    let (progress, watching) = watch::channel(Progress::default());
    let position = prepared.purpose.position();
    let follower =
        runtime.spawn(follow(watching, Arc::clone(observer), prepared.plan.clone(), position));
    let run_output =
        live(&runtime, folder, token, origin, (&prepared, patience), (progress, interrupts));
    let _ = runtime.block_on(follower);
    let done = match run_output {
        Ok(output) => {
            let (trial, record, unrecovered) =
                judge_live(begun, folder, (&mut prepared, patience), output, counter.interrupts());
            let done = post_run::save(trial, record, folder);
            bundled(FinishedRun { unrecovered, ..done }, folder, &prepared, None)
        }
        Err(error) => post_run::not_set_up(begun, folder, &error),
    };
    runtime.shutdown_background();
    Ok(done)
}

/// Writes into the plan what a live run changed, and checks the run. Also returns its missing
/// recovery, if more time may explain that.
pub(super) fn judge_live(
    mut begun: Trial,
    folder: &RunFolder,
    (prepared, patience): (&mut PreparedTest, Patience),
    (mut output, stall): (RunOutput, Option<Stall>),
    interrupts: &AtomicU32,
) -> (Trial, Record, Option<Finding>) {
    prepared.fitting.amend(&mut begun.plan, &output.record, &output.summary.phases);
    // The run may have added faults.
    prepared.fitting.test.faults.clone_from(&output.record.test().faults);
    let chosen = &output.record.test().chosen;
    let has_chosen = prepared.fitting.test.chosen != *chosen;
    prepared.fitting.test.chosen.clone_from(chosen);
    if begun.plan != prepared.plan || has_chosen {
        let written = write_inputs(folder, &begun, prepared.test());
        output.harness_errors.extend(written.err().map(|it| it.message));
    }
    output.health.extend(super::assertions::unreported(&prepared.claim(), folder));
    if prepared.system.programs().is_some_and(|it| it.existing().is_some()) {
        let figure = "Tribunal has not started these nodes";
        output.health.push(tribunal_history::GateKind::CrashesUnseen.row(figure));
    }
    advise_cluster_that_cuts(prepared, &mut output);
    let limit = patience.limit(&prepared.plan);
    if patience == Patience::Extended && prepared.workload.object == Object::Log {
        let lost = overdue_messages(&output, limit);
        output.findings.extend(lost);
    }
    let mut unrecovered = no_recovery(&output, limit);
    output.findings.extend(unrecovered.take_if(|_| patience == Patience::Extended));
    let (trial, record) = post_run::conclude(begun, folder, prepared, output, stall, interrupts);
    (trial, record, unrecovered)
}

/// Names a cluster without proxies, if the nodes have talked past these.
fn advise_cluster_that_cuts(prepared: &PreparedTest, output: &mut RunOutput) {
    let gate = output.summary.gates.iter_mut().find(|it| it.kind() == GateKind::Separated);
    let Some(gate) = gate.filter(|_| prepared.cluster.name == clusters::PROCESS) else { return };
    let program = prepared.context.program.as_deref();
    gate.remedy += match clusters::has_namespaces(program, &*prepared.system) {
        true => "; or use --cluster namespace, which works here and cuts all TCP and UDP",
        false => "; or use --cluster docker, which cuts all TCP and UDP",
    };
}

/// Performs a simulated run, in virtual time on this thread.
fn perform_simulated(
    begun: Trial,
    folder: &RunFolder,
    prepared: &PreparedTest,
) -> Result<FinishedRun, Failure> {
    let counter = prepared.context.count_interrupts()?;
    let interrupts = counter.interrupts();
    let (run_output, details) =
        sim::drive(folder, prepared, run_options(prepared, true), interrupts);
    let (mut trial, mut record) =
        post_run::judged(begun, prepared, run_output, Evidence::default(), interrupts);
    if prepared.shares_gates {
        tribunal_engine::leave_gates_to_batch(&mut trial);
    }
    if trial.violations().next().is_some() {
        record.messages = sim::messages(folder, prepared, (&trial, &record), interrupts);
        crate::one_run::run::causes::note_applied_twice(&mut trial, &record, prepared);
        if prepared.purpose.gets_experiments() && !RunResult::of(&trial).has_only_known() {
            trial.removals =
                crate::one_run::run::causes::removals(prepared, &trial, &record, interrupts);
        }
    }
    let done = post_run::save(trial, record, folder);
    let mut done = bundled(done, folder, prepared, Some(details.stored()));
    done.trace = Some(details.trace.hash());
    done.unverified = verified(&done.trial, folder, prepared, &details, interrupts).err();
    Ok(done)
}

/// If `--verify` was given, repeats a simulation and compares all events. Skips runs that did not
/// finish, because a repetition would continue to the end of the plan.
fn verified(
    trial: &Trial,
    folder: &RunFolder,
    prepared: &PreparedTest,
    details: &sim::SimDetails,
    interrupts: &AtomicU32,
) -> Result<(), Failure> {
    if !prepared.verify {
        return Ok(());
    }
    let why = match trial.state {
        RunState::Finished => {
            return sim::verify(folder, details, prepared, interrupts);
        }
        RunState::Interrupted => "the run was interrupted",
        RunState::HarnessError | RunState::Running => "the harness failed",
    };
    prepared.context.say(format!("--verify is skipped: {why}"));
    Ok(())
}

/// Writes the bundle of a finished run.
pub(super) fn bundled(
    mut done: FinishedRun,
    folder: &RunFolder,
    prepared: &PreparedTest,
    trace: Option<StoredTrace>,
) -> FinishedRun {
    if let Some(system) = prepared.system.programs()
        && (done.trial.violations().next().is_some() || done.unrecovered.is_some())
    {
        // Without this file, an archive says that the programs were not recorded.
        let _ = folder.replace_json(PROGRAMS_FILE, &UsedPrograms::of(system, &prepared.plan, true));
    }
    if done.unsaved.is_none() {
        let written = bundle::write(folder, prepared.stop_on_violation, trace);
        done.unsaved = written.err().map(|error| error.to_string());
    }
    done
}

/// Runtime with one thread of its own, for the tasks of a cluster.
fn background_runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .map_err(|error| environment_failure("cannot start the runtime", &error))
}

pub(super) fn environment_failure(what: &str, error: &dyn std::fmt::Display) -> Failure {
    Failure::new(Status::Environment, format!("{what}: {error}"), "see `tribunal doctor`")
}

/// Creates the folder of a new run. Runs with the same second and seed get different folders, even
/// if they start at the same moment, because creating a folder is atomic.
fn new_folder(started: &str, prepared: &PreparedTest) -> Result<RunFolder, Failure> {
    let create = match prepared.purpose.is_follow_up() {
        true => RunFolder::create_aside,
        false => RunFolder::create,
    };
    let first = format!("{}-{}", started.replace(':', "-"), prepared.plan.seed);
    let mut attempt = 1;
    loop {
        let name = if attempt == 1 { first.clone() } else { format!("{first}-{attempt}") };
        match create(&prepared.context.store, &name) {
            Ok(folder) => return Ok(folder),
            Err(error) if error.is_taken() && attempt < NAMES_MAX => attempt += 1,
            Err(error) => {
                let help = "choose another folder with --store";
                return Err(Failure::new(Status::Environment, error.to_string(), help));
            }
        }
    }
}

pub(super) fn write_inputs(
    folder: &RunFolder,
    trial: &Trial,
    test: &TestFile,
) -> Result<(), Failure> {
    let written = folder
        .replace_json("plan.json", &PlanFile { plan: &trial.plan, test })
        .and_then(|()| {
            folder.replace_json(
                "schedule.json",
                &WrittenSchedule::of_released(&trial.plan.schedule, test),
            )
        })
        .and_then(|()| folder.write_test_file(test))
        .and_then(|()| folder.replace_json("run.json", trial));
    written.map_err(|error| environment_failure("cannot write the plan of the run", &error))
}

fn announce(context: &Context, trial: &Trial) {
    let plan = &trial.plan;
    let noun = if plan.nodes == 1 { "node" } else { "nodes" };
    context.say(format!("run {}   seed {}   {} {noun}", trial.run_id, plan.seed, plan.nodes));
    let bugs = plan.bugs.names().join(", ");
    let planted = if bugs.is_empty() { bugs } else { format!("   planted: {bugs}") };
    context.say(format!(
        "  {} × {}   system {}   cluster {}{planted}",
        plan.workload, plan.nemesis, plan.system, plan.cluster
    ));
}

fn live(
    runtime: &tokio::runtime::Runtime,
    folder: &RunFolder,
    token: (String, String),
    origin: Instant,
    (prepared, patience): (&PreparedTest, Patience),
    channels: (watch::Sender<Progress>, mpsc::UnboundedReceiver<()>),
) -> Result<(RunOutput, Option<Stall>), ClusterError> {
    let _inside = runtime.enter();
    let options =
        live_cluster::live_options(folder, token, origin, (prepared, patience), channels)?;
    drive_fitted(options, prepared.fitting.clone(), memory::limits(prepared), runtime.handle())
}

/// Passes the progress of a live run to the observer, until the sender is dropped.
async fn follow(
    mut progress: watch::Receiver<Progress>,
    observer: Arc<dyn Observer>,
    plan: Plan,
    position: Option<BatchPosition>,
) {
    while progress.changed().await.is_ok() {
        let now = progress.borrow_and_update().clone();
        observer.activity(Activity::Live { plan: &plan, now: &now, position });
    }
    observer.activity(Activity::Ended);
}
