//! Combinations of a campaign as a matrix, and the details that a cell of it opens.

use std::collections::BTreeMap;

use crate::batches::parts::{NAME_MAX, PARTS_MAX, Part, PartFailure, TITLES};
use crate::batches::shown_status::ShownStatus;
use crate::store_pages::Subject;
use crate::text::{clean, counted, thousands};
use crate::url::href;

/// Maximum number of columns.
const COLUMNS_MAX: usize = 24;
/// Largest number of cells for each combination. A matrix with more is mostly empty, and a list is
/// easier to read.
const CELLS_PER_PART_MAX: usize = 3;

/// Setting whose values are the columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Axis {
    Nemesis,
    Workload,
    Cluster,
}

/// Combination as a cell of the matrix, and as details below it.
pub(crate) struct Entry {
    /// Position in the campaign, counted from 1, which links use.
    pub(crate) number: usize,
    pub(crate) name: String,
    pub(crate) shown_status: ShownStatus,
    /// Text such as `3 of 200 runs`, or `200 runs` if all passed.
    pub(crate) count: String,
    /// Kind of the worst failure; empty if no run failed.
    pub(crate) kind: String,
    /// Text in which the filter searches, in lower case.
    pub(crate) searched: String,
    /// Titles and texts of the figures.
    pub(crate) figures: Vec<(&'static str, String)>,
    /// Kinds of failure, each with the link to the report of its example.
    pub(crate) failures: Vec<(PartFailure, Option<String>)>,
    pub(crate) remarks: String,
    /// Link to the page of the combination's batch.
    pub(crate) page: Option<String>,
    pub(crate) command: String,
}

/// Row of the matrix.
pub(crate) struct MatrixRow {
    pub(crate) name: String,
    /// For each column, the positions in [`Matrix::entries`]; usually one.
    pub(crate) cells: Vec<Vec<usize>>,
}

/// Matrix of a campaign. Rows and columns are in the order of the campaign's file.
pub(crate) struct Matrix {
    pub(crate) columns: Vec<String>,
    pub(crate) rows: Vec<MatrixRow>,
    pub(crate) entries: Vec<Entry>,
}

impl Matrix {
    /// Matrix of at most [`PARTS_MAX`] combinations, the worst ones; `None` if there are none.
    pub(crate) fn of(parts: &[Part]) -> Option<Matrix> {
        let mut shown: Vec<(usize, &Part)> = (1..).zip(parts).collect();
        shown.sort_by_cached_key(|(_, part)| part.shown_status().severity());
        shown.truncate(PARTS_MAX);
        shown.sort_by_key(|(number, _)| *number);
        let parts: Vec<&Part> = shown.iter().map(|(_, part)| *part).collect();
        let (columns, rows) = arranged(&parts);
        let entries: Vec<Entry> = shown.into_iter().map(entry).collect();
        (!entries.is_empty()).then_some(Matrix { columns, rows, entries })
    }

    /// Combinations in a cell.
    pub(crate) fn in_cell(&self, cell: &[usize]) -> Vec<&Entry> {
        cell.iter().filter_map(|position| self.entries.get(*position)).collect()
    }
}

fn entry((number, part): (usize, &Part)) -> Entry {
    let runs = counted(part.runs(), "run", "runs");
    let kinds: Vec<&str> = part.failures().iter().map(|it| it.kind.as_str()).collect();
    let failure = |it: &PartFailure| (it.clone(), it.report.as_deref().map(href));
    Entry {
        number,
        name: part.name().to_owned(),
        shown_status: part.shown_status(),
        count: match part.failed() {
            0 => runs,
            failed => format!("{} of {runs}", thousands(failed)),
        },
        kind: kinds.first().copied().unwrap_or_default().to_owned(),
        searched: format!("{} {}", part.name(), kinds.join(" ")).to_lowercase(),
        figures: TITLES.into_iter().zip(part.figures()).filter(|(_, it)| it != "·").collect(),
        failures: part.failures().iter().map(failure).collect(),
        remarks: part.remarks().to_owned(),
        page: part.page().map(href),
        command: part.command().to_owned(),
    }
}

/// Columns and rows for the first axis that has several values and fills the matrix well. Without
/// such an axis there is one column.
fn arranged(parts: &[&Part]) -> (Vec<String>, Vec<MatrixRow>) {
    let along = |axis| parts.iter().map(|part| place(part, axis)).collect::<Option<Vec<_>>>();
    let axes = [Axis::Nemesis, Axis::Workload, Axis::Cluster];
    let is_readable = |(columns, rows): &(Vec<String>, Vec<MatrixRow>)| {
        columns.len() > 1 && columns.len() * rows.len() <= parts.len() * CELLS_PER_PART_MAX
    };
    let found = axes.into_iter().filter_map(along).filter_map(grid).find(is_readable);
    let listed = || {
        parts.iter().map(|part| (part.name().to_owned(), "Result".to_owned())).collect::<Vec<_>>()
    };
    found.or_else(|| grid(listed())).unwrap_or_default()
}

/// Matrix for these pairs of row and column; `None` if it has more than [`COLUMNS_MAX`] columns.
fn grid(places: Vec<(String, String)>) -> Option<(Vec<String>, Vec<MatrixRow>)> {
    let (mut columns, mut rows) = (Vec::<String>::new(), Vec::<MatrixRow>::new());
    let mut row_of = BTreeMap::new();
    for (position, (row, column)) in places.into_iter().enumerate() {
        let at = columns.iter().position(|it| *it == column).unwrap_or(columns.len());
        if at == COLUMNS_MAX {
            return None;
        }
        columns.extend((at == columns.len()).then_some(column));
        let row = *row_of.entry(row).or_insert_with_key(|name: &String| {
            rows.push(MatrixRow { name: name.clone(), cells: vec![Vec::new(); COLUMNS_MAX] });
            rows.len() - 1
        });
        rows[row].cells[at].push(position);
    }
    rows.iter_mut().for_each(|row| row.cells.truncate(columns.len()));
    Some((columns, rows))
}

/// Row and column of a part; `None` unless it is a combination.
fn place(part: &Part, axis: Axis) -> Option<(String, String)> {
    let name = part.combination()?;
    let Subject { system, workload, cluster, .. } = &name.subject;
    let (nemesis, rest) = (name.nemesis(), &name.suffix);
    let (row, column) = match axis {
        Axis::Nemesis => (format!("{system}: {workload} ({cluster}){rest}"), nemesis),
        Axis::Workload => (format!("{system} × {nemesis} ({cluster}){rest}"), workload.as_str()),
        Axis::Cluster => (format!("{system}: {workload} × {nemesis}{rest}"), cluster.as_str()),
    };
    Some((clean(&row, NAME_MAX), clean(column, NAME_MAX).replace(',', ", ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Batch;

    fn arranged(names: &[&str]) -> (Vec<String>, Vec<MatrixRow>) {
        let parts: Vec<Part> = names.iter().map(|name| Part::of(name, &Batch::default())).collect();
        super::arranged(&parts.iter().collect::<Vec<_>>())
    }

    #[test]
    fn the_columns_are_the_first_setting_that_differs() {
        let (columns, rows) = arranged(&[
            "raft: register × no faults (sim)",
            "raft: register × partition,kill (sim)",
            "single: queue × partition,kill (sim), --nodes 1",
        ]);
        assert_eq!(columns, ["no faults", "partition, kill"]);
        assert_eq!(rows[1].name, "single: queue (sim), --nodes 1");
        assert_eq!(rows[0].cells, [vec![0], vec![1]]);
        assert_eq!(rows[1].cells, [vec![], vec![2]]);
        let (columns, _) = arranged(&["raft: register × kill (sim)", "raft: queue × kill (sim)"]);
        assert_eq!(columns, ["register", "queue"]);
    }

    #[test]
    fn combinations_with_nothing_in_common_are_a_list() {
        let name = |it| format!("raft: register × kill{it} (sim), planted: bug{it}");
        let names: Vec<String> = (0..5).map(name).collect();
        let (columns, rows) = arranged(&names.iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!((columns.len(), rows.len()), (1, 5));
        assert_eq!(arranged(&["another form", "another form"]).1[0].cells, [vec![0, 1]]);
    }
}
