//! Services that nodes can ask: stores of keys with different consistency, and a source of time
//! stamps.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Value as Json, json};
use tribunal_cluster::{Body, MessageService, json_text};
use tribunal_history::{Random, Seed};

/// Maximum number of states that a client of `seq-kv` may see, including the newest one.
const PAST_STATES_MAX: usize = 32;

/// Number of copies of `lww-kv`.
const REPLICAS: usize = 5;

/// All services of a run.
pub(super) fn all(seed: Seed) -> Vec<Box<dyn MessageService>> {
    let random = |name: &str| seed.child(name).random();
    vec![
        Box::new(Linearizable::default()),
        Box::new(Sequential {
            states: VecDeque::from([Store::default()]),
            newest: 0,
            seen: BTreeMap::new(),
            random: random("seq-kv"),
        }),
        Box::new(LastWriteWins {
            replicas: vec![Replica::default(); REPLICAS],
            random: random("lww-kv"),
        }),
        Box::new(TimeStamps::default()),
    ]
}

/// Values of a store by key. Keys can have any type and are stored as JSON text.
type Store = BTreeMap<String, Json>;

fn ok_answer(kind: &str) -> Json {
    json!({ "type": format!("{kind}_ok") })
}

fn error_answer(code: u64, text: &str) -> Json {
    json!({ "type": "error", "code": code, "text": text })
}

fn body(answer: Json) -> Body {
    answer.as_object().cloned().unwrap_or_default()
}

/// Performs a request, given the current value of its key. Returns the new value if it changes, and
/// the answer.
fn perform(current: Option<&Json>, request: &Body) -> (Option<Json>, Json) {
    let field = |name: &str| request.get(name).cloned().unwrap_or_default();
    let kind = request.get("type").and_then(Json::as_str).unwrap_or_default();
    match (kind, current) {
        ("read", Some(value)) => (None, json!({ "type": "read_ok", "value": value })),
        ("write", _) => (Some(field("value")), ok_answer(kind)),
        ("cas", Some(value)) if *value == field("from") => (Some(field("to")), ok_answer(kind)),
        ("cas", Some(value)) => {
            let (value, from) = (json_text(value), json_text(&field("from")));
            (None, error_answer(22, &format!("the value is {value}, not {from}")))
        }
        ("cas", None) if field("create_if_not_exists") == json!(true) => {
            (Some(field("to")), ok_answer(kind))
        }
        ("read" | "cas", None) => (None, error_answer(20, "the key does not exist")),
        _ => (None, error_answer(10, "this service knows read, write and cas")),
    }
}

fn key_of(request: &Body) -> String {
    request.get("key").cloned().unwrap_or_default().to_string()
}

/// `lin-kv`: every request takes effect at once.
#[derive(Default)]
struct Linearizable(Store);

impl MessageService for Linearizable {
    fn name(&self) -> &'static str {
        "lin-kv"
    }

    fn answer(&mut self, _sender: &str, request: &Body) -> Body {
        let key = key_of(request);
        let (new, answer) = perform(self.0.get(&key), request);
        self.0.extend(new.map(|value| (key, value)));
        body(answer)
    }
}

/// `seq-kv`: a request that changes nothing may see a past state, but no client ever sees an older
/// state than before.
struct Sequential {
    /// The latest states, in order.
    states: VecDeque<Store>,
    /// Number of the newest state.
    newest: usize,
    /// Number of the state that each client saw last.
    seen: BTreeMap<String, usize>,
    random: Random,
}

impl MessageService for Sequential {
    fn name(&self) -> &'static str {
        "seq-kv"
    }

    fn answer(&mut self, sender: &str, request: &Body) -> Body {
        let key = key_of(request);
        let oldest = self.newest + 1 - self.states.len();
        let seen = self.seen.get(sender).copied().unwrap_or_default().max(oldest);
        let chosen = seen + self.random.below((self.newest - seen) as u64 + 1) as usize;
        let (new, answer) = perform(self.states[chosen - oldest].get(&key), request);
        if new.is_none() {
            self.seen.insert(sender.to_owned(), chosen);
            return body(answer);
        }
        // Changes take effect in the newest state.
        let current = &self.states[self.states.len() - 1];
        let (new, answer) = perform(current.get(&key), request);
        if let Some(value) = new {
            let mut next = current.clone();
            next.insert(key, value);
            self.states.push_back(next);
            self.newest += 1;
            if self.states.len() > PAST_STATES_MAX {
                self.states.pop_front();
            }
        }
        self.seen.insert(sender.to_owned(), self.newest);
        body(answer)
    }
}

/// Copy of the store `lww-kv`: each value has a logical time stamp.
#[derive(Clone, Default)]
struct Replica {
    clock: u64,
    values: BTreeMap<String, (u64, Json)>,
}

/// `lww-kv`: each request reaches a random copy. Before each request, a random copy merges the
/// values of another one. The higher time stamp wins, so acknowledged changes are lost.
struct LastWriteWins {
    replicas: Vec<Replica>,
    random: Random,
}

impl MessageService for LastWriteWins {
    fn name(&self) -> &'static str {
        "lww-kv"
    }

    fn answer(&mut self, _sender: &str, request: &Body) -> Body {
        let count = self.replicas.len() as u64;
        let [source, target, asked] = [0; 3].map(|_: u8| self.random.below(count) as usize);
        let source = self.replicas[source].clone();
        let merged = &mut self.replicas[target];
        merged.clock = merged.clock.max(source.clock);
        for (key, (time, value)) in source.values {
            let own = merged.values.entry(key).or_insert_with(|| (time, value.clone()));
            if own.0 < time {
                *own = (time, value);
            }
        }
        let replica = &mut self.replicas[asked];
        let key = key_of(request);
        let (new, answer) = perform(replica.values.get(&key).map(|(_, value)| value), request);
        if let Some(value) = new {
            replica.clock += 1;
            replica.values.insert(key, (replica.clock, value));
        }
        body(answer)
    }
}

/// `lin-tso`: each request gets the next number.
#[derive(Default)]
struct TimeStamps(u64);

impl MessageService for TimeStamps {
    fn name(&self) -> &'static str {
        "lin-tso"
    }

    fn answer(&mut self, _sender: &str, request: &Body) -> Body {
        if request.get("type").and_then(Json::as_str) != Some("ts") {
            return body(error_answer(10, "this service knows ts"));
        }
        self.0 += 1;
        body(json!({ "type": "ts_ok", "ts": self.0 - 1 }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(name: &str, seed: u64) -> Box<dyn MessageService> {
        all(Seed(seed)).into_iter().find(|service| service.name() == name).unwrap()
    }

    fn ask(service: &mut dyn MessageService, sender: &str, request: Json) -> Json {
        Json::Object(service.answer(sender, request.as_object().unwrap()))
    }

    #[test]
    fn each_store_reads_writes_and_compares() {
        for name in ["lin-kv", "seq-kv"] {
            let mut store = service(name, 1);
            let mut ask = |request| ask(store.as_mut(), "n0", request);
            assert_eq!(ask(json!({ "type": "read", "key": "a" }))["code"], 20);
            assert_eq!(ask(json!({ "type": "cas", "key": "a", "from": 0, "to": 1 }))["code"], 20);
            let create = json!({
                "type": "cas", "key": "a", "from": 0, "to": 1, "create_if_not_exists": true,
            });
            assert_eq!(ask(create)["type"], "cas_ok");
            assert_eq!(ask(json!({ "type": "cas", "key": "a", "from": 0, "to": 2 }))["code"], 22);
            assert_eq!(ask(json!({ "type": "read", "key": "a" }))["value"], 1);
            assert_eq!(ask(json!({ "type": "drop", "key": "a" }))["code"], 10);
        }
    }

    #[test]
    fn a_client_of_seq_kv_sees_old_states_but_never_goes_back() {
        let mut store = service("seq-kv", 3);
        let (mut last, mut stale) = (0, 0);
        for value in 1..200 {
            ask(store.as_mut(), "n0", json!({ "type": "write", "key": "a", "value": value }));
            let own = ask(store.as_mut(), "n0", json!({ "type": "read", "key": "a" }));
            assert_eq!(own["value"], value);
            let read = ask(store.as_mut(), "n1", json!({ "type": "read", "key": "a" }));
            let seen = read["value"].as_i64().unwrap_or_default();
            assert!(seen >= last, "{seen} after {last}");
            stale += u32::from(seen < value);
            last = seen;
        }
        assert!(stale > 20, "{stale}");
    }

    #[test]
    fn lww_kv_loses_acknowledged_changes() {
        let mut store = service("lww-kv", 3);
        let mut lost = 0;
        for value in 1..100 {
            ask(store.as_mut(), "n0", json!({ "type": "write", "key": "a", "value": value }));
            let read = ask(store.as_mut(), "n0", json!({ "type": "read", "key": "a" }));
            lost += u32::from(read["value"] != value);
        }
        assert!(lost > 10, "{lost}");
    }

    #[test]
    fn time_stamps_are_unique_and_ascending() {
        let mut source = service("lin-tso", 1);
        let stamps =
            [0; 3].map(|_: u8| ask(source.as_mut(), "n0", json!({ "type": "ts" }))["ts"].clone());
        assert_eq!(stamps, [json!(0), json!(1), json!(2)]);
    }

    #[test]
    fn every_mutated_request_gets_an_answer() {
        let examples = [
            r#"{"type":"read","key":1}"#,
            r#"{"type":"write","key":1,"value":[2]}"#,
            r#"{"type":"cas","key":1,"from":[2],"to":3,"create_if_not_exists":true}"#,
            r#"{"type":"ts"}"#,
        ];
        let mut services = all(Seed(1));
        crate::mutator::mutate(&examples, 1_000, |line| {
            let Ok(request) = serde_json::from_slice::<Body>(line) else { return false };
            let sender = format!("n{}", line.len() % 3);
            for service in &mut services {
                assert!(service.answer(&sender, &request)["type"].is_string());
            }
            true
        });
    }
}
