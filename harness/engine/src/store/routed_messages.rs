//! Messages that a live run logged, for the diagram of its report.

use std::fs::File;
use std::io::{BufRead, BufReader};

use tribunal_cluster::MESSAGE_FILE;
use tribunal_history::sorted::SortedMap;
use tribunal_history::{Message, MessageFate, Messages, Nanos};

use super::RunFolder;

impl RunFolder {
    /// The last `max_count` messages that were sent until `until`. `None` if the nodes of the run
    /// exchanged no messages through the harness. Unreadable lines are left out.
    pub fn routed_messages(&self, until: Nanos, max_count: usize) -> Option<Messages> {
        let file = File::open(self.path().join(MESSAGE_FILE)).ok()?;
        // The lines are in the order in which the messages ended, so sort them by the time of
        // sending.
        let mut latest: SortedMap<(Nanos, u64), Message> = SortedMap::new();
        let mut count = 0;
        for line in BufReader::new(file).split(b'\n').map_while(Result::ok) {
            let Ok(mut message) = serde_json::from_slice::<Message>(&line) else { continue };
            if message.sent > until {
                continue;
            }
            if message.ended.is_some_and(|ended| ended > until) {
                (message.ended, message.fate) = (None, MessageFate::UnderWay);
            }
            latest.insert((message.sent, count), message);
            count += 1;
            if latest.len() > max_count {
                latest.pop_first();
            }
        }
        let left_out = count - latest.len() as u64;
        (count > 0).then(|| Messages { until, left_out, messages: latest.into_values().collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_messages_before_a_time_are_kept() {
        let store = tempfile::tempdir().unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        assert_eq!(folder.routed_messages(Nanos::MAX, 9), None);
        let message = |sent, ended| Message {
            from: None,
            to: None,
            sent: Nanos(sent),
            ended: Some(Nanos(ended)),
            label: String::new(),
            term: None,
            fate: MessageFate::Came,
        };
        let all = [message(2, 3), message(1, 4), message(5, 20), message(6, 7), message(11, 12)];
        folder.replace_lines(MESSAGE_FILE, &all).unwrap();
        let found = folder.routed_messages(Nanos(10), 3).unwrap();
        let sent: Vec<_> = found.messages.iter().map(|it| (it.sent.0, it.fate)).collect();
        let (came, under_way) = (MessageFate::Came, MessageFate::UnderWay);
        assert_eq!((sent, found.left_out), (vec![(2, came), (5, under_way), (6, came)], 1));
    }
}
