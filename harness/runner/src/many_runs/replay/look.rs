//! Looks inside a virtual run: captures its packets, lists a node's calls, or stops it.

mod answer;
mod outcome;
mod settings;
mod visit;

pub use settings::{LookSettings, ProcessChoice, StopPlace};

use tribunal_engine::RunFolder;
use tribunal_history::{Status, with_thousands};
use tribunal_world::{Looking, Until};

use super::reproduce::refuse_interrupted;
use super::world::{not_reproduced, other_tribunal, read};
use super::{ReplaySettings, Replayed};
use crate::failure::{Failure, usage};
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::clusters::VIRTUAL;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::world::{Look, SecondRun, WorldFile, has_trace};
use crate::one_run::settings::Settings;
use crate::one_run::store::stored::StoredRun;
use crate::one_run::store::{find_run, repetitions};
use answer::Answer;
use outcome::Outcome;

/// Stored run that is ready to be repeated.
struct Subject<'a> {
    stored: &'a StoredRun,
    file: WorldFile,
    prepared: PreparedTest,
    counter: InterruptCounter,
    /// Note that another build of Tribunal made the run.
    other_tribunal: Option<String>,
}

/// Repeats the virtual run with this name or folder, and watches it.
///
/// # Errors
/// If the settings do not fit the run, or the repetition fails.
pub fn look(
    context: &Context,
    (replay, settings): (&ReplaySettings, &LookSettings),
    name: &str,
) -> Result<Replayed, Failure> {
    let (folder, trial) = find_run(&context.store, name)?;
    let (run, stored) = (folder.id(), StoredRun { folder, trial });
    if stored.trial.plan.cluster != VIRTUAL {
        let help = format!("`tribunal replay {run} --cluster virtual` makes such runs of its plan");
        return Err(usage(format!("run {run} is not virtual, so nobody can look inside"), help));
    }
    refuse_interrupted(&stored)?;
    settings.check(stored.trial.plan.nodes)?;
    let (file, bundle) = read(&stored)?;
    let (system, maelstrom) = (replay.system.clone(), replay.maelstrom.clone());
    let prepared = file.prepare(&Settings { system, maelstrom, ..Settings::default() }, context)?;
    environment::require_room(&context.store, 0)?;
    let (counter, other_tribunal) = (context.count_interrupts()?, other_tribunal(&bundle));
    let subject = Subject { stored: &stored, file, prepared, counter, other_tribunal };
    let looking = settings.create_outputs()?;
    context.say(format!("replay {run}   cluster virtual"));
    settings.secrets_notes().for_each(|note| context.say(note));
    match &settings.until {
        Some(place) => subject.stop(settings, place, looking),
        None => {
            let seen = subject.whole_run(&looking)?.into_look();
            Ok(subject.outcome(settings, seen).replayed(None))
        }
    }
}

impl Subject<'_> {
    fn scratch_place(&self) -> Result<std::path::PathBuf, Failure> {
        repetitions::new_place(&self.prepared.context.store)
    }

    fn whole_run(&self, looking: &Looking) -> Result<SecondRun, Failure> {
        let (first, place) = (&self.stored.folder, self.scratch_place()?);
        self.file.run_again(&self.prepared, first, place, looking, &self.counter)
    }

    /// Gives `then` the stopped world. `traced` is a folder with the trace of the run.
    fn run_until<T>(
        &self,
        traced: &RunFolder,
        looking: &Looking,
        then: impl FnOnce(Look) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let folders = (traced, self.scratch_place()?);
        self.file.run_until(&self.prepared, folders, looking, &self.counter, then)?
    }

    fn outcome(&self, settings: &LookSettings, mut seen: Look) -> Outcome {
        seen.changes.extend(self.other_tribunal.clone());
        Outcome::new(self.stored.folder.id(), settings, seen)
    }

    /// Refuses to build on a repetition that was another run.
    fn require_same(&self, differences: &[String], changes: &[String]) -> Result<(), Failure> {
        let Some(difference) = differences.first() else { return Ok(()) };
        self.prepared.context.say(difference);
        let change = changes.first().or(self.other_tribunal.as_ref());
        Err(not_reproduced(&self.stored.folder.id(), change))
    }

    fn stop(
        &self,
        settings: &LookSettings,
        place: &StopPlace,
        mut looking: Looking,
    ) -> Result<Replayed, Failure> {
        let context = &self.prepared.context;
        // Only a trace shows that the beginning of a run is the same.
        let mut whole = None;
        if !has_trace(&self.stored.folder) {
            context.say("the run kept no trace of its calls, so it is first repeated in full");
            let whole = whole.insert(self.whole_run(&Looking::default())?);
            self.require_same(&whole.differences, &whole.changes)?;
        }
        let traced = whole.as_ref().map_or(&self.stored.folder, SecondRun::folder);
        let (until, answer) = match place {
            StopPlace::At(until) => (*until, None),
            StopPlace::Answer(name) => {
                let answer = self.find_answer(traced, name.as_deref())?;
                (Until::Call(answer.call), Some(answer))
            }
        };
        looking.until = Some(until);
        self.run_until(traced, &looking, |mut seen| {
            let Some(standstill) = seen.sights.standstill.take() else {
                self.require_same(&seen.differences, &seen.changes)?;
                let (time, calls) = (seen.sights.time, with_thousands(seen.calls));
                let help = format!("it ends at {time}, after {calls} calls; give an earlier place");
                if let Some(file) = &settings.pcap {
                    context.say(format!("note: {} has the packets up to the end", file.display()));
                }
                return Err(usage("--until is after the end of the run", help));
            };
            let mut outcome = self.outcome(settings, seen);
            outcome.add_stop(&standstill, answer);
            if !settings.has_command() {
                return Ok(outcome.replayed(None));
            }
            outcome.announce(context);
            let failure = visit::run(context, settings, &standstill).err();
            if self.counter.is_interrupted() {
                return Err(Failure::new(Status::Interrupted, "the command was interrupted", ""));
            }
            Ok(outcome.replayed(failure))
        })
    }

    /// Which send a client took for its answer shows only afterwards, so this needs its own run.
    fn find_answer(&self, traced: &RunFolder, name: Option<&str>) -> Result<Answer, Failure> {
        let operation = answer::Operation::of(&self.stored.trial, name)?;
        self.run_until(traced, &operation.looking(), |seen| {
            self.require_same(&seen.differences, &seen.changes)?;
            operation.answer(&seen.sights.replies)
        })
    }
}
