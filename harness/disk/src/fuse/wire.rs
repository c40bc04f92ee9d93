//! Messages of the FUSE protocol, as `linux/fuse.h` defines them.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use crate::volume::{Entry, Ino};

/// Largest data of a read or write.
pub(super) const DATA_BYTES_MAX: u32 = 1 << 20;
/// Seconds for which the kernel may cache names and attributes. Every change passes through it.
pub(super) const CACHE_SECONDS: u64 = 86_400;

/// Request of the kernel. Its methods take the arguments in order; missing ones are zero or empty.
#[derive(Default)]
pub(super) struct Request<'a> {
    pub(super) opcode: u32,
    pub(super) id: u64,
    pub(super) ino: Ino,
    pub(super) uid: u32,
    pub(super) gid: u32,
    /// Id of the calling thread; 0 if it has none in the pid namespace of the mount.
    pub(super) thread: u32,
    rest: &'a [u8],
}

impl<'a> Request<'a> {
    /// Reads `fuse_in_header`.
    pub(super) fn parse(bytes: &'a [u8]) -> Request<'a> {
        let mut header = Request { rest: bytes, ..Request::default() };
        let (_length, opcode, id, ino) = (header.u32(), header.u32(), header.u64(), header.u64());
        let (uid, gid, thread, _padding) = (header.u32(), header.u32(), header.u32(), header.u32());
        Request { opcode, id, ino, uid, gid, thread, rest: header.rest }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    pub(super) fn bytes(&mut self, count: usize) -> &'a [u8] {
        let (bytes, rest) = self.rest.split_at(count.min(self.rest.len()));
        self.rest = rest;
        bytes
    }

    pub(super) fn u32(&mut self) -> u32 {
        self.bytes(4).try_into().map_or(0, u32::from_ne_bytes)
    }

    pub(super) fn u64(&mut self) -> u64 {
        self.bytes(8).try_into().map_or(0, u64::from_ne_bytes)
    }

    pub(super) fn name(&mut self) -> &'a OsStr {
        let name = self.bytes(self.rest.iter().take_while(|byte| **byte != 0).count());
        self.bytes(1);
        OsStr::from_bytes(name)
    }

    /// Takes a name in the request's directory.
    pub(super) fn entry(&mut self) -> Entry {
        Entry { directory: self.ino, name: self.name().to_owned() }
    }
}

/// Body of a reply. Its methods append fields.
#[derive(Default)]
pub(super) struct Reply(pub(super) Vec<u8>);

impl Reply {
    pub(super) fn bytes(mut self, bytes: &[u8]) -> Reply {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(super) fn u16s(self, fields: &[u16]) -> Reply {
        fields.iter().fold(self, |reply, field| reply.bytes(&field.to_ne_bytes()))
    }

    pub(super) fn u32s(self, fields: &[u32]) -> Reply {
        fields.iter().fold(self, |reply, field| reply.bytes(&field.to_ne_bytes()))
    }

    pub(super) fn u64s(self, fields: &[u64]) -> Reply {
        fields.iter().fold(self, |reply, field| reply.bytes(&field.to_ne_bytes()))
    }
}
