//! Workload `discovery`: instances of a service start and die while clients send them requests.

use std::collections::BTreeMap;

use tribunal_history::{ErrorClass, Function, Nanos, NodeId, Operation, Outcome, Random, Value};

use crate::{Generator, GeneratorOptions};

/// Balancers, which the threads use in turn.
const BALANCERS: [&str; 4] =
    ["round-robin", "weighted", "least-response-time", "consistent-hashing"];
/// Shortest and longest life of an instance in milliseconds.
const LIFE_MILLIS: (u64, u64) = (1_000, 7_000);
/// Shortest and longest time in milliseconds until a node starts the next instance. Most are longer
/// than twice the default TTL, so that the registration does not hide a late removal.
const PAUSE_MILLIS: (u64, u64) = (1_500, 4_500);
const WEIGHT_MAX: u64 = 3;
/// Number of keys of requests.
const KEYS: u64 = 1_000;

/// Each node runs one instance at a time. Most instances are killed, some are deregistered. Between
/// these operations, clients read the list, watch its changes, and send requests.
#[derive(Clone, Debug)]
pub struct ServiceClients {
    threads: Vec<Thread>,
    nodes: BTreeMap<NodeId, Host>,
    last_id: i64,
    now: Nanos,
}

#[derive(Clone, Debug)]
struct Thread {
    random: Random,
    /// Index of the catalog up to which the thread has seen all events.
    watched: Option<i64>,
    /// Node whose instance the thread's operation in progress starts or ends.
    changes: Option<NodeId>,
}

/// Instance of a node.
#[derive(Clone, Copy, Debug, Default)]
struct Host {
    running: Option<i64>,
    /// Time of the next start or end; the maximum while one is in progress.
    next_change: Nanos,
}

impl ServiceClients {
    /// A generator with these options.
    pub fn new(options: &GeneratorOptions) -> ServiceClients {
        let thread =
            |index| Thread { random: options.random_of(index), watched: None, changes: None };
        let threads: Vec<_> = (0..options.concurrency).map(thread).collect();
        ServiceClients { threads, nodes: BTreeMap::new(), last_id: 0, now: Nanos::ZERO }
    }
}

impl Generator for ServiceClients {
    fn advance(&mut self, now: Nanos) {
        self.now = now;
    }

    fn next(&mut self, number: u32, node: NodeId) -> Option<Operation> {
        let thread = self.threads.get_mut(number as usize)?;
        let (host, random) = (self.nodes.entry(node).or_default(), &mut thread.random);
        let (function, value) = match (host.running, thread.watched) {
            _ if self.now < host.next_change && random.chance(3, 4) => {
                let balancer = Value::text(BALANCERS[number as usize % BALANCERS.len()]);
                return Some(Operation::new(Function::Get, random.below(KEYS) as i64, balancer));
            }
            (_, Some(index)) if self.now < host.next_change && random.chance(1, 2) => {
                (Function::Poll, Value::Int(index))
            }
            _ if self.now < host.next_change => (Function::Read, Value::Nil),
            (Some(id), _) if random.chance(1, 4) => (Function::Remove, Value::Int(id)),
            (Some(id), _) => (Function::Delete, Value::Int(id)),
            (None, _) => {
                self.last_id += 1;
                let instance = [self.last_id, node.0.into(), random.between(1, WEIGHT_MAX) as i64];
                (Function::Add, Value::List(instance.map(Value::Int).into()))
            }
        };
        if !matches!(function, Function::Poll | Function::Read) {
            host.running = (function == Function::Add).then_some(self.last_id);
            (host.next_change, thread.changes) = (Nanos::MAX, Some(node));
        }
        Some(Operation::new(function, Value::Nil, value))
    }

    fn completed(&mut self, number: u32, operation: &Operation, outcome: &Outcome) {
        let Some(thread) = self.threads.get_mut(number as usize) else { return };
        if let Some(host) = thread.changes.take().and_then(|node| self.nodes.get_mut(&node)) {
            let (least, most) = match outcome {
                Outcome::Fail(_) if host.running.take().is_some() => (100, 200),
                _ if host.running.is_some() => LIFE_MILLIS,
                _ => PAUSE_MILLIS,
            };
            host.next_change = self.now + Nanos::from_millis(thread.random.between(least, most));
        }
        match (operation.function, outcome) {
            // The catalog has forgotten these events, so the watch begins again with a read.
            (Function::Poll, Outcome::Fail(ErrorClass::Rejected)) => thread.watched = None,
            (Function::Read, _) if thread.watched.is_some() => {}
            (Function::Read | Function::Poll, Outcome::Ok(result)) => {
                if let Some((Value::Int(index), _)) = result.as_pair() {
                    thread.watched = Some(*index);
                }
            }
            _ => {}
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        vec![self.probe()]
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Read, Value::Nil, Value::Nil)
    }
}
