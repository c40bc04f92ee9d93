//! Messages and commits for which a run has waited in vain.

use tribunal_checkers::accounting::Log;
use tribunal_history::{Nanos, Record};

use crate::accounting::script::{Dress, lines};

/// Two messages, of which the group has polled and committed the first.
const LOAD: &str = "0 invoke send@7 5\n0 ok send@7 [0 5]\n0 invoke poll@7\n0 ok poll@7 [[0 5]]\n\
                    0 invoke commit [[7 0]]\n0 ok commit [[7 0]]\n\
                    0 invoke send@7 6\n0 ok send@7 [1 6]\n";

/// Summary of the loss if the clients of nodes 0 and 1 then get these answers.
fn loss(function: &str, argument: &str, answers: &[(u32, &str)]) -> Option<String> {
    let call = |(process, answer): &(u32, &str)| {
        format!("{process} invoke {function} {argument}\n{process} ok {function} {answer}\n")
    };
    let script = LOAD.to_owned() + &answers.iter().map(call).collect::<String>();
    let record = Record { history: Dress::Nodes.history(&lines(&script)), ..Record::default() };
    Log::overdue(&record, Nanos::from_millis(8)).map(|found| found.summary)
}

#[test]
fn a_message_is_lost_if_every_node_denies_it() {
    let all = loss("poll@7", "", &[(0, "[]"), (1, "[]")]).unwrap();
    assert!(all.contains("one of 2: 5 was acknowledged, and no node serves it"), "{all}");
    let last = loss("poll@7", "[1 9]", &[(0, "[]"), (1, "[]")]).unwrap();
    assert!(last.contains("partition 7: 6 was acknowledged"), "{last}");
}

#[test]
fn a_message_is_not_lost_if_a_node_serves_it_or_was_not_asked() {
    assert_eq!(loss("poll@7", "[1 9]", &[(0, "[]"), (1, "[[1 6]]")]), None);
    assert_eq!(loss("poll@7", "[1 9]", &[(0, "[]"), (0, "[[1 6]]")]), None, "it was late");
    assert_eq!(loss("poll@7", "[2 9]", &[(0, "[]"), (1, "[]")]), None, "beyond the end");
    assert_eq!(loss("poll@7", "", &[(0, "[]"), (1, "[[0 5]]")]), None, "a short poll");
}

#[test]
fn a_commit_is_lost_if_the_last_lists_lack_it() {
    let lost = loss("committed", "[7]", &[(0, "[]"), (1, "[]")]).unwrap();
    assert!(lost.contains("a commit was acknowledged, and no node lists it"), "{lost}");
    assert_eq!(loss("committed", "[7]", &[(0, "[]"), (1, "[[7 0]]")]), None);
}
