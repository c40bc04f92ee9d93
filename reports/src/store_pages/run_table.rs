//! Runs as a table for the terminal.

use tribunal_history::RunState;

use super::catalog::{ListedRun, Subject};
use crate::batches::batch::{length, operations};
use crate::style::Style;
use crate::text::{clean, shortened, thousands};
use crate::text_table::{align, joined};

const TITLES: [&str; 10] = [
    "run",
    "verdict",
    "system",
    "workload",
    "nemesis",
    "cluster",
    "operations",
    "faults",
    "time",
    "remarks",
];
/// Columns with numbers, which are aligned at the right.
const NUMBERS: std::ops::Range<usize> = 6..9;
/// Maximum width of a column of names, in characters.
const NAME_WIDTH_MAX: usize = 32;

/// Renders runs as a table with a line of titles and a line for each run, in the given order.
/// `store` is the path of the store.
pub fn run_table(runs: &[&ListedRun], store: &str, style: Style) -> Vec<String> {
    let mut rows = vec![TITLES.map(str::to_owned).to_vec()];
    rows.extend(runs.iter().map(|run| cells(run, store).into()));
    align(&mut rows, NUMBERS);
    let mut lines = vec![style.paint("dim", &joined(&rows[0]))];
    for (row, run) in rows[1..].iter_mut().zip(runs) {
        row[1] = style.paint(run.status().class(), &row[1]);
        lines.push(joined(row));
    }
    lines
}

fn cells(run: &ListedRun, store: &str) -> [String; 10] {
    let line = &run.line;
    let name = |name: &str| shortened(&clean(name, NAME_WIDTH_MAX), NAME_WIDTH_MAX);
    let logged = |text: String| if run.is_logged { text } else { "-".into() };
    [
        clean(&line.run_id, 100),
        run.status().word().to_owned(),
        name(&line.system),
        name(&line.workload),
        name(&line.nemesis),
        name(&line.cluster),
        logged(thousands(operations(line))),
        logged(format!("{}/{}", line.faults_installed, line.faults_planned)),
        logged(length(line.duration)),
        remarks(run, store),
    ]
}

fn remarks(run: &ListedRun, store: &str) -> String {
    let line = &run.line;
    let worst = line.points.first().filter(|point| point.kind == "gate").map(|it| it.name.as_str());
    let mut remarks = vec![clean(run.anomalies().next().or(worst).unwrap_or_default(), 80)];
    remarks.push(Subject::of(line).planted());
    let flags = [
        (line.state == RunState::Interrupted, "interrupted"),
        (!line.missed_thresholds.is_empty(), "missed a threshold"),
        (line.shrunk_from.is_some(), "shrunk"),
        (!run.has_folder, "no folder"),
    ];
    remarks.extend(flags.into_iter().filter(|(applies, _)| *applies).map(|(_, it)| it.to_owned()));
    // Other commands find the run of a campaign only by its path.
    if run.has_folder && !run.place.is_empty() {
        remarks.push(clean(&format!("in {}/{}", store.trim_end_matches('/'), run.path()), 600));
    }
    remarks.retain(|remark| !remark.is_empty());
    remarks.join(", ")
}
