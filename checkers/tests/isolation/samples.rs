//! Small random histories: runs of the store, of which half have reads that were changed.

use tribunal_history::{Random, Seed};

use crate::isolation::store::{Mode, Shape, Step, Txn, run};

/// History with this number, of up to `most` transactions.
pub(crate) fn sample(has_lists: bool, number: u64, most: u64) -> Vec<Txn> {
    let mut random = Seed(most).child_at("history", number).random();
    let shape = Shape {
        mode: Mode::ALL[number as usize % Mode::ALL.len()],
        has_lists,
        transactions: random.between(most / 2, most) as usize,
        clients: random.between(2, 5),
        keys: random.between(1, 3),
    };
    let mut txns = run(shape, &mut random);
    for _ in 0..random.below(4).saturating_sub(1) {
        change_a_read(&mut txns, has_lists, &mut random);
    }
    txns
}

/// Gives a read a result that no store of [`Mode`] would: one without regard to its own
/// transaction, to commits or to the order of other lists.
fn change_a_read(txns: &mut [Txn], has_lists: bool, random: &mut Random) {
    let all: Vec<Step> = txns.iter().flat_map(|txn| txn.steps.clone()).collect();
    let steps = txns.iter_mut().flat_map(|txn| &mut txn.steps);
    let mut reads: Vec<_> = steps.filter(|step| matches!(step, Step::Read(..))).collect();
    random.shuffle(&mut reads);
    let Some(Step::Read(key, result)) = reads.pop() else { return };
    // The longest result for the key, followed by the other values that were written to it.
    let (mut values, mut written) = (Vec::new(), Vec::new());
    for step in all {
        match step {
            Step::Read(of, list) if of == *key && list.len() > values.len() => values = list,
            Step::Write(to, value) if to == *key => written.push(value),
            _ => {}
        }
    }
    written.retain(|value| !values.contains(value));
    if random.chance(1, 4) {
        random.shuffle(&mut written);
    }
    values.extend(written);
    if random.chance(1, 8) {
        random.shuffle(&mut values);
    }
    values.truncate(random.between(0, values.len() as u64) as usize);
    *result = values.split_off(if has_lists { 0 } else { values.len().saturating_sub(1) });
}
