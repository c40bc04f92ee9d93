//! Figures of a history over time, in a bounded number of buckets.

use hdrhistogram::Histogram;
use tribunal_history::{Call, Completion, Dropped, History, Nanos};

use crate::figures::dropped;

/// Maximum number of buckets for the whole run.
const BUCKETS_MAX: u64 = 300;
/// Average number of operations in a bucket from which buckets may be shorter than a second.
const OPERATIONS_PER_BUCKET: u64 = 20;
/// Possible lengths of a bucket, in milliseconds. If a run is too long for all of them, its length
/// is divided by the number of buckets.
const WIDTHS_MS: [u64; 14] = [
    100, 200, 250, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 30_000, 60_000, 120_000, 300_000,
    600_000,
];
/// Number of rows in the heat map of latencies.
pub(crate) const HEAT_ROWS: usize = 28;
/// Limits of the latency axis, as powers of ten of nanoseconds: 1 µs and 100 s.
const LATENCY_DECADES: (i32, i32) = (3, 11);

/// Operations that ended in one bucket.
#[derive(Clone, Copy, Default)]
pub(crate) struct Bucket {
    pub(crate) ok: u64,
    pub(crate) fail: u64,
    pub(crate) info: u64,
    /// Median latency of the `ok` operations.
    pub(crate) p50: Option<Nanos>,
    /// 99th percentile of the latency of the `ok` operations.
    pub(crate) p99: Option<Nanos>,
}

/// Buckets of a history, with the data for its heat map.
pub(crate) struct Series {
    /// Length of a bucket.
    pub(crate) width: Nanos,
    pub(crate) buckets: Vec<Bucket>,
    /// Buckets from the first invocation to the last completion; empty if no operation ended.
    pub(crate) busy: std::ops::Range<usize>,
    /// Limits of the latency axis, as powers of ten of nanoseconds.
    pub(crate) decades: (i32, i32),
    /// For each bucket, the number of `ok` operations in each range of latencies, the fastest
    /// first.
    pub(crate) heat: Vec<[u32; HEAT_ROWS]>,
}

impl Series {
    /// Computes the figures of `history` from 0 to `end`. O(events).
    pub(crate) fn new(history: &History, end: Nanos) -> Series {
        let calls = history.calls();
        let slice = history.dropped().map_or(Nanos(1), Dropped::slice_length);
        let width = width(end, calls.len() as u64 + dropped::operations(history), slice);
        let count = (end.0 / width.0 + 1) as usize;
        let mut series = Series {
            width,
            buckets: vec![Bucket::default(); count],
            busy: busy((history, &calls), width, count),
            decades: decades(dropped::latencies(history, &calls).map(|it| it.1)),
            heat: vec![[0; HEAT_ROWS]; count],
        };
        let mut latencies: Vec<Option<Histogram<u32>>> = vec![None; count];
        for (call, count) in dropped::with_kept(history, &calls) {
            series.add(&call, count);
        }
        for (call, latency, count) in dropped::latencies(history, &calls) {
            let (Some(position), count) = (series.position(&call), count as u32) else { continue };
            let row = (series.height(latency) * HEAT_ROWS as f64) as usize;
            series.heat[position][row.min(HEAT_ROWS - 1)] += count;
            latencies[position]
                .get_or_insert_with(histogram)
                .saturating_record_n(latency.0.max(1), count);
        }
        for (bucket, latencies) in series.buckets.iter_mut().zip(&latencies) {
            let quantile = |q| latencies.as_ref().map(|it| Nanos(it.value_at_quantile(q)));
            (bucket.p50, bucket.p99) = (quantile(0.5), quantile(0.99));
        }
        series
    }

    /// Position of a latency on its axis, from 0 at the bottom to 1 at the top.
    pub(crate) fn height(&self, latency: Nanos) -> f64 {
        let (low, high) = self.decades;
        let power = (latency.0.max(1) as f64).log10();
        ((power - f64::from(low)) / f64::from(high - low)).clamp(0.0, 1.0)
    }

    /// Operations per second if one bucket has `count` operations.
    pub(crate) fn rate(&self, count: u64) -> f64 {
        count as f64 / self.width.as_secs_f64()
    }

    /// Time in the middle of a bucket.
    pub(crate) fn middle(&self, bucket: usize) -> Nanos {
        self.width.times(bucket as u64) + Nanos(self.width.0 / 2)
    }

    /// Bucket in which a call ended.
    fn position(&self, call: &Call) -> Option<usize> {
        Some(((call.completed_at?.0 / self.width.0) as usize).min(self.buckets.len() - 1))
    }

    fn add(&mut self, call: &Call, count: u64) {
        let Some(position) = self.position(call) else { return };
        let bucket = &mut self.buckets[position];
        match call.completion {
            Completion::Ok(_) => bucket.ok += count,
            Completion::Fail => bucket.fail += count,
            Completion::Info => bucket.info += count,
        }
    }
}

fn histogram() -> Histogram<u32> {
    Histogram::new_with_bounds(1, 3_600_000_000_000, 2)
        .expect("invariant: the bounds are in order and the figures between 0 and 5")
}

/// Shortest length that gives at most [`BUCKETS_MAX`] buckets with enough operations in each, and
/// that consists of whole slices.
fn width(end: Nanos, operations: u64, slice: Nanos) -> Nanos {
    let fits = |width: &Nanos| {
        let buckets = end.0 / width.0 + 1;
        let filled = operations / buckets >= OPERATIONS_PER_BUCKET;
        buckets <= BUCKETS_MAX
            && (filled || *width >= Nanos::from_secs(1))
            && width.0.is_multiple_of(slice.0)
    };
    let widths = WIDTHS_MS.iter().map(|millis| Nanos::from_millis(*millis));
    widths.into_iter().find(fits).unwrap_or(Nanos(end.0 / (BUCKETS_MAX - 1) + 1))
}

fn busy(
    (history, kept): (&History, &[Call]),
    width: Nanos,
    count: usize,
) -> std::ops::Range<usize> {
    let first = dropped::with_kept(history, kept).map(|(call, _)| call.invoked_at).min();
    let last = kept.iter().filter_map(|call| call.completed_at).max();
    match (first, last) {
        (Some(first), Some(last)) => {
            let bucket = |time: Nanos| ((time.0 / width.0) as usize).min(count - 1);
            bucket(first)..bucket(last) + 1
        }
        _ => 0..0,
    }
}

/// Powers of ten around the latencies of all `ok` operations.
fn decades(latencies: impl Iterator<Item = Nanos>) -> (i32, i32) {
    let (mut low, mut high) = (u64::MAX, 0);
    for latency in latencies.map(|it| it.0.max(1)) {
        (low, high) = (low.min(latency), high.max(latency));
    }
    if high == 0 {
        return (5, 9);
    }
    let low = (low.ilog10() as i32).clamp(LATENCY_DECADES.0, LATENCY_DECADES.1 - 1);
    let high = (high.ilog10() as i32 + 1).clamp(low + 1, LATENCY_DECADES.1);
    (low, high)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_buckets_is_bounded() {
        for nanos in [0, 1, 20_000_000_000, u64::MAX - 1, u64::MAX] {
            for operations in [0, 10, 1_000_000] {
                let width = width(Nanos(nanos), operations, Nanos(1));
                assert!(nanos / width.0 < BUCKETS_MAX, "{nanos} {operations} {width}");
            }
        }
    }

    #[test]
    fn an_empty_history_has_no_busy_bucket() {
        let series = Series::new(&History::new(), Nanos::ZERO);
        assert!(series.busy.is_empty());
        assert_eq!(series.buckets.len(), 1);
    }
}
