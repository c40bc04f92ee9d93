//! Steps of a system, and the order in which its nodes start.

use std::time::Duration;

use tribunal_history::NodeId;

use super::{CommandFn, TestCommand};

/// Time at which a step runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// Before the node starts without data.
    BeforeStart,
    /// After each start of the node, again and again. The node is ready when it succeeds.
    Probe,
    /// After each start of the node, when its probes have succeeded, and in the same way.
    AfterStart,
    /// When the nodes of the stage at this position are ready.
    Ready(usize),
    /// After the last heal, before the final reads.
    Healed,
    /// After the final reads. This exit status is a violation.
    Check(i32),
    /// After the checks.
    AfterRun,
}

/// Command for one node at one time.
#[derive(Clone)]
pub struct Step {
    /// Name in `system.toml`.
    pub name: String,
    /// Node for which it runs.
    pub node: NodeId,
    /// Time at which it runs.
    pub moment: Moment,
    /// The command.
    pub command: CommandFn,
}

// Users may rely on these traits of `LiveCluster`. The function only fills in placeholders.
impl std::panic::RefUnwindSafe for Step {}
impl std::panic::UnwindSafe for Step {}

/// Nodes that start together.
#[derive(Clone, Debug, Default)]
pub struct Stage {
    /// The nodes; none in a stage that only has steps.
    pub nodes: Vec<NodeId>,
    /// Positions of the stages that must be complete before. They form no cycle.
    pub after: Vec<usize>,
    /// Positions of the stages whose nodes must have started, but need not be ready.
    pub after_start: Vec<usize>,
    /// Whether a node starts again if it ends before it is ready.
    pub retries: bool,
}

/// Steps and stages of a run.
#[derive(Clone)]
pub struct Steps {
    /// Steps of the same moment run in this order.
    pub steps: Vec<Step>,
    /// Each node is in one stage.
    pub stages: Vec<Stage>,
    /// Time limit for the start of a node, without its steps.
    pub start_timeout: Duration,
    /// Test commands; none if the load is a client's.
    pub tests: Vec<TestCommand>,
    /// Names and contents of the files with which the shared folder begins.
    pub shared_files: Vec<(String, Vec<u8>)>,
}

impl Steps {
    pub(crate) fn at(&self, moment: Moment) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(move |step| step.moment == moment)
    }
}
