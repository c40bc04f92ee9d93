//! Brute-force oracle. It tries every set of committed transactions and every order of them, and
//! knows neither sources of reads nor graphs.
//!
//! - Read uncommitted, read committed, cursor stability, consistent view and repeatable read are
//!   PL-1, PL-2, PL-CS, PL-2+ and PL-2.99 of Adya, *Weak Consistency* (1999). A graph has no cycle
//!   if all its edges point forward in some order, which is then the order of each key's versions
//!   too.
//! - Monotonic atomic view is that of Bailis et al., *Highly Available Transactions* (VLDB 2014).
//! - The other levels also have the axioms of Cerone, Bernardi and Gotsman, *A Framework for
//!   Transactional Consistency Models with Atomic Visibility* (CONCUR 2015). The order is their
//!   arbitration, and the oracle tries every set of visible transactions. Biswas and Enea (OOPSLA
//!   2019) prove their own definitions equivalent to these.

use std::collections::BTreeSet;

use crate::isolation::store::{End, Step, Txn};

/// Name of a level, and its definition.
pub(crate) type Level = (&'static str, Rule, Order);

pub(crate) const LEVELS: [Level; 26] = [
    ("nothing-invented", Rule::NothingInvented, Order::Any),
    ("read-uncommitted", Rule::Uncommitted, Order::Any),
    ("strong-session-read-uncommitted", Rule::Uncommitted, Order::Session),
    ("strong-read-uncommitted", Rule::Uncommitted, Order::RealTime),
    ("read-committed", Rule::Committed, Order::Any),
    ("strong-session-read-committed", Rule::Committed, Order::Session),
    ("strong-read-committed", Rule::Committed, Order::RealTime),
    ("cursor-stability", Rule::Cursor, Order::Any),
    ("monotonic-atomic-view", Rule::MonotonicView, Order::Any),
    ("strong-session-monotonic-atomic-view", Rule::MonotonicView, Order::Session),
    ("read-atomic", Rule::Atomic, Order::Any),
    ("strong-session-read-atomic", Rule::Atomic, Order::Session),
    ("update-atomic", Rule::UpdateAtomic, Order::Any),
    ("consistent-view", Rule::ConsistentView, Order::Any),
    ("strong-session-consistent-view", Rule::ConsistentView, Order::Session),
    ("parallel-snapshot-isolation", Rule::ParallelSnapshot, Order::Any),
    ("prefix", Rule::Prefix, Order::Any),
    ("causal-cerone", Rule::Causal, Order::Any),
    ("causal", Rule::Causal, Order::Session),
    ("repeatable-read", Rule::RepeatableRead, Order::Any),
    ("snapshot-isolation", Rule::Snapshot, Order::Any),
    ("strong-session-snapshot-isolation", Rule::Snapshot, Order::Session),
    ("strong-snapshot-isolation", Rule::Snapshot, Order::RealTime),
    ("serializable", Rule::Serial, Order::Any),
    ("strong-session-serializable", Rule::Serial, Order::Session),
    ("strict-serializable", Rule::Serial, Order::RealTime),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    /// Reads return written values, each at most once.
    NothingInvented,
    /// No G0.
    Uncommitted,
    /// No G1.
    Committed,
    /// No G1 and no G-cursor.
    Cursor,
    /// No G1, and a read sees all writes of the transactions that earlier reads of its own saw.
    MonotonicView,
    /// INT and EXT.
    Atomic,
    /// INT, EXT and TRANSVIS.
    Causal,
    /// INT, EXT and NOCONFLICT.
    UpdateAtomic,
    /// No G1 and no G-single.
    ConsistentView,
    /// INT, EXT, TRANSVIS and NOCONFLICT.
    ParallelSnapshot,
    /// INT, EXT and PREFIX.
    Prefix,
    /// No G1 and no G2-item.
    RepeatableRead,
    /// INT, EXT, PREFIX and NOCONFLICT.
    Snapshot,
    /// INT, EXT and TOTALVIS.
    Serial,
}

/// Transactions that come before a later one, and are visible to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    Any,
    Session,
    RealTime,
}

/// Promises of `--infer`, as the manual defines them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Promises {
    None,
    WritesFollowReads,
    Sequential,
    Linearizable,
}

impl Promises {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Promises::None => "initial-state",
            Promises::WritesFollowReads => "wfr-keys",
            Promises::Sequential => "sequential-keys",
            Promises::Linearizable => "linearizable-keys",
        }
    }
}

/// Search for one level.
#[derive(Clone)]
pub(crate) struct Oracle<'a> {
    txns: &'a [Txn],
    has_lists: bool,
    rule: Rule,
    order: Order,
    promises: Promises,
    /// At read uncommitted, the list that shows the order of each key.
    shown: Vec<(u64, &'a [i64])>,
}

/// Committed transaction, and one bit for the place of each transaction that is visible to it.
type Placed<'a> = (&'a Txn, u32);

fn written(steps: &[Step], key: u64) -> impl Iterator<Item = i64> + Clone {
    steps.iter().filter_map(move |step| match step {
        Step::Write(to, value) if *to == key => Some(*value),
        _ => None,
    })
}

/// Reads with a result: the earlier steps, the key and the result.
fn reads(txn: &Txn) -> impl Iterator<Item = (&[Step], u64, &[i64])> + Clone {
    txn.steps.iter().enumerate().filter_map(|(place, step)| match step {
        Step::Read(key, result) if txn.end == End::Ok => {
            Some((&txn.steps[..place], *key, &result[..]))
        }
        _ => None,
    })
}

fn writes(txn: &Txn) -> impl Iterator<Item = (u64, i64)> + Clone {
    txn.steps.iter().filter_map(|step| match step {
        Step::Write(key, value) => Some((*key, *value)),
        Step::Read(..) => None,
    })
}

impl<'a> Oracle<'a> {
    pub(crate) const fn new(
        txns: &'a [Txn],
        has_lists: bool,
        (rule, order): (Rule, Order),
        promises: Promises,
    ) -> Oracle<'a> {
        Oracle { txns, has_lists, rule, order, promises, shown: Vec::new() }
    }

    pub(crate) fn accepts(&self) -> bool {
        let is_real = |(_, key, result): (_, u64, &[i64])| {
            result.iter().all(|value| {
                self.txns.iter().flat_map(writes).any(|write| write == (key, *value))
                    && result.iter().filter(|other| *other == value).count() == 1
            })
        };
        if !self.txns.iter().flat_map(reads).all(is_real) {
            return false;
        }
        // Read uncommitted allows lists that disagree, but each of them shows an order of its key.
        let is_open = |key: &u64| self.shown.iter().all(|(other, _)| other != key);
        // The reader's own appends at the end have no place in this order yet.
        let lists = self.txns.iter().flat_map(reads).map(|(earlier, key, list)| {
            let own: Vec<i64> = written(earlier, key).collect();
            let is_own = |end: &[i64]| {
                let mut own = own.iter();
                end.iter().all(|element| own.any(|it| it == element))
            };
            (key, &list[..(0..=list.len()).find(|at| is_own(&list[*at..])).unwrap()])
        });
        if self.has_lists
            && self.rule == Rule::Uncommitted
            && let Some(key) = lists.clone().map(|(key, _)| key).find(is_open)
        {
            return lists.filter(|it| it.0 == key).collect::<BTreeSet<_>>().into_iter().all(|it| {
                Oracle { shown: [&self.shown[..], &[it]].concat(), ..self.clone() }.accepts()
            });
        }
        let unknown: Vec<usize> =
            (0..self.txns.len()).filter(|txn| self.txns[*txn].end == End::Info).collect();
        (0..1_u32 << unknown.len()).any(|chosen| {
            let commits = |(number, txn): (usize, &'a Txn)| {
                let bit = unknown.iter().position(|other| *other == number);
                let commits = bit.map_or(txn.end == End::Ok, |bit| chosen >> bit & 1 == 1);
                commits.then_some(txn)
            };
            let left: Vec<&Txn> = self.txns.iter().enumerate().filter_map(commits).collect();
            self.rule == Rule::NothingInvented || self.extends(&mut Vec::new(), &left)
        })
    }

    /// Whether the transactions that are `left` can follow `order`.
    fn extends(&self, order: &mut Vec<Placed<'a>>, left: &[&'a Txn]) -> bool {
        if left.is_empty() {
            return self.keeps_promises(order);
        }
        (0..left.len()).any(|next| {
            let (txn, rest) = (left[next], [&left[..next], &left[next + 1..]].concat());
            let is_late = |other: &&Txn| self.precedes(other, txn) || self.overwrites(txn, other);
            if rest.iter().any(is_late) || !self.reads_versions(txn, order) {
                return false;
            }
            self.visible_sets(txn, order).into_iter().any(|visible| {
                order.push((txn, visible));
                let is_found = self.extends(order, &rest);
                order.pop();
                is_found
            })
        })
    }

    fn precedes(&self, first: &Txn, second: &Txn) -> bool {
        let counts = match self.order {
            Order::Any => false,
            Order::Session => first.process == second.process,
            Order::RealTime => true,
        };
        counts && first.end == End::Ok && first.completed < second.invoked
    }

    /// Whether a list shows an append of `later` after one of `earlier`: it has the earlier
    /// element, and the later element is not before. The element of a retry may be that of the
    /// failed attempt.
    fn overwrites(&self, later: &Txn, earlier: &Txn) -> bool {
        self.shown.iter().any(|&(key, list)| {
            let up_to = |element| Some(&list[..=list.iter().position(|it| *it == element)?]);
            let failed =
                self.txns.iter().filter(|it| it.end == End::Fail && it.completed < earlier.invoked);
            let is_new =
                |value: &i64| failed.clone().flat_map(writes).all(|it| it != (key, *value));
            let mut starts = written(&earlier.steps, key).filter(is_new).filter_map(up_to);
            starts.any(|start| written(&later.steps, key).any(|value| !start.contains(&value)))
        })
    }

    /// Value of a key after these steps.
    fn value<'s>(&self, key: u64, steps: impl Iterator<Item = &'s [Step]>) -> Vec<i64> {
        let mut all: Vec<i64> = steps.flat_map(|steps| written(steps, key)).collect();
        all.split_off(if self.has_lists { 0 } else { all.len().saturating_sub(1) })
    }

    /// Adya: each read returns a version that an earlier transaction installed, which excludes G1,
    /// or one that its own has made. Without G2-item, the next version is not installed earlier.
    fn reads_versions(&self, txn: &Txn, order: &[Placed<'_>]) -> bool {
        let after = |count: usize| order[..count].iter().map(|(txn, _)| &txn.steps[..]);
        let oldest = if self.rule == Rule::RepeatableRead { order.len() } else { 0 };
        self.rule == Rule::Uncommitted
            || reads(txn).all(|(own, key, result)| {
                let with_own = |count| self.value(key, after(order.len()).chain([&own[..count]]));
                (oldest..=order.len()).any(|count| self.value(key, after(count)) == result)
                    || (1..=own.len()).any(|count| with_own(count) == result)
            })
    }

    /// Cerone et al.: the sets of earlier transactions that may be visible. A larger set than
    /// needed only restricts later transactions, so it is left out.
    fn visible_sets(&self, txn: &Txn, order: &[Placed<'_>]) -> Vec<u32> {
        let everything = (1_u32 << order.len()) - 1;
        let candidates: Vec<u32> = match self.rule {
            Rule::Cursor | Rule::MonotonicView | Rule::ConsistentView => {
                return self.dependencies(txn, order).into_iter().collect();
            }
            Rule::Atomic | Rule::Causal | Rule::UpdateAtomic | Rule::ParallelSnapshot => {
                (0..=everything).collect()
            }
            Rule::Snapshot | Rule::Prefix => {
                (0..=order.len()).map(|count| (1 << count) - 1).collect()
            }
            Rule::Serial => vec![everything],
            _ => return vec![0],
        };
        let mut sets: Vec<u32> = Vec::new();
        for set in candidates {
            let is_visible = |place: usize| set >> place & 1 == 1;
            let visible = (0..order.len()).filter(|it| is_visible(*it)).map(|it| order[it]);
            let mut hidden = (0..order.len()).filter(|it| !is_visible(*it)).map(|it| order[it].0);
            let conflicts = |other: &Txn| {
                matches!(self.rule, Rule::Snapshot | Rule::UpdateAtomic | Rule::ParallelSnapshot)
                    && writes(txn).any(|(key, _)| written(&other.steps, key).next().is_some())
            };
            let returns_its_state = |(own, key, result): (&[Step], u64, &[i64])| {
                let steps = visible.clone().map(|(txn, _)| &txn.steps[..]);
                self.value(key, steps.chain([own])) == result
            };
            if sets.iter().all(|smaller| smaller & !set != 0)
                && !hidden.any(|other| self.precedes(other, txn) || conflicts(other))
                && (!matches!(self.rule, Rule::Causal | Rule::ParallelSnapshot)
                    || visible.clone().all(|(_, its)| its & !set == 0))
                && reads(txn).all(returns_its_state)
            {
                sets.push(set);
            }
        }
        sets
    }

    /// Earlier transactions from which dependencies lead to this one; `None` if it has an
    /// anti-dependency on one that the level makes it see.
    fn dependencies(&self, txn: &Txn, order: &[Placed<'_>]) -> Option<u32> {
        let those = |fits: &dyn Fn(&Txn) -> bool| -> u32 {
            order
                .iter()
                .enumerate()
                .map(|(place, (other, _))| u32::from(fits(other)) << place)
                .sum()
        };
        let writers = |key: u64| those(&|other| written(&other.steps, key).next().is_some());
        let overwritten = writes(txn).fold(0, |set, (key, _)| set | writers(key));
        // For each read: its key, the transactions that it saw, and the writers that it missed.
        let mut results = Vec::new();
        for (own, key, result) in reads(txn) {
            let saw = those(&|other| written(&other.steps, key).any(|it| result.contains(&it)));
            let is_own = written(own, key).any(|value| result.contains(&value));
            let later = u32::MAX << (u32::BITS - saw.leading_zeros());
            results.push((key, saw, if is_own { 0 } else { writers(key) & later }));
        }
        let mut direct = overwritten | those(&|other| self.precedes(other, txn));
        direct |= results.iter().fold(0, |set, (_, saw, _)| set | saw);
        let theirs = (0..order.len()).filter(|place| direct >> place & 1 == 1);
        let all = theirs.fold(direct, |set, place| set | order[place].1);
        let mut so_far = 0;
        for (key, saw, missed) in results {
            let must_see = match self.rule {
                Rule::Cursor if written(&txn.steps, key).next().is_some() => writers(key),
                Rule::Cursor => 0,
                Rule::MonotonicView => so_far,
                _ => all,
            };
            if missed & must_see != 0 {
                return None;
            }
            so_far |= saw;
        }
        Some(all)
    }

    /// Versions of a register that a transaction shows, as numbers of commits: those of others that
    /// it read, then its own.
    fn versions(&self, place: usize, key: u64, order: &[Placed<'_>]) -> Vec<usize> {
        let last = |place: usize| written(&order[place].0.steps, key).last();
        let version = |result: &[i64]| match result.first() {
            None => Some(0),
            Some(value) => (0..order.len())
                .find(|other| *other != place && last(*other) == Some(*value))
                .map(|other| other + 1),
        };
        let read = reads(order[place].0).filter(|read| read.1 == key);
        read.filter_map(|(.., result)| version(result))
            .chain(last(place).map(|_| place + 1))
            .collect()
    }

    fn keeps_promises(&self, order: &[Placed<'_>]) -> bool {
        if self.promises == Promises::None {
            return true;
        }
        // A promise about a key says that its reads return versions of it.
        let is_read = |(key, value): (u64, i64)| {
            self.txns.iter().flat_map(reads).any(|read| read.1 == key && read.2 == [value])
        };
        let is_placed = |txn: &Txn| order.iter().any(|(other, _)| other.invoked == txn.invoked);
        let mut unknown = self.txns.iter().filter(|txn| txn.end == End::Info);
        let is_kept = |(key, _): (u64, i64)| {
            let shown: Vec<_> = (0..order.len()).map(|it| self.versions(it, key, order)).collect();
            order.iter().zip(&shown).all(|((txn, _), versions)| {
                let writes = written(&txn.steps, key).next().is_some();
                let follows = |((other, _), earlier): (&Placed<'_>, &Vec<usize>)| {
                    let counts =
                        self.promises == Promises::Linearizable || other.process == txn.process;
                    let precedes = |one| {
                        versions.iter().all(|two| one <= two)
                            && !(writes && versions.last() == Some(one))
                    };
                    !(counts && other.end == End::Ok && other.completed < txn.invoked)
                        || earlier.iter().all(precedes)
                };
                match self.promises {
                    Promises::WritesFollowReads => {
                        !writes || versions.last() == versions.iter().max()
                    }
                    _ => versions.is_sorted() && order.iter().zip(&shown).all(follows),
                }
            })
        };
        unknown.all(|txn| is_placed(txn) || !writes(txn).any(is_read))
            && self.txns.iter().flat_map(writes).all(is_kept)
    }
}
