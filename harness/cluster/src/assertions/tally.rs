//! Bounded summary of the lines of all files of a run.

use std::collections::BTreeMap;

use tokio::time::Instant;
use tribunal_history::anomalies::FAILED_ASSERTION;
use tribunal_history::assertions::{ASSERTIONS_MAX, Assertion, Evaluation, identity, shortened};
use tribunal_history::{Action, Claim, NodeId};

use super::line::{LINE_BYTES_MAX, Line, LineEnd, Reported, objects};
use crate::Secrets;
use crate::observations::Observations;

/// Largest number of failed assertions. They have room even beyond [`ASSERTIONS_MAX`].
pub(super) const FAILURES_MAX: usize = 100;
/// Largest lengths of texts, in characters.
const PLACE_MAX: usize = 300;
const DETAILS_MAX: usize = 2_000;
const QUOTE_MAX: usize = 60;

/// Program that has a file.
#[derive(Clone)]
pub(super) struct Writer {
    pub(super) name: String,
    pub(super) node: Option<NodeId>,
    pub(super) secrets: Secrets,
}

/// The first of some defects of the files.
#[derive(Clone, Debug)]
pub struct Flaw {
    /// Sentence that names the file and the defect.
    pub text: String,
    /// Whether there were others.
    pub has_others: bool,
}

/// Content of all files of a run, without secrets.
#[derive(Debug)]
pub struct AssertionResults {
    /// Assertions in order of their messages.
    pub assertions: Vec<Assertion>,
    /// Defect that may hide a violation.
    pub doubt: Option<Flaw>,
    /// Another defect.
    pub warning: Option<Flaw>,
    /// Reason why nodes had no files.
    pub unread_nodes: Option<String>,
}

pub(super) struct Tally {
    origin: Instant,
    assertions: BTreeMap<String, Assertion>,
    failures: usize,
    doubt: Option<Flaw>,
    warning: Option<Flaw>,
    stop_outside: Option<Claim>,
    pub(super) must_end_load: bool,
    pub(super) unread_nodes: Option<String>,
    pub(super) observations: Option<Observations>,
}

impl Tally {
    pub(super) const fn new(origin: Instant, stop_outside: Option<Claim>) -> Tally {
        Tally {
            origin,
            assertions: BTreeMap::new(),
            failures: 0,
            doubt: None,
            warning: None,
            stop_outside,
            must_end_load: false,
            unread_nodes: None,
            observations: None,
        }
    }

    pub(super) fn results(&mut self) -> AssertionResults {
        AssertionResults {
            assertions: std::mem::take(&mut self.assertions).into_values().collect(),
            doubt: self.doubt.take(),
            warning: self.warning.take(),
            unread_nodes: self.unread_nodes.take(),
        }
    }

    /// Notes a defect of the writer's file that may hide a violation.
    pub(super) fn doubt(&mut self, writer: &Writer, what: &str) {
        note(&mut self.doubt, writer, &|| what.to_owned());
    }

    pub(super) fn warn(&mut self, writer: &Writer, what: &str) {
        note(&mut self.warning, writer, &|| what.to_owned());
    }

    /// Returns the number of its parts, each of which costs as much time as a line.
    pub(super) fn add_line(&mut self, writer: &Writer, bytes: &[u8], end: LineEnd) -> u64 {
        let mut count = 0;
        for object in objects(&String::from_utf8_lossy(bytes)) {
            self.add_object(writer, object, end);
            count += 1;
        }
        count
    }

    fn add_object(&mut self, writer: &Writer, text: &str, end: LineEnd) {
        let too_long = || format!("has a line of more than {} MiB", LINE_BYTES_MAX >> 20);
        match Line::read(text, end) {
            Line::Assertion(reported) => self.add(writer, &reported),
            Line::Other => {}
            Line::Unreadable { reason, may_be_violation } => {
                let flaw = if may_be_violation { &mut self.doubt } else { &mut self.warning };
                return note(flaw, writer, &|| {
                    let reason = shortened(&writer.secrets.mask(&reason), 2 * QUOTE_MAX);
                    let what = match end {
                        LineEnd::Whole => format!("has a broken line ({reason})"),
                        LineEnd::TooLong => too_long(),
                        LineEnd::Torn | LineEnd::Killed => "ends within a line".to_owned(),
                    };
                    format!("{what}: {}", writer.quote(text, QUOTE_MAX))
                });
            }
        }
        if end == LineEnd::TooLong {
            self.warn(writer, &too_long());
        }
    }

    fn add(&mut self, writer: &Writer, reported: &Reported) {
        let Reported { kind, result, .. } = *reported;
        let message = identity(&writer.secrets.mask(&reported.message));
        if let (Some(true), Some(node), Some(to)) = (result, writer.node, &self.observations) {
            to.add(node, Action::Reaches, message.as_bytes(), None);
        }
        let known = self.assertions.get(&message);
        let is_new_failure = kind.can_fail()
            && result == Some(false)
            && known.and_then(Assertion::failure).is_none();
        if is_new_failure && self.failures == FAILURES_MAX {
            let what = format!("has failed assertions beyond the run's first {FAILURES_MAX}");
            return self.doubt(writer, &what);
        }
        if !is_new_failure && known.is_none() && self.assertions.len() >= ASSERTIONS_MAX {
            let what = format!("has messages beyond the run's first {ASSERTIONS_MAX}");
            return self.warn(writer, &format!("{what}; move their values into the details"));
        }
        let new = Assertion { message: message.clone(), kind, first_true: None, first_false: None };
        let assertion = self.assertions.entry(message).or_insert(new);
        let evaluation = || Evaluation {
            time: self.origin.elapsed().into(),
            node: writer.node,
            writer: writer.name.clone(),
            place: shortened(&writer.secrets.mask(&reported.place), PLACE_MAX),
            details: String::new(),
        };
        // Assertions of two kinds may share a message. Each line is judged by its own kind.
        if is_new_failure {
            let details = writer.quote(&reported.details, DETAILS_MAX);
            assertion.kind = kind;
            assertion.first_false = Some(Evaluation { details, ..evaluation() });
            self.failures += 1;
            self.must_end_load |= self.stop_outside.as_ref().is_some_and(|claim| {
                !claim.rungs.iter().any(|it| it.permits(&assertion.checker(), FAILED_ASSERTION))
            });
        } else if result == Some(true) {
            assertion.first_true.get_or_insert_with(evaluation);
        } else if result == Some(false) && !assertion.kind.can_fail() {
            assertion.first_false.get_or_insert_with(evaluation);
        }
    }
}

impl Writer {
    /// Beginning of a text that may end within a secret.
    fn quote(&self, text: &str, most: usize) -> String {
        let (masked, _) = self.secrets.mask_bytes(text.as_bytes(), false);
        shortened(&String::from_utf8_lossy(&masked), most)
    }
}

fn note(flaw: &mut Option<Flaw>, writer: &Writer, what: &dyn Fn() -> String) {
    let text = || format!("the assertion file of {} {}", writer.name, what());
    match flaw {
        None => *flaw = Some(Flaw { text: text(), has_others: false }),
        Some(first) => first.has_others = first.has_others || first.text != text(),
    }
}
