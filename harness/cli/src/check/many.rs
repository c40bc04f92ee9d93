//! Several histories: each is checked alone, one table shows the results, and the worst result
//! determines the exit code.

use std::time::{Duration, Instant};

use tribunal_reports::{Checked, Style, check_table, clean};
use tribunal_runner::unstable::check::{Judge, Row, Target};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;
use crate::progress::Bar;

/// Interval between progress lines if standard error is not a terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// Checks all targets. An error in one does not stop the others.
pub(super) fn command(cli: &Cli, judge: &Judge<'_>, targets: &[Target]) -> Result<Exit, Failure> {
    let bar = Bar::new(targets.len() as u64, "  {pos} / {len} {bar:24} {msg}");
    let mut rows = Vec::with_capacity(targets.len());
    let mut worst = Exit::Valid;
    let mut next_line = Instant::now() + PROGRESS_INTERVAL;
    for (number, target) in targets.iter().enumerate() {
        bar.set_message(clean(&target.name(), 60));
        if !output::stderr_is_terminal() && Instant::now() >= next_line {
            next_line = Instant::now() + PROGRESS_INTERVAL;
            output::progress(format!("  {number} of {} histories", targets.len()));
        }
        let (outcome, row) = judge.row(target);
        worst = worst.merge(match outcome {
            Ok(judged) => judged.status,
            Err(failure) => {
                output::progress(format!("error: {}", failure.message));
                failure.status
            }
        });
        rows.push(row);
        bar.inc(1);
    }
    drop(bar);
    match cli.format {
        Format::Json => output::json(&rows),
        Format::Text => {
            let checked: Vec<Checked> = rows.iter().map(Row::checked).collect();
            let style = Style { color: output::coloured() };
            output::line(check_table(&checked, style).trim_end());
        }
    }
    Ok(worst)
}
