//! Checks one history: reads it, selects the checkers, and determines the verdict.

use std::time::Instant;

use tribunal_checkers::{Budget, Checker, Named, Settings};
use tribunal_engine::{Allowing, Circumstances, RunFolder, Sorted};
use tribunal_history::reading::{ReadOptions, Written};
use tribunal_history::{
    ExpectedViolation, FaultProfile, Finding, GateKind, History, Nanos, Plan, Record, Status,
    Trial, Value, Verdict,
};
use tribunal_workloads::Workload;

use super::dialect::Dialect;
use super::guess::{Guess, worst};
use super::infer::{Evidence, infer};
use super::missing_end::MissingEnd;
use super::parts::{Earlier, Parts, Window};
use super::programs::Programs;
use super::row::Row;
use super::settings::ModelFlags;
use super::subject::{Reading, Subject};
use super::targets::Target;
use super::transactions::{isolation_model, needs_real_time, with_unique_writes};
use super::unread_keys::UnreadKeys;
use super::verdict::conclude;
use super::warnings::Warnings;
use crate::failure::Failure;
use crate::input::TimeLimit;
use crate::one_run::context::Context;
use crate::one_run::workload;
use crate::one_run::workload::judges::Judges;

/// Largest number of corrections of one history, each for an operation that does not fit the model.
/// If the model does not support a function, one correction removes all its operations.
const MISFITS_MAX: usize = 100;

/// Settings for checking histories.
pub struct Judge<'a> {
    /// Store and observer.
    pub context: &'a Context,
    /// Options of the reader.
    pub options: ReadOptions,
    /// Whether `--no-keyed` was given.
    pub is_unkeyed: bool,
    /// Value of `--written`.
    pub written: Option<Written>,
    /// Whether `--initial-from-history` was given.
    pub is_initial_shown: bool,
    /// Model given with `--model`.
    pub model: Option<&'static Named>,
    /// Model and checker of the user.
    pub programs: Programs,
    /// Settings of the model, from `--initial` and `--option`.
    pub flags: ModelFlags,
    /// Anomalies that `--allow` names.
    pub allows: Vec<String>,
    /// Longest time for reading and checking each history.
    pub limit: Nanos,
    /// Largest number of states for each key.
    pub states: u64,
    /// Largest memory of a check.
    pub bytes: u64,
    /// Limit on the operations of a file that stay in memory.
    pub window: Window,
}

/// Model that a history is checked against.
pub(super) struct Model {
    pub named: &'static Named,
    pub settings: Settings,
    pub checker: Box<dyn Checker>,
    /// Note for the user that the model was inferred; `None` if a flag gave it.
    pub note: Option<String>,
}

/// Checked history with its result.
pub struct Judged {
    /// The history with its findings.
    pub subject: Subject,
    /// Model or workload that the history was checked against; `None` if the history was empty.
    pub model: Option<String>,
    /// Result of the check.
    pub status: Status,
}

impl Judge<'_> {
    /// Checks a history. Also returns the result as a row for JSON and tables.
    pub fn row(&self, target: &Target) -> (Result<Judged, Failure>, Row) {
        let began = Instant::now();
        let mut warnings = Warnings::about(target.name(), self.context);
        let outcome = self.judge(target, (began, self.window.operations), &mut warnings);
        let row = Row::of(target, &outcome, warnings.into_texts(), began.elapsed().into());
        (outcome, row)
    }

    /// Reads and checks a history. For the history of a run, keeps the run's other findings.
    /// Reads a file in parts of `window` operations, and again as a whole if they misled.
    fn judge(
        &self,
        target: &Target,
        (began, window): (Instant, u64),
        warnings: &mut Warnings<'_>,
    ) -> Result<Judged, Failure> {
        let limit = TimeLimit { began, length: self.limit.to_duration() };
        let stop = move || limit.is_over();
        let budget = Budget { states: self.states, bytes: self.bytes, stop: &stop };
        let mut parts = Parts::new(self, &budget, window);
        let (options, is_for_programs) = (&self.options, self.programs.are_given());
        let record = &|folder: &RunFolder, trial: &Trial| match self.window_of(trial) {
            // A part that is not judged would stay in memory, and so would all later ones.
            Some(window) => {
                folder.judged_record(trial, window, &Budget { stop: &|| false, ..budget })
            }
            None => folder.record(),
        };
        let reading = Reading { options, limit, is_for_programs, parts: Some(&mut parts), record };
        let mut subject = Subject::read(target, self.context, reading, warnings)?;
        if parts.has_stopped_early() || subject.losses.cut.is_some() {
            subject.record.history.mark_as_part();
        }
        let (mut model, mut found) = (None, Vec::new());
        if !subject.record.history.is_empty() {
            let checked = self.check(&mut subject, parts.earlier(), &budget, warnings);
            let fits = subject.losses.left_out + subject.losses.opened == 0
                && checked.as_ref().is_ok_and(|(_, all)| all.iter().all(|it| it.misfit.is_none()));
            parts.check_assumptions(&subject, fits);
            if parts.needs_whole_file() && matches!(target, Target::File(path) if path.is_file()) {
                drop((subject, parts));
                return self.judge(target, (began, 0), warnings);
            }
            let name;
            (name, found) = parts.refusal(&subject.trial.run_id).map_or(checked, Err)?;
            parts.conclude(&mut subject, &mut found);
            if let Some(folder) = &subject.folder {
                record_recheck(folder, &found, warnings);
            }
            model = Some(name.to_owned());
        }
        // The levels of a run are those of its claim, not of the flags.
        let hides_future = subject.folder.is_none() && self.flags.hides_future();
        subject.losses.end = MissingEnd::of(&subject.record.history, hides_future);
        subject.losses.unread = UnreadKeys::of(&subject.record.history);
        conclude(&mut subject, found, model.as_deref().unwrap_or_default());
        subject.trial.timings.push(("check".into(), began.elapsed().into()));
        let status = Status::of_trial(&subject.trial);
        let status = subject.status.map_or(status, |least| status.merge(least));
        Ok(Judged { subject, model, status })
    }

    /// Window for a run that has dropped operations itself, unless flags choose other checkers.
    fn window_of(&self, trial: &Trial) -> Option<tribunal_engine::Window> {
        trial.health_row(GateKind::JudgedInParts)?;
        let workload = self.workload(&trial.plan).ok()?.filter(|_| !self.programs.are_given())?;
        let (plan, claim) = (&trial.plan, trial.claim.clone());
        let faults = FaultProfile::planned(&plan.schedule.faults);
        let obligations =
            Judges::default().obligations((plan, &Default::default()), claim, &workload, faults);
        workload::window::window(obligations, self.window.operations, plan, &workload)
    }

    /// Findings, and the name of the workload or model that gave them.
    fn check(
        &self,
        subject: &mut Subject,
        earlier: Option<&Earlier>,
        budget: &Budget<'_>,
        warnings: &mut Warnings<'_>,
    ) -> Result<(&'static str, Vec<Finding>), Failure> {
        let (judges, absent) = self.programs.judges(subject, warnings)?;
        // The result of an invalid run shows only its violation.
        if subject.trial.verdict == Verdict::Invalid {
            subject.notes.extend(absent.iter().map(|finding| finding.summary.clone()));
        }
        let (name, found) = match self.workload(&subject.trial.plan)? {
            Some(it) => (it.name, self.against_claim(subject, (&it, &judges), budget, warnings)?),
            None if judges.parts.object || self.programs.are_given() => (
                "own",
                judges
                    .all()
                    .iter()
                    .flat_map(|it| it.check(&subject.record, budget))
                    .collect::<Vec<_>>(),
            ),
            None => self.against_model(subject, earlier, budget, warnings)?,
        };
        match found.iter().find(|finding| finding.anomaly == Finding::BROKEN) {
            Some(it) => Err(Failure::new(
                Status::Harness,
                &it.summary,
                "see `tribunal help own-operations`",
            )),
            None => Ok((name, [absent, found].concat())),
        }
    }

    /// Runs the checkers. An operation that does not fit the model is an error that names its line,
    /// unless the checkers find a violation that does not depend on this operation. With
    /// `--lenient`, the operation is left out with a warning; if only its answer does not fit, only
    /// the answer is left out.
    fn findings(
        &self,
        subject: &mut Subject,
        check: &dyn Fn(&Record) -> Sorted,
        warnings: &mut Warnings<'_>,
    ) -> Result<Sorted, Failure> {
        for _ in 0..=MISFITS_MAX {
            let findings = check(&subject.record);
            let Some(misfit) = findings.all().find_map(|it| it.misfit.clone()) else {
                return Ok(findings);
            };
            let Some(line) = subject.line(&misfit) else { return Ok(findings) };
            let reason = format!("line {line}: {}", misfit.reason);
            // A violation does not count if operations were left out: their absence may explain it.
            let is_violated = subject.losses.left_out == 0
                && findings.all().any(|it| it.verdict == Verdict::Invalid);
            if !self.options.lenient && !is_violated {
                let message = format!("{}: {reason}", subject.trial.run_id);
                let help = "name another model with --model, or judge without it with --lenient";
                return Err(Failure::new(Status::History, message, help));
            }
            warnings.add(reason);
            if is_violated {
                return Ok(findings);
            }
            subject.amend(&misfit);
        }
        let name = &subject.trial.run_id;
        let message = format!("{name}: more than {MISFITS_MAX} operations do not fit the model");
        Err(Failure::new(Status::History, message, "name another model with --model"))
    }

    /// Workload whose checkers judge the history; `None` if it has none, or flags choose a model.
    fn workload(&self, plan: &Plan) -> Result<Option<Workload>, Failure> {
        if !self.allows.is_empty() && workload::of_stored(plan).is_some() {
            let message = "--allow is for files, because a run is judged by its claim";
            return Err(Failure::new(Status::Usage, message, "write `allows` in the [[claim]]"));
        }
        if self.model.is_some() || self.flags.is_about_transactions() {
            return Ok(None);
        }
        let workload = workload::of_stored(plan);
        if workload.is_some() && !self.flags.is_empty() {
            let message = "--initial and --option need a model";
            return Err(Failure::new(Status::Usage, message, "choose it with --model"));
        }
        Ok(workload)
    }

    /// Makes the checker for a reading of the subject's history: `named`, or else the inferred one.
    pub(super) fn model_of(
        &self,
        (subject, history): (&Subject, &History),
        named: Option<&'static Named>,
        dialect: Dialect,
    ) -> Result<Model, Failure> {
        let (named, evidence) = match named {
            Some(named) => (named, None),
            None if self.flags.is_about_transactions() => {
                (isolation_model(history), Some(Evidence::Values))
            }
            None => {
                let (named, evidence) = infer(history, dialect).map_err(|ambiguous| {
                    let message = format!("{}: {}", subject.trial.run_id, ambiguous.message());
                    Failure::new(Status::Usage, message, ambiguous.help())
                })?;
                let has_initial = self.flags.has_initial();
                (
                    if has_initial { named } else { with_unique_writes(named, history) },
                    Some(evidence),
                )
            }
        };
        let mut settings = self.flags.settings(subject.format)?;
        // Objects in Tribunal's own histories start as nil, which is not the default of every
        // model.
        if !subject.is_foreign && named.parameters().iter().any(|it| it.name == "initial") {
            settings.initial.get_or_insert(Value::Nil);
        }
        let checker = named.make_with(&settings).map_err(|error| {
            Failure::new(Status::Usage, error.to_string(), "see `tribunal list models`")
        })?;
        let checker = self.allowing(checker)?;
        Ok(Model { named, settings, checker, note: evidence.map(|it| it.note(named.name)) })
    }

    /// The checker, for which the anomalies of `--allow` are no violations.
    fn allowing(&self, checker: Box<dyn Checker>) -> Result<Box<dyn Checker>, Failure> {
        let known = checker.anomalies();
        match self.allows.iter().find(|name| !known.contains(&name.as_str())) {
            Some(name) => Err(crate::spelling::unknown("anomaly", name, &known)),
            None if self.allows.is_empty() => Ok(checker),
            None => Ok(Box::new(Allowing::new(checker, self.allows.clone()))),
        }
    }

    /// Makes the checker for the subject's history: that of its dropped operations, if it has any.
    pub(super) fn model_after(
        &self,
        subject: &Subject,
        earlier: Option<&Earlier>,
        dialect: Dialect,
    ) -> Result<Model, Failure> {
        let named = earlier.map(|it| it.named).or(self.model);
        let model = self.model_of((subject, &subject.record.history), named, dialect)?;
        Ok(Model { note: earlier.map_or(model.note, |it| it.note.clone()), ..model })
    }

    /// Checks the history of a run as the run did. Stores the violations that the claim allows in
    /// the subject, and returns the other findings.
    fn against_claim(
        &self,
        subject: &mut Subject,
        (workload, judges): (&Workload, &Judges),
        budget: &Budget<'_>,
        warnings: &mut Warnings<'_>,
    ) -> Result<Vec<Finding>, Failure> {
        let Subject { trial, record, .. } = &*subject;
        let faults = FaultProfile::recorded(&record.faults);
        let obligations =
            judges.obligations((&trial.plan, record.test()), trial.claim.clone(), workload, faults);
        let disturbances = subject.folder.as_ref().and_then(RunFolder::disturbances);
        let circumstances = Circumstances::new(trial, disturbances.unwrap_or_default());
        let check = |record: &Record| obligations.check_run(record, &circumstances, budget);
        let sorted = self.findings(subject, &check, warnings)?;
        subject.trial.expected = sorted.expected;
        Ok(sorted.findings)
    }

    /// Checks a history against a model, and weighs the guesses that this needs.
    fn against_model(
        &self,
        subject: &mut Subject,
        earlier: Option<&Earlier>,
        budget: &Budget<'_>,
        warnings: &mut Warnings<'_>,
    ) -> Result<(&'static str, Vec<Finding>), Failure> {
        if subject.hints.has_only_completions && needs_real_time(self.model, &self.flags) {
            return Err(without_invocations(subject));
        }
        subject.shown = earlier.map(|it| it.shown).unwrap_or_default();
        let mut reading = self.interpret(subject);
        let may_have_keys = reading.may_have_keys();
        let with_keys = |mut failure: Failure| {
            if may_have_keys {
                failure.help += "; if values are key and value, add --keyed";
            }
            failure
        };
        let model_of = |dialect| self.model_after(subject, earlier, dialect).map_err(with_keys);
        let (mut model, mut decided) = (model_of(reading.dialect)?, None);
        if self.model.is_none() && model.named.name == "long-fork" {
            let found = model.checker.check(&subject.record, budget);
            decided = Some(found).filter(|found| worst(found) != Verdict::Unknown);
            if decided.is_none() {
                reading.dialect.is_no_fork_test = true;
                model = model_of(reading.dialect)?;
            }
        }
        let check = |record: &Record| model.checker.check(record, budget).into();
        let found = match decided {
            Some(found) => found,
            None => self.findings(subject, &check, warnings).map_err(with_keys)?.findings,
        };
        let (mut found, guesses) =
            self.weigh((subject, &subject.record), (reading, &model), found, budget);
        if !self.allows.is_empty() {
            let expected =
                |finding| ExpectedViolation { finding, reason: "--allow accepts it".into() };
            subject
                .trial
                .expected
                .extend(Allowing::take_allowed(&mut found).into_iter().map(expected));
        }
        subject.notes.extend(guesses.iter().filter_map(Guess::note));
        subject.guesses = guesses;
        Ok((model.named.name, found))
    }
}

/// Error for a file without invocations whose check needs them.
fn without_invocations(subject: &Subject) -> Failure {
    let line = subject.lines.as_ref().and_then(|lines| lines.first().copied()).unwrap_or(1);
    let message = format!(
        "{}: line {line}: the file has no invocations, and this check needs them to know which \
         transactions ran at the same time",
        subject.trial.run_id
    );
    let help = "record the invocations, or choose a level without real time, as \
        --consistency-model serializable";
    Failure::new(Status::History, message, help)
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
