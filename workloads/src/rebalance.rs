//! Workload `rebalance`: a bank whose shards leave the ring and join it again.

use tribunal_history::{Function, Nanos, NodeId, Operation, Outcome, Random, Value};

use crate::{Generator, GeneratorOptions, Transfers};

/// Longest time between two changes of the ring. Some follow each other before slots have moved.
const PAUSE_MAX: Nanos = Nanos::from_millis(1_000);

/// The operations of [`Transfers`]. Now and then a client asks instead that its node's shard leave
/// the ring, or join it again.
#[derive(Clone, Debug)]
pub struct Rebalancing {
    transfers: Transfers,
    random: Random,
    now: Nanos,
    next_change: Nanos,
    /// Nodes whose shards were last asked to leave.
    left: Vec<NodeId>,
}

impl Rebalancing {
    /// A generator with these options.
    pub fn new(options: &GeneratorOptions) -> Rebalancing {
        Rebalancing {
            transfers: Transfers::new(options),
            random: options.seed.child("ring").random(),
            now: Nanos::ZERO,
            next_change: Nanos::ZERO,
            left: Vec::new(),
        }
    }
}

impl Generator for Rebalancing {
    fn advance(&mut self, now: Nanos) {
        self.now = now;
    }

    fn next(&mut self, thread: u32, node: NodeId) -> Option<Operation> {
        if self.now < self.next_change {
            return self.transfers.next(thread, node);
        }
        self.next_change = self.now + Nanos(self.random.below(PAUSE_MAX.0));
        let function = if self.left.contains(&node) {
            self.left.retain(|other| *other != node);
            Function::Add
        } else {
            self.left.push(node);
            Function::Remove
        };
        Some(Operation::new(function, Value::Nil, Value::Int(node.0.into())))
    }

    fn completed(&mut self, _thread: u32, _operation: &Operation, _outcome: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        self.transfers.final_reads()
    }

    fn probe(&self) -> Operation {
        self.transfers.probe()
    }
}
