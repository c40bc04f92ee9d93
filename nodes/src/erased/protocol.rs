//! A protocol as a value.

use std::sync::Arc;

use tribunal_history::NodeId;

use super::core::Gated;
use super::{AnyCore, AnyMessage};
use crate::store::{StoreError, decode_records};
use crate::{Config, Core, CoreVisitor, Explored, Recovered, Refused, decode_frame, visit};

type Recover = dyn Fn(&Config, NodeId, Recovered<Vec<u8>>) -> Result<Box<dyn AnyCore>, Unrecovered>
    + Send
    + Sync;

/// Functions of a [`Core`] that need no running core.
#[derive(Clone)]
pub struct Protocol {
    /// Decodes the records of a store, and passes them to [`Core::recover`].
    pub recover: Arc<Recover>,
    /// See [`decode_frame`].
    pub decode: fn(&[u8]) -> Option<AnyMessage>,
    /// See [`Core::groups`].
    pub groups: fn(&Config) -> u16,
}

impl std::fmt::Debug for Protocol {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Protocol")
    }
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
            recover: Arc::new(|config, me, stored| {
                Ok(Box::new(Gated::new(C::recover(config, me, decode_records(stored)?)?)))
            }),
            decode: |frame| decode_frame(frame).map(AnyMessage::of::<C>),
            groups: C::groups,
        }
    }

    /// Protocol whose records are bytes, and whose messages are [opaque](AnyMessage::opaque).
    pub fn of_bytes(
        start: impl Fn(&Config, NodeId, Vec<Vec<u8>>) -> Box<dyn AnyCore> + Send + Sync + 'static,
    ) -> Protocol {
        Protocol {
            recover: Arc::new(move |config, me, stored| {
                Ok(start(config, me, decode_records(stored)?.records))
            }),
            decode: |_frame| None,
            groups: |_config| 1,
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
