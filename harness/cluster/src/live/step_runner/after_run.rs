//! Steps after the run: the system's own checks, and those that save files.

use std::sync::{Arc, PoisonError};

use tokio::sync::mpsc;
use tribunal_history::anomalies::FAILED_CHECK;
use tribunal_history::{Cost, Finding, NodeId, NodeState, Verdict};

use super::{StepRunner, SteppedCluster};
use crate::commands::{CommandEnd, Moment, Step, TestPhase};

/// Texts that Python, Go, Rust and Java print at a crash. A script around such a program may turn
/// its exit status into that of a violation.
const CRASH_TEXTS: [&str; 5] = [
    "Traceback (most recent call last)",
    ".py\", line ",
    " [running]:",
    " panicked at ",
    "Exception in thread \"",
];

/// Finding of a check, or an error of the harness.
pub type StepResult = Result<Finding, String>;

impl StepRunner {
    /// Starts the checks, then the other steps after the run. The channel closes after the last.
    pub fn finish(&mut self) -> mpsc::UnboundedReceiver<StepResult> {
        let (cluster, _entered) = (Arc::clone(&self.cluster), self.runtime.enter());
        let (results, received) = mpsc::unbounded_channel();
        self.tasks.spawn(async move {
            for test in cluster.tests_in(TestPhase::After) {
                let _ = results.send(cluster.run_test_after(test).await);
            }
            for step in &cluster.steps.steps {
                let Moment::Check(violation) = step.moment else { continue };
                let result = match cluster.stand_in(step.node) {
                    None => cluster.check(step, violation).await,
                    Some(_) if cluster.runs_on_another_node(step) => continue,
                    Some(node) => {
                        let moved = Step { node, ..step.clone() };
                        let result = cluster.check(&moved, violation).await;
                        Ok(of_stand_in(("step", &step.name), node, result))
                    }
                };
                let _ = results.send(result);
            }
            for step in cluster.steps.at(Moment::AfterRun) {
                let (runner, command) = cluster.command_of(step);
                // The files of a node that is down are of most use, but its server cannot answer.
                if let Err(text) = runner.run(command).await.success()
                    && cluster.is_running(step.node)
                {
                    let _ = results.send(Err(format!("{}: {text}", step.node)));
                }
            }
        });
        received
    }
}

impl SteppedCluster {
    pub(super) fn is_running(&self, node: NodeId) -> bool {
        let status = &self.nodes[node.slot()].status;
        status.lock().unwrap_or_else(PoisonError::into_inner).state == NodeState::Running
    }

    /// Running node of the same group, if this one stays down after a wipe, as it may.
    pub(super) fn stand_in(&self, node: NodeId) -> Option<NodeId> {
        let status = &self.nodes[node.slot()].status;
        let is_wiped = status.lock().unwrap_or_else(PoisonError::into_inner).is_wiped;
        let group = self.steps.stages.iter().find(|it| it.nodes.contains(&node))?;
        let other = group.nodes.iter().copied().find(|it| self.is_running(*it));
        other.filter(|_| is_wiped && !self.is_running(node))
    }

    fn runs_on_another_node(&self, step: &Step) -> bool {
        self.steps.at(step.moment).any(|it| it.name == step.name && self.is_running(it.node))
    }

    async fn check(&self, step: &Step, violation: i32) -> StepResult {
        if !self.is_running(step.node) {
            return Ok(finding(step, Verdict::Unknown, "did not run, because the node is down"));
        }
        let (runner, command) = self.command_of(step);
        let found = judge(step, violation, &runner.run(command).await)?;
        Ok(match self.excuse(step).filter(|_| found.verdict == Verdict::Invalid) {
            Some(why) => Finding { details: found.details, ..finding(step, Verdict::Unknown, why) },
            None => found,
        })
    }

    /// Reason why Tribunal itself may have made this check fail.
    fn excuse(&self, step: &Step) -> Option<&'static str> {
        let disk = self.machines.get(step.node.slot())?.disk_use()?;
        let (runner, command) = self.command_of(step);
        if disk.is_damaged {
            return Some("failed, but it may have found the damage that Tribunal did to the files");
        }
        runner.may_use_socket_from_outside(&command).then_some(
            "failed, but from outside it cannot reach the socket in {data}; run it at the node",
        )
    }
}

/// Finding of a check that ran in place of a wiped node. It may have needed that very node.
pub(super) fn of_stand_in(check: (&str, &str), node: NodeId, result: StepResult) -> Finding {
    let found = result.unwrap_or_else(|error| Finding {
        details: error.lines().map(String::from).collect(),
        ..finding_of(check, node, Verdict::Unknown, "gave no result")
    });
    let summary = format!("{}, in place of a wiped node that is down", found.summary);
    let verdict = if found.verdict == Verdict::Valid { Verdict::Valid } else { Verdict::Unknown };
    Finding { summary, verdict, anomaly: String::new(), ..found }
}

fn judge(step: &Step, violation: i32, end: &CommandEnd) -> StepResult {
    match end.code {
        Some(0) => Ok(finding(step, Verdict::Valid, "passed")),
        code if code != Some(violation) => Err(format!("{}: {}", step.node, end.text())),
        _ if CRASH_TEXTS.iter().any(|text| end.last_lines.contains(text)) => {
            Err(format!("{}: after a crash, {}", step.node, end.text()))
        }
        _ => Ok(Finding {
            anomaly: FAILED_CHECK.into(),
            details: end.last_lines.lines().map(String::from).collect(),
            ..finding(step, Verdict::Invalid, &format!("ended with exit status {violation}"))
        }),
    }
}

fn finding(step: &Step, verdict: Verdict, result: &str) -> Finding {
    finding_of(("step", &step.name), step.node, verdict, result)
}

pub(super) fn finding_of(
    (kind, name): (&str, &str),
    node: NodeId,
    verdict: Verdict,
    result: &str,
) -> Finding {
    Finding {
        checker: format!("{kind} {name}"),
        verdict,
        anomaly: String::new(),
        subject: node.to_string(),
        summary: format!("{kind} '{name}' on {node} {result}"),
        details: Vec::new(),
        at: None,
        misfit: None,
        witness: None,
        cost: Cost::default(),
    }
}
