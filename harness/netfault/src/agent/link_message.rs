//! Messages of rtnetlink about devices. They are encoded here, because the library's module for
//! them lacks veth pairs and is nearly half of its build.

use netlink_bindings::traits::{NetlinkRequest, Protocol};

/// Size of `struct ifinfomsg`.
const HEADER_BYTES: usize = 16;

/// Header of a message that sets `flags` on a device.
pub fn link(index: u32, flags: i32) -> Vec<u8> {
    // Family and type, device, flags, and the flags that change.
    [[0; 4], index.to_ne_bytes(), flags.to_ne_bytes(), flags.to_ne_bytes()].concat()
}

/// Attribute with its header and padding. The value may consist of further attributes.
pub fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = 4 + value.len() as u16;
    let mut bytes = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// A request. If it asks for a device, its reply is the device's attributes.
#[derive(Debug)]
pub struct Message {
    kind: u16,
    payload: Vec<u8>,
}

impl Message {
    /// Request of a kind such as `RTM_NEWLINK`, made of a header and attributes.
    pub fn new(kind: u16, parts: &[Vec<u8>]) -> Message {
        Message { kind, payload: parts.concat() }
    }
}

impl NetlinkRequest for Message {
    type ReplyType<'a> = &'a [u8];

    fn protocol(&self) -> Protocol {
        Protocol::Raw { protonum: libc::NETLINK_ROUTE as u16, request_type: self.kind }
    }

    fn flags(&self) -> u16 {
        if self.kind == libc::RTM_GETLINK { 0 } else { libc::NLM_F_CREATE as u16 }
    }

    fn payload(&self) -> &[u8] {
        &self.payload
    }

    fn decode_reply(reply: &[u8]) -> Self::ReplyType<'_> {
        reply.get(HEADER_BYTES..).unwrap_or_default()
    }
}
