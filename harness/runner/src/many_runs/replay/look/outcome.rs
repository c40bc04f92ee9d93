//! Result of a look, as text and as data.

use serde::Serialize;
use tribunal_history::{Nanos, NodeId, Status, with_thousands};
use tribunal_reports::clean;
use tribunal_world::{ListedCall, Standstill, StoppedProcess};

use super::LookSettings;
use super::answer::Answer;
use crate::failure::Failure;
use crate::many_runs::replay::Replayed;
use crate::many_runs::replay::world::not_reproduced;
use crate::one_run::context::Context;
use crate::one_run::run::world::Look;
use crate::text::without_controls;

/// Duration from which a call's line shows it. Shorter ones are the mere cost of calls.
const WAIT_MIN: Nanos = Nanos::from_micros(100);

#[derive(Serialize)]
pub(super) struct Outcome {
    run: String,
    /// Whether it is the recorded run up to `time`.
    reproduced: bool,
    time: Nanos,
    calls: u64,
    differences: Vec<String>,
    changed: Vec<String>,
    capture: Option<Capture>,
    listing: Option<Listing>,
    files: Option<String>,
    stop: Option<Stop>,
    /// Whether the user has read the summary, before a command.
    #[serde(skip)]
    is_announced: bool,
}

#[derive(Serialize)]
struct Capture {
    file: String,
    packets: u64,
    left_out: u64,
}

#[derive(Serialize)]
struct Listing {
    node: NodeId,
    left_out: u64,
    calls: Vec<ListedCall>,
}

#[derive(Serialize)]
struct Stop {
    thread: Option<i32>,
    /// Whether the thread has made that call without a stop, and stands at a later one.
    has_run_on: bool,
    call: Option<String>,
    answer: Option<Answer>,
    processes: Vec<StoppedProcess>,
    copy_errors: Vec<(NodeId, String)>,
}

impl Outcome {
    pub(super) fn new(run: String, settings: &LookSettings, seen: Look) -> Outcome {
        let Look { calls, differences, changes, sights } = seen;
        let (packets, left_out) = (sights.packets, sights.packets_left_out);
        let file = settings.pcap.as_ref().map(|it| it.display().to_string());
        let listing = |node| Listing { node, left_out: sights.calls_left_out, calls: sights.calls };
        Outcome {
            run,
            reproduced: differences.is_empty(),
            time: sights.time,
            calls,
            differences,
            changed: changes,
            capture: file.map(|file| Capture { file, packets, left_out }),
            listing: settings.calls.map(listing),
            files: settings.files.as_ref().map(|it| it.display().to_string()),
            stop: None,
            is_announced: false,
        }
    }

    pub(super) fn add_stop(&mut self, standstill: &Standstill, answer: Option<Answer>) {
        self.reproduced &= standstill.is_compared;
        let (thread, call) = standstill.caller.clone().unzip();
        let (processes, copy_errors) =
            (standstill.processes.clone(), standstill.copy_errors.clone());
        let has_run_on = standstill.has_run_on;
        self.stop = Some(Stop { thread, has_run_on, call, answer, processes, copy_errors });
    }

    pub(super) fn announce(&mut self, context: &Context) {
        self.summary(true).iter().for_each(|line| context.say(line));
        self.is_announced = true;
    }

    /// `of_command` is the failure of the user's command.
    pub(super) fn replayed(self, of_command: Option<Failure>) -> Replayed {
        let calls = self.listing.iter().flat_map(|it| &it.calls);
        let mut lines: Vec<_> = calls.map(line_of_call).collect();
        if !self.is_announced {
            lines.extend(self.summary(self.listing.is_none() && self.capture.is_none()));
        }
        let failure = self.failure().or(of_command);
        Replayed {
            status: failure.as_ref().map_or(Status::Valid, |it| it.status),
            document: serde_json::to_value(&self).expect("invariant: an outcome is plain data"),
            lines,
            failure,
        }
    }

    fn failure(&self) -> Option<Failure> {
        if !self.differences.is_empty() {
            return Some(not_reproduced(&self.run, self.changed.first()));
        }
        if !self.reproduced {
            let message = "the stop is after the end of the run's trace, so it is not verified";
            return Some(Failure::new(Status::Unknown, message, "shrink the run, or stop earlier"));
        }
        let (node, error) = self.stop.as_ref()?.copy_errors.first()?;
        let message = format!("the copy of {node}'s files is incomplete: {error}");
        let help = "make room for it, or stop where the node's disk has no fault";
        Some(Failure::new(Status::Environment, message, help))
    }

    fn summary(&self, lists_processes: bool) -> Vec<String> {
        let (run, time, calls) = (&self.run, seconds(self.time), with_thousands(self.calls));
        let mut lines = vec![match (&self.stop, self.reproduced) {
            _ if !self.differences.is_empty() => {
                format!("{run} is not reproduced, so this shows another run")
            }
            (None, _) => format!("reproduced {run}: the same bytes"),
            (Some(_), true) => format!("stopped {run} at {time} s: the same {calls} system calls"),
            (Some(_), false) => format!("stopped {run} at {time} s: not verified"),
        }];
        let mut add = |text: &str| lines.push(format!("  {}", without_controls(text, false)));
        self.differences.iter().chain(&self.changed).for_each(|text| add(text));
        let rest = |count: u64, which: &str| match count {
            0 => String::new(),
            _ => format!("; {} {which} are left out, so narrow the span", with_thousands(count)),
        };
        if let Some(Capture { file, packets, left_out }) = &self.capture {
            let rest = rest(*left_out, "later ones");
            add(&format!("packets in {file}: {}{rest}", with_thousands(*packets)));
        }
        if let Some(Listing { node, left_out, calls }) = &self.listing {
            let rest = rest(*left_out, "earlier ones");
            add(&format!("calls of {node}: {}{rest}", with_thousands(calls.len() as u64)));
        }
        self.files.iter().for_each(|folder| add(&format!("the nodes' files are in {folder}")));
        if let Some(stop) = &self.stop {
            stop.lines(self.calls, lists_processes).iter().for_each(|text| add(text));
        }
        lines
    }
}

impl Stop {
    fn lines(&self, number: u64, lists_processes: bool) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(Answer { operation, node, bytes, is_certain, .. }) = &self.answer {
            let verb = if *is_certain { "answers" } else { "probably answers" };
            lines.push(format!("{node} {verb} {}: {}", clean(operation, 100), clean(bytes, 300)));
        }
        if let Some((thread, call)) = self.thread.zip(self.call.as_ref()) {
            lines.push(match self.has_run_on {
                true => format!("thread {thread} has made {call}, call:{number}, without a stop, and stands at a later call"),
                false => format!("thread {thread} is in {call}, call:{number}"),
            });
        }
        if lists_processes {
            lines.push("  node       id  threads  command".into());
            let mut processes: Vec<_> = self.processes.iter().collect();
            processes.sort_by_key(|it| (it.node.is_none(), it.node));
            lines.extend(processes.into_iter().map(|it| self.line_of_process(it)));
        }
        lines
    }

    fn line_of_process(&self, process: &StoppedProcess) -> String {
        let StoppedProcess { pid, node, threads, command, is_paused, .. } = process;
        let mark = if self.thread.is_some_and(|it| threads.contains(&it)) { '>' } else { ' ' };
        let node = node.map_or("client".into(), |it| it.to_string());
        let program = command.split(' ').next().unwrap_or_default();
        let command = &command[program.rfind('/').map_or(0, |it| it + 1)..];
        let state = if *is_paused { "(paused) " } else { "" };
        format!("{mark} {node:<6} {pid:>6} {:>8}  {state}{}", threads.len(), clean(command, 70))
    }
}

fn line_of_call(call: &ListedCall) -> String {
    let ListedCall { time, took, number, thread, name, arguments, result } = call;
    let number = number.map(|it| format!("call:{it}")).unwrap_or_default();
    let took = took.filter(|it| *it >= WAIT_MIN).map(|it| format!(" <{}>", seconds(it)));
    let (time, arguments) = (seconds(*time), arguments.join(", "));
    let (result, took) = (result.as_deref().unwrap_or("?"), took.unwrap_or_default());
    format!("{time} {number:<12} [{thread}] {name}({arguments}) = {result}{took}")
}

fn seconds(time: Nanos) -> String {
    format!("{}.{:06}", time.to_duration().as_secs(), time.to_duration().subsec_micros())
}
