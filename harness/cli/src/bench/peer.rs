//! `bench check --peer`: times `tribunal check` and another checker on the same files.

use std::path::{Path, PathBuf};
use std::process::Command;

use tribunal_runner::unstable::InterruptCounter;

use super::args::{BenchCheckArgs, FunctionSet};
use super::comparison::{Comparison, Side, verdict_of};
use super::files::TemporaryFolder;
use super::peer_command::PeerCommand;
use super::row::Row;
use super::timed::{Limits, Timed};
use super::{comparison, files, suite, timed};
use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;
use crate::terminal::Terminal;

const REPEAT_DEFAULT: u32 = 5;
const REPEAT_MAX: u32 = 10_000;
const MEMORY_DEFAULT_MIB: u32 = 4_096;

/// History for both checkers.
enum Subject<'a> {
    File(&'a Path),
    Generated(Row),
}

impl Subject<'_> {
    fn name(&self) -> String {
        match self {
            Subject::File(path) => path.display().to_string().replace(char::is_control, "?"),
            Subject::Generated(row) => files::name(row),
        }
    }
}

/// The two checkers, and the rules of their runs.
struct Contest<'a> {
    args: &'a BenchCheckArgs,
    program: PathBuf,
    peer: PeerCommand,
    repeat: u32,
    limits: Limits,
    interrupts: InterruptCounter,
}

/// Compares both checkers on each history, and prints the results.
///
/// # Errors
/// If a flag is invalid, a file is missing, or a checker cannot be started.
pub(super) fn compare(cli: &Cli, args: &BenchCheckArgs, peer: &str) -> Result<Exit, Failure> {
    let contest = Contest::new(args, peer)?;
    let subjects = subjects(args)?;
    let width = subjects.iter().map(|it| it.name().chars().count()).fold(7, usize::max);
    let is_text = cli.format == Format::Text;
    if is_text {
        output::line(comparison::header(width));
    }
    let (mut all, mut exit) = (Vec::new(), Exit::Valid);
    for subject in &subjects {
        let compared = contest.on(subject);
        if contest.interrupts.is_interrupted() {
            exit = exit.merge(Exit::Interrupted);
            break;
        }
        let compared = compared?;
        if is_text {
            output::line(compared.line(width));
        }
        exit = exit.merge(judge(subject, &compared));
        all.push(compared);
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
    let file = &compared.file;
    if let Subject::Generated(row) = subject
        && super::expected(row).zip(compared.tribunal.verdict).is_some_and(|(a, b)| a != b)
    {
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

fn subjects(args: &BenchCheckArgs) -> Result<Vec<Subject<'_>>, Failure> {
    if args.files.is_empty() {
        return Ok(suite::rows(args)?.into_iter().map(Subject::Generated).collect::<Vec<_>>());
    }
    if let Some(path) = args.files.iter().find(|path| !path.is_file()) {
        let message = format!("{} is not a file", path.display());
        return Err(Failure::new(Exit::History, message, "give files that both checkers read"));
    }
    Ok(args.files.iter().map(|path| Subject::File(path)).collect::<Vec<_>>())
}

impl<'a> Contest<'a> {
    fn new(args: &'a BenchCheckArgs, peer: &str) -> Result<Contest<'a>, Failure> {
        let bad = |what: String| Failure::new(Exit::Usage, what, "see `tribunal help benchmarks`");
        let peer = PeerCommand::parse(peer).map_err(|reason| bad(format!("--peer: {reason}")))?;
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

    /// Compares the checkers on a history. A generated file exists only during the call.
    fn on(&self, subject: &Subject<'_>) -> Result<Comparison, Failure> {
        let [ours, theirs] = match subject {
            Subject::File(path) => self.runs(path, self.args.model.as_deref())?,
            Subject::Generated(row) => {
                let folder = TemporaryFolder::new()?;
                let model = if row.functions == FunctionSet::KvAppend { "kv" } else { "register" };
                self.runs(&files::write(row, &folder.0)?, Some(model))?
            }
        };
        Ok(Comparison::new(subject.name(), Side::of(&ours), Side::of(&theirs)))
    }

    /// Runs of Tribunal and of the peer, in turns: one to warm the caches, then `repeat`. A checker
    /// that gives no verdict does not run again.
    fn runs(&self, file: &Path, model: Option<&str>) -> Result<[Vec<Timed>; 2], Failure> {
        let file = std::path::absolute(file).map_err(|error| {
            Failure::new(Exit::History, format!("cannot find {}: {error}", file.display()), "")
        })?;
        let mut runs: [Vec<Timed>; 2] = Default::default();
        for _ in 0..=self.repeat {
            for (runs, command) in
                runs.iter_mut().zip([self.check(&file, model), self.peer.on(&file)])
            {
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

    fn check(&self, file: &Path, model: Option<&str>) -> Command {
        let mut command = Command::new(&self.program);
        command.arg("check").arg(file).arg(format!("--time-limit={}", self.args.time_limit));
        command.args(model.map(|model| format!("--model={model}")));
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
