//! Real processor time of the programs. It shows which of them makes a world slow.

use std::collections::BTreeMap;
use std::time::Duration;

use nix::time::ClockId;
use nix::unistd::Pid;
use tribunal_history::Nanos;

use super::World;
use super::proc_files::{Activity, Fields};
use crate::{HostId, ProcessorUse};

/// Number of programs that are told apart.
const PROGRAMS_MAX: usize = 1024;
/// Time of a process from which its threads are examined.
const NOTABLE: Duration = Duration::from_millis(200);

#[derive(Default)]
pub(super) struct Usage(BTreeMap<String, ProcessorUse>);

impl Usage {
    pub(super) fn into_list(self) -> Vec<ProcessorUse> {
        let mut all = Vec::from_iter(self.0.into_values());
        for usage in &mut all {
            usage.busiest.take_if(|(time, ..)| time.0 <= usage.time.0 / 2);
        }
        all.sort_by_key(|it| std::cmp::Reverse(it.time));
        all
    }
}

/// Processor time of the supervisor.
pub(super) fn own_time() -> Nanos {
    ClockId::CLOCK_PROCESS_CPUTIME_ID.now().map(Duration::from).unwrap_or_default().into()
}

impl World {
    /// Counts a process that is about to end.
    pub(super) fn note_usage(&mut self, id: Pid, name: &str) {
        let time = ClockId::pid_cpu_clock_id(id).and_then(ClockId::now).map(Duration::from);
        let (time, process) = (time.unwrap_or_default(), &self.processes[&id]);
        let is_controller = id == self.first && self.has_controller;
        let program = match self.usage.0.len() {
            _ if is_controller => "the controller".to_owned(),
            ..PROGRAMS_MAX if process.member.host == HostId::CONTROLLER => {
                format!("{name} of the clients")
            }
            ..PROGRAMS_MAX => format!("{name} on {}", process.member.host),
            _ => "other programs".to_owned(),
        };
        let new =
            ProcessorUse { program: program.clone(), time: Nanos::ZERO, calls: 0, busiest: None };
        let usage = self.usage.0.entry(program).or_insert(new);
        (usage.time, usage.calls) = (usage.time + time.into(), usage.calls + process.calls);
        if time >= NOTABLE && process.threads.len() > 1 && !is_controller {
            let times =
                process.threads.iter().filter_map(|it| Some((Activity::of(*it)?.used, *it)));
            let busiest = times.max().map(|(time, thread)| {
                let name = Fields::read(thread, "status").text("Name:").map(String::from);
                (time.into(), thread.as_raw(), name.unwrap_or_default())
            });
            usage.busiest = usage.busiest.take().max(busiest);
        }
    }
}
