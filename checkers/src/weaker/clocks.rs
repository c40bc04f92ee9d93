//! Vector clocks: for each access, the number of accesses of each session that precede it.

use super::relation::Relation;
use super::trace::Trace;
use crate::structures::adjacent::Adjacent;

/// Number of clock components that form one block.
const BLOCK: usize = 16;

/// Vector clock of every access (Fidge 1988, Mattern 1989).
///
/// A clock is a row of blocks, and clocks share equal blocks. An access without new predecessors in
/// other sessions uses the row of the previous access in its session. New predecessors in one other
/// session add one block. Sessions that ended long ago therefore cost little memory, so a history
/// may have thousands of sessions.
pub(crate) struct Clocks<'a> {
    trace: &'a Trace<'a>,
    /// Number of blocks in a row.
    width: usize,
    blocks: Vec<[u32; BLOCK]>,
    /// Rows of block numbers.
    rows: Vec<u32>,
    /// Row of each access. The component of the access's own session is not taken from the row: it
    /// is the access's place in the session.
    row: Vec<u32>,
    /// Row under construction.
    scratch: Vec<u32>,
}

/// Components of an access's vector clock for all other sessions.
#[derive(Clone, Copy)]
pub(crate) struct View<'b> {
    row: &'b [u32],
    blocks: &'b [[u32; BLOCK]],
}

impl View<'_> {
    /// Number of accesses of another session that precede this access.
    pub(crate) fn count(&self, session: usize) -> u32 {
        self.blocks[self.row[session / BLOCK] as usize][session % BLOCK]
    }

    /// Whether both clocks share the block of a session, and so have the same component for this
    /// session. Different blocks may contain the same component too.
    pub(crate) fn is_shared(&self, other: &View<'_>, session: usize) -> bool {
        self.row[session / BLOCK] == other.row[session / BLOCK]
    }

    /// Whether the clock is zero for a session and for all others in its block.
    pub(crate) fn is_blank(&self, session: usize) -> bool {
        self.row[session / BLOCK] == 0
    }
}

impl<'a> Clocks<'a> {
    /// Clocks whose components are all zero.
    pub(crate) fn new(trace: &'a Trace<'a>) -> Clocks<'a> {
        let width = trace.sessions.len().div_ceil(BLOCK);
        Clocks {
            trace,
            width,
            blocks: vec![[0; BLOCK]],
            rows: vec![0; width],
            row: vec![0; trace.len()],
            scratch: vec![0; width],
        }
    }

    /// Sets all components to zero and keeps the allocated memory.
    pub(crate) fn clear(&mut self) {
        self.blocks.truncate(1);
        self.rows.truncate(self.width);
    }

    pub(crate) fn bytes(&self) -> usize {
        self.blocks.capacity() * BLOCK * 4 + (self.rows.capacity() + self.row.capacity()) * 4
    }

    /// Number of accesses of a session that precede `access`.
    pub(crate) fn count(&self, access: usize, session: usize) -> u32 {
        if self.trace.accesses[access].session as usize == session {
            return self.trace.place(access);
        }
        let block = self.rows[self.row[access] as usize * self.width + session / BLOCK];
        self.blocks[block as usize][session % BLOCK]
    }

    /// Components of the clock of `access` for all other sessions.
    pub(crate) fn view(&self, access: usize) -> View<'_> {
        let start = self.row[access] as usize * self.width;
        View { row: &self.rows[start..start + self.width], blocks: &self.blocks }
    }

    /// Whether `earlier` precedes `later`.
    pub(crate) fn precedes(&self, earlier: usize, later: usize) -> bool {
        let session = self.trace.accesses[earlier].session as usize;
        earlier != later && self.count(later, session) > self.trace.place(earlier)
    }

    /// Computes the clock of `access` from those of its direct predecessors, which must be
    /// complete. O(pairs that end here · sessions / 16), if few components change.
    pub(crate) fn compute(&mut self, access: usize, relation: &Relation<'_>, incoming: &Adjacent) {
        let base = self.trace.previous(access).map_or(0, |previous| self.row[previous]);
        self.row[access] = base;
        if incoming.of(access).is_empty() {
            return;
        }
        let fresh = self.blocks.len();
        let start = base as usize * self.width;
        self.scratch.copy_from_slice(&self.rows[start..start + self.width]);
        let own = self.trace.accesses[access].session as usize;
        for number in incoming.of(access) {
            let earlier = relation.pairs[*number as usize].from as usize;
            self.join(self.row[earlier] as usize);
            let session = self.trace.accesses[earlier].session as usize;
            if session != own {
                self.raise(session, self.trace.place(earlier) + 1, fresh);
            }
        }
        if self.scratch[..] == self.rows[start..start + self.width] {
            return;
        }
        self.row[access] = (self.rows.len() / self.width) as u32;
        self.rows.extend_from_slice(&self.scratch);
    }

    /// Joins a row into the row under construction.
    fn join(&mut self, row: usize) {
        for place in 0..self.width {
            let (mine, other) = (self.scratch[place], self.rows[row * self.width + place]);
            if mine == other || other == 0 {
                continue;
            }
            let (one, two) = (&self.blocks[mine as usize], &self.blocks[other as usize]);
            let mut joined = *one;
            for (component, other) in joined.iter_mut().zip(two) {
                *component = (*component).max(*other);
            }
            self.scratch[place] = if joined == *one {
                mine
            } else if joined == *two {
                other
            } else {
                self.blocks.push(joined);
                self.blocks.len() as u32 - 1
            };
        }
    }

    /// Raises one component of the row under construction. Blocks numbered `fresh` or higher belong
    /// to this row alone, so they are changed in place.
    fn raise(&mut self, session: usize, count: u32, fresh: usize) {
        let number = self.scratch[session / BLOCK] as usize;
        if self.blocks[number][session % BLOCK] >= count {
            return;
        }
        if number >= fresh {
            self.blocks[number][session % BLOCK] = count;
            return;
        }
        let mut block = self.blocks[number];
        block[session % BLOCK] = count;
        self.scratch[session / BLOCK] = self.blocks.len() as u32;
        self.blocks.push(block);
    }
}
