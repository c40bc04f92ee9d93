//! Nodes and messages behind trait objects, so that the search is compiled once and not for each
//! protocol. The tables look most steps up, so the indirection is rare.

use std::any::Any;
use std::fmt::{self, Debug};
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;

use foldhash::fast::FixedState;
use tribunal_history::{Nanos, NodeId};
use tribunal_nodes::{Config, CoreVisitor, Explored, ReplicatedLog, TimerId, visit};

use crate::explored_node::{ExploredNode, Input, NodeOutput, fresh_disk};
use crate::setup::Rules;

/// Functions of an [`Explored`] core that need no node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Protocol {
    pub(crate) timer: &'static str,
    pub(crate) adapt: fn(&mut Config, Nanos),
    pub(crate) leave_request: fn() -> Option<AnyMessage>,
    /// Starts a node for the first time.
    pub(crate) start: fn(&Rules, NodeId) -> Result<AnyNode, String>,
}

impl Protocol {
    /// Registered protocol with this name.
    pub(crate) fn named(name: &str) -> Option<Protocol> {
        struct Erase;

        impl CoreVisitor for Erase {
            type Out = Protocol;
            fn visit<C: Explored>(self) -> Protocol {
                Protocol {
                    timer: C::TIMER,
                    adapt: C::adapt,
                    leave_request: || C::leave_request().map(message_of::<C>),
                    start: |rules, me| {
                        let (disk, output) = (fresh_disk::<C>(rules), &mut NodeOutput::default());
                        Ok(Box::new(ExploredNode::start(rules, me, disk, output)?))
                    },
                }
            }
        }

        visit(name, Erase)
    }
}

/// Equality and hash of a value behind a trait object.
pub(crate) trait Comparable: Any + Send + Sync {
    fn equals(&self, other: &dyn Any) -> bool;
    fn digest(&self) -> u64;
}

impl<T: Any + Send + Sync + Eq + Hash> Comparable for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref() == Some(self)
    }

    fn digest(&self) -> u64 {
        FixedState::default().hash_one(self)
    }
}

pub(crate) type AnyNode = Box<dyn Node>;

/// An [`ExploredNode`].
pub(crate) trait Node: Comparable {
    /// See [`ExploredNode::after`].
    fn next(
        &self,
        rules: &Rules,
        me: NodeId,
        input: &Input,
        output: &mut NodeOutput,
    ) -> Result<AnyNode, String>;

    fn as_log(&self) -> Option<&dyn ReplicatedLog>;

    fn takes_commands(&self) -> bool;

    fn has_timer(&self, timer: TimerId) -> bool;

    /// See [`Explored::round`]; 0 for a core without a log.
    fn round(&self) -> u64;

    /// Number of operations on the disk that are not synced.
    fn unsynced(&self) -> usize;

    /// See [`Explored::epoch_on_disk`].
    fn epoch_on_disk(&self) -> u64;

    /// Description of each operation of the oldest unsynced write.
    fn oldest_write(&self) -> Vec<String>;

    fn leads(&self) -> bool {
        self.as_log().is_some_and(|log| log.leads())
    }
}

pub(crate) type AnyMessage = Arc<dyn Message>;

/// Message of a core, with the functions that [`Explored`] has for it.
pub(crate) trait Message: Comparable {
    /// The core's own message.
    fn content(&self) -> &dyn Any;
    fn asks_time(&self) -> bool;
    fn is_obsolete(&self, epoch_on_disk: u64) -> bool;
    fn describe(&self) -> (String, Option<u64>);
    fn sentence(&self) -> String;
    fn to_json(&self) -> serde_json::Value;
}

#[derive(PartialEq, Eq, Hash)]
struct MessageOf<C: Explored>(C::Message);

pub(crate) fn message_of<C: Explored>(message: C::Message) -> AnyMessage {
    Arc::new(MessageOf::<C>(message))
}

impl<C: Explored> Message for MessageOf<C> {
    fn content(&self) -> &dyn Any {
        &self.0
    }

    fn asks_time(&self) -> bool {
        C::asks_time(&self.0)
    }

    fn is_obsolete(&self, epoch_on_disk: u64) -> bool {
        C::is_obsolete(&self.0, epoch_on_disk)
    }

    fn describe(&self) -> (String, Option<u64>) {
        C::describe_message(&self.0)
    }

    fn sentence(&self) -> String {
        C::sentence(&self.0)
    }

    fn to_json(&self) -> serde_json::Value {
        serde_json::to_value(&self.0).expect("invariant: messages are plain data")
    }
}

/// Lets tables hold the objects of these traits.
macro_rules! comparable {
    ($($name:ident),*) => {$(
        impl PartialEq for dyn $name {
            fn eq(&self, other: &Self) -> bool {
                Comparable::equals(self, other)
            }
        }

        impl Eq for dyn $name {}

        impl Hash for dyn $name {
            fn hash<H: Hasher>(&self, hasher: &mut H) {
                hasher.write_u64(Comparable::digest(self));
            }
        }

        impl Debug for dyn $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({:x})", stringify!($name), Comparable::digest(self))
            }
        }
    )*};
}

comparable!(Node, Message);
