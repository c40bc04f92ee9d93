//! Checks a long file in parts while it is read, and drops the operations that no longer matter.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use tribunal_checkers::{Budget, Isolation, Named, superseded};
use tribunal_engine::success_gates;
use tribunal_history::collect::CollectVec;
use tribunal_history::reading::{AfterPart, Part, PartJudge, Written};
use tribunal_history::{
    Event, EventKind, Finding, History, Status, Value, ValueId, Verdict, with_thousands,
};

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
    /// Whether the model judges transactions, which are dropped only with their keys.
    has_transactions: bool,
    /// Number of events whose transactions were measured, and the memory that their check needs.
    measured: (usize, u64),
    /// Number of operations that remained after the last cut of transactions.
    remained: usize,
}

/// Changes to a part; see [`AfterPart::Continue`].
#[derive(Default)]
struct Marks {
    is_dropped: Vec<bool>,
    opened: Vec<u32>,
}

/// Operations of a model that can be dropped.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Droppable {
    /// Those on registers that are superseded, and those of finished keys.
    Registers,
    /// Those of finished keys.
    Keys,
    /// Transactions on finished lists.
    Lists,
}

impl PartJudge for Parts<'_> {
    fn first_length(&self) -> usize {
        match self.judge.window.operations {
            0 => usize::MAX,
            operations => usize::try_from(operations.saturating_mul(2)).unwrap_or(usize::MAX),
        }
    }

    fn judges_isolation(&self) -> bool {
        let has_levels = |named: &Named| matches!(named.name, "list-append" | "rw-register");
        self.judge.model.map_or(self.judge.flags.is_about_transactions(), has_levels)
    }

    fn judge(&mut self, part: Part<'_>) -> AfterPart {
        let marks = match self.has_transactions && !self.judge.window.keys_finish {
            true => self.check_size(part.history()).then(Marks::default),
            false => self.droppable(Subject::of_parsed(part.to_parsed(), "")),
        };
        if self.cut.is_some() || self.mistake.is_some() {
            return AfterPart::Stop;
        }
        let Some(Marks { is_dropped, opened }) = marks else {
            return AfterPart::Continue {
                is_dropped: Vec::new(),
                opened: Vec::new(),
                events: usize::MAX,
            };
        };
        // If much remains, the parts grow, so that all checks together take linear time.
        let dropped = 2 * is_dropped.iter().filter(|it| **it).count();
        let kept = part.history().len() - dropped;
        if dropped > 0 {
            self.measured = (0, 0);
        }
        let only_measures = self.has_transactions && !self.judge.window.keys_finish;
        let growth = if only_measures { kept / 4 } else { kept };
        let events = self.first_length().saturating_sub(kept).max(growth);
        AfterPart::Continue { is_dropped, opened, events }
    }
}

impl<'a> Parts<'a> {
    pub(super) fn new(judge: &'a Judge<'a>, budget: &'a Budget<'a>) -> Parts<'a> {
        Parts {
            judge,
            budget,
            earlier: None,
            finished: HashSet::new(),
            cut: None,
            mistake: None,
            has_transactions: judge.flags.is_about_transactions(),
            measured: (0, 0),
            remained: 0,
        }
    }

    /// Operations of this history that can be dropped; `None` if it needs all.
    fn droppable_of(&self, model: &Model, history: &History) -> Option<Droppable> {
        let has_keys = match model.checker.name() {
            _ if REGISTERS.contains(&model.named.name) => return Some(Droppable::Registers),
            _ if !self.judge.window.keys_finish => false,
            "isolation" if history.events().iter().all(|event| event.key.is_nil()) => {
                let begins_empty =
                    model.settings.initial.as_ref().is_none_or(|it| *it == Value::Nil);
                return (model.named.name == "list-append" && begins_empty)
                    .then_some(Droppable::Lists);
            }
            "isolation" => true,
            name => name == "linearizable" && model.named.name != "versioned-store",
        };
        has_keys.then_some(Droppable::Keys)
    }

    /// Marks the invocations to drop. `None` if no later part will have any either.
    fn droppable(&mut self, mut subject: Subject) -> Option<Marks> {
        let (judge, length) = (self.judge, subject.record.history.len());
        let is_whole = subject.losses.left_out == 0 && !subject.hints.has_only_completions;
        let reading = judge.interpret(&mut subject);
        let model = judge.model_after(&subject, self.earlier.as_ref(), reading.dialect).ok()?;
        let history = &subject.record.history;
        self.has_transactions = model.checker.name() == "isolation";
        let is_measured = self.has_transactions && self.check_size(history);
        let droppable =
            self.droppable_of(&model, history).filter(|_| is_whole && self.cut.is_none());
        let Some(droppable) = droppable else { return is_measured.then(Marks::default) };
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
        if worst(&found.into_iter().map(qualify).collect_vec()) == Verdict::Invalid {
            self.cut = Some(Cut::Violation);
        }
        let is_plain = guesses.iter().all(|guess| guess.alternatives.is_empty());
        if !is_legal || !fits || !is_plain || self.mistake.is_some() {
            return (fits && is_plain).then(Marks::default);
        }
        let Marks { is_dropped: is_marked, opened } = match droppable {
            Droppable::Lists => self.cut_lists(history),
            _ => {
                let is_dropped = self.marks(history, &model, droppable == Droppable::Registers);
                Marks { is_dropped, opened: Vec::new() }
            }
        };
        let has_ok = |is_read: bool| {
            let mut events = history.events().iter();
            events.any(|it| it.kind == EventKind::Ok && it.function.is_read() == is_read)
        };
        let has_successes = (has_ok(true) || self.has_transactions)
            && has_ok(false)
            && success_gates(history).is_empty();
        if is_marked.contains(&true) {
            let Model { named, note, .. } = model;
            let new = Earlier { named, note, meanings: Vec::new(), has_successes };
            let earlier = self.earlier.get_or_insert(new);
            earlier.has_successes |= has_successes;
            let new = meanings(&guesses).filter(|it| !earlier.meanings.contains(it)).collect_vec();
            earlier.meanings.extend(new);
        }
        // The lines of a part are the positions that its events had before it was interpreted.
        let (mut is_dropped, positions) = (vec![false; length], subject.lines?);
        for (position, is_marked) in positions.iter().zip(is_marked) {
            is_dropped[*position as usize] = is_marked;
        }
        Some(Marks {
            is_dropped,
            opened: opened.iter().map(|it| positions[*it as usize]).collect_vec(),
        })
    }

    /// Ends the reading as soon as the transactions are too many for the memory of the check.
    /// Returns false if they have keys, because each key is then judged apart.
    fn check_size(&mut self, history: &History) -> bool {
        let (values, events) = (history.values(), history.events());
        let has_key = |first: &Event| {
            let in_value = values.pair(first.value).is_some_and(|it| values.list(it.0).is_none());
            in_value || !first.key.is_nil()
        };
        if events.first().is_none_or(has_key) {
            return false;
        }
        let new = events.get(self.measured.0..).unwrap_or_default();
        self.measured = (events.len(), self.measured.1 + Isolation::least_bytes(new, values));
        if self.measured.1 > self.budget.bytes {
            self.cut = Some(Cut::Memory);
        }
        true
    }

    /// Marks the transactions of a legal history whose lists are finished.
    fn cut_lists(&mut self, history: &History) -> Marks {
        let cut = tribunal_checkers::Cut::of(history, history.len() as u32 / 2).unwrap_or_default();
        let count = cut.is_dropped.iter().filter(|it| **it).count();
        if count > 0 {
            self.finished.extend(cut.keys.iter().map(|key| hash(*key, history)));
            self.remained =
                history.events().iter().filter(|it| it.kind == EventKind::Invoke).count() - count;
        }
        Marks { is_dropped: cut.is_dropped, opened: cut.opened }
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
        let (history, now): (_, Vec<_>) =
            (&subject.record.history, meanings(guesses).collect_vec());
        let keys = |all: &[(Topic, String)]| all.iter().find(|it| it.0 == Topic::Keys).cloned();
        let differs = |(topic, flag): &(Topic, String)| {
            earlier.meanings.iter().any(|it| it.0 == *topic && it.1 != *flag)
        };
        if keys(&now) != keys(&earlier.meanings) || now.iter().any(differs) {
            let reason = "its values change their form after earlier operations were dropped";
            let help = "state their form with --keyed, --no-keyed or --written, or give --window 0";
            self.mistake = Some((reason.to_owned(), help));
        }
        let invocations = history.events().iter().filter(|it| it.kind == EventKind::Invoke);
        let values = history.values();
        let mut used = invocations.skip(self.remained).flat_map(|event| {
            // Transactions without a key of their own have those of their steps.
            let steps = values.list(event.value).filter(|_| self.remained > 0).unwrap_or_default();
            let of_steps = steps.iter().filter_map(|step| values.list(*step)?.get(1).copied());
            of_steps.chain((self.remained == 0).then_some(event.key))
        });
        if !self.finished.is_empty()
            && let Some(key) = used.find(|key| self.finished.contains(&hash(*key, history)))
        {
            let key = values.show(key);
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
