//! Clocks and disk of a node, which are in the supervisor.

use std::sync::Arc;

use tribunal_cluster::BoxFuture;
use tribunal_cluster::launching::{Answer, MachinePlace, MachineState, Order};
use tribunal_cluster::observations::Observations;
use tribunal_history::NodeId;

use super::observer::Observer;
use crate::protocol::Request;

pub(super) struct VirtualMachine {
    pub(super) node: NodeId,
    pub(super) observer: Arc<Observer>,
}

impl MachinePlace for VirtualMachine {
    fn order(&self, order: Order) -> BoxFuture<'static, Result<Answer, String>> {
        let answer = match order {
            // The state is always fresh.
            Order::Look => Ok(Answer::default()),
            order => Request::Order(self.node, order).ask().map_err(|error| error.to_string()),
        };
        Box::pin(std::future::ready(answer))
    }

    fn state(&self) -> MachineState {
        let state = Request::State(self.node).ask();
        state.unwrap_or_else(|error| MachineState::unknown(self.node, &error))
    }

    fn report_files(&self, to: &Observations) {
        self.observer.report(to);
    }
}
