//! Checkers by name, as `--model` accepts them, and the choice of those that fit a history.

mod accepted_settings;
mod begun;
mod form;
mod other_start;
mod own_starts;
mod settings;
mod shape;
#[cfg(test)]
mod tests;
mod versions;

pub use form::Form;
pub use settings::{Parameter, SettingError, Settings};
pub use shape::Shape;

use std::collections::BTreeSet;

use tribunal_history::{Call, History, Value};

use crate::accounting;
use crate::{
    AppendList, BoundedStaleness, CausalConsistency, Checker, Convergence, Counter, FencedLock,
    FetchAndAdd, FifoQueue, IdGenerator, Isolation, IsolationLevel, Linearizable, Log,
    MultiRegister, Mutex, PerKeySequential, Pram, PriorityQueue, Regular, Semaphore,
    SequentialConsistency, SessionGuarantees, Set, Stack, StrictlyLinearizable, UnorderedQueue,
};

/// Checker with its name, description and constructor.
#[derive(Clone, Copy, Debug)]
pub struct Named {
    /// Name, such as `register`.
    pub name: &'static str,
    /// Description in one line.
    pub about: &'static str,
    /// Forms of the operations that the checker judges. Empty if this is only another name of a
    /// checker.
    pub operations: &'static [Form],
    /// Other checkers for operations of the same forms. If this checker fits a history, they apply
    /// only on request, because their objects are less common or they judge another promise.
    pub rather_than: &'static [&'static str],
    /// Constructor with the default settings.
    pub make: fn() -> Box<dyn Checker>,
}

impl Named {
    /// Whether the checker supports all these functions.
    pub fn knows(&self, functions: &BTreeSet<&str>) -> bool {
        let has = |name: &&str| self.operations.iter().any(|form| form.function == *name);
        functions.iter().all(has)
    }

    /// Whether every call has the form of one of the checker's operations. O(operations and the
    /// lengths of their values).
    pub fn fits(&self, calls: &[Call], history: &History) -> bool {
        let is_own = |call: &Call| self.operations.iter().any(|form| form.fits(call, history));
        calls.iter().all(is_own)
    }

    /// Settings that the checker accepts. `initial`, the value with which objects begin, comes
    /// first if the checker accepts it. Empty for a checker that is not in [`CHECKERS`].
    pub fn parameters(&self) -> &'static [Parameter] {
        accepted_settings::find(self.name).map_or(&[], |accepted| accepted.parameters)
    }

    /// Checker with these settings.
    ///
    /// # Errors
    ///
    /// If the checker has no such option, or the option does not accept the value.
    pub fn make_with(&self, settings: &Settings) -> Result<Box<dyn Checker>, SettingError> {
        match accepted_settings::find(self.name) {
            _ if *settings == Settings::default() => Ok((self.make)()),
            Some(accepted) => accepted.make(settings),
            None => match (settings.options.keys().next(), &settings.initial) {
                (Some(name), _) => {
                    let (name, known) = (name.clone(), "it has none".to_owned());
                    Err(SettingError::Unknown { model: self.name, name, known })
                }
                (None, None | Some(Value::Nil)) => Ok((self.make)()),
                (None, Some(_)) => Err(SettingError::Start { model: self.name }),
            },
        }
    }
}

/// Checkers that also fit the operations of a map: for values with revisions, or for weaker
/// consistency models.
const BESIDES_MAP: &[&str] = &[
    "versioned",
    "sequential",
    "sequential-per-key",
    "causal",
    "causal-convergence",
    "pram",
    "session",
    "regular",
    "staleness",
    "convergence",
];

/// Checkers that also fit the operations of a register, including `kv`.
const BESIDES_REGISTER: &[&str] = &[
    "strict-register",
    "kv",
    "versioned",
    "sequential",
    "sequential-per-key",
    "causal",
    "causal-convergence",
    "pram",
    "session",
    "regular",
    "staleness",
    "convergence",
];

/// All checkers that need only a history: first the models of linearizability, then the others.
pub const CHECKERS: &[Named] = &[
    Named {
        name: "register",
        about: "linearizable registers: read, write, cas",
        operations: form::REGISTER,
        rather_than: BESIDES_REGISTER,
        make: || Box::new(Linearizable::register()),
    },
    Named {
        name: "cas-register",
        about: "another name of register",
        operations: &[],
        rather_than: &[],
        make: || Box::new(Linearizable::register()),
    },
    Named {
        name: "strict-register",
        about: "as register; a change with the error given-up happened by its end, or never",
        operations: form::REGISTER,
        rather_than: &[],
        make: || Box::new(StrictlyLinearizable::register()),
    },
    Named {
        name: "kv",
        about: "linearizable keys of a map: get, put, append, delete, cas",
        operations: form::MAP,
        rather_than: BESIDES_MAP,
        make: || Box::new(Linearizable::kv()),
    },
    Named {
        name: "append-list",
        about: "linearizable lists that only grow: append, read",
        operations: form::APPEND_LIST,
        rather_than: &[],
        make: || Box::new(Linearizable::new(AppendList)),
    },
    Named {
        name: "versioned",
        about: "linearizable registers with revisions: read, write, cas by revision",
        operations: form::VERSIONED,
        rather_than: &["versioned-store"],
        make: || Box::new(versions::Versions),
    },
    Named {
        name: "versioned-store",
        about: "as versioned, with one revision that counts the writes of all keys, as in etcd",
        operations: form::VERSIONED,
        rather_than: &[],
        make: || Box::new(accounting::StoreRevisions::new()),
    },
    Named {
        name: "log-linearizable",
        about: "linearizable logs: send, which answers the offset, poll from an offset",
        operations: form::OFFSETS,
        rather_than: &[],
        make: || Box::new(Linearizable::new(Log)),
    },
    Named {
        name: "fetch-add",
        about: "linearizable numbers: fetch-add, which answers the old value, read",
        operations: form::FETCH_ADD,
        rather_than: &[],
        make: || Box::new(Linearizable::new(FetchAndAdd)),
    },
    Named {
        name: "fifo-queue",
        about: "linearizable queues: enqueue, dequeue, peek, drain; first in, first out",
        operations: form::QUEUE,
        rather_than: &[],
        make: || Box::new(Linearizable::new(FifoQueue::new())),
    },
    Named {
        name: "queue-linearizable",
        about: "another name of fifo-queue",
        operations: &[],
        rather_than: &[],
        make: || Box::new(Linearizable::new(FifoQueue::new())),
    },
    Named {
        name: "unordered-queue",
        about: "linearizable queues without an order: enqueue, dequeue, peek, drain",
        operations: form::QUEUE,
        rather_than: &[],
        make: || Box::new(Linearizable::new(UnorderedQueue::new())),
    },
    Named {
        name: "stack",
        about: "linearizable stacks: push, pop, peek; last in, first out",
        operations: form::STACK,
        rather_than: &[],
        make: || Box::new(Linearizable::new(Stack::new())),
    },
    Named {
        name: "priority-queue",
        about: "linearizable priority queues of integers: enqueue, dequeue, peek, drain",
        operations: form::NUMBER_QUEUE,
        rather_than: &[],
        make: || Box::new(Linearizable::new(PriorityQueue::new())),
    },
    Named {
        name: "set-linearizable",
        about: "linearizable sets: add, remove, contains, read",
        operations: form::SET,
        rather_than: &[],
        make: || Box::new(Linearizable::new(Set::new())),
    },
    Named {
        name: "counter-linearizable",
        about: "linearizable counters: add any number, read",
        operations: form::COUNTER,
        rather_than: &[],
        make: || Box::new(Linearizable::new(Counter)),
    },
    Named {
        name: "id-generator",
        about: "generators of unique ids: generate",
        operations: form::IDS,
        rather_than: &[],
        make: || Box::new(Linearizable::new(IdGenerator::new())),
    },
    Named {
        name: "mutex",
        about: "locks with one holder, the process: acquire, release",
        operations: form::LOCK,
        rather_than: &["reentrant-mutex", "semaphore"],
        make: || Box::new(Linearizable::new(Mutex::new())),
    },
    Named {
        name: "reentrant-mutex",
        about: "locks as in mutex, whose holder may acquire again",
        operations: form::LOCK,
        rather_than: &[],
        make: || Box::new(Linearizable::new(Mutex::reentrant(u32::MAX))),
    },
    Named {
        name: "fenced-lock",
        about: "locks whose acquire answers a token greater than all earlier ones",
        operations: form::FENCED_LOCK,
        rather_than: &[],
        make: || Box::new(Linearizable::new(FencedLock)),
    },
    Named {
        name: "semaphore",
        about: "semaphores with one permit: locks that any process may release",
        operations: form::PERMIT,
        rather_than: &[],
        make: || Box::new(Linearizable::new(Semaphore::new(1))),
    },
    Named {
        name: "multi-register",
        about: "atomic transactions of reads and writes on several registers: txn",
        operations: form::TRANSACTIONS,
        rather_than: &["all-or-nothing", "list-append", "rw-register"],
        make: || Box::new(Linearizable::new(MultiRegister::new())),
    },
    Named {
        name: "list-append",
        about: "isolation levels of transactions that append to lists and read them: txn",
        operations: form::LIST_APPEND,
        rather_than: &[],
        make: || Box::new(Isolation::list_append(IsolationLevel::STRICT_SERIALIZABLE)),
    },
    Named {
        name: "rw-register",
        about: "isolation levels of transactions that read registers and write unique values: txn",
        operations: form::RW_REGISTER,
        rather_than: &[],
        make: || Box::new(Isolation::rw_register(IsolationLevel::STRICT_SERIALIZABLE)),
    },
    Named {
        name: "sequential",
        about: "one order of all operations that keeps the order of each process",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(SequentialConsistency),
    },
    Named {
        name: "sequential-per-key",
        about: "as sequential, for each key alone",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(PerKeySequential),
    },
    Named {
        name: "causal",
        about: "a read sees every write that causally precedes it",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(CausalConsistency::causal()),
    },
    Named {
        name: "causal-convergence",
        about: "as causal, with one order of concurrent writes",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(CausalConsistency::convergent()),
    },
    Named {
        name: "pram",
        about: "each process sees the writes of every other process in order",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(Pram),
    },
    Named {
        name: "session",
        about: "read your writes, monotonic reads and writes, writes follow reads",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(SessionGuarantees),
    },
    Named {
        name: "regular",
        about: "a read sees the last write that ended, or a concurrent one",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(Regular),
    },
    Named {
        name: "staleness",
        about: "age of the values that reads return, in time and in versions",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(BoundedStaleness::measured()),
    },
    Named {
        name: "convergence",
        about: "in the end all processes read the same value",
        operations: form::CELLS,
        rather_than: &[],
        make: || Box::new(Convergence::at_once()),
    },
    Named {
        name: "set",
        about: "Jepsen's set: every added element is in the final read",
        operations: form::GROWING_SET,
        rather_than: &[],
        make: || Box::new(accounting::Set),
    },
    Named {
        name: "set-full",
        about: "Jepsen's set-full: whether each element was stable, lost, stale or duplicated",
        operations: form::GROWING_SET,
        rather_than: &[],
        make: || Box::new(accounting::SetFull::new()),
    },
    Named {
        name: "set-full-linearizable",
        about: "as set-full, and no read is stale",
        operations: form::GROWING_SET,
        rather_than: &[],
        make: || Box::new(accounting::SetFull::linearizable()),
    },
    Named {
        name: "total-queue",
        about: "Jepsen's total-queue: every element comes out once",
        operations: form::TOTAL_QUEUE,
        rather_than: &[],
        make: || Box::new(accounting::TotalQueue::exactly_once()),
    },
    Named {
        name: "unique-ids",
        about: "no id is generated twice",
        operations: form::IDS,
        rather_than: &["id-generator"],
        make: || Box::new(accounting::UniqueIds),
    },
    Named {
        name: "echo",
        about: "Maelstrom's echo: every answer repeats its request",
        operations: form::ECHO,
        rather_than: &[],
        make: || Box::new(accounting::Echo),
    },
    Named {
        name: "counter",
        about: "Jepsen's counter: every read is within the bounds that the additions allow",
        operations: form::COUNTER,
        rather_than: &["counter-linearizable", "pn-counter"],
        make: || Box::new(accounting::CounterBounds),
    },
    Named {
        name: "pn-counter",
        about: "every final read of a counter is a possible sum of the additions",
        operations: form::COUNTER,
        rather_than: &[],
        make: || Box::new(accounting::PnCounter),
    },
    Named {
        name: "all-or-nothing",
        about: "transactions see each other whole or not at all",
        operations: form::TRANSACTIONS,
        rather_than: &[],
        make: || Box::new(accounting::AllOrNothing),
    },
    Named {
        name: "long-fork",
        about: "no two reads see two writes in opposite orders",
        operations: form::FORKS,
        rather_than: &[],
        make: || Box::new(accounting::LongFork::new()),
    },
    Named {
        name: "bank",
        about: "transfers keep the total, and no balance is negative",
        operations: form::BANK,
        rather_than: &[],
        make: || Box::new(accounting::Bank::new()),
    },
    Named {
        name: "bank-negative",
        about: "as bank, with negative balances allowed",
        operations: form::BANK,
        rather_than: &[],
        make: || Box::new(accounting::Bank::new().allow_negative()),
    },
    Named {
        name: "log",
        about: "messages of a log are not lost, duplicated or reordered",
        operations: form::LOG,
        rather_than: &[],
        make: || Box::new(accounting::Log::new()),
    },
    Named {
        name: "watch",
        about: "watches and ranges of a store with revisions, as in etcd: put, delete, read, poll",
        operations: form::WATCH,
        rather_than: &[],
        make: || Box::new(accounting::Watch),
    },
    Named {
        name: "causal-reverse",
        about: "no read shows a write without those that ended before it began",
        operations: form::INSERTS,
        rather_than: &[],
        make: || Box::new(accounting::CausalReverse),
    },
];

/// Checker with this name.
pub fn find_checker(name: &str) -> Option<&'static Named> {
    CHECKERS.iter().find(|named| named.name == name)
}
