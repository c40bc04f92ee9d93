//! Events that start or end a fault, and targets that follow from an event or an earlier fault.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Action, FaultId, Nanos, stable_words};

/// Event for which a fault waits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Trigger {
    /// Kind of event.
    pub event: Action,
    /// Whole words that the event's text must have in a row; by default any text matches. The label
    /// of a message must begin with them. Case matters; punctuation and words with a digit are
    /// ignored. At most 1,000 bytes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub what: String,
    /// Number of matching events that pass first; 0 by default, at most 1,000,000.
    #[serde(default, skip_serializing_if = "is_default")]
    #[cfg_attr(feature = "schema", schemars(range(max = 1_000_000)))]
    pub skip: u32,
    /// Time from the event to the start or the heal; 0 by default, at most 24 h.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delay: Nanos,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Trigger {
    /// Creates a trigger that acts at once at the first such event.
    pub fn new(event: Action, what: &str) -> Trigger {
        Trigger { event, what: what.to_owned(), skip: 0, delay: Nanos::ZERO }
    }

    /// Whether the text of such an event has the trigger's words.
    pub fn is_in(&self, text: &str) -> bool {
        let (mut rest, mut words) = (stable_words(text), stable_words(&self.what));
        let Some(first) = words.next() else { return true };
        while let Some(word) = rest.next() {
            let mut after = rest.clone();
            if word == first && words.clone().all(|it| after.next() == Some(it)) {
                return true;
            }
            // Otherwise "vote" would also be "pre-vote".
            if matches!(self.event, Action::Sends | Action::Receives) {
                break;
            }
        }
        false
    }
}

/// A clause such as `20 ms after a node becomes leader`, or `a node syncs` without a delay.
impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.delay > Nanos::ZERO {
            write!(f, "{} after ", self.delay)?;
        }
        match self.event {
            Action::BeforeSync => write!(f, "a node is about to sync")?,
            event => write!(f, "a node {}", event.as_str())?,
        }
        match (self.event, self.what.as_str()) {
            (_, "") => {}
            (Action::Becomes, role) => write!(f, " {role}")?,
            (_, what) => write!(f, " '{what}'")?,
        }
        if self.skip > 0 { write!(f, " (event {})", u64::from(self.skip) + 1) } else { Ok(()) }
    }
}

/// Targets that follow from a fault's event, or from an earlier fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Place {
    /// The node of the event. Events of nodes outside the fault's `group` do not count.
    Node,
    /// The other end of the event's message; without one, any other node.
    Peer,
    /// The links between the event's node and its peer, in the direction of the fault as the node
    /// sees it. Only for partitions and packet faults.
    Link,
    /// The nodes of the earlier fault with this id. For a partition, that is its smaller side.
    SameAs(FaultId),
    /// Nodes that the earlier fault with this id spared. `targets` chooses among them.
    OtherThan(FaultId),
}

impl Place {
    /// The earlier fault, if the place depends on one.
    pub const fn earlier(self) -> Option<FaultId> {
        match self {
            Place::SameAs(id) | Place::OtherThan(id) => Some(id),
            Place::Node | Place::Peer | Place::Link => None,
        }
    }
}
