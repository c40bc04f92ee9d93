//! Counterexamples that are small enough to read.

use serde::{Deserialize, Serialize};

use crate::{EventKind, History, Nanos, NodeId, ProcessId, TimeBase, with_thousands};

/// A counterexample: a few operations that no legal order explains.
///
/// All states and reasons are stored as text, so reports can show a witness without the model that
/// produced it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Witness {
    /// Operations to show, in order of invocation; at most 40. The explanation refers to them by
    /// [`Witness::name`].
    pub operations: Vec<WitnessOperation>,
    /// Number of operations in the counterexample, including those that are not shown.
    #[serde(default)]
    pub core: u64,
    /// Unit of the times.
    #[serde(default, skip_serializing_if = "is_time")]
    pub clock: TimeBase,
    /// Longest legal order that was found: positions in `operations`, and the state after each
    /// operation.
    pub order: Vec<WitnessStep>,
    /// Operations that could come next, each with the model's reason why it is illegal. The
    /// explanation discusses the first one.
    pub refused: Vec<(u16, String)>,
    /// State before the first operation.
    pub initial: String,
    /// Number of operations of the failing key before the counterexample was shrunk.
    pub shrunk_from: u64,
    /// Explanation, *Let … Then … a contradiction*, as lines without line ends.
    pub words: Vec<String>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes fields by reference")]
fn is_time(clock: &TimeBase) -> bool {
    clock.is_time()
}

#[doc(hidden)]
impl WitnessOperation {
    /// Position of the event that ends the operation. O(events during the operation).
    pub fn completion(&self, history: &History) -> Option<u32> {
        let invoked = history.position_of(self.index)?;
        let mut later = history.events().iter().enumerate().skip(invoked as usize + 1);
        later.find(|(_, event)| event.process == self.process).map(|(at, _)| at as u32)
    }

    /// Node that answered; if the client named none, the node that it asked.
    pub fn answering_node(&self, history: &History) -> Option<NodeId> {
        self.completion(history).and_then(|at| history.answered_by(at)).or(self.node)
    }
}

impl Witness {
    /// Name of the operation at this position in the explanation: `A`, `B`, … `Z`, `A1`, …
    pub fn name(position: usize) -> String {
        let letter = char::from(b'A' + (position % 26) as u8);
        match position / 26 {
            0 => letter.to_string(),
            round => format!("{letter}{round}"),
        }
    }

    /// Size of the counterexample before and after shrinking, such as `shrunk from 4,961 operations
    /// to 6`.
    pub fn size(&self) -> String {
        let shown = self.operations.len() as u64;
        let core = self.core.max(shown);
        let noun = if core == 1 { "operation" } else { "operations" };
        let size = if self.shrunk_from > core {
            format!(
                "shrunk from {} operations to {}",
                with_thousands(self.shrunk_from),
                with_thousands(core)
            )
        } else {
            format!("{} {noun}", with_thousands(core))
        };
        if core > shown { format!("{size}, of which {shown} are shown") } else { size }
    }

    /// Lines of the explanation after those that introduce the operations.
    pub fn argument(&self) -> &[String] {
        match self.words.iter().position(|line| line == "Then:") {
            Some(position) => &self.words[position + 1..],
            None => &self.words,
        }
    }
}

/// One operation of a witness.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessOperation {
    /// Position of the invocation in the history. In the findings of a run it is the
    /// [number](crate::History::number_of) of the invocation.
    pub index: u32,
    /// Process that ran the operation.
    pub process: ProcessId,
    /// Node that the client talked to.
    pub node: Option<NodeId>,
    /// Description, such as `write 17 ← 4207`.
    pub label: String,
    /// Outcome in the history. Shrinking may have weakened the outcome that the checker used.
    pub outcome: EventKindName,
    /// Time of the invocation.
    pub invoked: Nanos,
    /// Time of the completion; `None` for an `info`.
    pub completed: Option<Nanos>,
    /// Role of the operation in the counterexample.
    pub role: WitnessRole,
}

/// Outcome of an operation in a witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventKindName {
    /// The operation took effect.
    Ok,
    /// The operation certainly had no effect.
    Fail,
    /// The outcome is unknown.
    Info,
}

impl From<EventKind> for EventKindName {
    fn from(kind: EventKind) -> EventKindName {
        match kind {
            EventKind::Ok => EventKindName::Ok,
            EventKind::Fail => EventKindName::Fail,
            EventKind::Info | EventKind::Invoke => EventKindName::Info,
        }
    }
}

/// Role of an operation in a counterexample.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WitnessRole {
    /// Part of the longest legal order.
    Ordered,
    /// Illegal after the longest legal order, according to the model.
    Refused,
    /// Neither: the order ends before the operation, or the witness has no order and the
    /// contradiction depends on the operation.
    Waiting,
}

/// One step of a legal order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessStep {
    /// Position of the operation in [`Witness::operations`].
    pub operation: u16,
    /// State after the operation.
    pub state: String,
}
