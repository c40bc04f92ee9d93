//! Simulated cluster: performs a run in virtual time.

mod findings;
mod verify;

pub use verify::trace;
pub(crate) use verify::verify;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Instant;

use tribunal_checkers::Monitor;
use tribunal_cluster::{DriverEvent, Entry};
use tribunal_engine::{OnlineMonitors, Run, RunFolder, RunOptions, RunOutput, RunSummary};
use tribunal_history::{
    CoverageMark, Digest, History, Message, Messages, Nanos, NodeId, Plan, Record, RunState,
    StoredTrace, TraceStep, Trial,
};
use tribunal_nodes::Config;
use tribunal_sim::{
    Conditions, MessageLogOptions, SimOptions, Simulated, TRACE_STEP, Trace, Watch,
    simulate_protocol,
};
use tribunal_systems::Clients;

use crate::one_run::plan::PreparedTest;
use crate::one_run::plan::run_options;
use crate::one_run::run::message_diagram::{MESSAGES_MAX, end_of_diagram};
use findings::{finding, progress};

/// Wall-clock time of the nodes at the start of a run: 2026-01-01 in UTC.
const WALL_CLOCK_START: Nanos = Nanos::from_secs(1_767_225_600);
/// Virtual time after load and recovery at which the simulator stops a run that does not end.
const GRACE_PERIOD: Nanos = Nanos::from_secs(600);

/// Details of a simulation besides its result.
pub(crate) struct SimDetails {
    /// Coverage marks that were reached.
    pub marks: BTreeSet<CoverageMark>,
    /// Digests of all events.
    pub trace: Trace,
    /// Number of events.
    pub events: u64,
    /// Duration in virtual time.
    pub lasted: Nanos,
}

impl SimDetails {
    /// Digests in the format of the bundle.
    pub(crate) fn stored(&self) -> StoredTrace {
        let steps = self.trace.steps().iter().zip(self.trace.times());
        let steps = steps.map(|(digest, at)| TraceStep { at: *at, digest: Digest(*digest) });
        StoredTrace {
            step: TRACE_STEP,
            events: self.events,
            lasted: self.lasted,
            digest: Digest(self.trace.hash()),
            steps: steps.collect(),
        }
    }
}

/// Simulates a plan and writes the record into the run's folder.
pub(crate) fn drive(
    folder: &RunFolder,
    prepared: &PreparedTest,
    options: RunOptions,
    interrupts: &AtomicU32,
) -> (RunOutput, SimDetails) {
    let (mut run_output, details) = simulate_in_memory(prepared, options, None, interrupts);
    let unsaved = folder.write_record(&run_output.record).err();
    run_output.harness_errors.extend(unsaved.map(|error| error.to_string()));
    (run_output, details)
}

/// Simulates a plan without writing files.
pub(crate) fn simulate_in_memory(
    prepared: &PreparedTest,
    options: RunOptions,
    message_log_options: Option<MessageLogOptions>,
    interrupts: &AtomicU32,
) -> (RunOutput, SimDetails) {
    let sim_options = SimOptions { message_log_options, ..sim_options(prepared) };
    simulate_with(
        prepared,
        (Run::simulated(options, &prepared.fitting), prepared.monitors()),
        sim_options,
        interrupts,
    )
}

/// Simulates a plan only for its verdict, which the checkers give. Monitors run only if a violation
/// ends the load.
pub(crate) fn simulate_for_verdict(
    prepared: &PreparedTest,
    interrupts: &AtomicU32,
) -> (RunOutput, SimDetails) {
    let monitors = if prepared.stop_on_violation { prepared.monitors() } else { Vec::new() };
    let run = Run::simulated(run_options(prepared, true), &prepared.fitting);
    simulate_with(prepared, (run, monitors), sim_options(prepared), interrupts)
}

/// Simulates a plan without writing files, and without sending the message `withheld`.
pub(crate) fn simulate_without(
    prepared: &PreparedTest,
    withheld: Option<Message>,
    interrupts: &AtomicU32,
) -> (RunOutput, SimDetails) {
    let sim_options = SimOptions { withheld, ..sim_options(prepared) };
    let run = Run::simulated(run_options(prepared, true), &prepared.fitting);
    simulate_with(prepared, (run, prepared.monitors()), sim_options, interrupts)
}

fn simulate_with(
    prepared: &PreparedTest,
    (mut run, monitors): (Run, Vec<Box<dyn Monitor>>),
    options: SimOptions,
    interrupts: &AtomicU32,
) -> (RunOutput, SimDetails) {
    let began = Instant::now();
    let seen_interrupts = interrupts.load(Ordering::Relaxed);
    let monitors = OnlineMonitors::new(monitors, prepared.stop_on_violation);
    let (mut simulated, monitors) =
        simulate_with_monitors(prepared, monitors, options, &mut run, interrupts);
    simulated.record.set_test(prepared.test().clone());
    let wall = Nanos::from(began.elapsed());
    let details = SimDetails {
        trace: simulated.trace.clone(),
        events: simulated.events,
        lasted: simulated.ended,
        marks: simulated.marks.clone(),
    };
    let record = std::mem::take(&mut simulated.record);
    let run_output = RunOutput {
        health: monitors.row().into_iter().collect(),
        cut_short: interrupts.load(Ordering::Relaxed) > seen_interrupts + 1,
        timings: vec![("simulate".into(), wall)],
        violation: monitors.violation().cloned(),
        ..run_output(prepared, run.summary(), &simulated, record)
    };
    (run_output, details)
}

/// Output of a simulation without monitors and interrupts.
fn run_output(
    prepared: &PreparedTest,
    summary: RunSummary,
    simulated: &Simulated,
    record: Record,
) -> RunOutput {
    let gave_up = |problem| format!("the simulator gave up: {problem}");
    let progress = progress(prepared, &summary, simulated.ended, &record);
    RunOutput {
        health: Vec::new(),
        harness_errors: simulated.problem.iter().map(gave_up).collect(),
        longest_gap: Nanos::ZERO,
        has_nodes: true,
        cut_short: false,
        logs: Vec::new(),
        facts: facts(&prepared.plan, simulated, &record),
        timings: Vec::new(),
        violation: None,
        findings: simulated.violation.iter().map(finding).chain(progress).collect(),
        record,
        summary,
    }
}

/// The steps before and after a simulation, for tests that change the simulator's options.
impl PreparedTest {
    /// Interpreter and options for [`tribunal_sim::simulate`].
    pub fn simulation(&self) -> (Run, SimOptions) {
        (Run::simulated(run_options(self, true), &self.fitting), sim_options(self))
    }

    /// Judges a simulation as one run of a batch.
    pub fn judge(&self, summary: &RunSummary, simulated: &Simulated) -> Trial {
        let output = run_output(self, summary.clone(), simulated, simulated.record.clone());
        let begun = super::trial::begun(String::new(), "", self);
        let (mut trial, _) =
            super::post_run::judged(begun, self, output, Default::default(), &AtomicU32::new(0));
        tribunal_engine::leave_gates_to_batch(&mut trial);
        trial
    }
}

/// Simulates a plan while monitors check the history; a violation can end the load.
fn simulate_with_monitors(
    prepared: &PreparedTest,
    monitors: OnlineMonitors,
    options: SimOptions,
    run: &mut Run,
    interrupts: &AtomicU32,
) -> (Simulated, OnlineMonitors) {
    let mut watch =
        Watcher { monitors, interrupts, seen_interrupts: interrupts.load(Ordering::Relaxed) };
    let protocol = prepared.system.protocol();
    let protocol = protocol.expect("invariant: only systems with a protocol are simulated");
    let simulated = simulate_protocol(protocol, options, run, &mut watch);
    (simulated, watch.monitors)
}

/// Simulates a run again to record the messages before its violation. Says why and returns
/// `None` if the repetition differs. An interrupted run is not repeated, because the repetition
/// would continue past the interrupt.
pub(crate) fn messages(
    folder: &RunFolder,
    prepared: &PreparedTest,
    (trial, record): (&Trial, &Record),
    interrupts: &AtomicU32,
) -> Option<Messages> {
    if trial.state == RunState::Interrupted {
        prepared.context.say("the report has no messages, because the run was interrupted");
        return None;
    }
    let until = end_of_diagram(trial, record);
    let message_log_options = MessageLogOptions { until, max_count: MESSAGES_MAX };
    let options = run_options(prepared, true);
    let (run_output, _) =
        simulate_in_memory(prepared, options, Some(message_log_options), interrupts);
    let messages = run_output.record.messages?;
    if run_output.record.history.events() != record.history.events() {
        prepared
            .context
            .say("warning: the report has no messages, because the repeated simulation differs");
        return None;
    }
    if let Err(error) = folder.replace_json("messages.json", &messages) {
        prepared.context.say(format!("warning: {error}"));
    }
    Some(messages)
}

fn sim_options(prepared: &PreparedTest) -> SimOptions {
    let plan = &prepared.plan;
    let object = prepared.workload.object;
    let without_core =
        || Config { object, ..Config::new(NodeId::all(plan.nodes).collect::<Vec<_>>()) };
    let Clients::Frames(client) = prepared.system.clients(plan, object) else {
        unreachable!("invariant: preparing the test refused systems that cannot be simulated");
    };
    SimOptions {
        core: prepared.system.name(),
        config: prepared.config().unwrap_or_else(without_core),
        client,
        seed: plan.seed,
        conditions: Conditions::read(&plan.options)
            .expect("invariant: preparing the test read these options"),
        random_spans: plan.script.as_ref().and_then(|script| script.weather.clone()),
        wall_start: WALL_CLOCK_START,
        limit: plan.time_limit + plan.recovery_limit + GRACE_PERIOD,
        window: None,
        message_log_options: None,
        withheld: None,
    }
}

/// Facts about the simulation for the report. They are equal on every machine.
fn facts(plan: &Plan, simulated: &Simulated, record: &Record) -> Vec<(String, String)> {
    let marks: Vec<_> = simulated.marks.iter().map(ToString::to_string).collect();
    let operations = (record.history.len() / 2).max(1) as f64;
    let traffic = (simulated.message_bytes > 0).then(|| {
        let [messages, bytes] =
            [simulated.messages, simulated.message_bytes].map(|it| it as f64 / operations);
        ("traffic for each operation", format!("{messages:.2} messages, {bytes:.0} bytes"))
    });
    [
        ("virtual time", simulated.ended.to_string()),
        ("events", simulated.events.to_string()),
        ("messages between nodes", simulated.messages.to_string()),
        ("transport", plan.options.get("transport").map_or("stream", String::as_str).to_owned()),
        ("trace", format!("{:016x}", simulated.trace.hash())),
        ("marks reached", marks.join(", ")),
    ]
    .into_iter()
    .chain(traffic)
    .map(|(name, value)| (name.to_owned(), value))
    .collect()
}

/// Monitors of the history, and interrupts by the user.
struct Watcher<'a> {
    monitors: OnlineMonitors,
    interrupts: &'a AtomicU32,
    seen_interrupts: u32,
}

impl Watch for Watcher<'_> {
    fn look(&mut self, now: Nanos, history: &History) -> Option<DriverEvent> {
        let interrupts = self.interrupts.load(Ordering::Relaxed);
        if interrupts > self.seen_interrupts {
            self.seen_interrupts = interrupts;
            return Some(DriverEvent::Interrupted);
        }
        self.monitors.look(now, history).then_some(DriverEvent::Enough)
    }

    fn note(&mut self, entry: &Entry) {
        self.monitors.note(entry);
    }
}
