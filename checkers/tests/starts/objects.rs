//! Simple implementations of the objects, with random requests.

use tribunal_history::{Function, Random, Value};

use crate::starts::plain::{Object, items, list};

const fn object(
    model: &'static str,
    step: crate::starts::plain::Step,
    ask: crate::starts::plain::Ask,
) -> Object {
    Object { model, step, ask, keys: 1 }
}

pub(crate) const REGISTER: Object = object("register", cell, |random, number| {
    let value = |random: &mut Random| match random.below(4) {
        0 => Value::Nil,
        1 => Value::Int(number),
        other => Value::Int(other as i64 - 2),
    };
    match random.below(5) {
        0 | 1 => (Function::Read, Value::Nil),
        2 | 3 => (Function::Write, value(random)),
        _ => (Function::Cas, Value::pair(value(random), value(random))),
    }
});

pub(crate) const MAP: Object = object("kv", cell, |random, number| {
    let text = |random: &mut Random| Value::text(["a", "b", "ab"][random.below(3) as usize]);
    match random.below(8) {
        0..3 => (Function::Get, Value::Nil),
        3..5 => (Function::Append, Value::text(format!("{number}"))),
        5 => (Function::Put, text(random)),
        6 => (Function::Delete, Value::Nil),
        _ => (Function::Append, text(random)),
    }
});

fn cell(state: &Value, function: Function, argument: &Value) -> (Value, Value) {
    match function {
        Function::Read | Function::Get => (state.clone(), state.clone()),
        Function::Write | Function::Put => (argument.clone(), argument.clone()),
        Function::Delete => (Value::Nil, Value::Nil),
        Function::Append => match (state, argument) {
            (Value::Text(text), Value::Text(tail)) => {
                (Value::text(format!("{text}{tail}")), argument.clone())
            }
            _ => (argument.clone(), argument.clone()),
        },
        _ => {
            let (expected, new) = argument.as_pair().unwrap();
            let next = if state == expected { new } else { state };
            (next.clone(), Value::pair(state.clone(), new.clone()))
        }
    }
}

pub(crate) const LIST: Object = object(
    "append-list",
    |state, function, argument| match function {
        Function::Read => (state.clone(), state.clone()),
        _ => {
            let mut elements = items(state);
            elements.push(argument.clone());
            (list(elements), argument.clone())
        }
    },
    |random, number| match random.below(2) {
        0 => (Function::Read, Value::Nil),
        _ => (Function::Append, Value::Int(number)),
    },
);

pub(crate) const SET: Object = object(
    "set-linearizable",
    |state, function, argument| {
        let mut elements = items(state);
        let there = elements.contains(argument);
        match function {
            Function::Read => return (state.clone(), state.clone()),
            Function::Contains => return (state.clone(), Value::text(there.to_string())),
            Function::Add if !there => elements.push(argument.clone()),
            Function::Remove => elements.retain(|element| element != argument),
            _ => {}
        }
        elements.sort();
        (list(elements), argument.clone())
    },
    |random, number| {
        let element = if random.chance(1, 2) { random.between(1, 3) as i64 } else { number };
        match random.below(7) {
            0 | 1 => (Function::Read, Value::Nil),
            2..4 => (Function::Add, Value::Int(element)),
            4 => (Function::Remove, Value::Int(element)),
            _ => (Function::Contains, Value::Int(element)),
        }
    },
);

pub(crate) const fn number(state: &Value) -> i64 {
    match state {
        Value::Int(number) => *number,
        _ => 0,
    }
}

pub(crate) const COUNTER: Object = object(
    "counter-linearizable",
    |state, function, argument| match function {
        Function::Read => (state.clone(), Value::Int(number(state))),
        _ => (Value::Int(number(state) + number(argument)), argument.clone()),
    },
    |random, _| match random.below(2) {
        0 => (Function::Read, Value::Nil),
        _ => (Function::Add, Value::Int(random.below(4) as i64 - 1)),
    },
);

pub(crate) const FETCH_ADD: Object = object(
    "fetch-add",
    |state, function, argument| match function {
        Function::Read => (state.clone(), Value::Int(number(state))),
        _ => (Value::Int(number(state) + number(argument)), Value::Int(number(state))),
    },
    |random, _| match random.below(3) {
        0 => (Function::Read, Value::Nil),
        _ => (Function::FetchAdd, Value::Int(random.between(1, 2) as i64)),
    },
);

pub(crate) const QUEUE: Object = object(
    "fifo-queue",
    |state, function, argument| {
        let mut elements = items(state);
        match function {
            Function::Enqueue => elements.push(argument.clone()),
            _ if elements.is_empty() => return (state.clone(), Value::Nil),
            _ => {
                let first = elements.remove(0);
                return (list(elements), first);
            }
        }
        (list(elements), argument.clone())
    },
    |random, number| match random.below(2) {
        0 => (Function::Dequeue, Value::Nil),
        _ => (Function::Enqueue, Value::Int(number)),
    },
);

pub(crate) const STACK: Object = object(
    "stack",
    |state, function, argument| {
        let mut elements = items(state);
        match function {
            Function::Push => elements.push(argument.clone()),
            _ => {
                let last = elements.pop().unwrap_or_default();
                return (list(elements), last);
            }
        }
        (list(elements), argument.clone())
    },
    |random, number| match random.below(2) {
        0 => (Function::Pop, Value::Nil),
        _ => (Function::Push, Value::Int(number)),
    },
);

pub(crate) const VERSIONED: Object = object(
    "versioned",
    |state, function, argument| {
        let revision = state.as_pair().map_or(0, |(_, revision)| number(revision));
        let next = |new: &Value| {
            let next = Value::pair(new.clone(), Value::Int(revision + 1));
            (next.clone(), next)
        };
        match function {
            Function::Read => (state.clone(), state.clone()),
            Function::Write => next(argument),
            _ => match argument.as_pair().unwrap() {
                (Value::Int(at), new) if *at == revision => next(new),
                _ => (state.clone(), Value::Int(revision)),
            },
        }
    },
    |random, value| match random.below(5) {
        0 | 1 => (Function::Read, Value::Nil),
        2 | 3 => (Function::Write, Value::Int(value)),
        _ => (Function::Cas, Value::pair(Value::Int(random.below(5) as i64), Value::Int(value))),
    },
);

pub(crate) const LOG: Object = object(
    "log-linearizable",
    |state, function, argument| {
        let mut messages = items(state);
        let numbered = |(at, one): (i64, &Value)| Value::pair(Value::Int(at), one.clone());
        if function == Function::Poll {
            let all = (0..).zip(&messages).map(numbered).collect();
            return (state.clone(), list(all));
        }
        messages.push(argument.clone());
        let offset = messages.len() as i64 - 1;
        (list(messages), Value::Int(offset))
    },
    |random, number| match random.below(2) {
        0 => (Function::Poll, Value::Nil),
        _ => (Function::Send, Value::Int(number)),
    },
);

/// Two registers, whose state is the pair of their values.
pub(crate) const TRANSACTIONS: Object = object(
    "multi-register",
    |state, _, argument| {
        let mut held = match state.as_pair() {
            Some((one, other)) => [one.clone(), other.clone()],
            None => [state.clone(), state.clone()],
        };
        let mut answer = Vec::new();
        for step in items(argument) {
            let mut step = items(&step);
            let place = number(&step[1]) as usize;
            if step[0] == Value::text("w") {
                held[place] = step[2].clone();
            } else {
                step[2] = held[place].clone();
            }
            answer.push(list(step));
        }
        let [one, other] = held;
        (Value::pair(one, other), list(answer))
    },
    |random, number| {
        let steps = (0..random.between(1, 2)).map(|_| {
            let key = Value::Int(random.below(2) as i64);
            match random.below(2) {
                0 => list(vec![Value::text("r"), key, Value::Nil]),
                _ => list(vec![Value::text("w"), key, Value::Int(number)]),
            }
        });
        (Function::Txn, list(steps.collect()))
    },
);
