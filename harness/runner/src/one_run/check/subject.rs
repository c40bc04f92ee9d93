//! History to check, with its origin.

use std::collections::BTreeSet;
use std::io::{ErrorKind, Read};
use std::path::Path;

use tribunal_engine::{RunFolder, StoreError, Successes};
use tribunal_history::reading::{Format, Parsed, PartJudge, ReadError, ReadOptions};
use tribunal_history::{
    Amendment, BugSet, Cause, Check, Claim, Environment, EventKind, History, Nanos, Plan, Record,
    RunState, Schedule, Seed, Status, Trial, UnsupportedOperation, Verdict, reading,
};
use tribunal_reports::clean;

use super::doubts::{Cut, Losses};
use super::guess::Guess;
use super::jepsen::RESULTS_FILE;
use super::recorded;
use super::recorded::Recorded;
use super::targets::Target;
use super::values::Shown;
use super::warnings::Warnings;
use crate::failure::Failure;
use crate::input;
use crate::input::TimeLimit;
use crate::one_run::context::Context;
use crate::one_run::store::find_folder;

/// Largest number of characters of a name in a message.
const NAME_MAX: usize = 200;

/// Way of reading a history.
pub(super) struct Reading<'a> {
    pub options: &'a ReadOptions,
    pub limit: TimeLimit,
    /// Whether programs of the user get the values.
    pub is_for_programs: bool,
    /// Judge of the parts of a file that belongs to no run.
    pub parts: Option<&'a mut dyn PartJudge>,
    /// Reader of the record of a run.
    pub record: RecordReader<'a>,
}

type RecordReader<'a> = &'a dyn Fn(&RunFolder, &Trial) -> Result<(Record, Vec<String>), StoreError>;

/// History and its origin.
#[derive(Debug)]
pub struct Subject {
    /// Description of the run; a placeholder if the history belongs to no run.
    pub trial: Trial,
    /// History, faults and nodes.
    pub record: Record,
    /// Folder of the run, if the history belongs to one.
    pub folder: Option<RunFolder>,
    /// Least severe status that the check may return.
    pub status: Option<Status>,
    /// Notes on entries that the reader completed or skipped.
    pub notes: Vec<String>,
    /// Line of each event in the file, if known.
    pub lines: Option<Vec<u32>>,
    /// Format of the file, which determines how `--initial` is parsed.
    pub format: Format,
    /// Whether another tool wrote the file. Its objects may then have initial values.
    pub is_foreign: bool,
    /// Observations of the reader.
    pub(super) hints: Hints,
    /// Assumptions that neither the file nor a flag stated.
    pub(super) guesses: Vec<Guess>,
    /// Meanings of values that the history shows, including its dropped operations.
    pub(super) shown: Shown,
    /// Differences between the recorded events and the history.
    pub(super) losses: Losses,
    /// Gates that failed before the check.
    pub doubts: Vec<Check>,
    /// Number of operations that were judged while the file was read, and are not in the record.
    pub(super) dropped: u64,
    /// Successes among the dropped operations.
    pub(super) successes: Successes,
}

/// Observations of the reader on which the check depends; see [`reading::Notes`].
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Hints {
    pub has_only_completions: bool,
    pub has_other_answers: bool,
    pub misnamed_key: Option<&'static str>,
    pub is_plume: bool,
}

impl Subject {
    /// Subject with this record and no other information.
    fn of_record(record: Record) -> Subject {
        Subject {
            trial: bare_trial(""),
            record,
            folder: None,
            status: None,
            notes: Vec::new(),
            lines: None,
            format: Format::JsonLines,
            is_foreign: false,
            hints: Hints::default(),
            guesses: Vec::new(),
            shown: Shown::default(),
            losses: Losses::default(),
            doubts: Vec::new(),
            dropped: 0,
            successes: Successes::default(),
        }
    }

    /// Subject of a file with this name.
    pub(super) fn of_parsed(parsed: Parsed, name: &str) -> Subject {
        let notes = &parsed.notes;
        let losses = Losses {
            cut: parsed.is_cut.then_some(Cut::File),
            left_out: notes.lost,
            renamed: notes.resumed,
            ..Losses::default()
        };
        let (format, is_foreign) = (notes.format, !parsed.is_ours);
        let reading::Notes {
            has_only_completions,
            has_other_answers,
            misnamed_key,
            is_plume,
            dropped,
            ..
        } = *notes;
        let hints = Hints { has_only_completions, has_other_answers, misnamed_key, is_plume };
        let notes = notes.describe(parsed.history.len());
        let record = Record { history: parsed.history, faults: parsed.faults, ..Record::default() };
        let lines = Some(parsed.lines);
        let mut trial = bare_trial(name);
        let families: BTreeSet<_> =
            record.faults.iter().map(|it| it.planned.family_name()).collect();
        if !families.is_empty() {
            let word = |family| if family == "unknown" { "unknown faults" } else { family };
            trial.plan.nemesis = families.into_iter().map(word).collect::<Vec<_>>().join(",");
        }
        let bare = Subject::of_record(record);
        Subject { trial, notes, lines, format, is_foreign, hints, losses, dropped, ..bare }
    }

    /// Line of an operation that does not fit the model: of its completion if the answer is the
    /// cause, else of its invocation. `None` if the record has no line numbers.
    pub(super) fn line(&self, misfit: &UnsupportedOperation) -> Option<u32> {
        let calls = self.record.history.calls();
        let answered = || calls.iter().find(|call| call.invoked == misfit.event);
        let event = match misfit.cause {
            Cause::Answer => answered().map_or(misfit.event, |call| call.completed),
            Cause::Argument | Cause::Function => misfit.event,
        };
        self.lines.as_ref()?.get(event as usize).copied()
    }

    /// Removes an operation that does not fit the model. If its function is the cause, removes all
    /// operations of that function. If its answer is the cause, keeps the operation with an unknown
    /// outcome.
    pub(super) fn amend(&mut self, misfit: &UnsupportedOperation) {
        let history = &self.record.history;
        let events = history.events();
        let function = events[misfit.event as usize].function;
        let (amended, kept) = history.amended(|event| match misfit.cause {
            Cause::Answer if event == misfit.event => Amendment::Open,
            Cause::Argument if event == misfit.event => Amendment::Drop,
            Cause::Function if events[event as usize].function == function => Amendment::Drop,
            _ => Amendment::Keep,
        });
        let count = |history: &History| {
            history.events().iter().filter(|event| event.kind == EventKind::Invoke).count() as u64
        };
        match misfit.cause {
            Cause::Answer => {
                self.losses.opened += 1;
                self.losses.renamed += 1;
            }
            Cause::Argument | Cause::Function => {
                self.losses.left_out += count(history) - count(&amended);
            }
        }
        self.replace_history((amended, kept));
    }

    /// Replaces the history by a result of [`History::amended`].
    pub(super) fn replace_history(&mut self, (amended, kept): (History, Vec<u32>)) {
        self.record.history = amended;
        if let Some(lines) = &mut self.lines {
            *lines = kept.iter().map(|event| lines[*event as usize]).collect::<Vec<_>>();
        }
    }

    /// Reads the history of a target.
    ///
    /// # Errors
    /// If the target does not exist or cannot be read, or if it is a run whose files were changed.
    pub(super) fn read(
        target: &Target,
        context: &Context,
        reading: Reading<'_>,
        warnings: &mut Warnings<'_>,
    ) -> Result<Subject, Failure> {
        let Reading { options, limit, .. } = reading;
        let name = clean(&target.name(), NAME_MAX);
        match target {
            Target::Input => {
                of_bytes((limit.guard(std::io::stdin()), None), &name, reading, warnings)
            }
            Target::File(path) => match recorded::folder_of(path) {
                Some(folder) => of_run(folder, reading, warnings),
                None => of_file(path, &name, reading, warnings),
            },
            Target::Run(run) => {
                if options.keyed || options.lenient {
                    let message =
                        format!("'{name}' is a run, but --keyed and --lenient need a file");
                    let help = "give the run's history.jsonl";
                    return Err(Failure::new(Status::Usage, message, help));
                }
                match find_folder(&context.store, run) {
                    Ok(folder) => of_run(folder, reading, warnings),
                    // The run may have lost its `run.json`, or the folder contains only a history.
                    Err(failure) => match RunFolder::find_history(&context.store, run) {
                        Some(folder) if recorded::is_run(&folder) => {
                            of_run(folder, reading, warnings)
                        }
                        Some(folder) => of_file(
                            &folder.path().join(folder.history_name()),
                            &name,
                            reading,
                            warnings,
                        ),
                        None => Err(failure),
                    },
                }
            }
            Target::Nothing { reason, .. } => {
                let help = "`*` matches any name, `**` any folders, `?` one character";
                Err(Failure::new(Status::Usage, format!("'{name}': {reason}"), help))
            }
        }
    }
}

fn unreadable(message: String, help: &str) -> Failure {
    Failure::new(Status::History, message, help)
}

fn of_file(
    path: &Path,
    name: &str,
    reading: Reading<'_>,
    warnings: &mut Warnings<'_>,
) -> Result<Subject, Failure> {
    let limit = reading.limit;
    let file = input::open_until(path, limit).map_err(|failure| match limit.is_over() {
        true => out_of_time(name),
        false => Failure { status: Status::History, ..failure },
    })?;
    of_bytes((file, Some(path)), name, reading, warnings).map_err(|failure| match failure.status {
        Status::History if path.ends_with(RESULTS_FILE) => unreadable(
            format!("{name}: it holds Jepsen's results, not a history"),
            "give its folder, or the history.edn in it",
        ),
        _ => failure,
    })
}

fn out_of_time(name: &str) -> Failure {
    let message = format!("{name}: the verdict is unknown, because --time-limit ended the reading");
    Failure::new(Status::Unknown, message, "give more time, as --time-limit 10m")
}

fn of_bytes(
    (from, path): (impl Read, Option<&Path>),
    name: &str,
    Reading { options, limit, is_for_programs, parts, .. }: Reading<'_>,
    warnings: &mut Warnings<'_>,
) -> Result<Subject, Failure> {
    let stop = &|| limit.is_over();
    let parsed = match parts {
        _ if is_for_programs => reading::read_own_object(from, options, stop),
        Some(parts) => reading::read_in_parts(from, options, stop, parts),
        None => reading::read_literally(from, options, stop),
    };
    let parsed = parsed.map_err(|error| {
        if matches!(&error, ReadError::Io(error) if error.kind() == ErrorKind::TimedOut)
            && limit.is_over()
        {
            return out_of_time(name);
        }
        // The error itself contains the first warning.
        if let ReadError::Empty { warnings: messages } = &error {
            messages.iter().skip(1).for_each(|warning| warnings.add(warning.clone()));
        }
        let line = path.and_then(|path| line_of(&error, path)).unwrap_or_default();
        let message = reading::with_look_alike(&format!("{name}: {error}"), &line, 0);
        unreadable(message, "see `tribunal check --help` for the formats")
    })?;
    parsed.warnings.iter().for_each(|warning| warnings.add(warning.clone()));
    Ok(Subject::of_parsed(parsed, name))
}

/// Text of the line at which the reading of a small file of plain text has failed.
fn line_of(error: &ReadError, path: &Path) -> Option<String> {
    const BYTES_MAX: u64 = 16 << 20;
    let number = match error {
        ReadError::Line { line, .. } => *line as usize,
        ReadError::Unknown(_) => 1,
        _ => return None,
    };
    // A pipe cannot be read again.
    let text = path.is_file().then(|| input::read_text(path, BYTES_MAX).ok())??;
    text.lines().nth(number.checked_sub(1)?).map(str::to_owned)
}

fn of_run(
    folder: RunFolder,
    reading: Reading<'_>,
    warnings: &mut Warnings<'_>,
) -> Result<Subject, Failure> {
    // A run's claim judges its parts, not a model.
    let (options, reading) = (reading.options, Reading { parts: None, ..reading });
    let mut run = Recorded::of(folder, warnings);
    let change = run.find_change(warnings);
    if let Some(change) = change.as_ref().filter(|_| !options.lenient) {
        return Err(run.refusal(warnings.context, change));
    }
    let Recorded { folder, trial, doubts, status } = run;
    let cut = (trial.state == RunState::Running).then_some(Cut::Run);
    let is_changed = change.is_some();
    if let Some(change) = change {
        warnings.add(format!("{change} since the run"));
    }
    let subject = if options.keyed || options.lenient {
        let history = folder.path().join(folder.history_name());
        let of_file = of_file(&history, &history.display().to_string(), reading, warnings)?;
        // If the run's other files cannot be read, check the history without faults and node
        // events.
        let record = folder.record().map(|(record, _)| record).unwrap_or_default();
        let mut test = folder.test_file().unwrap_or_default();
        test.own.object |= of_file.record.history.has_own_object();
        let mut record = Record { history: of_file.record.history, ..record };
        record.set_test(test);
        Subject { record, ..of_file }
    } else {
        let (record, messages) = (reading.record)(&folder, &trial).map_err(|error| {
            let help = match error.lacks_memory() {
                true => "raise --memory",
                false => "check its history.jsonl with --lenient, which skips the damaged part",
            };
            unreadable(error.to_string(), help)
        })?;
        messages.into_iter().for_each(|warning| warnings.add(warning));
        Subject::of_record(record)
    };
    let losses = Losses { cut: cut.or(subject.losses.cut), is_changed, ..subject.losses };
    Ok(Subject {
        trial,
        folder: Some(folder),
        is_foreign: false,
        status,
        losses,
        doubts,
        ..subject
    })
}

/// Placeholder description for a history without a run.
pub(super) fn bare_trial(name: &str) -> Trial {
    let plan = Plan {
        tribunal_plan: Plan::VERSION,
        system: "unknown".into(),
        options: std::collections::BTreeMap::new(),
        bugs: BugSet::default(),
        workload: "history".into(),
        nemesis: "none".into(),
        cluster: "none".into(),
        nodes: 0,
        concurrency: 0,
        rate: 0,
        time_limit: Nanos::ZERO,
        operation_timeout: Nanos::ZERO,
        recovery_limit: Nanos::ZERO,
        seed: Seed(0),
        schedule: Schedule::default(),
        system_digest: None,
        mix: None,
        strict_claim: false,
        script: None,
    };
    Trial {
        schema_version: Trial::SCHEMA_VERSION,
        fatal_texts: None,
        run_id: name.to_owned(),
        state: RunState::Finished,
        started: String::new(),
        plan,
        settings: Vec::new(),
        claim: Claim { rungs: Vec::new() },
        phases: Vec::new(),
        gates: Vec::new(),
        health: Vec::new(),
        exits: Vec::new(),
        findings: Vec::new(),
        expected: Vec::new(),
        thresholds: Vec::new(),
        removals: Vec::new(),
        verdict: Verdict::Unknown,
        harness_error: None,
        logs: Vec::new(),
        environment: Environment::default(),
        commands: Vec::new(),
        timings: Vec::new(),
    }
}
