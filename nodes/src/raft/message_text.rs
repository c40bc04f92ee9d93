//! Text for messages: a short label for diagrams and a full sentence.

use super::message::{AppendResult, Message};

/// Label of a message, and the term it belongs to.
pub(super) fn describe_message(message: &Message) -> (String, Option<u64>) {
    match message {
        Message::PreVote { term, last_index, .. } => {
            (format!("pre-vote? log to {last_index}"), Some(*term))
        }
        Message::PreVoteReply { asked, granted, .. } => {
            (format!("pre-vote {}", yes_or_no(*granted)), Some(*asked))
        }
        Message::Vote { term, last_index, .. } => {
            (format!("vote? log to {last_index}"), Some(*term))
        }
        Message::VoteReply { term, granted } => {
            (format!("vote {}", yes_or_no(*granted)), Some(*term))
        }
        Message::Append { term, previous, entries, commit, .. } => {
            let label = match entries.len() as u64 {
                0 => format!("append after {previous}"),
                1 => format!("append {}", previous + 1),
                more => format!("append {}–{}", previous + 1, previous + more),
            };
            (format!("{label}, commit {commit}"), Some(*term))
        }
        Message::AppendReply { term, result } => {
            let label = match result {
                AppendResult::Accepted { matched } => format!("appended to {matched}"),
                AppendResult::Rejected { previous, .. } => format!("no entry {previous}"),
            };
            (label, Some(*term))
        }
        Message::Heartbeat { term, commit, .. } => {
            (format!("heartbeat, commit {commit}"), Some(*term))
        }
        Message::HeartbeatReply { term, .. } => ("heartbeat reply".to_owned(), Some(*term)),
        Message::Chunk { term, index, offset, .. } => {
            (format!("snapshot {index} from byte {offset}"), Some(*term))
        }
        Message::ChunkReply { term, index, received } => {
            (format!("snapshot {index}, has {received}"), Some(*term))
        }
        Message::Forward { term, token, .. } => (format!("forward #{token}"), Some(*term)),
        Message::Forwarded { token, .. } => (format!("forwarded #{token}"), None),
        Message::MembershipRequest { joins: true, .. } => ("join?".to_owned(), None),
        Message::MembershipRequest { joins: false, .. } => ("leave?".to_owned(), None),
        Message::MembershipConfirmed { .. } => ("joined or left".to_owned(), None),
        Message::TakeOver { term } => ("take over".to_owned(), Some(*term)),
        Message::VoteAfterHandover { term, last_index, .. } => {
            (format!("vote after handover? log to {last_index}"), Some(*term))
        }
    }
}

/// Full description of a message.
pub(super) fn sentence(message: &Message) -> String {
    match message {
        Message::PreVote { term, last_index, last_term } => format!(
            "pre-vote request for term {term}; the log ends with entry {last_index} of term \
             {last_term}"
        ),
        Message::PreVoteReply { term, asked, granted } => {
            format!("pre-vote {} for term {asked}; the voter's term is {term}", decision(*granted))
        }
        Message::Vote { term, last_index, last_term }
        | Message::VoteAfterHandover { term, last_index, last_term } => {
            format!(
                "vote request for term {term}; the log ends with entry {last_index} of term \
                 {last_term}"
            )
        }
        Message::VoteReply { term, granted } => {
            format!("vote {}; the voter's term is {term}", decision(*granted))
        }
        Message::Append { term, previous, previous_term, entries, commit } => {
            let terms: Vec<String> = entries.iter().map(|entry| entry.term.to_string()).collect();
            let entries_text = match terms.len() {
                0 => "no entries".to_owned(),
                1 => format!("one entry of term {}", terms[0]),
                _ => format!("entries of terms {}", terms.join(", ")),
            };
            format!(
                "append by the leader of term {term}: {entries_text} after entry {previous} of term \
                 {previous_term}; committed up to {commit}"
            )
        }
        Message::AppendReply { term, result: AppendResult::Accepted { matched } } => {
            format!("append accepted in term {term}; the logs match up to entry {matched}")
        }
        Message::AppendReply { term, result: AppendResult::Rejected { previous, .. } } => {
            format!("append rejected in term {term}; entry {previous} does not match")
        }
        Message::Heartbeat { term, commit, .. } => {
            format!("heartbeat by the leader of term {term}; committed up to {commit}")
        }
        Message::HeartbeatReply { term, .. } => {
            format!("heartbeat reply; the sender's term is {term}")
        }
        Message::Chunk { term, index, offset, .. } => {
            format!(
                "snapshot by the leader of term {term}: up to entry {index}, from byte {offset}"
            )
        }
        Message::ChunkReply { term, index, received } => {
            format!(
                "snapshot reply in term {term}: received {received} bytes of the snapshot up to \
                 entry {index}"
            )
        }
        Message::Forward { .. } => "a client's request".to_owned(),
        Message::Forwarded { .. } => "the answer to a client's request".to_owned(),
        Message::MembershipRequest { joins: true, .. } => "a request to become a member".to_owned(),
        Message::MembershipRequest { joins: false, .. } => {
            "a request to be removed from the members".to_owned()
        }
        Message::MembershipConfirmed { .. } => {
            "the confirmation that the node has joined or left".to_owned()
        }
        Message::TakeOver { term } => {
            format!("the leader of term {term} hands over to the receiver")
        }
    }
}

const fn decision(granted: bool) -> &'static str {
    if granted { "granted" } else { "refused" }
}

const fn yes_or_no(granted: bool) -> &'static str {
    if granted { "yes" } else { "no" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_label_and_the_sentence_agree() {
        let (term, previous, previous_term) = (3, 4, 2);
        let nothing =
            Message::Append { term, previous, previous_term, entries: Vec::new(), commit: 4 };
        assert_eq!(describe_message(&nothing), ("append after 4, commit 4".to_owned(), Some(3)));
        assert_eq!(
            sentence(&nothing),
            "append by the leader of term 3: no entries after entry 4 of term 2; committed up to 4"
        );
        let refused = Message::PreVoteReply { term: 5, asked: 3, granted: false };
        assert_eq!(describe_message(&refused), ("pre-vote no".to_owned(), Some(3)));
        assert_eq!(sentence(&refused), "pre-vote refused for term 3; the voter's term is 5");
    }
}
