//! Steps of transactions, such as `[:r 1 nil]`, as far as a reader must recognize them.

use crate::{ValueId, Values};

/// Returns true if the value is a list of at least one step of a transaction: a read, a write, an
/// append, a delete, or the commit time. O(steps).
pub fn are_steps(id: ValueId, values: &Values) -> bool {
    let is_step = |step: &ValueId| {
        let name = name(*step, values);
        matches!(name, Some("r" | "read" | "w" | "write" | "append" | "commit"))
            || matches!(name, Some("rp" | "insert" | "overwrite" | "delete"))
    };
    values.list(id).is_some_and(|steps| !steps.is_empty() && steps.iter().all(is_step))
}

/// Returns the argument of the transaction that has this result, which may be `[key steps]`: the
/// same steps without the values read. `None` if the value is not that of a transaction.
pub(super) fn asked(result: ValueId, values: &mut Values) -> Option<ValueId> {
    if let Some((key, steps)) = values.pair(result).filter(|(_, it)| are_steps(*it, values)) {
        let steps = asked(steps, values)?;
        return Some(values.intern_list(&[key, steps]));
    }
    let steps = values.list(result)?.to_vec();
    if !steps.is_empty() && !are_steps(result, values) {
        return None;
    }
    let mut asked = Vec::with_capacity(steps.len());
    for step in steps {
        match (name(step, values), values.list(step)?) {
            (Some("commit"), _) => {}
            (Some("r" | "read" | "rp"), &[name, key, ..]) => {
                asked.push(values.intern_list(&[name, key, ValueId::NIL]));
            }
            // A result may add the version that the write made.
            (_, &[name, key, value, _]) => asked.push(values.intern_list(&[name, key, value])),
            _ => asked.push(step),
        }
    }
    Some(values.intern_list(&asked))
}

fn name(step: ValueId, values: &Values) -> Option<&str> {
    values.text(*values.list(step)?.first()?)
}
