//! Summary of a run in one line, which remains when the run's folder is deleted.

use serde::{Deserialize, Serialize};

use crate::{Nanos, RunState, Seed, Verdict};

/// One line of `runs.jsonl`. Contains all data that tables, pages and CI output about many runs
/// need; a few KiB at most.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunLine {
    /// Version of this format.
    pub tribunal_run: u32,
    /// Name of the run: UTC time and seed.
    pub run_id: String,
    /// Batch that the run belongs to, if any.
    #[serde(default)]
    pub batch: Option<String>,
    /// Wall-clock time of the start, RFC 3339.
    pub started: String,
    /// Version of the program that executed the run.
    pub version: String,
    /// Name of the system under test.
    pub system: String,
    /// Name of the workload.
    pub workload: String,
    /// Nemesis specification, such as `partition,kill`.
    pub nemesis: String,
    /// Kind of cluster.
    pub cluster: String,
    /// Number of nodes.
    pub nodes: u16,
    /// Number of clients.
    pub concurrency: u32,
    /// Requested operations per second; 0 for the maximum rate.
    pub rate: u64,
    /// Planned duration of the load.
    pub time_limit: Nanos,
    /// Bugs planted in the nodes.
    #[serde(default)]
    pub bugs: Vec<String>,
    /// Seed of all random choices in the run.
    pub seed: Seed,
    /// Verdict of the run, merged from its findings and [`crate::Trial::gates`].
    pub verdict: Verdict,
    /// Progress of the run.
    pub state: RunState,
    /// Exit code of the run alone, before `--fail-on` applies.
    pub exit: u8,
    /// Time from the start of the run to its report.
    pub duration: Nanos,
    /// Number of operations that ended `ok`.
    pub ok: u64,
    /// Number of operations that certainly had no effect.
    pub fail: u64,
    /// Number of operations with unknown outcome.
    pub info: u64,
    /// Number of planned faults.
    pub faults_planned: u64,
    /// Number of faults that were certainly in force.
    pub faults_installed: u64,
    /// Result in one sentence without a full stop.
    pub sentence: String,
    /// Results of the checkers and all failed gates, worst first, limited in number.
    pub points: Vec<Point>,
    /// Explanation of the worst finding, limited in length; empty if there is none.
    #[serde(default)]
    pub words: Vec<String>,
    /// Command that repeats the run without any files.
    pub repeat: String,
    /// Path of the report, relative to the store; `None` if the run's folder was deleted.
    #[serde(default)]
    pub report: Option<String>,
    /// Measured figures; `None` in lines of earlier versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub figures: Option<RunFigures>,
    /// Thresholds that the run missed, each with its measured figure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missed_thresholds: Vec<String>,
    /// Name of the run that this one was shrunk from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shrunk_from: Option<String>,
    /// Number of operations in the counterexample of the worst finding, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counterexample_operations: Option<u64>,
}

/// Figures of a run that trends and thresholds use. A figure is `None` if the run has no data for
/// it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunFigures {
    /// Operations per second that ended `ok` during the load.
    pub throughput: Option<u64>,
    /// Median latency of the `ok` operations of the load outside faults.
    pub p50: Option<Nanos>,
    /// 99th percentile of these latencies.
    pub p99: Option<Nanos>,
    /// Share of the load's operations outside faults that ended `ok`, in parts per million.
    pub ok_ppm: Option<u32>,
    /// Time from the last heal until every node had answered `ok`.
    pub recovery: Option<Nanos>,
}

impl RunLine {
    /// Version of the format that this code writes and reads.
    pub const VERSION: u32 = 1;

    /// Whether the run has a violation that its claim does not allow, whatever its verdict.
    #[doc(hidden)]
    pub fn has_violation(&self) -> bool {
        self.points.iter().any(|point| point.verdict == Verdict::Invalid)
    }
}

/// Result of one checker or gate in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    /// Name, such as `linearizable: key 17` or `gate: faults installed`.
    pub name: String,
    /// Verdict of the checker or gate.
    pub verdict: Verdict,
    /// Kind of failure, such as `linearizable/stale-read`; empty for a pass.
    #[serde(default)]
    pub kind: String,
    /// Explanation in one sentence; empty for a pass.
    #[serde(default)]
    pub words: String,
}
