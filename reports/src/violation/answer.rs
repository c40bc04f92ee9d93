//! The answer to an operation of a counterexample.

use tribunal_history::{History, NodeId, ValueId, WitnessOperation};

use crate::text::clean;

/// Maximum length of an error beside an operation, in characters.
const ERROR_CHARS_MAX: usize = 120;

/// Source and error of the answer to an operation.
pub(crate) struct Answer {
    /// Node that answered; if the client named none, the node that it asked.
    pub(crate) node: Option<NodeId>,
    /// Text such as `n2` or `n2, answered by n1`; empty without a node.
    pub(crate) via: String,
    /// The client's error, quoted and after a blank; empty if it gave none.
    pub(crate) error: String,
}

impl Answer {
    /// Finds the answer in the history. O(events during the operation).
    pub(crate) fn of(operation: &WitnessOperation, history: &History) -> Answer {
        let completed = operation.completion(history);
        let node = operation.answering_node(history);
        let via = match (operation.node, node) {
            (Some(asked), Some(node)) if asked != node => format!("{asked}, answered by {node}"),
            _ => node.map_or(String::new(), |node| node.to_string()),
        };
        let error =
            history.values().text(completed.map_or(ValueId::NIL, |at| history.error_text(at)));
        let error = error.map_or(String::new(), |it| format!(" “{}”", clean(it, ERROR_CHARS_MAX)));
        Answer { node, via, error }
    }
}
