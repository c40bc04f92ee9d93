//! Gives each run on existing nodes its own keys, because these nodes keep the values of earlier
//! runs. The history has the keys of the workload.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use tribunal_cluster::BoxFuture;
use tribunal_history::{Function, NodeId, Operation, Outcome, ProcessId, Value};

use crate::foreign::{Caller, Callers, ClientSetUp};

/// Number of keys for each tenth of a second. The sums stay below 2^53, which all JSON readers keep
/// exactly.
const KEYS_PER_TICK: i64 = 100_000;

/// Clients that add a number to every key.
#[derive(Debug)]
pub(super) struct NewKeys {
    inner: Arc<dyn Callers>,
    offset: i64,
}

impl NewKeys {
    /// Takes the number from the wall clock, so that a later run has higher keys.
    #[expect(clippy::disallowed_methods, reason = "the number is in no history or result")]
    pub(super) fn of(inner: Arc<dyn Callers>) -> NewKeys {
        let ticks =
            SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() / 100;
        NewKeys { inner, offset: (ticks as i64).saturating_mul(KEYS_PER_TICK) }
    }
}

impl Callers for NewKeys {
    fn has_setup(&self) -> bool {
        self.inner.has_setup()
    }

    fn prepare(&self, set_up: ClientSetUp) -> BoxFuture<'static, Result<(), String>> {
        self.inner.prepare(set_up)
    }

    fn caller(&self, process: ProcessId, node: NodeId, endpoint: SocketAddr) -> Box<dyn Caller> {
        let inner = self.inner.caller(process, node, endpoint);
        Box::new(NewKeysCaller { inner, offset: self.offset })
    }

    fn replaced(&self) -> Vec<tokio::time::Instant> {
        self.inner.replaced()
    }

    fn close(&self) -> BoxFuture<'_, Vec<String>> {
        self.inner.close()
    }
}

struct NewKeysCaller {
    inner: Box<dyn Caller>,
    offset: i64,
}

impl Caller for NewKeysCaller {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let (function, offset) = (operation.function, self.offset);
            let value = shifted_steps(function, &operation.value, offset);
            let sent = Operation { function, key: shifted(&operation.key, offset), value };
            match self.inner.invoke(&sent).await {
                Outcome::Ok(result) => Outcome::Ok(shifted_steps(function, &result, -offset)),
                other => other,
            }
        })
    }
}

fn shifted(key: &Value, offset: i64) -> Value {
    match key {
        Value::Int(number) => Value::Int(number.wrapping_add(offset)),
        other => other.clone(),
    }
}

/// Argument or result of a function, with other keys in the steps of a transaction.
fn shifted_steps(function: Function, value: &Value, offset: i64) -> Value {
    let step = |step: &Value| match step {
        Value::List(parts) if parts.len() == 3 => {
            Value::List([parts[0].clone(), shifted(&parts[1], offset), parts[2].clone()].into())
        }
        other => other.clone(),
    };
    match value {
        Value::List(steps) if function == Function::Txn => {
            Value::List(steps.iter().map(step).collect())
        }
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_keys_of_transactions_change_in_a_value() {
        let step = Value::List([Value::text("w"), Value::Int(1), Value::Int(2)].into());
        let steps = Value::List([step].into());
        let sent = shifted_steps(Function::Txn, &steps, 100);
        assert_eq!(sent.to_string(), r#"[["w" 101 2]]"#);
        assert_eq!(shifted_steps(Function::Txn, &sent, -100), steps);
        assert_eq!(shifted_steps(Function::Write, &steps, 100), steps);
    }
}
