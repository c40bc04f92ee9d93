//! Checks a long file in parts while it is read, and drops the operations that no longer matter.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use tribunal_checkers::{Budget, Isolation, Named, superseded};
use tribunal_engine::success_gates;
use tribunal_history::reading::{AfterPart, Parsed, PartJudge, Written};
use tribunal_history::{EventKind, Finding, History, Status, ValueId, Verdict, with_thousands};

use super::doubts::Cut;
use super::guess::{Guess, Topic, worst};
use super::judge::{Judge, Model};
use super::subject::Subject;
use crate::failure::Failure;

/// Models whose operations [`superseded`] knows.
const REGISTERS: [&str; 3] = ["register", "cas-register", "kv"];

/// Limit on the operations that a check keeps in memory.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    /// Number of operations after which the history so far is judged; 0 for never.
    pub operations: u64,
    /// Whether a key without an operation in the newer half of the window is never used again.
    pub keys_finish: bool,
}

/// Assumptions under which operations were dropped. They must hold for the whole file.
#[derive(Debug)]
pub(super) struct Earlier {
    pub named: &'static Named,
    /// Note that the model was inferred.
    pub note: Option<String>,
    /// Flags that state the guesses about values.
    meanings: Vec<(Topic, String)>,
    /// Whether both reads and writes succeeded among the operations so far.
    pub has_successes: bool,
}

/// Judge of the parts of one file.
pub(super) struct Parts<'a> {
    judge: &'a Judge<'a>,
    budget: &'a Budget<'a>,
    earlier: Option<Earlier>,
    /// Hashes of the keys that were dropped as a whole.
    finished: HashSet<u64>,
    /// Reason why the reading ended early.
    cut: Option<Cut>,
    /// Reason why the operations that remain must not be judged, and a remedy.
    mistake: Option<(String, &'static str)>,
    /// Whether the model judges transactions, which are never dropped.
    has_transactions: bool,
}

impl PartJudge for Parts<'_> {
    fn first_length(&self) -> usize {
        match self.judge.window.operations {
            0 => usize::MAX,
            operations => usize::try_from(operations.saturating_mul(2)).unwrap_or(usize::MAX),
        }
    }

    fn judge(&mut self, part: Parsed) -> AfterPart {
        let length = part.history.len();
        let dropped = self.droppable(Subject::of_parsed(part, ""));
        if self.cut.is_some() || self.mistake.is_some() {
            return AfterPart::Stop;
        }
        let Some(is_dropped) = dropped else {
            return AfterPart::Continue { is_dropped: Vec::new(), events: usize::MAX };
        };
        // If much remains, the parts grow, so that all checks together take linear time.
        let kept = length - 2 * is_dropped.iter().filter(|it| **it).count();
        let growth = if self.has_transactions { kept / 4 } else { kept };
        AfterPart::Continue {
            is_dropped,
            events: self.first_length().saturating_sub(kept).max(growth),
        }
    }
}

impl<'a> Parts<'a> {
    pub(super) fn new(judge: &'a Judge<'a>, budget: &'a Budget<'a>) -> Parts<'a> {
        let has_transactions = judge.flags.is_about_transactions();
        let finished = HashSet::new();
        Parts { judge, budget, earlier: None, finished, cut: None, mistake: None, has_transactions }
    }

    /// Marks the invocations to drop. `None` if no later part will have any either.
    fn droppable(&mut self, mut subject: Subject) -> Option<Vec<bool>> {
        let (judge, length) = (self.judge, subject.record.history.len());
        if self.has_transactions {
            return self.check_size(&subject.record.history);
        }
        if subject.losses.left_out > 0 || subject.hints.has_only_completions {
            return None;
        }
        let reading = judge.interpret(&mut subject);
        let model = judge.model_after(&subject, self.earlier.as_ref(), reading.dialect).ok()?;
        let history = &subject.record.history;
        self.has_transactions = model.checker.name() == "isolation";
        if self.has_transactions {
            return self.check_size(history);
        }
        let is_register = REGISTERS.contains(&model.named.name);
        let has_keys =
            model.checker.name() == "linearizable" && model.named.name != "versioned-store";
        let drops_keys = has_keys && judge.window.keys_finish;
        if !is_register && !drops_keys {
            return None;
        }
        let found = model.checker.check(&subject.record, self.budget);
        let is_legal = worst(&found) == Verdict::Valid;
        let fits = found.iter().all(|finding| finding.misfit.is_none());
        let (found, guesses) =
            judge.weigh((&subject, &subject.record), (reading, &model), found, self.budget);
        self.check_assumptions(&subject, &guesses);
        // If an answer can tell what was written, a read may show it before the write has ended.
        let are_acknowledgements = judge.written == Some(Written::Argument)
            || guesses.iter().any(|guess| guess.flag == "--written argument");
        if subject.hints.has_other_answers && !are_acknowledgements {
            return None;
        }
        let qualify = |it| subject.losses.qualify(it, model.named.name);
        if worst(&found.into_iter().map(qualify).collect::<Vec<_>>()) == Verdict::Invalid {
            self.cut = Some(Cut::Violation);
        }
        let is_plain = guesses.iter().all(|guess| guess.alternatives.is_empty());
        if !is_legal || !fits || !is_plain || self.mistake.is_some() {
            return (fits && is_plain).then(Vec::new);
        }
        let is_marked = self.marks(history, &model, is_register);
        let has_ok = |is_read: bool| {
            let mut events = history.events().iter();
            events.any(|it| it.kind == EventKind::Ok && it.function.is_read() == is_read)
        };
        let has_successes = has_ok(true) && has_ok(false) && success_gates(history).is_empty();
        if is_marked.contains(&true) {
            let Model { named, note, .. } = model;
            let new = Earlier { named, note, meanings: Vec::new(), has_successes };
            let earlier = self.earlier.get_or_insert(new);
            earlier.has_successes |= has_successes;
            let new: Vec<_> =
                meanings(&guesses).filter(|it| !earlier.meanings.contains(it)).collect();
            earlier.meanings.extend(new);
        }
        // The lines of a part are the positions that its events had before it was interpreted.
        let mut is_dropped = vec![false; length];
        for (position, is_marked) in subject.lines?.into_iter().zip(is_marked) {
            is_dropped[position as usize] = is_marked;
        }
        Some(is_dropped)
    }

    /// Ends the reading as soon as the transactions are too many for the memory of the check.
    fn check_size(&mut self, history: &History) -> Option<Vec<bool>> {
        let values = history.values();
        let first = history.events().first()?;
        // Transactions with keys are judged key by key.
        let has_key = values.pair(first.value).is_some_and(|(key, _)| values.list(key).is_none());
        if has_key || !first.key.is_nil() {
            return None;
        }
        if Isolation::least_bytes(history) > self.budget.bytes {
            self.cut = Some(Cut::Memory);
        }
        Some(Vec::new())
    }

    /// Marks the invocations of a legal history that no longer matter.
    fn marks(&mut self, history: &History, model: &Model, is_register: bool) -> Vec<bool> {
        let length = history.len();
        let initial = model.settings.initial.as_ref().and_then(|it| history.values().find(it));
        // The newest operations stay, so that a counterexample can name the write of a stale value.
        let recent = (length - length / 16) as u32;
        let mut is_marked = match is_register {
            true => superseded(history, initial.unwrap_or(ValueId::NIL), recent),
            false => vec![false; length],
        };
        if !self.judge.window.keys_finish {
            return is_marked;
        }
        let events = history.events();
        let mut is_in_use: HashMap<ValueId, bool> = HashMap::new();
        for (position, event) in events.iter().enumerate() {
            let is_open = history.outstanding(event.process) == Some(position as u32);
            *is_in_use.entry(event.key).or_default() |= is_open || position >= length / 2;
        }
        for (event, is_marked) in events.iter().zip(&mut is_marked) {
            *is_marked |= event.kind == EventKind::Invoke && !is_in_use[&event.key];
        }
        let finished = is_in_use.into_iter().filter(|(_, is_in_use)| !is_in_use);
        self.finished.extend(finished.map(|(key, _)| hash(key, history)));
        is_marked
    }

    /// Records it if these operations contradict an assumption under which others were dropped.
    fn check_assumptions(&mut self, subject: &Subject, guesses: &[Guess]) {
        let Some(earlier) = &self.earlier else { return };
        let (history, now): (_, Vec<_>) = (&subject.record.history, meanings(guesses).collect());
        let keys = |all: &[(Topic, String)]| all.iter().find(|it| it.0 == Topic::Keys).cloned();
        let differs = |(topic, flag): &(Topic, String)| {
            earlier.meanings.iter().any(|it| it.0 == *topic && it.1 != *flag)
        };
        if keys(&now) != keys(&earlier.meanings) || now.iter().any(differs) {
            let reason = "its values change their form after earlier operations were dropped";
            let help = "state their form with --keyed, --no-keyed or --written, or give --window 0";
            self.mistake = Some((reason.to_owned(), help));
        }
        let mut invocations = history.events().iter().filter(|it| it.kind == EventKind::Invoke);
        if !self.finished.is_empty()
            && let Some(event) =
                invocations.find(|it| self.finished.contains(&hash(it.key, history)))
        {
            let key = history.values().show(event.key);
            let reason = format!("key {key} is used again after --keys-finish has dropped it");
            self.mistake = Some((reason, "leave that flag out, or give a larger --window"));
        }
    }

    /// Assumptions under which operations were dropped; `None` if none were.
    pub(super) const fn earlier(&self) -> Option<&Earlier> {
        self.earlier.as_ref()
    }

    /// Adds the dropped operations to the result for those that remained.
    ///
    /// # Errors
    /// If the file contradicts an assumption under which operations were dropped.
    pub(super) fn conclude(
        mut self,
        subject: &mut Subject,
        found: &mut [Finding],
    ) -> Result<(), Failure> {
        self.check_assumptions(subject, &subject.guesses);
        if let Some((reason, help)) = self.mistake {
            let message = format!("{}: {reason}", subject.trial.run_id);
            return Err(Failure::new(Status::History, message, help));
        }
        subject.losses.cut = self.cut.or(subject.losses.cut);
        let Some(earlier) = self.earlier else { return Ok(()) };
        subject.had_successes = earlier.has_successes;
        let count = with_thousands(subject.dropped);
        subject.notes.push(format!(
            "{count} operations were legal and were dropped while the file was read, so tables and \
             counterexamples lack them, and a value from nowhere may be one that was overwritten \
             long before; --window 0 keeps all"
        ));
        for finding in found {
            finding.cost.operations += subject.dropped;
            if finding.verdict == Verdict::Valid {
                finding.summary += &format!(", and {count} operations before them");
            }
        }
        Ok(())
    }
}

fn meanings(guesses: &[Guess]) -> impl Iterator<Item = (Topic, String)> {
    let about_values = guesses.iter().filter(|it| matches!(it.about, Topic::Keys | Topic::Written));
    about_values.map(|guess| (guess.about, guess.flag.clone()))
}

fn hash(key: ValueId, history: &History) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(history.value(key))
}
