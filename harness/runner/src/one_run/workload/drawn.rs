//! Generator whose operations a caller's function draws.

use std::collections::BTreeSet;
use std::sync::Arc;

use tribunal_history::{Function, NodeId, Object, Operation, Outcome, Random, Value};
use tribunal_workloads::{Generator, GeneratorOptions, WORKLOADS};

/// Source of the keys and values of one operation.
#[derive(Debug)]
pub struct Draw<'a> {
    client: u32,
    random: &'a mut Random,
    last_unique: &'a mut i64,
}

impl Draw<'_> {
    /// Number of the client that will perform the operation, from 0.
    pub const fn client(&self) -> u32 {
        self.client
    }

    /// A number from 0 to `limit` - 1, which follows from the seed; 0 if the limit is 0.
    pub fn below(&mut self, limit: u32) -> i64 {
        self.random.below(limit.max(1).into()) as i64
    }

    /// A number that no other call in this run gets. Unique values reveal lost and stale writes.
    pub const fn unique(&mut self) -> Value {
        *self.last_unique += 1;
        Value::Int(*self.last_unique)
    }
}

type Next = dyn Fn(&mut Draw<'_>) -> Operation + Send + Sync;

pub(super) struct Drawn {
    next: Arc<Next>,
    /// Random numbers of each client.
    clients: Vec<Random>,
    last_unique: i64,
    has_one_key: bool,
    keys: BTreeSet<Value>,
    /// Probe of the built-in workload on the same object.
    probe: Operation,
}

impl Drawn {
    pub(super) fn new(next: Arc<Next>, object: Object, options: &GeneratorOptions) -> Drawn {
        let random = |client: u32| options.seed.child_at("client", client.into()).random();
        let probe =
            match WORKLOADS.iter().find(|it| it.object == object && !it.extends_its_object()) {
                Some(built_in) => (built_in.generator)(options).probe(),
                None => Operation::new(object.functions()[0], Value::Nil, Value::Nil),
            };
        Drawn {
            next,
            clients: (0..options.concurrency).map(random).collect(),
            last_unique: 0,
            has_one_key: options.has_one_key || object.is_eventual(),
            keys: BTreeSet::new(),
            probe,
        }
    }
}

impl Generator for Drawn {
    fn next(&mut self, client: u32, _node: NodeId) -> Option<Operation> {
        let random = self.clients.get_mut(client as usize)?;
        let mut operation =
            (self.next)(&mut Draw { client, random, last_unique: &mut self.last_unique });
        if self.has_one_key {
            operation.key = self.probe.key.clone();
        }
        self.keys.insert(operation.key.clone());
        Some(operation)
    }

    fn completed(&mut self, _client: u32, _operation: &Operation, _outcome: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        // Locks and transactions have no function that shows a key.
        let function = self.probe.function;
        let shows_key = function.is_read() || matches!(function, Function::Drain | Function::Poll);
        let read = |key: &Value| Operation { key: key.clone(), ..self.probe.clone() };
        self.keys.iter().filter(|_| shows_key).map(read).collect()
    }

    fn probe(&self) -> Operation {
        self.probe.clone()
    }
}
