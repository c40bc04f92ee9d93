//! Replays for counters.

use tribunal_history::{Call, Completion, Function, Values};

use super::{Refuted, is_done, may_precede, number, require};

/// Evidence that each read of a counter lies between two sums of adds.
#[derive(Default)]
pub(crate) struct Bounds {
    /// All acknowledged adds, in order of completion.
    pub acknowledged: Vec<u32>,
    /// All reads that ended `ok`, in order of completion.
    pub reads: Vec<BoundedRead>,
}

/// A read, and the adds that count for it.
pub(crate) struct BoundedRead {
    pub read: u32,
    /// Number of adds from the start of [`Bounds::acknowledged`] that the read must include.
    pub certain: u32,
}

impl Bounds {
    /// O(calls).
    pub(crate) fn replay(&self, calls: &[Call], values: &Values) -> Result<(), Refuted> {
        let adds = in_order(calls, self.acknowledged.iter().copied(), Function::Add)?;
        let reads = in_order(calls, self.reads.iter().map(|it| it.read), Function::Read)?;
        // Sums of the positive and of the negative amounts in each prefix of `adds`.
        let mut certain = Vec::with_capacity(adds.len() + 1);
        certain.push((0, 0));
        for add in &adds {
            certain.push(plus(certain[certain.len() - 1], number(add.argument, values)?));
        }
        let (mut possible, mut begun) = ((0, 0), calls.iter().peekable());
        for (read, evidence) in reads.into_iter().zip(&self.reads) {
            while let Some(call) = begun.next_if(|call| call.invoked < read.completed) {
                if call.function == Function::Add && may_precede(call, read) {
                    possible = plus(possible, number(call.argument, values)?);
                }
            }
            let count = (evidence.certain as usize).min(adds.len());
            let is_whole = adds.get(count).is_none_or(|next| next.completed > read.invoked);
            require(is_whole, "a read leaves out an acknowledged add")?;
            let (raised, lowered) = certain[count];
            let seen = number(read.result().unwrap_or(read.argument), values)?;
            let bounds = raised + possible.1..=lowered + possible.0;
            require(bounds.contains(&seen), "a read is out of bounds")?;
        }
        Ok(())
    }
}

fn plus((positive, negative): (i128, i128), amount: i128) -> (i128, i128) {
    (positive + amount.max(0), negative + amount.min(0))
}

/// The calls at `positions`, which must be all `ok` calls of `function`, in order of completion.
fn in_order(
    calls: &[Call],
    positions: impl Iterator<Item = u32>,
    function: Function,
) -> Result<Vec<&Call>, Refuted> {
    let found = positions.filter_map(|position| calls.get(position as usize));
    let found: Vec<&Call> = found.filter(|call| is_done(call, function)).collect();
    let is_all = found.len() == calls.iter().filter(|call| is_done(call, function)).count();
    let is_sorted = found.is_sorted_by(|one, next| one.completed < next.completed);
    require(is_all && is_sorted, "a call is left out")?;
    Ok(found)
}

/// Sum of all acknowledged adds, from which each final read is replayed.
pub(crate) struct FinalSum<'a> {
    calls: &'a [Call],
    values: &'a Values,
    acknowledged: i128,
    /// Invocation of the last acknowledged add.
    last_begin: u32,
}

impl<'a> FinalSum<'a> {
    /// O(calls).
    pub(crate) fn new(calls: &'a [Call], values: &'a Values) -> Result<FinalSum<'a>, Refuted> {
        let mut sum = FinalSum { calls, values, acknowledged: 0, last_begin: 0 };
        for add in calls.iter().filter(|call| is_done(call, Function::Add)) {
            sum.acknowledged += number(add.argument, values)?;
            sum.last_begin = add.invoked;
        }
        Ok(sum)
    }

    /// Checks that `read` returned this sum and that of the adds of unknown outcome in `applied`,
    /// which must be ascending. O(applied).
    pub(crate) fn replay(&self, read: &Call, applied: &[u32]) -> Result<(), Refuted> {
        require(self.last_begin < read.completed, "a final read came before an add")?;
        require(applied.is_sorted_by(|one, next| one < next), "an add counts twice")?;
        let mut sum = self.acknowledged;
        for position in applied {
            let add = self.calls.get(*position as usize).filter(|add| {
                let is_open = add.function == Function::Add && add.completion == Completion::Info;
                is_open && may_precede(add, read)
            });
            sum += number(add.ok_or(Refuted("an add cannot count"))?.argument, self.values)?;
        }
        let seen = read.result().ok_or(Refuted("a final read did not end ok"))?;
        require(number(seen, self.values)? == sum, "a final read is not the sum of its adds")
    }
}
