//! Builds a conflict. Each operation is reduced to the effects that the contradiction needs.

use std::collections::BTreeMap;

use super::Operation;
use super::clusters::{Clusters, Proof};
use crate::models::cell::{CellInput, CellOutput};

/// Largest number of operations in a conflict. It is limited because every order is tried to
/// confirm the conflict.
const CONFLICT_MAX: usize = 64;

/// Halves of an operation that the conflict needs: the value that the operation found, and the
/// value that it wrote.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Halves {
    found: bool,
    wrote: bool,
}

/// A conflict under construction. Each operation added brings its explanation: the write of the
/// value it found, and for a crashed operation the proof that it took effect.
pub(super) struct ConflictBuilder<'a> {
    clusters: &'a Clusters<'a>,
    halves: BTreeMap<u32, Halves>,
    /// Clusters whose crashed writers are in the conflict.
    crashed: Vec<u32>,
}

impl<'a> ConflictBuilder<'a> {
    pub(super) const fn new(clusters: &'a Clusters<'a>) -> ConflictBuilder<'a> {
        ConflictBuilder { clusters, halves: BTreeMap::new(), crashed: Vec::new() }
    }

    /// Adds the value that this operation (a position) found. If the operation crashed, its write
    /// is added too, so that the conflict proves that the operation took effect.
    pub(super) fn add_found(&mut self, position: u32) {
        let halves = self.halves.entry(position).or_default();
        if !std::mem::replace(&mut halves.found, true) {
            self.add_write(self.found_by(position));
            if self.clusters.operations[position as usize].is_pending() {
                self.add_write(self.clusters.written[position as usize]);
            }
        }
    }

    /// Adds the write of a cluster. The initial cluster needs no write.
    pub(super) fn add_write(&mut self, cluster: u32) {
        let position = match self.clusters.writer.get(cluster as usize) {
            Some(position) if cluster != 0 => *position,
            _ => return,
        };
        let halves = self.halves.entry(position).or_default();
        if !std::mem::replace(&mut halves.wrote, true) && self.clusters.is_pending(cluster) {
            self.crashed.push(cluster);
        }
    }

    /// Adds both halves of the cas that wrote this cluster.
    pub(super) fn add_cas(&mut self, cluster: u32) {
        self.add_write(cluster);
        if let Some(position) = self.clusters.writer.get(cluster as usize) {
            self.add_found(*position);
        }
    }

    /// Adds the chain of clusters from `first` to `last`. Returns false if the chain is too long.
    pub(super) fn add_chain(&mut self, first: u32, last: u32) -> bool {
        let mut cluster = last;
        while cluster != first {
            if self.halves.len() > CONFLICT_MAX || cluster as usize >= self.clusters.source.len() {
                return false;
            }
            self.add_cas(cluster);
            cluster = self.clusters.source[cluster as usize];
        }
        self.add_write(first);
        true
    }

    /// Cluster that an operation found, or that a crashed cas must have found.
    fn found_by(&self, position: u32) -> u32 {
        let at = position as usize;
        match self.clusters.written[at] {
            super::NONE => self.clusters.found[at],
            cluster => self.clusters.source[cluster as usize],
        }
    }

    /// The number of halves in the conflict, and its operations, ordered by beginning; `None` if
    /// the conflict is too large.
    pub(super) fn finish(mut self) -> Option<(usize, Vec<Operation>)> {
        if self.halves.len() > CONFLICT_MAX {
            return None;
        }
        while let Some(cluster) = self.unproven() {
            let mut crashed = cluster;
            // A chain of proofs ends with a completed operation.
            while self.halves.len() <= CONFLICT_MAX && self.clusters.is_pending(crashed) {
                match self.clusters.proof[crashed as usize] {
                    Proof::None => return None,
                    Proof::Found(position) => {
                        self.add_found(position);
                        break;
                    }
                    Proof::Expected(next) => {
                        self.add_cas(next);
                        crashed = next;
                    }
                }
            }
            if self.halves.len() > CONFLICT_MAX {
                return None;
            }
        }
        let needed = |halves: &Halves| usize::from(halves.found) + usize::from(halves.wrote);
        let effects = self.halves.values().map(needed).sum();
        let mut conflict: Vec<Operation> =
            self.halves.iter().map(|(position, halves)| self.form(*position, *halves)).collect();
        conflict.sort_by_key(|operation| (operation.begin, operation.call));
        Some((effects, conflict))
    }

    /// A cluster with a crashed writer whose effect the conflict does not prove yet. A proof is a
    /// completed operation that found the cluster, or a crashed cas that replaced it and is proven
    /// itself.
    fn unproven(&self) -> Option<u32> {
        if self.crashed.is_empty() {
            return None;
        }
        let found = self.halves.iter().filter(|(_, halves)| halves.found);
        let found: Vec<(u32, u32)> = found
            .map(|(position, _)| {
                (self.found_by(*position), self.clusters.written[*position as usize])
            })
            .collect();
        let mut open = self.crashed.clone();
        loop {
            let before = open.len();
            let left = open.clone();
            open.retain(|cluster| {
                !found.iter().any(|(seen, wrote)| seen == cluster && !left.contains(wrote))
            });
            if open.len() == before {
                break;
            }
        }
        // Choose the last cluster of a chain, because its proof also proves the others.
        let last = open.iter().find(|cluster| found.iter().all(|(seen, _)| seen != *cluster));
        last.or(open.first()).copied()
    }

    /// The operations of the conflict; `None` if the conflict is too large.
    pub(super) fn conflict(self) -> Option<Vec<Operation>> {
        self.finish().map(|(_, conflict)| conflict)
    }

    /// The operation, reduced to the halves that the conflict needs.
    fn form(&self, position: u32, halves: Halves) -> Operation {
        let mut operation = self.clusters.operations[position as usize].clone();
        let CellInput::Cas(_, new) = &operation.input else { return operation };
        if operation.value_written().is_none() {
            return operation;
        }
        match halves {
            Halves { found: false, .. } => {
                operation.input = CellInput::Write(new.clone());
                operation.output = (!operation.is_pending()).then_some(CellOutput::Done);
            }
            Halves { wrote: false, .. } => {
                operation.input = CellInput::Read;
            }
            Halves { .. } => {}
        }
        operation
    }
}
