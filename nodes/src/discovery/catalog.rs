//! State machine of discovery: the registered instances, their health, and the latest changes.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, NodeId, Operation, Value};

use super::bugs::{COMES_BACK, WATCH_SKIPS};
use crate::machine::Answer;
use crate::{Config, Refusal};

/// Number of events that watches can ask for. A watch that is further behind must read the list.
pub(super) const EVENTS_MAX: usize = 256;
/// Largest weight of an instance.
const WEIGHT_MAX: i64 = 100;

/// Instance of the service. In histories it is `[id node weight]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Instance {
    /// Id that no other instance has, also no earlier one on the same node.
    pub(super) id: u64,
    pub(super) node: NodeId,
    pub(super) weight: u32,
}

/// Command of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Report {
    /// The instance runs.
    Alive(Instance),
    /// The instance has given no sign of life since this version of its entry.
    Silent { id: u64, version: u64 },
}

/// Registered instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) instance: Instance,
    pub(super) is_passing: bool,
    /// Position of the last sign of life in the log.
    pub(super) version: u64,
}

/// Change of an instance. After the first two it is listed, after the others it is not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Change {
    Registered,
    Passing,
    Failing,
    Deregistered,
}

/// Catalog with at most one instance for each node.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Catalog {
    pub(super) entries: BTreeMap<NodeId, Entry>,
    /// Number of events so far.
    index: u64,
    /// Latest events; the last one has the number `index`.
    events: VecDeque<(Change, Instance)>,
    comes_back: bool,
    watch_skips: bool,
}

impl Instance {
    pub(super) fn to_value(self) -> Value {
        let numbers = [self.id as i64, self.node.0.into(), self.weight.into()];
        Value::List(numbers.map(Value::Int).into())
    }

    pub(super) fn of(value: &Value) -> Option<Instance> {
        let Value::List(parts) = value else { return None };
        let [Value::Int(id), Value::Int(node), Value::Int(weight @ 1..=WEIGHT_MAX)] = parts[..]
        else {
            return None;
        };
        let (id, node) = (id.try_into().ok()?, NodeId(node.try_into().ok()?));
        Some(Instance { id, node, weight: weight as u32 })
    }
}

impl Change {
    const fn name(self) -> &'static str {
        match self {
            Change::Registered => "registered",
            Change::Passing => "passing",
            Change::Failing => "failing",
            Change::Deregistered => "deregistered",
        }
    }
}

impl Catalog {
    pub(crate) fn new(config: &Config) -> Catalog {
        Catalog {
            entries: BTreeMap::new(),
            index: 0,
            events: VecDeque::new(),
            comes_back: config.bugs.has(COMES_BACK.name),
            watch_skips: config.bugs.has(WATCH_SKIPS.name),
        }
    }

    /// Registers an instance in place of its node's last one (`add`), or deregisters the instance
    /// with an id (`remove`). Returns the index afterwards.
    pub(crate) fn apply(&mut self, position: u64, operation: &Operation) -> Answer {
        match (operation.function, &operation.value) {
            (Function::Add, value) => {
                self.register(Instance::of(value).ok_or(Refusal::Rejected)?, position);
            }
            (Function::Remove, Value::Int(id)) => {
                let entry = self.entry(*id as u64).map(|entry| entry.instance.node);
                entry.into_iter().for_each(|node| self.deregister(node));
            }
            _ => return self.read(operation),
        }
        Ok(Some(Value::Int(self.index as i64)))
    }

    /// Answers `read` with `[index instances]`, the passing ones, and `poll` of an index with
    /// `[index events]`, the later ones as `[index change instance]`.
    pub(crate) fn read(&self, operation: &Operation) -> Answer {
        let items = match (operation.function, &operation.value) {
            (Function::Read, _) => {
                let passing = self.entries.values().filter(|entry| entry.is_passing);
                passing.map(|entry| entry.instance.to_value()).collect::<Vec<_>>()
            }
            (Function::Poll, Value::Int(after)) => {
                self.events_after(*after).ok_or(Refusal::Rejected)?
            }
            _ => return Err(Refusal::Rejected),
        };
        Ok(Some(Value::pair(Value::Int(self.index as i64), Value::List(items.into()))))
    }

    /// Events after an index; `None` if some are forgotten, or if the index lies in the future.
    fn events_after(&self, after: i64) -> Option<Vec<Value>> {
        let count = self.index.checked_sub(after.try_into().ok()?)?;
        let first = self.events.len().checked_sub(count.try_into().ok()?)?;
        let mut events = Vec::new();
        for (place, index) in (first..self.events.len()).zip(after + 1..) {
            let (change, instance) = self.events[place];
            let is_replaced =
                || self.events.range(place + 1..).any(|it| it.1.node == instance.node);
            if !(self.watch_skips && is_replaced()) {
                let parts = [Value::Int(index), Value::text(change.name()), instance.to_value()];
                events.push(Value::List(parts.into()));
            }
        }
        Some(events)
    }

    /// Applies a report. Only a change of health is an event.
    pub(crate) fn report(&mut self, position: u64, report: Report) {
        let (entry, is_passing) = match report {
            Report::Alive(instance)
                if self.comes_back && !self.entries.contains_key(&instance.node) =>
            {
                return self.register(instance, position);
            }
            Report::Alive(instance) => (self.entry(instance.id), true),
            Report::Silent { id, version } => {
                (self.entry(id).filter(|it| it.version == version), false)
            }
        };
        let Some(&Entry { instance, is_passing: was_passing, .. }) = entry else { return };
        self.entries.insert(instance.node, Entry { instance, is_passing, version: position });
        if is_passing != was_passing {
            self.record(if is_passing { Change::Passing } else { Change::Failing }, instance);
        }
    }

    pub(super) fn entry(&self, id: u64) -> Option<&Entry> {
        self.entries.values().find(|entry| entry.instance.id == id)
    }

    fn register(&mut self, instance: Instance, position: u64) {
        self.deregister(instance.node);
        self.entries.insert(instance.node, Entry { instance, is_passing: true, version: position });
        self.record(Change::Registered, instance);
    }

    fn deregister(&mut self, node: NodeId) {
        if let Some(entry) = self.entries.remove(&node) {
            self.record(Change::Deregistered, entry.instance);
        }
    }

    fn record(&mut self, change: Change, instance: Instance) {
        if self.events.len() == EVENTS_MAX {
            self.events.pop_front();
        }
        self.events.push_back((change, instance));
        self.index += 1;
    }
}
