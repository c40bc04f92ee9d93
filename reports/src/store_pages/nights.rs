//! Figures of each night, for the trends. A *night* is a date in UTC on which something ran.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::percentile::percentile;
use tribunal_history::{Nanos, RunState};

use super::catalog::{
    Activity, BatchRuns, Catalog, ListedBatch, ListedRun, Subject, batch_started,
};
use super::filter::Filter;
use super::status::Status;

/// Maximum number of nights in a trend; older ones are left out.
pub(super) const NIGHTS_MAX: usize = 60;

/// Results of one night's runs without a planted bug.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Results {
    pub(super) runs: u64,
    /// Number of valid runs that missed no threshold.
    pub(super) passed: u64,
    pub(super) invalid: u64,
}

/// Effort that one night spent on a planted bug, up to and including the first run that found it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Search {
    pub(super) runs: u64,
    pub(super) took: Nanos,
    /// Whether `took` lacks runs whose time was not recorded.
    pub(super) lacks_time: bool,
    pub(super) is_found: bool,
}

/// Values of each night, by date.
pub(super) type ByNight<'a, T> = BTreeMap<&'a str, T>;

/// Settings in which runs must agree to have comparable figures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Combination<'a> {
    /// System, workload, nemesis and cluster.
    pub(super) names: [&'a str; 4],
    pub(super) nodes: u16,
    pub(super) rate: u64,
}

/// Figures of the last [`NIGHTS_MAX`] nights.
#[derive(Debug, Default)]
pub(super) struct Nights<'a> {
    /// Dates, oldest first.
    pub(super) dates: Vec<&'a str>,
    /// Number of older nights.
    pub(super) omitted: usize,
    pub(super) results: ByNight<'a, Results>,
    /// Throughputs of the valid runs.
    pub(super) throughput: BTreeMap<Combination<'a>, ByNight<'a, Vec<u64>>>,
    /// Recovery times in nanoseconds.
    pub(super) recovery: BTreeMap<Combination<'a>, ByNight<'a, Vec<u64>>>,
    /// Searches by system and planted bugs.
    pub(super) searches: BTreeMap<(&'a str, &'a [String]), ByNight<'a, Search>>,
}

/// Search for a planted bug by one batch or one single run.
struct Attempt<'a> {
    started: String,
    night: &'a str,
    bug: (&'a str, &'a [String]),
    search: Search,
}

impl<'a> Nights<'a> {
    /// Computes the figures of the runs that the filter accepts. O(runs · log runs).
    pub(super) fn new(catalog: &'a Catalog, filter: &Filter) -> Nights<'a> {
        let runs = catalog.runs.iter().filter(|run| counts(run) && filter.accepts(run));
        let mut runs: Vec<&ListedRun> = runs.collect();
        let batches = catalog.batches.iter().filter(|batch| batch.passed.runs > 0);
        let mut batches: Vec<&ListedBatch> =
            batches.filter(|it| filter.accepts_passed(it)).collect();
        let dates = runs.iter().map(|run| run.night()).chain(batches.iter().map(|it| it.night()));
        let dates: BTreeSet<_> = dates.filter(|date| !date.is_empty()).collect();
        let omitted = dates.len().saturating_sub(NIGHTS_MAX);
        let dates: Vec<&str> = dates.into_iter().skip(omitted).collect();
        runs.retain(|run| dates.binary_search(&run.night()).is_ok());
        batches.retain(|batch| dates.binary_search(&batch.night()).is_ok());
        let mut nights = Nights { dates, omitted, ..Nights::default() };
        for run in runs.iter().filter(|run| run.line.bugs.is_empty()) {
            nights.add_run(run);
        }
        for batch in batches.iter().filter(|batch| batch.subject.bugs.is_empty()) {
            let results = nights.results.entry(batch.night()).or_default();
            results.runs = results.runs.saturating_add(batch.passed.runs);
            results.passed = results.passed.saturating_add(batch.passed.runs);
        }
        nights.add_searches(attempts(catalog, &runs, &batches));
        nights
    }

    fn add_run(&mut self, run: &'a ListedRun) {
        let (line, night, status) = (&*run.line, run.night(), run.status());
        let has_passed = status == Status::Valid && line.missed_thresholds.is_empty();
        let results = self.results.entry(night).or_default();
        results.runs += 1;
        results.passed += u64::from(has_passed);
        results.invalid += u64::from(status == Status::Invalid);
        let names = [&line.system, &line.workload, &line.nemesis, &line.cluster];
        let combination =
            Combination { names: names.map(String::as_str), nodes: line.nodes, rate: line.rate };
        // A run that failed may have ended early.
        if let Some(throughput) = run.throughput().filter(|_| status == Status::Valid) {
            let nights = self.throughput.entry(combination).or_default();
            nights.entry(night).or_default().push(throughput);
        }
        if let Some(recovery) = run.recovery() {
            let nights = self.recovery.entry(combination).or_default();
            nights.entry(night).or_default().push(recovery.0);
        }
    }

    fn add_searches(&mut self, mut attempts: Vec<Attempt<'a>>) {
        attempts.sort_by(|a, b| a.started.cmp(&b.started));
        for Attempt { night, bug, search, .. } in attempts {
            let sum = self.searches.entry(bug).or_default().entry(night).or_default();
            if !sum.is_found {
                let (runs, took) = (sum.runs.saturating_add(search.runs), sum.took + search.took);
                let lacks_time = sum.lacks_time || search.lacks_time;
                *sum = Search { runs, took, lacks_time, is_found: search.is_found };
            }
        }
    }
}

/// Whether a run counts in trends. A shrunk run repeats a known failure, and a run that was
/// interrupted or killed says nothing about the system unless it found a violation.
fn counts(run: &ListedRun) -> bool {
    let is_complete = run.line.state != RunState::Interrupted || run.status() == Status::Invalid;
    run.activity == Activity::Ended && run.line.shrunk_from.is_none() && is_complete
}

/// Attempts of these runs, and of these batches with passed simulations.
fn attempts<'a>(
    catalog: &'a Catalog,
    runs: &[&'a ListedRun],
    batches: &[&'a ListedBatch],
) -> Vec<Attempt<'a>> {
    let batch_runs = BatchRuns::new(catalog);
    let of_batch = |batch: &&'a ListedBatch| {
        let Subject { system, bugs, .. } = &batch.subject;
        Attempt {
            started: batch_started(&batch.id),
            night: batch.night(),
            bug: (system, bugs),
            search: search_of(batch, batch_runs.of(batch)),
        }
    };
    let summed: BTreeSet<_> =
        batches.iter().map(|batch| (batch.place.as_str(), batch.id.as_str())).collect();
    let is_single = |run: &&&'a ListedRun| {
        run.line.batch.as_deref().is_none_or(|id| !summed.contains(&(run.place.as_str(), id)))
    };
    let of_run = |run: &&'a ListedRun| Attempt {
        started: run.line.started.clone(),
        night: run.night(),
        bug: (&run.line.system, &run.line.bugs),
        search: Search {
            runs: 1,
            took: run.line.duration,
            lacks_time: false,
            is_found: run.status() == Status::Invalid,
        },
    };
    let singles = runs.iter().filter(is_single).map(of_run);
    batches.iter().map(of_batch).chain(singles).filter(|it| !it.bug.1.is_empty()).collect()
}

/// Search of a batch with passed simulations. Such a batch records only its total time, so the
/// runs up to the first violation get their share of it.
fn search_of(batch: &ListedBatch, runs: &[&ListedRun]) -> Search {
    let all = batch.passed.runs.saturating_add(runs.len() as u64);
    let lacks_time = batch.passed.took == Nanos::ZERO;
    let found = runs.iter().filter(|run| run.status() == Status::Invalid);
    let Some(seed) = found.map(|run| run.line.seed.0).min() else {
        return Search { runs: all, took: batch.passed.took, lacks_time, is_found: false };
    };
    // The id is the time, the first seed and the number of runs: `2026-11-20T02-14-07Z-1-x400`.
    let first = batch.id.get(21..).and_then(|rest| rest.split('-').next()?.parse::<u64>().ok());
    let before = first.and_then(|first| seed.checked_sub(first));
    let needed = before.map_or(all, |before| before.saturating_add(1).min(all));
    let took = u128::from(batch.passed.took.0) * u128::from(needed) / u128::from(all.max(1));
    Search { runs: needed, took: Nanos(took as u64), lacks_time, is_found: true }
}

/// Median of values; the lower one of two in the middle, and 0 for no values.
pub(super) fn median(values: &[u64]) -> u64 {
    percentile(&mut values.to_vec(), 50).unwrap_or(0)
}
