//! Part of a history that concerns one key, for judging this key again.

use tribunal_history::{Event, Finding, History, Record, Value};

/// Events of one key of a history.
#[derive(Debug)]
pub struct KeyEvents {
    /// History with the values of the whole one, and no events.
    empty: History,
    events: Vec<Event>,
}

impl KeyEvents {
    /// Selects the events of a key. O(events + values).
    pub fn new(key: &Value, history: &History) -> KeyEvents {
        let key = history.values().find(key);
        let events = history.events().iter().filter(|event| Some(event.key) == key);
        let mut empty = History::new();
        *empty.values_mut() = history.values().clone();
        KeyEvents { empty, events: events.copied().collect() }
    }

    /// The events, in the order of the history.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// Record of the events; `None` if they form no history.
    pub fn record(&self) -> Option<Record> {
        self.record_with(&self.events)
    }

    /// Record of other events with values of the same history; `None` if they form no history.
    pub fn record_with(&self, events: &[Event]) -> Option<Record> {
        let mut history = self.empty.clone();
        for event in events {
            history.push(*event).ok()?;
        }
        Some(Record { history, ..Record::default() })
    }
}

/// Key that all operations of a finding's counterexample have; `None` if there is no such key.
pub fn counterexample_key(finding: &Finding, history: &History) -> Option<Value> {
    let operations = &finding.witness.as_ref()?.operations;
    let mut keys = operations.iter().map(|it| history.numbered(it.index).map(|it| it.key));
    let first = keys.next()??;
    (!first.is_nil() && keys.all(|key| key == Some(first))).then(|| history.value(first))
}
