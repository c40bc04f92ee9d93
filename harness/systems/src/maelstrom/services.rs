//! Services that nodes can ask: stores of keys with different consistency, and a source of time
//! stamps.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Value as Json, json};
use tribunal_cluster::{Body, MessageService, json_text};
use tribunal_history::{Random, Seed};

/// Maximum number of states that a client of `seq-kv` may see, including the newest one.
const PAST_STATES_MAX: usize = 32;

/// All services of a run.
pub(super) fn all(seed: Seed) -> Vec<Box<dyn MessageService>> {
    let random = |name: &str| seed.child(name).random();
    vec![
        Box::new(Linearizable::default()),
        Box::new(Sequential {
            store: Store::default(),
            undone: VecDeque::new(),
            newest: 0,
            seen: BTreeMap::new(),
            random: random("seq-kv"),
        }),
        Box::new(LastWriteWins { replicas: Default::default(), random: random("lww-kv") }),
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
    store: Store,
    /// Key of each of the latest changes with its value before, in order.
    undone: VecDeque<(String, Option<Json>)>,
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
        let seen = self.seen.get(sender).copied().unwrap_or_default();
        let age =
            self.random.below((self.newest - seen).min(self.undone.len()) as u64 + 1) as usize;
        let undone = self.undone.range(self.undone.len() - age..).find(|it| it.0 == key);
        let past = undone.map_or(self.store.get(&key), |(_, before)| before.as_ref());
        let (new, answer) = perform(past, request);
        // A write of the value that the key had then can stay in the past too.
        if new.is_none() || new.as_ref() == past {
            self.seen.insert(sender.to_owned(), self.newest - age);
            return body(answer);
        }
        let before = self.store.get(&key).cloned();
        let (new, answer) = perform(before.as_ref(), request);
        self.store.extend(new.map(|value| (key.clone(), value)));
        self.undone.push_back((key, before));
        if self.undone.len() == PAST_STATES_MAX {
            self.undone.pop_front();
        }
        self.newest += 1;
        self.seen.insert(sender.to_owned(), self.newest);
        body(answer)
    }
}

/// `lww-kv`: each request reaches one of two copies. As in Maelstrom, the copies never merge, and a
/// cas creates no key.
struct LastWriteWins {
    replicas: [Linearizable; 2],
    random: Random,
}

impl MessageService for LastWriteWins {
    fn name(&self) -> &'static str {
        "lww-kv"
    }

    fn answer(&mut self, sender: &str, request: &Body) -> Body {
        let mut request = request.clone();
        request.remove("create_if_not_exists");
        self.replicas[self.random.below(2) as usize].answer(sender, &request)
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
    fn only_a_write_of_a_new_value_makes_seq_kv_current() {
        let is_stale = |seed, value: u32| {
            let mut store = service("seq-kv", seed);
            for (node, key, value) in [("n1", "sync", 0), ("n0", "a", 7), ("n1", "sync", value)] {
                ask(store.as_mut(), node, json!({ "type": "write", "key": key, "value": value }));
            }
            ask(store.as_mut(), "n1", json!({ "type": "read", "key": "a" }))["value"] != 7
        };
        assert!((0..50).any(|seed| is_stale(seed, 0)));
        assert!(!(0..50).any(|seed| is_stale(seed, 1)));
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
