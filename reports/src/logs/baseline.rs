//! Choice of the runs with which a run's logs are compared.
//!
//! Passing runs with the same kinds of fault come first, so that the lines which every kill causes
//! are no clues. Then come runs with further kinds, and last those that lack the fewest. Within a
//! group, runs with the same set-up and a similar number of faults are preferred.

use std::cmp::Reverse;

use serde::Serialize;

use super::profile::Profile;

/// Maximum number of passing runs in a comparison.
const RUNS_MAX: usize = 30;

/// Kinds of fault of another run, beside those of this one. The best comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum FaultMatch {
    Same,
    /// All of this run's, and further ones.
    More,
    /// Not all of this run's.
    Other,
}

/// Other runs of the same system.
pub(super) struct Baseline<'a> {
    /// Passing runs that are most like this one.
    pub(super) alike: Vec<&'a Profile>,
    pub(super) passing: Vec<&'a Profile>,
    /// Runs that have one of this run's anomalies.
    pub(super) failing: Vec<&'a Profile>,
    /// Faults of `alike`; `None` without such runs.
    pub(super) faults: Option<FaultMatch>,
}

impl<'a> Baseline<'a> {
    pub(super) fn new(own: &Profile, others: &'a [Profile]) -> Baseline<'a> {
        let others = others.iter().filter(|it| it.system == own.system && it.run_id != own.run_id);
        // Virtual time changes which timeouts fire.
        let others =
            others.filter(|it| it.is_virtual.zip(own.is_virtual).is_none_or(|(a, b)| a == b));
        let (passing, mut failing): (Vec<_>, Vec<_>) = others.partition(|it| it.passed);
        failing.retain(|it| !it.anomalies.is_disjoint(&own.anomalies));
        let distance = |other: &Profile| {
            let faults = match &other.faults {
                faults if *faults == own.faults => FaultMatch::Same,
                faults if faults.is_superset(&own.faults) => FaultMatch::More,
                _ => FaultMatch::Other,
            };
            (faults, own.faults.difference(&other.faults).count(), other.setup != own.setup)
        };
        let best = passing.iter().map(|it| distance(it)).min();
        let mut alike: Vec<&Profile> = passing.clone();
        alike.retain(|it| Some(distance(it)) == best);
        alike.sort_by_key(|&it| {
            (it.exposure.faults.abs_diff(own.exposure.faults), Reverse(&it.run_id))
        });
        alike.truncate(RUNS_MAX);
        Baseline { alike, passing, failing, faults: best.map(|it| it.0) }
    }
}
