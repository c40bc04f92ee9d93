//! Histories of each suite.

use tribunal_reports::GrowthLine;

use super::args::{BenchCheckArgs, FunctionSet, Suite};
use super::row::{Measured, Row};
use crate::exit::{Exit, Failure};

/// Largest number of operations in a history. Two events for each operation are well below the
/// 2^32 events that a history can contain.
const OPERATIONS_MAX: u32 = 50_000_000;
/// Largest number of clients of a history.
const CLIENTS_MAX: u32 = 10_000;
/// Number of values that a generated history can store without a table.
const VALUES_MAX: u32 = (1 << 31) - 1;
/// Largest number of rows of a benchmark.
const ROWS_MAX: usize = 10_000;
const TOO_MANY: &str = "the flags select more than 10,000 histories; give fewer values";

/// Values of each dimension; the rows are all their combinations.
struct Dimensions {
    functions: Vec<FunctionSet>,
    operations: Vec<u32>,
    clients: Vec<u32>,
    keys: Vec<u32>,
    /// Number of distinct values; 0 gives each write a unique value.
    values: Vec<u32>,
    /// Share of crashed operations in percent.
    crashed: Vec<f64>,
    stale: Vec<bool>,
}

/// Rows that the flags select.
///
/// # Errors
/// If a number is out of range, or there are too many rows.
pub(super) fn rows(args: &BenchCheckArgs) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    for part in parts(args.suite) {
        for row in rows_of(&changed(part, args), args)? {
            // The flags can make two parts of a suite equal.
            if !rows.contains(&row) {
                rows.push(row);
            }
        }
    }
    if rows.len() > ROWS_MAX {
        return bad(TOO_MANY);
    }
    Ok(rows)
}

fn bad(what: &str) -> Result<Vec<Row>, Failure> {
    Err(Failure::new(Exit::Usage, what, "see `tribunal bench check --help`"))
}

/// All combinations of the dimensions.
fn rows_of(dimensions: &Dimensions, args: &BenchCheckArgs) -> Result<Vec<Row>, Failure> {
    if dimensions.operations.iter().any(|count| !(1..=OPERATIONS_MAX).contains(count)) {
        return bad("--operations is out of range; give 1 to 50,000,000");
    }
    if dimensions.clients.iter().any(|count| !(1..=CLIENTS_MAX).contains(count)) {
        return bad("--clients is out of range; give 1 to 10,000");
    }
    if dimensions.keys.iter().any(|count| !(1..=1_000_000).contains(count)) {
        return bad("--keys is out of range; give 1 to 1,000,000");
    }
    if dimensions.values.iter().any(|count| *count > VALUES_MAX) {
        return bad("--values is out of range; give 0 to 2,147,483,647");
    }
    if dimensions.crashed.iter().any(|percent| !(0.0..=50.0).contains(percent)) {
        return bad("--crashed is out of range; give 0 to 50 percent");
    }
    let mut rows = Vec::new();
    for (functions, operations, clients) in cross(dimensions) {
        for &keys in &dimensions.keys {
            for &values in &dimensions.values {
                for &crashed in &dimensions.crashed {
                    for &stale in &dimensions.stale {
                        let row = Row {
                            functions,
                            operations,
                            clients,
                            keys,
                            values: (values > 0).then_some(values),
                            crashed: (crashed * 100.0).round() as u32,
                            stale,
                            seed: args.seed,
                            threads: args.threads,
                            reference: false,
                        };
                        let reference =
                            args.reference.then(|| Row { reference: true, ..row.clone() });
                        rows.push(row);
                        rows.extend(reference);
                    }
                }
            }
        }
    }
    if rows.len() > ROWS_MAX {
        return bad(TOO_MANY);
    }
    Ok(rows)
}

fn cross(dimensions: &Dimensions) -> Vec<(FunctionSet, u32, u32)> {
    let mut all = Vec::new();
    for &functions in &dimensions.functions {
        for &operations in &dimensions.operations {
            for &clients in &dimensions.clients {
                all.push((functions, operations, clients));
            }
        }
    }
    all
}

/// Dimensions of each part of a suite.
fn parts(suite: Suite) -> Vec<Dimensions> {
    let every = vec![FunctionSet::Register, FunctionSet::Cas, FunctionSet::KvAppend];
    let both = vec![false, true];
    let unique = vec![0];
    let only = match suite {
        Suite::Everyday => return everyday(),
        // Its histories have shapes instead of dimensions.
        Suite::Transactions => return Vec::new(),
        Suite::Quick => Dimensions {
            functions: every,
            operations: vec![1_000, 100_000],
            clients: vec![10, 100],
            keys: vec![10],
            values: unique,
            crashed: vec![0.0, 1.0],
            stale: both,
        },
        Suite::Million => Dimensions {
            functions: every,
            operations: vec![1_000_000],
            clients: vec![100],
            keys: vec![1, 10, 100],
            values: unique,
            crashed: vec![0.0, 1.0],
            stale: both,
        },
        Suite::Hard => Dimensions {
            functions: vec![FunctionSet::Cas],
            operations: vec![1_000, 10_000, 100_000],
            clients: vec![10, 20, 40],
            keys: vec![1],
            values: vec![5],
            crashed: vec![0.0, 1.0, 5.0],
            stale: both,
        },
        Suite::Growth => Dimensions {
            functions: every,
            operations: vec![10_000, 30_000, 100_000, 300_000, 1_000_000, 3_000_000, 10_000_000],
            clients: vec![100],
            keys: vec![10],
            values: unique,
            crashed: vec![1.0],
            stale: vec![false],
        },
    };
    vec![only]
}

fn everyday() -> Vec<Dimensions> {
    let registers = Dimensions {
        functions: vec![FunctionSet::Register],
        operations: vec![300, 1_000, 3_000, 10_000],
        clients: vec![5],
        keys: vec![1],
        values: vec![5, 10, 20],
        crashed: vec![0.0],
        stale: vec![true],
    };
    let cas = Dimensions {
        functions: vec![FunctionSet::Cas],
        operations: vec![10_000],
        clients: vec![5, 10],
        keys: vec![10],
        values: vec![0, 5],
        crashed: vec![0.0],
        stale: vec![false, true],
    };
    vec![registers, cas]
}

/// Dimensions of a suite's part, with the changes of the flags.
fn changed(suite: Dimensions, args: &BenchCheckArgs) -> Dimensions {
    let or = |given: &[u32], suite: Vec<u32>| if given.is_empty() { suite } else { given.to_vec() };
    let given = |any: bool, yes: Vec<f64>, no: Vec<f64>| if any { yes } else { no };
    Dimensions {
        functions: match args.functions[..] {
            [] => suite.functions,
            _ => args.functions.clone(),
        },
        operations: or(&args.operations, suite.operations),
        clients: or(&args.clients, suite.clients),
        keys: or(&args.keys, suite.keys),
        values: or(&args.values, suite.values),
        crashed: given(!args.crashed.is_empty(), args.crashed.clone(), suite.crashed),
        stale: if args.stale { vec![false, true] } else { suite.stale },
    }
}

/// Lines of the plot: time against operations, one line for each kind of history.
pub(super) fn series(measured: &[Measured]) -> Vec<GrowthLine> {
    let mut lines: Vec<GrowthLine> = Vec::new();
    for Measured { row, cost } in measured {
        let Some(cost) = cost else { continue };
        let label = super::table::label(row);
        let point = (f64::from(row.operations), cost.nanoseconds as f64 / 1e9);
        match lines.iter_mut().find(|line| line.label == label) {
            Some(line) => line.points.push(point),
            None => lines.push(GrowthLine { label, points: vec![point] }),
        }
    }
    lines
}
