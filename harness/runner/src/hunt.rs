//! Hunts: a search for failures that learns from its runs.
//!
//! `search` chooses the runs. The other modules perform them, keep the findings, and carry both
//! from one hunt to the next. In the store each hunt is a batch.

mod blame;
mod clock;
mod counting;
mod evidence;
mod findings;
mod merge;
mod planned;
mod results;
mod round;
mod search;
mod state;

pub use merge::merge_hunts;
pub use planned::HuntSettings;
pub use results::EndedHunt;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use tribunal_history::Status;
use tribunal_history::collect::PushAll;
use tribunal_reports::hunt::{HuntReport, Night};

use crate::batch::folder;
use crate::context::Context;
use crate::environment;
use crate::failure::Failure;
use crate::interrupts::InterruptCounter;
use crate::run::FailureKind;
use crate::run::claims::warn_of_unknown_anomalies;
use crate::settings::Settings;
use clock::Clock;
use counting::Counts;
use evidence::RequiredFaults;
use planned::PlannedHunt;
use search::{Memory, Search};
use state::{State, StateFolder};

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
    let (clock, timed) = Clock::new(context, planned.budget);
    let search = Search::new(&timed, &planned.fixed, planned.search_seed(), memory)?;
    let (_, first) = search.propose(state.next_number)?;
    warn_of_unknown_anomalies(&first);
    let required = RequiredFaults::of(context, &planned.fixed, &first)?;
    environment::require_room(&context.store, 0)?;
    let interrupts = context.count_interrupts()?;
    let mut night = Night::default();
    night.started = environment::wall_clock();
    let shard = planned.shard.map(|it| format!("-{}-of-{}", it.number, it.of)).unwrap_or_default();
    let name = format!("{}-{}-hunt{shard}", night.started.replace(':', "-"), planned.seed);
    let (id, folder, _lock) = folder::create(&context.store, &name)?;
    night.id.clone_from(&id);
    let mut hunt = RunningHunt {
        context,
        planned,
        clock: &clock,
        interrupts,
        report: results::begun(planned, id, &state),
        first_number: state.next_number,
        search,
        state,
        state_folder,
        folder,
        night,
        required,
        counts: Counts::default(),
        unshrunk: Vec::new(),
        statuses: Vec::new(),
        failures: Vec::new(),
    };
    context.say(format!("{}   batch {}", hunt.report.title, hunt.report.id));
    hunt.report.notes.iter().for_each(|note| context.say(format!("  {note}")));
    hunt.save()?;
    clock.run(&mut || {
        hunt.retest_findings(&timed);
        let searched = hunt.search(&timed);
        hunt.failures.push_all(searched.err());
    });
    Ok(hunt.conclude())
}

/// Hunt in progress.
struct RunningHunt<'a> {
    context: &'a Context,
    planned: &'a PlannedHunt,
    clock: &'a Clock,
    /// Interrupts by the user; the end of the budget is none.
    interrupts: InterruptCounter,
    search: Search,
    /// Number that the search gives to the first run of this hunt.
    first_number: u64,
    state: State,
    state_folder: StateFolder,
    /// Folder of the batch.
    folder: PathBuf,
    /// Result so far, without the parts that are computed for each save.
    report: HuntReport,
    night: Night,
    required: RequiredFaults,
    counts: Counts,
    /// Position of each new finding in the report, with its kind and the id of its run.
    unshrunk: Vec<(usize, FailureKind, String)>,
    /// Distinct results that count for the hunt, before `--fail-on`.
    statuses: Vec<Status>,
    /// Errors that ended the search, or prevented the saving of a result.
    failures: Vec<Failure>,
}

impl RunningHunt<'_> {
    /// Performs rounds until the budget, the number of runs, a finding or an interrupt ends them.
    fn search(&mut self, timed: &Context) -> Result<(), Failure> {
        self.clock.interrupt_after(self.planned.budget);
        let stop = timed.count_interrupts()?;
        let (mut saved, mut shown) = (Instant::now(), Instant::now());
        self.measure();
        while !self.is_over() && !stop.is_interrupted() && !self.interrupts.is_interrupted() {
            let (made, found) = (self.report.runs.made, self.report.findings.len());
            let size = self.search.round_size().clamp(1, self.planned.runs - made);
            let numbers = self.first_number + made..self.first_number + made + size;
            for tried in round::perform(&self.search, self.planned, numbers, &stop) {
                if !self.is_over() {
                    self.count(tried)?;
                }
            }
            self.measure();
            if shown.elapsed() >= PROGRESS_INTERVAL {
                let share = self.report.runs.made as f64 / self.planned.runs as f64;
                self.clock.show(self.report.progress(&self.night), share);
                shown = Instant::now();
            }
            if saved.elapsed() >= SAVE_INTERVAL || self.report.findings.len() > found {
                self.save()?;
                saved = Instant::now();
            }
        }
        Ok(())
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
