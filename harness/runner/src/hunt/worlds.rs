//! Runs of a hunt in virtual worlds.
//!
//! Runs are counted in the order of their numbers, and each count lets the search propose a fixed
//! number of further runs. So nothing depends on the number of jobs. Rounds would do the same, but
//! leave processors idle while the slowest world of each round ends.

use std::collections::{BTreeMap, VecDeque};

use tribunal_history::{GateKind, Status};

use super::RunningHunt;
use super::live::Proposed;
use super::round::{QUIET, Tried};
use super::turns::{Turn, Turns};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::parallel::{Ended, Pool};
use crate::plan::PreparedTest;
use crate::run::world::WorldFile;
use crate::run::{FinishedRun, attempt_with};
use crate::store::discard;

/// Number of runs that are proposed but not counted: at first few, because the first runs teach the
/// most. It limits the useful jobs.
const AHEAD_MIN: u64 = 8;
const AHEAD_MAX: u64 = 128;

/// Runs that are proposed but not counted, each with its number in this hunt.
#[derive(Default)]
struct Window {
    /// Number of the first.
    first: u64,
    turns: VecDeque<Turn>,
    waiting: VecDeque<(u64, Proposed)>,
    ended: BTreeMap<u64, Result<Tried, Failure>>,
    /// Number of the earliest run that is known to end the hunt.
    last: Option<u64>,
}

impl Window {
    fn has_room(&self) -> bool {
        (self.turns.len() as u64) < (AHEAD_MIN + self.first / 2).min(AHEAD_MAX)
    }

    fn is_needed(&self, number: u64) -> bool {
        self.last.is_none_or(|last| number <= last)
    }

    /// Removes the first run if it has ended.
    fn pop(&mut self) -> Option<(Turn, Result<Tried, Failure>)> {
        let tried = self.ended.remove(&self.first)?;
        self.first += 1;
        Some((self.turns.pop_front()?, tried))
    }
}

impl RunningHunt<'_> {
    pub(super) fn search_in_worlds(
        &mut self,
        mut pool: Pool<(u64, Proposed)>,
        mut turns: Turns,
        stop: &InterruptCounter,
    ) -> Result<(), Failure> {
        let (mut window, mut result) = (Window::default(), Ok(()));
        while result.is_ok() && !self.is_over() {
            if self.goes_on(stop) && turns.taken < self.planned.runs && window.has_room() {
                self.propose_next(&mut window, &mut turns);
            } else if let Some(ended) = window.pop() {
                result = self.take(vec![ended]);
            } else if self.goes_on(stop)
                && window.waiting.front().is_some_and(|it| window.is_needed(it.0))
                && pool.has_room()
                && let Some((number, proposed)) = window.waiting.pop_front()
            {
                self.start(&mut pool, number, proposed);
            } else if pool.is_idle() {
                break;
            } else if let Some(Ended { tag: (number, proposed), result: done }) = pool.wait() {
                let turn = &window.turns[(number - window.first) as usize];
                let done = done.map(|done| match stop.is_interrupted() {
                    true => self.uncut(done, &proposed.1),
                    false => done,
                });
                let tried = done.map(|done| self.inspect_world(turn, proposed, done));
                let fails = tried.as_ref().is_ok_and(|it| it.summary.status == Status::Invalid);
                if fails && !self.planned.keep_going {
                    window.last = Some(number);
                    pool.cancel(|(other, _)| *other > number);
                }
                window.ended.insert(number, tried);
            }
        }
        // With one job, these runs would not have begun.
        window.ended.into_values().flatten().for_each(|tried| self.discard(tried.source));
        result
    }

    fn propose_next(&mut self, window: &mut Window, turns: &mut Turns) {
        let targets: Vec<_> = window.turns.iter().filter_map(Turn::target).collect();
        for turn in turns.next_round(self, &targets) {
            let number = window.first + window.turns.len() as u64;
            match turn.propose(&self.search) {
                Ok(proposed) => window.waiting.push_back((number, proposed)),
                Err(failure) => _ = window.ended.insert(number, Err(failure)),
            }
            window.turns.push_back(turn);
        }
    }

    /// Repeats a run with a violation if the end of the budget has cut it. An interrupt comes in
    /// real time, so nobody could replay that run.
    fn uncut(&self, cut: FinishedRun, test: &PreparedTest) -> FinishedRun {
        let row = cut.trial.health_row(GateKind::RepeatsExactly);
        if self.interrupts.is_interrupted() || row.is_none_or(|it| it.passed.is_some()) {
            return cut;
        }
        let test = PreparedTest { context: self.context.clone(), ..test.clone() };
        let Ok(whole) = attempt_with(test, QUIET, &self.planned.fixed) else { return cut };
        let (kept, other) =
            if whole.status() == Status::Invalid { (whole, cut) } else { (cut, whole) };
        discard(self.context, &other.trial.run_id);
        kept
    }

    fn inspect_world(&self, turn: &Turn, proposed: Proposed, done: FinishedRun) -> Tried {
        let file = WorldFile::of_run(self.context, &done.trial.run_id);
        let mut tried = self.inspect(turn, proposed, done);
        if let Some(file) = file {
            let (calls, trace) = file.calls_and_trace();
            tried.summary.trace = trace.0;
            tried.inspection.reach.iter_mut().for_each(|reach| reach.set_calls(calls));
        }
        tried
    }
}
