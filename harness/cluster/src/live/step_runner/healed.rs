//! Steps between the last heal and the final reads, such as a repair.

use std::sync::Arc;

use tokio::sync::oneshot;
use tribunal_history::NodeId;

use super::StepRunner;
use crate::commands::Moment;

impl StepRunner {
    /// Whether [`StepRunner::repair`] has any step.
    pub fn has_repair(&self) -> bool {
        self.cluster.steps.at(Moment::Healed).next().is_some()
    }

    /// Starts the steps after the last heal, each with its own time limit. The result is the error
    /// of the first that fails. While a node is down that is no error, so that the run can end with
    /// its verdict on that node.
    pub fn repair(&mut self) -> oneshot::Receiver<Option<String>> {
        let (cluster, _entered) = (Arc::clone(&self.cluster), self.runtime.enter());
        let (result, received) = oneshot::channel();
        self.tasks.spawn(async move {
            let mut error = None;
            for step in cluster.steps.at(Moment::Healed) {
                let node = cluster.stand_in(step.node).unwrap_or(step.node);
                let (runner, command) = cluster.command_of(&super::Step { node, ..step.clone() });
                if let Err(text) = runner.run(command).await.success() {
                    error = Some(format!("{node}: {text}"));
                    break;
                }
            }
            let mut nodes = NodeId::all(cluster.nodes.len() as u16);
            let _ = result.send(error.filter(|_| nodes.all(|node| cluster.is_running(node))));
        });
        received
    }
}
