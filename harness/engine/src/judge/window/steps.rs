//! Steps of the transactions of `list-append`, and histories without those on some keys.

use tribunal_history::{Event, History, Record, ValueId, Values};

/// Read of a list, or append to it.
#[derive(Clone, Copy)]
pub(crate) struct Step {
    pub is_append: bool,
    /// `None` for the key of probes, to which nothing is appended.
    pub key: Option<u32>,
    pub value: ValueId,
}

impl Step {
    /// `None` if the workload makes no such step.
    pub(super) fn of(step: ValueId, values: &Values) -> Option<Step> {
        let &[name, key, value, ref version @ ..] = values.list(step)? else { return None };
        let key = key.to_small();
        match values.text(name)? {
            "r" if version.is_empty() => Some(Step { is_append: false, key, value }),
            "append" if key.is_some() => Some(Step { is_append: true, key, value }),
            _ => None,
        }
    }
}

/// Whether this is the step `["commit" time]`, with which a result may end.
pub(super) fn is_commit(step: ValueId, values: &Values) -> bool {
    values.pair(step).is_some_and(|(name, _)| values.text(name) == Some("commit"))
}

/// Steps in the argument or result of a transaction with their keys, without those of probes.
pub(crate) fn steps(txn: ValueId, values: &Values) -> impl Iterator<Item = (u32, Step)> {
    let all = values.list(txn).unwrap_or_default().iter().filter_map(|it| Step::of(*it, values));
    all.filter_map(|step| Some((step.key?, step)))
}

/// Removes the steps on some keys from every transaction. All events keep their positions.
///
/// If the history has all transactions on the other keys, each violation that remains is one of the
/// whole run. O(steps).
pub(crate) fn remove_keys(record: &mut Record, goes: &dyn Fn(u32) -> bool) {
    let test = record.test().clone();
    let mut old = std::mem::take(&mut record.history);
    let mut new = History::new();
    std::mem::swap(new.values_mut(), old.values_mut());
    for (position, event) in (0..).zip(old.events()) {
        let values = new.values_mut();
        let stays = |it: &ValueId| !Step::of(*it, values).and_then(|it| it.key).is_some_and(goes);
        let kept: Option<Vec<ValueId>> = values
            .list(event.value)
            .filter(|all| !all.iter().all(stays))
            .map(|all| all.iter().copied().filter(stays).collect());
        let value = kept.map_or(event.value, |kept| values.intern_list(&kept));
        new.push(Event { value, ..*event }).expect("invariant: the events are those of a history");
        new.add_remark(old.error_text(position), old.answered_by(position));
    }
    if let Some(dropped) = old.dropped() {
        new.set_dropped(dropped.clone());
    }
    record.history = new;
    record.set_test(test);
}
