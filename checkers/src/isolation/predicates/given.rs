//! Steps with predicates as the history has them.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::{Call, Function, Value, ValueId, Values};

use super::predicate::{FORMS, Predicate, is_other_number};
use crate::Malformed;
use crate::models::text::{bad_argument, bad_result, no_function};

const STEP_FORMS: &str = concat!(
    r#"steps ["rp" predicate nil], ["insert" key value], ["delete" key nil], ["r" key nil] "#,
    r#"and ["w" key value]"#,
);

const INTEGERS: &str =
    r#"64-bit integers where the predicates "keys" and "mod" compute with numbers"#;

/// Number of the predicate of a step that has none. It accepts every row.
pub(super) const NO_PREDICATE: u32 = 0;

/// Step as the history has it. Reads have results only if their transaction ended `ok`.
pub(super) enum Given {
    /// Key and result.
    Read(ValueId, ValueId),
    Write(ValueId, ValueId),
    Delete {
        key: ValueId,
        /// Value that was deleted, if the step reports that.
        old: Option<ValueId>,
        /// Whether it never reports that value, and so writes even without a row.
        is_blind: bool,
    },
    /// Number of the predicate, and rows.
    Select(u32, Vec<(ValueId, ValueId)>),
}

/// Predicates of a history, each once.
struct Predicates {
    all: Vec<Predicate>,
    numbers: HashMap<ValueId, u32, FixedState>,
}

impl Predicates {
    fn new() -> Predicates {
        Predicates { all: vec![Predicate::default()], numbers: HashMap::default() }
    }

    /// `None` if the value is no predicate.
    fn number(&mut self, predicate: ValueId, values: &Values) -> Option<u32> {
        if let Some(number) = self.numbers.get(&predicate) {
            return Some(*number);
        }
        let number = self.all.len() as u32;
        self.all.push(Predicate::of(&values.get(predicate))?);
        self.numbers.insert(predicate, number);
        Some(number)
    }
}

/// Steps of each call, and the predicates whose numbers they have.
pub(super) fn read_steps(
    calls: &[Call],
    values: &Values,
) -> Result<(Vec<Vec<Given>>, Vec<Predicate>), Malformed> {
    let mut predicates = Predicates::new();
    let given = calls.iter().map(|call| steps_of(call, values, &mut predicates));
    let mut given = given.collect::<Result<Vec<_>, _>>()?;
    require_integers((calls, &given), &predicates.all, values)?;
    // Some clients report the deleted value although their invocations have no place for it.
    let reports = |it: &Given| matches!(it, Given::Delete { old: Some(_), is_blind: true, .. });
    if given.iter().flatten().any(reports) {
        for step in given.iter_mut().flatten() {
            if let Given::Delete { is_blind, .. } = step {
                *is_blind = false;
            }
        }
    }
    Ok((given, predicates.all))
}

fn steps_of(
    call: &Call,
    values: &Values,
    predicates: &mut Predicates,
) -> Result<Vec<Given>, Malformed> {
    if !matches!(call.function, Function::Txn | Function::Read | Function::Write) {
        return Err(no_function(call, values, "rw-register"));
    }
    let result = call.result().unwrap_or(call.argument);
    let bad_steps = || bad_argument(call, values, STEP_FORMS);
    let bad_result =
        || bad_result(call, values, "its steps, with values and lists of rows [key value]", result);
    let asked = values.list(call.argument).ok_or_else(bad_steps)?;
    let answered =
        values.list(result).filter(|it| it.len() == asked.len()).ok_or_else(bad_result)?;
    let step = |(asked, answered): (&ValueId, &ValueId)| {
        let Some(question @ [name, subject, rest @ ..]) = values.list(*asked) else {
            return Err(bad_steps());
        };
        let answer = values.list(*answered).and_then(|it| it.strip_prefix(&question[..2]));
        let found = match (answer, call.result()) {
            (Some([] | [_]), None) | (Some([]), _) => None,
            (Some([found]), _) => Some(*found),
            _ => return Err(bad_result()),
        };
        Ok(match (values.text(*name), rest) {
            (Some("r" | "read"), [] | [_]) => Given::Read(*subject, found.unwrap_or(ValueId::NIL)),
            (Some("w" | "write" | "insert" | "overwrite"), [value]) if !value.is_nil() => {
                // Equal steps need not have equal ids.
                let is_repeated = answer == Some(rest);
                is_repeated.then_some(Given::Write(*subject, *value)).ok_or_else(bad_result)?
            }
            (Some("delete"), [] | [_]) => {
                Given::Delete { key: *subject, old: found, is_blind: rest.is_empty() }
            }
            (Some("rp"), [] | [_]) => {
                let predicate = predicates.number(*subject, values);
                let predicate = predicate.ok_or_else(|| bad_argument(call, values, FORMS))?;
                let rows =
                    found.filter(|it| !it.is_nil()).map_or(Some(&[][..]), |it| values.list(it));
                let row = |row: &ValueId| values.pair(*row).filter(|(_, value)| !value.is_nil());
                let rows = rows.and_then(|rows| rows.iter().map(row).collect::<Option<Vec<_>>>());
                Given::Select(predicate, rows.ok_or_else(bad_result)?)
            }
            _ => return Err(bad_steps()),
        })
    };
    asked.iter().zip(answered).map(step).collect()
}

/// Refuses a predicate that would compute with a number that the history holds as text.
fn require_integers(
    (calls, given): (&[Call], &[Vec<Given>]),
    predicates: &[Predicate],
    values: &Values,
) -> Result<(), Malformed> {
    let has_keys = predicates.iter().any(Predicate::computes_with_keys);
    let has_values = predicates.iter().any(Predicate::computes_with_values);
    // Among keys that are all text, a bound such as "2024/01" is text too.
    let has_integer_keys = given.iter().flatten().any(|step| match *step {
        Given::Write(key, _) => matches!(values.get(key), Value::Int(_)),
        _ => false,
    });
    let is_other = |id: ValueId| values.text(id).is_some_and(is_other_number);
    let is_refused = |step: &Given| match *step {
        Given::Write(key, value) => has_keys && is_other(key) || has_values && is_other(value),
        Given::Select(number, _) => {
            has_integer_keys && predicates[number as usize].misplaces_integers()
        }
        _ => false,
    };
    match given.iter().position(|steps| steps.iter().any(is_refused)) {
        Some(txn) => Err(bad_argument(&calls[txn], values, INTEGERS)),
        None => Ok(()),
    }
}
