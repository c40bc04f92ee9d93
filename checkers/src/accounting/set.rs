//! The checker `set`: the last read contains every acknowledged element.

use tribunal_history::anomalies::{COPIES_DIFFER_IN_THE_END, LOST_ELEMENT, UNEXPECTED_ELEMENT};
use tribunal_history::properties::SET;
use tribunal_history::{Call, Finding, Function, Record, Values, Verdict};

use super::final_reads::{Ending, FinalReads};
use super::index::Index;
use super::key_calls::{KeyCalls, is_fail, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check_from};
use super::listed::listed;
use super::proof::Proof;
use super::replay::set::FinalContents;
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checks that the last read contains every acknowledged element, and only elements that were
/// added.
///
/// Operations: `add` of an element, `read` of the list of all. The last read is the one invoked
/// last among those that ended `ok`; in a history that marks final reads, each of these is judged.
/// An element is *lost* if an `add` of it ended `ok` before that read was invoked, but the read
/// lacks it; *unexpected* if the read contains it, but every `add` of it failed or was invoked
/// after the read ended; *recovered* if the read contains it, but no `add` of it ended `ok` before
/// the read was invoked. Like earlier reads, `contains` is not checked.
///
/// The verdict is unknown without a read that ended `ok`, or if an element was acknowledged after
/// the last read began and no read shows it from then on.
///
/// O(operations + elements read); memory proportional to operations and distinct elements.
/// Source: Jepsen's `checker/set`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Set;

/// Anomalies of a final read.
pub(super) const ANOMALIES: [&str; 2] = [LOST_ELEMENT, UNEXPECTED_ELEMENT];

/// Failed adds explain unexpected elements.
pub(super) const FAILED_ADDS: Failed = Failed::Quoted(adds_an_element);

fn adds_an_element(call: &Call, _: &Values) -> bool {
    call.function == Function::Add && !call.argument.is_nil()
}

const NONE: u32 = u32::MAX;

/// State of an element. Calls are indices into `KeyCalls::calls`.
#[derive(Clone, Copy)]
struct Element {
    /// First add that did not fail and was invoked before the read ended.
    attempt: u32,
    /// First add that ended `ok` before the read was invoked.
    acknowledged: u32,
    /// First add that failed, or that was invoked after the read ended.
    failed: u32,
    /// Whether an add ended `ok` after the read was invoked.
    is_late: bool,
    /// Whether the judged read shows the element.
    read: bool,
    /// A read that shows the element, and the place in its list.
    sighting: (u32, u32),
    /// Final read of another copy that shows the element, although the judged read lacks it.
    elsewhere: u32,
}

/// Meaning of an acknowledged element that only some final reads lack.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PartlyMissing {
    Lost,
    CopiesDiffer,
}

const UNSEEN: Element = Element {
    attempt: NONE,
    acknowledged: NONE,
    failed: NONE,
    is_late: false,
    read: false,
    sighting: (NONE, NONE),
    elsewhere: NONE,
};

impl Checker for Set {
    fn name(&self) -> &'static str {
        LastRead::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        ANOMALIES.to_vec()
    }
}

impl Begins for Set {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let marks = record.history.has_final_marks();
        let marks = marks.then(|| Ending::new(record, start, FinalReads::Last));
        check_from(&LastRead { marks }, record, start, budget)
    }
}

/// [`Set`] for one record.
struct LastRead<'a> {
    /// `None` unless the history marks its final reads.
    marks: Option<Ending<'a>>,
}

impl Account for LastRead<'_> {
    const NAME: &'static str = SET;
    const OBJECT: &'static str = "the set";
    const FAILED: Failed = FAILED_ADDS;

    fn claim(&self) -> &'static str {
        "the last read holds every acknowledged element and nothing unexpected"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let mut reads = reads(key_calls)?;
        let count = reads.len();
        if count == 0 {
            return Ok(KeyResult::unknown("it was never read", Vec::new()));
        }
        let result = if let Some(marks) = &self.marks {
            reads.retain(|read| marks.admits(&key_calls.calls[*read]));
            judge_reads(key_calls, &reads, "a final read", PartlyMissing::Lost)?
        } else {
            reads.drain(..count - 1);
            judge_reads(key_calls, &reads, "the last read", PartlyMissing::Lost)?
        };
        Ok(result.without((count - reads.len()) as u64, "earlier read"))
    }
}

/// The first of the worst results of these final reads. `which` is their name in reports, such as
/// `the last read`.
pub(super) fn judge_reads(
    key_calls: KeyCalls<'_>,
    reads: &[usize],
    which: &'static str,
    partly_missing: PartlyMissing,
) -> Result<KeyResult, UnknownReason> {
    let mut worst: Option<KeyResult> = None;
    for read in reads {
        if (key_calls.budget.stop)() {
            return Err(UnknownReason::Stopped);
        }
        let mut table = ElementTable::new(key_calls, (*read, which))?;
        let sources = table.enter_read()?;
        table.find_late_elements()?;
        if partly_missing == PartlyMissing::CopiesDiffer {
            table.find_elsewhere(reads)?;
        }
        let result = table.key_result();
        match result.verdict {
            Verdict::Invalid => return Ok(result),
            Verdict::Unknown => {}
            Verdict::Valid => {
                table.evidence(sources).replay(key_calls.calls, key_calls.values())?
            }
        }
        if worst.as_ref().is_none_or(|worst| worst.verdict < result.verdict) {
            worst = Some(result);
        }
    }
    let is_test = |call: &&Call| call.function == Function::Contains && is_ok(call);
    let tests = key_calls.calls.iter().filter(is_test).count() as u64;
    let result = worst.unwrap_or_else(|| KeyResult::unknown("no read was final", Vec::new()));
    Ok(result.without(tests, "membership test"))
}

/// Positions of the reads that ended `ok`.
///
/// # Errors
/// If a call is not an operation on a set.
pub(super) fn reads(key_calls: KeyCalls<'_>) -> Result<Vec<usize>, UnknownReason> {
    let mut reads = Vec::new();
    for (position, call) in key_calls.calls.iter().enumerate() {
        match call.function {
            Function::Add if call.argument.is_nil() => {
                return Err(key_calls.bad_argument(call, "an element").into());
            }
            Function::Add => {}
            Function::Read if is_ok(call) => {
                key_calls.elements(call)?;
                reads.push(position);
            }
            Function::Read | Function::Contains => {}
            _ => return Err(key_calls.unsupported(call, "set").into()),
        }
    }
    Ok(reads)
}

/// All elements that the adds and the judged read mention.
struct ElementTable<'a> {
    key_calls: KeyCalls<'a>,
    /// Index of the judged read.
    read: usize,
    /// Name of the judged read in reports, such as `the last read`.
    which: &'static str,
    index: Index,
    elements: Vec<Element>,
    /// Number of repeated elements in the read.
    repeated: u64,
    /// For each acknowledged add, the number of its element.
    added: Vec<u32>,
}

impl<'a> ElementTable<'a> {
    /// Collects the elements of all adds.
    fn new(
        key_calls: KeyCalls<'a>,
        (read, which): (usize, &'static str),
    ) -> Result<ElementTable<'a>, UnknownReason> {
        let mut index = Index::new(key_calls.budget.bytes);
        let mut elements: Vec<Element> = Vec::new();
        let (begun, ended) = (key_calls.calls[read].invoked, key_calls.calls[read].completed);
        let mut added = Vec::new();
        for (position, call) in key_calls.calls.iter().enumerate() {
            if call.function != Function::Add {
                continue;
            }
            let number = index.number(call.argument)?;
            if number == elements.len() {
                elements.push(UNSEEN);
            }
            let element = &mut elements[number];
            let position = position as u32;
            if is_fail(call) || call.invoked > ended {
                element.failed = element.failed.min(position);
            } else {
                element.attempt = element.attempt.min(position);
            }
            if !is_ok(call) {
                continue;
            }
            added.push(number as u32);
            if call.completed < begun {
                element.acknowledged = element.acknowledged.min(position);
            } else {
                element.is_late = true;
            }
        }
        Ok(ElementTable { key_calls, read, which, index, elements, repeated: 0, added })
    }

    /// Records the elements in the judged read, and returns the add that explains each.
    fn enter_read(&mut self) -> Result<Vec<u32>, UnknownReason> {
        let shown = self.key_calls.elements(&self.key_calls.calls[self.read])?;
        let mut sources = Vec::with_capacity(shown.len());
        for (place, id) in (0..).zip(shown) {
            let number = self.index.number(*id)?;
            if number == self.elements.len() {
                self.elements.push(UNSEEN);
            }
            let element = &mut self.elements[number];
            self.repeated += u64::from(element.read);
            (element.read, element.sighting) = (true, (self.read as u32, place));
            sources.push(element.attempt);
        }
        Ok(sources)
    }

    /// Looks for the elements that were acknowledged too late for the judged read in the reads that
    /// ended after it began.
    fn find_late_elements(&mut self) -> Result<(), UnknownReason> {
        if !self.elements.iter().any(Element::is_unexamined) {
            return Ok(());
        }
        let begun = self.key_calls.calls[self.read].invoked;
        for (position, call) in (0..).zip(self.key_calls.calls) {
            if call.function != Function::Read || !is_ok(call) || call.completed < begun {
                continue;
            }
            for (place, id) in (0..).zip(self.key_calls.elements(call)?) {
                let element = self.index.find(*id).map(|number| &mut self.elements[number]);
                if let Some(element) = element.filter(|element| element.is_unexamined()) {
                    element.sighting = (position, place);
                }
            }
        }
        Ok(())
    }

    /// Looks for the missing elements in these other reads.
    fn find_elsewhere(&mut self, reads: &[usize]) -> Result<(), UnknownReason> {
        if !self.elements.iter().any(Element::is_lost) {
            return Ok(());
        }
        for read in reads {
            for id in self.key_calls.elements(&self.key_calls.calls[*read])? {
                let element = self.index.find(*id).map(|number| &mut self.elements[number]);
                if let Some(element) = element.filter(|element| element.is_lost()) {
                    element.elsewhere = *read as u32;
                }
            }
        }
        Ok(())
    }

    fn evidence(&self, sources: Vec<u32>) -> FinalContents {
        let sightings = self.added.iter().map(|number| self.elements[*number as usize].sighting);
        FinalContents { read: self.read, sources, sightings: sightings.collect() }
    }

    fn count(&self, is: impl Fn(&Element) -> bool) -> u64 {
        self.elements.iter().filter(|element| is(element)).count() as u64
    }

    fn names(&self, is: impl Fn(&Element) -> bool) -> impl Iterator<Item = String> {
        let which = self.elements.iter().enumerate().filter(move |(_, element)| is(element));
        which.map(|(number, _)| self.key_calls.show(self.index.id(number)))
    }

    fn key_result(&self) -> KeyResult {
        let lost = self.count(Element::is_lost);
        let unexpected = self.count(Element::is_unexpected);
        let recovered = self.count(Element::is_recovered);
        let unexamined = self.count(Element::is_unexamined);
        let behind = self.count(Element::is_elsewhere);
        let mut figures = vec![
            ("attempted", self.count(|element| element.attempt != NONE)),
            ("acknowledged", self.count(|element| element.acknowledged != NONE)),
            ("read", self.count(|element| element.read && element.attempt != NONE)),
            ("lost", lost),
            ("unexpected", unexpected),
            ("recovered", recovered),
            ("read twice", self.repeated),
            ("acknowledged too late to be judged", unexamined),
        ];
        figures.extend((behind > 0).then_some(("only in other copies", behind)));
        let first = |is: fn(&Element) -> bool| self.elements.iter().position(is);
        let result = if let Some(number) = first(Element::is_lost) {
            KeyResult::invalid(self.lost_violation(number, lost), figures)
        } else if let Some(number) = first(Element::is_unexpected) {
            KeyResult::invalid(self.unexpected_violation(number, unexpected), figures)
        } else if let Some(number) = first(Element::is_elsewhere) {
            KeyResult::invalid(self.difference_violation(number, behind), figures)
        } else if unexamined > 0 {
            let reason = format!(
                "no read shows {}, acknowledged after {} began; end the history with a read",
                plural(unexamined, "element"),
                self.which
            );
            KeyResult::unknown(reason, figures)
        } else {
            KeyResult::valid(figures)
        };
        let lines = [
            listed("lost", self.names(Element::is_lost), lost),
            listed("only in other copies", self.names(Element::is_elsewhere), behind),
            listed("unexpected", self.names(Element::is_unexpected), unexpected),
            listed("recovered", self.names(Element::is_recovered), recovered),
            listed("acknowledged too late", self.names(Element::is_unexamined), unexamined),
        ];
        let result =
            result.with(lines.into_iter().flatten().collect::<Vec<_>>(), self.index.bytes());
        result.without(self.repeated, "repeated element")
    }

    fn lost_violation(&self, number: usize, count: u64) -> KeyViolation {
        let element = self.key_calls.show(self.index.id(number));
        let add = self.elements[number].acknowledged as usize;
        let proof = Proof::new(self.key_calls, self.read, [add]).about(self.index.id(number));
        let (a, b) = (proof.name(add), proof.name(self.read));
        let argument = vec![
            format!("{a} had added {element} and was acknowledged before {b} began"),
            "nothing is ever removed".to_owned(),
            format!("{b} is {}, and lacks {element}", self.which),
        ];
        KeyViolation {
            anomaly: LOST_ELEMENT,
            subject: format!("element {element}"),
            headline: format!(
                "lost {}: {} lacks {element}, which was acknowledged before",
                plural(count, "element"),
                self.which
            ),
            at: self.key_calls.calls[self.read].completed_at,
            witness: proof.witness(format!("it lacks {element}"), argument),
        }
    }

    fn difference_violation(&self, number: usize, count: u64) -> KeyViolation {
        let element = self.key_calls.show(self.index.id(number));
        let Element { acknowledged, elsewhere, .. } = self.elements[number];
        let others = [acknowledged as usize, elsewhere as usize];
        let proof = Proof::new(self.key_calls, self.read, others).about(self.index.id(number));
        let ([a, other], b) = (others.map(|it| proof.name(it)), proof.name(self.read));
        let argument = vec![
            format!("{a} had added {element} and was acknowledged before {b} began"),
            format!("{other} is a final read, and shows {element}"),
            format!("{b} is a final read too, and lacks {element}"),
        ];
        KeyViolation {
            anomaly: COPIES_DIFFER_IN_THE_END,
            subject: format!("element {element}"),
            headline: format!(
                "has a copy that lacks {}: only some final reads show {element}, which was \
                 acknowledged before",
                plural(count, "element")
            ),
            at: self.key_calls.calls[self.read].completed_at,
            witness: proof.witness(format!("it lacks {element}"), argument),
        }
    }

    fn unexpected_violation(&self, number: usize, count: u64) -> KeyViolation {
        let element = self.key_calls.show(self.index.id(number));
        let failed = Some(self.elements[number].failed).filter(|add| *add != NONE);
        let add = failed.map(|add| add as usize);
        let proof = Proof::new(self.key_calls, self.read, add).about(self.index.id(number));
        let b = proof.name(self.read);
        let mut argument = vec![format!("{b} shows {element}")];
        if let Some(add) = add {
            let late = !is_fail(&self.key_calls.calls[add]);
            let why = if late { format!("began after {b} had ended") } else { "failed".to_owned() };
            argument.push(format!("{} adds {element}, but {why}", proof.name(add)));
        }
        argument.push(format!("no operation can have added {element} before {b} ended"));
        KeyViolation {
            anomaly: UNEXPECTED_ELEMENT,
            subject: format!("element {element}"),
            headline: format!(
                "shows {}: {} holds {element}, which no operation had added",
                plural(count, "unexpected element"),
                self.which
            ),
            at: self.key_calls.calls[self.read].completed_at,
            witness: proof.witness(format!("no operation had added {element}"), argument),
        }
    }
}

impl Element {
    const fn is_lost(&self) -> bool {
        self.acknowledged != NONE && !self.read && !self.is_elsewhere()
    }

    const fn is_elsewhere(&self) -> bool {
        self.elsewhere != NONE
    }

    const fn is_unexpected(&self) -> bool {
        self.attempt == NONE && self.read
    }

    /// Whether the element was acknowledged, but no read had to show it, and none did.
    const fn is_unexamined(&self) -> bool {
        self.is_late && self.acknowledged == NONE && self.sighting.0 == NONE
    }

    const fn is_recovered(&self) -> bool {
        self.attempt != NONE && self.acknowledged == NONE && self.read
    }
}
