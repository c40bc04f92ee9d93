//! One run of a settled plan, live or simulated, from its folder to its report.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Instant;

use tokio::sync::watch;
use tribunal_cluster::ClusterError;
use tribunal_engine::{LiveOptions, Progress, RunFolder, RunOutput, drive_on_this_thread};
use tribunal_history::{Plan, RunState, StoredTrace, Trial};

use super::{FinishedRun, post_run, run_options, trial};
use crate::exit::{Exit, Failure};
use crate::plan::Settled;
use crate::progress::BatchPosition;
use crate::watchdog::Watchdog;
use crate::{bundle, clusters, environment, interrupts, output, progress, sim};

/// Free disk space that the store needs at the start of a run, in bytes.
const ROOM_BYTES: u64 = 64 << 20;
/// Largest number of attempts to find an unused folder name.
const NAMES_MAX: u32 = 100;

/// Performs the run of a settled plan and writes its folder.
///
/// `position` is the run's position in a batch. The batch then prints the result.
///
/// # Errors
/// If the run cannot start, because the store is not writable or the machine does not meet a
/// requirement.
pub(crate) fn attempt(
    store: &Path,
    settled: Settled,
    position: Option<BatchPosition>,
) -> Result<FinishedRun, Failure> {
    environment::require_room(store, ROOM_BYTES)?;
    environment::require_files(&settled.plan)?;
    require_programs(&settled)?;
    let started = environment::wall_clock();
    let folder = new_folder(store, &started, &settled.plan)?;
    let origin = Instant::now();
    let mut begun = trial::begun(folder.id(), &started, &settled, store);
    begun.environment = environment::describe(&settled.plan);
    write_inputs(&folder, &begun)?;
    if position.is_none() {
        announce(&begun);
    }
    let catchable = AssertUnwindSafe(|| perform(begun.clone(), &folder, origin, settled, position));
    let mut done = match catch_unwind(catchable) {
        Ok(done) => done?,
        Err(panic) => post_run::panicked(begun, &folder, &*panic),
    };
    done.took = origin.elapsed().into();
    Ok(done)
}

/// Checks that the programs of a system are installed.
fn require_programs(settled: &Settled) -> Result<(), Failure> {
    let programs = settled.system.programs();
    let missing = programs.and_then(|programs| programs.missing_program(&settled.plan));
    let Some(program) = missing else { return Ok(()) };
    let message = format!("system '{}' needs the program '{program}'", settled.system.name);
    let system = settled.settings.iter().find(|it| it.name == "system");
    let help = if system.is_some_and(|it| Path::new(&it.value).join(&program).is_file()) {
        format!("for the file beside system.toml, write program = \"{{here}}/{program}\"")
    } else {
        "install it, or add its folder to PATH".to_owned()
    };
    Err(Failure::new(Exit::Environment, message, help))
}

/// Performs the run, from the start of the cluster to the report.
fn perform(
    begun: Trial,
    folder: &RunFolder,
    origin: Instant,
    settled: Settled,
    position: Option<BatchPosition>,
) -> Result<FinishedRun, Failure> {
    if settled.plan.cluster == clusters::SIM {
        let is_first_failure = position.is_none_or(|it| it.failed == 0);
        return perform_simulated(begun, folder, &settled, is_first_failure);
    }
    let runtime = background_runtime()?;
    // Our own nodes start no processes, so they need no watchdog.
    let watchdog = settled.system.programs().map(|_| Watchdog::start(folder.path())).transpose();
    let _watchdog =
        watchdog.map_err(|error| environment_failure("cannot start the watchdog", &error))?;
    // One token for the nodes and one for the agents.
    let token = (environment::token()?, environment::token()?);
    let interrupts = Arc::new(AtomicU32::new(0));
    let (progress, watching) = watch::channel(Progress::default());
    let follower = runtime.spawn(progress::follow(watching, settled.plan.clone(), position));
    let run_output = live(&runtime, folder, token, origin, &settled, (progress, &interrupts));
    let _ = runtime.block_on(follower);
    let done = match run_output {
        Ok(run_output) => {
            let done = post_run::conclude(begun, folder, settled.workload, run_output, &interrupts);
            bundled(done, folder, &settled, None)
        }
        Err(error) => post_run::not_set_up(begun, folder, &error),
    };
    // Shut the runtime down only now, because it counts signals while the checkers work.
    runtime.shutdown_background();
    Ok(done)
}

/// Performs a simulated run, in virtual time on this thread. The runtime only handles signals.
fn perform_simulated(
    begun: Trial,
    folder: &RunFolder,
    settled: &Settled,
    is_first_failure: bool,
) -> Result<FinishedRun, Failure> {
    let runtime = background_runtime()?;
    let interrupts = Arc::new(AtomicU32::new(0));
    let _signals = {
        let _inside = runtime.enter();
        interrupts::count_into(&interrupts)
    };
    let (run_output, details) =
        sim::drive(folder, settled, run_options(settled, true), &interrupts);
    let (mut trial, mut record) =
        post_run::judged(begun, settled.workload, run_output, &interrupts);
    if settled.shares_gates {
        tribunal_engine::leave_gates_to_batch(&mut trial);
    }
    if trial.violations().next().is_some() {
        record.messages = sim::messages(folder, settled, (&trial, &record), &interrupts);
        crate::causes::note_applied_twice(&mut trial, &record, settled.workload);
        // A batch with many failures would spend most of its time on these experiments.
        if is_first_failure {
            trial.removals = crate::causes::removals(settled, &trial, &record, &interrupts);
        }
    }
    let done = post_run::save(trial, record, folder);
    let mut done = bundled(done, folder, settled, Some(details.stored()));
    done.trace = Some(details.trace.hash());
    done.unverified = verified(&done.trial, folder, settled, &details, &interrupts).err();
    runtime.shutdown_background();
    Ok(done)
}

/// If `--verify` was given, repeats a simulation and compares all events. Skips runs that did not
/// finish, because a repetition would continue to the end of the plan.
fn verified(
    trial: &Trial,
    folder: &RunFolder,
    settled: &Settled,
    details: &sim::SimDetails,
    interrupts: &AtomicU32,
) -> Result<(), Failure> {
    if !settled.verify {
        return Ok(());
    }
    let why = match trial.state {
        RunState::Finished => {
            return sim::verify(folder, details, settled.stop_on_violation, interrupts);
        }
        RunState::Interrupted => "the run was interrupted",
        RunState::HarnessError | RunState::Running => "the harness failed",
    };
    output::progress(format!("--verify is skipped: {why}"));
    Ok(())
}

/// Writes the bundle of a finished run.
fn bundled(
    mut done: FinishedRun,
    folder: &RunFolder,
    settled: &Settled,
    trace: Option<StoredTrace>,
) -> FinishedRun {
    if done.unsaved.is_none() {
        let written = bundle::write(folder, settled.stop_on_violation, trace);
        done.unsaved = written.err().map(|error| error.to_string());
    }
    done
}

/// Runtime with one thread of its own, for signals and the tasks of a cluster.
fn background_runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .map_err(|error| environment_failure("cannot start the runtime", &error))
}

fn environment_failure(what: &str, error: &dyn std::fmt::Display) -> Failure {
    Failure::new(Exit::Environment, format!("{what}: {error}"), "see `tribunal doctor`")
}

/// Creates the folder of a new run. Runs with the same second and seed get different folders, even
/// if they start at the same moment, because creating a folder is atomic.
fn new_folder(store: &Path, started: &str, plan: &Plan) -> Result<RunFolder, Failure> {
    let first = format!("{}-{}", started.replace(':', "-"), plan.seed);
    let mut attempt = 1;
    loop {
        let name = if attempt == 1 { first.clone() } else { format!("{first}-{attempt}") };
        match RunFolder::create(store, &name) {
            Ok(folder) => return Ok(folder),
            Err(error) if error.is_taken() && attempt < NAMES_MAX => attempt += 1,
            Err(error) => {
                let help = "choose another folder with --store";
                return Err(Failure::new(Exit::Environment, error.to_string(), help));
            }
        }
    }
}

fn write_inputs(folder: &RunFolder, trial: &Trial) -> Result<(), Failure> {
    let written = folder
        .replace_json("plan.json", &trial.plan)
        .and_then(|()| folder.replace_json("schedule.json", &trial.plan.schedule))
        .and_then(|()| folder.replace_json("run.json", trial));
    written.map_err(|error| environment_failure("cannot start the run", &error))
}

fn announce(trial: &Trial) {
    let plan = &trial.plan;
    let noun = if plan.nodes == 1 { "node" } else { "nodes" };
    output::progress(format!("run {}   seed {}   {} {noun}", trial.run_id, plan.seed, plan.nodes));
    let bugs = plan.bugs.names().join(", ");
    let planted = if bugs.is_empty() { bugs } else { format!("   planted: {bugs}") };
    output::progress(format!(
        "  {} × {}   system {}   cluster {}{planted}",
        plan.workload, plan.nemesis, plan.system, plan.cluster
    ));
}

fn live(
    runtime: &tokio::runtime::Runtime,
    folder: &RunFolder,
    token: (String, String),
    origin: Instant,
    settled: &Settled,
    (progress, interrupts): (watch::Sender<Progress>, &Arc<AtomicU32>),
) -> Result<RunOutput, ClusterError> {
    let _inside = runtime.enter();
    let (cluster, access) = clusters::cluster_and_access(folder, token, origin, settled)?;
    let options = LiveOptions {
        run: run_options(settled, cluster.is_some()),
        cluster,
        access,
        folder: folder.clone(),
        origin,
        progress,
        interrupts: interrupts::count_into(interrupts),
        monitors: settled.monitors(),
        stop_on_violation: settled.stop_on_violation,
    };
    drive_on_this_thread(options, runtime.handle())
}
