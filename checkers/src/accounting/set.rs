//! The checker `set`: the last read contains every acknowledged element.

use tribunal_history::{Finding, Function, Record};

use super::index::Index;
use super::key_calls::{KeyCalls, is_fail, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, check, check_from};
use super::listed::listed;
use super::proof::Proof;
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checks that the last read contains every acknowledged element, and only elements that were
/// added.
///
/// Operations: `add` of an element, `read` of the list of all. The last read is the one invoked
/// last among those that ended `ok`. An element is *lost* if an `add` of it ended `ok` before that
/// read was invoked, but the read lacks it; *unexpected* if the read contains it, but every `add`
/// of it failed or was invoked after the read ended; *recovered* if the read contains it, but no
/// `add` of it ended `ok` before the read was invoked. The verdict is unknown without a read that
/// ended `ok`. Like earlier reads, `contains` is not checked.
///
/// O(operations + elements read); memory proportional to distinct elements.
/// Source: Jepsen's `checker/set`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Set;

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
    read: bool,
}

const UNSEEN: Element = Element { attempt: NONE, acknowledged: NONE, failed: NONE, read: false };

impl Checker for Set {
    fn name(&self) -> &'static str {
        Set::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }
}

impl Begins for Set {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

impl Account for Set {
    const NAME: &'static str = "set";
    const OBJECT: &'static str = "the set";

    fn claim(&self) -> &'static str {
        "the last read holds every acknowledged element and nothing unexpected"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        match last_read(key_calls)? {
            Some(last) => judge_read(key_calls, last, "the last read"),
            None => Ok(KeyResult::unknown("it was never read", Vec::new())),
        }
    }
}

/// Judges one read. `which` is its name in reports, such as `the last read`.
pub(super) fn judge_read(
    key_calls: KeyCalls<'_>,
    read: usize,
    which: &'static str,
) -> Result<KeyResult, UnknownReason> {
    let mut table = ElementTable::new(key_calls, (read, which))?;
    table.enter_read()?;
    Ok(table.key_result())
}

/// Index of the `ok` read that was invoked last.
///
/// # Errors
/// If a call is not an operation on a set.
pub(super) fn last_read(key_calls: KeyCalls<'_>) -> Result<Option<usize>, UnknownReason> {
    let mut last = None;
    for (position, call) in key_calls.calls.iter().enumerate() {
        match call.function {
            Function::Add if call.argument.is_nil() => {
                return Err(key_calls.bad_argument(call, "an element").into());
            }
            Function::Add => {}
            Function::Read if is_ok(call) => {
                key_calls.result_list(call, "a list of elements")?;
                last = Some(position);
            }
            Function::Read | Function::Contains => {}
            _ => return Err(key_calls.unsupported(call, "set").into()),
        }
    }
    Ok(last)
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
    /// Number of adds that ended `ok` only after the read was invoked. The read may lack their
    /// elements.
    late: u64,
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
        let mut late = 0;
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
            if is_ok(call) && call.completed < begun {
                element.acknowledged = element.acknowledged.min(position);
            } else {
                late += u64::from(is_ok(call));
            }
        }
        Ok(ElementTable { key_calls, read, which, index, elements, repeated: 0, late })
    }

    /// Records the elements in the judged read.
    fn enter_read(&mut self) -> Result<(), UnknownReason> {
        let shown =
            self.key_calls.result_list(&self.key_calls.calls[self.read], "a list of elements")?;
        for id in shown {
            let number = self.index.number(*id)?;
            if number == self.elements.len() {
                self.elements.push(UNSEEN);
            }
            let element = &mut self.elements[number];
            self.repeated += u64::from(element.read);
            element.read = true;
        }
        Ok(())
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
        let figures = vec![
            ("attempted", self.count(|element| element.attempt != NONE)),
            ("acknowledged", self.count(|element| element.acknowledged != NONE)),
            ("read", self.count(|element| element.read && element.attempt != NONE)),
            ("lost", lost),
            ("unexpected", unexpected),
            ("recovered", recovered),
            ("read twice", self.repeated),
            ("acknowledged too late to be judged", self.late),
        ];
        let first = |is: fn(&Element) -> bool| self.elements.iter().position(is);
        let result = if let Some(number) = first(Element::is_lost) {
            KeyResult::invalid(self.lost_violation(number, lost), figures)
        } else if let Some(number) = first(Element::is_unexpected) {
            KeyResult::invalid(self.unexpected_violation(number, unexpected), figures)
        } else {
            KeyResult::valid(figures)
        };
        let lines = [
            listed("lost", self.names(Element::is_lost), lost),
            listed("unexpected", self.names(Element::is_unexpected), unexpected),
            listed("recovered", self.names(Element::is_recovered), recovered),
        ];
        result.with(lines.into_iter().flatten().collect(), self.index.bytes())
    }

    fn lost_violation(&self, number: usize, count: u64) -> KeyViolation {
        let element = self.key_calls.show(self.index.id(number));
        let add = self.elements[number].acknowledged as usize;
        let proof = Proof::new(self.key_calls, self.read, [add]);
        let (a, b) = (proof.name(add), proof.name(self.read));
        let argument = vec![
            format!("{a} had added {element} and was acknowledged before {b} began"),
            "nothing is ever removed".to_owned(),
            format!("{b} is {}, and lacks {element}", self.which),
        ];
        KeyViolation {
            anomaly: "lost element",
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

    fn unexpected_violation(&self, number: usize, count: u64) -> KeyViolation {
        let element = self.key_calls.show(self.index.id(number));
        let failed = Some(self.elements[number].failed).filter(|add| *add != NONE);
        let add = failed.map(|add| add as usize);
        let proof = Proof::new(self.key_calls, self.read, add);
        let b = proof.name(self.read);
        let mut argument = vec![format!("{b} shows {element}")];
        if let Some(add) = add {
            let late = !is_fail(&self.key_calls.calls[add]);
            let why = if late { format!("began after {b} had ended") } else { "failed".to_owned() };
            argument.push(format!("{} adds {element}, but {why}", proof.name(add)));
        }
        argument.push(format!("no operation can have added {element} before {b} ended"));
        KeyViolation {
            anomaly: "unexpected element",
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
        self.acknowledged != NONE && !self.read
    }

    const fn is_unexpected(&self) -> bool {
        self.attempt == NONE && self.read
    }

    const fn is_recovered(&self) -> bool {
        self.attempt != NONE && self.acknowledged == NONE && self.read
    }
}
