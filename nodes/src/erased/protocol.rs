//! A protocol as a value.

use tribunal_history::NodeId;

use super::core::Gated;
use super::{AnyCore, AnyMessage};
use crate::store::{StoreError, decode_records};
use crate::{Config, Core, CoreVisitor, Explored, Recovered, Refused, decode_frame, visit};

type Recover = fn(&Config, NodeId, Recovered<Vec<u8>>) -> Result<Box<dyn AnyCore>, Unrecovered>;

/// Functions of a [`Core`] that need no running core.
#[derive(Clone, Copy, Debug)]
pub struct Protocol {
    /// Decodes the records of a store, and passes them to [`Core::recover`].
    pub recover: Recover,
    /// See [`decode_frame`].
    pub decode: fn(&[u8]) -> Option<AnyMessage>,
    /// See [`Core::groups`].
    pub groups: fn(&Config) -> u16,
}

/// Reason why a core did not start from its records.
#[derive(Debug, thiserror::Error)]
pub enum Unrecovered {
    /// A record is not one of this protocol.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The core refused the records.
    #[error(transparent)]
    Refused(#[from] Refused),
}

impl Protocol {
    /// Protocol of this core.
    pub fn of<C: Core>() -> Protocol {
        Protocol {
            recover: |config, me, stored| {
                Ok(Box::new(Gated::new(C::recover(config, me, decode_records(stored)?)?)))
            },
            decode: |frame| decode_frame(frame).map(AnyMessage::of::<C>),
            groups: C::groups,
        }
    }

    /// Registered protocol with this name.
    pub fn named(name: &str) -> Option<Protocol> {
        struct Erase;

        impl CoreVisitor for Erase {
            type Out = Protocol;
            fn visit<C: Explored>(self) -> Protocol {
                Protocol::of::<C>()
            }
        }

        visit(name, Erase)
    }
}
