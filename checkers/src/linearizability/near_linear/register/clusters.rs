//! Clusters of a register: the write of each value, the operations that found it, and the cas that
//! links it to the next value.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::{Operation, obstacle};
use crate::linearizability::algorithm::Obstacle;
use crate::models::cell::{CellInput, Datum};

/// Marks a missing cluster or operation.
pub(super) const NONE: u32 = u32::MAX;

/// Cluster of a value that no operation writes.
pub(super) const NOWHERE: u32 = u32::MAX - 1;

/// Proof that a crashed operation took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Proof {
    /// There is no proof.
    None,
    /// Position of the completed operation that found the written value; the one that ended first.
    Found(u32),
    /// The cas that writes this cluster took effect, and it expects the written value.
    Expected(u32),
}

/// The clusters of a key. Cluster 0 belongs to the initial nil; the others are numbered in the
/// order of their writers.
pub(super) struct Clusters<'a> {
    pub operations: &'a [Operation],
    /// For each operation the cluster it writes, or [`NONE`].
    pub written: Vec<u32>,
    /// For each operation the cluster of the value it found; [`NOWHERE`] if no operation writes
    /// this value, [`NONE`] if the answer shows no value.
    pub found: Vec<u32>,
    /// For each cluster the position of its writer.
    pub writer: Vec<u32>,
    /// For each cluster written by a cas, the cluster that the cas replaced, or [`NOWHERE`];
    /// [`NONE`] for all other clusters.
    pub source: Vec<u32>,
    /// For each cluster whose writer crashed, the proof that the writer took effect.
    pub proof: Vec<Proof>,
}

impl<'a> Clusters<'a> {
    /// Builds the clusters; fails if a value is written twice or nil is written.
    pub(super) fn of(operations: &'a [Operation]) -> Result<Clusters<'a>, Obstacle> {
        let count = operations.len();
        let mut numbers: HashMap<&Datum, u32, FixedState> =
            HashMap::with_capacity_and_hasher(count / 2, FixedState::with_seed(0x636c_7573));
        let mut written = vec![NONE; count];
        let mut writer = vec![NONE];
        for (position, operation) in operations.iter().enumerate() {
            let Some(value) = operation.value_written() else { continue };
            written[position] = writer.len() as u32;
            let known = numbers.insert(value, writer.len() as u32);
            if known.is_some() || *value == Datum::NIL {
                return Err(obstacle(value, position));
            }
            writer.push(position as u32);
        }
        let number = |value: &Datum| match *value {
            Datum::NIL => 0,
            _ => numbers.get(value).copied().unwrap_or(NOWHERE),
        };
        let mut found = vec![NONE; count];
        let mut source = vec![NONE; writer.len()];
        for (position, operation) in operations.iter().enumerate() {
            if let Some(seen) = operation.observes() {
                found[position] = number(seen);
            }
            let cluster = written[position];
            if let (CellInput::Cas(expected, _), true) = (&operation.input, cluster != NONE) {
                source[cluster as usize] = match found[position] {
                    NONE => number(expected),
                    found => found,
                };
            }
        }
        let proof = vec![Proof::None; writer.len()];
        let mut clusters = Clusters { operations, written, found, writer, source, proof };
        clusters.prove();
        Ok(clusters)
    }

    /// Finds the crashed writes that certainly took effect: a completed operation found their
    /// value, or a crashed cas that took effect expected it. O(n), because each step of the inner
    /// loop proves one more cluster.
    fn prove(&mut self) {
        for (position, cluster) in self.found.iter().enumerate() {
            let Some(proof) = self.proof.get_mut(*cluster as usize) else { continue };
            let end = self.operations[position].end;
            let earlier = |other: u32| -> bool { self.operations[other as usize].end < end };
            if !matches!(*proof, Proof::Found(other) if earlier(other)) {
                *proof = Proof::Found(position as u32);
            }
        }
        for first in 1..self.writer.len() {
            let mut cluster = first;
            // Follow a crashed cas that took effect to the crashed write of the value it expects.
            while self.is_pending(cluster as u32) && self.proof[cluster] != Proof::None {
                let source = self.source[cluster];
                let Some(proof) = self.proof.get_mut(source as usize) else { break };
                if *proof != Proof::None {
                    break;
                }
                *proof = Proof::Expected(cluster as u32);
                cluster = source as usize;
            }
        }
    }

    pub(super) fn writer(&self, cluster: u32) -> Option<&'a Operation> {
        self.operations.get(*self.writer.get(cluster as usize)? as usize)
    }

    pub(super) fn is_pending(&self, cluster: u32) -> bool {
        self.writer(cluster).is_some_and(Operation::is_pending)
    }

    /// Whether the cluster's writer took effect for certain: it completed, or another operation
    /// proves it. Other writers may be dropped (rule N3 in `models/cell/normal.rs`).
    pub(super) fn took_effect(&self, cluster: u32) -> bool {
        !self.is_pending(cluster) || self.proof[cluster as usize] != Proof::None
    }

    /// Of the operations that found a value before its write began, or a value that no operation
    /// writes, the one that ended first.
    pub(super) fn first_from_nowhere(&self) -> Option<usize> {
        let from_nowhere = |position: &usize| match self.found[*position] {
            NONE | 0 => false,
            NOWHERE => true,
            cluster => {
                let end = self.operations[*position].end;
                self.writer(cluster).is_some_and(|writer| writer.begin > end)
            }
        };
        (0..self.found.len())
            .filter(from_nowhere)
            .min_by_key(|position| self.operations[*position].end)
    }

    /// Cluster written by a crashed cas that took effect although no operation writes the value it
    /// expects.
    pub(super) fn kept_without_source(&self) -> Option<u32> {
        let lost =
            |cluster: &u32| self.source[*cluster as usize] == NOWHERE && self.took_effect(*cluster);
        (1..self.writer.len() as u32).find(lost)
    }

    /// Chains of clusters linked by cas, or two clusters whose cas replaced the same value.
    pub(super) fn chains(&self) -> Result<Chains, (u32, u32)> {
        let count = self.writer.len();
        let mut next = vec![NONE; count];
        for cluster in (1..count as u32).filter(|cluster| self.took_effect(*cluster)) {
            let source = self.source[cluster as usize];
            let Some(next) = next.get_mut(source as usize) else { continue };
            if *next != NONE {
                return Err((*next, cluster));
            }
            *next = cluster;
        }
        let mut places = vec![(NONE, 0); count];
        for root in 0..count as u32 {
            if self.source[root as usize] != NONE || !self.took_effect(root) {
                continue;
            }
            let (mut cluster, mut depth) = (root, 0);
            while cluster != NONE {
                places[cluster as usize] = (root, depth);
                cluster = next[cluster as usize];
                depth += 1;
            }
        }
        Ok(Chains { places })
    }
}

/// The chains of clusters linked by cas.
pub(super) struct Chains {
    /// For each cluster the first cluster of its chain, and the number of clusters before it.
    places: Vec<(u32, u32)>,
}

impl Chains {
    /// First cluster of the chain, and number of clusters before this one in the chain.
    pub(super) fn place(&self, cluster: u32) -> (u32, u32) {
        self.places[cluster as usize]
    }

    /// A cluster that took effect but belongs to no chain. It is part of a cycle, in which each cas
    /// replaced the value that the previous one wrote.
    pub(super) fn on_a_cycle(&self, clusters: &Clusters<'_>) -> Option<u32> {
        let lost = |cluster: &u32| self.place(*cluster).0 == NONE && clusters.took_effect(*cluster);
        (1..self.places.len() as u32).find(lost)
    }
}
