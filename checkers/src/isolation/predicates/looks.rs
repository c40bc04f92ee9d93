//! Demands of each transaction on its snapshot.

use std::collections::HashMap;
use std::ops::Range;

use foldhash::fast::FixedState;

use super::derive::Derived;
use crate::isolation::groups::NONE;
use crate::isolation::reads::INITIAL;
use crate::isolation::transactions::Origin;

/// Reads of one key by one transaction before it writes the key. They all saw one version.
#[derive(Clone, Copy)]
pub(super) struct Look {
    pub key: u32,
    /// Version that one of them returned, or [`INITIAL`]; [`NONE`] if all are absences.
    pub source: u32,
    /// The last of its absences, or [`NONE`].
    absence: u32,
}

/// Looks of all transactions, in order.
pub(super) struct Looks<'a> {
    pub derived: &'a Derived<'a>,
    pub all: Vec<Look>,
    /// First look of each transaction, and the number of all.
    starts: Vec<u32>,
    /// For each absence, its look; [`NONE`] if it is certain and follows a write of its own.
    pub of_absence: Vec<u32>,
    /// For each absence, the one before it in its look, or [`NONE`].
    earlier: Vec<u32>,
    /// A look that no snapshot can satisfy.
    pub impossible: Option<u32>,
}

impl<'a> Looks<'a> {
    /// O(steps).
    pub(super) fn of(derived: &'a Derived<'a>) -> Looks<'a> {
        let versions = derived.rows.versions.iter().map(|it| (it.key, it.value));
        let versions: HashMap<_, u32, FixedState> = versions.zip(0..).collect();
        let (mut all, mut starts, mut impossible) = (Vec::new(), Vec::new(), None);
        let [mut of_absence, mut earlier] = [derived.absences.len(); 2].map(|it| vec![NONE; it]);
        // For each key, the last transaction that wrote it, the last that read it, and its look.
        let mut last = vec![(NONE, NONE, NONE); derived.keys.len()];
        let mut absences = derived.absences.iter().enumerate().peekable();
        for (number, step) in (0..).zip(&derived.steps) {
            starts.resize(step.txn as usize + 1, all.len() as u32);
            let (writer, reader, place) = &mut last[step.key as usize];
            if step.is_write {
                *writer = step.txn;
            }
            let absence = absences.next_if(|(_, it)| it.step == number);
            let follows_write = *writer == step.txn;
            let is_look = match absence {
                Some((_, absence)) => !follows_write || absence.certain.is_none(),
                None => !follows_write && step.origin != Origin::Absence,
            };
            if !is_look {
                continue;
            }
            if std::mem::replace(reader, step.txn) != step.txn {
                *place = all.len() as u32;
                all.push(Look { key: step.key, source: NONE, absence: NONE });
            }
            let look = &mut all[*place as usize];
            let is_possible = if let Some((absence, _)) = absence {
                of_absence[absence] = *place;
                earlier[absence] = std::mem::replace(&mut look.absence, absence as u32);
                !follows_write
            } else if look.source == NONE {
                let unwritten = if step.value.is_nil() { INITIAL } else { NONE };
                look.source = versions.get(&(step.key, step.value)).copied().unwrap_or(unwritten);
                look.source != NONE
            } else {
                derived.rows.value(look.source) == step.value
            };
            impossible = impossible.or((!is_possible).then_some(*place));
        }
        starts.resize(derived.calls.len() + 1, all.len() as u32);
        let mut looks = Looks { derived, all, starts, of_absence, earlier, impossible };
        let is_phantom = |it: &Look| it.source != NONE && !looks.hides(*it, it.source);
        looks.impossible = impossible.or(looks.all.iter().position(is_phantom).map(|it| it as u32));
        looks
    }

    pub(super) fn of_txn(&self, txn: u32) -> Range<u32> {
        self.starts[txn as usize]..self.starts[txn as usize + 1]
    }

    /// Transactions whose rows this one returned.
    pub(super) fn writers_seen_by(&self, txn: u32) -> impl Iterator<Item = u32> {
        let sources = self.of_txn(txn).map(|look| self.all[look as usize].source as usize);
        sources.filter_map(|source| Some(self.derived.rows.versions.get(source)?.txn))
    }

    pub(super) fn absences(&self, look: Look) -> impl Iterator<Item = usize> {
        let given = |absence: u32| (absence != NONE).then_some(absence as usize);
        std::iter::successors(given(look.absence), move |it| given(self.earlier[*it]))
    }

    /// Whether a look may have seen this version, which may be [`INITIAL`].
    #[inline]
    pub(super) fn fits(&self, look: Look, version: u32) -> bool {
        look.source == version
            || look.source == NONE && (version == INITIAL || self.hides(look, version))
    }

    fn hides(&self, look: Look, version: u32) -> bool {
        let Derived { rows, absences, .. } = self.derived;
        self.absences(look).all(|it| rows.hides(version, absences[it].predicate))
    }
}
