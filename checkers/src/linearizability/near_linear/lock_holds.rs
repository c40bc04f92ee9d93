//! Judges locks: each hold, from the acquire to its release, is a block that no other hold may
//! interrupt.
//!
//! For a mutex, the block lemma decides whether the holds have an order. For a fenced lock, the
//! tokens determine the order, and the forced-order lemma decides.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::anomalies::{TOKEN_GIVEN_TWICE, TOKEN_WENT_BACK};

use super::blocks::{BlockConflict, Placed, block_order};
use super::forced_order::{Ranked, forced_order};
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::interval::NEVER;
use crate::models::fenced_lock::{FencedLock, FencedOutput};
use crate::models::holds::{self, Lock};
use crate::models::mutex::Mutex;
use crate::models::text::{Class, last_end};

/// Largest number of operations in a conflict between the operations of one client, such as too
/// many acquires without a release.
const NESTED_MAX: u32 = 100;

/// Marks an operation without a block.
const NONE: u32 = u32::MAX;

/// Position of an artificial release that never ends.
const OPEN: u32 = u32::MAX;

/// Judges a mutex, reentrant or not, whose clients perform one operation at a time. Takes O(n log
/// n) time.
///
/// The order of a client's operations shows which acquire begins a hold and which release ends it.
/// A legal order is a sequence of holds, so the block lemma decides (see `blocks.rs`). A hold
/// without a release is a block that never ends.
///
/// A crashed acquire is dropped: its client performs no further operation, so no release can
/// follow, and without the acquire the lock is free more often. A crashed release counts like a
/// completed one if its client holds the lock; otherwise it is dropped. This loses no order: if the
/// hold never ends in a legal order, ending it keeps the order legal.
///
/// A refused acquire changes no state, so a contradiction without the refusals is one of the
/// history. But a legal order of the holds does not decide a history with refusals, because each
/// refusal needs a hold of another client at that moment.
pub(crate) fn attempt_mutex(lock: &Mutex, operations: &[Interval<Mutex>]) -> Attempt<Mutex> {
    let scan = match Scan::of(lock, operations) {
        Ok(scan) => scan,
        Err(attempt) => return attempt,
    };
    let mut placed: Vec<Placed> = Vec::with_capacity(operations.len());
    for (position, operation) in operations.iter().enumerate() {
        let block = scan.block_of[position];
        if block != NONE {
            placed.push(Placed::new(operation, position, (block, position as u32)));
        }
    }
    for (block, _) in scan.open() {
        let group = u32::MAX;
        placed.push(Placed { begin: NEVER, end: NEVER, position: OPEN, block, group });
    }
    match block_order(&mut placed, None) {
        Ok(order) => scan.legal(order),
        Err(BlockConflict::Between(one, other)) => {
            Attempt::Impossible(scan.conflict(operations, &[one.block, other.block]))
        }
        Err(BlockConflict::Within { block, .. }) => {
            Attempt::Impossible(scan.conflict(operations, &[block]))
        }
    }
}

/// Judges a fenced lock: the tokens determine the order of the holds, so the forced-order lemma
/// decides (see `forced_order.rs`). Equal tokens contradict each other. Other rules are as in
/// [`attempt_mutex`]. Takes O(n log n) time.
pub(crate) fn attempt_fenced_lock(
    lock: &FencedLock,
    operations: &[Interval<FencedLock>],
) -> Attempt<FencedLock> {
    let is_answer = |operation: &Interval<FencedLock>| match operation.output {
        Some(FencedOutput::Token(_)) => operation.input.is_acquire(),
        Some(FencedOutput::Done) => !operation.input.is_acquire(),
        Some(FencedOutput::Refused) | None => true,
    };
    if let Some(position) = operations.iter().position(|operation| !is_answer(operation)) {
        let why = "an answer does not fit its operation";
        return Attempt::Inapplicable(Obstacle::new(why, Some(position)));
    }
    let scan = match Scan::of(lock, operations) {
        Ok(scan) => scan,
        Err(attempt) => return attempt,
    };
    let mut tokens: Vec<(i64, u32)> = Vec::with_capacity(scan.holds.len());
    for (block, hold) in scan.holds.iter().enumerate() {
        if let Some(FencedOutput::Token(token)) = operations[hold.first].output {
            tokens.push((token, block as u32));
        }
    }
    tokens.sort_unstable();
    let mut rank = vec![0; scan.holds.len()];
    for (number, (_, block)) in tokens.iter().enumerate() {
        rank[*block as usize] = number as u32;
    }
    if let Some(pair) = tokens.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        return Attempt::Impossible(scan.conflict(operations, &[pair[0].1, pair[1].1]));
    }
    let mut ranked: Vec<Ranked> = Vec::with_capacity(operations.len());
    for (position, operation) in operations.iter().enumerate() {
        let block = scan.block_of[position];
        if block != NONE {
            let release = u32::from(!operation.input.is_acquire());
            ranked.push(Ranked::new(operation, position, 2 * rank[block as usize] + release));
        }
    }
    for (block, _) in scan.open() {
        let group = 2 * rank[block as usize] + 1;
        // Each hold needs a position of its own, so that a contradiction shows which hold never
        // ended.
        let position = operations.len() as u32 + block;
        ranked.push(Ranked { begin: NEVER, end: NEVER, position, low: group, high: group });
    }
    let block_of = |position: usize| match scan.block_of.get(position) {
        Some(block) => *block,
        None => (position - operations.len()) as u32,
    };
    match forced_order(&mut ranked) {
        Ok(order) => scan.legal(order),
        Err(inversion) => {
            let pair = [block_of(inversion.earlier), block_of(inversion.later)];
            Attempt::Impossible(scan.conflict(operations, &pair))
        }
    }
}

/// A hold of a lock, given by positions of operations.
struct Hold {
    /// Acquire that found the lock free.
    first: usize,
    /// Release that ends the hold; `None` if there is none.
    last: Option<usize>,
}

/// The operations of all clients, grouped by hold.
struct Scan {
    holds: Vec<Hold>,
    /// Hold of each operation; [`NONE`] if the operation is dropped.
    block_of: Vec<u32>,
    /// First operation that was refused.
    refused: Option<usize>,
}

/// State of one client.
#[derive(Default)]
struct Client {
    /// Positions of the acquires without a release so far. More than [`NESTED_MAX`] + 1 are not
    /// stored, because no counterexample contains as many.
    stack: Vec<u32>,
    depth: u32,
    hold: u32,
}

/// Number of each operation's client, and the number of clients.
///
/// # Errors
/// If a client had two operations open at once, or continued after an operation of unknown outcome.
fn clients<L: Lock>(operations: &[Interval<L>]) -> Result<(Vec<u32>, usize), Obstacle> {
    let mut numbers: HashMap<u32, u32, FixedState> =
        HashMap::with_hasher(FixedState::with_seed(0x686f_6c64));
    let mut client_of = Vec::with_capacity(operations.len());
    // End of each client's last operation.
    let mut ends: Vec<Option<u64>> = Vec::new();
    let mut begun = 0;
    for (position, operation) in operations.iter().enumerate() {
        let number = *numbers.entry(operation.input.holder()).or_insert(ends.len() as u32);
        if number as usize == ends.len() {
            ends.push(None);
        }
        let why = match ends[number as usize].replace(operation.end) {
            _ if operation.begin < begun => "operations are not in order of their beginnings",
            Some(NEVER) => "a client went on after an operation of unknown outcome",
            Some(end) if operation.begin <= end => "a client had two operations open at once",
            _ => {
                begun = operation.begin;
                client_of.push(number);
                continue;
            }
        };
        return Err(Obstacle::new(why, Some(position)));
    }
    Ok((client_of, ends.len()))
}

impl Scan {
    fn of<L: Lock>(lock: &L, operations: &[Interval<L>]) -> Result<Scan, Attempt<L>> {
        let (client_of, count) = clients(operations).map_err(Attempt::Inapplicable)?;
        let mut clients: Vec<Client> = (0..count).map(|_| Client::default()).collect();
        let mut scan =
            Scan { holds: Vec::new(), block_of: vec![NONE; operations.len()], refused: None };
        for (position, client) in client_of.iter().enumerate() {
            let client = &mut clients[*client as usize];
            if let Some(culprits) = scan.process(client, operations, position, lock.limit()) {
                if culprits.len() > NESTED_MAX as usize {
                    return Err(Attempt::Undecided);
                }
                let conflict: Vec<_> =
                    culprits.into_iter().map(|at| operations[at].clone()).collect();
                return Err(Attempt::Impossible(conflict));
            }
        }
        Ok(scan)
    }

    /// Processes the next operation of a client. Returns a conflict if it contradicts the client's
    /// earlier operations.
    fn process<L: Lock>(
        &mut self,
        client: &mut Client,
        operations: &[Interval<L>],
        position: usize,
        limit: u32,
    ) -> Option<Vec<usize>> {
        let operation = &operations[position];
        let stacked = || client.stack.iter().map(|at| *at as usize);
        if L::is_refused(operation.output.as_ref()) {
            self.refused.get_or_insert(position);
            let is_contradiction = !operation.input.is_acquire() && client.depth > 0;
            return is_contradiction.then(|| stacked().chain([position]).collect::<Vec<_>>());
        }
        match (operation.input.is_acquire(), operation.is_pending()) {
            // No release can end a hold that this acquire may have begun.
            (true, true) => return None,
            (true, false) if client.depth == limit => {
                return Some(stacked().chain([position]).collect::<Vec<_>>());
            }
            (true, false) => {
                if client.depth == 0 {
                    client.hold = self.holds.len() as u32;
                    self.holds.push(Hold { first: position, last: None });
                }
                client.depth += 1;
                if client.depth <= NESTED_MAX + 1 {
                    client.stack.push(position as u32);
                }
            }
            (false, true) if client.depth == 0 => return None,
            (false, false) if client.depth == 0 => return Some(vec![position]),
            (false, _) => {
                client.depth -= 1;
                client.stack.truncate(client.depth as usize);
                if client.depth == 0 {
                    self.holds[client.hold as usize].last = Some(position);
                }
            }
        }
        self.block_of[position] = client.hold;
        None
    }

    /// Holds without a release.
    fn open(&self) -> impl Iterator<Item = (u32, &Hold)> {
        let numbered = self.holds.iter().enumerate();
        numbered.filter(|(_, hold)| hold.last.is_none()).map(|(block, hold)| (block as u32, hold))
    }

    /// Result for a legal order of the holds. Removes the artificial releases, whose positions are
    /// greater than those of all operations.
    fn legal<L: Lock>(&self, mut order: Vec<usize>) -> Attempt<L> {
        if let Some(position) = self.refused {
            let why = "the holds have a legal order, but operations were refused";
            return Attempt::Inapplicable(Obstacle::new(why, Some(position)));
        }
        order.retain(|position| *position < self.block_of.len());
        Attempt::Legal(order)
    }

    /// Conflict with the first and the last operation of each of these holds.
    fn conflict<L: Lock>(&self, operations: &[Interval<L>], blocks: &[u32]) -> Vec<Interval<L>> {
        let ends = blocks.iter().flat_map(|block| {
            let Hold { first, last } = &self.holds[*block as usize];
            [Some(*first), *last]
        });
        let mut positions: Vec<usize> = ends.flatten().collect();
        positions.sort_unstable();
        positions.dedup();
        let mut conflict: Vec<Interval<L>> =
            positions.into_iter().map(|position| operations[position].clone()).collect();
        // A release that began after all other operations ended adds nothing to the conflict:
        // without it, the hold never ends.
        while let Some(last) = conflict.pop() {
            if last.input.is_acquire() || last.begin <= last_end(&conflict) {
                conflict.push(last);
                break;
            }
        }
        conflict
    }
}

/// Anomaly class of a fenced lock, derived from the conflict.
pub(crate) fn classify(conflict: &[Interval<FencedLock>]) -> Class {
    let given: Vec<(i64, &Interval<FencedLock>)> = conflict
        .iter()
        .filter_map(|operation| match operation.output {
            Some(FencedOutput::Token(token)) => Some((token, operation)),
            _ => None,
        })
        .collect();
    for (token, one) in &given {
        for (other, later) in &given {
            if one.precedes(later) && token >= other {
                return Class {
                    class: TOKEN_WENT_BACK,
                    headline: "gave a token that is not greater than one before",
                };
            }
            if token == other && one.call != later.call {
                return Class { class: TOKEN_GIVEN_TWICE, headline: "gave one token twice" };
            }
        }
    }
    holds::classify(conflict)
}
