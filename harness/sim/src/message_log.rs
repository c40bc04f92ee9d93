//! Log of recent messages, for a message diagram.
//!
//! The log has no effect on the run.

use std::collections::{BTreeMap, VecDeque};

use tribunal_history::{Message, MessageFate, Messages, Nanos, NodeId};
use tribunal_nodes::erased::AnyMessage;

use crate::event::{Down, Packet, Up};
use crate::world::World;

/// Selection of the messages to log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageLogOptions {
    /// Logs no message sent after this time.
    pub until: Nanos,
    /// Maximum number of messages in the log; the oldest are dropped first.
    pub max_count: usize,
}

/// Message log of one run.
#[derive(Debug)]
pub(crate) struct MessageLog {
    options: MessageLogOptions,
    kept: VecDeque<Message>,
    /// Number of the first message in `kept`.
    first: u64,
    /// Messages in transit on each link: due time and number.
    under_way: BTreeMap<u32, VecDeque<(Nanos, u64)>>,
    /// Messages that each cut link holds until the heal, in order.
    held: BTreeMap<u32, VecDeque<u64>>,
    /// Messages in the send queue of each link, in order.
    queued: BTreeMap<u32, VecDeque<u64>>,
}

impl MessageLog {
    pub(crate) fn new(options: MessageLogOptions) -> MessageLog {
        MessageLog {
            options,
            kept: VecDeque::new(),
            first: 0,
            under_way: BTreeMap::new(),
            held: BTreeMap::new(),
            queued: BTreeMap::new(),
        }
    }

    /// Logs a message with the due times of its original and its duplicate. A message without any
    /// due time is lost.
    pub(crate) fn sent(&mut self, link: u32, message: Message, due: [Option<Nanos>; 2]) {
        if message.sent > self.options.until {
            return;
        }
        let is_lost = due == [None, None];
        let again = due.iter().flatten().count() > 1;
        self.add(link, message.clone(), due[0].or(due[1]), is_lost);
        if again {
            let copy = Message { fate: MessageFate::Repeated, ..message };
            self.add(link, copy, due[1], false);
        }
    }

    fn add(&mut self, link: u32, message: Message, due: Option<Nanos>, is_lost: bool) {
        let number = self.first + self.kept.len() as u64;
        let fate = if is_lost { MessageFate::Lost } else { message.fate };
        self.kept.push_back(Message { fate, ..message });
        if let Some(due) = due {
            self.under_way.entry(link).or_default().push_back((due, number));
        }
        if self.kept.len() > self.options.max_count {
            self.kept.pop_front();
            self.first += 1;
        }
    }

    /// Logs a message that enters the send queue of a link, or is lost because the queue is full.
    pub(crate) fn enqueued(&mut self, link: u32, message: Message, has_room: bool) {
        if message.sent > self.options.until {
            return;
        }
        if has_room {
            let number = self.first + self.kept.len() as u64;
            self.queued.entry(link).or_default().push_back(number);
        }
        self.add(link, message, None, !has_room);
    }

    /// Logs that the link transmitted the first message of its send queue, with the due times of
    /// this message and its duplicate.
    pub(crate) fn transmitted(&mut self, link: u32, due: [Option<Nanos>; 2]) {
        let first = self.queued.get_mut(&link).and_then(VecDeque::pop_front);
        if let Some(number) = first {
            let due = due.into_iter().flatten();
            self.under_way.entry(link).or_default().extend(due.map(|at| (at, number)));
        }
    }

    /// Logs the outcome of a message at the end of its link.
    #[inline(never)]
    pub(crate) fn ended(&mut self, link: u32, now: Nanos, fate: MessageFate) {
        let Some(waiting) = self.under_way.get_mut(&link) else { return };
        // A message that waited for a paused node arrives after its due time.
        let exact = waiting.iter().position(|(due, _)| *due == now);
        let place = exact.or_else(|| waiting.iter().position(|(due, _)| *due <= now));
        let Some((_, number)) = place.and_then(|place| waiting.remove(place)) else { return };
        if fate == MessageFate::Held {
            self.held.entry(link).or_default().push_back(number);
        }
        let Some(message) = self.message(number) else { return };
        message.ended = Some(now);
        message.fate = match (message.fate, fate) {
            (MessageFate::Repeated, MessageFate::Came) => MessageFate::Repeated,
            (_, fate) => fate,
        };
    }

    /// Logs that the first held message of a link is released and arrives at `due`.
    pub(crate) fn released(&mut self, link: u32, due: Nanos) {
        let first = self.held.get_mut(&link).and_then(VecDeque::pop_front);
        if let Some(number) = first {
            self.under_way.entry(link).or_default().push_back((due, number));
        }
    }

    /// Logs that the held and the queued messages of a link are lost.
    pub(crate) fn dropped(&mut self, link: u32) {
        let held = self.held.remove(&link).unwrap_or_default();
        let queued = self.queued.remove(&link).unwrap_or_default();
        for number in held.into_iter().chain(queued) {
            if let Some(message) = self.message(number) {
                message.fate = MessageFate::Cut;
            }
        }
    }

    fn message(&mut self, number: u64) -> Option<&mut Message> {
        self.kept.get_mut(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }

    pub(crate) fn close(mut self) -> Messages {
        let MessageLogOptions { until, .. } = self.options;
        for message in &mut self.kept {
            // At the end time of the log, this message was still in transit.
            if message.ended.is_some_and(|ended| ended > until) {
                (message.ended, message.fate) = (None, MessageFate::UnderWay);
            }
        }
        Messages { until, left_out: self.first, messages: self.kept.into() }
    }
}

impl World<'_> {
    /// Logs a packet with the due times of its original and its duplicate.
    pub(crate) fn note_sent(
        &mut self,
        link: usize,
        packet: &Packet<AnyMessage>,
        due: [Option<Nanos>; 2],
    ) {
        if let Some(message) = self.describe_packet(link, packet, MessageFate::UnderWay)
            && let Some(message_log) = &mut self.message_log
        {
            message_log.sent(link as u32, message, due);
        }
    }

    /// Logs a packet that enters the send queue of a link, or is lost because the queue is full.
    pub(crate) fn note_enqueued(&mut self, link: usize, message: Option<Message>, has_room: bool) {
        if let Some(message) = message
            && let Some(message_log) = &mut self.message_log
        {
            message_log.enqueued(link as u32, message, has_room);
        }
    }

    /// Logs that the link transmitted the first packet of its send queue.
    pub(crate) fn note_transmitted(&mut self, link: usize, due: [Option<Nanos>; 2]) {
        if let Some(message_log) = &mut self.message_log {
            message_log.transmitted(link as u32, due);
        }
    }

    /// Logs an old packet that a replay fault repeats.
    pub(crate) fn note_repeated(&mut self, link: usize, packet: &Packet<AnyMessage>, due: Nanos) {
        if let Some(message) = self.describe_packet(link, packet, MessageFate::Repeated)
            && let Some(message_log) = &mut self.message_log
        {
            message_log.sent(link as u32, message, [Some(due), None]);
        }
    }

    /// Logs the outcome of the packet that reaches the end of the link now.
    #[inline(always)]
    pub(crate) fn note_end(&mut self, link: usize, fate: MessageFate) {
        if let Some(message_log) = &mut self.message_log {
            message_log.ended(link as u32, self.now, fate);
        }
    }

    /// Logs that the first held packet of a link is released.
    pub(crate) fn note_released(&mut self, link: usize, due: Nanos) {
        if let Some(message_log) = &mut self.message_log {
            message_log.released(link as u32, due);
        }
    }

    /// Logs that the held and the queued packets of a link are lost.
    pub(crate) fn note_dropped(&mut self, link: usize) {
        if let Some(message_log) = &mut self.message_log {
            message_log.dropped(link as u32);
        }
    }

    /// Description of a packet; `None` without a message log.
    pub(crate) fn describe_packet(
        &self,
        link: usize,
        packet: &Packet<AnyMessage>,
        fate: MessageFate,
    ) -> Option<Message> {
        self.message_log.as_ref()?;
        let endpoints = self.nodes.len() + 1;
        let end = |number: usize| (number > 0).then_some(NodeId(number as u16));
        let (label, term) = match packet {
            Packet::Peer(message) => message.describe(),
            Packet::Damaged(_) => ("damaged frame".to_owned(), None),
            Packet::Up { client, content, .. } => {
                (self.of_client(*client, describe_up(content)), None)
            }
            Packet::Down { client, content, .. } => {
                (self.of_client(*client, describe_down(content)), None)
            }
        };
        let (from, to) = (end(link / endpoints), end(link % endpoints));
        Some(Message { from, to, sent: self.now, ended: None, label, term, fate })
    }

    fn of_client(&self, client: u32, content: &str) -> String {
        match &self.clients[client as usize] {
            Some(sim_client) => format!("{content} of client {}", sim_client.process),
            None => format!("{content} of a client that is gone"),
        }
    }
}

const fn describe_up(content: &Up) -> &'static str {
    match content {
        Up::Open => "connect",
        Up::Frame(_) => "request",
        Up::Damaged(_) => "damaged request",
        Up::Close => "close",
    }
}

const fn describe_down(content: &Down) -> &'static str {
    match content {
        Down::Opened => "connected",
        Down::Refused => "refused",
        Down::Frame(_) => "reply",
        Down::Damaged(_) => "damaged reply",
        Down::Closed => "closed",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(sent: u64) -> Message {
        Message {
            from: None,
            to: None,
            sent: Nanos(sent),
            ended: None,
            label: sent.to_string(),
            term: None,
            fate: MessageFate::UnderWay,
        }
    }

    fn message_log(max_count: usize) -> MessageLog {
        MessageLog::new(MessageLogOptions { until: Nanos(100), max_count })
    }

    #[test]
    fn each_message_has_its_own_outcome() {
        let mut message_log = message_log(10);
        message_log.sent(1, message(1), [Some(Nanos(5)), None]);
        message_log.sent(1, message(2), [None, None]);
        message_log.sent(1, message(3), [Some(Nanos(4)), Some(Nanos(9))]);
        message_log.sent(2, message(4), [Some(Nanos(8)), None]);
        message_log.sent(1, message(101), [Some(Nanos(102)), None]);
        message_log.ended(1, Nanos(4), MessageFate::Came);
        message_log.ended(1, Nanos(5), MessageFate::Cut);
        message_log.ended(2, Nanos(8), MessageFate::Held);
        message_log.released(2, Nanos(20));
        message_log.ended(1, Nanos(9), MessageFate::Came);
        message_log.ended(2, Nanos(200), MessageFate::Came);
        let fates: Vec<_> = message_log
            .close()
            .messages
            .into_iter()
            .map(|it| (it.sent.0, it.ended.map(|at| at.0), it.fate))
            .collect();
        assert_eq!(
            fates,
            [
                (1, Some(5), MessageFate::Cut),
                (2, None, MessageFate::Lost),
                (3, Some(4), MessageFate::Came),
                (3, Some(9), MessageFate::Repeated),
                (4, None, MessageFate::UnderWay),
            ]
        );
    }

    #[test]
    fn the_log_keeps_only_the_last_messages() {
        let mut message_log = message_log(3);
        for sent in 0..10 {
            message_log.sent(1, message(sent), [Some(Nanos(sent + 20)), None]);
        }
        for sent in 0..10 {
            message_log.ended(1, Nanos(sent + 20), MessageFate::Came);
        }
        let messages = message_log.close();
        assert_eq!((messages.left_out, messages.messages.len()), (7, 3));
        assert!(messages.messages.iter().all(|it| it.fate == MessageFate::Came));
    }
}
