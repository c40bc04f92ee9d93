//! Message of any protocol.

use std::any::Any;
use std::fmt::{self, Debug};

use postcard::ser_flavors::Size;

use crate::{Core, encode_frame};

/// Message of a core. It prints as the core's own message does.
pub struct AnyMessage(Box<dyn Message>);

trait Message: Any + Send {
    fn duplicate(&self) -> AnyMessage;
    fn content(&self) -> &dyn Debug;
    fn describe(&self) -> (String, Option<u64>);
    fn size(&self) -> usize;
    fn frame(&self) -> Vec<u8>;
}

struct MessageOf<C: Core>(C::Message);

impl<C: Core> Message for MessageOf<C> {
    fn duplicate(&self) -> AnyMessage {
        AnyMessage::of::<C>(self.0.clone())
    }

    fn content(&self) -> &dyn Debug {
        &self.0
    }

    fn describe(&self) -> (String, Option<u64>) {
        C::describe_message(&self.0)
    }

    fn size(&self) -> usize {
        postcard::serialize_with_flavor(&self.0, Size::default()).unwrap_or(0)
    }

    fn frame(&self) -> Vec<u8> {
        encode_frame(&self.0)
    }
}

impl AnyMessage {
    pub(super) fn of<C: Core>(message: C::Message) -> AnyMessage {
        AnyMessage(Box::new(MessageOf::<C>(message)))
    }

    /// The core's own message; `None` if it belongs to another protocol.
    pub(super) fn into_own<C: Core>(self) -> Option<C::Message> {
        (self.0 as Box<dyn Any>).downcast::<MessageOf<C>>().ok().map(|own| own.0)
    }

    /// See [`Core::describe_message`].
    pub fn describe(&self) -> (String, Option<u64>) {
        self.0.describe()
    }

    /// Number of bytes of the encoded message, without a checksum.
    pub fn size(&self) -> usize {
        self.0.size()
    }

    /// See [`encode_frame`].
    pub fn frame(&self) -> Vec<u8> {
        self.0.frame()
    }
}

impl Clone for AnyMessage {
    fn clone(&self) -> AnyMessage {
        self.0.duplicate()
    }
}

impl Debug for AnyMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.content().fmt(f)
    }
}

/// Message that cannot be encoded, with the function that labels it. Its frame has only the label,
/// which is enough for a corruption to fail the checksum.
struct Opaque<M>(M, fn(&M) -> String);

impl<M: Clone + Debug + Send + 'static> Message for Opaque<M> {
    fn duplicate(&self) -> AnyMessage {
        AnyMessage::opaque(self.0.clone(), self.1)
    }

    fn content(&self) -> &dyn Debug {
        &self.0
    }

    fn describe(&self) -> (String, Option<u64>) {
        (self.1(&self.0), None)
    }

    fn size(&self) -> usize {
        0
    }

    fn frame(&self) -> Vec<u8> {
        encode_frame(&self.1(&self.0))
    }
}

impl AnyMessage {
    /// Message that only the simulator can carry.
    pub fn opaque<M: Clone + Debug + Send + 'static>(message: M, label: fn(&M) -> String) -> Self {
        AnyMessage(Box::new(Opaque(message, label)))
    }

    /// Content of an [opaque](AnyMessage::opaque) message; `None` if it has another type.
    pub fn into_opaque<M: 'static>(self) -> Option<M> {
        (self.0 as Box<dyn Any>).downcast::<Opaque<M>>().ok().map(|own| own.0)
    }
}
