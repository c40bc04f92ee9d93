//! Derives reads and writes of single keys from predicate reads, inserts and deletes.

use std::collections::{BTreeMap, HashMap, HashSet};

use foldhash::fast::FixedState;
use tribunal_history::{Call, Completion, History, Value, ValueId, Values};

use super::absences::{Absence, Rows};
use super::given::{Given, NO_PREDICATE, read_steps};
use super::unsure_deletes::settle_deletes;
use crate::isolation::decide::{Meter, Obstacle, TRANSACTION_BYTES};
use crate::isolation::transactions::{Ending, Origin, Step, Transactions};

/// Memory in bytes for each derived step.
const STEP_BYTES: u64 = 96;

/// For each absence, the value that it saw; `None` leaves the read out. Nil is the initial state.
/// A delete's own value means that it found a row.
pub(super) type Choices = Vec<Option<ValueId>>;

/// Steps on single keys, of which the absences have no value yet.
pub(super) struct Derived<'a> {
    history: &'a History,
    /// Values of the history, and one for each delete.
    values: Values,
    pub calls: Vec<Call>,
    /// Keys in ascending order.
    pub keys: Vec<ValueId>,
    pub steps: Vec<Step>,
    pub rows: Rows,
    pub absences: Vec<Absence>,
}

impl<'a> Derived<'a> {
    /// O(derived steps + for each distinct predicate, the writes to the keys in its range).
    pub(super) fn of(
        history: &'a History,
        calls: Vec<Call>,
        meter: &Meter<'_>,
    ) -> Result<Derived<'a>, Obstacle> {
        meter.reserve(calls.len() as u64 * TRANSACTION_BYTES + history.values().bytes() as u64)?;
        let mut values = history.values().clone();
        // No history has a value with this mark.
        let mark = values.intern_text("\0delete");
        let (given, predicates) = read_steps(&calls, &values).map_err(Obstacle::Malformed)?;
        let keys = keys_of(&given, &values);
        let sorted: Vec<Value> = keys.iter().map(|key| values.get(*key)).collect();
        let ranges: Vec<_> = predicates.iter().map(|it| it.keys_among(&sorted)).collect();
        let numbers: HashMap<ValueId, u32, FixedState> = keys.iter().copied().zip(0..).collect();

        let (mut steps, mut conditions) = (Vec::new(), Vec::new());
        for (txn, (call, given)) in (0..).zip(calls.iter().zip(&given)) {
            let ending = ending_of(call);
            let mut unsure = unsure_deletes(given, ending);
            for given in given {
                if let Given::Delete { key, .. } = given
                    && let Some(is_first) = unsure.get_mut(key)
                {
                    if !std::mem::take(is_first) {
                        continue;
                    }
                    let (key, value, origin) = (numbers[key], ValueId::NIL, Origin::Absence);
                    steps.push(Step { txn, key, value, is_write: false, ending, origin });
                    meter.reserve(STEP_BYTES)?;
                }
                let before = steps.len();
                let mut add = |key: u32, value, is_write: bool, origin| {
                    if is_write || ending == Ending::Ok {
                        steps.push(Step { txn, key, value, is_write, ending, origin });
                    }
                };
                let found =
                    |value: ValueId| if value.is_nil() { Origin::Absence } else { Origin::Item };
                let mut condition = NO_PREDICATE;
                match *given {
                    Given::Read(key, value) => add(numbers[&key], value, false, found(value)),
                    Given::Write(key, value) => add(numbers[&key], value, true, Origin::Item),
                    Given::Delete { key, old, .. } => {
                        old.into_iter().for_each(|old| add(numbers[&key], old, false, found(old)));
                        if old != Some(ValueId::NIL) && ending != Ending::Fail {
                            let mark = [mark, values.intern_int(before as i64)];
                            add(numbers[&key], values.intern_list(&mark), true, Origin::Delete);
                        }
                    }
                    Given::Select(predicate, ref rows) => {
                        let range = ranges[predicate as usize].clone();
                        let mut is_listed = vec![false; range.len()];
                        for &(key, value) in rows {
                            let place = (numbers[&key] as usize).checked_sub(range.start);
                            let is_listed = place.and_then(|place| is_listed.get_mut(place));
                            let fits = is_listed.is_some_and(|it| !std::mem::replace(it, true))
                                && predicates[predicate as usize].accepts(&values.get(value));
                            let origin = if fits { Origin::Item } else { Origin::StrayRow };
                            add(numbers[&key], value, false, origin);
                        }
                        for (key, _) in range.zip(is_listed).filter(|(_, is_listed)| !is_listed) {
                            add(key as u32, ValueId::NIL, false, Origin::Absence);
                        }
                        condition = predicate;
                    }
                }
                conditions.resize(steps.len(), condition);
                meter.reserve((steps.len() - before) as u64 * STEP_BYTES)?;
            }
        }
        let rows = Rows::of(&steps, keys.len(), predicates, &values);
        let absences = rows.absences(&mut steps, &conditions, &values, meter)?;
        Ok(Derived { history, values, calls, keys, steps, rows, absences })
    }

    /// Step of the absence with this number.
    pub(super) fn step_of(&self, absence: usize) -> Step {
        self.steps[self.absences[absence].step as usize]
    }

    /// Choices for the absences that have only one candidate.
    pub(super) fn certain(&self) -> Choices {
        self.absences.iter().map(|absence| absence.certain).collect()
    }

    /// Plain transactions with these [`Choices`]. Absences after the last choice are left out.
    pub(super) fn transactions(&self, choices: &[Option<ValueId>]) -> Transactions<'_> {
        let (mut steps, mut deletes) = (Vec::with_capacity(self.steps.len()), Vec::new());
        for &step in &self.steps {
            if step.origin == Origin::Absence && step.ending == Ending::Info {
                deletes.push(steps.len());
            }
            steps.push((step.origin != Origin::Absence).then_some(step));
        }
        for (absence, choice) in self.absences.iter().zip(choices) {
            let at = absence.step as usize;
            steps[at] = choice.map(|value| Step { value, ..self.steps[at] });
        }
        settle_deletes(&mut steps, &deletes);
        let steps: Vec<_> = steps.into_iter().flatten().collect();
        let values = (self.history, &self.values);
        Transactions::of_steps(values, self.calls.clone(), self.keys.clone(), steps)
    }
}

/// Keys that a transaction with unknown outcome deletes and does not write otherwise, each with
/// `true`. Only for these does it matter whether the first delete found a row.
fn unsure_deletes(steps: &[Given], ending: Ending) -> BTreeMap<ValueId, bool> {
    let mut keys = BTreeMap::new();
    for step in steps.iter().filter(|_| ending == Ending::Info) {
        match *step {
            Given::Delete { key, is_blind: false, .. } => _ = keys.entry(key).or_insert(true),
            Given::Write(key, _) | Given::Delete { key, .. } => _ = keys.insert(key, false),
            Given::Read(..) | Given::Select(..) => {}
        }
    }
    keys.retain(|_, is_unsure| *is_unsure);
    keys
}

/// Keys of all steps and rows, in ascending order.
fn keys_of(given: &[Vec<Given>], values: &Values) -> Vec<ValueId> {
    let (mut keys, mut known) = (Vec::new(), HashSet::<_, FixedState>::default());
    let mut add = |key: ValueId| keys.extend(known.insert(key).then_some(key));
    for step in given.iter().flatten() {
        match step {
            Given::Read(key, _) | Given::Write(key, _) | Given::Delete { key, .. } => add(*key),
            Given::Select(_, rows) => rows.iter().for_each(|(key, _)| add(*key)),
        }
    }
    keys.sort_by_cached_key(|key| values.get(*key));
    keys
}

const fn ending_of(call: &Call) -> Ending {
    match call.completion {
        Completion::Ok(_) => Ending::Ok,
        Completion::Info => Ending::Info,
        Completion::Fail => Ending::Fail,
    }
}
