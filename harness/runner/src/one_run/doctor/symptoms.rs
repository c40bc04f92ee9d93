//! Mistakes that show in the outcomes and times of the operations under each fault.

use std::collections::BTreeMap;

use tribunal_history::{
    At, Call, Completion, ErrorClass, Event, FaultFamily, FaultRecord, Function, GateKind, History,
    Link, Nanos, Phase, Record, Targets, Trial, Value,
};

use super::{Judged, Row, Tried};
use crate::one_run::clusters::PROCESS;
use crate::one_run::plan::timetable::LATE;

/// Time in which a client sends its request, even on a busy machine.
const SEND: Nanos = Nanos::from_millis(300);
/// Time after which the kernel itself asks again for a connection, if a cut drops packets.
const SECOND_SYN: Nanos = Nanos::from_secs(1);
/// Number of attempts without a fault of which one must succeed.
const ATTEMPTS_MIN: u32 = 10;
const SLOW_DOWN: &str =
    "give a longer --operation-timeout, which also makes the examination slower";

/// Operations of an examination, and the faults that they met.
pub(super) struct Symptoms<'a> {
    trial: &'a Trial,
    history: &'a History,
    calls: Vec<Call>,
    windows: Vec<Window<'a>>,
}

/// Time in which a fault was certainly in force.
struct Window<'a> {
    fault: &'a FaultRecord,
    from: Nanos,
    to: Nanos,
}

impl Window<'_> {
    /// Whether the operation began under the fault, at a node that it affects.
    fn has(&self, call: &Call) -> bool {
        let Some((fault, node)) = self.fault.resolved.as_ref().zip(call.node) else { return false };
        let replies = Link::replies(node);
        (fault.nodes.contains(&node) || fault.links.contains(&replies))
            && self.from <= call.invoked_at
            && call.invoked_at + SEND <= self.to
    }
}

impl<'a> Symptoms<'a> {
    pub(super) fn of(trial: &'a Trial, record: &'a Record) -> Symptoms<'a> {
        let load = trial.phases.iter().find(|span| span.phase == Phase::Load);
        let window = |fault: &'a FaultRecord| {
            let At::Time(at) = fault.planned.at else { return None };
            let from = fault.installed.filter(|_| fault.is_installed())?;
            Some(Window { fault, from, to: load?.began + at + fault.planned.lasts? })
        };
        let windows: Vec<_> = record.faults.iter().filter_map(window).collect();
        Symptoms { trial, history: &record.history, calls: record.history.calls(), windows }
    }

    pub(super) fn functions(&self) -> Vec<Tried> {
        let mut all: BTreeMap<String, Tried> = BTreeMap::new();
        for call in &self.calls {
            let tried = all.entry(name(self.history, call)).or_default();
            let met = self.windows.iter().find(|window| window.has(call));
            let counts = match met.map(|window| window.fault.planned.family) {
                Some(FaultFamily::Client) => &mut tried.cut,
                Some(FaultFamily::Pause) => &mut tried.paused,
                Some(FaultFamily::Kill) => &mut tried.dead,
                _ if self.is_undisturbed(call) => &mut tried.live,
                _ => continue,
            };
            counts[match call.completion {
                Completion::Ok(_) => 0,
                Completion::Fail => 1,
                Completion::Info => 2,
            }] += 1;
        }
        all.into_iter().map(|(f, tried)| Tried { f, ..tried }).collect()
    }

    /// Every function must succeed at some time.
    pub(super) fn service(&self) -> Row {
        let row = |result, found, remedy| Row { name: "functions", result, found, remedy };
        for tried in self.functions() {
            let calls = || self.calls.iter().filter(|call| name(self.history, call) == tried.f);
            if let Some(first) = calls().next().filter(|_| !calls().any(is_ok)) {
                let found =
                    format!("{} never succeeded: {}", tried.f, describe(self.history, first));
                return match tried.live.iter().sum::<u32>() >= ATTEMPTS_MIN {
                    true => row(Judged::Wrong, found, "see clients/stdout.log beside the report"),
                    false => row(Judged::Unknown, found, SLOW_DOWN),
                };
            }
        }
        match self.calls.is_empty() {
            true => row(Judged::Unknown, "the workload made no operation".into(), ""),
            false => row(Judged::Ok, "each succeeds on a live node".into(), ""),
        }
    }

    /// A cut loses the reply and ends with a reset, so only a second request can succeed after it.
    pub(super) fn retries(&self, is_idempotent: bool) -> Row {
        const NAME: &str = "no retries";
        if is_idempotent {
            let found = "the folder says that the servers recognise a repeated request".into();
            return Row { name: NAME, result: Judged::Skipped, found, remedy: "" };
        }
        let (mut cuts, mut repeated) = (0, Vec::new());
        for cut in self.windows_of(FaultFamily::Client) {
            let mut changes = self.sent_into(cut);
            changes.retain(|call| !call.function.is_read());
            cuts += usize::from(!changes.is_empty());
            repeated.extend(changes.into_iter().find(|call| {
                let is_own_doing = self.trial.plan.cluster == PROCESS
                    || ended(call) < call.invoked_at + SECOND_SYN;
                is_ok(call) && ended(call) >= cut.to && is_own_doing
            }));
        }
        let (result, found, remedy) = match repeated[..] {
            [first, _, ..] => (
                Judged::Wrong,
                format!(
                    "a hidden retry: {} was `ok` although its reply was lost and its connection reset",
                    describe(self.history, first)
                ),
                "turn off the retries of the client's library; if the servers recognise a repeated request, write idempotent = true in [client]",
            ),
            [] if cuts >= 2 => {
                (Judged::Ok, "no change succeeded after its reply was lost".into(), "")
            }
            _ => return self.untried(NAME, FaultFamily::Client),
        };
        Row { name: NAME, result, found, remedy }
    }

    /// The run waits longer than it tells the client, so it must never have to give up.
    pub(super) fn deadlines(&self, is_program: bool) -> Row {
        const NAME: &str = "deadlines";
        let row = |result, found, remedy| Row { name: NAME, result, found, remedy };
        if !is_program {
            return row(Judged::Skipped, "the client is built in".into(), "");
        }
        let is_late = |call: &&Call| {
            self.windows.iter().any(|window| window.has(call))
                && ended_with(self.history, call, ErrorClass::Timeout)
        };
        if let Some(late) = self.calls.iter().find(is_late) {
            let late = describe(self.history, late);
            let found = format!("a missed deadline: {late} had no answer {LATE} after its limit");
            return row(Judged::Wrong, found, "answer `info` when `timeout_ms` has passed");
        }
        if self.windows_of(FaultFamily::Pause).all(|pause| self.sent_into(pause).is_empty()) {
            return self.untried(NAME, FaultFamily::Pause);
        }
        row(Judged::Ok, "the client answers in time when its node does not".into(), "")
    }

    /// Nothing that needs a node may succeed while all replies are cut off.
    pub(super) fn client_addresses(&self) -> Row {
        const NAME: &str = "client's addresses";
        let (mut sent, mut passed) = (0, Vec::new());
        for cut in self.windows_of(FaultFamily::Client) {
            let calls = self.sent_into(cut);
            sent += calls.len();
            passed.extend(calls.into_iter().filter(|call| is_ok(call) && ended(call) < cut.to));
        }
        // A client may know the answer itself, as for the release of a lock that it does not hold.
        let paused: Vec<_> = self.windows_of(FaultFamily::Pause).collect();
        let needs_node = |call: &Call| {
            let is_alike = |it: &&Call| name(self.history, it) == name(self.history, call);
            let is_answered = |it: &Call| {
                paused.iter().any(|pause| pause.has(it) && is_ok(it) && ended(it) < pause.to)
            };
            let may_know = matches!(
                call.function,
                Function::Release | Function::Generate | Function::Other(_)
            );
            (!may_know || passed.len() == sent)
                && !self.calls.iter().filter(is_alike).any(is_answered)
        };
        let (result, found, remedy) = match passed.iter().find(|call| needs_node(call)) {
            Some(call) => (
                Judged::Wrong,
                format!(
                    "the client bypasses the cuts: {} was `ok` while all replies were cut off",
                    describe(self.history, call)
                ),
                "connect only to `endpoint`, and let nodes announce {address.PORT}, not {listen.PORT}",
            ),
            None if sent == 0 => return self.untried(NAME, FaultFamily::Client),
            None => (Judged::Ok, "cuts stop the replies".into(), ""),
        };
        Row { name: NAME, result, found, remedy }
    }

    /// A partition must meet the messages of a node, and leave them no other path.
    pub(super) fn node_addresses(&self) -> Row {
        const NAME: &str = "nodes' addresses";
        let row = |result, found, remedy| Row { name: NAME, result, found, remedy };
        let mut checks = self.trial.gates.iter().chain(&self.trial.health);
        if let Some(bypass) = checks.find(|it| it.kind() == GateKind::Separated) {
            let remedy = "let nodes talk only through {address.PORT}; --cluster namespace also \
                          cuts other TCP and UDP, but no cluster cuts Unix sockets";
            return row(
                Judged::Wrong,
                format!("the nodes bypass the cuts: {}", bypass.figure),
                remedy,
            );
        }
        let Some(cut) = self.windows_of(FaultFamily::Partition).next() else {
            return self.untried(NAME, FaultFamily::Partition);
        };
        let node = &cut.fault.planned.targets;
        if cut.fault.effective == Some(true) {
            return row(Judged::Ok, format!("a partition stops messages of {node}"), "");
        }
        let is_served = |call: &Call| {
            *node == Targets::Nodes(call.node.into_iter().collect::<Vec<_>>())
                && is_ok(call)
                && cut.from <= call.invoked_at
                && ended(call) < cut.to
        };
        if cut.fault.effective.is_none() || !self.calls.iter().any(is_served) {
            return self.untried(NAME, FaultFamily::Partition);
        }
        row(
            Judged::Wrong,
            format!(
                "the nodes bypass the cuts, or do not talk: {node} served in a partition that met no message"
            ),
            "let nodes announce and dial {address.PORT}, not {listen.PORT}; or use --cluster namespace",
        )
    }

    fn windows_of(&self, family: FaultFamily) -> impl Iterator<Item = &Window<'a>> {
        self.windows.iter().filter(move |window| window.fault.planned.family == family)
    }

    /// Operations under a fault whose clients were connected, as their last outcomes show.
    fn sent_into(&self, window: &Window<'_>) -> Vec<&Call> {
        let was_connected = |call: &Call| {
            let is_earlier = |it: &&Call| it.process == call.process && it.invoked < call.invoked;
            self.calls.iter().rfind(is_earlier).is_some_and(is_ok)
        };
        self.calls.iter().filter(|call| window.has(call) && was_connected(call)).collect()
    }

    fn is_undisturbed(&self, call: &Call) -> bool {
        self.windows.iter().all(|Window { fault, .. }| {
            Some(ended(call)) < fault.begun || fault.healed.is_some_and(|at| at <= call.invoked_at)
        })
    }

    fn untried(&self, name: &'static str, family: FaultFamily) -> Row {
        let (result, found, remedy) = match self.windows_of(family).next() {
            Some(_) => {
                (Judged::Unknown, format!("too little happened under {family} faults"), SLOW_DOWN)
            }
            None => (Judged::Skipped, format!("these nodes get no {family} faults here"), ""),
        };
        Row { name, result, found, remedy }
    }
}

const fn is_ok(call: &Call) -> bool {
    call.result().is_some()
}

fn ended(call: &Call) -> Nanos {
    call.completed_at.unwrap_or(Nanos::MAX)
}

fn name(history: &History, call: &Call) -> String {
    history.function_name(call.function).to_owned()
}

/// Last event of an operation with its position, which a call does not have for an `info`.
fn completion<'a>(history: &'a History, call: &Call) -> Option<(u32, &'a Event)> {
    let mut later = (call.invoked + 1..).zip(&history.events()[call.invoked as usize + 1..]);
    later.find(|(_, event)| event.process == call.process)
}

pub(super) fn ended_with(history: &History, call: &Call, class: ErrorClass) -> bool {
    completion(history, call).and_then(|(_, event)| history.error(event)) == Some(class.as_str())
}

/// An operation with its time and the client's error, so that the user finds it in the report.
pub(super) fn describe(history: &History, call: &Call) -> String {
    let error = completion(history, call).map(|(at, _)| history.value(history.error_text(at)));
    let error =
        if let Some(Value::Text(text)) = error { format!(" ({text})") } else { String::new() };
    let time = history.clock().instant(call.invoked_at);
    format!("the {} of client {} at {time}{error}", name(history, call), call.process)
}
