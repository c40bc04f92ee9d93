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

/// Empty only inside [`SpareBoxes`].
struct MessageOf<C: Core>(Option<C::Message>);

impl<C: Core> MessageOf<C> {
    fn get(&self) -> &C::Message {
        self.0.as_ref().expect("invariant: only spare boxes are empty")
    }
}

/// Largest number of boxes that a node keeps.
const SPARE_BOXES_MAX: usize = 32;

/// Boxes of received messages, which a node reuses for those that it sends.
pub(super) struct SpareBoxes<C: Core>(Vec<Box<MessageOf<C>>>);

impl<C: Core> SpareBoxes<C> {
    pub(super) const fn new() -> Self {
        SpareBoxes(Vec::new())
    }

    #[inline]
    pub(super) fn pack(&mut self, message: C::Message) -> AnyMessage {
        let mut spare = self.0.pop().unwrap_or_else(|| Box::new(MessageOf(None)));
        // The box is empty, so there is nothing to drop.
        std::mem::forget(spare.0.replace(message));
        AnyMessage(spare)
    }

    /// The core's own message; `None` if it belongs to another protocol.
    pub(super) fn unpack(&mut self, message: AnyMessage) -> Option<C::Message> {
        let mut own = (message.0 as Box<dyn Any>).downcast::<MessageOf<C>>().ok()?;
        if self.0.len() == SPARE_BOXES_MAX {
            return own.0.take();
        }
        self.0.push(own);
        self.0.last_mut()?.0.take()
    }
}

impl<C: Core> Message for MessageOf<C> {
    fn duplicate(&self) -> AnyMessage {
        AnyMessage::of::<C>(self.get().clone())
    }

    fn content(&self) -> &dyn Debug {
        self.get()
    }

    fn describe(&self) -> (String, Option<u64>) {
        C::describe_message(self.get())
    }

    fn size(&self) -> usize {
        postcard::serialize_with_flavor(self.get(), Size::default()).unwrap_or(0)
    }

    fn frame(&self) -> Vec<u8> {
        encode_frame(self.get())
    }
}

impl AnyMessage {
    pub(super) fn of<C: Core>(message: C::Message) -> AnyMessage {
        AnyMessage(Box::new(MessageOf::<C>(Some(message))))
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
