//! Commands on their way into the Raft group of a shard.
//!
//! A node has one batch at a time in each group. Single commands would overtake each other on their
//! way to the leader, and their repetitions would fill a slow log faster than it commits them.

use super::command::Command;
use crate::machine::encode;

/// Size in bytes from which a batch takes no further command.
const BATCH_BYTES: usize = 32 * 1024;
/// Maximum number of waiting commands. Further ones count as lost.
const WAITING_MAX: usize = 1_024;
/// Ticks after which a batch without an answer counts as lost. Each loss in a row doubles them, up
/// to the second number.
const PATIENCE: (u32, u32) = (2, 16);

/// Commands of one node for one shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Batches {
    waiting: Vec<Command>,
    /// Batch that has no answer yet; empty if there is none.
    sent: Vec<Command>,
    /// Number of the last batch.
    number: u32,
    ticks: u32,
    patience: u32,
}

impl Default for Batches {
    fn default() -> Batches {
        Batches { waiting: Vec::new(), sent: Vec::new(), number: 0, ticks: 0, patience: PATIENCE.0 }
    }
}

impl Batches {
    /// Adds a command, unless an equal one is on its way.
    pub(super) fn push(&mut self, command: Command) {
        let is_known = self.sent.contains(&command) || self.waiting.contains(&command);
        if !is_known && self.waiting.len() < WAITING_MAX {
            self.waiting.push(command);
        }
    }

    /// Number and bytes of the next batch; `None` if none waits or the last one has no answer yet.
    pub(super) fn next(&mut self) -> Option<(u32, Vec<u8>)> {
        if !self.sent.is_empty() || self.waiting.is_empty() {
            return None;
        }
        let mut bytes = 0;
        let has_room = |it: &&Command| {
            let before = bytes;
            bytes += encode(it).len();
            before < BATCH_BYTES
        };
        let count = self.waiting.iter().take_while(has_room).count();
        self.sent = self.waiting.drain(..count).collect();
        (self.number, self.ticks) = (self.number.wrapping_add(1), 0);
        Some((self.number, encode(&self.sent)))
    }

    /// Ends the batch with this number, which the group has applied or refused.
    pub(super) fn answered(&mut self, number: u32) {
        if number == self.number && !self.sent.is_empty() {
            self.sent.clear();
            (self.ticks, self.patience) = (0, PATIENCE.0.max(self.patience - 1));
        }
    }

    /// Counts a tick. The senders of the commands in a lost batch repeat them.
    pub(super) fn tick(&mut self) {
        self.ticks += u32::from(!self.sent.is_empty());
        if self.ticks > self.patience {
            self.sent.clear();
            (self.ticks, self.patience) = (0, PATIENCE.1.min(self.patience * 2));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::decode;

    fn next(batches: &mut Batches) -> Option<(u32, Vec<Command>)> {
        batches.next().map(|(number, bytes)| (number, decode(&bytes).unwrap()))
    }

    #[test]
    fn commands_wait_for_the_answer_to_the_last_batch() {
        let mut batches = Batches::default();
        batches.push(Command::Ping);
        assert_eq!(next(&mut batches), Some((1, vec![Command::Ping])));
        for command in [Command::Ping, Command::Restarted, Command::Restarted] {
            batches.push(command);
        }
        batches.answered(0);
        assert_eq!(next(&mut batches), None);
        batches.answered(1);
        assert_eq!(next(&mut batches), Some((2, vec![Command::Restarted])));
    }

    #[test]
    fn each_lost_batch_doubles_the_wait() {
        let mut batches = Batches::default();
        let mut sends = |_: &u32| {
            batches.tick();
            batches.push(Command::Ping);
            batches.next().is_some()
        };
        assert_eq!((0..60).filter(&mut sends).collect::<Vec<_>>(), [0, 3, 8, 17, 34, 51]);
    }
}
