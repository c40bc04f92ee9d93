//! Definition of each model, applied literally to histories of a few operations.
//!
//! The code enumerates orders, causal pasts and visibilities, and shares nothing with the checkers.
//! Values may repeat.

use std::collections::BTreeSet;

use tribunal_history::{Completion, Function, History, Value};

/// Operation as a read, a write, or both.
#[derive(Clone, Debug)]
pub(crate) struct Op {
    pub(crate) session: u32,
    pub(crate) node: Option<tribunal_history::NodeId>,
    pub(crate) key: Value,
    pub(crate) reads: Option<Value>,
    pub(crate) writes: Option<Value>,
    pub(crate) pending: bool,
    pub(crate) begin: u32,
    pub(crate) end: u32,
}

/// Operations of a history, without failed ones and reads of unknown outcome.
pub(crate) fn operations(history: &History) -> Vec<Op> {
    let mut operations = Vec::new();
    for call in history.calls() {
        if call.completion == Completion::Fail {
            continue;
        }
        let argument = history.value(call.argument);
        let result = call.result().map(|id| history.value(id));
        let (reads, writes) = match call.function {
            Function::Read | Function::Get => match &result {
                Some(seen) => (Some(seen.clone()), None),
                None => continue,
            },
            Function::Write | Function::Put => (None, Some(argument)),
            Function::Delete => (None, Some(Value::Nil)),
            Function::Cas => {
                let (expected, new) = argument.as_pair().unwrap();
                match &result {
                    None => (Some(expected.clone()), Some(new.clone())),
                    Some(result) => {
                        let seen = result.as_pair().unwrap().0;
                        (Some(seen.clone()), (seen == expected).then(|| new.clone()))
                    }
                }
            }
            other => unreachable!("no {other} here"),
        };
        operations.push(Op {
            session: call.process.0,
            node: call.node,
            key: history.value(call.key),
            reads,
            writes,
            pending: result.is_none(),
            begin: call.invoked,
            end: call.completed,
        });
    }
    operations
}

/// Whether `holds` accepts some choice of the pending operations that happened.
pub(crate) fn some_choice(all: &[Op], holds: impl Fn(&[Op]) -> bool) -> bool {
    let pending: Vec<usize> = (0..all.len()).filter(|index| all[*index].pending).collect();
    (0..1_u32 << pending.len()).any(|choice| {
        let happened = |index: &usize| match pending.iter().position(|one| one == index) {
            Some(bit) => choice & 1 << bit != 0,
            None => true,
        };
        let chosen: Vec<Op> =
            (0..all.len()).filter(happened).map(|index| all[index].clone()).collect();
        holds(&chosen)
    })
}

/// All subsets of a set of bits, in ascending order.
fn subsets(all: u32) -> impl Iterator<Item = u32> {
    std::iter::successors(Some(0), move |&last| (last != all).then(|| ((last | !all) + 1) & all))
}

#[test]
fn subsets_are_all_numbers_without_other_bits() {
    for all in 0..256 {
        assert!(subsets(all).eq((0..=all).filter(|bits| bits & !all == 0)), "{all}");
    }
}

/// Whether `one` precedes `two` in session order.
fn precedes_in_session(operations: &[Op], one: usize, two: usize) -> bool {
    operations[one].session == operations[two].session
        && operations[one].begin < operations[two].begin
}

/// Whether some order that keeps session order lets every read return the last write.
fn ordered(operations: &[Op], placed: u32, state: &[(Value, Value)]) -> bool {
    let open = |index: usize| placed & 1 << index == 0;
    if (0..operations.len()).all(|index| !open(index)) {
        return true;
    }
    (0..operations.len()).filter(|index| open(*index)).any(|next| {
        let first = (0..operations.len())
            .all(|other| !open(other) || !precedes_in_session(operations, other, next));
        let operation = &operations[next];
        let held = state.iter().rev().find(|(key, _)| *key == operation.key);
        let held = held.map_or(&Value::Nil, |(_, value)| value);
        if !first || operation.reads.as_ref().is_some_and(|seen| seen != held) {
            return false;
        }
        let mut state = state.to_vec();
        let writes = operation.writes.clone();
        state.extend(writes.map(|value| (operation.key.clone(), value)));
        ordered(operations, placed | 1 << next, &state)
    })
}

/// Sequential consistency (Lamport 1979): one order of all operations.
pub(crate) fn sequential(all: &[Op]) -> bool {
    some_choice(all, |operations| ordered(operations, 0, &[]))
}

/// Sequential consistency of each key: one order for each key.
pub(crate) fn sequential_per_key(all: &[Op]) -> bool {
    let mut keys: Vec<Value> = all.iter().map(|operation| operation.key.clone()).collect();
    keys.sort();
    keys.dedup();
    keys.iter().all(|key| {
        let of_key: Vec<Op> =
            all.iter().filter(|operation| operation.key == *key).cloned().collect();
        sequential(&of_key)
    })
}

/// PRAM consistency (Lipton and Sandberg 1988): for each process, one order of its operations and
/// all writes.
pub(crate) fn pram(all: &[Op]) -> bool {
    let mut sessions: Vec<u32> = all.iter().map(|operation| operation.session).collect();
    sessions.sort_unstable();
    sessions.dedup();
    some_choice(all, |operations| {
        sessions.iter().all(|session| {
            let seen: Vec<Op> = operations
                .iter()
                .filter(|operation| operation.session == *session || operation.writes.is_some())
                .map(|operation| match operation.session == *session {
                    true => operation.clone(),
                    false => Op { reads: None, ..operation.clone() },
                })
                .collect();
            ordered(&seen, 0, &[])
        })
    })
}

/// Model of causal consistency.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CausalModel {
    /// Causal consistency, CC (Bouajjani et al. 2017).
    Weak,
    /// Causal convergence, CCv, from the same paper.
    Convergent,
}

/// Whether some causal order explains every read. For CCv, an arbitration must also contain the
/// causal order.
///
/// Every partial order has a linear extension. So the function finds all causal orders: it tries
/// every linear order that keeps session order, and for each operation every causal past among the
/// earlier ones.
pub(crate) fn causal(all: &[Op], model: CausalModel) -> bool {
    some_choice(all, |operations| extend(operations, model, &mut Vec::new(), &mut BTreeSet::new()))
}

/// Extends the order by one operation. `placed` contains the operations so far, each with its
/// causal past as bits.
fn extend(
    operations: &[Op],
    model: CausalModel,
    placed: &mut Vec<(usize, u32)>,
    tried: &mut BTreeSet<Vec<(usize, u32)>>,
) -> bool {
    if placed.len() == operations.len() {
        return true;
    }
    // CC has no arbitration, so the same causal pasts in another order would fail again.
    if matches!(model, CausalModel::Weak) {
        let mut pasts = placed.clone();
        pasts.sort_unstable();
        if !tried.insert(pasts) {
            return false;
        }
    }
    let done = placed.iter().fold(0_u32, |bits, (index, _)| bits | 1 << index);
    for next in 0..operations.len() {
        let before: u32 = (0..operations.len())
            .filter(|other| precedes_in_session(operations, *other, next))
            .fold(0, |bits, other| bits | 1 << other);
        if done & 1 << next != 0 || before & !done != 0 {
            continue;
        }
        for others in subsets(done & !before) {
            // A causal past contains the earlier operations of the session, and the causal pasts of
            // its members.
            let past = before | others;
            let closed =
                placed.iter().all(|(index, below)| past & 1 << index == 0 || below & !past == 0);
            if !closed || !explains(operations, model, placed, past, next) {
                continue;
            }
            placed.push((next, past));
            if extend(operations, model, placed, tried) {
                return true;
            }
            placed.pop();
        }
    }
    false
}

/// Whether the causal past of an operation explains its read. In some order (CC), or in the order
/// of the arbitration (CCv), the last write of the past must have the value read.
fn explains(
    operations: &[Op],
    model: CausalModel,
    placed: &[(usize, u32)],
    past: u32,
    next: usize,
) -> bool {
    let Some(seen) = &operations[next].reads else { return true };
    let writes: Vec<(usize, u32)> = placed
        .iter()
        .filter(|(index, _)| past & 1 << index != 0)
        .filter(|(index, _)| {
            operations[*index].key == operations[next].key && operations[*index].writes.is_some()
        })
        .copied()
        .collect();
    if writes.is_empty() {
        return seen.is_nil();
    }
    let left = |index: usize| operations[index].writes.as_ref() == Some(seen);
    match model {
        CausalModel::Convergent => writes.last().is_some_and(|(index, _)| left(*index)),
        // One of these writes can come last if none of the others has it in its causal past.
        CausalModel::Weak => writes.iter().any(|(index, _)| {
            left(*index) && writes.iter().all(|(_, below)| below & 1 << index == 0)
        }),
    }
}

/// Bits that select session guarantees.
pub(crate) const READ_YOUR_WRITES: u8 = 1;
pub(crate) const MONOTONIC_READS: u8 = 2;
pub(crate) const MONOTONIC_WRITES: u8 = 4;
pub(crate) const WRITES_FOLLOW_READS: u8 = 8;

/// Whether a visibility and an arbitration exist that satisfy these guarantees (Viotti and Vukolić
/// 2016, §3.4), and in which each read returns the last visible write.
pub(crate) fn guarantees(all: &[Op], set: u8) -> bool {
    // A successful cas counts as a read followed by a write.
    let mut halves: Vec<Op> = Vec::new();
    for operation in all {
        let (begin, end) = (operation.begin * 2, operation.end);
        if operation.reads.is_some() {
            halves.push(Op { writes: None, begin, end, ..operation.clone() });
        }
        if operation.writes.is_some() {
            halves.push(Op { reads: None, begin: begin + 1, end, ..operation.clone() });
        }
    }
    some_choice_of_halves(all, &halves, |operations| {
        let writes: Vec<usize> =
            (0..operations.len()).filter(|index| operations[*index].writes.is_some()).collect();
        some_permutation(&writes, &mut |arbitration| visible(operations, arbitration, set))
    })
}

/// Variant of [`some_choice`] in which both halves of a cas happen, or neither.
fn some_choice_of_halves(all: &[Op], halves: &[Op], holds: impl Fn(&[Op]) -> bool) -> bool {
    let pending: Vec<u32> = all.iter().filter(|one| one.pending).map(|one| one.begin).collect();
    (0..1_u32 << pending.len()).any(|choice| {
        let chosen: Vec<Op> = halves
            .iter()
            .filter(|half| match pending.iter().position(|begin| *begin == half.begin / 2) {
                Some(bit) => choice & 1 << bit != 0,
                None => true,
            })
            .cloned()
            .collect();
        holds(&chosen)
    })
}

/// Whether `holds` accepts some permutation of the items.
fn some_permutation(items: &[usize], holds: &mut impl FnMut(&[usize]) -> bool) -> bool {
    fn extend(
        left: &mut Vec<usize>,
        done: &mut Vec<usize>,
        holds: &mut impl FnMut(&[usize]) -> bool,
    ) -> bool {
        if left.is_empty() {
            return holds(done);
        }
        for place in 0..left.len() {
            let item = left.remove(place);
            done.push(item);
            let found = extend(left, done, holds);
            done.pop();
            left.insert(place, item);
            if found {
                return true;
            }
        }
        false
    }
    extend(&mut items.to_vec(), &mut Vec::new(), holds)
}

/// Whether each read can have a set of visible writes under this arbitration.
fn visible(operations: &[Op], arbitration: &[usize], set: u8) -> bool {
    let rank = |write: usize| arbitration.iter().position(|one| *one == write).unwrap();
    let writes = |one: usize, two: usize| {
        precedes_in_session(operations, one, two)
            && operations[one].writes.is_some()
            && operations[two].writes.is_some()
    };
    let all = 0..operations.len();
    if set & MONOTONIC_WRITES != 0
        && all.clone().any(|one| all.clone().any(|two| writes(one, two) && rank(one) > rank(two)))
    {
        return false;
    }
    let reads: Vec<usize> =
        all.clone().filter(|index| operations[*index].reads.is_some()).collect();
    // For each read, the sets of visible writes that satisfy the conditions on this read alone.
    let choices: Vec<Vec<u32>> = reads
        .iter()
        .map(|read| {
            subsets(arbitration.iter().fold(0, |bits, write| bits | 1 << write))
                .filter(|bits| {
                    let last = arbitration.iter().rev().find(|write| {
                        bits & 1 << **write != 0 && operations[**write].key == operations[*read].key
                    });
                    let value = last.and_then(|write| operations[*write].writes.clone());
                    // A cas does not return its own write.
                    let is_own =
                        |write: &usize| operations[*write].begin == operations[*read].begin + 1;
                    Some(value.unwrap_or_default()) == operations[*read].reads
                        && !last.is_some_and(is_own)
                })
                .filter(|bits| {
                    set & READ_YOUR_WRITES == 0
                        || all.clone().all(|write| {
                            operations[write].writes.is_none()
                                || !precedes_in_session(operations, write, *read)
                                || bits & 1 << write != 0
                        })
                })
                .filter(|bits| {
                    set & WRITES_FOLLOW_READS == 0
                        || all.clone().all(|write| {
                            operations[write].writes.is_none()
                                || !precedes_in_session(operations, *read, write)
                                || all.clone().all(|seen| {
                                    bits & 1 << seen == 0
                                        || (seen != write && rank(seen) < rank(write))
                                })
                        })
                })
                .collect()
        })
        .collect();
    assign(operations, (&reads, &choices), set, &mut Vec::new())
}

/// Whether each remaining read can get one of its sets of visible writes so that reads are
/// monotonic, if `set` requires this. `chosen` contains the sets of the reads before.
fn assign(
    operations: &[Op],
    (reads, choices): (&[usize], &[Vec<u32>]),
    set: u8,
    chosen: &mut Vec<u32>,
) -> bool {
    let Some(read) = reads.get(chosen.len()) else { return true };
    for bits in &choices[chosen.len()] {
        let monotonic = set & MONOTONIC_READS == 0
            || chosen.iter().enumerate().all(|(place, other)| {
                (!precedes_in_session(operations, reads[place], *read) || other & !bits == 0)
                    && (!precedes_in_session(operations, *read, reads[place]) || bits & !other == 0)
            });
        if !monotonic {
            continue;
        }
        chosen.push(*bits);
        if assign(operations, (reads, choices), set, chosen) {
            return true;
        }
        chosen.pop();
    }
    false
}

/// Weak regularity. Each read returns the value of a write that began before the read ended, with
/// no other write entirely between the two. A read may return nil if no write had ended when the
/// read began.
pub(crate) fn regular(all: &[Op]) -> bool {
    some_choice(all, |operations| {
        let mut reads = (0..operations.len()).filter(|at| operations[*at].reads.is_some());
        reads.all(|read| is_regular(operations, read, u32::MAX, 0))
    })
}

/// Whether a read is regular if it happens before `deadline`. A cas reads before it writes, so a
/// read of its value needs its read first. `later` has the bits of the operations that need this
/// one.
fn is_regular(operations: &[Op], at: usize, deadline: u32, later: u32) -> bool {
    let (read, later) = (&operations[at], later | 1 << at);
    let deadline = deadline.min(read.end);
    let writes = || {
        let all = operations.iter().enumerate();
        all.filter(|(_, one)| one.writes.is_some() && one.key == read.key)
    };
    let replaced = |end: Option<u32>| {
        writes().any(|(_, other)| end.is_none_or(|end| end < other.begin) && other.end < read.begin)
    };
    read.reads == Some(Value::Nil) && !replaced(None)
        || writes().any(|(source, write)| {
            write.writes == read.reads
                && write.begin < deadline
                && !replaced(Some(write.end))
                && later & 1 << source == 0
                && (write.reads.is_none() || is_regular(operations, source, deadline, later))
        })
}
