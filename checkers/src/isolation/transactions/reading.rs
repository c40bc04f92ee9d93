//! Reads the steps of transactions from the values of a history. Threads read shares of the
//! transactions, each with its own numbers for the keys, and then agree on common ones.

use std::collections::HashMap;
use std::ops::Range;

use foldhash::fast::FixedState;
use tribunal_history::{Call, Completion, Function, History, Value, ValueId, Values};

use super::packed::Packed;
use super::{Datatype, Ending, Origin, Step, Transactions};
use crate::Malformed;
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::shares::{Column, both, in_parallel, ranges};
use crate::micro_operation::{Access, Micro};
use crate::models::text::{bad_argument, bad_result, no_function, number};

/// Limit of the integers that are listed as keys.
const LISTED_KEYS_MAX: u32 = 1 << 20;

/// Keys in the order of their first steps.
struct Keys {
    all: Vec<ValueId>,
    /// Number of steps on each key.
    counts: Vec<u32>,
    numbers: HashMap<ValueId, u32, FixedState>,
    /// Numbers of most keys that are small integers, by these integers; otherwise [`NONE`].
    listed: Vec<u32>,
}

/// Reader of one share of the transactions.
struct Share<'a> {
    values: &'a Values,
    datatype: Datatype,
    /// Usual names of a read and of a write.
    names: [Option<ValueId>; 2],
    /// Number of the share's first step.
    first: u32,
    steps: &'a mut [Packed],
    filled: usize,
    keys: Keys,
    /// See [`Transactions::reported`].
    reported: Vec<(u32, i64)>,
}

impl<'a> Transactions<'a> {
    /// Reads the steps of these calls of `history`. O(steps).
    ///
    /// # Errors
    /// If a call is no transaction on this datatype, or its result has other steps than it asked
    /// for.
    pub(in crate::isolation) fn read(
        history: &'a History,
        calls: Vec<Call>,
        datatype: Datatype,
        initial: ValueId,
    ) -> Result<Transactions<'a>, Malformed> {
        let (values, mut starts, mut count) =
            (history.values(), Vec::with_capacity(calls.len() + 1), 0);
        for call in &calls {
            starts.push(count as u32);
            count += values.list(call.argument).map_or(0, <[_]>::len);
        }
        starts.push(count as u32);
        let (mut steps, mut by_key) = (Vec::new(), Column::default());
        both(count, &mut || steps = vec![Packed::of(Step::BLANK); count], &mut || {
            by_key = Column::filled(count, 0)
        });
        let write = if datatype == Datatype::List { "append" } else { "w" };
        let names = ["r", write].map(|name| values.find(&Value::text(name)));
        let mut rest = &mut steps[..];
        let share = |txns: Range<usize>| {
            let first = starts[txns.start];
            let steps =
                rest.split_off_mut(..(starts[txns.end] - first) as usize).unwrap_or_default();
            let (keys, reported) = (Keys::new(), Vec::new());
            (Share { values, datatype, names, first, steps, filled: 0, keys, reported }, txns)
        };
        let shares: Vec<_> = ranges(calls.len(), count).into_iter().map(share).collect();
        let shares = in_parallel(shares, &|(mut share, txns): (Share<'_>, Range<usize>)| {
            for txn in txns {
                share.add(txn as u32, &calls[txn])?;
            }
            Ok(share)
        });
        let mut shares = shares.into_iter().collect::<Result<Vec<_>, _>>()?;
        let reported: Vec<_> =
            shares.iter_mut().flat_map(|it| std::mem::take(&mut it.reported)).collect();
        let (keys, by_key) = join(shares, by_key);
        let has_predicates = false;
        Ok(Transactions {
            history,
            values,
            datatype,
            initial,
            calls,
            steps,
            starts,
            keys,
            by_key,
            by_process: Default::default(),
            reported,
            has_predicates,
        })
    }
}

/// Gives the steps of all shares common numbers for their keys. Returns the keys, and the steps of
/// each, which it stores in `by_key`.
fn join(shares: Vec<Share<'_>>, by_key: Column) -> (Vec<ValueId>, Groups) {
    let (mut keys, mut numbered) = (Keys::new(), Vec::new());
    for share in shares {
        // For each key of the share, its common number and its steps in earlier shares.
        let mut places = Vec::with_capacity(share.keys.all.len());
        for (key, count) in share.keys.all.iter().zip(&share.keys.counts) {
            let number = keys.number(*key);
            places.push((number, keys.counts[number as usize]));
            keys.counts[number as usize] += count;
        }
        numbered.push((share.first, share.steps, places));
    }
    let mut starts = vec![0];
    keys.counts.iter().for_each(|count| starts.push(starts[starts.len() - 1] + count));
    in_parallel(numbered, &|(first, steps, mut places)| {
        places.iter_mut().for_each(|(key, place)| *place += starts[*key as usize]);
        for (number, step) in steps.iter_mut().enumerate() {
            let (key, place) = &mut places[step.step().key as usize];
            by_key.set(*place, first + number as u32);
            step.set_key(*key);
            *place += 1;
        }
    });
    (keys.all, Groups::of_starts(starts, by_key.into_numbers()))
}

impl Step {
    const BLANK: Step = Step {
        txn: 0,
        key: 0,
        value: ValueId::NIL,
        is_write: false,
        ending: Ending::Ok,
        origin: Origin::Item,
    };
}

impl Keys {
    fn new() -> Keys {
        let numbers = HashMap::with_hasher(FixedState::with_seed(0x6b65_7973));
        Keys { all: Vec::new(), counts: Vec::new(), numbers, listed: Vec::new() }
    }

    #[inline(always)]
    fn number(&mut self, key: ValueId) -> u32 {
        match self.listed.get(key.to_small().unwrap_or(NONE) as usize) {
            Some(&number) if number != NONE => number,
            _ => self.number_of_unlisted(key),
        }
    }

    fn number_of_unlisted(&mut self, key: ValueId) -> u32 {
        // Most keys are known, and `get` is faster than `entry`.
        if let Some(number) = self.numbers.get(&key) {
            return *number;
        }
        let number = self.all.len() as u32;
        self.all.push(key);
        self.counts.push(0);
        // The list stays short while there are few keys, because small histories are checked often.
        match key.to_small().filter(|it| *it < LISTED_KEYS_MAX.min(number.saturating_mul(1_024))) {
            Some(place) => {
                self.listed.resize(self.listed.len().max(place as usize + 1), NONE);
                self.listed[place as usize] = number;
            }
            None => drop(self.numbers.insert(key, number)),
        }
        number
    }
}

impl Share<'_> {
    #[inline(always)]
    fn add(&mut self, txn: u32, call: &Call) -> Result<(), Malformed> {
        let (values, datatype, [read, write]) = (self.values, self.datatype, self.names);
        if !matches!(call.function, Function::Txn | Function::Read | Function::Write) {
            return Err(no_function(call, values, datatype.name()));
        }
        let bad_argument = || bad_argument(call, values, datatype.form());
        let asked = values.list(call.argument).ok_or_else(bad_argument)?;
        let (ending, result) = match call.completion {
            Completion::Ok(result) => (Ending::Ok, result),
            Completion::Info => (Ending::Info, call.argument),
            Completion::Fail => (Ending::Fail, call.argument),
        };
        let wanted = "its steps, with the values that its reads returned";
        let bad_result = || bad_result(call, values, wanted, result);
        let (answered, commit_time) = match values.list(result).ok_or_else(bad_result)? {
            all if all.len() == asked.len() => (all, None),
            [steps @ .., last] if steps.len() == asked.len() => {
                (steps, Some(commit_time(*last, values).ok_or_else(bad_result)?))
            }
            _ => return Err(bad_result()),
        };
        for (place, &answered) in answered.iter().enumerate() {
            let asked = asked[place];
            // Most steps need only a few comparisons, without a branch for reads and writes.
            if let (Some(&[name, key, argument]), Some(&[name_again, key_again, value]), None) =
                (values.list(asked), values.list(answered), commit_time)
            {
                let is_write = (Some(name) == write) & (value == argument) & !value.is_nil();
                let is_read = (Some(name) == read) & (datatype == Datatype::Register);
                if (is_write | is_read) & (name == name_again) & (key == key_again) {
                    self.push(key, Step { txn, value, is_write, ending, ..Step::BLANK });
                    continue;
                }
            }
            let question = values.list(asked).and_then(|parts| Micro::of_parts(parts, values));
            let question = question.filter(|it| datatype.accepts(*it)).ok_or_else(bad_argument)?;
            let (micro, version) = match asked == answered {
                true => (question, None),
                false => answer(answered, question, values).ok_or_else(bad_result)?,
            };
            let (value, is_write) = (micro.value, micro.writes());
            let is_list = || value.is_nil() || values.list(value).is_some();
            if datatype == Datatype::List && ending == Ending::Ok && !is_write && !is_list() {
                return Err(bad_result());
            }
            if let Some(version) = version.or(commit_time).filter(|_| is_write) {
                self.reported.push((self.first + self.filled as u32, version));
            }
            self.push(micro.key, Step { txn, value, is_write, ending, ..Step::BLANK });
        }
        Ok(())
    }

    #[inline(always)]
    fn push(&mut self, key: ValueId, step: Step) {
        let key = self.keys.number(key);
        self.keys.counts[key as usize] += 1;
        self.steps[self.filled] = Packed::of(Step { key, ..step });
        self.filled += 1;
    }
}

impl Datatype {
    const fn form(self) -> &'static str {
        match self {
            Datatype::List => "steps [\"r\" key nil] and [\"append\" key element]",
            Datatype::Register => "steps [\"r\" key nil] and [\"w\" key value]",
        }
    }

    fn accepts(self, micro: Micro) -> bool {
        match (micro.access, self) {
            (Access::Read, _) => true,
            (Access::Append, Datatype::List) | (Access::Write, Datatype::Register) => {
                !micro.value.is_nil()
            }
            (Access::Append, Datatype::Register) | (Access::Write, Datatype::List) => false,
        }
    }
}

/// Step of a result that repeats `question`, and the version if it is `["w" key value version]`.
fn answer(step: ValueId, question: Micro, values: &Values) -> Option<(Micro, Option<i64>)> {
    let (parts, version) = match values.list(step)? {
        [parts @ .., version] if parts.len() == 3 && question.writes() => {
            (parts, Some(number(*version, values)?))
        }
        parts => (parts, None),
    };
    Micro::of_parts(parts, values).filter(|it| it.answers(question)).map(|it| (it, version))
}

/// Time in the step `["commit" time]`; `None` for any other value.
fn commit_time(step: ValueId, values: &Values) -> Option<i64> {
    let (name, time) = values.pair(step)?;
    number(time, values).filter(|_| values.text(name) == Some("commit"))
}
