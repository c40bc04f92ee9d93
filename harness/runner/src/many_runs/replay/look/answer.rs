//! Finds the call with which a node answered an operation of the counterexample.

use serde::Serialize;
use tribunal_history::{Nanos, NodeId, Trial, Witness};
use tribunal_reports::first_violation;
use tribunal_world::{Looking, Reply, Until};

use crate::failure::{Failure, usage};

const OTHER_WAY: &str = "find a call with --calls NODE, and stop there with --until call:NUMBER";

/// Operation whose answer is sought.
pub(super) struct Operation {
    description: String,
    node: Option<NodeId>,
    invoked: Nanos,
    completed: Nanos,
}

/// Send that answered it.
#[derive(Serialize)]
pub(super) struct Answer {
    pub(super) operation: String,
    pub(super) node: NodeId,
    pub(super) call: u64,
    pub(super) bytes: String,
    /// Whether this send, and no other, was followed to the operation's completion.
    pub(super) is_certain: bool,
}

impl Operation {
    /// The operation with this name, or the one that completes the violation.
    pub(super) fn of(trial: &Trial, name: Option<&str>) -> Result<Operation, Failure> {
        let refusal = |message: &str| usage(message, OTHER_WAY);
        let finding = first_violation(trial);
        let finding = finding.ok_or_else(|| refusal("the run has no wrong answer"))?;
        let Some(witness) = finding.witness.as_ref().filter(|it| !it.operations.is_empty()) else {
            let at = finding.at.filter(|_| name.is_none());
            let completed = at.ok_or_else(|| refusal("the violation names no operations"))?;
            let description = format!("the operation that ended at {completed}");
            return Ok(Operation { description, node: None, invoked: Nanos::ZERO, completed });
        };
        let mut all = witness.operations.iter().enumerate();
        let found = match (name, witness.refused.first()) {
            (Some(name), _) => all.find(|(position, _)| Witness::name(*position) == name),
            (None, Some((position, _))) => all.nth((*position).into()),
            (None, None) => all.max_by_key(|(_, it)| it.completed),
        };
        let (position, operation) = found.ok_or_else(|| {
            let help = format!("it has A to {}", Witness::name(witness.operations.len() - 1));
            usage(format!("the counterexample has no operation '{}'", name.unwrap_or("")), help)
        })?;
        let description = format!("{} ({})", Witness::name(position), operation.label);
        let unanswered = || refusal(&format!("{description} got no answer"));
        let completed = operation.completed.ok_or_else(unanswered)?;
        Ok(Operation { description, node: operation.node, invoked: operation.invoked, completed })
    }

    pub(super) fn looking(&self) -> Looking {
        let (traffic, until) = (self.invoked..=self.completed, Until::Time(self.completed));
        Looking { traffic: Some(traffic), until: Some(until), ..Looking::default() }
    }

    /// Chooses among the replies during the operation, which are in the order of sending.
    pub(super) fn answer(&self, replies: &[Reply]) -> Result<Answer, Failure> {
        // A client may follow a redirection, so its own node is only the second sign.
        let signs = |it: &Reply| (it.reported == Some(self.completed), Some(it.node) == self.node);
        let best = replies.iter().max_by_key(|it| signs(it));
        let Some(reply) = best.filter(|it| signs(it) != (false, false)) else {
            let message = format!("no node answered {} over the network", self.description);
            return Err(usage(message, OTHER_WAY));
        };
        let equals = replies.iter().filter(|it| signs(it) == signs(reply)).count();
        Ok(Answer {
            operation: self.description.clone(),
            node: reply.node,
            call: reply.call,
            bytes: reply.label.clone(),
            is_certain: signs(reply).0 && equals == 1,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answer of an operation at n1 that completes at 9, among replies with node and time.
    fn chosen(replies: &[(u16, Option<u64>)]) -> Option<(u64, bool)> {
        let (node, invoked, completed) = (Some(NodeId(1)), Nanos(1), Nanos(9));
        let operation = Operation { description: String::new(), node, invoked, completed };
        let replies = (0..).zip(replies).map(|(call, (node, time))| Reply {
            node: NodeId(*node),
            call,
            label: String::new(),
            reported: time.map(Nanos),
        });
        operation.answer(&replies.collect::<Vec<_>>()).ok().map(|it| (it.call, it.is_certain))
    }

    #[test]
    fn only_a_followed_reply_is_a_certain_answer() {
        assert_eq!(chosen(&[(1, Some(4)), (2, Some(9)), (1, None)]), Some((1, true)));
        assert_eq!(chosen(&[(1, Some(9)), (1, Some(9))]), Some((1, false)));
        assert_eq!(chosen(&[(1, None), (1, None), (2, None)]), Some((1, false)));
        assert_eq!(chosen(&[(2, Some(4))]), None);
    }
}
