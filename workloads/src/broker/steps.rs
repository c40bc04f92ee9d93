//! Steps of a broker's transactions: how they are drawn, and what their results say.

use tribunal_history::{BrokerFeature, Nanos, Random, Value};

use super::list;

/// Largest number of sends and polls of a long transaction, and of sends in flight.
const STEPS_MAX: u64 = 6;
/// Longest wait after a step, in milliseconds.
const WAIT_MAX: u64 = 500;

/// Shapes of the transactions of one run.
#[derive(Clone, Debug, Default)]
pub(super) struct Shapes {
    pub(super) features: Vec<BrokerFeature>,
    pub(super) timeout: Nanos,
    /// Whether nearly every client has a slow transaction open at any time, and half of them abort.
    /// A request that arrives late then meets another transaction than its own.
    pub(super) is_heavy: bool,
}

impl Shapes {
    pub(super) fn has(&self, feature: BrokerFeature) -> bool {
        self.features.contains(&feature)
    }

    /// Number of sends of a long transaction or of `send-many`.
    pub(super) fn length(random: &mut Random) -> u64 {
        random.between(2, STEPS_MAX - 1)
    }

    /// Transaction with these steps, and perhaps with waits and an abort.
    pub(super) fn transaction(&self, random: &mut Random, mut steps: Vec<Value>) -> Value {
        if self.has(BrokerFeature::LongTxn) && (self.is_heavy || random.chance(1, 4)) {
            // All waits take at most a third of the time limit.
            let longest = (self.timeout.as_millis() / 3 / steps.len() as u64).clamp(1, WAIT_MAX);
            let wait = Value::Int(random.between(longest.div_ceil(2), longest) as i64);
            let wait = Value::pair(Value::text("wait"), wait);
            steps = steps.into_iter().flat_map(|step| [step, wait.clone()]).collect();
        }
        if self.has(BrokerFeature::Abort) && random.chance(1, if self.is_heavy { 2 } else { 4 }) {
            steps.push(list([Value::text("abort")]));
        }
        list(steps)
    }
}

pub(super) fn send((partition, message): (i64, Value)) -> Value {
    list([Value::text("send"), Value::Int(partition), message])
}

/// Partition and the rest of each send among the steps.
pub(super) fn sends(steps: &Value) -> impl Iterator<Item = (i64, &Value)> {
    steps.as_array().unwrap_or_default().iter().filter_map(|step| match step.as_array()? {
        [_, Value::Int(partition), sent] => Some((*partition, sent)),
        _ => None,
    })
}

/// Rest of the first step with this name.
pub(super) fn find<'a>(steps: &'a Value, name: &str) -> Option<&'a [Value]> {
    let parts = steps.as_array()?.iter().filter_map(|step| step.as_array()?.split_first());
    parts.into_iter().find(|(first, _)| first.as_text() == Some(name)).map(|(_, rest)| rest)
}
