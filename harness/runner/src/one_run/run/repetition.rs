//! Repeats a live run if another one can answer what it left open.
//!
//! A repetition can prove a bug, or show that a system only needs more time. It never replaces a
//! violation by a pass.

use tribunal_checkers::{Budget, Checker, NoCrash};
use tribunal_engine::{give_verdict, set_expected_apart};
use tribunal_history::known::Sighting;
use tribunal_history::properties::RECOVERY;
use tribunal_history::{
    Check, EventKind, Finding, GateKind, Nanos, NodeEvent, NodeState, Phase, Record, RunState,
    Status, Trial, Verdict, View,
};

use super::known::{Comparer, go_past_known, has_entries};
use super::recovery::{Patience, is_obstacle};
use super::recovery_time::Recovery;
use super::{FinishedRun, attempt_once};
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::plan::PreparedTest;
use crate::one_run::run::run_log;
use crate::one_run::settings::Settings;

/// Largest number of repetitions of one run.
const REPETITIONS_MAX: usize = 2;
/// Length of the longest load that is repeated. Nobody expects a run of hours to begin again.
const LOAD_MAX: Nanos = Nanos::from_secs(600);

/// Reason for a repetition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Question {
    /// Only a stall of the machine keeps a violation from being a bug.
    Stall,
    /// The system did not recover, or did not answer all final reads, in time.
    Recovery,
    /// A node ended during its first start. Its settings may be wrong.
    Start,
}

impl Question {
    fn of(done: &FinishedRun) -> Option<Question> {
        let trial = &done.trial;
        let failed: Vec<_> =
            trial.gates.iter().filter(|it| it.has_failed()).map(Check::kind).collect();
        if done.unsaved.is_some() || trial.health.iter().any(is_obstacle) {
            None
        } else if !done.has_started() {
            crash_of(&done.record)
                .filter(|_| !done.result().has_new_violation())
                .map(|_| Question::Start)
        } else if done.result().status(View::APART) != Status::Unknown {
            None
        } else if failed.contains(&GateKind::NoStall) {
            Some(Question::Stall)
        } else {
            let has_served = done.record.history.calls().iter().any(|it| it.result().is_some());
            let can_decide = has_served
                && !failed.contains(&GateKind::Claim)
                && !done.result().has_new_violation();
            (can_decide && failed.iter().any(GateKind::is_of_recovery))
                .then_some(Question::Recovery)
        }
    }

    fn reason(self, prepared: &PreparedTest) -> String {
        match self {
            Question::Stall => "a stall of this machine may have caused the violation".to_owned(),
            Question::Start => "a node ended during its start".to_owned(),
            Question::Recovery => format!(
                "the system did not recover within {}, and gets {}",
                prepared.plan.recovery_limit,
                Patience::Extended.limit(&prepared.plan)
            ),
        }
    }

    /// Whether this repetition makes further ones needless.
    fn is_answered_by(self, first: &FinishedRun, again: &FinishedRun) -> bool {
        match self {
            Question::Stall => again.result().status(View::APART) == Status::Invalid,
            Question::Start => again.has_started(),
            // After a quick recovery, time was not what the first run lacked.
            Question::Recovery => {
                // The end of a run also waits for roles and copies, which is no lack of service.
                let took = Recovery::of(again).map_or(Nanos::ZERO, |it| match first.unrecovered {
                    Some(_) => it.time_without_service(),
                    None => it.whole_time(),
                });
                again.result().status(View::APART) == Status::Invalid
                    || again.trial.forbidden_violations().any(|it| it.checker == RECOVERY)
                    || took.times(2) >= again.trial.plan.recovery_limit
                        && Question::of(again) != Some(Question::Stall)
            }
        }
    }
}

/// Performs the run of a prepared plan, repeats it if necessary, and returns the run that counts.
///
/// # Errors
/// As [`attempt_once`].
pub(crate) fn attempt(prepared: PreparedTest, settings: &Settings) -> Result<FinishedRun, Failure> {
    let questions: &[Question] = match prepared.purpose.is_follow_up() {
        // Only these findings take two runs.
        true => &[Question::Recovery, Question::Start],
        false => &[Question::Stall, Question::Recovery, Question::Start],
    };
    super::world::unless_probes_disturb(prepared, &|test| repeating(test, settings, questions))
}

fn repeating(
    mut prepared: PreparedTest,
    settings: &Settings,
    questions: &[Question],
) -> Result<FinishedRun, Failure> {
    go_past_known(&mut prepared);
    if !can_repeat(&prepared) {
        return attempt_once(prepared, settings, Patience::Planned);
    }
    let context = &prepared.context;
    let interrupts = context.count_interrupts()?;
    let first = attempt_once(prepared.clone(), settings, Patience::Planned)?;
    let Some(question) = Question::of(&first).filter(|it| questions.contains(it)) else {
        return Ok(first);
    };
    let patience =
        if question == Question::Recovery { Patience::Extended } else { Patience::Planned };
    let (reason, mut runs) = (question.reason(&prepared), vec![first]);
    // In a virtual world, only more time or another seed makes a run differ from the one before.
    let most = match question {
        _ if !prepared.cluster.is_virtual() => REPETITIONS_MAX,
        Question::Recovery => 1,
        Question::Start => REPETITIONS_MAX,
        Question::Stall => return Ok(runs.remove(0)),
    };
    let mut is_answered = false;
    while !is_answered && runs.len() <= most && !interrupts.is_interrupted() {
        context.say(format!("repeating the run ({} of at most {most}): {reason}", runs.len()));
        let mut next = prepared.clone();
        if question == Question::Start && prepared.cluster.is_virtual() {
            let seed = prepared.plan.seed.child_at("start", runs.len() as u64);
            next.fitting.test.timing.branch(Nanos::ZERO, seed);
        }
        // After a known crash the repetition counts, so its own questions need answers.
        let again = if question == Question::Start && has_entries(&prepared) {
            repeating(next, settings, &[Question::Stall, Question::Recovery])
        } else {
            attempt_once(next, settings, patience)
        };
        match again {
            Ok(again) => {
                is_answered = question.is_answered_by(&runs[0], &again);
                runs.push(again);
            }
            Err(failure) => {
                context.say(format!("warning: the run cannot be repeated: {}", failure.message));
                break;
            }
        }
    }
    if question == Question::Start && is_answered {
        // A second crash may be another one than the known first.
        let blamed = if has_entries(&prepared) { runs.len() - 1 } else { 1 };
        for crashed in &mut runs[..blamed] {
            blame_for_start(crashed);
            compare_late(context, crashed);
        }
    }
    if question == Question::Recovery
        && !is_answered
        && runs.iter().any(|it| it.result().status(View::APART_IN_BATCH) == Status::Valid)
    {
        doubt_recovery(&mut runs[0]);
        compare_late(context, &mut runs[0]);
    }
    Ok(conclude(&prepared, settings, runs, is_answered, &reason))
}

/// A simulation would end the same way, and servers that Tribunal does not start keep the data of
/// the first run.
fn can_repeat(prepared: &PreparedTest) -> bool {
    !prepared.cluster.abilities().repeats_exactly
        && prepared.plan.time_limit <= LOAD_MAX
        && !prepared.system.is_in_process()
        && prepared.system.programs().is_none_or(|it| it.existing().is_none())
}

/// Chooses the run that counts. Of the others, keeps those that have a violation or an error of
/// their own.
fn conclude(
    prepared: &PreparedTest,
    settings: &Settings,
    mut runs: Vec<FinishedRun>,
    is_answered: bool,
    reason: &str,
) -> FinishedRun {
    let context = &prepared.context;
    let count = runs.len();
    let first = |is_meant: &dyn Fn(&FinishedRun) -> bool| runs.iter().position(is_meant);
    let chosen = first(&|it| it.result().status(View::APART) == Status::Invalid)
        .or_else(|| first(&|it| it.result().has_new_violation()))
        .or_else(|| first(&|it| it.status() == Status::Interrupted))
        .unwrap_or(if is_answered { count - 1 } else { 0 });
    let verdicts: Vec<String> = runs.iter().map(|it| it.trial.verdict.to_string()).collect();
    let mut done = runs.remove(chosen);
    for other in runs {
        if other.result().has_only_known() {
            note_known(context, &mut done.trial, &other);
        }
        // The ledger of a broken run may name things that are left to remove.
        if other.trial.forbidden_violations().next().is_some()
            || other.status() == Status::Harness && crash_of(&other.record).is_none()
        {
            run_log::append_run(context, settings, &other);
        } else {
            other.discard(context);
        }
    }
    done.trial.health.push(Check {
        name: "repeated".to_owned(),
        passed: None,
        figure: format!("run {} of {count} ({}): {reason}", chosen + 1, verdicts.join(", ")),
        remedy: String::new(),
        shared: false,
    });
    let written = done.write_again().and_then(|()| {
        super::attempt::write_accepted_junit(&done, settings)?;
        if prepared.purpose.is_follow_up() {
            Ok(())
        } else {
            done.folder.make_latest(&context.store)
        }
    });
    done.unsaved = done.unsaved.or(written.err().map(|error| error.to_string()));
    done
}

/// Makes a crash at the start a violation, because the same settings have worked since.
fn blame_for_start(crashed: &mut FinishedRun) {
    let FinishedRun { trial, record, .. } = crashed;
    let crash = crash_of(record).map(|crash| Finding {
        summary: format!("{} crashes at only some of its starts: {}", crash.subject, crash.summary),
        ..crash
    });
    let (forbidden, _) = set_expected_apart(Vec::from_iter(crash), record, &trial.claim, false);
    if !forbidden.is_empty() {
        (trial.findings, trial.state, trial.harness_error) = (forbidden, RunState::Finished, None);
        give_verdict(trial, Verdict::Valid);
    }
}

/// Compares a violation that only repetitions have shown with the known findings. Beside an earlier
/// one it stays new.
fn compare_late(context: &Context, done: &mut FinishedRun) {
    let FinishedRun { trial, record, folder, .. } = done;
    if Sighting::of_trial(trial).next().is_some() {
        return;
    }
    let comparer =
        Comparer { record, folder: Some(folder), checks: None, budget: &Budget::DEFAULT };
    comparer.apply(trial, &context.known, false);
}

/// Lets the run that counts name the known findings of another attempt, whose files it updates.
fn note_known(context: &Context, counted: &mut Trial, other: &FinishedRun) {
    for row in Sighting::of_trial(&other.trial).map(Sighting::into_row) {
        if !counted.health.contains(&row) {
            counted.health.push(row);
        }
    }
    if let Err(error) = other.write_again() {
        context.say(format!("warning: {error}"));
    }
}

/// Makes a missing recovery an unconfirmed violation, because the system can recover quickly.
fn doubt_recovery(stuck: &mut FinishedRun) {
    let FinishedRun { trial, record, unrecovered, .. } = stuck;
    let (forbidden, _) =
        set_expected_apart(Vec::from_iter(unrecovered.take()), record, &trial.claim, false);
    if !forbidden.is_empty() {
        trial.findings.extend(forbidden);
        let remedy = "read the logs of the nodes in this run";
        trial.gates.push(GateKind::Repeated.check(
            false,
            "the repetitions recovered quickly",
            remedy,
        ));
        give_verdict(trial, Verdict::Valid);
    }
}

/// Exit of a node that neither the harness nor the host has caused.
fn crash_of(record: &Record) -> Option<Finding> {
    let exits = Record { node_events: record.node_events.clone(), ..Record::default() };
    NoCrash.check(&exits, &Budget::DEFAULT).into_iter().find(|it| it.verdict == Verdict::Invalid)
}

/// Error about a node that ended by itself before any fault, in a run without any success. Many
/// servers open their port, and so count as ready, before they refuse their configuration.
pub(super) fn ended_before_service(record: &Record) -> Option<String> {
    let first_fault = record.faults.iter().filter_map(|it| it.begun).min().unwrap_or(Nanos::MAX);
    let error = record.node_events.iter().find_map(|event| match event {
        NodeEvent::State { time, node, state: NodeState::Down, asked: false, detail } => (*time
            < first_fault)
            .then(|| format!("{node} ended before any operation had succeeded: {detail}")),
        _ => None,
    });
    error.filter(|_| record.history.events().iter().all(|it| it.kind != EventKind::Ok))
}

impl FinishedRun {
    fn has_started(&self) -> bool {
        let is_error = self.trial.state == RunState::HarnessError;
        self.has_load() && !(is_error && ended_before_service(&self.record).is_some())
    }

    pub(crate) fn has_load(&self) -> bool {
        self.trial.phases.iter().any(|span| span.phase == Phase::Load)
    }

    /// Whether the run shows something that may be a bug, whatever its verdict.
    pub(crate) fn is_suspect(&self) -> bool {
        let lacks_recovery = |gate: &Check| gate.has_failed() && gate.kind().is_of_recovery();
        self.trial.forbidden_violations().next().is_some()
            || self.unrecovered.is_some()
            || self.trial.gates.iter().any(lacks_recovery)
            || crash_of(&self.record).is_some()
    }
}
