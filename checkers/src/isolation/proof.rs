//! Proof of a violation: a cycle of dependencies, and its verification against the history.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Completion, ValueId};

use super::decide::Analysis;
use super::forbidden::is_forbidden;
use super::groups::NONE;
use super::inference::{Fact, Rule};
use super::level::{Base, IsolationLevel, Order};
use super::reads::INITIAL;
use super::transactions::{Datatype, Ending, Origin, Transactions};

/// Reason why one version of a key comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Basis {
    /// The history shows it: see [`Evidence`].
    Known,
    /// The list of this read shows it, though other lists of the key may not.
    List(u32),
    /// The [`Fact`] with this number says so.
    Fact(u32),
    /// The [`Choice`] with this number says so.
    Choice(u32),
}

/// Reason why one transaction comes before another. The numbers are those of steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The second read a write of the first.
    Wr { write: u32, read: u32 },
    /// The second wrote a later version than the first.
    Ww { earlier: u32, later: u32, basis: Basis },
    /// The second wrote a later version than the first read: an anti-dependency.
    Rw { read: u32, later: u32, basis: Basis },
    /// One process ran both, in this order.
    Process,
    /// The first ended before the second began.
    Realtime,
}

/// Dependency between two transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Edge {
    pub from: u32,
    pub to: u32,
    pub reason: Reason,
}

/// Order of two writes that the history does not show. Where lost updates are forbidden, each write
/// stands for the chain of updates that begins with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Choice {
    pub first: u32,
    pub second: u32,
    /// `None` if the choice is an assumption. Otherwise the number of the opposite assumption, and
    /// the cycle to which that leads.
    pub refutes: Option<(u32, Vec<Edge>)>,
}

/// Cycle that a level forbids, whichever order the writes have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Proof {
    /// Choices on which the cycle depends. Each depends only on earlier ones.
    pub choices: Vec<Choice>,
    pub cycle: Vec<Edge>,
}

/// Part of the history that shows the order of two versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Evidence {
    /// The earlier version is the initial value.
    Initial,
    /// This read has the earlier element, and not the later one before it.
    List(u32),
    /// With this read, the transaction of the later version saw the earlier one.
    Update(u32),
    /// The earlier version ends a chain of updates that begins with the initial value.
    FirstChain,
}

impl Reason {
    /// Steps of the first and of the second transaction; `None` if the reason concerns no steps.
    #[inline]
    pub(super) const fn steps(self) -> Option<(u32, u32)> {
        match self {
            Reason::Wr { write, read } => Some((write, read)),
            Reason::Ww { earlier, later, .. } => Some((earlier, later)),
            Reason::Rw { read, later, .. } => Some((read, later)),
            Reason::Process | Reason::Realtime => None,
        }
    }

    /// Name of the kind of dependency.
    pub(super) const fn kind(self) -> &'static str {
        match self {
            Reason::Wr { .. } => "wr",
            Reason::Ww { .. } => "ww",
            Reason::Rw { .. } => "rw",
            Reason::Process => "process",
            Reason::Realtime => "realtime",
        }
    }
}

/// Class of a cycle by its edges, the most severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    G0,
    G1c,
    Single,
    Nonadjacent,
    G2,
}

/// Names of cycles, by their [`Class`] and by the [`Order`] that they need.
pub(super) const NAMES: [[&str; 3]; 5] = [
    ["G0", "G0-process", "G0-realtime"],
    ["G1c", "G1c-process", "G1c-realtime"],
    ["G-single", "G-single-process", "G-single-realtime"],
    ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
    ["G2-item", "G2-item-process", "G2-item-realtime"],
];

/// Names of a G2-item that needs an anti-dependency of a predicate, by [`Order`].
pub(super) const PREDICATE_NAMES: [&str; 3] = ["G2", "G2-process", "G2-realtime"];

impl Class {
    pub(super) const fn name(self, order: Order) -> &'static str {
        NAMES[self as usize][order as usize]
    }

    fn of(cycle: &[Edge]) -> Class {
        match (count(cycle, "rw"), count(cycle, "wr")) {
            (0, 0) => Class::G0,
            (0, _) => Class::G1c,
            (1, _) => Class::Single,
            _ if has_adjacent_rw(cycle) => Class::G2,
            _ => Class::Nonadjacent,
        }
    }
}

impl Proof {
    /// Cycles of all cases, the last one last.
    fn cycles(&self) -> impl Iterator<Item = &[Edge]> {
        let refuted = self.choices.iter().filter_map(|choice| choice.refutes.as_ref());
        refuted.map(|(_, cycle)| &cycle[..]).chain([&self.cycle[..]])
    }

    /// Whether the cycle needs a list beyond its first difference from another one.
    pub(super) fn needs_fork(&self) -> bool {
        self.cycle.iter().any(|it| matches!(it.reason, Reason::Ww { basis: Basis::List(_), .. }))
    }

    /// Least severe cycle of all cases. Whichever order the writes had, the system did no better.
    pub(super) fn mildest_cycle(&self) -> &[Edge] {
        let rank = |cycle: &&[Edge]| (Class::of(cycle), std::cmp::Reverse(cycle.len()));
        self.cycles().max_by_key(rank).unwrap_or(&self.cycle)
    }

    /// Name of the anomaly, such as `G-single-realtime`. `level` is the level that it refutes,
    /// and a level above read committed is refuted only by what read committed allows.
    pub(super) fn anomaly(&self, level: IsolationLevel) -> &'static str {
        // Such a level orders writes on the assumption that no read missed one. A cycle of these
        // orders shows that a read did.
        let least = if Base::ReadCommitted.implies(level.base) { Class::G0 } else { Class::Single };
        let is_needed = |kind: &str| self.cycles().any(|cycle| count(cycle, kind) > 0);
        Class::of(self.mildest_cycle()).max(least).name(match is_needed("realtime") {
            true => Order::Realtime,
            false if is_needed("process") => Order::Process,
            false => Order::None,
        })
    }

    /// Name in findings: as [`Proof::anomaly`], but a G2 is no G2-item if it needs a predicate.
    pub(super) fn name(&self, all: &Transactions<'_>, level: IsolationLevel) -> &'static str {
        let name = self.anomaly(level);
        match NAMES[Class::G2 as usize].iter().position(|it| *it == name) {
            Some(order) if self.needs_predicate(all) => PREDICATE_NAMES[order],
            _ => name,
        }
    }

    /// Name that Elle gives the anomaly, if it differs by `-item`.
    pub(super) fn name_in_elle(
        &self,
        all: &Transactions<'_>,
        level: IsolationLevel,
    ) -> Option<String> {
        let name = self.anomaly(level);
        let classes = [Class::Single, Class::Nonadjacent].map(|class| class.name(Order::None));
        let class = classes.into_iter().find(|class| name.starts_with(class))?;
        (!self.needs_predicate(all)).then(|| format!("{class}-item{}", &name[class.len()..]))
    }

    fn needs_predicate(&self, all: &Transactions<'_>) -> bool {
        self.cycles().flatten().any(|edge| match edge.reason {
            Reason::Rw { read, .. } => all.step(read).origin == Origin::Absence,
            _ => false,
        })
    }
}

pub(super) fn count(cycle: &[Edge], kind: &str) -> usize {
    cycle.iter().filter(|edge| edge.reason.kind() == kind).count()
}

/// Each edge of a cycle with the one after it.
pub(super) fn with_next(cycle: &[Edge]) -> impl Iterator<Item = (&Edge, &Edge)> {
    cycle.iter().zip(cycle.iter().cycle().skip(1))
}

pub(super) fn has_adjacent_rw(cycle: &[Edge]) -> bool {
    with_next(cycle).any(|(edge, next)| (edge.reason.kind(), next.reason.kind()) == ("rw", "rw"))
}

/// Checks a proof by the values in the history. It trusts neither the graph nor the search.
pub(super) struct Verifier<'a> {
    pub analysis: &'a Analysis<'a>,
    pub level: IsolationLevel,
    pub proof: &'a Proof,
}

impl Verifier<'_> {
    /// Whether the proof is right.
    pub(super) fn accepts(&self) -> bool {
        // For each choice, the assumptions on which it depends.
        let mut assumed: Vec<BTreeSet<u32>> = Vec::new();
        for (number, choice) in (0..).zip(&self.proof.choices) {
            let Some((opposite, cycle)) = &choice.refutes else {
                assumed.push(BTreeSet::from_iter([number]));
                continue;
            };
            let reversed = Choice { first: choice.second, second: choice.first, refutes: None };
            let is_opposite = self.proof.choices.get(*opposite as usize) == Some(&reversed);
            let Some(mut open) = self.assumptions(cycle, &assumed).filter(|_| is_opposite) else {
                return false;
            };
            open.remove(opposite);
            assumed.push(open);
        }
        self.assumptions(&self.proof.cycle, &assumed).is_some_and(|open| open.is_empty())
    }

    /// Assumptions under which these edges are a forbidden cycle; `None` if they are not one.
    fn assumptions(&self, cycle: &[Edge], known: &[BTreeSet<u32>]) -> Option<BTreeSet<u32>> {
        let (mut open, mut lists) = (BTreeSet::new(), BTreeMap::new());
        for (edge, next) in with_next(cycle) {
            // Two lists of one key would make a cycle of their mere disagreement.
            if let Reason::Ww { basis: Basis::List(read), .. } = edge.reason
                && *lists.entry(self.analysis.all.step(read).key).or_insert(read) != read
            {
                return None;
            }
            if let Reason::Ww { basis, .. } | Reason::Rw { basis, .. } = edge.reason
                && let Basis::Choice(number) = basis
            {
                open.extend(known.get(number as usize)?.iter().copied());
            }
            if edge.to != next.from || !self.holds(edge) {
                return None;
            }
        }
        (cycle.len() > 1 && is_forbidden(&self.analysis.all, cycle, self.level)).then_some(open)
    }

    fn holds(&self, edge: &Edge) -> bool {
        let Analysis { all, reads, .. } = self.analysis;
        let (from, to) = (all.call(edge.from), all.call(edge.to));
        let is_committed = |txn: u32| {
            self.analysis.commits(txn, self.level) && all.call(txn).completion != Completion::Fail
        };
        let connects = edge.reason.steps().is_none_or(|(first, second)| {
            let (first, second) = (all.step(first), all.step(second));
            (first.txn, second.txn, first.key) == (edge.from, edge.to, second.key)
        });
        let is_reason = || match edge.reason {
            Reason::Wr { write, read } => self.returned(read, write),
            Reason::Ww { earlier, later, basis } => self.precedes(earlier, later, basis),
            Reason::Rw { read, later, basis } => {
                let earlier = reads.source[read as usize];
                self.saw(read, earlier) && self.precedes(earlier, later, basis)
            }
            Reason::Process => from.process == to.process && from.invoked < to.invoked,
            Reason::Realtime => from.completed < to.invoked,
        };
        let are_two = edge.from != edge.to && is_committed(edge.from) && is_committed(edge.to);
        are_two && connects && is_reason()
    }

    /// Whether the result of `read` is the value of `write`, or has it as an element.
    fn returned(&self, read: u32, write: u32) -> bool {
        let all = &self.analysis.all;
        let step = all.step(read);
        let has_value = || match (all.datatype, self.written(write)) {
            (Datatype::List, value) => value.is_none_or(|it| all.list(read).contains(&it)),
            (Datatype::Register, value) => step.value == value.unwrap_or(all.initial),
        };
        !step.is_write && step.ending == Ending::Ok && write != NONE && has_value()
    }

    /// Whether `write` is the newest committed write of another transaction that `read` returned.
    fn saw(&self, read: u32, write: u32) -> bool {
        let all = &self.analysis.all;
        let is_newest = || {
            let (reader, list, value) = (all.step(read), all.list(read), self.written(write));
            let place = list.iter().position(|it| Some(*it) == value);
            let (before, after) = list.split_at(place.map_or(0, |place| place + 1));
            let mut others = all.by_key.get(reader.key).iter().map(|step| all.step(*step));
            after.is_empty()
                || !others.any(|it| {
                    let counts = it.is_write && it.txn != reader.txn && it.ending != Ending::Fail;
                    counts && after.contains(&it.value) && !before.contains(&it.value)
                })
        };
        self.returned(read, write) && (all.datatype == Datatype::Register || is_newest())
    }

    /// Value of a write; `None` for the initial value.
    fn written(&self, write: u32) -> Option<ValueId> {
        (write != INITIAL).then(|| self.analysis.all.step(write).value)
    }

    fn precedes(&self, earlier: u32, later: u32, basis: Basis) -> bool {
        let is_write = |step| step == INITIAL || self.analysis.all.step(step).is_write;
        let is_ordered = || match basis {
            Basis::Known => self.evidence(earlier, later).is_some(),
            Basis::List(read) => self.analysis.all.lists_first(read, earlier, later),
            Basis::Fact(number) => self.analysis.facts.get(number as usize).is_some_and(|fact| {
                (fact.earlier, fact.later) == (earlier, later) && self.follows(fact)
            }),
            Basis::Choice(number) => self.proof.choices.get(number as usize).is_some_and(|it| {
                (it.first, it.second) == (self.chain_start(earlier), self.chain_start(later))
            }),
        };
        let are_writes = earlier != later && is_write(earlier) && is_write(later);
        are_writes && is_ordered() && !self.may_be_tentative(earlier, basis)
    }

    /// Whether lists at read uncommitted may show an append at another place than that of its
    /// commit: as the element of a failed attempt, or only to its own transaction.
    fn may_be_tentative(&self, append: u32, basis: Basis) -> bool {
        let Analysis { all, reads, .. } = self.analysis;
        let shows = |read: u32| all.list_of_others(read).contains(&all.step(append).value);
        match basis {
            _ if self.level.base != Base::ReadUncommitted => false,
            Basis::Fact(_) | Basis::Choice(_) => false,
            _ if reads.is_retry(append) => true,
            Basis::List(read) => !shows(read),
            Basis::Known => !all.results_of(all.step(append).key).any(shows),
        }
    }

    /// Part of the history that shows that `earlier` comes before `later`.
    pub(super) fn evidence(&self, earlier: u32, later: u32) -> Option<Evidence> {
        let Analysis { all, reads, .. } = self.analysis;
        if earlier == INITIAL {
            return Some(Evidence::Initial);
        }
        if all.datatype == Datatype::List {
            let read = reads.keys[all.step(later).key as usize].longest;
            let is_shown = read != NONE && all.lists_first(read, earlier, later);
            return is_shown.then_some(Evidence::List(read));
        }
        match self.update(later) {
            Some((read, source)) if source == earlier => Some(Evidence::Update(read)),
            _ => (self.chain_start(earlier) == INITIAL && self.chain_start(later) != INITIAL)
                .then_some(Evidence::FirstChain),
        }
    }

    /// Read by which the transaction of a write first saw the register, and the write that it saw.
    fn update(&self, write: u32) -> Option<(u32, u32)> {
        let Analysis { all, reads, .. } = self.analysis;
        let step = all.step(write);
        let mut own = all.steps_on(step.txn, step.key).iter();
        let read = *own.find(|step| reads.source[**step as usize] != NONE)?;
        let source = reads.source[read as usize];
        let counts = all.datatype == Datatype::Register && self.level.base.forbids_lost_updates();
        (counts && self.saw(read, source)).then_some((read, source))
    }

    /// First version of the chain of updates that leads to a write.
    fn chain_start(&self, write: u32) -> u32 {
        let earlier = |write: &u32| self.update(Some(*write).filter(|it| *it != INITIAL)?);
        let chain = std::iter::successors(Some(write), |write| Some(earlier(write)?.1));
        chain.take(self.analysis.all.steps.len() + 1).last().unwrap_or(write)
    }

    /// Whether a fact follows from its rule.
    fn follows(&self, fact: &Fact) -> bool {
        let all = &self.analysis.all;
        let (first, second) = fact.steps;
        let shows = |step, version| step == version || self.saw(step, version);
        let (one, other) = (all.call(all.txn(first)), all.call(all.txn(second)));
        let version = |step| {
            let place = all.reported.binary_search_by_key(&step, |(write, _)| *write);
            place.ok().map(|place| all.reported[place].1)
        };
        let by_rule = match fact.rule {
            Rule::Reported => version(first).is_some() && version(first) < version(second),
            Rule::WritesFollowReads => one == other && all.step(second).is_write,
            Rule::Rereads => one == other && first < second,
            Rule::Sequential => one.process == other.process && one.invoked < other.invoked,
            Rule::Linearizable => one.completed < other.invoked,
        };
        by_rule && shows(first, fact.earlier) && shows(second, fact.later)
    }
}
