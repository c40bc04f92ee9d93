//! Kinds of replicated objects.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Function;

macro_rules! objects {
    ($($(#[$doc:meta])* $name:ident = $text:literal: $($function:ident)+),* $(,)?) => {
        /// A kind of replicated object. Workloads, systems and checkers name the object that they
        /// use, store or judge.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Object {
            $($(#[$doc])* $name,)*
        }

        impl Object {
    /// Whether strict linearizability can be judged, because each change that takes effect has a
    /// result that is known without its answer.
    #[doc(hidden)]
    pub const fn can_be_strict(self) -> bool {
        matches!(self, Object::Register | Object::Map | Object::Set | Object::Counter)
    }

            /// All kinds.
            pub const ALL: &[Object] = &[$(Object::$name),*];

            /// Name of the kind.
            pub const fn as_str(self) -> &'static str {
                match self { $(Object::$name => $text,)* }
            }

            /// Functions that the object supports.
            pub const fn functions(self) -> &'static [Function] {
                match self { $(Object::$name => &[$(Function::$function),+],)* }
            }
        }
    };
}

objects! {
    /// One register per key.
    Register = "register": Read Write Cas,
    /// A map. A key may be missing, or have any value, including text that can be appended to.
    Map = "map": Get Put Delete Append Cas Read Write,
    /// Registers that transactions read and write together.
    MultiRegister = "multi-register": Txn,
    /// One first-in-first-out queue per key.
    Queue = "queue": Enqueue Dequeue Peek Drain,
    /// One set per key.
    Set = "set": Add Remove Contains Read,
    /// One counter per key, starting at 0.
    Counter = "counter": Add Read,
    /// One generator of unique ids per key.
    Ids = "ids": Generate,
    /// An object that returns every value it receives.
    Echo = "echo": Send,
    /// One lock per key; each hold has a higher fencing token than the one before.
    Lock = "lock": Acquire Release,
    /// One message log per key, with offsets from 0.
    Log = "log": Send Poll,
    /// One decision per key. A compare-and-set from nil proposes a value and returns the decision.
    Consensus = "consensus": Cas Read,
    /// The leader of the cluster, as known to the node that answers.
    Leader = "leader": Read,
    /// Lists that transactions read and append to together.
    MultiList = "multi-list": Txn,
    /// Accounts between which clients transfer money; a read returns all balances.
    Bank = "bank": Transfer Read,
    /// A bank whose accounts are on shards. Clients also add shards to the ring and remove them.
    ShardedBank = "sharded-bank": Transfer Read Add Remove,
    /// Locks whose holders have sessions with leases, and one file for each lock. A poll renews the
    /// client's session.
    LeasedLock = "leased-lock": Acquire Release Poll Read Write,
    /// Catalog of a service's instances. Clients register, deregister and kill instances, read the
    /// list, poll its changes, and get answers from the instances.
    Catalog = "catalog": Add Remove Delete Read Poll Get,
    /// A counter of which every node has a copy that it changes alone.
    PnCounter = "pn-counter": Add Read,
    /// A set with such copies. A removal takes away the additions that its node has seen.
    OrSet = "or-set": Add Remove Read,
    /// A register with such copies. The write with the latest time stamp wins.
    LwwRegister = "lww-register": Read Write,
    /// The members of the cluster that the answering node takes for alive.
    Members = "members": Read,
    /// One job per key, which counts words. A poll is a read that fails until the job is done.
    Jobs = "jobs": Add Read Poll,
}

impl Object {
    /// Number of accounts of [`Object::Bank`], which are named 0, 1, ….
    pub const BANK_ACCOUNTS: usize = 5;
    /// Balance with which each account of [`Object::Bank`] begins.
    pub const BANK_BALANCE: i64 = 100;

    /// Whether each node answers from its own copy, so that the nodes agree only in the end.
    pub const fn is_eventual(self) -> bool {
        use Object::{Leader, LwwRegister, Members, OrSet, PnCounter};
        matches!(self, Leader | PnCounter | OrSet | LwwRegister | Members)
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
