//! Chooses the next runs of a hunt, and learns from those that have ended.
//!
//! A run is either new, or varies a kept run at the moment at which that reached something
//! rare. The search sees only what any system shows, and never asks which bugs are planted.
//!
//! Each run takes its faults from one level of the claim, in sequences that wait for events of
//! earlier runs. A run is kept if it is the first to reach something (`reach`). The cost of a run
//! decides how the rest is done:
//!
//! - Simulations are cheap, so the search learns which settings reach rare things at a low cost
//!   (`cores`, `yields`). It learns after each round, so more jobs than a round has runs do not
//!   help.
//! - Live runs are too few to learn from, so they cycle through fixed styles (`programs`).
//! - Worlds repeat exactly, so a run can also branch from a kept one (`timing`), or crash a node at
//!   a site that a kept run has passed (`sites`).

mod advice;
mod candidate;
mod cores;
mod election_lines;
mod held_functions;
mod memory;
mod menu;
mod programs;
mod reach;
mod reached_code;
mod scope;
mod sequences;
mod sites;
mod sizes;
mod storms;
#[cfg(test)]
mod tests;
mod timing;
mod variation;
mod yields;

pub(crate) use candidate::Candidate;
pub(crate) use memory::Memory;
pub(crate) use programs::{SiteTurn, StorageTurn};
pub(crate) use reach::Reach;
pub(crate) use scope::{Scope, Target};

use std::collections::BTreeSet;
use std::sync::Arc;

use tribunal_history::{FaultProfile, Nanos, Random, Seed, WorldTiming};
use tribunal_workloads::Workload;

use crate::failure::{Failure, usage};
use crate::one_run::clusters::SIM;
use crate::one_run::context::Context;
use crate::one_run::plan::{CodeView, PreparedTest, prepare, workloads_of};
use crate::one_run::run::require_programs;
use crate::one_run::settings::Settings;
use menu::Menu;
use sequences::Sequences;

/// Number of simulations between two updates of the memory. It limits the useful threads.
const SIMULATED_ROUND: u64 = 64;
/// Largest number of draws for one run. A drawn value may contradict one that the user gave.
const DRAWS_MAX: u32 = 50;
/// One in this many bursts finds out again which functions it enters. That costs a stop for each.
const RECOUNTS_APART: u64 = 8;

/// State of a search.
pub(crate) struct Search {
    /// Settings that the user gave; they are never varied.
    given: Settings,
    /// The test with these settings and no faults.
    usual: PreparedTest,
    workloads: Vec<Workload>,
    menu: Menu,
    /// Numbers of nodes with which the system is known to work.
    sizes: BTreeSet<u16>,
    seed: Seed,
    memory: Memory,
}

impl Search {
    /// Begins a search, or continues the one that left `memory`.
    ///
    /// # Errors
    /// If `run` would refuse the settings.
    pub(crate) fn new(
        context: &Context,
        settings: &Settings,
        seed: Seed,
        mut memory: Memory,
    ) -> Result<Search, Failure> {
        let given = Settings { seed: Some(0), ..settings.clone() };
        let usual = prepare(&Settings { nemesis: Some("none".into()), ..given.clone() }, context)?;
        let runs_already = usual.sites.selector.is_some()
            || usual.system.programs().is_some_and(|it| it.existing().is_some());
        if runs_already && settings.nemesis.is_none() {
            let message = "these nodes run already, and a hunt may stop all of them at once";
            return Err(usage(message, "name the faults that they may get with --nemesis"));
        }
        let workloads = match settings.workload {
            Some(_) => vec![usual.workload],
            None => workloads_of(&*usual.system)?,
        };
        let menu = Menu::new(&given, &usual)?;
        let sizes = sizes::stated(&usual);
        memory.code.forget_changed();
        Ok(Search { given, usual, workloads, menu, sizes, seed: seed.child("hunt"), memory })
    }

    /// Checks the programs of all faults at once, because a late run may be the first to use one.
    ///
    /// # Errors
    /// If a program is missing.
    pub(crate) fn require_programs(&self) -> Result<(), Failure> {
        require_programs(&self.usual, &self.menu.names())
    }

    /// Whether no run can show service under this fault, because of the user's `--nemesis`.
    pub(crate) fn never_leaves_majority(&self, fault: &str) -> bool {
        self.menu.never_leaves_majority(fault)
    }

    pub(crate) const fn memory(&self) -> &Memory {
        &self.memory
    }

    fn is_simulated(&self) -> bool {
        self.usual.plan.cluster == SIM
    }

    const fn is_virtual(&self) -> bool {
        self.usual.cluster.is_virtual()
    }

    /// Number of runs to propose before the search learns from them.
    pub(crate) fn round_size(&self) -> u64 {
        if self.usual.cluster.abilities().runs_in_parallel { SIMULATED_ROUND } else { 1 }
    }

    /// The run with this number. It depends only on the seed and the memory.
    ///
    /// # Errors
    /// If no draw fits the user's settings.
    pub(crate) fn propose(&self, number: u64) -> Result<(Candidate, PreparedTest), Failure> {
        let mut random = self.seed.child_at("run", number).random();
        let mut draw = || self.draw(number, &mut random);
        let claimed = (0..DRAWS_MAX).find_map(|_| draw().ok().filter(|it| self.may_choose(&it.1)));
        claimed.map_or_else(|| first_that_fits(draw), Ok)
    }

    /// Whether the claim covers the faults of a test, or the user has named them. Drawn faults can
    /// exceed a limit of their level, and a violation there would fail a correct system.
    fn may_choose(&self, test: &PreparedTest) -> bool {
        let faults = FaultProfile::planned(&test.plan.schedule.faults);
        self.given.nemesis.is_some() || test.claim().rung(&faults).is_some()
    }

    /// As [`Search::propose`], for a targeted run. These have numbers of their own.
    pub(crate) fn propose_targeted(
        &self,
        number: u64,
        target: &Target,
    ) -> Result<(Candidate, PreparedTest), Failure> {
        let mut random = self.seed.child_at("targeted run", number).random();
        first_that_fits(|| {
            let candidate = match self.usual.system.programs() {
                Some(_) => programs::draw_targeted(self, target, &mut random)?,
                None => cores::draw_targeted(self, target, &mut random)?,
            };
            self.prepared(&candidate).map(|test| (candidate, test))
        })
    }

    /// As [`Search::propose`], for a storage run. These have numbers of their own.
    pub(crate) fn propose_storage(
        &self,
        number: u64,
        turn: StorageTurn,
    ) -> Result<(Candidate, PreparedTest), Failure> {
        let mut random = self.seed.child_at("storage run", number).random();
        first_that_fits(|| {
            let candidate = programs::draw_storage(self, turn, &mut random)?;
            self.prepared(&candidate).map(|test| (candidate, test))
        })
    }

    /// As [`Search::propose`], for a site run. These have numbers of their own.
    pub(crate) fn propose_at_site(
        &self,
        number: u64,
        turn: &SiteTurn,
    ) -> Result<(Candidate, PreparedTest), Failure> {
        let mut random = self.seed.child_at("site run", number).random();
        let mut draw = || {
            let candidate = programs::draw_site(self, turn, &mut random)?;
            self.prepared(&candidate).map(|test| (candidate, test))
        };
        let claimed = (0..DRAWS_MAX).find_map(|_| draw().ok().filter(|it| self.may_choose(&it.1)));
        // A level of the claim may have room for no further fault.
        claimed.map_or_else(|| self.propose(random.bits() >> 1), Ok)
    }

    fn draw(&self, number: u64, random: &mut Random) -> Result<(Candidate, PreparedTest), Failure> {
        let candidate = match self.usual.system.programs() {
            Some(_) => {
                programs::with_partial_faults(self, number, programs::draw(self, number, random)?)
            }
            None => cores::draw(self, random)?,
        };
        self.prepared(&candidate).map(|test| (candidate, test))
    }

    fn prepared(&self, candidate: &Candidate) -> Result<PreparedTest, Failure> {
        let mut test = prepare(&candidate.settings(&self.given), &self.usual.context)?;
        test.is_checked_briefly = test.cluster.abilities().has_virtual_time;
        test.fitting.timeline = Some(Arc::default());
        let WorldTiming { branches, mut holds, equipment } = candidate.timing.clone();
        holds.retain(|it| it.function().is_none() || self.memory.code.may_probe());
        let timing = &mut test.fitting.test.timing;
        (timing.branches, timing.holds) = (branches, holds);
        timing.equipment.extend(equipment);
        Ok(test)
    }

    /// The test of a candidate without its faults.
    fn without_faults(&self, candidate: &Candidate) -> Result<PreparedTest, Failure> {
        let mut settings = candidate.settings_without_faults(&self.given);
        // A strict claim would also cover faults that a program never meant to survive.
        settings.strict_claim &= self.usual.system.programs().is_none();
        prepare(&settings, &self.usual.context)
    }

    /// A variation of a kept run of this variant of the protocol; `None` if there is none.
    fn vary(&self, variant: u32, random: &mut Random) -> Result<Option<Candidate>, Failure> {
        let Some((kept, point)) = self.memory.choose(variant, random) else { return Ok(None) };
        let mut candidate = Candidate { is_varied: true, ..kept.clone() };
        let test = self.without_faults(&candidate)?;
        let mut sequences = Sequences::new(self, &test, &candidate, random);
        if !self.is_virtual() {
            variation::vary(&mut candidate, point, &mut sequences);
            return Ok(Some(candidate));
        }
        // A run whose nodes get other disks or clocks differs from its start.
        let equipment =
            |it: &Candidate| self.prepared(it).map(|it| it.fitting.test.timing.equipment);
        candidate.timing.equipment = equipment(&candidate)?;
        sequences.keep_repeatable();
        let mut drawn = (0..DRAWS_MAX).map(|_| {
            let mut varied = candidate.clone();
            variation::vary_in_world(&mut varied, point, &mut sequences);
            varied
        });
        Ok(drawn.find(|it| equipment(it).is_ok_and(|parts| parts == it.timing.equipment)))
    }

    /// View into the nodes' code for the next run. Only worlds have one.
    pub(crate) fn code_view(
        &self,
        candidate: &Candidate,
        test: &PreparedTest,
    ) -> Option<Arc<CodeView>> {
        let code = &self.memory.code;
        let is_due = !code.held.has_recount(&test.plan.workload)
            || candidate.seed.is_multiple_of(RECOUNTS_APART);
        let halves = [Nanos::ZERO, Nanos(test.plan.time_limit.0 / 2)];
        let recounts = if candidate.is_burst() && is_due { halves.into() } else { Vec::new() };
        self.is_virtual().then(|| Arc::new(code.view(recounts)))
    }

    /// Takes the functions that a run has entered. If one is new, the run has reached that too.
    pub(crate) fn learn_code(
        &mut self,
        (candidate, view): (&Candidate, &CodeView),
        has_passed: bool,
        reach: Option<&mut Reach>,
    ) {
        let world = reach.as_ref().and_then(|it| it.world.as_ref());
        let load = world.map(|it| it.load_began..it.load_ended).unwrap_or_default();
        let workload =
            candidate.flags.get("workload").map_or(self.usual.workload.name, String::as_str);
        let new = self.memory.code.learn(view, has_passed, (workload, load));
        reach.into_iter().for_each(|it| it.add_entries(&new));
    }

    /// Takes what a run has reached. Returns the number of new things.
    pub(crate) fn learn(&mut self, candidate: Candidate, reach: Reach) -> usize {
        self.memory.learn(candidate, reach)
    }
}

/// The first of up to [`DRAWS_MAX`] draws that succeeds, or the last error.
fn first_that_fits<T>(mut draw: impl FnMut() -> Result<T, Failure>) -> Result<T, Failure> {
    (1..DRAWS_MAX).find_map(|_| draw().ok()).map_or_else(draw, Ok)
}

/// One of the choices, which are not empty.
fn one_of<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize]
}
