//! Checks a long file in parts while it is read, and drops the operations that no longer matter.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use tribunal_checkers::{Budget, Isolation, Named, superseded};
use tribunal_engine::Successes;
use tribunal_history::properties::{ISOLATION, LINEARIZABLE};
use tribunal_history::reading::{AfterPart, Part, PartJudge, Written};
use tribunal_history::{
    Event, EventKind, Finding, History, Status, Value, ValueId, Verdict, with_thousands,
};

use super::dialect::Dialect;
use super::doubts::Cut;
use super::guess::worst;
use super::judge::{Judge, Model};
use super::missing_end::MissingEnd;
use super::subject::Subject;
use super::values::Shown;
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
    pub shown: Shown,
    successes: Successes,
}

/// Way in which a file contradicts the assumptions under which operations were dropped.
enum Mistake {
    /// A late operation gives the values another meaning, or the file another model.
    LateForm,
    /// This key was dropped as finished.
    KeyReturns(String),
}

/// Judge of the parts of one file.
pub(super) struct Parts<'a> {
    judge: &'a Judge<'a>,
    budget: &'a Budget<'a>,
    /// [`Window::operations`] for this reading.
    operations: u64,
    earlier: Option<Earlier>,
    /// Hashes of the keys that were dropped as a whole.
    finished: HashSet<u64>,
    /// Reason why the reading ended early.
    cut: Option<Cut>,
    /// Reason why the operations that remain must not be judged.
    mistake: Option<Mistake>,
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
        match self.operations {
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
    pub(super) fn new(judge: &'a Judge<'a>, budget: &'a Budget<'a>, operations: u64) -> Parts<'a> {
        Parts {
            judge,
            budget,
            operations,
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
            ISOLATION if history.events().iter().all(|event| event.key.is_nil()) => {
                let begins_empty =
                    model.settings.initial.as_ref().is_none_or(|it| *it == Value::Nil);
                return (model.named.name == "list-append" && begins_empty)
                    .then_some(Droppable::Lists);
            }
            ISOLATION => true,
            name => name == LINEARIZABLE && model.named.name != "versioned-store",
        };
        has_keys.then_some(Droppable::Keys)
    }

    /// Marks the invocations to drop. `None` if no later part will have any either.
    fn droppable(&mut self, mut subject: Subject) -> Option<Marks> {
        let (judge, length) = (self.judge, subject.record.history.len());
        let is_whole = subject.losses.left_out == 0 && !subject.hints.has_only_completions;
        subject.shown = self.earlier.as_ref().map(|it| it.shown).unwrap_or_default();
        let reading = judge.interpret(&mut subject);
        let may_have_keys = reading.may_have_keys();
        let model = judge.model_after(&subject, self.earlier.as_ref(), reading.dialect).ok()?;
        let history = &subject.record.history;
        self.has_transactions = model.checker.name() == ISOLATION;
        let is_measured = self.has_transactions && self.check_size(history);
        let droppable =
            self.droppable_of(&model, history).filter(|_| is_whole && self.cut.is_none());
        let Some(droppable) = droppable else { return is_measured.then(Marks::default) };
        let found = model.checker.check(&subject.record, self.budget);
        let is_legal = worst(&found) == Verdict::Valid;
        let fits = found.iter().all(|finding| finding.misfit.is_none());
        let (found, guesses) =
            judge.weigh((&subject, &subject.record), (reading, &model), found, self.budget);
        self.check_assumptions(&subject, fits);
        // If an answer can tell what was written, a read may show it before the write has ended.
        let are_acknowledgements = judge.written == Some(Written::Argument)
            || subject.shown.written == Some(Written::Argument);
        if subject.hints.has_other_answers && !are_acknowledgements {
            return None;
        }
        // The reading goes on if the rest of the file may explain the violation.
        subject.losses.cut = Some(Cut::Violation);
        subject.losses.end = MissingEnd::of(history, judge.flags.hides_future());
        let qualify = |it| subject.losses.qualify(it, model.named.name);
        if worst(&found.into_iter().map(qualify).collect::<Vec<_>>()) == Verdict::Invalid {
            self.cut = Some(Cut::Violation);
        }
        let is_plain = guesses.iter().all(|guess| guess.alternatives.is_empty());
        if !is_legal || !fits || !is_plain || self.mistake.is_some() {
            // A later operation may still show whether the values contain keys.
            return (fits && (is_plain || may_have_keys)).then(Marks::default);
        }
        let Marks { is_dropped: is_marked, opened } = match droppable {
            Droppable::Lists => self.cut_lists(history),
            _ => {
                let is_dropped = self.marks(history, &model, droppable == Droppable::Registers);
                Marks { is_dropped, opened: Vec::new() }
            }
        };
        if is_marked.contains(&true) {
            let Model { named, note, .. } = model;
            let mut successes = self.earlier.as_ref().map(|it| it.successes).unwrap_or_default();
            successes.add(history, &|position| is_marked.get(position) == Some(&true));
            self.earlier = Some(Earlier { named, note, shown: subject.shown, successes });
        }
        // The lines of a part are the positions that its events had before it was interpreted.
        let (mut is_dropped, positions) = (vec![false; length], subject.lines?);
        for (position, is_marked) in positions.iter().zip(is_marked) {
            is_dropped[*position as usize] = is_marked;
        }
        Some(Marks {
            is_dropped,
            opened: opened.iter().map(|it| positions[*it as usize]).collect(),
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
        let recent = last_success(history).min(history.len() / 2) as u32;
        let cut = tribunal_checkers::Cut::of(history, recent).unwrap_or_default();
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
        let kept = last_success(history);
        // An empty rest would look like a file without operations.
        let last = history.events().iter().rposition(|it| it.kind == EventKind::Invoke);
        if let Some(last) = last.filter(|_| kept == usize::MAX) {
            is_marked[last] = false;
        }
        if !self.judge.window.keys_finish {
            return is_marked;
        }
        let events = history.events();
        let mut is_in_use: HashMap<ValueId, bool> = HashMap::new();
        for (position, event) in events.iter().enumerate() {
            let is_open = history.outstanding(event.process) == Some(position as u32);
            *is_in_use.entry(event.key).or_default() |=
                is_open || position >= length / 2 || position == kept;
        }
        for (event, is_marked) in events.iter().zip(&mut is_marked) {
            *is_marked |= event.kind == EventKind::Invoke && !is_in_use[&event.key];
        }
        let finished = is_in_use.into_iter().filter(|(_, is_in_use)| !is_in_use);
        self.finished.extend(finished.map(|(key, _)| hash(key, history)));
        is_marked
    }

    /// Records it if these operations contradict an assumption under which others were dropped.
    /// `fits` tells whether the model took them all.
    pub(super) fn check_assumptions(&mut self, subject: &Subject, fits: bool) {
        let Some(earlier) = &self.earlier else { return };
        let history = &subject.record.history;
        let infers_other = || {
            let model = self.judge.model_of((subject, history), None, Dialect::default());
            model.is_ok_and(|model| model.named.name != earlier.named.name)
        };
        if !subject.shown.agrees_with(earlier.shown)
            || !fits && earlier.note.is_some() && infers_other()
        {
            self.mistake = Some(Mistake::LateForm);
            return;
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
            self.mistake = Some(Mistake::KeyReturns(values.show(key)));
        }
    }

    /// Whether the reading ended before the end of the file.
    pub(super) const fn has_stopped_early(&self) -> bool {
        self.cut.is_some()
    }

    /// Whether only a reading that drops nothing can judge the file.
    pub(super) const fn needs_whole_file(&self) -> bool {
        matches!(self.mistake, Some(Mistake::LateForm))
    }

    /// Error if the file contradicts an assumption under which operations were dropped.
    pub(super) fn refusal(&self, name: &str) -> Option<Failure> {
        let (reason, help) = match self.mistake.as_ref()? {
            Mistake::LateForm => (
                "its operations change their form after earlier ones were dropped".to_owned(),
                "state it with --model, --keyed, --no-keyed or --written, or give --window 0",
            ),
            Mistake::KeyReturns(key) => (
                format!("key {key} is used again after --keys-finish has dropped it"),
                "leave that flag out, or give a larger --window",
            ),
        };
        Some(Failure::new(Status::History, format!("{name}: {reason}"), help))
    }

    /// Assumptions under which operations were dropped; `None` if none were.
    pub(super) const fn earlier(&self) -> Option<&Earlier> {
        self.earlier.as_ref()
    }

    /// Adds the dropped operations to the result for those that remained.
    pub(super) fn conclude(self, subject: &mut Subject, found: &mut [Finding]) {
        subject.losses.cut = self.cut.or(subject.losses.cut);
        let Some(earlier) = self.earlier else { return };
        subject.successes = earlier.successes;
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
    }
}

/// Position of the invocation that ended `ok` last; `usize::MAX` if none did. Its keys stay,
/// because a checker needs a success to call the rest valid.
fn last_success(history: &History) -> usize {
    let events = history.events();
    let end = events.iter().rposition(|event| event.kind == EventKind::Ok);
    let invoked =
        |end: usize| events[..end].iter().rposition(|it| it.process == events[end].process);
    end.and_then(invoked).unwrap_or(usize::MAX)
}

fn hash(key: ValueId, history: &History) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(history.value(key))
}
