//! Reduction of a history without a common order to a small part that has none either.

use std::collections::BTreeMap;

use tribunal_history::ValueId;

use super::meter::Meter;
use super::read_sources::ReadSources;
use super::sequential::{Sequential, sequential};
use super::trace::Trace;

/// Accesses that are left out together: all accesses of a key or of a few values, or a single read.
type Atom = Vec<usize>;

/// Small part of the history that still has no common order. If the budget ends during the
/// reduction, the part is larger, or the whole history.
///
/// The function leaves out halves, then quarters, and finally single atoms (Zeller and Hildebrandt
/// 2002). An atom is a key; the accesses of some values of a key, joined where a cas connects two
/// values; or a read. A legal order stays legal without any of these.
pub(crate) fn reduce<'a>(full_trace: &Trace<'a>, meter: &mut Meter<'_>) -> Trace<'a> {
    let mut current = full_trace.clone();
    for atoms in [keys, values, reads] {
        let mut size = atoms(&current).len().div_ceil(2);
        while size > 0 {
            let mut start = 0;
            loop {
                let all = atoms(&current);
                if start >= all.len() {
                    break;
                }
                let chosen: Vec<usize> =
                    all[start..(start + size).min(all.len())].iter().flatten().copied().collect();
                let mut dropped = vec![false; current.len()];
                chosen.iter().for_each(|access| dropped[*access] = true);
                let smaller = current.retain(|access| !dropped[access]);
                match is_impossible(&smaller, meter) {
                    None => return current,
                    Some(true) => current = smaller,
                    Some(false) => start += size,
                }
            }
            size /= 2;
        }
    }
    current
}

/// Whether the trace has no common order; `None` if the check did not finish.
fn is_impossible(trace: &Trace<'_>, meter: &mut Meter<'_>) -> Option<bool> {
    let read_sources = ReadSources::of(trace);
    match sequential(trace, &read_sources, meter) {
        Sequential::Impossible | Sequential::Contradiction(..) => Some(true),
        Sequential::Order(_) => Some(false),
        Sequential::Refuted | Sequential::Exhausted(..) => None,
    }
}

fn keys(trace: &Trace<'_>) -> Vec<Atom> {
    let mut atoms: BTreeMap<u32, Atom> = BTreeMap::new();
    for (index, access) in trace.accesses.iter().enumerate() {
        atoms.entry(access.key).or_default().push(index);
    }
    atoms.into_values().collect()
}

/// Accesses of each value of a key. Two values that a cas connects form one atom.
fn values(trace: &Trace<'_>) -> Vec<Atom> {
    let mut numbers: BTreeMap<(u32, ValueId), usize> = BTreeMap::new();
    let mut parents: Vec<usize> = Vec::new();
    let mut first = Vec::with_capacity(trace.len());
    for access in &trace.accesses {
        let mut place = None;
        for value in [access.reads, access.writes].into_iter().flatten() {
            let number = *numbers.entry((access.key, value)).or_insert_with(|| {
                parents.push(parents.len());
                parents.len() - 1
            });
            let root = root(&mut parents, number);
            let other = *place.get_or_insert(root);
            parents[root] = other;
        }
        first.push(place);
    }
    let mut atoms: BTreeMap<usize, Atom> = BTreeMap::new();
    for (access, place) in first.iter().enumerate() {
        if let Some(place) = place {
            atoms.entry(root(&mut parents, *place)).or_default().push(access);
        }
    }
    atoms.into_values().collect()
}

fn root(parents: &mut [usize], mut place: usize) -> usize {
    while parents[place] != place {
        parents[place] = parents[parents[place]];
        place = parents[place];
    }
    place
}

fn reads(trace: &Trace<'_>) -> Vec<Atom> {
    let is_read = |access: &usize| trace.accesses[*access].writes.is_none();
    (0..trace.len()).filter(is_read).map(|access| vec![access]).collect()
}
