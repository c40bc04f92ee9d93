//! `--shrink`: a shrunk example for each kind of violation in a batch.
//!
//! A simulation is shrunk by `tribunal shrink` in a process of its own, so that no failure of the
//! shrinker can cost the batch its result. A test that the program cannot repeat is shrunk in this
//! process, and so is a live run, which needs the system and the machines of the batch.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_cluster::program_command;
use tribunal_engine::RunLog;
use tribunal_history::{RunLine, Status};

use super::RunningBatch;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::clusters::abilities;
use crate::one_run::context::Context;
use crate::one_run::next_steps::replay_step;
use crate::one_run::settings::Settings;

/// Largest number of examples that a batch shrinks.
const EXAMPLES_MAX: usize = 8;
/// Time limit for shrinking one example.
const SHRINK_LIMIT: Duration = Duration::from_secs(30);
/// The same for a live run.
const LIVE_LIMIT: Duration = Duration::from_secs(180);
/// Time after which the process is killed. It also simulates the first and the last plan.
const PROCESS_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl RunningBatch<'_> {
    /// Shrinks the smallest kept run of each kind of violation, and adds the shrunk runs to the
    /// batch. A run that cannot be shrunk gets a note. The status of the batch stays.
    pub(super) fn shrink_examples(&mut self, interrupt_counter: &InterruptCounter) {
        // A profile that shrinks its simulations must not add minutes to every live batch.
        let examples = match self.settings.origins.has("shrink") {
            true => self.batch.unshrunk_examples(),
            false => self.batch.unshrunk_of_any_cluster(),
        };
        let examples: Vec<RunLine> = examples.into_iter().cloned().collect();
        if examples.len() > EXAMPLES_MAX {
            let note = format!("only the first {EXAMPLES_MAX} kinds of violation were shrunk");
            self.batch.notes.push(note);
        }
        let mut next = None;
        for example in examples.iter().take(EXAMPLES_MAX) {
            if interrupt_counter.is_interrupted() {
                break;
            }
            self.context.say(format!("shrinking seed {}", example.seed));
            match shrink(self.context, self.settings, example, interrupt_counter) {
                Ok(line) => {
                    if abilities(&line.cluster).repeats_exactly {
                        next.get_or_insert_with(|| replay_step(&line.run_id, self.context));
                    }
                    self.list(line);
                }
                Err(reason) => {
                    self.batch
                        .notes
                        .push(format!("seed {} was not shrunk: {reason}", example.seed));
                }
            }
        }
        if let Some(step) = next {
            self.next = Some((Status::Invalid, step));
        }
    }
}

/// Shrinks a run of the store. Returns the log line of the shrunk run, or the reason why there is
/// none.
fn shrink(
    context: &Context,
    settings: &Settings,
    example: &RunLine,
    interrupt_counter: &InterruptCounter,
) -> Result<RunLine, String> {
    let failed = |error: std::io::Error| error.to_string();
    let (store, run_id) = (&context.store, example.run_id.as_str());
    let is_simulated = abilities(&example.cluster).repeats_exactly;
    let Some(program) = context.repeating_program().filter(|_| is_simulated) else {
        let limit = if is_simulated { SHRINK_LIMIT } else { LIVE_LIMIT };
        let shrunk = crate::many_runs::shrink::shrink(context, settings, run_id, Some(limit));
        return shrunk.map(|it| it.line).map_err(|failure| failure.message);
    };
    let mut command = program_command(program);
    command.arg("shrink").arg(store.join("runs").join(run_id)).arg("--store").arg(store);
    command.arg("--time-limit").arg(format!("{}s", SHRINK_LIMIT.as_secs())).env("NO_COLOR", "1");
    // The few lines of progress fit into the pipe, so they can be read at the end.
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(failed)?;
    wait(&mut child, interrupt_counter).map_err(failed)?;
    let ended = child.wait_with_output().map_err(failed)?;
    let (lines, _) = RunLog::of(store).read().map_err(|error| error.to_string())?;
    let is_result = |line: &RunLine| {
        line.shrunk_from.as_deref() == Some(run_id) && line.exit == Status::Invalid.code()
    };
    lines.into_iter().rfind(is_result).ok_or_else(|| {
        let errors = String::from_utf8_lossy(&ended.stderr);
        let error = errors.lines().find_map(|line| line.strip_prefix("error: "));
        error.map_or_else(|| format!("`shrink` ended with {}", ended.status), str::to_owned)
    })
}

/// Waits for the end of the process, and passes an interrupt on to it. Kills it after
/// [`PROCESS_TIMEOUT`].
fn wait(child: &mut Child, interrupt_counter: &InterruptCounter) -> std::io::Result<()> {
    let (deadline, mut is_asked) = (Instant::now() + PROCESS_TIMEOUT, false);
    while child.try_wait()?.is_none() {
        if Instant::now() >= deadline {
            return child.kill();
        }
        if interrupt_counter.is_interrupted() && !is_asked {
            // The process has not been waited for, so its number is still its own.
            is_asked = kill(Pid::from_raw(child.id() as i32), Signal::SIGTERM).is_ok();
        }
        std::thread::park_timeout(POLL_INTERVAL);
    }
    Ok(())
}
