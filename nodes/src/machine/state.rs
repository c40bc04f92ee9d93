//! Interface of replicated objects, and the list of all objects.

use std::fmt::Debug;
use std::hash::Hash;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Object, Operation, Value};

use super::objects::{Bank, Counter, Lock, Log, Map, Queue, Set};
use super::{decode, encode};
use crate::commit::Shard;
use crate::discovery::Catalog;
use crate::lock_service::LockTable;
use crate::scheduler::Jobs;
use crate::{Config, Refusal};

/// Objects that any replicated log serves by itself. The others have no state, as [`Object::Echo`],
/// or belong to one kind of system, as [`Object::Leader`] to elections.
pub const REPLICATED: &[Object] = &[
    Object::Register,
    Object::Map,
    Object::MultiRegister,
    Object::Queue,
    Object::Set,
    Object::Counter,
    Object::Ids,
    Object::Lock,
    Object::Log,
    Object::Consensus,
    Object::MultiList,
    Object::Bank,
];

/// Maximum size of a value in an operation, in bytes as counted by `bytes`.
pub const VALUE_BYTES_MAX: usize = 1 << 20;

/// Maximum size of a key, in bytes as counted by `bytes`.
pub const KEY_BYTES_MAX: usize = 64 << 10;

/// Result of an operation: the value for the client or the reason of the refusal. `None` stands for
/// the operation's own argument, so that sessions need not store a copy.
pub type Answer = Result<Option<Value>, Refusal>;

/// Replicated object. Must be deterministic: equal operations at equal positions give equal states.
pub trait StateMachine: Clone + Debug + Default + Eq + Hash + Serialize + DeserializeOwned {
    /// Applies an operation; `position` is its position in the replicated log.
    ///
    /// # Errors
    /// If the object refuses the operation. The object is then unchanged.
    fn apply(&mut self, position: u64, operation: &Operation) -> Answer;

    /// Answers a read ([`is_read`]).
    ///
    /// # Errors
    /// If the object does not support this read.
    fn read(&self, operation: &Operation) -> Answer;
}

macro_rules! state_machines {
    ($($name:ident holds $($object:ident)|+),* $(,)?) => {
        /// State of one object. New variants may be added only at the end, because the stored
        /// format contains their position.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum State {
            $(#[doc = concat!("A [`", stringify!($name), "`].")] $name($name),)*
            /// State of the lock service.
            LockTable(LockTable),
            /// State of discovery.
            Catalog(Catalog),
            /// One shard of atomic commitment.
            Shard(Box<Shard>),
            /// State of the scheduler.
            Jobs(Jobs),
        }

        impl State {
            /// Creates the initial state of the configured object or shard.
            pub fn new(config: &Config) -> State {
                if let Some(number) = config.commit.shard {
                    return State::Shard(Box::new(Shard::new(config, number)));
                }
                match config.object {
                    $($(Object::$object)|+ => State::$name($name::default()),)*
                    Object::LeasedLock => State::LockTable(LockTable::new(config)),
                    Object::Catalog => State::Catalog(Catalog::new(config)),
                    Object::Jobs => State::Jobs(Jobs::new(config)),
                }
            }

            /// Applies an operation, as [`StateMachine::apply`].
            ///
            /// # Errors
            /// As [`StateMachine::apply`].
            pub fn apply(&mut self, position: u64, operation: &Operation) -> Answer {
                match self {
                    $(State::$name(object) => object.apply(position, operation),)*
                    State::LockTable(table) => table.apply(position, operation),
                    State::Catalog(catalog) => catalog.apply(position, operation),
                    State::Jobs(jobs) => jobs.apply(operation),
                    State::Shard(_) => Err(Refusal::Rejected),
                }
            }

            /// Answers a read, as [`StateMachine::read`].
            ///
            /// # Errors
            /// As [`StateMachine::read`].
            pub fn read(&self, operation: &Operation) -> Answer {
                match self {
                    $(State::$name(object) => object.read(operation),)*
                    State::Catalog(catalog) => catalog.read(operation),
                    State::Jobs(jobs) => jobs.read(operation),
                    State::LockTable(_) | State::Shard(_) => Err(Refusal::Rejected),
                }
            }
        }
    };
}

impl State {
    /// Creates the initial state of `object`, with the default configuration.
    pub fn of(object: Object) -> State {
        State::new(&Config { object, ..Config::new(Vec::new()) })
    }

    /// Applies the encoded command of a service, and returns the encoded result. `None` if this
    /// state has no such command.
    pub(super) fn apply_internal(&mut self, position: u64, command: &[u8]) -> Option<Vec<u8>> {
        match self {
            State::Shard(shard) => {
                let batch: Vec<_> = decode(command).ok()?;
                return Some(encode(&batch.iter().map(|it| shard.apply(it)).collect::<Vec<_>>()));
            }
            State::LockTable(table) => table.expire(position, decode(command).ok()?),
            State::Catalog(catalog) => catalog.report(position, decode(command).ok()?),
            State::Jobs(jobs) => jobs.report(position, decode(command).ok()?),
            _ => return None,
        }
        Some(Vec::new())
    }
}

state_machines! {
    Map holds Register | Map | MultiRegister | MultiList | Consensus | Leader | LwwRegister
        | Members,
    Queue holds Queue,
    Set holds Set | OrSet,
    Counter holds Counter | Ids | PnCounter,
    Lock holds Lock,
    Log holds Log | Echo,
    Bank holds Bank | ShardedBank,
}

/// Whether a function only reads, so that a replica can answer it from its state without a log
/// entry.
pub const fn is_read(function: Function) -> bool {
    matches!(
        function,
        Function::Read | Function::Get | Function::Peek | Function::Contains | Function::Poll
    )
}

/// Returns the operation in the form that a client sends to the nodes. For operations on locks the
/// argument becomes the client's id: a lock belongs to its client, not to a session, because a
/// client may lose its session.
pub fn asked_by(client: u64, operation: &Operation) -> Operation {
    match operation.function {
        Function::Acquire | Function::Release => {
            Operation { value: Value::Int(client as i64), ..operation.clone() }
        }
        _ => operation.clone(),
    }
}

/// Boolean as histories represent it: the text `true` or `false`.
pub(crate) fn truth_value(is_so: bool) -> Value {
    Value::text(if is_so { "true" } else { "false" })
}

/// Size of a value in bytes: the length of a text; 8 for a number or nil; for a list, 8 plus 8 for
/// each element plus the sizes of the elements. The extra 8 limit lists of many empty texts.
pub(super) fn bytes(value: &Value) -> usize {
    // Uses an explicit stack instead of recursion, because a malicious client can nest lists
    // deeply.
    let own = |value: &Value| match value {
        Value::Nil | Value::Int(_) => 8,
        Value::Text(text) => text.len(),
        Value::List(items) => 8 * (1 + items.len()),
    };
    let Value::List(items) = value else { return own(value) };
    // Only lists inside lists wait, so most values need no allocation.
    let (mut total, mut next, mut waiting) = (own(value), Some(items), Vec::new());
    while let Some(items) = next {
        for item in items.iter() {
            total += own(item);
            if let Value::List(inner) = item {
                waiting.push(inner);
            }
        }
        next = waiting.pop();
    }
    total
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_counts_at_least_its_bytes_on_the_wire() {
        let empty = Value::text("");
        let lists =
            [vec![empty; 1_000], vec![Value::Nil; 1_000], vec![Value::Int(i64::MIN); 1_000]];
        for list in lists.map(|items| Value::List(items.into())) {
            assert!(postcard::to_allocvec(&list).unwrap().len() <= bytes(&list));
        }
    }

    #[test]
    fn every_object_accepts_its_functions() {
        for object in REPLICATED {
            for function in Function::ALL {
                let argument = match function {
                    Function::Cas => Value::pair(Value::Nil, Value::Int(1)),
                    Function::Append => Value::text("a"),
                    Function::Txn => Value::List([].into()),
                    Function::Poll => Value::Nil,
                    Function::Transfer => {
                        let part = |name| Value::pair(Value::text(name), Value::Int(1));
                        Value::List(["from", "to", "amount"].map(part).into())
                    }
                    _ => Value::Int(1),
                };
                let operation = Operation::new(*function, 1, argument);
                let answer = match is_read(*function) {
                    true => State::of(*object).read(&operation),
                    false => State::of(*object).apply(1, &operation),
                };
                let is_known = object.functions().contains(function);
                assert!(answer.is_ok() || !is_known, "{object} refuses {function}");
            }
        }
    }
}
