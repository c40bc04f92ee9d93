//! The strips as a table, for readers who cannot see the drawing.

use tribunal_history::Nanos;

use crate::text::{interval, thousands};
use crate::timeline::strip_data::StripData;

/// Maximum number of rows. Buckets are merged until they fit.
const ROWS_MAX: usize = 24;
/// Maximum number of faults that a row names.
const FAULTS_MAX: usize = 3;

/// Operations that ended in one interval.
pub(crate) struct TableRow {
    pub(crate) time: String,
    pub(crate) ok: String,
    pub(crate) fail: String,
    pub(crate) info: String,
    /// Highest median latency among the buckets of the interval.
    pub(crate) p50: String,
    /// Highest 99th percentile of the latency among the buckets of the interval.
    pub(crate) p99: String,
    pub(crate) faults: String,
}

/// Rows from the first invocation to the last completion.
pub(crate) fn table(data: &StripData<'_>) -> Vec<TableRow> {
    let busy = data.series.busy.clone();
    let step = busy.len().div_ceil(ROWS_MAX).max(1);
    busy.clone().step_by(step).map(|first| row(data, first..(first + step).min(busy.end))).collect()
}

fn row(data: &StripData<'_>, range: std::ops::Range<usize>) -> TableRow {
    let series = &data.series;
    let from = series.width.times(range.start as u64);
    let to = series.width.times(range.end as u64);
    let buckets = &series.buckets[range];
    let latency = |figure: Option<Nanos>| figure.map_or("–".into(), |it| it.to_string());
    TableRow {
        time: interval(from, Some(to)),
        ok: thousands(buckets.iter().map(|bucket| bucket.ok).sum()),
        fail: thousands(buckets.iter().map(|bucket| bucket.fail).sum()),
        info: thousands(buckets.iter().map(|bucket| bucket.info).sum()),
        p50: latency(buckets.iter().filter_map(|bucket| bucket.p50).max()),
        p99: latency(buckets.iter().filter_map(|bucket| bucket.p99).max()),
        faults: faults(data, from, to),
    }
}

fn faults(data: &StripData<'_>, from: Nanos, to: Nanos) -> String {
    let acting = data.faults.iter().filter(|fault| {
        let began = fault.began.filter(|began| fault.acts_at(*began));
        began.is_some_and(|began| began < to) && fault.ended.is_none_or(|ended| ended >= from)
    });
    let mut names: Vec<String> =
        acting.take(FAULTS_MAX + 1).map(|fault| fault.name.clone()).collect();
    if names.len() > FAULTS_MAX {
        names[FAULTS_MAX] = "…".into();
    }
    names.join(", ")
}
