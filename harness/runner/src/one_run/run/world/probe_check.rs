//! Check that probes decide no verdict. A program that reads its own code can notice them.

use tribunal_history::{Digest, GateKind, Hold, Nanos, Status, View};

use super::WorldFile;
use crate::failure::Failure;
use crate::observer::BatchPosition;
use crate::one_run::plan::{CodeView, PreparedTest, Purpose};
use crate::one_run::run::FinishedRun;

const WITHOUT_HOLDS: &str =
    "a program notices changes of its code, so the run has no holds at functions";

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
    if !has_holds || test.purpose.is_follow_up() {
        return unless_view_disturbs(test, perform);
    }
    let interrupts = test.context.count_interrupts()?;
    let held = unless_view_disturbs(test.clone(), perform)?;
    if !has_failed(&held, test.purpose) || interrupts.is_interrupted() {
        return Ok(held);
    }
    let mut plain = PreparedTest { code_view: None, ..test.clone() };
    plain.fitting.test.timing.holds.retain(|it| it.function().is_none());
    let is_noticed = || {
        let tried = |test: &PreparedTest| {
            let purpose = Purpose::Try(BatchPosition { number: 1, of: 1, failed: 0 });
            let run = perform(PreparedTest { code_view: None, purpose, ..test.clone() }).ok()?;
            let result = (has_failed(&run, test.purpose), calls(&run));
            run.discard(&test.context);
            (!interrupts.is_interrupted()).then_some(result)
        };
        let (_, probed) = tried(&with_probes_only(&test)).filter(|(has_failed, _)| *has_failed)?;
        let (_, first) = tried(&plain).filter(|(_, calls)| calls.is_some() && *calls != probed)?;
        // A system that never repeats would otherwise lose a real failure here.
        (tried(&plain)?.1 == first).then_some(())
    };
    if is_noticed().is_none() {
        return Ok(held);
    }
    test.code_view.iter().for_each(|it| it.note_disturbance());
    held.discard(&test.context);
    let mut run = perform(plain)?;
    run.trial.health.push(GateKind::Remark.row(WITHOUT_HOLDS));
    run.unsaved = run.unsaved.take().or(run.write_again().err().map(|it| it.to_string()));
    Ok(run)
}

/// The test with holds at functions that keep no thread. Its run is that without them, unless a
/// program notices their probes.
fn with_probes_only(test: &PreparedTest) -> PreparedTest {
    let mut test = test.clone();
    let holds = test.fitting.test.timing.holds.iter_mut();
    holds.filter(|it| it.function().is_some()).for_each(|it: &mut Hold| it.duration = Nanos::ZERO);
    test
}

fn has_failed(run: &FinishedRun, purpose: Purpose) -> bool {
    match run.result().status(View::APART_IN_BATCH) {
        Status::Valid | Status::Interrupted => false,
        // A hunt has many such runs, and they accuse nobody.
        Status::Unknown => !matches!(purpose, Purpose::Search(_)),
        _ => true,
    }
}

/// Whether the probes of the view could be the reason for the result of this run.
fn may_explain(view: &CodeView, run: &FinishedRun) -> bool {
    let repetition = run.trial.health_row(GateKind::RepeatsExactly);
    let has_failed = match run.result().status(View::APART_IN_BATCH) {
        Status::Interrupted => false,
        // A second run has no probes.
        _ if repetition.is_some_and(|it| it.passed == Some(true)) => false,
        Status::Valid => repetition.is_some(),
        Status::Unknown => repetition.is_some() || !view.is_trusted,
        _ => true,
    };
    has_failed && view.sights.get().is_none_or(|it| it.has_probes)
}

/// As [`unless_probes_disturb`], for the probes that show which functions a run reaches.
fn unless_view_disturbs(test: PreparedTest, perform: Perform<'_>) -> Result<FinishedRun, Failure> {
    let Some(view) = test.code_view.clone().filter(|it| it.probes.is_some()) else {
        return perform(test);
    };
    let plain = PreparedTest { code_view: None, ..test.clone() };
    // A run that the end of the budget has cut differs from every other.
    let interrupts = plain.context.count_interrupts()?;
    let probed = perform(test)?;
    let differing = || {
        (!interrupts.is_interrupted()).then_some(())?;
        let run = may_explain(&view, &probed).then(|| perform(plain.clone()).ok())??;
        if calls(&run).is_none() || calls(&run) == calls(&probed) {
            run.discard(&plain.context);
            return None;
        }
        Some(run)
    };
    let Some(first) = differing() else { return Ok(probed) };
    // A system that never repeats would otherwise lose a real failure here.
    let second = differing();
    let is_cause = second.as_ref().is_some_and(|it| calls(it) == calls(&first));
    if is_cause {
        view.note_disturbance();
    }
    let (kept, other) = if is_cause { (first, probed) } else { (probed, first) };
    second.iter().chain([&other]).for_each(|it| it.discard(&plain.context));
    Ok(kept)
}

/// `None` if the run's world did not reach its end.
fn calls(run: &FinishedRun) -> Option<(u64, Digest)> {
    WorldFile::in_folder(&run.folder).map(|it| it.calls_and_trace())
}
