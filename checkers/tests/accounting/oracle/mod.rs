//! Brute-force oracles of the accounting checkers. They look for an explanation of the history
//! among all subsets of adds, moments of effect, assignments of deliveries and orders.

mod elements;
mod endings;
mod forks;
mod sums;
mod transactions;

pub(crate) use elements::{ids, queue, set, set_full};
pub(crate) use endings::{converged_set, pn_counter};
pub(crate) use forks::long_fork;
pub(crate) use sums::{bank, counter, unknown_bank};
pub(crate) use transactions::all_or_nothing;

use tribunal_history::{Call, Completion, History, Value, Verdict};

/// Result of an oracle: verdict, anomaly class, and counts by the names that the checker uses.
pub(crate) type OracleResult = (Verdict, &'static str, Vec<(&'static str, u64)>);

/// Call with the name of its function, and its argument and result as plain values.
pub(crate) struct Op {
    pub(crate) call: Call,
    pub(crate) name: String,
    pub(crate) argument: Value,
    /// Result of the call; `None` unless the call ended `ok`.
    pub(crate) result: Option<Value>,
}

impl Op {
    fn failed(&self) -> bool {
        self.call.completion == Completion::Fail
    }
    fn crashed(&self) -> bool {
        self.call.completion == Completion::Info
    }
    fn is(&self, name: &str) -> bool {
        self.name == name
    }
    fn items(&self) -> Vec<Value> {
        match &self.result {
            Some(Value::List(items)) => items.to_vec(),
            _ => Vec::new(),
        }
    }
}

pub(crate) fn ops(history: &History) -> Vec<Op> {
    let op = |call: Call| Op {
        call,
        name: history.function_name(call.function).to_owned(),
        argument: history.value(call.argument),
        result: call.result().map(|id| history.value(id)),
    };
    history.calls().into_iter().map(op).collect()
}

/// All subsets of `items`.
fn subsets<T: Clone>(items: &[T]) -> impl Iterator<Item = Vec<T>> {
    (0..1_u32 << items.len()).map(|choice| {
        let chosen = items.iter().enumerate().filter(|(place, _)| choice >> place & 1 == 1);
        chosen.map(|(_, item)| item.clone()).collect()
    })
}

fn done(op: &Op) -> bool {
    op.result.is_some()
}

fn count(is: bool) -> u64 {
    u64::from(is)
}

fn number(value: &Value) -> i64 {
    match value {
        Value::Int(number) => *number,
        _ => 0,
    }
}
