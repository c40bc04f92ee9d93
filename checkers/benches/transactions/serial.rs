//! Histories of a database that executes each transaction at one moment while its client waits.

use tribunal_history::{Function, History, Nanos, Operation, Outcome, ProcessId, Random, Value};

const CLIENTS: usize = 20;
/// Number of keys in use at a time.
const KEYS: usize = 12;
/// Writes after which a new key replaces a key.
const WRITES_PER_KEY: i64 = 32;

/// Step of a transaction.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// Read of a key, with its values: all elements of a list, or at most one of a register.
    Read(usize, Vec<i64>),
    Write(usize, i64),
}

/// Progress of a client.
#[derive(Clone)]
enum Client {
    Idle,
    Waiting(Vec<Step>),
    Executed(Vec<Step>),
}

/// Generates `count` transactions of 1 to 4 steps, half of them reads. Passes each event to `take`:
/// its client, whether it is the completion, and the steps.
pub(crate) fn generate(
    (count, has_lists): (u64, bool),
    random: &mut Random,
    mut take: impl FnMut(usize, bool, &[Step]),
) {
    // Each key in use, and the number of writes that were drawn for it.
    let mut used: Vec<(usize, i64)> = (0..KEYS).map(|key| (key, 0)).collect();
    let mut contents: Vec<Vec<i64>> = vec![Vec::new(); KEYS];
    let (mut clients, mut begun, mut ended) = (vec![Client::Idle; CLIENTS], 0, 0);
    while ended < count {
        let client = random.below(CLIENTS as u64) as usize;
        clients[client] = match std::mem::replace(&mut clients[client], Client::Idle) {
            Client::Idle if begun == count => Client::Idle,
            Client::Idle => {
                let mut steps = Vec::new();
                for _ in 0..random.between(1, 4) {
                    let (key, writes) = &mut used[random.below(KEYS as u64) as usize];
                    if random.chance(1, 2) {
                        steps.push(Step::Read(*key, Vec::new()));
                        continue;
                    }
                    *writes += 1;
                    steps.push(Step::Write(*key, *writes));
                    if *writes == WRITES_PER_KEY {
                        (*key, *writes) = (contents.len(), 0);
                        contents.push(Vec::new());
                    }
                }
                begun += 1;
                take(client, false, &steps);
                Client::Waiting(steps)
            }
            Client::Waiting(mut steps) => {
                for step in &mut steps {
                    match step {
                        Step::Read(key, seen) => seen.clone_from(&contents[*key]),
                        Step::Write(key, value) if has_lists => contents[*key].push(*value),
                        Step::Write(key, value) => contents[*key] = vec![*value],
                    }
                }
                Client::Executed(steps)
            }
            Client::Executed(steps) => {
                ended += 1;
                take(client, true, &steps);
                Client::Idle
            }
        };
    }
}

/// Adds an event of [`generate`] to a history.
pub(crate) fn record(
    history: &mut History,
    has_lists: bool,
    (client, is_completion, steps): (usize, bool, &[Step]),
) {
    let step = |step: &Step| {
        let (name, key, value) = match step {
            Step::Write(key, value) => {
                (if has_lists { "append" } else { "w" }, key, (*value).into())
            }
            Step::Read(key, seen) if has_lists && is_completion => {
                ("r", key, Value::List(seen.iter().copied().map(Value::Int).collect()))
            }
            Step::Read(key, seen) => ("r", key, seen.last().map_or(Value::Nil, |it| (*it).into())),
        };
        Value::List([Value::text(name), Value::Int(*key as i64), value].into())
    };
    let value = Value::List(steps.iter().map(step).collect());
    let (time, process) = (Nanos::from_micros(history.len() as u64), ProcessId(client as u32));
    let added = match is_completion {
        true => history.complete(time, process, &Outcome::Ok(value)),
        false => {
            history.invoke(time, process, None, &Operation::new(Function::Txn, Value::Nil, value))
        }
    };
    added.expect("each client has one transaction at a time");
}
