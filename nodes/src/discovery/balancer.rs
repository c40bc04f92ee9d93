//! Choice of the instance for a request.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, NodeId, Value};

use super::catalog::Instance;
use crate::HashRing;
use crate::digest::chain;

/// Points of each instance on the hash ring.
const VIRTUAL_NODES: u32 = 100;
/// Time after which a measured response time counts half, so that a slow instance is tried again.
const HALF_LIFE: Nanos = Nanos::from_millis(500);

/// Way of choosing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Policy {
    RoundRobin,
    /// In proportion to the weights, interleaved.
    Weighted,
    LeastResponseTime,
    /// By the key of the request.
    ConsistentHashing,
}

/// State of all policies on one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Balancer {
    listed: Vec<Instance>,
    /// Node of the last choice by round robin.
    last: NodeId,
    /// Requests that each listed instance is owed by its weight, times the sum of the weights.
    credits: Vec<i64>,
    /// Response time of each instance by its id, and the time of its last measurement.
    response_times: BTreeMap<u64, (Nanos, Nanos)>,
    ring: HashRing,
}

impl Policy {
    pub(super) fn named(name: &Value) -> Option<Policy> {
        let Value::Text(name) = name else { return None };
        Some(match &**name {
            "round-robin" => Policy::RoundRobin,
            "weighted" => Policy::Weighted,
            "least-response-time" => Policy::LeastResponseTime,
            "consistent-hashing" => Policy::ConsistentHashing,
            _ => return None,
        })
    }
}

impl Balancer {
    /// Round robin begins after `me`, so that not all nodes begin with the same instance.
    pub(super) fn new(me: NodeId) -> Balancer {
        Balancer {
            listed: Vec::new(),
            last: me,
            credits: Vec::new(),
            response_times: BTreeMap::new(),
            ring: HashRing::default(),
        }
    }

    /// Sets the instances, which must be in order of their nodes.
    pub(super) fn list(&mut self, listed: Vec<Instance>) {
        if listed != self.listed {
            self.credits = vec![0; listed.len()];
            self.response_times.retain(|id, _| listed.iter().any(|it| it.id == *id));
            self.ring = HashRing::new(listed.iter().map(|it| it.node.0), VIRTUAL_NODES);
            self.listed = listed;
        }
    }

    /// Instance for a request; `None` if none is listed.
    pub(super) fn choose(&mut self, policy: Policy, key: &Value, now: Nanos) -> Option<Instance> {
        let mut listed = self.listed.iter().copied();
        match policy {
            Policy::RoundRobin => {
                let next = listed.clone().find(|it| it.node > self.last).or(listed.next())?;
                self.last = next.node;
                Some(next)
            }
            Policy::Weighted => {
                let weights = listed.map(|it| i64::from(it.weight));
                self.credits.iter_mut().zip(weights.clone()).for_each(|(it, weight)| *it += weight);
                let most = (0..self.credits.len()).max_by_key(|place| self.credits[*place])?;
                self.credits[most] -= weights.sum::<i64>();
                Some(self.listed[most])
            }
            // Of equal ones, that with the oldest measurement.
            Policy::LeastResponseTime => listed.min_by_key(|it| self.response_time(it.id, now)),
            Policy::ConsistentHashing => {
                let node = self.ring.owner(chain(0, 0, key))?;
                listed.find(|it| it.node.0 == node)
            }
        }
    }

    /// Faded response time of an instance, and the time of its measurement.
    fn response_time(&self, id: u64, now: Nanos) -> (Nanos, Nanos) {
        let (time, measured) = self.response_times.get(&id).copied().unwrap_or_default();
        let halvings = (now.since(measured).0 / HALF_LIFE.0).min(63);
        (Nanos(time.0 >> halvings), measured)
    }

    /// Records a response time. A slower one counts at once, a faster one half.
    pub(super) fn measured(&mut self, id: u64, took: Nanos, now: Nanos) {
        if self.listed.iter().any(|it| it.id == id) {
            let (before, _) = self.response_time(id, now);
            self.response_times.insert(id, (took.max(Nanos(before.0.midpoint(took.0))), now));
        }
    }
}
