//! Finds the lost message that most likely explains a violation of a live run.
//!
//! The harness does not know what messages mean, so the result is a hint. A simulation makes
//! experiments instead.
//!
//! The first choice is a lost message that contains a value which the counterexample wrote, and the
//! second one that the writing node sent soon after. Messages to the accused node are preferred.

use std::cmp::Reverse;

use tribunal_history::{
    History, Message, MessageFate, Nanos, NodeId, Record, Trial, WitnessOperation, WitnessRole,
};

use crate::text::{clean, seconds};
use crate::timeline::data::value_text;
use crate::violation::cause::first_violation;
use crate::violation::counterexample::OPERATIONS_MAX;
use crate::violation::space_time::{MESSAGES_MAX, shown};

/// Time after a change in which its node probably passes it on.
const PASSED_ON_WITHIN: Nanos = Nanos::from_secs(1);

/// Ranks lost messages by their relation to the first counterexample of a run.
#[derive(Debug)]
pub struct LostMessageSearch<'a> {
    /// Changes in the counterexample, each with its value; `None` if it does not show them all.
    changes: Option<Vec<(&'a WitnessOperation, String)>>,
    /// Node on which the violation showed.
    reader: Option<NodeId>,
}

impl<'a> LostMessageSearch<'a> {
    /// Maximum number of messages that a diagram draws.
    pub const DRAWN_MAX: usize = MESSAGES_MAX;

    /// Prepares the search; `None` for a simulation, and for a run without a counterexample.
    pub fn new(trial: &'a Trial, history: &History) -> Option<LostMessageSearch<'a>> {
        let witness =
            first_violation(trial).filter(|_| trial.plan.cluster != "sim")?.witness.as_ref()?;
        let change = |operation: &'a WitnessOperation| {
            let value = history.numbered(operation.index)?.value;
            let is_change = !value.is_nil() && operation.role != WitnessRole::Refused;
            is_change.then(|| (operation, value_text(history.values(), value)))
        };
        let changes = witness.operations.iter().take(OPERATIONS_MAX).filter_map(change);
        let refused =
            witness.refused.first().and_then(|it| witness.operations.get(usize::from(it.0)));
        Some(LostMessageSearch {
            changes: (witness.core <= witness.operations.len() as u64)
                .then(|| changes.collect::<Vec<_>>()),
            reader: refused.and_then(|it| it.node),
        })
    }

    /// Rank of a message, higher for a closer relation; `None` if it has none or was not lost.
    pub fn rank(&self, message: &Message) -> Option<u8> {
        message.from.and(message.to).filter(|_| message.fate == MessageFate::Lost)?;
        let is_for_reader = message.to == self.reader;
        let Some(changes) = &self.changes else { return is_for_reader.then_some(0) };
        let rank = |(change, value): &(&WitnessOperation, String)| {
            let mut words = message.label.split([' ', '=', ',', ':', '[', ']', '{', '}']);
            let has_value = words.any(|word| word == value);
            let follows = message.from == change.node
                && message.sent <= change.completed.unwrap_or(change.invoked) + PASSED_ON_WITHIN;
            let is_related = message.sent >= change.invoked && (has_value || follows);
            is_related.then_some(
                4 * u8::from(has_value) + 2 * u8::from(is_for_reader) + u8::from(follows),
            )
        };
        changes.iter().filter_map(rank).max()
    }
}

/// The lost message at which the diagram opens.
pub(crate) struct LostMessage {
    /// Positions among the drawn messages: its own, and those of its lost repetitions.
    pub(crate) positions: Vec<usize>,
    pub(crate) text: String,
}

impl LostMessage {
    pub(crate) fn of(trial: &Trial, record: &Record) -> Option<LostMessage> {
        let messages = shown(record.messages.as_ref()?);
        let search = LostMessageSearch::new(trial, &record.history)?;
        let ranked = messages
            .iter()
            .enumerate()
            .filter_map(|(at, it)| Some((Reverse(search.rank(it)?), at)));
        let (_, first) = ranked.min()?;
        let Message { from, to, label, sent, .. } = &messages[first];
        let same = (first..messages.len()).filter(|at| {
            let other = &messages[*at];
            (other.from, other.to, &other.label) == (*from, *to, label)
        });
        let positions: Vec<usize> =
            same.clone().filter(|at| messages[*at].fate == MessageFate::Lost).collect();
        let (label, sent) = (clean(label, 60), seconds(*sent));
        let mut text = format!("“{label}” from {} to {} was lost at {sent}", (*from)?, (*to)?);
        if let [_, .., last] = positions[..] {
            text += &format!(", {} times until {}", positions.len(), seconds(messages[last].sent));
        }
        if let Some(came) = same.map(|at| &messages[at]).find(|it| it.fate.came()) {
            text += &format!("; an equal one of {} arrived", seconds(came.sent));
        }
        Some(LostMessage { positions, text })
    }
}
