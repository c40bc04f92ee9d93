//! Facts about atomic commitment for the explorer.

use tribunal_history::{Function, Nanos, NodeId, Operation, Value};

use super::placement::{Placement, Ring, shard_count, slot_of};
use super::request::NO_SESSION;
use super::{Commit, Message, Record};
use crate::{Config, Core, Explored, RequestBody};

/// Number of keys among which one for each shard is searched.
const KEYS_MAX: i64 = 1_000;

impl Explored for Commit {
    const TIMER: &str = "timer";

    /// Each event of the timer is a whole timeout.
    fn adapt(config: &mut Config, _late: Nanos) {
        config.commit.ticks = 1;
    }

    /// All nodes are alike, so one coordinator is enough.
    fn takes_commands(&self) -> bool {
        self.me == NodeId(1)
    }

    /// Transaction that writes one key on each shard.
    fn command(config: &Config, number: u8) -> Option<RequestBody> {
        let placement = Placement::of(Ring::first(config), config);
        let write = |shard| {
            let mut keys = (0..KEYS_MAX).map(Value::Int);
            let key = keys.find(|key| placement.shard(slot_of(key)) == shard)?;
            Some(Value::List([Value::text("w"), key, Value::Int(number.into())].into()))
        };
        let steps = Value::List((0..shard_count(config)).filter_map(write).collect());
        let operation = Operation::new(Function::Txn, Value::Nil, steps);
        Some(RequestBody::Command { session: NO_SESSION, sequence: 0, operation })
    }

    /// Nodes count timer events, and read no clock.
    fn asks_time(_message: &Message) -> bool {
        false
    }

    fn sentence(message: &Message) -> String {
        match message {
            Message::Command { command, .. } => command.to_string(),
            Message::Reply { reply, .. } => reply.to_string(),
            Message::Ring(_) | Message::Group(_) => Commit::describe_message(message).0,
        }
    }

    fn written(record: &Record) -> String {
        match record {
            Record::Incarnation(number) => format!("incarnation {number}"),
            Record::Command(command) => format!("the command to {command}"),
            Record::Group(record) => format!("{record:?}"),
        }
    }
}
