//! Result of a hunt, and its outputs. The items serve the runner, and are no promise to users.

mod finding;
mod live_tries;
mod night;
mod not_reached;
mod page;
mod plot;
mod reached_code;
mod words;

pub use finding::{FindingState, HuntFinding, Streak};
#[doc(hidden)]
pub use live_tries::LiveTries;
pub use night::Night;
pub use not_reached::NotReached;
#[doc(hidden)]
pub use reached_code::{CodePart, ProgramReach};

use serde::{Deserialize, Serialize};
use tribunal_history::assertions::AssertionCoverage;
use tribunal_history::{Check, Nanos, RunLine, Seed, Status};

use crate::batches::batch::{Batch, BatchRun, Gap, Passed};
use crate::known::ListedFinding;
use crate::run::status::RunStatus;

/// Content of `hunt.json`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HuntReport {
    /// Version of this format.
    pub tribunal_hunt: u32,
    /// Id of the hunt's batch.
    pub id: String,
    /// System, cluster and seed.
    pub title: String,
    /// Seed; `None` for merged shards.
    pub seed: Option<Seed>,
    /// Part of the hunt, as `2/8`.
    pub shard: Option<String>,
    /// The exit code.
    pub exit: u8,
    /// The exit code without `--fail-on`, and with known findings.
    pub status: u8,
    /// Reason why the hunt is not complete.
    pub missing: Option<String>,
    /// Untested parts of the claim; `None` in results of earlier releases.
    pub not_reached: Option<NotReached>,
    /// Runs of the search.
    pub runs: RunCounts,
    /// Number of operations that ended in them.
    pub operations: u64,
    /// Number of faults that were in force in them.
    pub faults: u64,
    /// Time until the end of the search.
    pub seconds: f64,
    /// Digest of all traces, for simulations and virtual worlds.
    pub digest: Option<String>,
    /// Earlier findings that were tried again, then the new ones.
    pub findings: Vec<HuntFinding>,
    /// Findings as new, known or no longer seen; empty without a file of known findings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub listed: Vec<ListedFinding>,
    /// The first run with each known finding.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known_runs: Vec<RunLine>,
    /// Kept runs without a verdict.
    pub other_runs: Vec<RunLine>,
    /// Gates of the hunt as a whole; empty after a violation.
    pub coverage: Vec<Check>,
    /// Number of runs for each reason of *unknown*, and each violation that the claim allows.
    pub counted: Vec<(String, u64)>,
    /// Notes for the reader.
    pub notes: Vec<String>,
    /// Number of things that this hunt and those that it continues have reached, by sort.
    pub reached: Vec<(String, u64)>,
    /// Number of runs that the search keeps, to vary them.
    pub kept: usize,
    /// Kinds of events, each with the number of runs that had it.
    pub rarest_events: Vec<(String, u64)>,
    /// Functions of the nodes' native programs that runs in virtual worlds have entered.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub code: Vec<ProgramReach>,
    /// Coverage of the assertions inside the system, in the runs of this hunt.
    #[serde(default, skip_serializing_if = "AssertionCoverage::is_empty")]
    pub assertions: AssertionCoverage,
    /// The hunts that this one continues, and this one.
    pub nights: Vec<Night>,
    /// Path of the page.
    pub page: String,
}

/// Number of runs with each result.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunCounts {
    /// All runs.
    pub made: u64,
    /// Conclusive runs without a violation.
    pub valid: u64,
    /// Runs with a violation that the claim does not allow.
    pub invalid: u64,
    /// Those of them that pass apart from known findings.
    #[serde(default)]
    pub known: u64,
    /// Inconclusive runs.
    pub unknown: u64,
    /// Those of them with a violation that the claim does not allow.
    #[serde(default)]
    pub unconfirmed: u64,
    /// Runs in which the harness failed.
    pub harness: u64,
    /// Live runs that the end of the hunt cut short. No other number includes them.
    #[serde(default)]
    pub interrupted: u64,
    /// Largest number of live runs at a time.
    #[serde(default)]
    pub most_at_once: u64,
}

impl HuntReport {
    /// Adds the runs, findings and status of a shard.
    pub fn absorb(&mut self, shard: HuntReport) {
        let worse = |a, b| Status::of_code(a).merge(Status::of_code(b)).code();
        (self.exit, self.status) = (worse(self.exit, shard.exit), worse(self.status, shard.status));
        self.title = shard.title.split(", seed ").next().unwrap_or_default().to_owned();
        self.seconds = self.seconds.max(shard.seconds);
        self.runs.most_at_once = self.runs.most_at_once.max(shard.runs.most_at_once);
        for (sum, count) in [
            (&mut self.runs.made, shard.runs.made),
            (&mut self.runs.valid, shard.runs.valid),
            (&mut self.runs.invalid, shard.runs.invalid),
            (&mut self.runs.known, shard.runs.known),
            (&mut self.runs.unknown, shard.runs.unknown),
            (&mut self.runs.unconfirmed, shard.runs.unconfirmed),
            (&mut self.runs.harness, shard.runs.harness),
            (&mut self.runs.interrupted, shard.runs.interrupted),
            (&mut self.operations, shard.operations),
            (&mut self.faults, shard.faults),
        ] {
            *sum = sum.saturating_add(count);
        }
        if let Some(other) = &shard.not_reached {
            self.not_reached.get_or_insert_with(|| other.clone()).intersect(other);
        }
        for (what, count) in shard.counted {
            match self.counted.iter_mut().find(|it| it.0 == what) {
                Some((_, sum)) => *sum = sum.saturating_add(count),
                None => self.counted.push((what, count)),
            }
        }
        for finding in shard.findings {
            match self.findings.iter_mut().find(|it| it.is_listed_as(&finding)) {
                Some(known) => known.absorb(finding),
                None => self.findings.push(finding),
            }
        }
        let name = shard.shard.unwrap_or_default();
        for row in shard.coverage.into_iter().filter(|row| row.passed != Some(true)) {
            self.coverage.push(Check { name: format!("{} in shard {name}", row.name), ..row });
        }
        self.assertions.absorb(shard.assertions);
        // The sum needs the programs, which the machine that merges may lack.
        let reached = |code: &[ProgramReach]| code.iter().map(|it| it.all.reached).max();
        if reached(&shard.code) > reached(&self.code) {
            self.code = shard.code;
        }
        self.other_runs.extend(shard.other_runs);
        self.known_runs.extend(shard.known_runs);
        shard.listed.into_iter().for_each(|it| it.add_to(&mut self.listed));
    }

    /// The hunt as a batch of its kept runs, for JUnit and for lists of a store.
    pub fn as_batch(&self) -> Batch {
        let examples = self.findings.iter().filter_map(|finding| {
            let mut line = finding.example.clone()?;
            line.words.insert(0, format!("needs: {}", finding.needs));
            Some(RunLine { repeat: finding.command.clone(), shrunk_from: None, ..line })
        });
        let lines = examples.chain(self.other_runs.iter().chain(&self.known_runs).cloned());
        let is_failure = self.run_status() == RunStatus::HarnessError;
        let HuntReport { operations, faults, .. } = *self;
        Batch {
            title: self.title.clone(),
            runs: lines.map(|line| BatchRun { line, report: None }).collect(),
            passed: Passed { runs: self.runs.valid, operations, faults, took: time(self.seconds) },
            coverage: self.coverage.clone(),
            gap: self.missing.clone().map(|words| Gap { words, is_failure }),
            notes: self.notes.clone(),
            ..Batch::default()
        }
    }

    /// Whether a run had a violation that something other than the system may have caused.
    pub fn has_unconfirmed(&self) -> bool {
        self.runs.unconfirmed > 0
            || self.findings.iter().any(|it| it.state == FindingState::Unconfirmed)
    }

    fn run_status(&self) -> RunStatus {
        Status::of_code(self.status).into()
    }
}

fn time(seconds: f64) -> Nanos {
    Nanos((seconds * 1e9) as u64)
}
