//! Steps of the system before and after the load.

use tokio::sync::oneshot;
use tribunal_cluster::DriverEvent;
use tribunal_cluster::commands::StepRunner;
use tribunal_history::{Finding, Phase};

use super::{Access, Driver};
use crate::run::RunSummary;

/// Error of the steps after the last heal, once they have ended.
pub(super) type RepairResult = oneshot::Receiver<Option<String>>;

/// Waits for the end of these steps; forever unless they run.
pub(super) async fn repaired(result: &mut Option<RepairResult>) -> Option<String> {
    let Some(result) = result else { return std::future::pending().await };
    result.await.unwrap_or_else(|_| Some("the steps after the last heal were stopped".into()))
}

impl Driver {
    /// Starts the nodes of a system that has steps, in place of the run's commands.
    pub(super) fn start_with_steps(&mut self) {
        if let Some(steps) = &mut self.steps {
            if let Access::Callers(callers) = &self.access {
                callers.run_commands_with(steps.test_runner());
            }
            self.run.extend_set_up(steps.start_limit().into());
            if steps.has_repair() {
                self.run.plan_repair();
            }
            steps.start(self.run.starting_nodes());
        }
    }

    /// Starts the steps after the last heal, if they are due.
    pub(super) fn start_repair(&mut self) {
        if self.run.takes_repair() {
            self.repair = self.steps.as_mut().map(StepRunner::repair);
        }
    }

    pub(super) fn end_repair(&mut self, error: Option<String>) {
        self.repair = None;
        self.run.repaired(error.map(|text| self.masking.text(&text)));
        self.handle_event(DriverEvent::Woke);
    }

    /// Runs the last steps if the run came to its end, and stops all others. Returns the findings
    /// of the checks; errors and an interrupt go into `summary`.
    pub(super) async fn finish_steps(&mut self, summary: &mut RunSummary) -> Vec<Finding> {
        let (mut findings, mut errors) = (Vec::new(), Vec::new());
        let is_healed = matches!(self.run.phase(), Phase::Recovery | Phase::FinalReads);
        let is_whole = is_healed && summary.harness_error.is_none() && self.interrupt_count < 2;
        let Some(mut steps) = self.steps.take().filter(|_| is_whole) else { return findings };
        let mut results = steps.finish();
        loop {
            tokio::select! {
                result = results.recv() => match result {
                    Some(Ok(finding)) => findings.push(finding),
                    Some(Err(error)) => errors.push(error),
                    None => break,
                },
                Some(()) = self.interrupts.recv() => {
                    summary.interrupted = true;
                    break;
                }
            }
        }
        summary.harness_error = (!errors.is_empty()).then(|| errors.join("\n"));
        findings
    }
}
