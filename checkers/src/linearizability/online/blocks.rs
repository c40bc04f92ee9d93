//! Judges a register with unique values while its operations end.
//!
//! A *cluster* is a value with the operations that wrote or saw it. If a cas finds u and writes v,
//! the cluster of v is the child of the cluster of u. A *block* is a chain of such clusters; f is
//! the first end and s the last beginning of its operations. No order is legal if and only if one
//! of these holds:
//!
//! - Two blocks clash: in each of them an operation ended before an operation of the other began.
//! - Within a block, an operation on a later cluster ended before an operation on an earlier one
//!   began.
//! - Two cas operations replaced the same value.
//!
//! Clusters that no later operation can touch legally are forgotten, so memory does not grow with
//! the history. An operation takes O(stored blocks) time.
//!
//! *Source*: Golab, Li, Shah 2011 (*Analyzing consistency properties for fun and profit*, §4) for
//! reads and writes; the chains of cas operations are our own.
//!
//! # The alarm is exact
//!
//! The three conditions are those of `near_linear/register.rs` and its block lemma for the
//! operations so far. It is also a violation to see a value that has no cluster and that no
//! operation has begun to write. Such a value is from nowhere, or was forgotten.
//!
//! An operation enters its cluster when it ends. A write without a known end enters when its value
//! is first seen, together with the cas before it in its chain, because it must have happened by
//! then. Open operations constrain the order in no other way. Each condition is tested at every
//! event that can make it true: f is set by the first end, and s grows only at an end. A cluster is
//! *passed* at the first end of an operation on a later cluster of its block. ∎
//!
//! # Forgetting
//!
//! Let t be the beginning of the oldest open operation.
//!
//! *A block B is forgotten if another block U has f(U) < t and s(U) > f(B).* An operation on B that
//! ends later began at t or later. It makes s(B) ≥ t > f(U), so B and U clash. Seeing a value of B
//! again is therefore a violation, as the stream reports for a value without a cluster. B has no
//! open write that has entered already: s(B) would include its beginning, which is t or later, so
//! the clash would have been found. ∎
//!
//! *A cluster is forgotten if it was passed before t.* Every operation on it that ends later began
//! after it was passed, which is a violation. A cas that finds its value later is the second to
//! replace it. ∎
//!
//! The value of a crashed cas may first be seen after the value that it expects was forgotten. This
//! is a violation too: the operation that sees it began at t or later, and joins the forgotten
//! block or a second child of the forgotten cluster. So the stream remembers the writes of unknown
//! outcome, but keeps no clusters for them.
//!
//! A value that is written again after its cluster was forgotten counts as a new value, because no
//! operation can legally see the old one any more.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use foldhash::fast::FixedState;

use super::{Step, Stream};
use crate::{Cell, CellInput, CellOutput, Datum};

/// Maximum number of writes whose values no operation has seen yet.
const UNSEEN_MAX: usize = 1 << 20;

/// The stream for a register with unique values.
///
/// It stores the clusters that an open or later operation may still touch, a small multiple of the
/// number of open operations, and every write whose outcome stays unknown.
pub(crate) struct Blocks {
    clusters: HashMap<Datum, Cluster, FixedState>,
    blocks: BTreeMap<u32, Block>,
    next_block: u32,
    /// Values that an operation may have written and that no other operation has seen yet.
    unseen: HashMap<Datum, Unseen, FixedState>,
    open: HashMap<usize, Open, FixedState>,
    /// Beginnings of the open operations.
    begins: BTreeSet<u64>,
}

struct Open {
    input: CellInput,
    begin: u64,
}

struct Unseen {
    begin: u64,
    /// Value that a cas must have found.
    expected: Option<Datum>,
}

struct Cluster {
    block: u32,
    parent: Option<Datum>,
    has_child: bool,
    /// Moment at which the value had certainly been replaced: the first end of an operation on a
    /// later cluster of the block.
    replaced_at: Option<u64>,
}

struct Block {
    first_end: u64,
    last_begin: u64,
    /// Values of the block in order, without the first ones that are forgotten already.
    members: VecDeque<Datum>,
}

impl Blocks {
    /// A register that contains nil.
    pub(crate) fn new() -> Blocks {
        let state = FixedState::with_seed(0x6f6e_6c69);
        let mut blocks = Blocks {
            clusters: HashMap::with_hasher(state.clone()),
            blocks: BTreeMap::new(),
            next_block: 0,
            unseen: HashMap::with_hasher(state.clone()),
            open: HashMap::with_hasher(state),
            begins: BTreeSet::new(),
        };
        blocks.add_block(Datum::NIL, 0, 0);
        blocks
    }

    fn add_block(&mut self, value: Datum, begin: u64, end: u64) -> u32 {
        let number = self.next_block;
        self.next_block += 1;
        let members = VecDeque::from([value.clone()]);
        self.blocks.insert(number, Block { first_end: end, last_begin: begin, members });
        let cluster = Cluster { block: number, parent: None, has_child: false, replaced_at: None };
        self.clusters.insert(value, cluster);
        number
    }

    /// Records the value that an operation will write if it takes effect.
    fn announce(&mut self, value: &Datum, expected: Option<&Datum>, begin: u64) -> Step {
        if *value == Datum::NIL {
            return Step::GiveUp("nil is written".to_owned());
        }
        if self.clusters.contains_key(value) || self.unseen.contains_key(value) {
            return Step::GiveUp("a value is written twice".to_owned());
        }
        if self.unseen.len() >= UNSEEN_MAX {
            return Step::GiveUp(format!("more than {UNSEEN_MAX} writes of unknown outcome"));
        }
        self.unseen.insert(value.clone(), Unseen { begin, expected: expected.cloned() });
        Step::Fine
    }

    /// Creates the cluster of a value that was seen or written by `now`. The cas operations that
    /// lead to this value took effect too, so their clusters are created as well.
    fn establish(&mut self, value: &Datum, now: u64) -> Result<(), String> {
        let mut chain = vec![value.clone()];
        while let Some(last) = chain.last().filter(|last| !self.clusters.contains_key(*last)) {
            let Some(unseen) = self.unseen.get(last) else {
                return Err("a value was seen that had been replaced, or was never written".into());
            };
            match &unseen.expected {
                Some(expected) if chain.contains(expected) => {
                    return Err("each cas of a cycle found the value that another one wrote".into());
                }
                Some(expected) => chain.push(expected.clone()),
                None => break,
            }
        }
        while let Some(value) = chain.pop() {
            let Some(Unseen { begin, expected }) = self.unseen.remove(&value) else { continue };
            match expected {
                None => drop(self.add_block(value, begin, now)),
                Some(expected) => self.add_child(value, expected, begin)?,
            }
        }
        Ok(())
    }

    fn add_child(&mut self, value: Datum, expected: Datum, begin: u64) -> Result<(), String> {
        let parent =
            self.clusters.get_mut(&expected).ok_or("a cas found a value that had been replaced")?;
        if std::mem::replace(&mut parent.has_child, true) {
            return Err("two cas found the same value and replaced it".into());
        }
        let number = parent.block;
        let block =
            self.blocks.get_mut(&number).ok_or("a cas found a value that had been replaced")?;
        block.last_begin = block.last_begin.max(begin);
        block.members.push_back(value.clone());
        let cluster =
            Cluster { block: number, parent: Some(expected), has_child: false, replaced_at: None };
        self.clusters.insert(value, cluster);
        Ok(())
    }

    /// Adds an operation between `begin` and `end` to the cluster of `value`.
    fn touch(&mut self, value: &Datum, begin: u64, end: u64) -> Result<(), String> {
        self.establish(value, end)?;
        let Some(cluster) = self.clusters.get(value) else { return Ok(()) };
        if cluster.replaced_at.is_some_and(|replaced_at| replaced_at < begin) {
            return Err("a value was seen after it had been replaced".into());
        }
        let number = cluster.block;
        let mut parent = cluster.parent.clone();
        while let Some(cluster) = parent.and_then(|parent| self.clusters.get_mut(&parent))
            && cluster.replaced_at.is_none()
        {
            cluster.replaced_at = Some(end);
            parent = cluster.parent.clone();
        }
        let Some(block) = self.blocks.get_mut(&number) else { return Ok(()) };
        block.last_begin = block.last_begin.max(begin);
        block.first_end = block.first_end.min(end);
        let (first_end, last_begin) = (block.first_end, block.last_begin);
        let clashes = |(other, block): (&u32, &Block)| {
            *other != number && first_end < block.last_begin && block.first_end < last_begin
        };
        if self.blocks.iter().any(clashes) {
            return Err("an older value came back".into());
        }
        Ok(())
    }

    fn complete(&mut self, open: &Open, output: &CellOutput, end: u64) -> Result<(), String> {
        match (&open.input, output) {
            (CellInput::Write(value), _) => {
                // A value without an entry was forgotten after its write had taken effect, so this
                // end adds nothing.
                let known = self.clusters.contains_key(value) || self.unseen.contains_key(value);
                if known { self.touch(value, open.begin, end) } else { Ok(()) }
            }
            (CellInput::Cas(expected, new), CellOutput::Saw(seen)) => {
                if seen == expected && expected != new {
                    return self.touch(new, open.begin, end);
                }
                if expected != new {
                    self.retract(new)?;
                }
                self.touch(seen, open.begin, end)
            }
            (_, CellOutput::Saw(seen) | CellOutput::Kept(seen)) => {
                self.touch(seen, open.begin, end)
            }
            (_, CellOutput::Done) => Ok(()),
        }
    }

    /// Removes a value whose write had no effect.
    fn retract(&mut self, value: &Datum) -> Result<(), String> {
        if self.unseen.remove(value).is_none() && self.clusters.contains_key(value) {
            return Err("a value was seen that was never written".into());
        }
        Ok(())
    }

    /// Forgets the clusters that no open or later operation can touch legally.
    fn forget(&mut self, now: u64) {
        let oldest = self.begins.first().copied().unwrap_or(now);
        // Consider only blocks with an operation that ended before all open operations began. Find
        // their two latest beginnings: a block that ended before such a beginning in another block
        // gets no further operations.
        let (mut latest, mut second) = ((0, u32::MAX), 0);
        for (number, block) in &self.blocks {
            if block.first_end >= oldest {
                continue;
            }
            if block.last_begin > latest.0 {
                second = latest.0;
                latest = (block.last_begin, *number);
            } else {
                second = second.max(block.last_begin);
            }
        }
        let clusters = &mut self.clusters;
        self.blocks.retain(|number, block| {
            let bound = if *number == latest.1 { second } else { latest.0 };
            let is_over = block.first_end < bound;
            if is_over {
                for value in &block.members {
                    clusters.remove(value);
                }
                return false;
            }
            while let Some(value) = block.members.front()
                && clusters.get(value).is_some_and(|c| c.replaced_at.is_some_and(|p| p < oldest))
            {
                clusters.remove(value);
                block.members.pop_front();
                // The value may be written again, and is then nobody's parent.
                if let Some(child) = block.members.front().and_then(|it| clusters.get_mut(it)) {
                    child.parent = None;
                }
            }
            true
        });
    }
}

impl Stream<Cell> for Blocks {
    fn begin(&mut self, call: usize, input: &CellInput, moment: u64) -> Step {
        let step = match input {
            CellInput::Read => Step::Fine,
            CellInput::Write(value) => self.announce(value, None, moment),
            CellInput::Cas(expected, new) if expected == new => Step::Fine,
            CellInput::Cas(expected, new) => self.announce(new, Some(expected), moment),
            CellInput::Append(_) => Step::GiveUp("the key is appended to".to_owned()),
        };
        self.begins.insert(moment);
        self.open.insert(call, Open { input: input.clone(), begin: moment });
        step
    }

    fn ok(&mut self, call: usize, output: &CellOutput, moment: u64) -> Step {
        let Some(open) = self.open.remove(&call) else { return Step::Fine };
        let completed = self.complete(&open, output, moment);
        self.begins.remove(&open.begin);
        self.forget(moment);
        completed.map_or_else(Step::Violation, |()| Step::Fine)
    }

    fn fail(&mut self, call: usize) -> Step {
        let Some(open) = self.open.remove(&call) else { return Step::Fine };
        self.begins.remove(&open.begin);
        let written = match &open.input {
            CellInput::Write(value) => Some(value),
            CellInput::Cas(expected, new) if expected != new => Some(new),
            _ => None,
        };
        let retracted = written.map_or(Ok(()), |value| self.retract(value));
        retracted.map_or_else(Step::Violation, |()| Step::Fine)
    }

    fn info(&mut self, call: usize) {
        if let Some(open) = self.open.remove(&call) {
            self.begins.remove(&open.begin);
        }
    }

    fn held(&self) -> usize {
        self.clusters.len() + self.unseen.len()
    }
}
