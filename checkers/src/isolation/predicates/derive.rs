//! Derives reads and writes of single keys from predicate reads, inserts and deletes.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::{Call, Completion, Function, History, Value, ValueId, Values};

use super::predicate::{FORMS, Predicate};
use super::unsure_deletes::settle_deletes;
use crate::Malformed;
use crate::isolation::decide::{Meter, Obstacle, TRANSACTION_BYTES};
use crate::isolation::transactions::{Ending, Origin, Step, Transactions};
use crate::models::text::{bad_argument, bad_result, no_function};

const STEP_FORMS: &str = concat!(
    r#"steps ["rp" predicate nil], ["insert" key value], ["delete" key nil], ["r" key nil] "#,
    r#"and ["w" key value]"#,
);

/// Memory in bytes for each derived step.
const STEP_BYTES: u64 = 96;

/// Read that did not find a key, or a delete with unknown outcome that may not have found it. Such
/// a delete has two steps, a read and then a write, of which at most one happened.
pub(super) struct Absence {
    /// Position among the derived steps.
    step: usize,
    /// Values that explain it, the likeliest first. Nil is the initial state. Empty if every
    /// version does, so that the read says nothing. A delete's own value means that it found a row.
    pub candidates: Vec<ValueId>,
}

/// Steps on single keys, of which the absences have no value yet.
pub(super) struct Derived<'a> {
    history: &'a History,
    /// Values of the history, and one for each delete.
    values: Values,
    pub calls: Vec<Call>,
    /// Keys in ascending order.
    keys: Vec<ValueId>,
    steps: Vec<Step>,
    pub absences: Vec<Absence>,
}

/// Step as the history has it. Reads have results only if their transaction ended `ok`.
enum Given {
    /// Key and result.
    Read(ValueId, ValueId),
    Write(ValueId, ValueId),
    /// Key, and the value that was deleted if the step reports that.
    Delete(ValueId, Option<ValueId>),
    /// Predicate and rows.
    Select(Predicate, Vec<(ValueId, ValueId)>),
}

/// Write that a read may have seen.
#[derive(Clone, Copy)]
struct Version {
    txn: u32,
    value: ValueId,
    is_delete: bool,
}

impl<'a> Derived<'a> {
    /// O(steps + for each predicate read, the writes to the keys in its range).
    pub(super) fn of(
        history: &'a History,
        calls: Vec<Call>,
        meter: &Meter<'_>,
    ) -> Result<Derived<'a>, Obstacle> {
        meter.reserve(calls.len() as u64 * TRANSACTION_BYTES + history.values().bytes() as u64)?;
        let mut values = history.values().clone();
        let given: Result<Vec<_>, _> = calls.iter().map(|call| steps_of(call, &values)).collect();
        let given = given.map_err(Obstacle::Malformed)?;
        let mut keys: Vec<ValueId> = given.iter().flatten().flat_map(Given::keys).collect();
        keys.sort_unstable();
        keys.dedup();
        keys.sort_by_cached_key(|key| values.get(*key));
        let sorted: Vec<Value> = keys.iter().map(|key| values.get(*key)).collect();
        let numbers: HashMap<ValueId, u32, FixedState> = keys.iter().copied().zip(0..).collect();

        let (mut steps, mut conditions, every_row) = (Vec::new(), Vec::new(), Predicate::default());
        for (txn, (call, given)) in (0..).zip(calls.iter().zip(&given)) {
            let ending = ending_of(call);
            let mut unsure = unsure_deletes(given, ending);
            for given in given {
                if let Given::Delete(key, _) = given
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
                let mut condition = &every_row;
                match *given {
                    Given::Read(key, value) => add(numbers[&key], value, false, found(value)),
                    Given::Write(key, value) => add(numbers[&key], value, true, Origin::Item),
                    Given::Delete(key, old) => {
                        old.into_iter().for_each(|old| add(numbers[&key], old, false, found(old)));
                        if old != Some(ValueId::NIL) && ending != Ending::Fail {
                            // No history has a value with this mark.
                            let mark =
                                Value::pair(Value::text("\0delete"), Value::Int(before as i64));
                            add(numbers[&key], values.intern(&mark), true, Origin::Delete);
                        }
                    }
                    Given::Select(ref predicate, ref rows) => {
                        let range = predicate.keys_among(&sorted);
                        let mut is_listed = vec![false; range.len()];
                        for &(key, value) in rows {
                            let place = (numbers[&key] as usize).checked_sub(range.start);
                            let is_listed = place.and_then(|place| is_listed.get_mut(place));
                            let fits = is_listed.is_some_and(|it| !std::mem::replace(it, true))
                                && predicate.accepts(&values.get(value));
                            add(
                                numbers[&key],
                                value,
                                false,
                                if fits { Origin::Item } else { Origin::StrayRow },
                            );
                        }
                        for (key, _) in range.zip(is_listed).filter(|(_, is_listed)| !is_listed) {
                            add(key as u32, ValueId::NIL, false, Origin::Absence);
                        }
                        condition = predicate;
                    }
                }
                conditions.resize(steps.len(), (condition, matches!(given, Given::Select(..))));
                meter.reserve((steps.len() - before) as u64 * STEP_BYTES)?;
            }
        }
        let mut derived = Derived { history, values, calls, keys, steps, absences: Vec::new() };
        derived.explain_absences(&conditions, meter)?;
        Ok(derived)
    }

    /// Finds the candidates of the absences. `conditions` has the predicate of each step, and
    /// whether the history gave one.
    fn explain_absences(
        &mut self,
        conditions: &[(&Predicate, bool)],
        meter: &Meter<'_>,
    ) -> Result<(), Obstacle> {
        let mut versions: Vec<Vec<Version>> = vec![Vec::new(); self.keys.len()];
        // A delete that its transaction wrote over is no version, but explains its own reads.
        let mut is_deleted = vec![false; self.keys.len()];
        for step in self.steps.iter().filter(|step| step.is_write && step.ending != Ending::Fail) {
            let (of_key, is_delete) =
                (&mut versions[step.key as usize], step.origin == Origin::Delete);
            is_deleted[step.key as usize] |= is_delete;
            of_key.pop_if(|last| last.txn == step.txn);
            of_key.push(Version { txn: step.txn, value: step.value, is_delete });
        }
        // For each key, its last write, and its last step with a known or suggested value.
        let mut last: Vec<[Option<Step>; 2]> = vec![[None; 2]; self.keys.len()];
        for (number, &(predicate, is_given)) in conditions.iter().enumerate() {
            let mut step = self.steps[number];
            let (of_key, last) = (&versions[step.key as usize], &mut last[step.key as usize]);
            let [written, earlier] = last.map(|it| it.filter(|it| it.txn == step.txn));
            if step.origin == Origin::Absence && !is_given && !is_deleted[step.key as usize] {
                self.steps[number].origin = Origin::Item;
            } else if step.origin == Origin::Absence {
                meter.pass(of_key.len() as u64)?;
                let hides =
                    |value, is_delete| is_delete || !predicate.accepts(&self.values.get(value));
                let hiding: Vec<Version> =
                    of_key.iter().filter(|it| hides(it.value, it.is_delete)).copied().collect();
                let candidates = match written {
                    Some(own) if hides(own.value, own.origin == Origin::Delete) => vec![own.value],
                    // Every version explains it.
                    None if hiding.len() == of_key.len() => Vec::new(),
                    _ => self.candidates((step, earlier), of_key, &hiding),
                };
                meter.reserve(size_of_val(&candidates[..]) as u64)?;
                step.value = candidates.first().copied().unwrap_or(ValueId::NIL);
                self.absences.push(Absence { step: number, candidates });
            }
            *last = [if step.is_write { Some(step) } else { written }, Some(step)];
        }
        // The search blames the first choice that fails, and those of deletes are the least sure.
        self.absences.sort_by_key(|absence| self.steps[absence.step].ending);
        Ok(())
    }

    /// Nil and the values of `hiding`, the likeliest first for an absence after the step `own`.
    fn candidates(
        &self,
        (Step { txn, ending, .. }, own): (Step, Option<Step>),
        versions: &[Version],
        hiding: &[Version],
    ) -> Vec<ValueId> {
        let (reader, call) =
            (&self.calls[txn as usize], |it: &Version| &self.calls[it.txn as usize]);
        let others = versions.iter().filter(|version| version.txn != txn);
        let ended = others.filter(|it| call(it).completed < reader.invoked);
        let newest = ended.max_by_key(|it| call(it).completed).map_or(ValueId::NIL, |it| it.value);
        let rank = |value: ValueId, writer: Option<&Call>| match writer {
            _ if own.is_some_and(|own| own.value == value) => 0,
            _ if value == newest => 1,
            // A delete with unknown outcome has no end, so all later writes would be concurrent.
            Some(it) if ending == Ending::Info => 2 + u8::from(it.invoked != reader.invoked),
            Some(it) if it.invoked < reader.completed && reader.invoked < it.completed => 2,
            _ => 3,
        };
        let hiding = hiding.iter().filter(|version| version.txn != txn || ending == Ending::Info);
        let mut ranked = vec![(rank(ValueId::NIL, None), ValueId::NIL)];
        ranked.extend(hiding.map(|it| (rank(it.value, Some(call(it))), it.value)));
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, value)| value).collect()
    }

    /// Whether it is open if a delete found a row.
    pub(super) fn has_unsure_deletes(&self) -> bool {
        self.absences.iter().any(|absence| self.steps[absence.step].ending == Ending::Info)
    }

    /// Plain transactions in which each absence saw the candidate with this number, or is left out.
    pub(super) fn transactions(&self, choices: &[Option<usize>]) -> Transactions<'_> {
        let mut steps: Vec<Option<Step>> = self.steps.iter().copied().map(Some).collect();
        let mut deletes = Vec::new();
        for (absence, choice) in self.absences.iter().zip(choices) {
            let read = self.steps[absence.step];
            let value = choice.and_then(|choice| absence.candidates.get(choice).copied());
            steps[absence.step] = value.map(|value| Step { value, ..read });
            deletes.extend((read.ending == Ending::Info).then_some(absence.step));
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
            Given::Delete(key, _) => _ = keys.entry(key).or_insert(true),
            Given::Write(key, _) => _ = keys.insert(key, false),
            Given::Read(..) | Given::Select(..) => {}
        }
    }
    keys.retain(|_, is_unsure| *is_unsure);
    keys
}

impl Given {
    fn keys(&self) -> Vec<ValueId> {
        match self {
            Given::Read(key, _) | Given::Write(key, _) | Given::Delete(key, _) => vec![*key],
            Given::Select(_, rows) => rows.iter().map(|(key, _)| *key).collect::<Vec<_>>(),
        }
    }
}

const fn ending_of(call: &Call) -> Ending {
    match call.completion {
        Completion::Ok(_) => Ending::Ok,
        Completion::Info => Ending::Info,
        Completion::Fail => Ending::Fail,
    }
}

fn steps_of(call: &Call, values: &Values) -> Result<Vec<Given>, Malformed> {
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
            (Some("delete"), [] | [_]) => Given::Delete(*subject, found),
            (Some("rp"), [] | [_]) => {
                let predicate = Predicate::of(&values.get(*subject));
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
