use std::hash::{Hash, Hasher};

use tribunal_history::NodeId;

use crate::erased::AnyMessage;

/// Message in flight.
#[derive(Clone, Debug, Eq)]
pub(crate) struct Packet {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) message: AnyMessage,
}

// The compiler cannot derive the comparison of a field that is a trait object.
impl PartialEq for Packet {
    fn eq(&self, other: &Packet) -> bool {
        (self.from, self.to, &self.message) == (other.from, other.to, &other.message)
    }
}

impl Hash for Packet {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.from, self.to, &self.message).hash(hasher);
    }
}

impl Packet {
    /// Returns true if the receiver's reaction can depend on its clock.
    pub(crate) fn asks_time(&self) -> bool {
        self.message.asks_time()
    }

    /// Returns true if a receiver with this durable epoch ignores the message.
    pub(crate) fn is_obsolete(&self, epoch_on_disk: u64) -> bool {
        self.message.is_obsolete(epoch_on_disk)
    }
}

#[cfg(test)]
mod tests {
    use tribunal_nodes::raft::{Message, Raft};

    use super::*;
    use crate::erased::message_of;

    #[test]
    fn only_replies_of_earlier_terms_are_obsolete() {
        let packet = |message| Packet {
            from: NodeId(1),
            to: NodeId(2),
            message: message_of::<Raft>(message),
        };
        let vote = packet(Message::VoteReply { term: 2, granted: true });
        assert!(!vote.is_obsolete(2) && vote.is_obsolete(3));
        let would = packet(Message::PreVoteReply { term: 1, asked: 3, granted: true });
        assert!(!would.is_obsolete(2) && would.is_obsolete(3));
        // A refusal informs the receiver of a higher term.
        let refusal = packet(Message::PreVoteReply { term: 5, asked: 3, granted: false });
        assert!(!refusal.is_obsolete(4) && refusal.is_obsolete(5));
        let question = packet(Message::Vote { term: 1, last_index: 0, last_term: 0 });
        assert!(!question.is_obsolete(9));
    }
}
