//! A client's details of an operation besides its outcome.

use std::error::Error;

use tribunal_history::{Outcome, Value};

/// Maximum number of causes in the text of an error.
const CAUSES_MAX: usize = 4;

/// Details of an outcome, for the history and the report. They never change the course of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Remark {
    /// Error of a `fail` or `info` in the client's own words. The run masks secrets in it, and
    /// keeps 300 characters.
    pub error_text: Option<String>,
    /// Node that answered: its name, such as `n2`, or its IP address, with or without a port.
    pub answered_by: Option<String>,
    /// Whether the server has [given up](tribunal_history::GIVEN_UP) the operation of an `info`.
    pub is_given_up: bool,
    /// Steps of a log's operation that did not end `ok`, with the results that the client had.
    pub partial_result: Option<Value>,
}

impl Remark {
    /// Notes `error` and its first causes as the reason for `outcome`, which it returns.
    pub fn explain(&mut self, outcome: Outcome, error: &dyn Error) -> Outcome {
        let mut text = error.to_string();
        for cause in std::iter::successors(error.source(), |&it| it.source()).take(CAUSES_MAX) {
            let cause = cause.to_string();
            if !text.contains(&cause) {
                text = format!("{text}: {cause}");
            }
        }
        self.error_text = Some(text);
        outcome
    }
}
