//! Hunts: a search for failures that learns from its runs.
//!
//! `search` chooses the runs. The other modules perform them, keep the findings, and carry both
//! from one hunt to the next. In the store each hunt is a batch.

mod blame;
mod clock;
mod counting;
mod evidence;
mod findings;
mod known;
mod live;
mod live_tries;
mod merge;
mod planned;
mod results;
mod retests;
mod round;
mod search;
mod state;
mod turns;

pub use merge::merge_hunts;
pub use planned::HuntSettings;
pub use results::EndedHunt;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use tribunal_history::Status;
use tribunal_reports::hunt::{HuntReport, Night};

use crate::failure::Failure;
use crate::many_runs::evidence::HuntPolicy;
use crate::many_runs::parallel::{Deadline, Limits, refuse_jobs};
use crate::observer::BatchPosition;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::Violation;
use crate::one_run::run::claims::warn_of_unknown_anomalies;
use crate::one_run::settings::Settings;
use crate::one_run::store::batch_folder;
use clock::Clock;
use counting::Counts;
use planned::PlannedHunt;
use round::Tried;
use search::{Memory, Scope, Search};
use state::{State, StateFolder};
use turns::{Turn, Turns};

/// Time after which the next round is followed by a save. A killed hunt loses no more.
const SAVE_INTERVAL: Duration = Duration::from_secs(30);
/// Shortest time between two descriptions of the progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// Performs a hunt.
///
/// # Errors
/// If a setting is invalid, or the hunt cannot begin.
pub fn hunt(
    context: &Context,
    settings: &Settings,
    own: &HuntSettings,
) -> Result<EndedHunt, Failure> {
    let planned = &PlannedHunt::new(context, settings, own)?;
    let mut state_folder = StateFolder::of(&context.store, planned);
    let (state, memory) = match planned.continues {
        true => (state_folder.state()?, state_folder.take_memory(context)),
        false => (State::default(), Memory::default()),
    };
    let (clock, quiet) = Clock::new(context, planned.budget);
    let of_retests = Limits::interrupting_at(clock.began + planned.retest_budget);
    let (deadline, timed) = Deadline::start(&quiet, of_retests)?;
    let search = Search::new(&timed, &planned.fixed, planned.search_seed(), memory)?;
    // A hunt that does not continue depends on its seed alone.
    let search = if planned.continues { search.with_stored_sizes() } else { search };
    let (_, first) = search.propose(state.next_number)?;
    warn_of_unknown_anomalies(&first);
    if !planned.abilities().runs_in_parallel {
        refuse_jobs(settings, &first)?;
    }
    let scope = Scope::of(&search);
    let owed = state.owed_topics().filter(|topic| scope.is_possible(topic)).cloned().collect();
    let policy = evidence::policy(context, planned, &first, owed)?;
    environment::require_room(&context.store, 0)?;
    let interrupts = context.count_interrupts()?;
    let mut night = Night::default();
    night.started = environment::wall_clock();
    let shard = planned.shard.map(|it| format!("-{}-of-{}", it.number, it.of)).unwrap_or_default();
    let name = format!("{}-{}-hunt{shard}", night.started.replace(':', "-"), planned.seed);
    let (id, folder, _lock) = batch_folder::create(&context.store, &name)?;
    night.id.clone_from(&id);
    let mut hunt = RunningHunt {
        context,
        planned,
        clock: &clock,
        deadline: &deadline,
        interrupts,
        report: results::begun(planned, id, &state),
        search,
        state,
        state_folder,
        folder,
        night,
        scope,
        policy,
        counts: Counts::default(),
        unshrunk: Vec::new(),
        statuses: Vec::new(),
        failures: Vec::new(),
        saved: Instant::now(),
        shown: Instant::now(),
    };
    hunt.report.notes.extend(hunt.search.note_on_nodes());
    context.say(format!("{}   batch {}", hunt.report.title, hunt.report.id));
    hunt.report.notes.iter().for_each(|note| context.say(format!("  {note}")));
    hunt.save()?;
    clock.run(&mut || {
        hunt.retest_findings(&timed);
        let searched = hunt.search(&timed, &first);
        hunt.failures.extend(searched.err());
    });
    Ok(hunt.conclude())
}

/// Hunt in progress.
struct RunningHunt<'a> {
    context: &'a Context,
    planned: &'a PlannedHunt,
    clock: &'a Clock,
    /// End of the regression tests, and then of the search.
    deadline: &'a Deadline,
    /// Interrupts by the user; the end of the budget is none.
    interrupts: InterruptCounter,
    search: Search,
    state: State,
    state_folder: StateFolder,
    /// Folder of the batch.
    folder: PathBuf,
    /// Result so far, without the parts that are computed for each save.
    report: HuntReport,
    night: Night,
    scope: Scope,
    policy: HuntPolicy,
    counts: Counts,
    /// Position of each new finding in the report, with its failure and the id of its run.
    unshrunk: Vec<(usize, Violation, String)>,
    /// Distinct results that count for the hunt, before `--fail-on`.
    statuses: Vec<Status>,
    /// Errors that ended the search, or prevented the saving of a result.
    failures: Vec<Failure>,
    /// Times of the last save and of the last description of the progress.
    saved: Instant,
    shown: Instant,
}

impl RunningHunt<'_> {
    /// Performs runs until the budget, their number, a finding or an interrupt ends them.
    fn search(&mut self, timed: &Context, first: &PreparedTest) -> Result<(), Failure> {
        self.search.require_programs()?;
        self.deadline.set(Limits::interrupting_at(self.clock.began + self.planned.budget));
        let stop = timed.count_interrupts()?;
        self.measure();
        let turns = Turns::new(self.state.next_number, !self.policy.owed.is_empty());
        match self.planned.abilities().runs_in_parallel {
            true => self.search_in_rounds(turns, &stop),
            false => self.search_live(first, turns, &stop),
        }
    }

    /// Counts runs that have ended, until one of them ends the hunt.
    fn take(&mut self, ended: Vec<(Turn, Result<Tried, Failure>)>) -> Result<(), Failure> {
        let found = self.report.findings.len();
        for (turn, tried) in ended {
            if !self.is_over() {
                let made = self.report.runs.made;
                let counted = self.count(tried);
                if matches!(turn, Turn::Drawn(_)) {
                    self.state.next_number += self.report.runs.made - made;
                }
                counted?;
            }
        }
        self.measure();
        if self.shown.elapsed() >= PROGRESS_INTERVAL {
            let share = self.report.runs.made as f64 / self.planned.runs as f64;
            self.clock.show(self.report.progress(&self.night), share);
            self.shown = Instant::now();
        }
        if self.saved.elapsed() >= SAVE_INTERVAL || self.report.findings.len() > found {
            self.save()?;
            self.saved = Instant::now();
        }
        Ok(())
    }

    /// Whether another run may start, unless the budget is over.
    fn wants_more(&self, turns: &Turns) -> bool {
        !self.is_over() && turns.taken < self.planned.runs && !self.interrupts.is_interrupted()
    }

    /// Position of the run that follows this many uncounted ones.
    const fn position(&self, uncounted: usize) -> BatchPosition {
        let runs = &self.report.runs;
        let number = runs.made + uncounted as u64 + 1;
        BatchPosition { number, of: self.planned.runs, failed: runs.invalid }
    }

    fn is_over(&self) -> bool {
        let has_failed = self.statuses.iter().any(|it| [Status::Invalid, Status::Bug].contains(it));
        self.report.runs.made >= self.planned.runs || has_failed && !self.planned.keep_going
    }

    /// Adds a point to the plot.
    fn measure(&mut self) {
        let reached = self.search.memory().reached().iter().map(|(_, count)| count).sum();
        self.night.advance(self.report.runs.made, reached);
        self.night.seconds = self.clock.seconds();
    }

    fn add_status(&mut self, status: Status) {
        if !self.statuses.contains(&status) {
            self.statuses.push(status);
        }
    }
}
