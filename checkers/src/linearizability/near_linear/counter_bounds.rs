//! Judges counters by bounds: did each read return a value that the additions allow?
//!
//! A value is too low if it is below the sum of all increments that ended before the read began and
//! all decrements that began before the read ended. Values that are too high are found in the same
//! way, with the signs exchanged. These bounds are necessary for a legal order, not sufficient.
//!
//! With arbitrary additions the problem is hard, because a read that overlaps many of them needs a
//! subset with a given sum. So if the bounds hold, the search decides.

use crate::Interval;
use crate::linearizability::algorithm::Attempt;
use crate::models::counter::{Counter, CounterInput, CounterOutput};

/// Largest number of additions that a counterexample shows one by one; if there are more, it
/// combines them into one.
const SHOWN_MAX: usize = 5;

type Operation = Interval<Counter>;

/// Checks the bounds of every read. Takes O(n log n) time.
///
/// Jepsen's counter checker uses the same bounds. This one also returns a counterexample.
pub(crate) fn attempt(_: &Counter, operations: &[Operation]) -> Attempt<Counter> {
    for sign in [1, -1] {
        if let Some((reader, bound)) = first_below(operations, sign)
            && let Some(conflict) = conflict_outside_bounds(operations, reader, bound)
        {
            return Attempt::Impossible(conflict);
        }
    }
    Attempt::Undecided
}

/// Lower bound of a read: `increments` + `decrements`. With `sign` -1 all numbers are negated,
/// which turns the upper bound into a lower one.
#[derive(Clone, Copy)]
struct Bound {
    /// 1 to find values that are too low, -1 to find values that are too high.
    sign: i64,
    /// Sum of the increments that ended before the read began.
    increments: i128,
    /// Sum of the decrements that began before the read ended; not positive.
    decrements: i128,
}

/// Of the completed reads whose value, times `sign`, is too low, the one that ended first, with its
/// bounds.
fn first_below(operations: &[Operation], sign: i64) -> Option<(usize, Bound)> {
    let delta = |operation: &Operation| match operation.input {
        CounterInput::Add(more) => i128::from(more) * i128::from(sign),
        CounterInput::Read | CounterInput::Reach(_) => 0,
    };
    // An increment takes effect by its end at the latest, a decrement at its beginning at the
    // earliest.
    let mut ups: Vec<(u64, i128)> = Vec::new();
    let mut downs: Vec<(u64, i128)> = Vec::new();
    let mut reads: Vec<(u64, usize, i128)> = Vec::new();
    for (position, operation) in operations.iter().enumerate() {
        match delta(operation) {
            0 => {}
            up @ 1.. if !operation.is_pending() => ups.push((operation.end, up)),
            1.. => {}
            down => downs.push((operation.begin, down)),
        }
        if let (CounterInput::Read, Some(CounterOutput::Value(seen))) =
            (&operation.input, &operation.output)
        {
            reads.push((operation.end, position, i128::from(*seen) * i128::from(sign)));
        }
    }
    let (ups, downs) = (Sums::of(ups), Sums::of(downs));
    reads.sort_unstable();
    reads.into_iter().find_map(|(end, position, seen)| {
        let increments = ups.before(operations[position].begin);
        let decrements = downs.before(end);
        (seen < increments + decrements)
            .then_some((position, Bound { sign, increments, decrements }))
    })
}

/// Prefix sums of additions by moment.
struct Sums {
    moments: Vec<u64>,
    sums: Vec<i128>,
}

impl Sums {
    fn of(mut deltas: Vec<(u64, i128)>) -> Sums {
        deltas.sort_unstable();
        let mut sum = 0;
        let sums: Vec<_> = deltas
            .iter()
            .map(|(_, delta)| {
                sum += delta;
                sum
            })
            .collect();
        Sums { moments: deltas.into_iter().map(|(moment, _)| moment).collect(), sums }
    }

    fn before(&self, moment: u64) -> i128 {
        match self.moments.partition_point(|at| *at < moment) {
            0 => 0,
            count => self.sums[count - 1],
        }
    }
}

/// Conflict of a read outside its bounds: the increments before it as one addition, the possible
/// decrements as another, and the read. `None` if a sum does not fit in 64 bits.
fn conflict_outside_bounds(
    operations: &[Operation],
    reader: usize,
    bound: Bound,
) -> Option<Vec<Operation>> {
    let Bound { sign, increments, decrements } = bound;
    let read = &operations[reader];
    let adds = |up: bool| {
        operations.iter().filter(move |operation| match operation.input {
            CounterInput::Add(more) => more != 0 && (more.signum() == sign) == up,
            CounterInput::Read | CounterInput::Reach(_) => false,
        })
    };
    let ups: Vec<&Operation> = adds(true).filter(|add| add.end < read.begin).collect();
    let downs: Vec<&Operation> = adds(false).filter(|add| add.begin < read.end).collect();
    let many = downs.len() > 1;
    let mut conflict = vec![reduced_to_bound(read, sign)?];
    conflict.extend(sum_of(&ups, increments * i128::from(sign))?);
    conflict.extend(sum_of(&downs, decrements * i128::from(sign))?.map(|mut sum| {
        if many || sum.end > read.end {
            sum.weaken();
        }
        sum
    }));
    conflict.sort_by_key(|operation| operation.begin);
    Some(conflict)
}

/// Combines several additions into one, from their first beginning to their last end. It keeps the
/// call of the addition that began last. `Some(None)` if there are no additions; `None` if the sum
/// does not fit in 64 bits.
fn sum_of(adds: &[&Operation], sum: i128) -> Option<Option<Operation>> {
    let Some(last) = adds.iter().max_by_key(|add| add.begin) else { return Some(None) };
    let mut one = (*last).clone();
    one.input = CounterInput::Add(i64::try_from(sum).ok()?);
    one.begin = adds.iter().map(|add| add.begin).min()?;
    one.end = adds.iter().map(|add| add.end).max()?;
    Some(Some(one))
}

/// The read, reduced to one bound: the counter was at most the value read if `sign` is 1, at least
/// that value otherwise.
fn reduced_to_bound(read: &Operation, sign: i64) -> Option<Operation> {
    let Some(CounterOutput::Value(seen)) = read.output else { return None };
    let output = if sign > 0 { CounterOutput::AtMost(seen) } else { CounterOutput::AtLeast(seen) };
    Some(Interval { output: Some(output), ..read.clone() })
}

/// Conflict of a read whose value is too low, if all additions are equal.
///
/// The conflict contains this read, and just enough of the additions that ended before it began. It
/// may also contain an earlier read r; then the additions began after r ended. The algorithm
/// chooses r, or no r, such that the fewest additions are needed. Takes O(n log n) time.
///
/// *Such a conflict exists.* Let t be the beginning of the read at which the sweep of
/// `unit_counter` stopped. If the sweep has applied no addition that ends after t, its count is the
/// number of additions that ended before t, and no r is needed. Otherwise let r be the last read at
/// whose end it applied such an addition. Every open addition that ends before t was applied then
/// too, and the count was the value of r. Since then the sweep has applied only additions that end
/// before t, and they began after r had ended. ∎
pub(super) fn too_low(operations: &[Operation], reader: usize, sign: i64) -> Attempt<Counter> {
    match fewest_additions(operations, reader, sign) {
        Some(conflict) => Attempt::Impossible(conflict),
        None => Attempt::Undecided,
    }
}

fn fewest_additions(operations: &[Operation], reader: usize, sign: i64) -> Option<Vec<Operation>> {
    let read = &operations[reader];
    let wide = |value: i64| i128::from(value) * i128::from(sign);
    let Some(CounterOutput::Value(seen)) = read.output else { return None };
    let mut adds: Vec<&Operation> = operations
        .iter()
        .filter(|add| matches!(add.input, CounterInput::Add(more) if more != 0))
        .filter(|add| add.precedes(read))
        .collect();
    adds.sort_by_key(|add| add.begin);
    let step = adds.first().map_or(1, |add| match add.input {
        CounterInput::Add(more) => wide(more),
        CounterInput::Read | CounterInput::Reach(_) => 1,
    });
    let mut best: Option<(i128, Option<&Operation>)> = None;
    let starts = operations.iter().filter(|earlier| earlier.precedes(read)).map(Some);
    for start in starts.chain([None]) {
        let (from, after) = match start.map(|start| (start, &start.output)) {
            Some((start, Some(CounterOutput::Value(value)))) => (wide(*value), start.end),
            Some(_) => continue,
            None => (0, 0),
        };
        let first = match start {
            Some(_) => adds.partition_point(|add| add.begin <= after),
            None => 0,
        };
        // Smallest number of additions that raises the counter above the value read.
        let needed = if from > wide(seen) { 0 } else { (wide(seen) - from) / step + 1 };
        let enough = needed <= (adds.len() - first) as i128;
        if enough && best.is_none_or(|(fewest, _)| needed < fewest) {
            best = Some((needed, start));
        }
    }
    let (needed, start) = best?;
    let needed = usize::try_from(needed).ok()?;
    // Use the additions that began last, because they are nearest to the read.
    let adds = &adds[adds.len() - needed..];
    let mut conflict = vec![reduced_to_bound(read, sign)?];
    if let Some(start) = start {
        let Some(CounterOutput::Value(value)) = start.output else { return None };
        conflict.push(Interval { input: CounterInput::Reach(value), ..start.clone() });
    }
    if adds.len() > SHOWN_MAX {
        let sum = step * needed as i128 * i128::from(sign);
        conflict.extend(sum_of(adds, sum)?);
    } else {
        conflict.extend(adds.iter().map(|add| (*add).clone()));
    }
    conflict.sort_by_key(|operation| operation.begin);
    Some(conflict)
}

/// Conflict of a read whose value is higher than the additions that began before its end allow, if
/// all additions are equal.
///
/// If few additions are possible after an earlier read, the conflict contains that read and these
/// additions. Otherwise it contains all additions combined into one. Takes O(n) time.
pub(super) fn too_high(operations: &[Operation], reader: usize, sign: i64) -> Attempt<Counter> {
    let all_additions = || {
        let (reader, bound) = first_below(operations, -sign)?;
        conflict_outside_bounds(operations, reader, bound)
    };
    match conflict_with_previous_read(operations, reader, sign).or_else(all_additions) {
        Some(conflict) => Attempt::Impossible(conflict),
        None => Attempt::Undecided,
    }
}

/// Conflict of a read and the last read that ended before it began, if few additions are possible
/// between the two and their sum is too low.
fn conflict_with_previous_read(
    operations: &[Operation],
    reader: usize,
    sign: i64,
) -> Option<Vec<Operation>> {
    let read = &operations[reader];
    let value = |operation: &Operation| match operation.output {
        Some(CounterOutput::Value(value)) => Some(i128::from(value)),
        _ => None,
    };
    let start = operations
        .iter()
        .filter(|earlier| earlier.precedes(read) && value(earlier).is_some())
        .max_by_key(|earlier| earlier.begin)?;
    let mut between = operations.iter().filter(|add| {
        let CounterInput::Add(more) = add.input else { return false };
        more != 0 && !add.precedes(start) && add.begin < read.end
    });
    let adds: Vec<&Operation> = between.by_ref().take(SHOWN_MAX + 1).collect();
    let sum: i128 = adds
        .iter()
        .map(|add| match add.input {
            CounterInput::Add(more) => i128::from(more),
            CounterInput::Read | CounterInput::Reach(_) => 0,
        })
        .sum();
    let most = value(start)? + sum;
    if adds.len() > SHOWN_MAX || value(read)? * i128::from(sign) <= most * i128::from(sign) {
        return None;
    }
    let Some(CounterOutput::Value(reached)) = start.output else { return None };
    let mut conflict = vec![reduced_to_bound(read, -sign)?];
    conflict.push(Interval { input: CounterInput::Reach(reached), ..start.clone() });
    // An addition that ends after the read gets an unknown end, because its end proves nothing
    // about the read.
    conflict.extend(adds.into_iter().map(|add| {
        let mut add = add.clone();
        if add.end > read.end {
            add.weaken();
        }
        add
    }));
    conflict.sort_by_key(|operation| operation.begin);
    Some(conflict)
}
