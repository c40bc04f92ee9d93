//! Makes the guesses about a history, and judges the history with each of their alternatives.

use tribunal_checkers::{Budget, Named};
use tribunal_history::{Finding, History, Record, Verdict};

use super::dialect::{
    Dialect, drop_bare_reads, drop_crashes, rename_broadcasts, rename_transactions,
};
use super::guess::{Alternative, Guess, Topic, doubted, worst};
use super::infer::other_objects;
use super::judge::{Judge, Model};
use super::start::{accepted, other_start};
use super::subject::{Hints, Subject};
use super::values::{Shown, ValueGuess, guess_field, guess_keys, guess_written};

/// Guesses about a history before its model is chosen.
#[derive(Default)]
pub(super) struct Reading {
    pub dialect: Dialect,
    values: Vec<ValueGuess>,
}

impl Reading {
    /// Whether the values may be pairs of key and value, although they are not split.
    pub(super) fn may_have_keys(&self) -> bool {
        self.values.iter().any(|it| it.guess.about == Topic::Keys && it.guess.flag != "--keyed")
    }
}

impl Judge<'_> {
    /// Gives the functions and values of another tool's history their likeliest meaning, and
    /// adds to [`Subject::shown`].
    pub(super) fn interpret(&self, subject: &mut Subject) -> Reading {
        // Values have one meaning in our own files, and in Plume's format.
        if !subject.is_foreign || subject.hints.is_plume {
            return Reading::default();
        }
        drop_crashes(subject);
        let history = &mut subject.record.history;
        let is_broadcast = rename_broadcasts(history);
        let lines = subject.lines.as_deref().unwrap_or_default();
        let is_stated = self.options.keyed || self.is_unkeyed;
        let keys = if is_stated { None } else { guess_keys(history, lines, &mut subject.shown) };
        drop_bare_reads(subject);
        let history = &mut subject.record.history;
        let has_labels = rename_transactions(history, self.model);
        let written = self.guess_written(history, subject.hints, &mut subject.shown);
        let values: Vec<_> = keys.into_iter().chain(written).collect();
        Reading { dialect: Dialect { is_broadcast, has_labels, is_no_fork_test: false }, values }
    }

    fn guess_written(
        &self,
        history: &mut History,
        hints: Hints,
        shown: &mut Shown,
    ) -> Option<ValueGuess> {
        if !hints.has_other_answers {
            return None;
        }
        let has_revisions =
            self.model.is_none_or(|it| it.name.starts_with("versioned") || it.name == "watch");
        guess_written(history, self.written, has_revisions, shown)
    }

    /// Judges the alternatives of all guesses. Returns the guesses, and the findings, which are
    /// *unknown* if a guess would decide.
    ///
    /// An alternative costs one more check. One that only explains a violation away, as another
    /// initial value does, is tried only if there is a violation.
    pub(super) fn weigh(
        &self,
        (subject, record): (&Subject, &Record),
        (reading, model): (Reading, &Model),
        mut found: Vec<Finding>,
        budget: &Budget<'_>,
    ) -> (Vec<Finding>, Vec<Guess>) {
        let (dialect, mut guesses) = (reading.dialect, Vec::new());
        for ValueGuess { mut guess, other } in reading.values {
            if let Some((other, mut history)) = other {
                // Other keys make other answers, so they are guessed again.
                let is_about_keys = guess.about == Topic::Keys;
                let written = is_about_keys
                    .then(|| self.guess_written(&mut history, subject.hints, &mut Shown::default()))
                    .flatten();
                let reading = Reading { dialect, values: written.into_iter().collect() };
                let record = Record { history, ..Record::default() };
                let verdict = self.verdict((subject, &record), reading, self.model, budget);
                guess.alternatives.extend(verdict.map(|verdict| Alternative { verdict, ..other }));
            }
            guesses.push(guess);
        }
        let is_violated = worst(&found) == Verdict::Invalid;
        let has_keys = || record.history.events().iter().any(|event| !event.key.is_nil());
        if let Some(field) = subject.hints.misnamed_key.filter(|_| is_violated)
            && !self.is_unkeyed
            && !has_keys()
        {
            guesses.push(guess_field(field));
        }
        let name = model.named.name;
        let has_start = model.named.parameters().iter().any(|it| it.name == "initial");
        if subject.is_foreign && has_start && !self.flags.has_initial() {
            let checker = (model.named, &model.settings);
            let other = is_violated.then(|| other_start(checker, record, &found, budget)).flatten();
            match other {
                Some(other) if self.is_initial_shown => found = accepted(found, &other),
                _ if self.is_initial_shown => {}
                other => {
                    let assumed = "it is assumed that objects began empty";
                    let guess = Guess::new(Topic::Initial, assumed, "--initial nil");
                    guesses.push(Guess { alternatives: other.into_iter().collect(), ..guess });
                }
            }
        }
        if let Some(note) = &model.note {
            let mut guess = Guess::new(Topic::Model, note, format!("--model {name}"));
            let is_violated = worst(&found) == Verdict::Invalid;
            let others = other_objects(model.named, is_violated).filter(|_| subject.is_foreign);
            for (other, assumed) in others {
                let reading = Reading { dialect, values: Vec::new() };
                let verdict = self.verdict((subject, record), reading, Some(other), budget);
                let flag = format!("--model {}", other.name);
                guess.alternatives.extend(verdict.map(|it| Alternative::new(assumed, flag, it)));
            }
            guesses.push(guess);
        }
        (doubted(found, &guesses), guesses)
    }

    /// Verdict on another reading of the subject's history, or with another model. The guesses that
    /// remain are weighed too. `None` if the history does not fit the model.
    fn verdict(
        &self,
        (subject, record): (&Subject, &Record),
        reading: Reading,
        named: Option<&'static Named>,
        budget: &Budget<'_>,
    ) -> Option<Verdict> {
        let model = self.model_of((subject, &record.history), named, reading.dialect).ok()?;
        let found = model.checker.check(record, budget);
        if worst(&found) != Verdict::Invalid && found.iter().any(|it| it.misfit.is_some()) {
            return None;
        }
        let (found, _) = self.weigh((subject, record), (reading, &model), found, budget);
        Some(worst(&found))
    }
}
