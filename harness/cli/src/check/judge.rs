//! Checks one history: reads it, selects the checkers, and determines the verdict.

use std::time::Instant;

use tribunal_checkers::{Budget, Checker, Named};
use tribunal_engine::{KeyEvents, RunFolder, counterexample_key};
use tribunal_history::reading::ReadOptions;
use tribunal_history::{Finding, Nanos, Value, Verdict};
use tribunal_workloads::user_workload;

use super::infer::{Evidence, infer};
use super::row::Row;
use super::settings::{ModelFlags, initial_argument};
use super::subject::Subject;
use super::targets::Target;
use super::transactions::{isolation_model, with_unique_writes};
use super::verdict::{checkers_of_run, conclude, without_expected};
use super::warnings::Warnings;
use crate::args::Cli;
use crate::exit::{Exit, Failure};

/// Largest number of corrections of one history, each for an operation that does not fit the model.
/// If the model does not support a function, one correction removes all its operations.
const MISFITS_MAX: usize = 100;

/// Largest number of keys whose initial values a message lists.
const STARTS_SHOWN_MAX: usize = 3;

/// Settings for checking histories.
pub(super) struct Judge<'a> {
    pub cli: &'a Cli,
    pub options: ReadOptions,
    /// Model given with `--model`.
    pub model: Option<&'static Named>,
    /// Settings of the model, from `--initial` and `--option`.
    pub flags: ModelFlags,
    /// Longest time for each history.
    pub limit: Nanos,
    pub states: u64,
    pub bytes: u64,
    /// Prints a line to standard error, above the progress bar if there is one.
    pub print_line: &'a dyn Fn(String),
}

/// Checkers selected for a history.
struct ModelChoice {
    /// Name of the model or workload.
    model: String,
    /// Entry of the model in the registry; `None` for the checkers of a workload.
    named: Option<&'static Named>,
    checkers: Vec<Box<dyn Checker>>,
    /// Note for the user that the model was inferred; `None` if `--model` or the workload gave it.
    note: Option<String>,
}

/// Checked history with its result.
pub(super) struct Judged {
    pub subject: Subject,
    /// Model or workload that the history was checked against; `None` if the history was empty.
    pub model: Option<String>,
    pub exit: Exit,
}

impl Judge<'_> {
    /// Checks a history. Also returns the result as a row for JSON and tables.
    pub(super) fn row(&self, target: &Target) -> (Result<Judged, Failure>, Row) {
        let began = Instant::now();
        let mut warnings = Warnings::about(target.name(), self.print_line);
        let outcome = self.judge(target, &mut warnings);
        let row = Row::of(target, &outcome, warnings.into_texts(), began.elapsed().into());
        (outcome, row)
    }

    /// Reads and checks a history. For the history of a run, keeps the run's other findings.
    fn judge(&self, target: &Target, warnings: &mut Warnings<'_>) -> Result<Judged, Failure> {
        let began = Instant::now();
        let mut subject = Subject::read(target, &self.cli.store, &self.options, warnings)?;
        let (mut model, mut found) = (None, Vec::new());
        if !subject.record.history.is_empty() {
            let choice = self.choice(&subject)?;
            subject.notes.extend(choice.note);
            let (judging, limit) = (Instant::now(), self.limit.to_duration());
            let stop = move || judging.elapsed() > limit;
            let budget = Budget { states: self.states, bytes: self.bytes, stop: &stop };
            found = self.findings(&mut subject, &choice.checkers, &budget, warnings)?;
            found = match choice.named {
                Some(named) => self.doubt_initial_values(found, named, &subject, &budget),
                None => without_expected(&mut subject, found),
            };
            if let Some(folder) = &subject.folder {
                record_recheck(folder, &found, warnings);
            }
            model = Some(choice.model);
        }
        conclude(&mut subject, found, model.as_deref().unwrap_or_default());
        subject.trial.timings.push(("check".into(), began.elapsed().into()));
        let exit = Exit::of_trial(&subject.trial);
        let exit = subject.exit.map_or(exit, |least| exit.merge(least));
        Ok(Judged { subject, model, exit })
    }

    /// Runs the checkers. An operation that does not fit the model is an error that names its line,
    /// unless the checkers find a violation that does not depend on this operation. With
    /// `--lenient`, the operation is left out with a warning; if only its answer does not fit, only
    /// the answer is left out.
    fn findings(
        &self,
        subject: &mut Subject,
        checkers: &[Box<dyn Checker>],
        budget: &Budget<'_>,
        warnings: &mut Warnings<'_>,
    ) -> Result<Vec<Finding>, Failure> {
        for _ in 0..=MISFITS_MAX {
            let record = &subject.record;
            let findings: Vec<Finding> =
                checkers.iter().flat_map(|checker| checker.check(record, budget)).collect();
            let Some(misfit) = findings.iter().find_map(|it| it.misfit.clone()) else {
                return Ok(findings);
            };
            let Some(line) = subject.line(&misfit) else { return Ok(findings) };
            let reason = format!("line {line}: {}", misfit.reason);
            // A violation does not count if operations were left out: their absence may explain it.
            let is_violated = subject.losses.left_out == 0
                && findings.iter().any(|it| it.verdict == Verdict::Invalid);
            if !self.options.lenient && !is_violated {
                let message = format!("{}: {reason}", subject.trial.run_id);
                let help = "name another model with --model, or judge without it with --lenient";
                return Err(Failure::new(Exit::History, message, help));
            }
            warnings.add(reason);
            if is_violated {
                return Ok(findings);
            }
            subject.amend(&misfit);
        }
        let name = &subject.trial.run_id;
        let message = format!("{name}: more than {MISFITS_MAX} operations do not fit the model");
        Err(Failure::new(Exit::History, message, "name another model with --model"))
    }

    /// Selects the checker: that of `--model`, else those of the run's workload, else the inferred
    /// one.
    fn choice(&self, subject: &Subject) -> Result<ModelChoice, Failure> {
        let trial = &subject.trial;
        let name = &trial.plan.workload;
        let own = trial.plan.mix.as_ref().and_then(|mix| user_workload(name, mix).ok());
        let workload = own.or_else(|| tribunal_workloads::find(name));
        let (named, note) = match (self.model, workload) {
            (Some(model), _) => (model, None),
            (None, _) if self.flags.is_about_transactions() => {
                let named = isolation_model(&subject.record.history);
                (named, Some(Evidence::Values.note(named.name)))
            }
            (None, Some(workload)) => {
                if !self.flags.is_empty() {
                    let message = "--initial and --option need a model";
                    return Err(Failure::new(Exit::Usage, message, "choose it with --model"));
                }
                let checkers = checkers_of_run(subject, workload);
                let model = workload.name.into();
                return Ok(ModelChoice { model, named: None, checkers, note: None });
            }
            (None, None) => {
                let (named, evidence) = infer(&subject.record.history).map_err(|ambiguous| {
                    let message = format!("{}: {}", trial.run_id, ambiguous.message());
                    Failure::new(Exit::Usage, message, ambiguous.help())
                })?;
                let named = match self.flags.has_initial() {
                    true => named,
                    false => with_unique_writes(named, &subject.record.history),
                };
                (named, Some(evidence.note(named.name)))
            }
        };
        let mut settings = self.flags.settings(subject.format)?;
        // Objects in Tribunal's own histories start as nil, which is not the default of every
        // model.
        if !subject.is_foreign && named.parameters().iter().any(|it| it.name == "initial") {
            settings.initial.get_or_insert(Value::Nil);
        }
        let checker = named.make_with(&settings).map_err(|error| {
            Failure::new(Exit::Usage, error.to_string(), "see `tribunal list models`")
        })?;
        let model = named.name.into();
        Ok(ModelChoice { model, named: Some(named), checkers: vec![checker], note })
    }

    /// Changes a violation to *unknown* if another initial value than nil would make the history
    /// legal. Applies only to histories of other tools, and only without `--initial`.
    fn doubt_initial_values(
        &self,
        found: Vec<Finding>,
        named: &Named,
        subject: &Subject,
        budget: &Budget<'_>,
    ) -> Vec<Finding> {
        let is_violated = found.iter().any(|it| it.verdict == Verdict::Invalid);
        if !is_violated || !subject.is_foreign || self.flags.has_initial() {
            return found;
        }
        let Some(doubt) = doubt_of_start(named, subject, &found, budget) else { return found };
        let doubted = |finding: Finding| match finding.verdict {
            Verdict::Invalid => Finding {
                verdict: Verdict::Unknown,
                anomaly: String::new(),
                details: std::iter::once(finding.summary).chain(finding.details).collect(),
                summary: doubt.clone(),
                ..finding
            },
            _ => finding,
        };
        found.into_iter().map(doubted).collect()
    }
}

/// Initial values that would make the history legal, with advice for `--initial`. `None` if no
/// initial values would.
fn doubt_of_start(
    named: &Named,
    subject: &Subject,
    found: &[Finding],
    budget: &Budget<'_>,
) -> Option<String> {
    if let Some(start) = named.other_start(&subject.record, budget) {
        let start = initial_argument(&start);
        return Some(format!(
            "legal if every key began with {start}: give `--initial {start}`, or `--initial nil` if \
             not"
        ));
    }
    let events = subject.record.history.events();
    // With one key, its own value is that of every key.
    events.windows(2).find(|pair| pair[0].key != pair[1].key)?;
    // If no value helps the key of the counterexample, the other keys need not be searched again.
    let history = &subject.record.history;
    let record_of_key = |it| KeyEvents::new(&counterexample_key(it, history)?, history).record();
    if let Some(key) = found.iter().find_map(record_of_key) {
        named.other_start(&key, budget)?;
    }
    let starts = named.own_starts(&subject.record, budget)?;
    let shown = starts.iter().take(STARTS_SHOWN_MAX);
    let shown: Vec<_> = shown.map(|(key, start)| format!("{start} in key {key}")).collect();
    let more = match starts.len().saturating_sub(STARTS_SHOWN_MAX) {
        0 => String::new(),
        more => format!(", and of {more} more keys"),
    };
    let shown = shown.join(", ");
    Some(format!(
        "legal if keys had initial values ({shown}{more}): give `--initial nil` if every key \
         began with nil"
    ))
}

/// Stores the findings in the run's folder, in the first unused `recheck-N.json`.
fn record_recheck(folder: &RunFolder, findings: &[Finding], warnings: &mut Warnings<'_>) {
    let number = (1..1_000_000)
        .find(|number| !folder.path().join(format!("recheck-{number}.json")).exists())
        .unwrap_or(1_000_000);
    // A write error does not change the result of the check.
    if let Err(error) = folder.replace_json(&format!("recheck-{number}.json"), &findings) {
        warnings.add(error.to_string());
    }
}
