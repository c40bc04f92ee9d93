//! Words for a violation: a headline, and a witness with its argument.

mod cycles;
mod direct;

use tribunal_history::{Nanos, ValueId, Witness, WitnessRole};

use super::decide::Analysis;
use super::inference::{Fact, Rule};
use super::level::IsolationLevel;
use super::proof::Verifier;
use super::reads::INITIAL;
use super::transactions::{Datatype, Origin};
use super::violations::Violation;
use crate::excerpt::excerpt;
use crate::linearizability::witness::shown_call::{SHOWN_MAX, entry, introduction};
use crate::models::text::show;

/// Number of elements at the end of a list, and of steps of a transaction, that a text shows.
const ELEMENTS_MAX: usize = 6;
const STEPS_MAX: usize = 10;

/// Violation in words.
pub(super) struct Explanation {
    /// Text that names the anomaly, such as `write skew (G2-item) of 2 transactions`.
    pub headline: String,
    /// Keys involved.
    pub subject: String,
    /// Time at which the last transaction involved ended.
    pub at: Option<Nanos>,
    pub witness: Witness,
}

/// Parts of an explanation that depend on the kind of violation.
#[derive(Default)]
struct Argument {
    headline: String,
    /// Lines that describe a cycle for [`Witness::cycle`].
    cycle: Vec<String>,
    lines: Vec<String>,
    /// Transaction to mark, and the reason.
    culprit: (u32, String),
    /// Steps whose keys are the subject.
    steps: Vec<u32>,
}

/// Names the transactions of an argument and describes their steps.
struct Speaker<'a> {
    analysis: &'a Analysis<'a>,
    /// Transactions with a name, in order.
    shown: Vec<u32>,
    /// Transactions that the text has mentioned, in order of their first mention.
    mentioned: std::cell::RefCell<Vec<u32>>,
    /// Elements that the text has mentioned, each after its key.
    elements: std::cell::RefCell<Vec<(u32, ValueId)>>,
}

pub(super) fn explain(
    analysis: &Analysis<'_>,
    level: IsolationLevel,
    violation: &Violation<'_>,
) -> Explanation {
    let argue = |speaker: &Speaker<'_>| match violation {
        Violation::Direct(anomaly) => direct::argument(speaker, anomaly),
        Violation::Cycle(proof) => cycles::argument(speaker, &Verifier { analysis, level, proof }),
    };
    // Names follow the order of invocation, so a first pass collects the transactions.
    let mut speaker = Speaker::new(analysis);
    argue(&speaker);
    let at = match violation {
        Violation::Direct(_) => speaker.last_end(),
        Violation::Cycle(proof) => {
            speaker.last_end().max(cycles::last_end(&Verifier { analysis, level, proof }))
        }
    };
    speaker.shown = speaker.mentioned.take();
    let mentioned = speaker.shown.len();
    speaker.shown.truncate(SHOWN_MAX);
    speaker.shown.sort_unstable();
    let argument = argue(&speaker);
    let core = match violation {
        Violation::Cycle(proof) => proof.cycle.len().max(mentioned),
        Violation::Direct(_) => mentioned,
    };
    let (subject, witness) = (speaker.keys(&argument.steps), speaker.witness(&argument, core));
    Explanation { headline: argument.headline, subject, at, witness }
}

impl<'a> Speaker<'a> {
    fn new(analysis: &'a Analysis<'a>) -> Speaker<'a> {
        let (mentioned, elements) = (Vec::new().into(), Vec::new().into());
        Speaker { analysis, shown: Vec::new(), mentioned, elements }
    }

    /// Time at which the last of the mentioned transactions ended.
    fn last_end(&self) -> Option<Nanos> {
        let mentioned = self.mentioned.borrow();
        let calls = mentioned.iter().map(|txn| self.analysis.all.call(*txn));
        calls.map(|call| call.completed_at.unwrap_or(call.invoked_at)).max()
    }

    /// Name of a transaction.
    fn txn(&self, txn: u32) -> String {
        let mut mentioned = self.mentioned.borrow_mut();
        if !mentioned.contains(&txn) {
            mentioned.push(txn);
        }
        let event = self.analysis.all.call(txn).invoked;
        self.shown.binary_search(&txn).map_or_else(|_| format!("#{event}"), Witness::name)
    }

    /// Name of the transaction of a step.
    fn who(&self, step: u32) -> String {
        self.txn(self.analysis.all.txn(step))
    }

    fn show(&self, value: ValueId) -> String {
        // Lines of a cycle are divided at this character.
        show(value, self.analysis.all.values).replace('─', "-")
    }

    /// Text such as `key 3`.
    fn key(&self, step: u32) -> String {
        let all = &self.analysis.all;
        format!("key {}", self.show(all.keys[all.step(step).key as usize]))
    }

    /// Text such as `keys 3, 4`.
    fn keys(&self, steps: &[u32]) -> String {
        let all = &self.analysis.all;
        let mut keys: Vec<u32> = steps.iter().map(|step| all.step(*step).key).collect();
        keys.sort_unstable();
        keys.dedup();
        let mut names: Vec<_> =
            keys.iter().take(4).map(|it| self.show(all.keys[*it as usize])).collect();
        names.extend((keys.len() > 4).then(|| "…".to_owned()));
        format!("key{} {}", if keys.len() == 1 { "" } else { "s" }, names.join(", "))
    }

    /// Text of an element of the key of `step`. From now on, the lists of this key show it.
    fn element(&self, step: u32, value: ValueId) -> String {
        self.elements.borrow_mut().push((self.analysis.all.step(step).key, value));
        self.show(value)
    }

    /// Value of a step. Of a long list, only the mentioned elements, or else the end.
    fn value(&self, step: u32) -> String {
        let all = &self.analysis.all;
        if matches!(all.step(step).origin, Origin::Absence | Origin::Delete) {
            return "no row".to_owned();
        }
        if all.step(step).is_write || all.datatype == Datatype::Register {
            return self.show(all.step(step).value);
        }
        let list = all.list(step);
        let mut skipped = list.len().saturating_sub(ELEMENTS_MAX);
        let is_wanted =
            |at: usize| self.elements.borrow().contains(&(all.step(step).key, list[at]));
        if (0..skipped).any(is_wanted) {
            if let Some(text) = excerpt(list, &is_wanted, all.values) {
                return text.replace('─', "-");
            }
            skipped = list.len().saturating_sub(2 * ELEMENTS_MAX);
        }
        let elements: Vec<String> = list[skipped..].iter().map(|it| self.show(*it)).collect();
        format!("[{}{}]", if skipped > 0 { "… " } else { "" }, elements.join(" "))
    }

    /// Step as histories write it, such as `append 3 8`.
    fn step(&self, number: u32) -> String {
        let all = &self.analysis.all;
        let step = all.step(number);
        let key = self.show(all.keys[step.key as usize]);
        match (step.is_write, all.datatype) {
            _ if step.origin == Origin::Delete => format!("delete {key}"),
            (true, Datatype::List) => format!("append {key} {}", self.value(number)),
            (true, Datatype::Register) => format!("w {key} {}", self.value(number)),
            (false, _) if all.call(step.txn).result().is_none() => format!("r {key}"),
            (false, _) => format!("r {key} {}", self.value(number)),
        }
    }

    /// Text such as `A's append of 8`, or `the initial value`.
    fn version(&self, write: u32) -> String {
        match self.analysis.all.datatype {
            _ if write == INITIAL => "the initial value".to_owned(),
            _ if self.analysis.all.step(write).origin == Origin::Delete => {
                format!("{}'s delete", self.who(write))
            }
            Datatype::List => {
                let element = self.element(write, self.analysis.all.step(write).value);
                format!("{}'s append of {element}", self.who(write))
            }
            Datatype::Register => format!("{}'s write of {}", self.who(write), self.value(write)),
        }
    }

    /// Text such as `A's append of 8 to key 3`.
    fn write(&self, write: u32) -> String {
        let is_delete = write != INITIAL && self.analysis.all.step(write).origin == Origin::Delete;
        let to = if is_delete { "of" } else { "to" };
        format!("{} {to} {}", self.version(write), self.key(write))
    }

    /// Text such as `A read [1 2] from key 3`.
    fn read(&self, read: u32) -> String {
        if self.analysis.all.step(read).origin == Origin::Absence {
            return format!("{} did not find {}", self.who(read), self.key(read));
        }
        format!("{} read {} from {}", self.who(read), self.value(read), self.key(read))
    }

    /// Read that ended first among those whose lists begin with the first `length` elements of the
    /// list of `read`. It shows the same as a later one, closer to the cause. With `of_others`, a
    /// list counts without the last appends of its own transaction.
    fn first_read_like(&self, read: u32, length: usize, of_others: bool) -> u32 {
        let all = &self.analysis.all;
        let beginning = &all.list(read)[..length];
        let list = |read| if of_others { all.list_of_others(read) } else { all.list(read) };
        let reads =
            all.results_of(all.step(read).key).filter(|it| list(*it).starts_with(beginning));
        reads.min_by_key(|other| all.call(all.txn(*other)).completed).unwrap_or(read)
    }

    /// Reason why a fact holds.
    fn fact(&self, fact: &Fact) -> String {
        let saw = |step: u32| {
            let verb = if self.analysis.all.step(step).is_write { "wrote" } else { "read" };
            format!("{} {verb} {}", self.who(step), self.value(step))
        };
        let (first, second) = (saw(fact.steps.0), saw(fact.steps.1));
        match fact.rule {
            Rule::Reported => "the system reported this order".to_owned(),
            Rule::WritesFollowReads => format!("{first} before {second} (wfr-keys)"),
            Rule::Rereads => format!("{first} before {second}, and keys do not go back"),
            Rule::Sequential => format!("{first}, then its process: {second} (sequential-keys)"),
            Rule::Linearizable => format!("{first} and ended before {second} (linearizable-keys)"),
        }
    }

    fn label(&self, txn: u32) -> String {
        let all = &self.analysis.all;
        let mut texts: Vec<String> = if all.has_predicates {
            let call = all.call(txn);
            let steps = all.values.list(call.result().unwrap_or(call.argument)).unwrap_or_default();
            let parts = |step: &ValueId| {
                let parts = all.values.list(*step).unwrap_or_default().iter();
                parts.map(|it| self.show(*it).replace('"', "")).collect::<Vec<_>>().join(" ")
            };
            steps.iter().take(STEPS_MAX + 1).map(parts).collect::<Vec<_>>()
        } else {
            all.steps_of(txn).take(STEPS_MAX + 1).map(|it| self.step(it)).collect::<Vec<_>>()
        };
        texts.iter_mut().skip(STEPS_MAX).for_each(|text| *text = "…".to_owned());
        format!("txn {}", texts.join(", "))
    }

    fn witness(&self, argument: &Argument, core: usize) -> Witness {
        let all = &self.analysis.all;
        let clock = all.history.clock();
        let (culprit, reason) = &argument.culprit;
        let mut words = vec!["Let:".to_owned()];
        let mut operations = Vec::new();
        for &txn in &self.shown {
            let (call, label) = (all.call(txn), self.label(txn));
            words.push(introduction(&self.txn(txn), &label, "", call, clock));
            let role = if txn == *culprit { WitnessRole::Refused } else { WitnessRole::Waiting };
            operations.push(entry(call, label, role));
        }
        words.extend((!argument.cycle.is_empty()).then(|| Witness::CYCLE.to_owned()));
        words.extend(argument.cycle.iter().cloned());
        words.push("Then:".to_owned());
        for (number, line) in (1..).zip(&argument.lines) {
            let end = if number == argument.lines.len() { ": a contradiction" } else { ";" };
            words.push(format!("  {line}{end}"));
        }
        let place = self.shown.binary_search(culprit).unwrap_or_default();
        Witness {
            operations,
            core: core as u64,
            clock,
            order: Vec::new(),
            refused: vec![(place as u16, reason.clone())],
            initial: String::new(),
            shrunk_from: all.len().into(),
            words,
        }
    }
}
