//! Supervisor of a world.
//!
//! `scheduler` chooses a thread, and `turn` runs it from one system call to the next. `calls` has
//! the table of these calls and a file for each family. The other files keep the state on which
//! the calls work.

mod branches;
pub(crate) mod call;
mod calls;
pub(crate) mod clock_page;
mod clocks;
mod code;
mod epoll;
mod exec;
mod files;
mod first_process;
mod holds;
mod instructions;
mod loops;
mod machines;
pub(crate) mod memory;
mod names;
mod pace;
mod proc_files;
mod processes;
mod random_device;
mod refusals;
mod requests;
mod scheduler;
pub(crate) mod shortcuts;
mod signals;
mod spins;
mod stops;
mod threads;
mod timers;
mod timing;
mod turn;
mod usage;
mod waiting;
mod watch;

pub(crate) use watch::Watch;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::time::Duration;

use nix::unistd::Pid;
use tribunal_history::Seed;

use crate::ids::{Origin, Time};
use crate::isolation::hosts::Spaces;
use crate::network::Network;
use crate::sys::own_signals;
use crate::trace::Trace;
use crate::{Ending, Gap, GapKind, HostId};

/// Number of different gaps that are named. The others are counted together.
const GAPS_MAX: usize = 100;

/// First process and limits of a world.
pub(crate) struct Setup {
    pub(crate) seed: Seed,
    pub(crate) program: PathBuf,
    pub(crate) args: Vec<OsString>,
    pub(crate) env: Vec<(OsString, OsString)>,
    /// Whether the first process is Tribunal's controller. Its calls then take no time, draw
    /// nothing from the seed and stay out of the trace, so that watching a run does not change it.
    pub(crate) is_controller: bool,
    pub(crate) time_limit: Time,
    pub(crate) real_limit: Duration,
    /// File to create, which every program must be able to map as code.
    pub(crate) clock_file: PathBuf,
    /// One path on each file system that belongs to the world.
    pub(crate) own_folders: Vec<PathBuf>,
    /// Namespaces of the hosts, in their order.
    pub(crate) hosts: Vec<Spaces>,
    pub(crate) has_processors: bool,
    /// See [`WorldOptions::named_entries`](crate::WorldOptions::named_entries).
    pub(crate) named_entries: BTreeSet<String>,
    /// Unbound Unix socket in the machine's network.
    pub(crate) claim: OwnedFd,
    /// Reading of the wall clock at the beginning, in seconds.
    pub(crate) date: u32,
    pub(crate) trace: Option<File>,
    /// Trace of an earlier run to compare with.
    pub(crate) expected: Option<File>,
    /// See [`WorldOptions::code_view`](crate::WorldOptions::code_view).
    pub(crate) code_view: Option<File>,
    pub(crate) watch: Option<Box<Watch>>,
}

/// State of a world.
pub(crate) struct World {
    now: Time,
    origin: Origin,
    seed: Seed,
    timing: timing::Timing,
    branches: branches::Branches,
    holds: holds::Holds,
    /// Whether the nodes see several processors.
    has_processors: bool,
    scheduler: scheduler::Scheduler,
    first: Pid,
    has_controller: bool,
    threads: BTreeMap<Pid, Box<threads::Thread>>,
    processes: BTreeMap<Pid, processes::Process>,
    censuses: BTreeMap<HostId, processes::Census>,
    clocks: clocks::Clocks,
    page: clock_page::ClockPage,
    timers: timers::Timers,
    futexes: calls::Futexes,
    files: files::Files,
    file_status: calls::FileStatus,
    network: Network,
    machines: machines::Machines,
    names: names::Names,
    processor: instructions::Processor,
    shortcuts: shortcuts::Shortcuts,
    code: code::Code,
    delays: pace::Delays,
    usage: usage::Usage,
    trace: Trace,
    watch: Option<Box<Watch>>,
    refusals: refusals::Refusals,
    real_limit: Duration,
    ending: Ending,
}

/// Runs a world until its first process ends. The caller has one thread, and is the first process
/// of a pid namespace whose `/proc` is mounted.
pub(crate) fn supervise(setup: Setup) -> io::Result<Ending> {
    let page = clock_page::ClockPage::create(&setup.clock_file)?;
    let first = first_process::start(&setup)?;
    let _ticks = own_signals::listen()?;
    let clocks = clocks::Clocks::new(setup.date);
    let names = names::Names::new(setup.named_entries, setup.seed, setup.claim);
    let mut world = World {
        now: 0,
        origin: Origin::default(),
        seed: setup.seed,
        timing: timing::Timing::draw(setup.seed.child("timing")),
        branches: branches::Branches::new(setup.seed),
        holds: holds::Holds::default(),
        has_processors: setup.has_processors,
        scheduler: scheduler::Scheduler::new(setup.seed.child("scheduler")),
        first,
        has_controller: setup.is_controller,
        threads: BTreeMap::new(),
        processes: BTreeMap::new(),
        censuses: BTreeMap::new(),
        page,
        timers: timers::Timers::default(),
        futexes: calls::Futexes::new(setup.is_controller.then_some(first)),
        files: files::Files::new()?,
        file_status: calls::FileStatus::new(&setup.own_folders)?,
        network: Network::new(setup.seed.child("network")),
        machines: machines::Machines::new(setup.hosts, &clocks),
        clocks,
        names,
        shortcuts: shortcuts::Shortcuts::default(),
        code: code::Code::new(setup.code_view)?,
        delays: pace::Delays::default(),
        usage: usage::Usage::default(),
        processor: instructions::Processor::default(),
        trace: Trace::new(setup.trace, setup.expected, calls::name_of),
        watch: setup.watch,
        refusals: refusals::Refusals::default(),
        real_limit: setup.real_limit,
        ending: Ending::default(),
    };
    world.adopt_first()?;
    world.run(setup.time_limit);
    crate::sys::traps::remove();
    world.finish()
}

impl World {
    /// Notes something that the world does not model.
    fn gap(&mut self, host: HostId, kind: GapKind, what: impl Into<String>) {
        self.add_gap(self.new_gap(host, kind, what));
    }

    /// Notes a difference from Linux that can also harm the programs of other hosts.
    fn shared_gap(&mut self, host: HostId, what: &str) {
        self.add_gap(Gap { is_shared: true, ..self.new_gap(host, GapKind::Inexact, what) });
    }

    fn new_gap(&self, host: HostId, kind: GapKind, what: impl Into<String>) -> Gap {
        let now = self.origin.history_time(self.now);
        Gap {
            host,
            kind,
            what: what.into(),
            count: 1,
            first: now,
            last: now,
            is_shared: false,
            is_routine: false,
            is_failure: false,
        }
    }

    fn add_gap(&mut self, mut new: Gap) {
        let gaps = &mut self.ending.gaps;
        if gaps.len() >= GAPS_MAX && gaps.iter().all(|it| it.what != new.what) {
            new.what = "further things".to_owned();
        }
        let is_same =
            |it: &&mut Gap| (it.host, it.kind, &it.what) == (new.host, new.kind, &new.what);
        let Some(gap) = gaps.iter_mut().find(is_same) else { return gaps.push(new) };
        gap.count += 1;
        gap.first = gap.first.min(new.first);
        gap.last = new.last;
        gap.is_shared |= new.is_shared;
        gap.is_routine &= new.is_routine;
        gap.is_failure |= new.is_failure;
    }

    /// Gives up after the current turn.
    fn fail(&mut self, reason: impl Into<String>) {
        self.ending.failure.get_or_insert(reason.into());
    }

    fn finish(mut self) -> io::Result<Ending> {
        self.end_watch()?;
        self.end_view()?;
        self.note_leftovers();
        let ending = std::mem::take(&mut self.ending);
        while let Some((&process, _)) = self.processes.last_key_value() {
            self.kill_process(process);
        }
        self.trace.finish()?;
        Ok(Ending {
            calls: self.trace.calls,
            digest: self.trace.digest,
            divergence: self.trace.divergence,
            virtual_ns: self.now,
            delays: self.delays.into_list(),
            usage: self.usage.into_list(),
            supervisor_time: usage::own_time(),
            timing: timing::Timing::draw(self.branches.first_seed.child("timing")).to_string(),
            ..ending
        })
    }
}
