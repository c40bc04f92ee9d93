//! Check that probes decide no verdict. A program that reads its own code can notice them.

use std::sync::Arc;

use tribunal_engine::give_verdict;
use tribunal_history::{Digest, GateKind, Hold, Nanos, Status, Verdict, View};

use super::{WorldFile, announce_repetition, holds};
use crate::failure::Failure;
use crate::observer::BatchPosition;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::identity::Conditions;
use crate::one_run::plan::{CodeView, PreparedTest, Purpose};
use crate::one_run::run::{FinishedRun, Violation};

const WITH_FEWER_HOLDS: &str =
    "a program notices changes of its code, so the run has only the holds that met a thread before";
const WITHOUT_HOLDS: &str =
    "a program notices changes of its code, so the run has no holds at functions";
const UNHOLDABLE: &str = "use a build that does not check its code, or hold a thread at a call";
const UNCHECKED: &str = "an interrupt came before runs without probes had shown that the probes did not cause the failure";
/// Number of further pairs of runs, with and without probes, before a failure is put down to them.
/// Whatever the rate of a real failure, chance puts it down to the probes in under 0.1 % of cases.
const PAIRS: usize = 5;
/// Number of entries for which the probes of all holds together stay in a trial. Each costs a stop.
const TRIED_ENTRIES: u32 = 100_000;

type Perform<'a> = &'a dyn Fn(PreparedTest) -> Result<FinishedRun, Failure>;

/// Performs a test. If it fails only with its probes, returns a run without them.
///
/// # Errors
/// Those of `perform`.
pub(in crate::one_run::run) fn unless_probes_disturb(
    test: PreparedTest,
    perform: Perform<'_>,
) -> Result<FinishedRun, Failure> {
    let has_holds = test.test().timing.holds.iter().any(|it| it.function().is_some());
    // The run that it follows up has had this check.
    if !has_holds || test.purpose.is_follow_up() && !test.may_have_new_programs {
        return unless_view_disturbs(test, perform);
    }
    let trials = Trials { perform, interrupts: test.context.count_interrupts()? };
    let mut run = unless_view_disturbs(test.clone(), perform)?;
    for replacement in [with_narrow_holds, without_holds] {
        let outcome = Outcome::of(&run);
        if !has_failed(outcome.status, test.purpose) {
            break;
        }
        let Some((next, remark)) = replacement(&trials, &test, (&run, &outcome)) else {
            trials.doubt_if_interrupted(&mut run);
            continue;
        };
        test.code_view.iter().for_each(|it| it.note_disturbance());
        run.discard(&test.context);
        let has_lost_holds = next.test().timing.holds.iter().all(|it| it.function().is_none());
        run = perform(next)?;
        run.trial.health.push(GateKind::Remark.row(remark));
        if has_lost_holds && test.purpose.has_written_plan() {
            run.trial.gates.extend(holds::unmet(&test.test().timing.holds, UNHOLDABLE));
            give_verdict(&mut run.trial, Verdict::Valid);
        }
        save(&mut run);
    }
    Ok(run)
}

fn save(run: &mut FinishedRun) {
    run.unsaved = run.unsaved.take().or(run.write_again().err().map(|it| it.to_string()));
}

/// The test with probes only in the moments in which this run has held threads, if that removes
/// its failure.
fn with_narrow_holds(
    trials: &Trials<'_>,
    test: &PreparedTest,
    (run, outcome): (&FinishedRun, &Outcome),
) -> Option<(PreparedTest, &'static str)> {
    let narrow = with_holds(test, WorldFile::in_folder(&run.folder)?.fingerprint.met_holds);
    let first =
        trials.run(&narrow).filter(|it| it.calls.is_some() && !outcome.is_repeated_by(it))?;
    let wide = PreparedTest { code_view: None, ..test.clone() };
    // In a system that never repeats, those moments mean nothing.
    let is_cause = trials.keep_differing(
        pairs_for([outcome, &first]),
        (&narrow, &|it| it.calls == first.calls),
        (&wide, &|it| outcome.is_repeated_by(it)),
    );
    is_cause.then_some((narrow, WITH_FEWER_HOLDS))
}

/// The test without holds at functions, if their probes alone cause the failure of this run.
fn without_holds(
    trials: &Trials<'_>,
    test: &PreparedTest,
    (_, outcome): (&FinishedRun, &Outcome),
) -> Option<(PreparedTest, &'static str)> {
    let (probed, plain) = (with_probes_only(test), with_holds(test, Vec::new()));
    let first = trials.run(&probed).filter(|it| outcome.is_like(it))?;
    let is_cause = trials.is_due_to_probes(&first, &probed, &plain)?;
    is_cause.then_some((plain, WITHOUT_HOLDS))
}

/// As [`unless_probes_disturb`], for the probes that show which functions a run reaches.
fn unless_view_disturbs(test: PreparedTest, perform: Perform<'_>) -> Result<FinishedRun, Failure> {
    let Some(view) = test.code_view.clone().filter(|it| it.probes.is_some()) else {
        return perform(test);
    };
    let trials = Trials { perform, interrupts: test.context.count_interrupts()? };
    let mut run = perform(test.clone())?;
    // The hunt learns only from the first run.
    let other_view = Arc::new(CodeView::new(view.probes.clone(), view.is_trusted));
    let probed = PreparedTest { code_view: Some(other_view), ..test.clone() };
    // Probes could also hide a failure, so a hunt always compares its first run.
    let is_first = test.purpose.position().is_some_and(|it| it.number == 1);
    let plain = PreparedTest { code_view: None, ..test };
    if may_explain(&view, &run, is_first) {
        if trials.is_due_to_probes(&Outcome::of(&run), &probed, &plain) == Some(true) {
            view.note_disturbance();
            run.discard(&plain.context);
            return perform(plain);
        }
        trials.doubt_if_interrupted(&mut run);
    }
    announce_repetition(&plain.context, &run.trial, plain.purpose);
    Ok(run)
}

/// Whether an interrupt has left open if probes have caused the failure of this run.
pub(crate) fn is_unchecked(run: &FinishedRun) -> bool {
    run.failure.as_ref().is_some_and(|it| it.status == Status::Interrupted)
}

/// Runs that are only compared.
struct Trials<'a> {
    perform: Perform<'a>,
    interrupts: InterruptCounter,
}

struct Outcome {
    status: Status,
    violations: Vec<Violation>,
    /// `None` if the run's world did not reach its end.
    calls: Option<(u64, Digest)>,
}

impl Outcome {
    fn of(run: &FinishedRun) -> Outcome {
        let calls = WorldFile::in_folder(&run.folder).map(|it| it.calls_and_trace());
        let status = run.result().status(View::APART_IN_BATCH);
        Outcome { status, violations: run.judged().forbidden(), calls }
    }

    /// Whether another run has this status, and all of these failures.
    fn is_repeated_by(&self, other: &Outcome) -> bool {
        let is_repeated = |own: &Violation| {
            let mut all = other.violations.iter();
            all.any(|it| own.identity().is_repeated_by(&it.signature, Conditions::default()))
        };
        self.status == other.status && self.violations.iter().all(is_repeated)
    }

    /// Whether another run has this status, and breaks the same properties. The place and the
    /// message of a crash may depend on the timing.
    fn is_like(&self, other: &Outcome) -> bool {
        let is_broken = |own: &Violation| {
            other.violations.iter().any(|it| it.signature.property == own.signature.property)
        };
        self.status == other.status && self.violations.iter().all(is_broken)
    }
}

/// Test, with the condition that each of its runs must meet.
type Expectation<'a> = (&'a PreparedTest, &'a dyn Fn(&Outcome) -> bool);

impl Trials<'_> {
    /// `None` after an interrupt, because a run that is cut short differs from every other.
    fn run(&self, test: &PreparedTest) -> Option<Outcome> {
        (!self.interrupts.is_interrupted()).then_some(())?;
        let purpose = Purpose::Try(BatchPosition { number: 1, of: 1, failed: 0 });
        let run = (self.perform)(PreparedTest { purpose, ..test.clone() }).ok()?;
        let outcome = Outcome::of(&run);
        run.discard(&test.context);
        (!self.interrupts.is_interrupted()).then_some(outcome)
    }

    /// Whether both tests meet their conditions in this number of pairs of runs.
    fn keep_differing(&self, pairs: usize, one: Expectation<'_>, other: Expectation<'_>) -> bool {
        let is_met =
            |(test, expected): Expectation<'_>| self.run(test).as_ref().is_some_and(expected);
        (0..pairs).all(|_| is_met(one) && is_met(other))
    }

    /// Whether its probes have given a run of the test `probed` this outcome.
    fn is_due_to_probes(
        &self,
        outcome: &Outcome,
        probed: &PreparedTest,
        plain: &PreparedTest,
    ) -> Option<bool> {
        let first = self.run(plain).filter(|it| it.calls.is_some() && it.calls != outcome.calls)?;
        let second = self.run(plain)?;
        if second.calls == first.calls {
            // The first run may have differed for another reason, such as a cache that it filled.
            let is_plain = |it: &Outcome| it.calls == first.calls;
            let pairs = pairs_for([outcome, &first]);
            return Some(self.keep_differing(
                pairs,
                (probed, &|it| !is_plain(it)),
                (plain, &is_plain),
            ));
        }
        // All runs of this system differ, so only their results can tell.
        let is_alike = |it: &Outcome| outcome.is_repeated_by(it);
        let is_other = |it: &Outcome| !is_alike(it);
        let may_be_cause = is_other(&first) && is_other(&second);
        Some(may_be_cause && self.keep_differing(PAIRS, (probed, &is_alike), (plain, &is_other)))
    }

    /// Marks a failed run as interrupted if that has happened to the runs which had to confirm it.
    fn doubt_if_interrupted(&self, run: &mut FinishedRun) {
        let outcome = Outcome::of(run);
        let accuses = !outcome.violations.is_empty()
            || !matches!(outcome.status, Status::Valid | Status::Unknown | Status::Interrupted);
        if accuses && self.interrupts.is_interrupted() {
            run.failure = Some(Failure::new(Status::Interrupted, UNCHECKED, "repeat the run"));
            run.trial.health.push(GateKind::Remark.row(UNCHECKED));
            save(run);
        }
    }
}

/// Number of pairs that must agree with two different outcomes. A system with little chance in it
/// can seem to repeat for a few runs, which must cost no violation.
fn pairs_for(outcomes: [&Outcome; 2]) -> usize {
    if outcomes.iter().all(|it| it.violations.is_empty()) { 1 } else { PAIRS }
}

/// The test with these holds in the place of its holds at functions.
fn with_holds(test: &PreparedTest, at_functions: Vec<Hold>) -> PreparedTest {
    let mut test = PreparedTest { code_view: None, ..test.clone() };
    let holds = &mut test.fitting.test.timing.holds;
    holds.retain(|it| it.function().is_none());
    holds.extend(at_functions);
    test
}

/// The test with holds at functions that keep no thread. Its run is that without them, unless a
/// program notices their probes.
fn with_probes_only(test: &PreparedTest) -> PreparedTest {
    let mut test = PreparedTest { code_view: None, ..test.clone() };
    let holds = &mut test.fitting.test.timing.holds;
    // A held thread delays the entries for which other probes wait, so here these stay far longer.
    let entries = Hold::ENTRIES_MAX.min(TRIED_ENTRIES / holds.len() as u32);
    for hold in holds.iter_mut().filter(|it| it.function().is_some()) {
        (hold.nth, hold.duration) = (hold.nth.max(entries), Nanos::ZERO);
    }
    test
}

const fn has_failed(status: Status, purpose: Purpose) -> bool {
    match status {
        Status::Valid | Status::Interrupted => false,
        // A hunt has many such runs, and they accuse nobody.
        Status::Unknown => !matches!(purpose, Purpose::Search(_)),
        _ => true,
    }
}

/// Whether the probes of the view could be the reason for the result of this run.
fn may_explain(view: &CodeView, run: &FinishedRun, doubts_a_pass: bool) -> bool {
    let repetition = run.trial.health_row(GateKind::RepeatsExactly);
    let has_failed = match run.result().status(View::APART_IN_BATCH) {
        Status::Interrupted => false,
        // A second run has no probes.
        _ if repetition.is_some_and(|it| it.passed == Some(true)) => false,
        Status::Valid => repetition.is_some() || doubts_a_pass,
        Status::Unknown => repetition.is_some() || !view.is_trusted,
        _ => true,
    };
    has_failed && view.sights.get().is_none_or(|it| it.has_probes)
}
