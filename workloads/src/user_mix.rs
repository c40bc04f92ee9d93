//! Workloads that a system's folder defines: an object, and the share of each of its functions.

use tribunal_checkers::find_checker;
use tribunal_history::{Function, Object, UserMix, Value};

use crate::{
    COUNTER, Generator, GeneratorOptions, LOG, Mix, MixGenerator, QUEUE, SET, UNIQUE_IDS,
    WORKLOADS, Workload,
};

/// Operations of an echo service: unique values, which must come back. The user defines the shares.
const ECHO: Mix = Mix {
    shares: std::borrow::Cow::Borrowed(&[]),
    argument: |_function, arguments| arguments.unique(),
    uses: None,
    last: Function::Send,
    values: None,
};

/// Operations of registers. The user defines the shares.
const REGISTER: Mix = Mix {
    shares: std::borrow::Cow::Borrowed(&[]),
    argument: |function, arguments| match function {
        Function::Write => arguments.unique(),
        Function::Cas => Value::pair(arguments.expected(), arguments.unique()),
        _ => Value::Nil,
    },
    uses: Some(200),
    last: Function::Read,
    values: None,
};

/// Error in the definition of a workload.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MixError {
    /// No mix exists for the object.
    #[error("there is no mix of functions for the object '{0}'")]
    Object(Object),
    /// The object lacks a function.
    #[error("the object '{0}' has no function '{1}'")]
    Function(Object, Function),
    /// No function has a share.
    #[error("no function has a share")]
    Empty,
    /// The model does not exist.
    #[error("there is no model '{0}'")]
    Model(String),
}

fn base_mix(object: Object) -> Option<Mix> {
    Some(match object {
        Object::Register => REGISTER,
        Object::Set => SET,
        Object::Counter => COUNTER,
        Object::Queue => QUEUE,
        Object::Log => LOG,
        Object::Ids => UNIQUE_IDS,
        Object::Echo => ECHO,
        _ => return None,
    })
}

/// Workload with this definition. Its memory is never freed, so that it can be used like a built-in
/// workload.
///
/// # Errors
/// If the definition is invalid.
pub fn user_workload(name: &str, mix: &UserMix) -> Result<&'static Workload, MixError> {
    let object = mix.object;
    // Transactions have one function, so the built-in workload is the only mix of them.
    let mut of_object =
        WORKLOADS.iter().filter(|it| it.object == object && !it.extends_its_object());
    if let Some(built_in) = of_object.find(|it| it.model.is_some())
        && mix.functions.keys().eq(built_in.functions)
    {
        return Ok(Box::leak(Box::new(Workload { name: name.to_owned().leak(), ..*built_in })));
    }
    if base_mix(object).is_none() {
        return Err(MixError::Object(object));
    }
    let missing = mix.functions.keys().find(|function| !object.functions().contains(function));
    if let Some(function) = missing {
        return Err(MixError::Function(object, *function));
    }
    let functions: Vec<Function> =
        mix.functions.iter().filter(|(_, share)| **share > 0).map(|(name, _)| *name).collect();
    if functions.is_empty() {
        return Err(MixError::Empty);
    }
    let model = mix.model.as_deref().map(|name| {
        let checker = find_checker(name).ok_or_else(|| MixError::Model(name.to_owned()))?;
        Ok(checker.name)
    });
    let functions: &'static [Function] = functions.leak();
    Ok(Box::leak(Box::new(Workload {
        name: name.to_owned().leak(),
        about: "defined by the system's folder",
        object,
        functions,
        required: functions,
        generator,
        model: model.transpose()?,
    })))
}

/// Generator for [`GeneratorOptions::mix`].
fn generator(options: &GeneratorOptions) -> Box<dyn Generator> {
    let mix = options.mix.as_ref().expect("invariant: the plan has the workload's definition");
    let base = base_mix(mix.object).expect("invariant: `user_workload` checked the object");
    let shares: Vec<_> = mix.functions.iter().map(|(name, share)| (*name, *share)).collect();
    let uses = base.uses.and((mix.operations > 0).then_some(mix.operations));
    let mix = Mix { shares: shares.into(), uses, values: mix.values, ..base };
    Box::new(MixGenerator::new(mix, options).with_partial_polls())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tribunal_history::{NodeId, Operation, Seed};

    use super::*;

    fn mix(functions: &[(Function, u32)]) -> UserMix {
        UserMix {
            object: Object::Register,
            functions: functions.iter().copied().collect::<BTreeMap<_, _>>(),
            values: Some(3),
            operations: 10,
            model: None,
        }
    }

    #[test]
    fn operations_follow_the_definition() {
        let mix = mix(&[(Function::Read, 3), (Function::Write, 1), (Function::Cas, 0)]);
        let workload = user_workload("few", &mix).unwrap();
        assert_eq!(workload.functions, [Function::Read, Function::Write]);
        let options = GeneratorOptions { mix: Some(mix), ..GeneratorOptions::new(Seed(1), 2) };
        let mut generator = (workload.generator)(&options);
        let mut writes = 0;
        for turn in 0..1_000 {
            let operation = generator.next(turn % 2, NodeId(1)).unwrap();
            match operation.function {
                Function::Read => {}
                Function::Write => {
                    writes += 1;
                    assert!((0..3).any(|value| operation.value == Value::Int(value)));
                }
                other => panic!("{other} has no share"),
            }
        }
        assert!((200..300).contains(&writes), "{writes}");
    }

    #[test]
    fn a_cas_expects_the_value_last_seen_on_its_key() {
        let mix = UserMix { values: None, ..mix(&[(Function::Read, 1), (Function::Cas, 1)]) };
        let options = GeneratorOptions { mix: Some(mix), ..GeneratorOptions::new(Seed(1), 1) };
        let mut generator = generator(&options);
        let mut expected = BTreeMap::new();
        let mut successes = 0;
        for turn in 0..1_000 {
            let operation = generator.next(0, NodeId(1)).unwrap();
            let key = operation.key.to_string();
            let result = match operation.value.as_pair() {
                Some((from, to)) => {
                    let known = expected.get(&key);
                    assert!(known.is_none_or(|known| known == from), "{operation}");
                    successes += i32::from(known.is_some());
                    expected.insert(key, to.clone());
                    operation.value.clone()
                }
                None => {
                    expected.insert(key, Value::Int(-turn));
                    Value::Int(-turn)
                }
            };
            generator.completed(0, &operation, &tribunal_history::Outcome::Ok(result));
        }
        assert!(successes > 400, "{successes}");
    }

    #[test]
    fn removals_from_a_set_name_elements_that_were_added() {
        let shares = mix(&[(Function::Add, 1), (Function::Remove, 1)]);
        let set = UserMix { object: Object::Set, values: None, operations: 200, ..shares };
        let options = GeneratorOptions { mix: Some(set), ..GeneratorOptions::new(Seed(1), 2) };
        let mut generator = generator(&options);
        let (mut elements, mut removed) = (std::collections::BTreeSet::new(), 0);
        for turn in 0..1_000 {
            let Operation { function, key, value } = generator.next(turn % 2, NodeId(1)).unwrap();
            assert!(matches!(value, Value::Int(_)), "{function} {value}");
            match function {
                Function::Add => assert!(elements.insert((key, value))),
                _ => removed += u32::from(elements.remove(&(key, value))),
            }
        }
        assert!(removed > 50, "{removed}");
    }

    #[test]
    fn a_final_poll_continues_until_no_message_is_left() {
        let log = UserMix { object: Object::Log, ..mix(&[(Function::Send, 1)]) };
        let options = GeneratorOptions { mix: Some(log), ..GeneratorOptions::new(Seed(1), 1) };
        let mut generator = generator(&options);
        let all = Operation::new(Function::Poll, 3, Value::Nil);
        let messages = |offsets: &[i64]| {
            let entry = |offset: &i64| Value::pair(Value::Int(*offset), Value::Int(9));
            Value::List(offsets.iter().map(entry).collect())
        };
        let rest = generator.next_part(&all, &messages(&[0, 31])).unwrap();
        assert_eq!(rest.value.to_string(), "[32 1000]");
        assert_eq!(generator.next_part(&rest, &messages(&[])), None);
        assert_eq!(generator.next_part(&rest, &messages(&[0, 31])), None, "it ignores the offset");
        let send = Operation::new(Function::Send, 3, Value::Int(9));
        generator.completed(0, &send, &tribunal_history::Outcome::Ok(Value::Int(2)));
        for lacking in [&[][..], &[3, 4]] {
            assert_eq!(generator.next_part(&all, &messages(lacking)), Some(all.clone()));
        }
        assert_eq!(generator.next_part(&all, &messages(&[2, 31])), Some(rest));
    }

    #[test]
    fn impossible_definitions_are_refused() {
        let error = |mix: &UserMix| user_workload("bad", mix).unwrap_err().to_string();
        let enqueue = mix(&[(Function::Enqueue, 1)]);
        assert_eq!(error(&enqueue), "the object 'register' has no function 'enqueue'");
        assert_eq!(error(&mix(&[])), "no function has a share");
        let lock = UserMix { object: Object::Lock, ..mix(&[(Function::Read, 1)]) };
        assert!(error(&lock).contains("'lock'"));
        let model = UserMix { model: Some("no-such".into()), ..mix(&[(Function::Read, 1)]) };
        assert_eq!(error(&model), "there is no model 'no-such'");
    }
}
