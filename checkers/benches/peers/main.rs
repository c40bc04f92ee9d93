//! Benchmark of this crate's checkers and two other libraries:
//! `cargo bench -p tribunal-checkers -F benchmarks`.
//!
//! All checkers of a row judge the same histories of a register. Each history is converted to the
//! form of each checker in advance, so the times cover only the checks. The benchmark stops if a
//! checker gives a wrong verdict. `scripts/measure/README.md` explains the table.

mod judge;
mod row;
mod subject;
mod table;

use std::time::Duration;

use criterion::Criterion;

use judge::Judge;
use row::Row;
use table::Table;

/// Number of samples for each measurement: the minimum that criterion accepts.
const SAMPLES: usize = 10;

/// Maximum number of operations in the histories that are judged when the benchmark runs as a test.
const TESTED_MAX: u32 = 20;

fn main() {
    let measures = std::env::args().any(|argument| argument == "--bench");
    let mut criterion = Criterion::default()
        .sample_size(SAMPLES)
        .warm_up_time(Duration::from_millis(100))
        .measurement_time(Duration::from_millis(400))
        .configure_from_args();
    let mut table = Table::default();
    for row in Row::all().filter(|row| measures || row.operations <= TESTED_MAX) {
        table.push(row, measure(&mut criterion, &row));
    }
    criterion.final_summary();
    if measures {
        println!("{table}");
    }
}

/// Measures all checkers of a row, and returns the median time of each for one history.
fn measure(criterion: &mut Criterion, row: &Row) -> Vec<(Judge, Duration)> {
    let subjects = row.subjects();
    let mut group = criterion.benchmark_group(row.name());
    let mut medians = Vec::new();
    for judge in row.judges() {
        let mut samples = Vec::new();
        group.bench_function(judge.name(), |bencher| {
            bencher.iter_custom(|iterations| {
                let times = (0..iterations).map(|_| judge.time(&subjects, row.legal));
                let total: Duration = times.sum();
                samples.push(total.div_f64(iterations as f64 * subjects.len() as f64));
                total
            });
        });
        medians.extend(median(&samples).map(|median| (judge, median)));
    }
    group.finish();
    medians
}

/// Median of the last samples, because the first ones belong to the warm-up. `None` if the command
/// line excludes this measurement.
fn median(samples: &[Duration]) -> Option<Duration> {
    let mut last = samples[samples.len().saturating_sub(SAMPLES)..].to_vec();
    last.sort_unstable();
    let upper = *last.get(last.len() / 2)?;
    let lower = last[(last.len() - 1) / 2];
    Some((lower + upper) / 2)
}
