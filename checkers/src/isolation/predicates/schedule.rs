//! Search for a *schedule*: an order of snapshots and commits in which each read is right.
//!
//! A sweep runs the transactions in the current order. At the first one that breaks a rule, it
//! gives the solver a clause that every schedule satisfies and this order does not. Then it goes
//! back to the first place that changed. The order of the times is nearly right, so that is close.

use std::collections::{BTreeSet, HashMap};

use foldhash::fast::FixedState;

use super::derive::Choices;
use super::order::Order;
use super::solver::{Clause, Ground, Layout, Literal, Solver};
use super::timeline::{Timeline, Timing};
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::NONE;
use crate::isolation::level::{Base, IsolationLevel};
use crate::isolation::reads::INITIAL;

/// A search starts with this many times the budget's states, and never has more in reserve. So it
/// gives up on a hard place as soon in a long history as in a short one.
const RESERVE: u64 = 10;
/// Number of places by which a sweep must advance to earn the budget's states again.
const PLACES_PER_BUDGET: u64 = 250;

/// Number of clauses about one look, after which it gets a flag for each version that it may see.
/// Without them, refuting n versions can take 4^n clauses. With them, each move takes two clauses.
const PLAIN_CLAUSES_MAX: u8 = 4;

/// Timing of an approximation. A stricter one would blame every old snapshot.
const APPROXIMATE: Timing = Timing::Slack(512);

/// Execution of a level with snapshots, or a serial one.
pub(super) struct Schedule {
    pub level: IsolationLevel,
    /// Each transaction twice: at its snapshot and at its commit.
    pub turns: Vec<u32>,
    pub choices: Choices,
}

pub(super) enum Outcome {
    Found(Schedule),
    /// There is no schedule, even if of the absences with several candidates only these count.
    Refuted(Vec<usize>),
    /// The states were not enough.
    Open,
}

/// Series of searches, each of which starts with the order at which the last one ended.
pub(super) struct Scheduler<'a> {
    pub timeline: &'a Timeline<'a>,
    meter: &'a Meter<'a>,
    pub states: u64,
    pub layout: Layout,
    /// States of all searches.
    pub visited: u64,
    /// Whether a search has ended without a result.
    pub has_given_up: bool,
}

/// State of the table at one place of the order.
struct Sweep<'a> {
    timeline: &'a Timeline<'a>,
    windows: Vec<(u32, u32)>,
    /// For each version, the latest end of its window and those of earlier versions of its key.
    latest_ends: Vec<u32>,
    solver: Solver,
    place: u32,
    /// For each key its newest version, and for each version the one that it replaced.
    newest: Vec<u32>,
    replaced: Vec<u32>,
    /// Versions so far, each after the place of its commit.
    written: Vec<(u32, u32)>,
    /// For each look so far, the version that it saw. That of a delete may be its own.
    seen: Vec<u32>,
    /// For each look, the number of its clauses so far.
    clauses: Vec<u8>,
    /// For a look and a version, the flag which says that the look sees that version.
    sights: HashMap<(u32, u32), u32, FixedState>,
    /// In an approximation, the looks that may see anything.
    excused: Option<&'a mut BTreeSet<u32>>,
}

impl<'a> Scheduler<'a> {
    pub(super) fn new(timeline: &'a Timeline<'a>, meter: &'a Meter<'a>, states: u64) -> Self {
        Scheduler {
            timeline,
            meter,
            states,
            layout: timeline.by_times(),
            visited: 0,
            has_given_up: false,
        }
    }

    pub(super) fn search(&mut self, timing: Timing) -> Result<Outcome, Obstacle> {
        match self.timeline.looks.impossible {
            Some(look) => Ok(Outcome::Refuted(self.absences_of(&[look]))),
            None => self.sweep(timing, None),
        }
    }

    /// Orders the transactions as well as it can, and skips the reads that contradict each
    /// other. Returns their absences. Only a suggestion, for a level that needs no schedule.
    pub(super) fn approximate(&mut self) -> Result<Vec<usize>, Obstacle> {
        let mut excused = BTreeSet::from_iter(self.timeline.looks.impossible);
        self.layout = self.timeline.by_times();
        self.sweep(APPROXIMATE, Some(&mut excused))?;
        Ok(self.absences_of(&Vec::from_iter(excused)))
    }

    fn sweep(
        &mut self,
        timing: Timing,
        excused: Option<&mut BTreeSet<u32>>,
    ) -> Result<Outcome, Obstacle> {
        self.meter.poll()?;
        let (timeline, looks) = (self.timeline, self.timeline.looks);
        let windows = timeline.windows(timing);
        let Some(order) = Order::of(timeline.edges(&windows), &self.layout.places) else {
            return Ok(Outcome::Refuted(Vec::new()));
        };
        let (mut latest_ends, mut of_key) = (Vec::new(), vec![0; looks.derived.keys.len()]);
        for version in &looks.derived.rows.versions {
            let latest = &mut of_key[version.key as usize];
            *latest = windows[timeline.commit(version.txn) as usize].1.max(*latest);
            latest_ends.push(*latest);
        }
        let mut sweep = Sweep {
            timeline,
            latest_ends,
            windows,
            solver: Solver::new(order, self.layout.flags.clone(), timeline.owners()),
            place: 0,
            excused,
            newest: vec![INITIAL; looks.derived.keys.len()],
            replaced: vec![INITIAL; looks.derived.rows.versions.len()],
            written: Vec::new(),
            clauses: vec![0; looks.all.len()],
            sights: HashMap::default(),
            seen: vec![INITIAL; looks.all.len()],
        };
        let bytes = self.meter.bytes.get();
        let outcome = self.run(&mut sweep);
        self.meter.bytes.set(bytes);
        let Solver { order, mut flags, .. } = sweep.solver;
        flags.truncate(self.layout.flags.len());
        self.layout = Layout { places: order.places, flags };
        outcome
    }

    fn run(&mut self, sweep: &mut Sweep<'_>) -> Result<Outcome, Obstacle> {
        let reserve = self.states.saturating_mul(RESERVE);
        let (mut left, mut furthest) = (reserve, 0);
        while let Some(clause) = sweep.solver.violated_lesson().or_else(|| sweep.advance()) {
            let progress = sweep.place.saturating_sub(furthest);
            furthest += progress;
            let earned = self.states.saturating_mul(progress.into()) / PLACES_PER_BUDGET;
            left = left.saturating_add(earned).min(reserve);
            if let Err(looks) = sweep.solver.mend(clause) {
                match &mut sweep.excused {
                    Some(excused) if !looks.is_empty() => excused.extend(looks),
                    _ => return Ok(Outcome::Refuted(self.absences_of(&looks))),
                }
                sweep.solver.forget();
            }
            sweep.go_back();
            let work = std::mem::take(&mut sweep.solver.order.work);
            self.visited += work;
            self.meter.pass(work)?;
            // Other means may still decide with the memory that this search gives back.
            if work > left || self.meter.reserve(std::mem::take(&mut sweep.solver.bytes)).is_err() {
                self.has_given_up = true;
                return Ok(Outcome::Open);
            }
            left -= work;
        }
        Ok(Outcome::Found(sweep.schedule()))
    }

    /// Absences of these looks that have several candidates, in order.
    fn absences_of(&self, blamed: &[u32]) -> Vec<usize> {
        let looks = self.timeline.looks;
        let absences = blamed.iter().flat_map(|look| looks.absences(looks.all[*look as usize]));
        let is_open = |absence: &usize| looks.derived.absences[*absence].certain.is_none();
        let mut absences: Vec<usize> = absences.filter(is_open).collect();
        absences.sort_unstable();
        absences
    }
}

impl Sweep<'_> {
    /// Goes on until the order violates a clause; `None` at its end.
    fn advance(&mut self) -> Option<Clause> {
        let timeline = self.timeline;
        while let Some(&vertex) = self.solver.order.vertices.get(self.place as usize) {
            if let Some(&txn) = timeline.txns.get(vertex as usize)
                && self.solver.flags[txn as usize]
            {
                if vertex == timeline.begin(txn)
                    && let Some(clause) = self.read(txn)
                {
                    return Some(clause);
                }
                if vertex == timeline.commit(txn)
                    && let Some(clause) = self.write(txn)
                {
                    return Some(clause);
                }
            }
            self.place += 1;
        }
        None
    }

    /// Takes back the writes from the current place on, or from an earlier one that has changed.
    fn go_back(&mut self) {
        let place = self.place.min(std::mem::replace(&mut self.solver.first_changed, NONE));
        self.solver.order.work += u64::from(std::mem::replace(&mut self.place, place) - place);
        while let Some((_, version)) = self.written.pop_if(|it| it.0 >= place) {
            let key = self.timeline.looks.derived.rows.version(version).key;
            self.newest[key as usize] = self.replaced[version as usize];
        }
    }

    fn read(&mut self, txn: u32) -> Option<Clause> {
        let (timeline, looks) = (self.timeline, self.timeline.looks);
        // The only reads of a transaction with unknown outcome are those of its deletes.
        let has_crashed = looks.derived.calls[txn as usize].result().is_none();
        for number in looks.of_txn(txn) {
            let look = looks.all[number as usize];
            let newest = self.newest[look.key as usize];
            let delete =
                if has_crashed { looks.derived.rows.written_by(txn, look.key) } else { None };
            self.seen[number as usize] = match delete {
                Some(delete) if timeline.exists(delete, &self.solver.flags) => delete,
                _ if looks.fits(look, newest) => newest,
                _ if self.excused.as_ref().is_some_and(|it| it.contains(&number)) => newest,
                _ => {
                    let mut literals = self.remedies(txn, number);
                    if let Some([commits, writes]) = delete.map(|it| timeline.flags_of(it)) {
                        literals
                            .extend([Literal::Flag(writes, true), Literal::Flag(commits, false)]);
                    }
                    return Some(self.clause(literals, Ground::Look(number)));
                }
            };
        }
        None
    }

    /// Ways in which a look can avoid a wrong version in its snapshot: the version commits later,
    /// or never, or a right one replaces it in time.
    fn remedies(&mut self, txn: u32, number: u32) -> Vec<Literal> {
        let (timeline, looks) = (self.timeline, self.timeline.looks);
        let (look, clauses) = (looks.all[number as usize], &mut self.clauses[number as usize]);
        *clauses = clauses.saturating_add(1);
        let has_sights = *clauses > PLAIN_CLAUSES_MAX && look.source == NONE;
        let (snapshot, wrong) = (timeline.begin(txn), self.newest[look.key as usize]);
        let commit = timeline.commit_of(wrong);
        let mut literals = vec![Literal::Before(snapshot, commit)];
        literals.extend(timeline.flags_of(wrong).map(|flag| Literal::Flag(flag, false)));
        let escapes = literals.len();
        let versions = match look.source {
            INITIAL => &[],
            NONE => self.between(looks.derived.rows.of_key.get(look.key), commit, snapshot),
            _ => std::slice::from_ref(&look.source),
        };
        self.solver.order.work += versions.len() as u64;
        for &version in versions {
            let other = timeline.commit_of(version);
            let (follows, is_seen) =
                (Literal::Before(commit, other), Literal::Before(other, snapshot));
            let may_see = self.is_open(follows)
                && self.is_open(is_seen)
                && timeline.writer(version) != txn
                && looks.fits(look, version);
            if !may_see {
                continue;
            }
            // The version needs all four, so any one that is false may stand for it.
            let [commits, writes] = timeline.flags_of(version).map(|it| Literal::Flag(it, true));
            let mut needed = [follows, is_seen, commits, writes].into_iter();
            let Some(missing) = needed.find(|it| !self.solver.is_true(*it)) else { continue };
            if !has_sights {
                literals.push(missing);
                continue;
            }
            let sight = self.sights.entry((number, version));
            let sight = *sight.or_insert_with(|| self.solver.add_flag(snapshot));
            if self.solver.flags[sight as usize] {
                // Only the first of the four depends on the wrong version.
                literals.truncate(if self.solver.is_true(follows) { 0 } else { escapes });
                literals.extend([missing, Literal::Flag(sight, false)]);
                break;
            }
            self.solver.costs[sight as usize] = self.solver.cost(missing);
            literals.push(Literal::Flag(sight, true));
        }
        literals
    }

    /// Part of a key's versions with all that the times allow between two vertices.
    fn between<'v>(&self, versions: &'v [u32], first: u32, last: u32) -> &'v [u32] {
        let since = self.windows[first as usize].0;
        let later =
            &versions[versions.partition_point(|it| self.latest_ends[*it as usize] < since)..];
        let may_precede =
            |it: &u32| self.is_open(Literal::Before(self.timeline.commit_of(*it), last));
        &later[..later.partition_point(may_precede)]
    }

    fn write(&mut self, txn: u32) -> Option<Clause> {
        let timeline = self.timeline;
        let precedes = |one, other| {
            Literal::Before(timeline.commit_of(one), timeline.begin(timeline.writer(other)))
        };
        for &version in timeline.versions.get(txn) {
            if !timeline.exists(version, &self.solver.flags) {
                continue;
            }
            let key = timeline.looks.derived.rows.version(version).key as usize;
            let old = self.newest[key];
            if timeline.level.base == Base::Snapshot
                && old != INITIAL
                && !self.solver.is_true(precedes(old, version))
            {
                let mut literals = vec![precedes(old, version), precedes(version, old)];
                let flags = [old, version].into_iter().flat_map(|it| timeline.flags_of(it));
                literals.extend(flags.map(|flag| Literal::Flag(flag, false)));
                return Some(self.clause(literals, Ground::Writes));
            }
            (self.newest[key], self.replaced[version as usize]) = (version, old);
            self.written.push((self.place, version));
        }
        None
    }

    /// Whether the times and the outcomes allow a literal.
    #[inline]
    fn is_open(&self, literal: Literal) -> bool {
        match literal {
            Literal::Before(first, second) => {
                self.windows[first as usize].0 <= self.windows[second as usize].1
            }
            Literal::Flag(flag, value) => {
                value || self.timeline.is_certain.get(flag as usize) != Some(&true)
            }
        }
    }

    fn clause(&self, mut literals: Vec<Literal>, ground: Ground) -> Clause {
        literals.retain(|it| self.is_open(*it));
        Clause { literals, ground }
    }

    fn schedule(&self) -> Schedule {
        let (timeline, looks) = (self.timeline, self.timeline.looks);
        let mut turns = Vec::new();
        for &vertex in &self.solver.order.vertices {
            if let Some(&txn) = timeline.txns.get(vertex as usize) {
                turns.extend((vertex == timeline.begin(txn)).then_some(txn));
                turns.extend((vertex == timeline.commit(txn)).then_some(txn));
            }
        }
        let mut choices = looks.derived.certain();
        for (choice, &look) in choices.iter_mut().zip(&looks.of_absence) {
            choice.get_or_insert_with(|| looks.derived.rows.value(self.seen[look as usize]));
        }
        Schedule { level: timeline.level, turns, choices }
    }
}
