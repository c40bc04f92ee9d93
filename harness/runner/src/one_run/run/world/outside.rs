//! Starts a world, follows its controller, and collects the results.

use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use tribunal_cluster::ClusterError;
use tribunal_engine::{RunFolder, RunOutput, log_excerpts};
use tribunal_history::{Digest, MachinePart, Nanos, with_thousands};
use tribunal_world::{Ending, Interrupter, Looking, RunningWorld, WorldOptions};

use super::controller::{
    CONTROLLER_COMMAND, LINE_BYTES_MAX, Order, Report, Results, SetUpError, send,
};
use super::fingerprint::Fingerprint;
use super::inputs::Inputs;
use super::{TRACE_FILE, code_view, gaps, holds, named_files, sights, usage};
use crate::observer::interrupts::InterruptCounter;
use crate::observer::{Activity, BatchPosition};
use crate::one_run::plan::{CodeView, PreparedTest};

/// Virtual time besides load and recovery: for the start, a load that grows, and steps.
const EXTRA_VIRTUAL_TIME: Duration = Duration::from_secs(4 * 3_600);
/// Real time that a world gets, and the further seconds for each second of its load.
const REAL_TIME_MIN: Duration = Duration::from_secs(600);
const SLOWDOWN_MAX: u32 = 30;
/// Time between two looks at the interrupts.
const INTERRUPT_INTERVAL: Duration = Duration::from_millis(50);
/// Real time in which an interrupted world must end. A node that only computes stops its clock.
const WIND_DOWN_MAX: Duration = Duration::from_secs(60);
/// Number of bytes that are kept of the controller's standard error.
const ERROR_BYTES_MAX: u64 = 2_000;
/// Addition to a divergence, on a machine that cannot trap `cpuid`.
const SHOWN_RANDOM_NUMBERS: &str = "; this processor cannot hide its random numbers from programs";

#[derive(Clone, Copy)]
pub(super) enum Purpose<'a> {
    /// Run that the user follows, with its position in a batch.
    First(Option<BatchPosition>),
    /// Run to compare with the one in this folder.
    RepetitionOf(&'a RunFolder, &'a Looking),
}

/// World to start. Its `folder` has the files that a run begins with.
pub(super) struct Launch<'a> {
    pub(super) prepared: &'a PreparedTest,
    pub(super) inputs: &'a Inputs,
    pub(super) folder: &'a RunFolder,
    pub(super) purpose: Purpose<'a>,
}

/// World that has ended.
pub(super) struct Ended {
    pub(super) output: RunOutput,
    /// `None` unless the run reached its end.
    pub(super) fingerprint: Option<Fingerprint>,
    /// Description of the first call that differs from the run that this one repeats.
    pub(super) divergence: Option<String>,
}

type LastReport = Option<Result<Box<Results>, SetUpError>>;

impl Launch<'_> {
    /// Runs the world to its end. A world that breaks gives an output with a harness error.
    ///
    /// # Errors
    /// If the machine allows no world, or the cluster cannot be set up.
    pub(super) fn perform(&self, counter: &InterruptCounter) -> Result<Ended, ClusterError> {
        let (prepared, began) = (self.prepared, Instant::now());
        let (mut world, program) = self.start()?;
        let (report, errors) = self.follow(&mut world, counter);
        let ending = world.wait();
        self.code_view().inspect(|it| code_view::take_answer(it, self.folder));
        let results = report.transpose()?;
        let is_complete = results.is_some() && ending.as_ref().is_ok_and(|it| it.failure.is_none());
        let mut output = self.output(results);
        if !is_complete && counter.is_interrupted() {
            output.cut_short = true;
        } else if !is_complete {
            // The machine may allow no world at all, which the probe explains.
            tribunal_world::probe(&program)?;
            output.harness_errors.insert(0, breakdown(&ending, &errors));
            output.health.push(tribunal_history::GateKind::OwnError.row(""));
            output.cut_short = true;
        }
        let Ok(ending) = ending else {
            return Ok(Ended { output, fingerprint: None, divergence: None });
        };
        gaps::note(&ending.gaps, self.folder, &mut output);
        output.add_bypasses(&Vec::from_iter(ending.bypasses.iter().cloned()));
        output.facts.extend(facts(&ending));
        holds::note(prepared, &ending, self.folder, &mut output);
        output.health.extend(code_view::crash_places(&ending.crash_places, &output.record.faults));
        output.health.push(usage::row(&ending));
        output.timings.push(("real time of the world".into(), began.elapsed().into()));
        let fingerprint = is_complete.then(|| Fingerprint::of(&ending, self.folder, &program));
        let cause = if ending.shows_random_numbers { SHOWN_RANDOM_NUMBERS } else { "" };
        let divergence = ending.divergence.map(|it| format!("{it}{cause}"));
        Ok(Ended { output, fingerprint, divergence })
    }

    /// Runs the world until it stops or ends, calls `then`, and kills it.
    ///
    /// # Errors
    /// If the machine allows no world, or the supervisor fails.
    pub(super) fn perform_to_stop<T>(
        &self,
        counter: &InterruptCounter,
        then: impl FnOnce(Ending) -> T,
    ) -> Result<T, ClusterError> {
        let (mut world, _) = self.start()?;
        let (wait, interrupter) = (world.waiter(), world.interrupter());
        std::thread::scope(|scope| {
            scope.spawn(|| drop(self.follow(&mut world, counter)));
            let result = catch_unwind(AssertUnwindSafe(|| wait().map(then)));
            // The scope ends only with the world.
            interrupter.kill();
            result.unwrap_or_else(|panic| resume_unwind(panic))
        })
    }

    /// Also returns the path of `tribunal`.
    fn start(&self) -> Result<(RunningWorld, PathBuf), ClusterError> {
        let prepared = self.prepared;
        prepared.machines().iter().flatten().try_for_each(|machines| prepared.probe(machines))?;
        // `require_program` has refused a run without the program.
        let program = prepared.context.program.clone().unwrap_or_default();
        let pipes = [Stdio::piped(), Stdio::piped(), Stdio::piped()];
        Ok((RunningWorld::start(&program, &self.options(), pipes)?, program))
    }

    /// A repetition has none, so it also shows whether the view has changed the first run.
    fn code_view(&self) -> Option<&CodeView> {
        self.prepared.code_view.as_deref().filter(|_| matches!(self.purpose, Purpose::First(_)))
    }

    fn options(&self) -> WorldOptions {
        let plan = &self.prepared.plan;
        let mut options = WorldOptions::new(plan.seed, vec![CONTROLLER_COMMAND.into()]);
        options.nodes = plan.nodes;
        options.has_processors =
            self.prepared.test().timing.equipment.contains(&MachinePart::Processors);
        for name in self.prepared.system.folder().map(|it| it.variables()).unwrap_or_default() {
            options.env.retain(|(other, _)| *other != *name);
            options.env.extend(std::env::var_os(&name).map(|value| (name.into(), value)));
        }
        options.run_folder = Some(self.folder.path().to_path_buf());
        options.kept = named_files::needed_paths(self.prepared);
        options.named_entries = named_files::temporary_entries(self.prepared);
        options.code_view = self.code_view().and_then(|it| code_view::ask(it, self.folder));
        options.date = self.inputs.date.unwrap_or(options.date);
        let load = plan.time_limit.to_duration();
        let recovery = self.inputs.patience.limit(plan).to_duration();
        options.time_limit = 4 * (load + recovery) + EXTRA_VIRTUAL_TIME;
        options.real_limit = REAL_TIME_MIN + SLOWDOWN_MAX * load;
        match self.purpose {
            Purpose::First(_) => options.trace = Some(self.folder.path().join(TRACE_FILE)),
            Purpose::RepetitionOf(first, looking) => {
                options.looking = looking.clone();
                options.expected = Some(first.path().join(TRACE_FILE)).filter(|it| it.is_file());
                // A stop needs a trace to compare with.
                let own = self.folder.path().join(TRACE_FILE);
                options.trace = options.expected.is_none().then_some(own);
                options.secrets = sights::secrets(self.prepared);
                options.keeps_data = false;
            }
        }
        options
    }

    /// Gives the controller its order, and reads its output until the world ends.
    fn follow(&self, world: &mut RunningWorld, counter: &InterruptCounter) -> (LastReport, String) {
        let pipes = world.stdin.take().zip(world.stdout.take()).zip(world.stderr.take());
        let ((mut input, output), errors) = pipes.expect("invariant: the world has three pipes");
        let (interrupter, is_first) =
            (world.interrupter(), matches!(self.purpose, Purpose::First(_)));
        std::thread::scope(|scope| {
            let (_running, ended) = channel();
            scope.spawn(move || pass_interrupts(counter, &interrupter, is_first, &ended));
            let errors = scope.spawn(move || beginning_of(errors));
            // A controller that takes no order also gives no result.
            let _ = send(
                &mut input,
                &Order { system: named_files::system(self.prepared), inputs: self.inputs.clone() },
            );
            drop(input);
            (self.read_reports(output), errors.join().unwrap_or_default())
        })
    }

    fn read_reports(&self, output: impl Read) -> LastReport {
        let PreparedTest { plan, context, .. } = self.prepared;
        let (mut output, mut line, mut last) = (BufReader::new(output), Vec::new(), None);
        while let Ok(1..) = output.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line) {
            match (serde_json::from_slice(&line), self.purpose) {
                (Ok(Report::Ended(result)), _) => last = Some(result),
                (Ok(Report::Progress(now)), Purpose::First(position)) => {
                    context.observer.activity(Activity::Live { plan, now: &now, position });
                }
                // The end of a killed world may cut a line.
                (Ok(Report::Progress(_)) | Err(_), _) => {}
            }
            line.clear();
        }
        context.observer.activity(Activity::Ended);
        last
    }

    /// Joins the controller's results, if it gave any, with the record in the folder.
    fn output(&self, results: Option<Box<Results>>) -> RunOutput {
        let Results { mut output, test, timeline } = results.map(|it| *it).unwrap_or_else(|| {
            let logs = log_excerpts(self.folder, self.prepared.plan.nodes);
            let output = RunOutput { logs, has_nodes: true, ..RunOutput::default() };
            Results { output, test: self.prepared.test().clone(), timeline: None }
        });
        if let Some((place, timeline)) = self.prepared.fitting.timeline.as_ref().zip(timeline) {
            place.get_or_init(|| timeline);
        }
        // The fingerprint needs the final form of this file, with one line for each fault.
        let read = self.folder.record().and_then(|(record, _)| {
            self.folder.replace_lines("faults.jsonl", &record.faults).map(|()| record)
        });
        match read {
            Ok(record) => output.record = record,
            Err(error) => {
                output.harness_errors.push(error.to_string());
                output.cut_short = true;
            }
        }
        // The judge decides whether the logs count.
        output.record.log_matches.clear();
        output.record.set_test(test);
        output
    }
}

/// Lets the first interrupt end the load of a first run. Every other one ends the world, as does
/// the first after [`WIND_DOWN_MAX`].
fn pass_interrupts(
    counter: &InterruptCounter,
    world: &Interrupter,
    is_first: bool,
    ended: &Receiver<()>,
) {
    let mut passed = 0;
    let mut deadline = None;
    while ended.recv_timeout(INTERRUPT_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let count = counter.interrupts().load(Ordering::Relaxed);
        match count {
            _ if deadline.is_some_and(|it| Instant::now() >= it) => world.kill(),
            _ if count == passed => {}
            1 if is_first => {
                deadline = Some(Instant::now() + WIND_DOWN_MAX);
                world.interrupt();
            }
            _ => world.kill(),
        }
        passed = count;
    }
}

/// Reads a stream to its end, and returns its first words.
fn beginning_of(mut stream: impl Read) -> String {
    let mut bytes = Vec::new();
    let _ = stream.by_ref().take(ERROR_BYTES_MAX).read_to_end(&mut bytes);
    let _ = io::copy(&mut stream, &mut io::sink());
    String::from_utf8_lossy(&bytes).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Harness error of a world that ended before its run.
fn breakdown(ending: &Result<Ending, ClusterError>, errors: &str) -> String {
    let separator = if errors.is_empty() { "" } else { ": " };
    let cause = match ending {
        // It says by itself what has failed.
        Err(ClusterError::Environment { what, .. }) => return format!("{what}{separator}{errors}"),
        Err(error) => error.to_string(),
        Ok(Ending { failure: Some(failure), .. }) => failure.clone(),
        Ok(Ending { status: Some(status), .. }) => {
            format!("its controller gave no result ({})", ExitStatus::from_raw(*status))
        }
        Ok(_) => "its controller gave no result".into(),
    };
    format!("the virtual world failed: {cause}{separator}{errors}")
}

fn facts(ending: &Ending) -> [(String, String); 4] {
    [
        ("virtual time", Nanos(ending.virtual_ns.unsigned_abs()).to_string()),
        ("timing", ending.timing.clone()),
        ("system calls", with_thousands(ending.calls)),
        ("trace", Digest(ending.digest).to_string()),
    ]
    .map(|(name, value)| (name.to_owned(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_breakdown_says_once_that_the_world_failed() {
        let what = "the virtual world failed: its supervisor does not answer";
        let error = ClusterError::Environment { what: what.into(), remedy: String::new() };
        assert_eq!(breakdown(&Err(error), "killed"), format!("{what}: killed"));
    }
}
