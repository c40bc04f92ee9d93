//! Test commands before, during and after the load.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tribunal_history::anomalies::FAILED_CHECK;
use tribunal_history::{Finding, NodeId, NodeState, Verdict};

use super::after_run::{finding_of, of_stand_in};
use super::{StepResult, StepRunner, SteppedCluster, failure};
use crate::DriverEvent;
use crate::commands::{CommandEnd, TestCommand, TestPhase, TestResult};
use crate::live::machine::Order;
use crate::live::quoted;

/// Delay before a command outside the load runs again, after it found the system unavailable.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// Output at which a test command is killed, because reading a flood would slow the nodes.
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

/// Handle that runs the commands of the load. They end with its [`StepRunner`].
#[derive(Clone)]
pub struct TestRunner {
    cluster: Arc<SteppedCluster>,
    lifetime: watch::Receiver<()>,
}

impl std::fmt::Debug for TestRunner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TestRunner").finish_non_exhaustive()
    }
}

impl StepRunner {
    /// Handle for the clients.
    pub fn test_runner(&self) -> TestRunner {
        TestRunner { cluster: Arc::clone(&self.cluster), lifetime: self.lifetime.subscribe() }
    }
}

impl TestRunner {
    /// Runs a command of the load against a node. A broken or unknown command ends the run with a
    /// harness error. `None` if the run ends, for this reason or another.
    pub async fn run(
        &mut self,
        name: &str,
        node: NodeId,
        seed: u64,
    ) -> Option<(TestResult, CommandEnd)> {
        let cluster = &self.cluster;
        let error = match cluster.tests_in(TestPhase::Load).find(|it| it.name == name) {
            Some(test) => tokio::select! {
                biased;
                _ = self.lifetime.changed() => return None,
                ended = cluster.run_test(test, node, seed) => match ended {
                    (TestResult::Broken, end) => broken(&end),
                    ended => return Some(ended),
                },
            },
            None => format!("the folder has no command '{name}'"),
        };
        let _ = cluster.driver_events.send(failure(node, NodeState::Running, error));
        None
    }
}

/// Error for an end without a meaning.
fn broken(end: &CommandEnd) -> String {
    let hint = match end.code {
        Some(_) => "; repair the command, or add this status to its `violation` or `unavailable`",
        None => "",
    };
    format!("{}{hint}{}", end.words, quoted(&end.last_lines))
}

impl SteppedCluster {
    pub(super) fn tests_in(&self, phase: TestPhase) -> impl Iterator<Item = &TestCommand> {
        self.steps.tests.iter().filter(move |test| test.phase == phase)
    }

    fn time_limit_of(&self, test: &TestCommand) -> Duration {
        self.nodes[test.home.unwrap_or(test.serving[0]).slot()].commands.fill(&test.command).within
    }

    /// Upper bound for the time of [`SteppedCluster::run_tests_before`].
    pub(super) fn time_of_tests_before(&self) -> Duration {
        self.tests_in(TestPhase::Before).map(|it| self.time_limit_of(it) * 2 + RETRY_DELAY).sum()
    }

    async fn run_test(
        &self,
        test: &TestCommand,
        node: NodeId,
        seed: u64,
    ) -> (TestResult, CommandEnd) {
        let runner = &self.nodes[test.home.unwrap_or(node).slot()].commands;
        let mut command = runner.fill(&test.command);
        let mut env = vec![("TRIBUNAL_SEED", seed.to_string())];
        // A node may be unable to reach the addresses of clients.
        if test.home.is_none() {
            let address = |node: &NodeId| self.nodes[node.slot()].commands.endpoint();
            let all: Vec<String> = test.serving.iter().map(|it| address(it).to_string()).collect();
            env.extend([
                ("TRIBUNAL_ADDRESS", address(&node).to_string()),
                ("TRIBUNAL_ADDRESSES", all.join(",")),
            ]);
        }
        command.env.extend(env.into_iter().map(|(name, value)| (name.to_owned(), value)));
        command.output_bytes_max = Some(OUTPUT_BYTES_MAX);
        command.is_tagged = true;
        let end = runner.run(command).await;
        (test.statuses.result_of(&end), end)
    }

    /// Runs a command again while it finds the system unavailable. The running nodes take turns,
    /// because only the leader may serve. No attempt begins after the command's time limit. Also
    /// returns the node of the last attempt.
    async fn run_patiently(
        &self,
        test: &TestCommand,
        mut node: NodeId,
    ) -> (NodeId, TestResult, CommandEnd) {
        let by = Instant::now() + self.time_limit_of(test);
        let seed = test.seed.random().below(TestCommand::SEEDS);
        loop {
            let (result, end) = self.run_test(test, node, seed).await;
            if result != TestResult::Unavailable || Instant::now() + RETRY_DELAY >= by {
                return (node, result, end);
            }
            let running = test.serving.iter().copied().filter(|it| self.is_running(*it));
            node = running.min_by_key(|other| (*other <= node, *other)).unwrap_or(node);
            sleep(RETRY_DELAY).await;
        }
    }

    /// Runs the commands before the load, and makes the data that they created durable.
    pub(super) async fn run_tests_before(&self) -> Result<(), DriverEvent> {
        for test in self.tests_in(TestPhase::Before) {
            let (node, _, end) = self.run_patiently(test, test.serving[0]).await;
            end.success().map_err(|text| failure(node, NodeState::Running, text))?;
            self.machines.iter().for_each(|machine| machine.tell(Order::SyncAll));
        }
        Ok(())
    }

    pub(super) async fn run_test_after(&self, test: &TestCommand) -> StepResult {
        let Some(node) = test.home.and_then(|home| self.stand_in(home)) else {
            return self.judge_after(test).await;
        };
        let result = self.judge_after(&TestCommand { home: Some(node), ..test.clone() }).await;
        Ok(of_stand_in(("command", &test.name), node, result))
    }

    async fn judge_after(&self, test: &TestCommand) -> StepResult {
        let up = test.serving.iter().copied().find(|node| self.is_running(*node));
        let node = up.unwrap_or(test.serving[0]);
        let name = ("command", &*test.name);
        if up.is_none() || test.home.is_some_and(|home| !self.is_running(home)) {
            return Ok(finding_of(
                name,
                node,
                Verdict::Unknown,
                "did not run, because its node is down",
            ));
        }
        let (node, result, end) = self.run_patiently(test, node).await;
        let finding = |verdict, result: &str| finding_of(name, node, verdict, result);
        let status = end.code.unwrap_or_default();
        let found = match result {
            TestResult::Passed => return Ok(finding(Verdict::Valid, "passed")),
            TestResult::Broken => return Err(format!("{node}: {}", broken(&end))),
            TestResult::Violated => Finding {
                anomaly: FAILED_CHECK.into(),
                ..finding(Verdict::Invalid, &format!("ended with exit status {status}"))
            },
            TestResult::Unavailable => {
                finding(Verdict::Unknown, "found the system unavailable in every attempt")
            }
            TestResult::TimedOut => {
                finding(Verdict::Unknown, "did not end in time; raise its `within`")
            }
        };
        Ok(Finding { details: end.last_lines.lines().map(String::from).collect(), ..found })
    }
}
