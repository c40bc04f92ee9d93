//! Common part of all clients of Tribunal: the loop, the deadline and the rule for `info`.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

/// Reason why an operation has no result.
#[allow(dead_code, reason = "few clients need every variant")]
pub(crate) enum Error {
    /// It certainly did not happen, and never will. The client stays in use.
    Fail(String),
    /// Anything else, and every error that `?` converts. The client is dropped.
    Info(String),
    /// The server says that it gave up, so it has happened by now or never will.
    GivenUp(String),
    /// Another error, with the results of the first steps of a broker's operation.
    After(Vec<Value>, Box<Error>),
}

impl Error {
    fn answer(&self) -> Value {
        match self {
            Error::Fail(text) => error("fail", text),
            Error::Info(text) => error("info", text),
            Error::GivenUp(text) => json!({ "type": "info", "error": text, "given_up": true }),
            Error::After(results, cause) => {
                let mut answer = cause.answer();
                answer["value"] = json!(results);
                answer
            }
        }
    }
}

impl<E: std::error::Error> From<E> for Error {
    fn from(error: E) -> Error {
        Error::Info(error.to_string())
    }
}

/// Connection to one node. A method that is still running at `by` keeps its thread until it ends,
/// and its result is ignored.
pub(crate) trait Client: Sized + Send + 'static {
    /// Connects, and awaits an answer of the node. `message` has the `options` and the `workload`.
    fn open(endpoint: &str, message: &Value, by: Instant) -> Result<Self, Error>;

    /// Performs an operation once, and returns its result.
    fn invoke(&mut self, f: &str, key: &Value, value: &Value, by: Instant) -> Result<Value, Error>;

    /// Creates tables or queues; only with `setup = true`.
    fn setup(&mut self, _by: Instant) -> Result<(), Error> {
        Err(Error::Fail("the client has no method `setup`".into()))
    }

    /// Returns "leader", "follower" or "candidate", and the term; only with `roles = true`.
    fn role(&mut self, _by: Instant) -> Result<(&'static str, u64), Error> {
        Err(Error::Fail("the client has no method `role`".into()))
    }
}

/// Answers messages until the input ends. Never repeats an operation.
pub(crate) fn serve<C: Client>() -> std::io::Result<()> {
    let (mut client, mut opened) = (None::<C>, Value::Null);
    for line in std::io::stdin().lines() {
        let message: Value = serde_json::from_str(&line?)?;
        let limit = Duration::from_millis(message["timeout_ms"].as_u64().unwrap_or(1));
        let (id, by) = (message["id"].clone(), Instant::now() + limit);
        if message["type"] != "invoke" {
            opened = message.clone();
            client = client.filter(|_| message["type"] == "role");
        }
        let ((done, result), node) = (channel(), opened.clone());
        std::thread::spawn(move || done.send(perform(client, &node, &message, by)));
        let mut answer;
        (client, answer) = match result.recv_timeout(limit) {
            Ok(result) => result,
            Err(RecvTimeoutError::Timeout) => (None, error("info", "timed out")),
            Err(_) => return Err(std::io::Error::other("the client has panicked")),
        };
        answer["id"] = id;
        println!("{answer}");
    }
    Ok(())
}

/// Answers a message, and returns the client if it stays in use.
fn perform<C: Client>(
    client: Option<C>,
    node: &Value,
    message: &Value,
    by: Instant,
) -> (Option<C>, Value) {
    let open = || C::open(node["endpoint"].as_str().unwrap_or_default(), node, by);
    let mut client = match client.map_or_else(open, Ok) {
        Ok(client) => client,
        Err(cause) => return (None, json!({ "type": "fail", "error": cause.answer()["error"] })),
    };
    let f = message["f"].as_str().unwrap_or_default();
    let answer = match message["type"].as_str() {
        Some("invoke") => client
            .invoke(f, &message["key"], &message["value"], by)
            .map(|value| json!({ "type": "ok", "value": value })),
        Some("role") => {
            client.role(by).map(|(role, term)| json!({ "type": "ok", "role": role, "term": term }))
        }
        Some("setup") => client.setup(by).map(|()| json!({ "type": "ok" })),
        _ => Ok(json!({ "type": "ok" })),
    };
    let answer = answer.unwrap_or_else(|cause| cause.answer());
    ((answer["type"] != "info").then_some(client), answer)
}

fn error(kind: &str, text: &str) -> Value {
    json!({ "type": kind, "error": text })
}
