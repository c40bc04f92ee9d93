//! Bytes of one direction of one connection that were read and not forwarded yet.

use std::collections::VecDeque;
use std::io;

use bytes::{Buf, Bytes};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::time::Instant;
use tribunal_history::Seed;

use super::LinkGate;

/// Maximum number of bytes in a queue. The proxy does not read further bytes, so they wait at the
/// sender.
pub(super) const HELD_MAX: usize = 64 * 1024;

/// Maximum number of bytes per read.
pub(super) const READ_MAX: usize = 16 * 1024;

/// Queue of chunks that were read and not forwarded yet.
pub(super) struct Queue<'a> {
    gate: &'a LinkGate,
    chunks: VecDeque<Chunk>,
    length: usize,
    end: End,
    /// Seed for the random draws of this connection.
    seed: Seed,
    /// Number of forwarded chunks, which is the index of the first waiting chunk.
    forwarded: u64,
}

/// Bytes of one read.
struct Chunk {
    arrived: Instant,
    /// Whether the chunk had to wait for a delay or for bandwidth.
    late: bool,
    bytes: Bytes,
}

/// State of the sending side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// More bytes may arrive.
    Open,
    /// The sender has closed its side.
    Closed,
    /// The connection broke.
    Broken,
}

impl<'a> Queue<'a> {
    pub(super) fn new(gate: &'a LinkGate) -> Queue<'a> {
        let seed = gate.next_seed();
        Queue { gate, chunks: VecDeque::new(), length: 0, end: End::Open, seed, forwarded: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.length == 0
    }

    pub(super) fn end(&self) -> End {
        self.end
    }

    /// Whether bytes are waiting, or the sender has closed or broken the connection.
    pub(super) fn has_news(&self) -> bool {
        !self.is_empty() || self.end != End::Open
    }

    pub(super) fn has_room(&self) -> bool {
        self.end == End::Open && self.length < HELD_MAX
    }

    /// Arrival time of the first chunk, and the number of its remaining bytes.
    pub(super) fn first(&self) -> Option<(Instant, usize)> {
        self.chunks.front().map(|chunk| (chunk.arrived, chunk.bytes.len()))
    }

    /// Random number in `0..=most` for the first chunk. It is the same at each call.
    pub(super) fn draw(&self, most: u64) -> u64 {
        self.seed.child_at("chunk", self.forwarded).random().between(0, most)
    }

    /// Marks the first chunk as late, because it has to wait for its delay or for bandwidth.
    pub(super) fn mark_late(&mut self) {
        if let Some(chunk) = self.chunks.front_mut() {
            chunk.late = true;
        }
    }

    /// Reads the available bytes without waiting; returns their number.
    pub(super) fn take_in(&mut self, from: &ReadHalf<'_>) -> usize {
        let mut buffer = [0; READ_MAX];
        let room = READ_MAX.min(HELD_MAX - self.length);
        match from.try_read(&mut buffer[..room]) {
            Ok(0) => self.end = End::Closed,
            Ok(count) => {
                self.push(&buffer[..count]);
                return count;
            }
            Err(error) if would_block(&error) => {}
            Err(_) => self.end = End::Broken,
        }
        0
    }

    /// Appends the bytes of one read, which must not be empty.
    pub(super) fn push(&mut self, bytes: &[u8]) {
        let bytes = Bytes::copy_from_slice(bytes);
        self.length += bytes.len();
        self.gate.cells.waiting.add(bytes.len() as u64);
        self.chunks.push_back(Chunk { arrived: Instant::now(), late: false, bytes });
    }

    /// Records that the sender has closed or broken the connection.
    pub(super) fn set_end(&mut self, end: End) {
        self.end = end;
    }

    /// Writes the bytes of one read without waiting, and appends those that the receiver does not
    /// take. The queue must be empty.
    pub(super) fn bypass(&mut self, bytes: &[u8], to: &WriteHalf<'_>) -> io::Result<()> {
        let count = match to.try_write(bytes) {
            Ok(count) => count,
            Err(error) if would_block(&error) => 0,
            Err(error) => return Err(error),
        };
        self.gate.passed(count);
        match &bytes[count..] {
            [] => self.forwarded += 1,
            rest => self.push(rest),
        }
        Ok(())
    }

    /// Writes at most `most` bytes of the first chunk without waiting; returns the number of
    /// written bytes.
    pub(super) fn pass_on(&mut self, to: &WriteHalf<'_>, most: usize) -> io::Result<usize> {
        let Some(chunk) = self.chunks.front_mut() else { return Ok(0) };
        let count = match to.try_write(&chunk.bytes[..chunk.bytes.len().min(most)]) {
            Ok(count) => count,
            Err(error) if would_block(&error) => return Ok(0),
            Err(error) => return Err(error),
        };
        chunk.bytes.advance(count);
        if chunk.bytes.is_empty() {
            if chunk.late {
                let nanos = u64::try_from(chunk.arrived.elapsed().as_nanos()).unwrap_or(u64::MAX);
                self.gate.cells.delayed.add(1);
                self.gate.cells.delay_sum.add(nanos);
                self.gate.cells.delay_max.raise_to(nanos);
            }
            self.chunks.pop_front();
            self.forwarded += 1;
        }
        self.length -= count;
        self.gate.cells.waiting.subtract(count as u64);
        self.gate.passed(count);
        Ok(count)
    }

    /// Discards all bytes; returns their number.
    pub(super) fn discard(&mut self) -> usize {
        let count = std::mem::take(&mut self.length);
        self.chunks.clear();
        self.gate.cells.waiting.subtract(count as u64);
        count
    }
}

impl Drop for Queue<'_> {
    fn drop(&mut self) {
        self.discard();
    }
}

fn would_block(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted)
}
