//! Data about a run that a report needs besides the run's record.

use serde::{Deserialize, Serialize};

use crate::{Claim, Finding, GateKind, Nanos, NodeId, Plan, Removal, Verdict};

/// Progress of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunState {
    /// The run has begun, but no end is recorded: it is still running, or its process was killed.
    Running,
    /// The run ended normally.
    Finished,
    /// A user interrupted the run. Its faults were healed and its history was checked.
    Interrupted,
    /// The harness failed; [`Trial::harness_error`] contains the reason.
    HarnessError,
}

/// Contents of `run.json`: settings, conditions and results of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trial {
    /// Version of this format.
    pub schema_version: u32,
    /// Name of the run: UTC time and seed.
    pub run_id: String,
    /// Progress of the run.
    pub state: RunState,
    /// Wall-clock time of the start, RFC 3339. All other times of the run are relative to it.
    pub started: String,
    /// Complete input of the run.
    pub plan: Plan,
    /// All settings with their origins.
    pub settings: Vec<Setting>,
    /// Consistency promises of the system.
    pub claim: Claim,
    /// Texts in the logs of the nodes that show a crash; `None` for the default texts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fatal_texts: Option<Vec<String>>,
    /// Phases, in order.
    pub phases: Vec<PhaseSpan>,
    /// Checks that the test was meaningful. A failed check prevents a *valid* verdict.
    pub gates: Vec<Check>,
    /// Checks that the harness worked correctly.
    pub health: Vec<Check>,
    /// Exits of node processes.
    pub exits: Vec<ExitRecord>,
    /// Findings, ordered by checker.
    pub findings: Vec<Finding>,
    /// Violations that the claim allows under the faults of this run. They do not count as findings
    /// and do not affect the verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expected: Vec<ExpectedViolation>,
    /// Thresholds of the project file, each with the measured figure. They do not affect the
    /// verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub thresholds: Vec<Check>,
    /// Results of simulating the run again without one of its faults or messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removals: Vec<Removal>,
    /// Verdict of the run, merged from findings and gates.
    pub verdict: Verdict,
    /// Error of the harness, if there was one.
    pub harness_error: Option<String>,
    /// Excerpts of node logs.
    pub logs: Vec<LogExcerpt>,
    /// Facts about the machine and the program that made the run.
    pub environment: Environment,
    /// Command that repeats the run, and other useful commands, as pairs of label and command.
    pub commands: Vec<(String, String)>,
    /// Duration of each step up to the verdict, as pairs of name and time.
    pub timings: Vec<(String, Nanos)>,
}

impl Trial {
    /// Version of the format that this code writes and reads.
    pub const SCHEMA_VERSION: u32 = 1;

    /// Violations of the run: first those that the claim does not allow, then the expected ones.
    pub fn violations(&self) -> impl Iterator<Item = &Finding> {
        self.forbidden_violations().chain(self.expected.iter().map(|it| &it.finding))
    }

    /// Violations that the claim does not allow. A run that has one is *unknown* if something
    /// other than the system may have caused it, and never *valid*.
    #[doc(hidden)]
    pub fn forbidden_violations(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|it| it.verdict == Verdict::Invalid)
    }

    /// First health row of this kind.
    #[doc(hidden)]
    pub fn health_row(&self, kind: GateKind) -> Option<&Check> {
        self.health.iter().find(|row| row.kind() == kind)
    }
}

/// Origin of a shrunk run, and the results of shrinking it as texts for readers. Runs of earlier
/// releases lack some.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShrinkSummary {
    /// Name of the run that was shrunk.
    pub original: String,
    /// Kind of failure that every step had to keep.
    pub target: Option<String>,
    /// Numbers of faults before and after.
    pub faults: Option<String>,
    /// Faults and conditions that the violation needs.
    pub needs: Option<String>,
    /// Share of the small plan's runs that fail.
    pub rate: Option<String>,
}

/// A violation that the claim allows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectedViolation {
    /// The violation.
    pub finding: Finding,
    /// Faults that allow the violation, and the system's promise under these faults.
    pub reason: String,
}

/// A setting and its origin, such as `flag`, `default`, `plan` or `seed`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setting {
    /// Name of the flag.
    pub name: String,
    /// Value of the setting, as given to the flag.
    pub value: String,
    /// Origin of the value.
    pub origin: String,
}

/// A phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// Nodes start.
    SetUp,
    /// Clients run operations while the nemesis installs faults.
    Load,
    /// All faults are healed.
    Heal,
    /// The engine waits until every node answers `ok` again.
    Recovery,
    /// Every key is read at the end.
    FinalReads,
}

impl Phase {
    /// Name in reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            Phase::SetUp => "set-up",
            Phase::Load => "load",
            Phase::Heal => "heal",
            Phase::Recovery => "recovery",
            Phase::FinalReads => "final reads",
        }
    }
}

/// Start and end of a phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PhaseSpan {
    /// The phase.
    pub phase: Phase,
    /// Start of the phase.
    pub began: Nanos,
    /// End of the phase; `None` while it lasts.
    pub ended: Option<Nanos>,
}

/// A row of the tables *was the test meaningful* and *harness health*.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    /// Description of the check.
    pub name: String,
    /// `Some(false)` if the check failed; `None` if it only shows a figure.
    pub passed: Option<bool>,
    /// Measured figure, such as `15 / 15`.
    pub figure: String,
    /// Advice after a failure; names the flag to change.
    #[serde(default)]
    pub remedy: String,
    /// True if a batch passes the check when at least one of its runs passes it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
}

impl Check {
    /// Name of the gate that passes if every node answered after the last heal.
    pub const RECOVERY: &str = "every node ok after the last heal";
    /// Name of the gate that passes if every key was read at the end.
    pub const FINAL_READS: &str = "final read of every key";
    /// Name of the row of a run that has dropped operations from memory.
    pub const DROPPED: &str = "dropped from memory";
    /// Start of the names of the gates that count operations under a kind of fault.
    pub const OPERATIONS_UNDER: &str = "operations under ";
    /// Name of the health row that says what the faults of a live run exercised.
    pub const EXERCISED: &str = "exercised";
    /// Name of the check that fails if a node made a call that its clocks or its disk could not
    /// follow. A violation then proves nothing.
    pub const CALLS_FOLLOWED: &str = "calls of the nodes followed";
}

/// Exit of a node's process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExitRecord {
    /// The node.
    pub node: NodeId,
    /// Time of the exit.
    pub time: Nanos,
    /// True if the harness caused the exit.
    pub asked: bool,
    /// Exit status or signal.
    pub status: String,
}

/// The end of a node's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogExcerpt {
    /// Node that wrote the log.
    pub node: NodeId,
    /// Path of the log, relative to the run's folder.
    pub file: String,
    /// Number of lines in the file.
    pub lines: u64,
    /// Size of the file in bytes.
    pub bytes: u64,
    /// Last lines of the file, at most 200.
    pub tail: Vec<String>,
}

/// Facts about the machine and the program that made a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Environment {
    /// Pairs of name and value, in the order of display.
    pub facts: Vec<(String, String)>,
}
