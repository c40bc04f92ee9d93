//! Optional facts about a core that let a model checker visit fewer states.

use tribunal_history::Nanos;

use crate::{Config, Core, RequestBody};

/// Core that the model checker can explore. The default methods are correct for every core; an
/// implementation makes the search smaller or its output more readable.
pub trait Explored: Core<Message: Sync, Record: Sync> + Sync {
    /// Name of the timer that the bound `timeouts` counts.
    const TIMER: &str = "election timer";

    /// Records on the disk of a node that has started once and done nothing else.
    fn first_records(_config: &Config) -> Vec<Self::Record> {
        Vec::new()
    }

    /// Adapts the configuration to the model checker, which does not model time. At each event, the
    /// time since the node last received a message is either zero or `late`, which is longer than
    /// any election timeout. Needed by a core that compares times with several limits.
    fn adapt(_config: &mut Config, _late: Nanos) {}

    /// Whether the node handles a client's command now. By default only a leader does.
    fn takes_commands(&self) -> bool {
        self.as_log().is_some_and(|log| log.leads())
    }

    /// Client's command with this number; `None` for the usual change of one key.
    fn command(_config: &Config, _number: u8) -> Option<RequestBody> {
        None
    }

    /// Whether the receiver may read its clock while it handles the message.
    fn asks_time(_message: &Self::Message) -> bool {
        true
    }

    /// Message by which a node asks the leader to be removed from the members; `None` if members
    /// never change.
    fn leave_request() -> Option<Self::Message> {
        None
    }

    /// Highest epoch (term or ballot) that is durable among these records; 0 if there is none.
    fn epoch_on_disk(_records: &[Self::Record]) -> u64 {
        0
    }

    /// Round of an epoch, which the search can bound. Differs from the epoch if the number also
    /// contains a node id, as in a Paxos ballot.
    fn round(epoch: u64) -> u64 {
        epoch
    }

    /// Whether a receiver with this epoch on its disk ignores the message from now on, even after a
    /// crash.
    fn is_obsolete(_message: &Self::Message, _epoch_on_disk: u64) -> bool {
        false
    }

    /// Adds a record to `records`. May merge it into earlier records if recovery gives the same
    /// result.
    fn keep(records: &mut Vec<Self::Record>, _has_snapshot: bool, record: Self::Record) {
        records.push(record);
    }

    /// Full description of a message.
    fn sentence(message: &Self::Message) -> String {
        Self::describe_message(message).0
    }

    /// Short description of a record.
    fn written(record: &Self::Record) -> String {
        format!("{record:?}")
    }
}
