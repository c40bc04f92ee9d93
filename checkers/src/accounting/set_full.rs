//! The checker `set-full`: follows every element of a set through all reads.

use tribunal_history::anomalies::{LOST_ELEMENT, STALE_READ, UNEXPECTED_ELEMENT};
use tribunal_history::properties::SET_FULL;
use tribunal_history::{Call, Finding, Function, Record, Verdict};

use super::element::{Element, NONE};
use super::index::Index;
use super::key_calls::{KeyCalls, is_fail, is_ok};
use super::key_result::{Figures, KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check, check_from};
use super::listed::listed;
use super::proof::Proof;
use super::quantiles::quantiles;
use super::replay::set::Contents;
use super::set::FAILED_ADDS;
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checks every element of a grow-only set that is read often.
///
/// Operations: `add` of an element, `read` of the list of all. An element is *known* after the
/// first completion of an `ok` `add` of it, or of a read that contains it. Then it is
///
/// - *lost* if a read invoked after that event lacks it, and no read that ended after the last such
///   read was invoked contains it;
/// - *stable* if a read contains it and it is not lost; *stale* if, in addition, a read invoked
///   after it was known lacks it;
/// - *never read* otherwise.
///
/// If the last reads overlap, one of them must contain all elements that were known when the last
/// one began. Otherwise an element is lost, whichever read took effect last.
///
/// An element in a read is *unexpected* if every `add` of it failed or was invoked after the read
/// ended, and *duplicated* if one read contains it more than once. Lost, unexpected and duplicated
/// elements are violations; stale ones only with [`SetFull::linearizable`]. The verdict is unknown
/// without a violation and without a stable element.
///
/// O(operations + elements in all reads); memory proportional to the same.
/// Source: Jepsen's `checker/set-full`; the differences are in `docs/checkers/accounting.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct SetFull {
    linearizable: bool,
}

impl SetFull {
    /// Checker for an eventually consistent set: a read may lack a known element if a later read
    /// contains it.
    pub const fn new() -> SetFull {
        SetFull { linearizable: false }
    }

    /// Checker for a linearizable set: every read that is invoked after an element is known must
    /// contain the element.
    pub const fn linearizable() -> SetFull {
        SetFull { linearizable: true }
    }
}

impl Checker for SetFull {
    fn name(&self) -> &'static str {
        SetFull::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![LOST_ELEMENT, UNEXPECTED_ELEMENT, "duplicate element", STALE_READ]
    }
}

impl Begins for SetFull {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

impl Account for SetFull {
    const NAME: &'static str = SET_FULL;
    const OBJECT: &'static str = "the set";
    const FAILED: Failed = FAILED_ADDS;

    fn claim(&self) -> &'static str {
        if self.linearizable {
            "every read contains all elements known before it, and none unexpected"
        } else {
            "no acknowledged element was lost, and no element was unexpected or duplicated"
        }
    }

    fn not_judged(&self) -> Vec<&'static str> {
        match self.linearizable {
            true => vec!["whether concurrent reads agree on the order of adds"],
            false => vec!["stale reads, which set-full-linearizable judges"],
        }
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let mut lifetimes = Lifetimes::new(key_calls)?;
        lifetimes.enter_reads()?;
        let result = lifetimes.key_result(self.linearizable);
        if result.verdict == Verdict::Valid {
            lifetimes.contents.replay(key_calls.calls, key_calls.values(), self.linearizable)?;
        }
        Ok(result)
    }
}

/// All elements, and all reads that ended `ok`, in order of invocation.
struct Lifetimes<'a> {
    key_calls: KeyCalls<'a>,
    index: Index,
    elements: Vec<Element>,
    reads: Vec<u32>,
    contents: Contents,
}

impl<'a> Lifetimes<'a> {
    fn new(key_calls: KeyCalls<'a>) -> Result<Lifetimes<'a>, UnknownReason> {
        let (index, elements) = (Index::new(key_calls.budget.bytes), Vec::new());
        let contents = Contents { of_adds: Vec::new(), of_reads: Vec::new() };
        let mut lifetimes = Lifetimes { key_calls, index, elements, reads: Vec::new(), contents };
        for (position, call) in key_calls.calls.iter().enumerate() {
            match call.function {
                Function::Add if call.argument.is_nil() => {
                    return Err(key_calls.bad_argument(call, "an element").into());
                }
                Function::Add => lifetimes.add(position, call)?,
                Function::Read if is_ok(call) => lifetimes.reads.push(position as u32),
                Function::Read => {}
                _ => return Err(key_calls.unsupported(call, "set").into()),
            }
        }
        Ok(lifetimes)
    }

    fn element(&mut self, id: tribunal_history::ValueId) -> Result<&mut Element, UnknownReason> {
        let number = self.index.number(id)?;
        if number == self.elements.len() {
            self.elements.push(Element::UNSEEN);
        }
        Ok(&mut self.elements[number])
    }

    fn add(&mut self, position: usize, call: &Call) -> Result<(), UnknownReason> {
        let element = self.element(call.argument)?;
        if is_fail(call) {
            element.failed = element.failed.min(position as u32);
        } else if element.attempt == NONE {
            (element.attempt, element.attempted) = (position as u32, call.invoked);
        }
        if is_ok(call) {
            element.enter_add(position as u32, call.completed);
            let source = element.attempt;
            self.contents.of_adds.push(source);
        }
        Ok(())
    }

    /// Records the elements in all reads, from the last read to the first as [`Element`] requires.
    ///
    /// Each element counts the reads that show it without interruption. Where this count stops,
    /// there is the last read that lacks the element. So a read costs time only for the elements
    /// that it shows.
    fn enter_reads(&mut self) -> Result<(), UnknownReason> {
        let (key_calls, count) = (self.key_calls, self.reads.len() as u32);
        let list = |at: u32| key_calls.elements(&key_calls.calls[at as usize]);
        let mut end = 0;
        for position in &self.reads {
            end += list(*position)?.len();
        }
        if (end * size_of::<u32>()) as u64 > key_calls.budget.bytes {
            return Err(UnknownReason::Bytes(key_calls.budget.bytes));
        }
        let mut sources = vec![0; end];
        for rank in (0..count).rev() {
            if (self.key_calls.budget.stop)() {
                return Err(UnknownReason::Stopped);
            }
            let position = self.reads[rank as usize];
            let call = &self.key_calls.calls[position as usize];
            let shown = list(position)?;
            end -= shown.len();
            for (id, source) in shown.iter().zip(&mut sources[end..]) {
                let element = self.element(*id)?;
                element.enter_read(rank, count, position, call);
                *source = element.attempt;
            }
        }
        self.contents.of_reads = sources;
        Ok(())
    }

    /// Last invoked read that lacks the element.
    fn last_absent(&self, element: &Element) -> Option<usize> {
        let rank = (self.reads.len() as u32).checked_sub(element.run + 1)?;
        Some(self.reads[rank as usize] as usize)
    }

    /// Last invoked read that lacks the element, if the element was known before that read began.
    fn missed(&self, element: &Element) -> Option<usize> {
        let absent = self.last_absent(element)?;
        let counts = element.attempt != NONE && element.unexpected == NONE;
        (counts && element.known < self.key_calls.calls[absent].invoked).then_some(absent)
    }

    fn is_lost(&self, element: &Element) -> bool {
        self.missed(element).is_some_and(|absent| {
            !element.is_shown() || element.shown_until < self.key_calls.calls[absent].invoked
        })
    }

    fn is_stable(&self, element: &Element) -> bool {
        let counts = element.attempt != NONE && element.unexpected == NONE;
        counts && element.is_shown() && !self.is_lost(element)
    }

    fn is_stale(&self, element: &Element) -> bool {
        self.is_stable(element) && self.missed(element).is_some()
    }

    fn count(&self, is: impl Fn(&Element) -> bool) -> u64 {
        self.elements.iter().filter(|element| is(element)).count() as u64
    }

    fn names(&self, is: impl Fn(&Element) -> bool) -> impl Iterator<Item = String> {
        let which = self.elements.iter().enumerate().filter(move |(_, element)| is(element));
        which.map(|(number, _)| self.key_calls.show(self.index.id(number)))
    }

    fn figures(&self) -> Figures {
        let attempts = self.count(|element| element.attempt != NONE);
        let stable = self.count(|element| self.is_stable(element));
        let lost = self.count(|element| self.is_lost(element));
        let unexpected = self.count(Element::is_unexpected);
        let strange = self.count(|one| one.is_unexpected() && one.attempt != NONE);
        vec![
            ("attempted", attempts),
            ("acknowledged", self.count(|element| element.acknowledged)),
            ("stable", stable),
            ("stale", self.count(|element| self.is_stale(element))),
            ("never read", attempts.saturating_sub(stable + lost + strange)),
            ("lost", lost),
            ("unexpected", unexpected),
            ("duplicated", self.count(Element::is_duplicated)),
        ]
    }

    /// Whether the history marks final reads of the key, and none of them succeeded.
    fn lacks_final_read(&self) -> bool {
        let KeyCalls { calls, history, .. } = self.key_calls;
        let Some(last) = self.reads.last().map(|at| &calls[*at as usize]) else { return false };
        !history.is_marked_final(last.invoked)
            && history.first_final_mark(last.key).is_some_and(|at| at > last.invoked)
    }

    fn key_result(&self, linearizable: bool) -> KeyResult {
        let figures = self.figures();
        let first = |is: &dyn Fn(&Element) -> bool| self.elements.iter().position(is);
        let lost = first(&|element| self.is_lost(element));
        let result = if let Some(number) = lost.filter(|_| !self.lacks_final_read()) {
            KeyResult::invalid(self.lost_violation(number), figures)
        } else if let Some(number) = first(&Element::is_unexpected) {
            KeyResult::invalid(self.unexpected_violation(number), figures)
        } else if let Some(number) = first(&Element::is_duplicated) {
            KeyResult::invalid(self.duplicated_violation(number), figures)
        } else if let Some(number) =
            first(&|element| self.is_stale(element)).or(lost).filter(|_| linearizable)
        {
            KeyResult::invalid(self.stale_violation(number), figures)
        } else if lost.is_some() {
            KeyResult::unknown("no final read succeeded, so a missing element may be late", figures)
        } else if let Some(violation) = self.split_ending() {
            KeyResult::invalid(violation, figures)
        } else if first(&|element| self.is_stable(element)).is_none() {
            KeyResult::unknown("no read shows any element to be stable", figures)
        } else {
            KeyResult::valid(figures)
        };
        let calls = ((self.reads.len() + self.contents.of_reads.len()) * size_of::<u32>()) as u64;
        let unread = self.count(|one| one.acknowledged && !one.is_shown() && !self.is_lost(one));
        let result = result.with(self.lines(), self.index.bytes() + calls);
        result.without(unread, "acknowledged and never read element")
    }

    fn lines(&self) -> Vec<String> {
        let stale = |element: &Element| self.is_stale(element);
        let lost = |element: &Element| self.is_lost(element);
        let mut worst: Vec<(u64, usize)> = Vec::new();
        let is_timed = self.key_calls.history.clock().is_time();
        let (mut until_stable, mut until_lost) = (Vec::new(), Vec::new());
        for (number, element) in self.elements.iter().enumerate() {
            if self.is_stable(element) {
                let latency = self.stable_latency(element);
                until_stable.push(latency);
                if self.is_stale(element) {
                    worst.push((latency, number));
                }
            } else if self.is_lost(element) {
                until_lost.push(self.lost_latency(element));
            }
        }
        worst.sort_unstable();
        worst.reverse();
        let worst = worst.iter().map(|(latency, number)| {
            let name = self.key_calls.show(self.index.id(*number));
            match is_timed {
                true => format!("{name} after {} ms", latency / 1_000_000),
                false => name,
            }
        });
        if !is_timed {
            (until_stable, until_lost) = (Vec::new(), Vec::new());
        }
        [
            quantiles("time until stable", until_stable),
            quantiles("time until lost", until_lost),
            listed("lost", self.names(lost), self.count(lost)),
            listed("stale, the worst first", worst, self.count(stale)),
            listed(
                "unexpected",
                self.names(Element::is_unexpected),
                self.count(Element::is_unexpected),
            ),
            listed(
                "duplicated",
                self.names(Element::is_duplicated),
                self.count(Element::is_duplicated),
            ),
        ]
        .into_iter()
        .flatten()
        .collect()
    }

    /// Nanoseconds from the time the element was known to the last read that lacks it; 0 if no read
    /// after that time lacks it.
    fn stable_latency(&self, element: &Element) -> u64 {
        let Some(absent) = self.missed(element) else { return 0 };
        let known =
            self.key_calls.calls[element.known_by as usize].completed_at.unwrap_or_default();
        self.key_calls.calls[absent].invoked_at.0.saturating_add(1).saturating_sub(known.0)
    }

    /// Nanoseconds from the time the element was known to the last read that contains it; 0 if no
    /// read contains it.
    fn lost_latency(&self, element: &Element) -> u64 {
        let known =
            self.key_calls.calls[element.known_by as usize].completed_at.unwrap_or_default();
        match element.is_shown() {
            false => 0,
            true => self.key_calls.calls[element.last_present as usize]
                .invoked_at
                .0
                .saturating_add(1)
                .saturating_sub(known.0),
        }
    }
}

impl Lifetimes<'_> {
    fn violation(
        &self,
        (number, at): (usize, usize),
        anomaly: &'static str,
        headline: String,
        (proof, reason, argument): (Proof<'_>, String, Vec<String>),
    ) -> KeyViolation {
        KeyViolation {
            anomaly,
            subject: format!("element {}", self.key_calls.show(self.index.id(number))),
            headline,
            at: self.key_calls.calls[at].completed_at,
            witness: proof.witness(reason, argument),
        }
    }

    fn lost_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let absent = self.last_absent(element).unwrap_or_default();
        let known = element.known_by as usize;
        let shown = element.is_shown().then_some(element.last_present as usize);
        let attempt = element.attempt as usize;
        let proof = Proof::new(
            self.key_calls,
            absent,
            [Some(known), shown, Some(attempt)].into_iter().flatten(),
        )
        .about(self.index.id(number));
        let (a, z) = (proof.name(known), proof.name(absent));
        let mut argument =
            vec![format!("{a} had ended before {z} began, and from then on {name} was there")];
        argument.push(match shown {
            Some(shown) if shown != known => format!(
                "{} is the last read that shows {name}, and had ended before {z} began",
                proof.name(shown)
            ),
            Some(_) => format!("no later read shows {name}"),
            None => format!("no read shows {name}"),
        });
        argument.push(format!("{z} lacks {name}, nothing is ever removed"));
        let count = plural(self.count(|one| self.is_lost(one)), "element");
        let time = self.key_calls.history.clock().instant(self.key_calls.calls[absent].invoked_at);
        let headline =
            format!("lost {count}: {name} was known, and missing in the read of {time} and later");
        let proof = (proof, format!("it lacks {name}"), argument);
        self.violation((number, absent), LOST_ELEMENT, headline, proof)
    }

    /// Violation if each read that can have been the last lacks a known element. No read may
    /// contain an element twice.
    fn split_ending(&self) -> Option<KeyViolation> {
        let calls = self.key_calls.calls;
        let last = *self.reads.last()? as usize;
        let is_due = |element: &Element| element.known < calls[last].invoked;
        let number = self.elements.iter().position(|it| is_due(it) && it.run == 0)?;
        let due = self.count(is_due);
        let is_whole = |read: &usize| {
            let shown = self.key_calls.elements(&calls[*read]).unwrap_or_default();
            let numbers = shown.iter().filter_map(|id| self.index.find(*id));
            numbers.filter(|number| is_due(&self.elements[*number])).count() as u64 == due
        };
        let reads = self.reads.iter().map(|read| *read as usize);
        let ending: Vec<usize> =
            reads.filter(|read| calls[*read].completed > calls[last].invoked).collect();
        if ending.iter().any(is_whole) {
            return None;
        }
        let (name, known) =
            (self.key_calls.show(self.index.id(number)), self.elements[number].known_by);
        let proof = Proof::new(self.key_calls, last, std::iter::once(known as usize).chain(ending))
            .about(self.index.id(number));
        let (a, z) = (proof.name(known as usize), proof.name(last));
        let argument = vec![
            format!("{a} had ended before {z} began, and from then on {name} was there"),
            format!("{z} lacks {name}, and each read that overlaps it lacks a known element too"),
            "one of these reads took effect last, and nothing is ever removed".to_owned(),
        ];
        let headline = format!("lost an element: each of the last reads lacks one, such as {name}");
        let proof = (proof, format!("it lacks {name}"), argument);
        Some(self.violation((number, last), LOST_ELEMENT, headline, proof))
    }

    fn unexpected_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let reader = element.unexpected as usize;
        let add = [element.attempt, element.failed].into_iter().find(|add| *add != NONE);
        let add = add.map(|add| add as usize);
        let proof = Proof::new(self.key_calls, reader, add).about(self.index.id(number));
        let z = proof.name(reader);
        let mut argument = vec![format!("{z} shows {name}")];
        if let Some(add) = add {
            let failed = is_fail(&self.key_calls.calls[add]);
            let why =
                if failed { "failed".to_owned() } else { format!("began after {z} had ended") };
            argument.push(format!("{} adds {name}, but {why}", proof.name(add)));
        }
        argument.push(format!("no operation can have added {name} before {z} ended"));
        let count = plural(self.count(Element::is_unexpected), "unexpected element");
        let headline = format!("shows {count}: {name} was read, and no operation had added it");
        let proof = (proof, format!("no operation had added {name}"), argument);
        self.violation((number, reader), UNEXPECTED_ELEMENT, headline, proof)
    }

    fn duplicated_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let reader = element.duplicated as usize;
        let proof = Proof::new(self.key_calls, reader, [element.attempt as usize])
            .about(self.index.id(number));
        let argument = vec![
            "a set holds an element once".to_owned(),
            format!("{} shows {name} more than once", proof.name(reader)),
        ];
        let count = plural(self.count(Element::is_duplicated), "duplicated element");
        let headline = format!("shows {count}: one read holds {name} more than once");
        let proof = (proof, format!("it holds {name} more than once"), argument);
        self.violation((number, reader), "duplicate element", headline, proof)
    }

    fn stale_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let absent = self.last_absent(element).unwrap_or_default();
        let known = element.known_by as usize;
        let proof = Proof::new(self.key_calls, absent, [known, element.attempt as usize])
            .about(self.index.id(number));
        let (a, z) = (proof.name(known), proof.name(absent));
        let argument = vec![
            format!("{a} had ended before {z} began, and from then on {name} was there"),
            format!("{z} lacks {name}, nothing is ever removed"),
        ];
        let count = plural(self.count(|one| self.missed(one).is_some()), "element");
        let headline = format!("hid {count}: {name} was known, and a later read lacks it");
        let proof = (proof, format!("it lacks {name}"), argument);
        self.violation((number, absent), STALE_READ, headline, proof)
    }
}
