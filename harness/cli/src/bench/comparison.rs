//! Results of two checkers on one file: medians, ratios, and their lines of the table.

use serde::Serialize;
use tribunal_history::Verdict;

use super::table::{bytes, time};
use super::timed::{End, Timed};
use crate::exit::Exit;

/// Result of one checker's runs on a file.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Side {
    /// Verdict; `None` if a run gave none, or the runs contradict each other.
    pub verdict: Option<Verdict>,
    /// The verdict, or the reason why there is none.
    outcome: String,
    /// Number of runs in the medians. A run without a verdict is reported alone.
    runs: usize,
    wall_nanoseconds: u64,
    cpu_nanoseconds: u64,
    peak_bytes: u64,
    /// Verdicts of all runs, for the comparison.
    #[serde(skip)]
    verdicts: Vec<Verdict>,
}

/// Verdict that the end of a checker's process stands for.
pub(super) const fn verdict_of(end: End) -> Option<Verdict> {
    match end {
        End::Code(0) => Some(Verdict::Valid),
        End::Code(1) => Some(Verdict::Invalid),
        _ => None,
    }
}

impl Side {
    /// Summarises the runs of a checker. The first run only warms the caches, unless it is the only
    /// one. Only the last run may lack a verdict.
    ///
    /// # Panics
    /// If there are no runs.
    pub(super) fn of(all: &[Timed]) -> Side {
        let last = all.last().expect("invariant: each checker runs at least once");
        let verdicts: Vec<Verdict> = all.iter().filter_map(|run| verdict_of(run.end)).collect();
        let verdict = verdict_of(last.end).filter(|last| verdicts.iter().all(|it| it == last));
        let outcome = match (verdict, last.end) {
            (Some(verdict), _) => verdict.to_string(),
            (None, End::Code(0 | 1)) => "varies".to_owned(),
            (None, End::Code(code)) => format!("exit code {code}"),
            (None, End::Signal(signal)) => format!("signal {signal}"),
            (None, End::TimeLimit) => "time limit".to_owned(),
            (None, End::MemoryLimit) => "memory limit".to_owned(),
            (None, End::Interrupted) => "interrupted".to_owned(),
        };
        let is_answered = verdict_of(last.end).is_some() && all.len() > 1;
        let runs = &all[if is_answered { 1 } else { all.len() - 1 }..];
        let median_of = |figure: fn(&Timed) -> f64| {
            median(&mut runs.iter().map(figure).collect::<Vec<_>>()) as u64
        };
        Side {
            verdict,
            outcome,
            runs: runs.len(),
            wall_nanoseconds: median_of(|run| run.wall.as_nanos() as f64),
            cpu_nanoseconds: median_of(|run| run.cpu.as_nanos() as f64),
            peak_bytes: median_of(|run| run.peak_bytes as f64),
            verdicts,
        }
    }

    fn cells(&self) -> String {
        let (wall, cpu) = (precise(self.wall_nanoseconds), precise(self.cpu_nanoseconds));
        format!("{:<13} {wall:>9} {cpu:>9} {:>8}", self.outcome, bytes(self.peak_bytes))
    }
}

/// Sorts at least one number and returns the median. It is the mean of two in the middle, because
/// a benchmark has few runs.
fn median(numbers: &mut [f64]) -> f64 {
    numbers.sort_by(f64::total_cmp);
    numbers[(numbers.len() - 1) / 2].midpoint(numbers[numbers.len() / 2])
}

/// Duration with two decimals below 10 ms, where the start-up of a process decides.
fn precise(nanoseconds: u64) -> String {
    match nanoseconds {
        0..10_000_000 => format!("{:.2} ms", nanoseconds as f64 / 1e6),
        _ => time(nanoseconds),
    }
}

/// The peer's medians divided by Tribunal's.
#[derive(Clone, Copy, Debug, Serialize)]
struct Ratios {
    wall: f64,
    cpu: f64,
    memory: f64,
}

/// Results of both checkers on a file.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Comparison {
    pub file: String,
    /// Isolation level, for transactions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<&'static str>,
    pub tribunal: Side,
    /// `None` without `--peer`.
    peer: Option<Side>,
    /// `None` unless both checkers gave a verdict.
    ratios: Option<Ratios>,
    /// True if one run said *valid* and another *invalid*.
    pub disagree: bool,
}

impl Comparison {
    pub(super) fn new(
        file: String,
        level: Option<&'static str>,
        tribunal: Side,
        peer: Option<Side>,
    ) -> Comparison {
        let answered = peer.as_ref().filter(|peer| tribunal.verdict.and(peer.verdict).is_some());
        let ratios = answered.map(|peer| {
            let ratio = |of: fn(&Side) -> u64| of(peer) as f64 / of(&tribunal).max(1) as f64;
            Ratios {
                wall: ratio(|side| side.wall_nanoseconds),
                cpu: ratio(|side| side.cpu_nanoseconds),
                memory: ratio(|side| side.peak_bytes),
            }
        });
        let said = |it| peer.iter().chain([&tribunal]).any(|side| side.verdicts.contains(&it));
        let disagree = said(Verdict::Valid) && said(Verdict::Invalid);
        Comparison { file, level, tribunal, peer, ratios, disagree }
    }

    /// *Invalid* if the verdicts disagree, *unknown* if one is missing.
    pub(super) const fn exit(&self) -> Exit {
        match (self.disagree, self.ratios) {
            (true, _) => Exit::Invalid,
            (false, None) if self.peer.is_none() && self.tribunal.verdict.is_some() => Exit::Valid,
            (false, None) => Exit::Unknown,
            (false, Some(_)) => Exit::Valid,
        }
    }

    /// Line of the table, whose first column has `width` characters.
    pub(super) fn line(&self, width: usize) -> String {
        let ratios = self.ratios.map_or(String::new(), |Ratios { wall, cpu, memory }| {
            format!("{wall:>8.2} {cpu:>8.2} {memory:>8.2}")
        });
        let mark = if self.disagree { "verdicts disagree" } else { "" };
        let (file, ours) = (label(&self.file, self.level), self.tribunal.cells());
        let theirs = self.peer.as_ref().map(Side::cells).unwrap_or_default();
        format!("{file:<width$}  {ours}   {theirs}   {ratios:<26}  {mark}").trim_end().to_owned()
    }
}

/// First cell of a line.
pub(super) fn label(file: &str, level: Option<&str>) -> String {
    level.map_or_else(|| file.to_owned(), |level| format!("{file} at {level}"))
}

/// Column titles.
pub(super) fn header(width: usize, has_peer: bool) -> String {
    let side = format!("{:<13} {:>9} {:>9} {:>8}", "verdict", "wall", "CPU", "memory");
    if !has_peer {
        return format!("{:<width$}  {side}", "history");
    }
    let ratios = format!("{:>8} {:>8} {:>8}", "wall", "CPU", "memory");
    let groups = format!("{:<42}   {:<42}   {:>26}", "tribunal", "peer", "peer / tribunal");
    format!("{:<width$}  {groups}\n{:<width$}  {side}   {side}   {ratios}", "", "history")
}

/// Sentence about the wall times of all files; `None` if no file has a ratio.
pub(super) fn summary(all: &[Comparison]) -> Option<String> {
    let mut ratios: Vec<f64> = all.iter().filter_map(|it| Some(it.ratios?.wall)).collect();
    let median = (!ratios.is_empty()).then(|| median(&mut ratios))?;
    let (least, most, count) = (ratios.first()?, ratios.last()?, ratios.len());
    let slower = ratios.iter().filter(|ratio| **ratio < 1.0).count();
    Some(format!(
        "wall time, peer / tribunal: median {median:.2}, from {least:.2} to {most:.2}; the peer \
         is faster on {slower} of {count}"
    ))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn side(runs: &[(End, u64)]) -> Side {
        let timed = |&(end, millis): &(End, u64)| Timed {
            end,
            wall: Duration::from_millis(millis),
            cpu: Duration::from_millis(millis * 2),
            peak_bytes: 4_000_000,
        };
        Side::of(&runs.iter().map(timed).collect::<Vec<_>>())
    }

    const VALID: End = End::Code(0);

    #[test]
    fn ratios_are_of_medians_without_the_first_run() {
        let ours = side(&[(VALID, 900), (VALID, 70), (VALID, 2), (VALID, 4)]);
        let theirs = side(&[(VALID, 1), (VALID, 8), (VALID, 12)]);
        let compared = Comparison::new("a".into(), None, ours, Some(theirs));
        let line = compared.line(1).split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(line, "a valid 4.00 ms 8.00 ms 4 MB valid 10.0 ms 20.0 ms 4 MB 2.50 2.50 1.00");
        assert_eq!(compared.exit(), Exit::Valid);
        assert!(summary(&[compared]).unwrap().ends_with("2.50; the peer is faster on 0 of 1"));
    }

    #[test]
    fn one_contradicting_run_is_a_disagreement() {
        for last in [VALID, End::TimeLimit] {
            let theirs = side(&[(End::Code(1), 1), (VALID, 1), (last, 1)]);
            let compared = Comparison::new("a".into(), None, side(&[(VALID, 1)]), Some(theirs));
            assert!(compared.ratios.is_none());
            assert_eq!(compared.exit(), Exit::Invalid);
        }
    }
}
