//! Messages that a live run logged, for the diagram of its report.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use tribunal_cluster::LoggedMessage;
use tribunal_history::{Message, MessageFate, Messages, Nanos};

use super::RunFolder;

/// Time of sending, and line in the log. The lines are in the order in which the messages ended.
type Place = (Nanos, u64);
type Kept = BTreeMap<Place, Message>;

impl RunFolder {
    /// The last `max_count` messages that were sent until `until`. `None` if the nodes of the run
    /// exchanged no messages through the harness. Unreadable lines are left out.
    pub fn routed_messages(&self, until: Nanos, max_count: usize) -> Option<Messages> {
        self.filled_with_latest(until, max_count, Kept::new())
    }

    /// As [`RunFolder::routed_messages`], but up to half of the messages are about the first one
    /// with the highest `rank`: its neighbours and its repetitions. `None` if no message has a
    /// rank. Reads the log three times.
    pub fn routed_messages_around(
        &self,
        until: Nanos,
        max_count: usize,
        rank: &dyn Fn(&Message) -> Option<u8>,
    ) -> Option<Messages> {
        let ranked = self.logged(until)?.filter_map(|(place, it)| Some((rank(&it)?, place, it)));
        let (_, middle, chosen) = ranked.min_by_key(|it| (Reverse(it.0), it.1))?;
        let [mut kept, mut after, mut repeated] = [(); 3].map(|()| Kept::new());
        for (place, message) in self.logged(until)? {
            let is_same = (message.from, message.to, &message.label)
                == (chosen.from, chosen.to, &chosen.label);
            let part = match place < middle {
                true => &mut kept,
                false if is_same => &mut repeated,
                false => &mut after,
            };
            part.insert(place, message);
            if part.len() > max_count / 6 {
                let farthest =
                    if place < middle { part.keys().next() } else { part.keys().next_back() };
                let farthest = *farthest?;
                part.remove(&farthest);
            }
        }
        kept.extend(after.into_iter().chain(repeated));
        self.filled_with_latest(until, max_count, kept)
    }

    /// The messages in `kept`, and as many of the last ones as fit into `max_count`.
    fn filled_with_latest(
        &self,
        until: Nanos,
        max_count: usize,
        mut kept: Kept,
    ) -> Option<Messages> {
        let (mut latest, mut count) = (Kept::new(), 0);
        for (place, message) in self.logged(until)? {
            count += 1;
            if !kept.contains_key(&place) {
                latest.insert(place, message);
            }
            if kept.len() + latest.len() > max_count {
                latest.pop_first();
            }
        }
        kept.extend(latest);
        let left_out = count - kept.len() as u64;
        (count > 0).then(|| Messages { until, left_out, messages: kept.into_values().collect() })
    }

    /// Messages that were sent until `until`, as they were at that time.
    fn logged(&self, until: Nanos) -> Option<impl Iterator<Item = (Place, Message)>> {
        let lines = LoggedMessage::read(self.path())?;
        Some(lines.zip(0..).filter_map(move |(line, number)| {
            let mut message = line.message;
            if message.ended.is_some_and(|ended| ended > until) {
                (message.ended, message.fate) = (None, MessageFate::UnderWay);
            }
            (message.sent <= until).then_some(((message.sent, number), message))
        }))
    }
}

#[cfg(test)]
mod tests {
    use tribunal_cluster::MESSAGE_FILE;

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
