//! A kind of failure that a hunt has found.

use serde::{Deserialize, Serialize};
use tribunal_history::known::Signature;
use tribunal_history::{Nanos, RunLine, Verdict};

use super::LiveTries;
use crate::run::status::RunStatus;
use crate::text::{clean, counted, thousands};

/// Result for a finding in this hunt. Of several results, the first of this list counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum FindingState {
    /// The regression test of an earlier hunt failed.
    Again,
    /// The search found it.
    #[default]
    New,
    /// A run had the violation, but something other than the system may have caused it.
    Unconfirmed,
    /// The regression test of an earlier hunt has not passed often enough yet.
    Undecided,
    /// The regression test of an earlier hunt had only known findings.
    Known,
    /// The regression test of an earlier hunt passed.
    Gone,
}

/// A kind of failure, with its smallest example.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HuntFinding {
    /// Checker and anomaly.
    pub kind: String,
    /// Other kinds of failure in the first run that had this one.
    pub also: Vec<String>,
    /// Result in this hunt.
    pub state: FindingState,
    /// Id of the hunt that found it.
    pub hunt: String,
    /// Number of the first run that had it, counted from 1; 0 for an earlier finding.
    pub run: u64,
    /// Time from the start of this hunt to the result.
    pub seconds: f64,
    /// Number of the search's runs that failed in this way.
    pub hits: u64,
    /// Faults of the example, in words.
    pub needs: String,
    /// Number of faults in the first run.
    pub faults: usize,
    /// Number of faults after shrinking; `None` if the run was not shrunk.
    pub shrunk_faults: Option<usize>,
    /// Number of the `tried` runs that failed.
    pub failed: u64,
    /// Number of repetitions of the shrunk run; each simulation has another seed.
    pub tried: u64,
    /// Path of the regression test.
    pub regression: String,
    /// Command that performs this test.
    pub command: String,
    /// Result of that test, or the reason why the run was not shrunk.
    pub remark: String,
    /// Run that shows the failure best.
    pub example: Option<RunLine>,
    /// Numbers of failed runs and of all runs, from which the needed passes follow; `None` in files
    /// of earlier releases.
    pub rate: Option<(u64, u64)>,
    /// Wall time of the last failure, since 1970.
    #[serde(default)]
    pub last_failed: Nanos,
    /// Runs of the regression test since then.
    #[serde(default)]
    pub streak: Streak,
    /// Violations of the example, by which a later hunt sees that they have become known.
    #[serde(default)]
    pub signatures: Vec<Signature>,
    /// Facts that set it apart from other failures of its kind, such as the message of a crash.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub details: String,
    /// Functions in which the kills and power cuts of the example met native programs.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub crash_places: String,
    /// Whether a second run in a virtual world was the same as the first; `None` without one.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats_exactly: Option<bool>,
    /// Results in real time, if a virtual world has shown the failure.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveTries>,
}

/// Runs of a regression test without a violation. They add up over hunts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Streak {
    /// All these runs.
    pub made: u64,
    /// Those that count as evidence.
    pub passed: u64,
    /// Number of passes after which the failure is gone.
    pub needed: u64,
}

impl HuntFinding {
    /// Whether the system failed in this way in this hunt.
    pub fn fails(&self) -> bool {
        self.run_status() == RunStatus::Invalid
    }

    /// Whether both have the same title. Hunts and their shards list such findings once.
    #[doc(hidden)]
    pub fn is_listed_as(&self, other: &HuntFinding) -> bool {
        self.kind == other.kind && self.details == other.details
    }

    /// Adds the same finding of another shard, and keeps the smaller example.
    pub(super) fn absorb(&mut self, other: HuntFinding) {
        let hits = self.hits.saturating_add(other.hits);
        let rank = |it: &HuntFinding| (it.state, it.shrunk_faults.unwrap_or(usize::MAX), it.run);
        if rank(&other) < rank(self) {
            *self = other;
        }
        self.hits = hits;
    }

    pub(super) const fn run_status(&self) -> RunStatus {
        match self.state {
            FindingState::New | FindingState::Again => RunStatus::Invalid,
            FindingState::Unconfirmed | FindingState::Undecided => RunStatus::Unknown,
            FindingState::Known | FindingState::Gone => RunStatus::Valid,
        }
    }

    /// First line, which scripts may read.
    pub(super) fn heading(&self) -> String {
        let HuntFinding { run, seconds, .. } = self;
        let result = match self.state {
            FindingState::New => format!("found in run {run} after {seconds:.2} s"),
            FindingState::Again => format!("failed again after {seconds:.2} s"),
            FindingState::Unconfirmed => "unconfirmed".to_owned(),
            FindingState::Undecided => "undecided".to_owned(),
            FindingState::Known => "only known findings in its test".to_owned(),
            FindingState::Gone => "gone".to_owned(),
        };
        format!("{result}: {}", clean(&self.kind, 200))
    }

    /// Facts with their labels, in a hunt of `runs` runs.
    pub(super) fn facts(&self, runs: u64) -> Vec<(&'static str, String)> {
        let shrunk = self.shrunk_faults.map(|after| {
            let rate = format!("; then {} of {} runs failed", self.failed, self.tried);
            let before = counted(self.faults as u64, "fault", "faults");
            format!("from {before} to {after}{}", if self.tried > 0 { &rate } else { "" })
        });
        let hits = format!("{} of {}", thousands(self.hits), counted(runs, "run", "runs"));
        let Streak { passed, needed, .. } = self.streak;
        let streak = format!("{passed} of the {needed} runs that show it gone");
        let repeats = self.repeats_exactly.map(|is_exact| match is_exact {
            true => "the failing run repeats exactly".to_owned(),
            false => "a second run differed from the failing one".to_owned(),
        });
        let facts = [
            ("what", self.example.as_ref().map(what_happened)),
            ("signature", Some(self.details.trim_start_matches([',', ' ']).to_owned())),
            ("also", Some(self.also.join("; "))),
            ("workload", self.example.as_ref().map(|line| line.workload.clone())),
            // Only shrinking shows that the faults are needed.
            (if shrunk.is_some() { "needs" } else { "faults" }, Some(self.needs.clone())),
            ("crashes", Some(self.crash_places.clone())),
            ("shrunk", shrunk),
            ("hits", (self.hits > 0).then_some(hits)),
            ("virtual", repeats),
            ("live", self.live.as_ref().map(LiveTries::words)),
            ("passed", (self.state == FindingState::Undecided).then_some(streak)),
            ("since", (self.run == 0).then(|| self.hunt.clone())),
            ("note", Some(self.remark.clone())),
        ];
        let known = facts.into_iter().filter_map(|(label, text)| Some((label, clean(&text?, 600))));
        known.filter(|(_, text)| !text.is_empty()).collect()
    }

    /// Those of the facts that say what happened, and under which faults.
    pub(super) fn first_facts(&self) -> Vec<(&'static str, String)> {
        let is_shown = |(label, _): &(&str, String)| match *label {
            "also" | "workload" | "shrunk" | "hits" => false,
            "virtual" => self.repeats_exactly == Some(false),
            _ => true,
        };
        self.facts(0).into_iter().filter(is_shown).collect()
    }

    /// Its kind without the checker.
    pub(super) fn anomaly(&self) -> String {
        clean(self.kind.split_once(": ").map_or(&self.kind, |it| it.1), 80)
    }

    pub(super) fn test(&self) -> String {
        clean(&self.command, 2_000)
    }
}

/// Sentence about a run. The headline of an *unknown* one names a gate, and not its violation.
pub(super) fn what_happened(line: &RunLine) -> String {
    match line.points.iter().find(|point| point.verdict == Verdict::Invalid) {
        Some(point) if line.verdict == Verdict::Unknown => point.words.clone(),
        _ => line.sentence.clone(),
    }
}
