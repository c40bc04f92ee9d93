//! Times `tribunal check` as a process, and with `--peer` another checker on the same files.

use std::path::{Path, PathBuf};
use std::process::Command;

use tribunal_runner::unstable::InterruptCounter;

use super::args::{BenchCheckArgs, Suite};
use super::comparison::{Comparison, Side, verdict_of};
use super::files::TemporaryFolder;
use super::peer_command::PeerCommand;
use super::subject::Subject;
use super::timed::{Limits, Timed};
use super::transactions::Level;
use super::{comparison, timed};
use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::terminal::Terminal;
use crate::{output, unoptimised};

const REPEAT_DEFAULT: u32 = 5;
const REPEAT_MAX: u32 = 10_000;
const MEMORY_DEFAULT_MIB: u32 = 4_096;

/// The two checkers, and the rules of their runs.
struct Contest<'a> {
    args: &'a BenchCheckArgs,
    program: PathBuf,
    peer: Option<PeerCommand>,
    repeat: u32,
    limits: Limits,
    interrupts: InterruptCounter,
}

/// Compares both checkers on each history, and prints the results.
///
/// # Errors
/// If a flag is invalid, a file is missing, or a checker cannot be started.
pub(super) fn compare(cli: &Cli, args: &BenchCheckArgs) -> Result<Exit, Failure> {
    let contest = Contest::new(args)?;
    let subjects = Subject::all(cli, args)?;
    unoptimised::note();
    let labels = subjects.iter().flat_map(|it| {
        it.levels().into_iter().map(|level| comparison::label(&it.name(), level.map(|it| it.name)))
    });
    let width = labels.map(|label| label.chars().count()).fold(7, usize::max);
    let is_text = cli.format == Format::Text;
    if is_text {
        output::line(comparison::header(width, contest.peer.is_some()));
    }
    let (mut all, mut exit) = (Vec::new(), Exit::Valid);
    for subject in &subjects {
        let ended = contest.on(subject, &mut |compared| {
            if is_text {
                output::line(compared.line(width));
            }
            exit = exit.merge(judge(subject, &compared));
            all.push(compared);
        });
        if contest.interrupts.is_interrupted() {
            exit = exit.merge(Exit::Interrupted);
            break;
        }
        ended?;
    }
    if !is_text {
        output::json(&all);
    } else if let Some(summary) = comparison::summary(&all) {
        output::line(format!("\n{summary}"));
    }
    Ok(exit)
}

/// Exit for one history. Prints an error for a wrong verdict and for a disagreement.
fn judge(subject: &Subject<'_>, compared: &Comparison) -> Exit {
    let file = comparison::label(&compared.file, compared.level);
    if compared.tribunal.verdict.is_some_and(|verdict| subject.rules_out(verdict)) {
        let message = format!("tribunal returned a wrong verdict on {file}");
        output::failure(&Failure::new(Exit::Bug, message, "please report the command"));
        return Exit::Bug;
    }
    if compared.disagree {
        let help = "check that both use the same model; `tribunal check` explains its verdict";
        let message = format!("the verdicts on {file} disagree");
        output::failure(&Failure::new(Exit::Invalid, message, help));
    }
    compared.exit()
}

impl<'a> Contest<'a> {
    fn new(args: &'a BenchCheckArgs) -> Result<Contest<'a>, Failure> {
        let bad = |what: String| Failure::new(Exit::Usage, what, "see `tribunal help evidence`");
        let peer = args.peer.as_deref().map(PeerCommand::parse).transpose();
        let peer = peer.map_err(|reason| bad(format!("--peer: {reason}")))?;
        if args.suite == Suite::Transactions && peer.as_ref().is_some_and(|it| !it.takes_level()) {
            return Err(bad("--peer: the command has no {level}; write it for the level".into()));
        }
        let repeat = args.repeat.unwrap_or(REPEAT_DEFAULT);
        if !(1..=REPEAT_MAX).contains(&repeat) {
            return Err(bad(format!("--repeat {repeat} is out of range; give 1 to 10,000")));
        }
        let bytes = u64::from(args.memory_limit.unwrap_or(MEMORY_DEFAULT_MIB)) << 20;
        let limits = Limits { time: super::time_limit(args)?, bytes };
        if limits.bytes == 0 || limits.time.is_zero() {
            return Err(bad("a limit of 0 is out of range; give a larger one".to_owned()));
        }
        let (program, interrupts) =
            (super::this_program()?, InterruptCounter::begin(&Terminal::default())?);
        Ok(Contest { args, program, peer, repeat, limits, interrupts })
    }

    /// Compares the checkers on a history, at each of its levels. A generated file exists only
    /// during the call.
    fn on(&self, subject: &Subject<'_>, report: &mut dyn FnMut(Comparison)) -> Result<(), Failure> {
        let folder = self.args.files.is_empty().then(TemporaryFolder::new).transpose()?;
        let file = subject.file(folder.as_ref().map_or(Path::new(""), |folder| &folder.0))?;
        for level in subject.levels() {
            let [ours, theirs] = self.runs(&file, subject.model(), level)?;
            if self.interrupts.is_interrupted() {
                break;
            }
            let (level, peer) =
                (level.map(|it| it.name), self.peer.as_ref().map(|_| Side::of(&theirs)));
            report(Comparison::new(subject.name(), level, Side::of(&ours), peer));
        }
        Ok(())
    }

    /// Runs of Tribunal and of the peer, in turns: one to warm the caches, then `repeat`. A checker
    /// that gives no verdict does not run again.
    fn runs(
        &self,
        file: &Path,
        model: Option<&str>,
        level: Option<Level>,
    ) -> Result<[Vec<Timed>; 2], Failure> {
        let file = std::path::absolute(file).map_err(|error| {
            Failure::new(Exit::History, format!("cannot find {}: {error}", file.display()), "")
        })?;
        let mut runs: [Vec<Timed>; 2] = Default::default();
        for _ in 0..=self.repeat {
            let peer = self.peer.as_ref().map(|peer| peer.on(&file, level.map(|it| it.name)));
            let commands = [self.check(&file, model, level)].into_iter().chain(peer);
            for (runs, command) in runs.iter_mut().zip(commands) {
                if runs.last().is_none_or(|run| verdict_of(run.end).is_some()) {
                    runs.push(self.time(command)?);
                }
            }
            if self.interrupts.is_interrupted() {
                break;
            }
        }
        Ok(runs)
    }

    fn check(&self, file: &Path, model: Option<&str>, level: Option<Level>) -> Command {
        let mut command = Command::new(&self.program);
        command.arg("check").arg(file).arg(format!("--time-limit={}", self.args.time_limit));
        command.args(model.map(|model| format!("--model={model}")));
        command.args(level.map(|level| format!("--consistency-model={}", level.model)));
        // Otherwise each run would add to the summary of a workflow.
        command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
        command
    }

    fn time(&self, command: Command) -> Result<Timed, Failure> {
        let program = command.get_program().display().to_string();
        timed::run(command, self.limits, &self.interrupts).map_err(|error| {
            let message = format!("cannot run {program}: {error}");
            Failure::new(Exit::Environment, message, "give --peer a program that can be executed")
        })
    }
}
