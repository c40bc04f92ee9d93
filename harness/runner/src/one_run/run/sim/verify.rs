//! `run --verify`: repeats a simulation in separate processes and compares the results.

use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::atomic::{AtomicU32, Ordering};

use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};
use tribunal_cluster::program_command;
use tribunal_engine::{OnlineMonitors, Run, RunFolder};
use tribunal_history::Status;
use tribunal_sim::{SimOptions, TRACE_STEP, Trace};

use super::{SimDetails, sim_options, simulate_with_monitors};
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::plan::{PreparedTest, prepare, run_options};
use crate::one_run::settings::Settings;

/// Output of `tribunal trace`: digests of a simulation, and the requested events as text.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Digests {
    /// Digest of all events.
    trace: u64,
    events: u64,
    /// Digests after each [`TRACE_STEP`] events.
    steps: Vec<u64>,
    lines: Vec<String>,
}

impl Digests {
    fn new(trace: &Trace, events: u64, lines: Vec<String>) -> Digests {
        Digests { trace: trace.hash(), events, steps: trace.steps().to_vec(), lines }
    }

    /// First and last number of the events that contain the first difference.
    fn window(&self, other: &Digests) -> (u64, u64) {
        let equal = self.steps.iter().zip(&other.steps).take_while(|(one, two)| one == two).count();
        let before = equal as u64 * TRACE_STEP;
        (before + 1, before + TRACE_STEP)
    }
}

/// Simulates a stored plan without checking it. `window` selects the events to describe.
///
/// # Errors
/// If the file is not the plan of a simulation.
pub fn trace(
    context: &Context,
    path: &Path,
    stop_on_violation: bool,
    window: Option<(u64, u64)>,
) -> Result<impl Serialize, Failure> {
    let plan = Some(path.display().to_string());
    let prepared = prepare(&Settings { plan, stop_on_violation, ..Settings::default() }, context)?;
    if prepared.plan.cluster != crate::one_run::clusters::SIM || prepared.system.is_in_process() {
        let message = format!("{} is not the plan of a simulation", path.display());
        return Err(Failure::new(Status::Usage, message, "give the plan.json of a simulated run"));
    }
    Ok(traced_here(&prepared, window))
}

fn traced_here(prepared: &PreparedTest, window: Option<(u64, u64)>) -> Digests {
    let options = SimOptions { window, ..sim_options(prepared) };
    let mut run = Run::simulated(run_options(prepared, true), &prepared.fitting);
    let monitors = OnlineMonitors::new(prepared.monitors(), prepared.stop_on_violation);
    let (done, _) =
        simulate_with_monitors(prepared, monitors, options, &mut run, &AtomicU32::new(0));
    Digests::new(&done.trace, done.events, done.lines)
}

/// Simulates the plan of a run in two separate processes, and compares both with the run.
///
/// # Errors
/// If the simulations differ, with the first difference; if a process cannot be started or fails;
/// or after an interrupt.
pub(crate) fn verify(
    folder: &RunFolder,
    details: &SimDetails,
    prepared: &PreparedTest,
    interrupts: &AtomicU32,
) -> Result<(), Failure> {
    let repetition = Repetition { plan: folder.path().join("plan.json"), prepared, interrupts };
    let run = Digests::new(&details.trace, details.events, Vec::new());
    let (one, other) = (repetition.traced(None)?, repetition.traced(None)?);
    if run == one && one == other {
        return Ok(());
    }
    let words = match one == other {
        true => difference_from_run(&run, &one),
        false => repetition.difference(one.window(&other))?,
    };
    Err(prepared.context.not_repeated(format!("equal seeds gave different runs: {words}")))
}

/// Describes where the run differs from two equal repetitions. The events of the run itself are no
/// longer available.
fn difference_from_run(run: &Digests, others: &Digests) -> String {
    let (first, last) = run.window(others);
    format!("two processes agree, but differ from the run itself between events {first} and {last}")
}

/// Plan to repeat in other processes.
struct Repetition<'a> {
    plan: PathBuf,
    prepared: &'a PreparedTest,
    interrupts: &'a AtomicU32,
}

impl Repetition<'_> {
    /// Repeats the plan twice more to describe the first difference within these events.
    fn difference(&self, (first, last): (u64, u64)) -> Result<String, Failure> {
        let window = Some((first, last));
        let (one, other) = (self.traced(window)?, self.traced(window)?);
        let words = first_difference(&one.lines, &other.lines);
        Ok(words.unwrap_or_else(|| {
            format!("between events {first} and {last}, but not in two further simulations")
        }))
    }

    /// Simulates the plan again: in a separate process, if the program has all parts of the test.
    fn traced(&self, window: Option<(u64, u64)>) -> Result<Digests, Failure> {
        let failed = |reason: String| {
            let message = format!("cannot repeat {}: {reason}", self.plan.display());
            Failure::new(Status::Bug, message, "please report it with the run's folder")
        };
        if self.is_interrupted() {
            return Err(interrupted());
        }
        let Some(program) = self.prepared.context.repeating_program() else {
            return Ok(traced_here(self.prepared, window));
        };
        let mut command = program_command(program);
        command.arg("trace").arg(&self.plan);
        if self.prepared.stop_on_violation {
            command.arg("--stop-on-violation");
        }
        if let Some((from, to)) = window {
            command.arg("--from").arg(from.to_string()).arg("--to").arg(to.to_string());
        }
        let output = command.output().map_err(|error| failed(error.to_string()))?;
        if self.is_interrupted() || is_interrupt(output.status) {
            return Err(interrupted());
        }
        if !output.status.success() {
            return Err(failed(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        serde_json::from_slice(&output.stdout).map_err(|error| failed(error.to_string()))
    }

    fn is_interrupted(&self) -> bool {
        self.interrupts.load(Ordering::Relaxed) > 0
    }
}

/// Whether a signal that counts as an interrupt ended the process. Ctrl-C reaches every process of
/// a terminal, and may end a child before this process has counted it.
fn is_interrupt(status: ExitStatus) -> bool {
    let signal = status.signal().and_then(|number| Signal::try_from(number).ok());
    matches!(signal, Some(Signal::SIGINT | Signal::SIGTERM | Signal::SIGHUP))
}

fn interrupted() -> Failure {
    let message = "interrupted during --verify";
    let help = "the run itself is complete; `tribunal replay` can verify it later";
    Failure::new(Status::Interrupted, message, help)
}

fn first_difference(one: &[String], other: &[String]) -> Option<String> {
    let line = |lines: &[String], number: usize| {
        lines.get(number).map_or_else(|| "the end".to_owned(), Clone::clone)
    };
    let count = one.len().max(other.len());
    let number = (0..count).find(|number| one.get(*number) != other.get(*number))?;
    Some(format!("one had `{}`, the other `{}`", line(one, number), line(other, number)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_that_differs_from_both_repetitions_is_reported() {
        let digests = |steps: &[u64]| Digests {
            trace: *steps.last().unwrap(),
            events: 3_000,
            steps: steps.to_vec(),
            lines: Vec::new(),
        };
        let words = difference_from_run(&digests(&[1, 2]), &digests(&[1, 3]));
        assert!(
            words.ends_with("differ from the run itself between events 1025 and 2048"),
            "{words}"
        );
    }

    #[test]
    fn the_first_difference_is_named() {
        let lines = |texts: &[&str]| texts.iter().map(ToString::to_string).collect::<Vec<_>>();
        let (one, other) = (lines(&["1 a", "2 b"]), lines(&["1 a", "2 c"]));
        let words = first_difference(&one, &other).unwrap();
        assert_eq!(words, "one had `2 b`, the other `2 c`");
        assert_eq!(first_difference(&one, &one), None);
        assert!(first_difference(&one, &lines(&["1 a"])).unwrap().ends_with("the other `the end`"));
    }
}
