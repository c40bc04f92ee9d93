//! Runs of a hunt with real programs.
//!
//! A live run starts whenever the machine has room, with all that the search has learnt until then.
//!
//! Virtual runs are counted in the order of their numbers, and each count lets the search propose a
//! fixed number of further runs. So nothing depends on the number of jobs. Rounds would do the same,
//! but leave processors idle while the slowest world of each round ends.

use std::collections::VecDeque;

use tribunal_history::assertions::AssertionCoverage;
use tribunal_history::{GateKind, Status, View};

use super::RunningHunt;
use super::round::{Inspection, Source, Tried};
use super::search::Candidate;
use super::turns::{Turn, Turns};
use crate::failure::Failure;
use crate::many_runs::parallel::{
    Deadline, Flow, Limits, Order, Outcome, Pool, Proposal, Series, drive,
};
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::plan::{PreparedTest, Purpose};
use crate::one_run::run::sim_summary::summarize;
use crate::one_run::run::world::{WorldFile, is_unchecked};
use crate::one_run::run::{FinishedRun, SimSummary, attempt};

/// Number of virtual runs that are proposed but not counted: at first few, because the first runs
/// teach the most. It limits the useful jobs.
const AHEAD_MIN: u64 = 8;
const AHEAD_MAX: u64 = 128;

/// Run as the search has proposed it.
struct Proposed {
    turn: Turn,
    /// `None` if it could not be prepared.
    run: Option<(Candidate, PreparedTest)>,
}

struct LiveSearch<'a, 'b> {
    hunt: &'a mut RunningHunt<'b>,
    turns: Turns,
    /// Turns of the present round that are not proposed yet.
    round: VecDeque<Turn>,
    counted: u64,
    stop: &'a InterruptCounter,
}

impl RunningHunt<'_> {
    pub(super) fn search_live(
        &mut self,
        first: &PreparedTest,
        turns: Turns,
        stop: &InterruptCounter,
    ) -> Result<(), Failure> {
        let pool = Pool::new(self.planned.live_jobs, first, &self.planned.fixed)?;
        let order = if self.planned.is_virtual() { Order::AsProposed } else { Order::AsEnded };
        let mut search = LiveSearch { hunt: self, turns, round: VecDeque::new(), counted: 0, stop };
        let driven = drive(pool, &mut search, order, stop);
        self.report.runs.most_at_once = driven.most_at_once;
        // With one job, cancelled virtual runs would not have begun.
        if order == Order::AsEnded {
            self.report.runs.interrupted += driven.cancelled;
        }
        driven.result
    }
}

impl Series for LiveSearch<'_, '_> {
    type Tag = Proposed;

    fn next(&mut self, uncounted: &[&Proposed]) -> Option<Proposal<Proposed>> {
        let planned = self.hunt.planned;
        let ahead_max = (AHEAD_MIN + self.counted / 2).min(AHEAD_MAX);
        let has_room = !planned.is_virtual() || (uncounted.len() as u64) < ahead_max;
        if self.round.is_empty() && has_room && self.hunt.wants_more(&self.turns) {
            let targets: Vec<_> = uncounted.iter().filter_map(|it| it.turn.target()).collect();
            self.round = self.turns.next_round(self.hunt, &targets).into();
        }
        let turn = self.round.pop_front()?;
        Some(match turn.propose(&self.hunt.search) {
            Ok((candidate, mut prepared)) => {
                // The rest of the run may have a failure that is not known yet.
                prepared.stop_on_violation = !planned.keep_going;
                prepared.purpose = Purpose::Search(self.hunt.position(uncounted.len()));
                prepared.code_view = self.hunt.search.code_view(&candidate, &prepared);
                (Proposed { turn, run: Some((candidate, prepared.clone())) }, Ok(prepared))
            }
            Err(failure) => (Proposed { turn, run: None }, Err(failure)),
        })
    }

    fn ended(&mut self, proposed: Proposed, outcome: Outcome) -> Result<Flow, Failure> {
        let Proposed { turn, run } = proposed;
        let tried = outcome.map(|done| {
            let (candidate, prepared) = run.expect("invariant: only a prepared run starts");
            let done = if self.stop.is_interrupted() { self.uncut(done, &prepared) } else { done };
            self.inspect(&turn, candidate, &prepared, done)
        });
        self.counted += 1;
        self.hunt.take(vec![(turn, tried)])?;
        Ok(if self.hunt.is_over() { Flow::Stop } else { Flow::GoOn })
    }

    fn is_last(&self, run: &FinishedRun) -> bool {
        let planned = self.hunt.planned;
        let fails = run.result().status(View::APART_IN_BATCH) == Status::Invalid;
        fails && planned.is_virtual() && !planned.keep_going
    }
}

impl LiveSearch<'_, '_> {
    /// Repeats a failed virtual run if the end of the budget has cut it, or the check of its
    /// probes. An interrupt comes in real time, so nobody could replay that run.
    fn uncut(&self, cut: FinishedRun, test: &PreparedTest) -> FinishedRun {
        let hunt = &*self.hunt;
        let row = cut.trial.health_row(GateKind::RepeatsExactly);
        let is_cut = is_unchecked(&cut) || row.is_some_and(|it| it.passed.is_none());
        if hunt.interrupts.is_interrupted() || !is_cut {
            return cut;
        }
        let limits = Limits::sparing_until_margin(hunt.clock.began + hunt.planned.budget);
        let whole = Deadline::start(hunt.context, limits).and_then(|(_, context)| {
            attempt(PreparedTest { context, code_view: None, ..test.clone() }, &hunt.planned.fixed)
        });
        let Ok(whole) = whole else { return cut };
        let status = whole.status();
        let decides =
            status == Status::Invalid || is_unchecked(&cut) && status != Status::Interrupted;
        let (kept, other) = if decides { (whole, cut) } else { (cut, whole) };
        other.discard(hunt.context);
        kept
    }

    fn inspect(
        &self,
        turn: &Turn,
        candidate: Candidate,
        prepared: &PreparedTest,
        done: FinishedRun,
    ) -> Tried {
        let mut inspection = Inspection::of(turn, prepared, done.judged());
        let mut summary = summarize(prepared, &done.trial, &done.record);
        let assertions = done.assertions();
        inspection.assertions = AssertionCoverage::of(&assertions);
        if let Some(reach) = &mut inspection.reach {
            reach.add_assertions(&assertions, &done.trial);
        }
        if let Some(file) = WorldFile::in_folder(&done.folder) {
            let (calls, trace) = file.calls_and_trace();
            summary.trace = trace.0;
            if let Some(reach) = &mut inspection.reach {
                reach.set_calls(calls);
            }
        }
        let is_single =
            prepared.system.nodes().max == 1 || self.hunt.planned.fixed.nodes == Some(1);
        let search = &self.hunt.search;
        pass_without_majority(&mut summary, &|it| is_single || search.never_leaves_majority(it));
        // The timeline is that of the run with probes.
        inspection
            .reach
            .take_if(|_| prepared.code_view.as_ref().is_some_and(|it| it.has_disturbed()));
        inspection.code_view.clone_from(&prepared.code_view);
        // A node that crashes at its start also fails the set-up, which must not hide the finding.
        if summary.status != Status::Invalid || is_unchecked(&done) {
            summary.status = done.result().status(View::APART_IN_BATCH);
        }
        if is_unchecked(&done) {
            inspection.doubt = Some("an interrupt before a run without probes".into());
        }
        Tried { candidate, summary, inspection, source: Source::Live(Box::new(done)) }
    }
}

/// A fault that meets operations but leaves no majority gives its gate no result, because another
/// run should show service under it. If none can, as on a single node, the operations suffice.
fn pass_without_majority(summary: &mut SimSummary, is_never_served: &dyn Fn(&str) -> bool) {
    for gate in &mut summary.shared_gates {
        if matches!(gate.kind(), GateKind::OperationsUnder(fault) if is_never_served(&fault)) {
            gate.passed.get_or_insert(true);
        }
    }
}
