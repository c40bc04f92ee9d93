//! History of a run as Jepsen writes it: one EDN map for each event, with the nemesis.

mod edn;
mod nemesis;
mod shapes;

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Event, EventKind, Nanos, Object, Plan, Record, Value, ValueId};

use self::edn::{edn, keyword, string};
use self::shapes::Shaped;

/// Writer of a run's history for Elle, Knossos and Jepsen's checkers.
#[derive(Debug)]
pub struct Export<'a> {
    record: &'a Record,
    /// The object, if Jepsen has a shape for its operations.
    object: Option<Object>,
    /// Positions of the events of each key.
    positions: BTreeMap<ValueId, Vec<u32>>,
    /// Position of the other event of each event's operation; its own if there is none.
    partners: Vec<u32>,
    nemesis: Vec<(Nanos, String)>,
}

impl<'a> Export<'a> {
    /// Prepares the export of a run.
    pub fn new(plan: &Plan, record: &'a Record) -> Export<'a> {
        let built_in = || tribunal_workloads::find(&plan.workload).map(|it| it.object);
        let object = plan.mix.as_ref().map(|mix| mix.object).or_else(built_in);
        let object = object.filter(|it| shapes::is_known(*it) && !record.history.has_own_object());
        let (mut positions, mut open) = (BTreeMap::new(), BTreeMap::new());
        let mut partners: Vec<u32> = (0..record.history.len() as u32).collect();
        for (position, event) in (0..).zip(record.history.events()) {
            positions.entry(event.key).or_insert_with(Vec::new).push(position);
            if event.kind == EventKind::Invoke {
                open.insert(event.process, position);
            } else if let Some(invoked) = open.remove(&event.process) {
                partners.swap(invoked as usize, position as usize);
            }
        }
        Export { record, object, positions, partners, nemesis: nemesis::entries(record) }
    }

    /// Keys of the operations with their names. The keys inside transactions are none of them.
    pub fn keys(&self) -> Vec<(ValueId, String)> {
        let named = |key: &ValueId| match self.record.history.value(*key) {
            Value::Text(text) => (*key, text.to_string()),
            other => (*key, other.to_string()),
        };
        self.positions.keys().filter(|key| !key.is_nil()).map(named).collect()
    }

    /// Sentences that say what a reader of the export cannot see.
    pub fn notes(&self) -> Vec<&'static str> {
        if self.object.is_none() {
            return vec!["Jepsen has no model of these operations, so they are written unchanged"];
        }
        let losses = (0..self.partners.len() as u32).filter_map(|at| self.shaped(at).loss);
        losses.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Gives `write` each line of the history of one key, or of all keys. Lines are ASCII.
    pub fn lines(&self, key: Option<ValueId>, write: &mut dyn FnMut(&str)) {
        let positions = match key {
            Some(key) => self.positions.get(&key).cloned().unwrap_or_default(),
            None => (0..self.partners.len() as u32).collect::<Vec<_>>(),
        };
        let has_keys = key.is_none() && self.positions.len() > 1;
        let mut index = 0_u64;
        let mut entry = |time: Nanos, fields: &str| {
            write(&format!("{{:index {index}, :time {}, {fields}}}", time.0));
            index += 1;
        };
        let mut nemesis = self.nemesis.iter().peekable();
        for position in positions {
            let event = self.event(position);
            while let Some((time, fields)) = nemesis.next_if(|(time, _)| *time <= event.time) {
                entry(*time, fields);
            }
            let shaped = self.shaped(position);
            if !shaped.is_left_out {
                entry(event.time, &self.fields(event, &shaped, has_keys));
            }
        }
        nemesis.for_each(|(time, fields)| entry(*time, fields));
    }

    fn event(&self, position: u32) -> &Event {
        &self.record.history.events()[position as usize]
    }

    fn shaped(&self, position: u32) -> Shaped {
        let partner = self.partners[position as usize];
        let operation = [self.event(position.min(partner)), self.event(position.max(partner))];
        Shaped::of(self.event(position), operation, self.object, &self.record.history)
    }

    fn fields(&self, event: &Event, shaped: &Shaped, has_keys: bool) -> String {
        let (history, Shaped { kind, value, .. }) = (&self.record.history, shaped);
        let function = keyword(history.function_name(shaped.function));
        let key = edn(&history.value(event.key));
        let mut fields = format!(":type :{kind}, :process {}, :f {function}, ", event.process.0);
        fields += &match self.object {
            Some(_) if has_keys => format!(":value [{key} {value}]"),
            None if !event.key.is_nil() => format!(":key {key}, :value {value}"),
            _ => format!(":value {value}"),
        };
        if let Some(node) = event.node {
            fields += &format!(", :node {}", string(&node.to_string()));
        }
        if let Some(error) = history.error(event) {
            fields += &format!(", :error {}", keyword(error));
        }
        fields
    }
}
