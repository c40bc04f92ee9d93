//! Masks secrets in everything that nodes and clients tell the driver.
//!
//! Text from other programs reaches a run in two ways: as a stream, through a
//! [`tribunal_cluster::LogCapture`], or as an event or error, through [`Masking`]. So no client and
//! no cluster can forget a case.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tribunal_cluster::{DriverEvent, NodeContext, Secrets, SpecFn};
use tribunal_history::{Injection, Outcome, Value};

/// Minimum number of digits of a secret that is also masked where a client returns it as a number.
/// A shorter one may be a correct count or offset.
const DIGITS_MIN: usize = 8;

/// Mask of one run. It knows the secrets of every node that has started, which include those of
/// the clients.
#[derive(Clone, Default)]
pub(super) struct Masking(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    values: Vec<String>,
    secrets: Secrets,
    /// Replacement of each text or number that contains a secret. Equal results stay equal and
    /// different ones different, so the checkers find the same.
    aliases: BTreeMap<Value, Value>,
}

impl Masking {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `spec`, with the effect that this mask learns the secrets of each specification.
    pub(super) fn learning_from(&self, spec: Box<SpecFn>) -> Box<SpecFn> {
        let masking = self.clone();
        Box::new(move |context: &NodeContext| {
            let spec = spec(context);
            masking.learn(&spec.secrets);
            spec
        })
    }

    fn learn(&self, secrets: &[String]) {
        let mut state = self.state();
        let new: Vec<_> = secrets.iter().filter(|it| !state.values.contains(it)).cloned().collect();
        if !new.is_empty() {
            state.values.extend(new);
            state.secrets = Secrets::new(&state.values);
        }
    }

    /// Notes an argument of an operation. Its parts are the workload's own, so a result that
    /// repeats them stays unchanged, even if a secret happens to be equal.
    pub(super) fn sent(&self, argument: &Value) {
        let mut state = self.state();
        if !state.secrets.is_empty() {
            state.exempt(argument);
        }
    }

    pub(super) fn text(&self, text: &str) -> String {
        self.state().secrets.mask(text)
    }

    pub(super) fn result(&self, result: Value) -> Value {
        let mut state = self.state();
        if state.secrets.is_empty() { result } else { state.result(&result) }
    }

    pub(super) fn event(&self, event: &mut DriverEvent) {
        let mut state = self.state();
        if state.secrets.is_empty() {
            return;
        }
        let text = match event {
            DriverEvent::Completed { outcome: Outcome::Ok(result), .. } => {
                *result = state.result(result);
                return;
            }
            DriverEvent::Fault { injection, .. } | DriverEvent::Healed { injection, .. } => {
                let (Injection::Installed(text)
                | Injection::Skipped(text)
                | Injection::Indeterminate(text)) = injection;
                text
            }
            DriverEvent::Node { detail: text, .. } | DriverEvent::ClientsReady(Err(text)) => text,
            // Only Tribunal's own nodes send notes, and they have no secrets.
            DriverEvent::Note { .. }
            | DriverEvent::Completed { .. }
            | DriverEvent::ClientsReady(Ok(()))
            | DriverEvent::Late(_)
            | DriverEvent::Roles(_)
            | DriverEvent::NotesDropped { .. }
            | DriverEvent::Woke
            | DriverEvent::Interrupted
            | DriverEvent::Enough => return,
        };
        *text = state.secrets.mask(text);
    }
}

impl State {
    /// Masked text of a text or number; `None` if the value needs no alias.
    fn masked(&self, value: &Value) -> Option<String> {
        match value {
            // These two stand for the truth values of JSON.
            Value::Text(text) if matches!(&**text, "true" | "false") => None,
            // A text that had the mask already gets an alias too, so that it equals no other alias.
            Value::Text(text) => {
                Some(self.secrets.mask(text)).filter(|it| it.contains(Secrets::MASK))
            }
            Value::Int(number) => {
                let digits = number.to_string();
                (digits.len() >= DIGITS_MIN && self.values.contains(&digits))
                    .then(|| Secrets::MASK.to_owned())
            }
            Value::Nil | Value::List(_) => None,
        }
    }

    fn exempt(&mut self, argument: &Value) {
        if let Value::List(parts) = argument {
            parts.iter().for_each(|part| self.exempt(part));
        } else if self.masked(argument).is_some() {
            self.aliases.insert(argument.clone(), argument.clone());
        }
    }

    fn result(&mut self, result: &Value) -> Value {
        if let Value::List(parts) = result {
            return Value::List(parts.iter().map(|part| self.result(part)).collect());
        }
        let Some(masked) = self.masked(result) else { return result.clone() };
        let number = self.aliases.len() + 1;
        let alias = || Value::text(format!("{masked} #{number}"));
        self.aliases.entry(result.clone()).or_insert_with(alias).clone()
    }
}
