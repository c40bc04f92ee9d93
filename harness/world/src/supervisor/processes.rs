//! Beginning and end of processes. Nothing else runs until a process has ended completely.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::sys::ptrace;
use nix::unistd::Pid;
use tribunal_history::Random;

use super::World;
use super::code::ProcessCode;
use super::files::FileId;
use super::proc_files::Fields;
use super::refusals::Refused;
use super::shortcuts::Patches;
use super::stops::Stop;
use super::timers::TimerId;
use crate::ids::{HostId, Member, Time};
use crate::sys::{descriptors, tracing};

pub(super) struct Process {
    pub(super) member: Member,
    pub(super) handle: OwnedFd,
    /// The main thread comes first.
    pub(super) threads: Vec<Pid>,
    /// Descriptors that the supervisor has seen in use.
    pub(super) descriptors: BTreeMap<i32, FileId>,
    pub(super) random: Random,
    /// Whether a fault pauses the process.
    pub(super) is_paused: bool,
    /// Beginning of its latest pause.
    paused_at: Time,
    /// Length of all its pauses that have ended.
    pub(super) paused_for: Time,
    /// Whether a signal has stopped it.
    pub(super) is_stopped: bool,
    /// Virtual time that its ended threads have used.
    pub(super) busy: Time,
    /// Number of its calls that have stopped.
    pub(super) calls: u64,
    pub(super) started: Time,
    /// Timers of `setitimer` by kind.
    pub(super) interval_timers: [Option<TimerId>; 3],
    /// Timers of `timer_create` by number.
    pub(super) posix_timers: BTreeMap<i32, TimerId>,
    /// Thread that created the process.
    pub(super) creator: Option<Pid>,
    /// Whether that thread waits in `vfork`.
    pub(super) holds_creator: bool,
    /// Signal that the process gets when that thread ends, or 0.
    pub(super) orphan_signal: i32,
    /// `sigaction` of SIGSEGV, if it has a lasting handler.
    pub(super) fault_handler: Option<[u64; 4]>,
    pub(super) may_lack_fault_handler: bool,
    pub(super) patches: Patches,
    pub(super) code: ProcessCode,
    /// Whether it has a seccomp filter of its own, which may forbid the calls of a patch.
    pub(super) has_filter: bool,
    /// Things that the world has refused it.
    pub(super) refused: BTreeMap<String, Refused>,
}

/// Past processes and boots of a host.
#[derive(Default)]
pub(super) struct Census {
    started: u64,
    /// Ended processes that their parents may not have reaped yet.
    pub(super) zombies: Vec<Pid>,
    pub(super) boots: u64,
}

impl World {
    /// Process that is known to exist, such as the caller of a handler.
    pub(super) fn process(&mut self, id: Pid) -> &mut Process {
        self.processes.get_mut(&id).expect("the process has not ended")
    }

    pub(super) fn census(&mut self, host: HostId) -> &mut Census {
        self.censuses.entry(host).or_default()
    }

    pub(super) fn processes_of(&self, host: HostId, program: Option<u32>) -> Vec<Pid> {
        let owns = |it: Member| it.host == host && program.is_none_or(|id| id == it.program);
        self.processes.iter().filter(|(_, it)| owns(it.member)).map(|(id, _)| *id).collect()
    }

    fn add_process(&mut self, id: Pid, member: Member) -> Result<&mut Process, Errno> {
        self.census(member.host).started += 1;
        let host = self.seed.child_at("host", member.host.0.into());
        let process = Process {
            member,
            handle: descriptors::open_process(id)?,
            threads: Vec::new(),
            descriptors: BTreeMap::new(),
            random: host.child_at("process", self.census(member.host).started).random(),
            is_paused: false,
            paused_at: 0,
            paused_for: 0,
            is_stopped: false,
            busy: 0,
            calls: 0,
            started: self.now,
            interval_timers: [None; 3],
            posix_timers: BTreeMap::new(),
            creator: None,
            holds_creator: false,
            orphan_signal: 0,
            fault_handler: None,
            may_lack_fault_handler: false,
            patches: Patches::default(),
            code: ProcessCode::default(),
            has_filter: false,
            refused: BTreeMap::new(),
        };
        Ok(self.processes.entry(id).or_insert(process))
    }

    pub(super) fn adopt_first(&mut self) -> Result<(), Errno> {
        self.await_stop(self.first);
        self.add_process(self.first, Member { host: HostId::CONTROLLER, program: 0 })?;
        self.add_outside_descriptors(self.first);
        // Before its `exec` it runs our code, at addresses that differ between runs.
        self.add_thread(self.first, self.first, (true, None))
    }

    /// Adds the thread or process that `creator` has just made.
    pub(super) fn adopt_child(&mut self, creator: Pid, is_vfork: bool) {
        if let Err(errno) = self.try_adopt_child(creator, is_vfork) {
            self.fail(format!("cannot follow a child of {}: {errno}", self.describe(creator)));
        }
        self.wake(creator);
    }

    fn try_adopt_child(&mut self, creator: Pid, is_vfork: bool) -> Result<(), Errno> {
        let id = Pid::from_raw(ptrace::getevent(creator)? as i32);
        self.await_stop(id);
        let thread = self.thread(creator);
        let (parent, is_controller, affinity) =
            (thread.process, thread.is_controller, thread.affinity);
        let (number, flags) = (thread.registers.orig_rax as i64, thread.registers.rdi as i32);
        if number == libc::SYS_clone && flags & libc::CLONE_THREAD != 0 {
            return self.add_thread(id, parent, (is_controller, affinity));
        }
        thread.absence = is_vfork.then_some(super::threads::Absence::Vfork);
        let chosen = thread.next_child.take();
        let Process { member, fault_handler, may_lack_fault_handler, .. } = *self.process(parent);
        if let Some(chosen) = chosen.filter(|it| it.host != member.host) {
            self.enter_host(id, chosen.host)?;
        }
        let Process { patches, code, has_filter, .. } = self.process(parent);
        let (patches, code, has_filter) = (patches.clone(), code.clone(), *has_filter);
        let child = self.add_process(id, chosen.unwrap_or(member))?;
        (child.creator, child.holds_creator, child.patches) = (Some(creator), is_vfork, patches);
        (child.code, child.has_filter) = (code, has_filter);
        (child.fault_handler, child.may_lack_fault_handler) =
            (fault_handler, may_lack_fault_handler);
        for (fd, file) in self.process(parent).descriptors.clone() {
            self.set_descriptor(id, fd, Some(file));
        }
        self.add_thread(id, id, (is_controller, affinity))
    }

    pub(super) fn end_absence(&mut self, id: Pid) {
        if let Some(thread) = self.threads.get_mut(&id) {
            thread.absence = None;
            self.wake(id);
        }
    }

    /// Removes what outlives neither `exec` nor the process.
    pub(super) fn forget_program(&mut self, id: Pid) {
        let process = self.process(id);
        (process.fault_handler, process.patches) = (None, Patches::default());
        process.code = ProcessCode::default();
        let timers = std::mem::take(&mut process.posix_timers);
        let is_closed = |fd: &i32| descriptors::copy(&process.handle, *fd).is_err();
        let closed: Vec<_> = process.descriptors.keys().copied().filter(is_closed).collect();
        if std::mem::take(&mut process.holds_creator)
            && let Some(creator) = process.creator
        {
            self.end_absence(creator);
        }
        timers.into_values().for_each(|it| self.remove_timer(it));
        closed.into_iter().for_each(|fd| self.set_descriptor(id, fd, None));
    }

    pub(super) fn set_paused(&mut self, id: Pid, is_paused: bool) {
        if let Some(process) = self.processes.get_mut(&id) {
            match (std::mem::replace(&mut process.is_paused, is_paused), is_paused) {
                (false, true) => process.paused_at = self.now,
                (true, false) => process.paused_for += self.now - process.paused_at,
                _ => {}
            }
            if is_paused {
                self.leave_shared_futexes(id);
            }
            self.wake_ready_threads(id);
        }
    }

    /// Queues the threads that the scheduler has dropped while their process could not run.
    pub(super) fn wake_ready_threads(&mut self, id: Pid) {
        for thread in self.process(id).threads.clone() {
            if self.thread(thread).is_ready {
                self.wake(thread);
            }
        }
    }

    /// Kills a process, and returns when it has ended.
    pub(super) fn kill_process(&mut self, id: Pid) {
        if self.processes.contains_key(&id) {
            tracing::signal(id, None, libc::SIGKILL, None);
            self.end_process(id);
        }
    }

    /// Follows the end of a process that has called `exit_group` or got a fatal signal.
    pub(super) fn end_process_of(&mut self, thread: Pid) {
        let id = self.thread(thread).process;
        let name = self.describe(thread);
        let status = self.end_process(id);
        // Every SIGKILL inside the world goes through `kill_process`.
        if status == libc::SIGKILL {
            self.fail_killed(&name);
        }
    }

    /// Ends the world, because something outside it has killed the process of this name.
    pub(super) fn fail_killed(&mut self, name: &str) {
        self.fail(format!("{name} was killed from outside, perhaps for lack of memory"));
    }

    /// Reaps all threads of a process, and returns its raw status.
    fn end_process(&mut self, id: Pid) -> i32 {
        let fields = Fields::read(id, "status");
        let parent = fields.process("\nPPid:");
        self.note_usage(id, fields.text("Name:").unwrap_or("a program"));
        let threads = self.process(id).threads.clone();
        // A core dump waits for all threads, and the main thread is reported last.
        threads.iter().for_each(|it| tracing::resume(*it, 0));
        let status = threads.iter().rev().fold(0, |_, thread| self.reap_thread(*thread));
        self.forget_program(id);
        let Some(process) = self.processes.remove(&id) else { return status };
        self.settle_refusals(process.member.host, process.refused, status);
        process.interval_timers.into_iter().flatten().for_each(|it| self.remove_timer(it));
        self.wake_changed_futexes(process.member.host);
        self.census(process.member.host).zombies.push(id);
        self.reap_orphans(process.member.host);
        if id == self.first {
            self.ending.status = Some(status);
        }
        if let Some(parent) = parent {
            self.note_end(process.member, parent, status);
            self.notice_signal(parent, None);
        }
        self.signal_orphans(&threads);
        // A timer can end a process between two turns.
        self.collect_kernel_events();
        status
    }

    /// Lets a thread that is ending run to its end, and returns its raw status.
    pub(super) fn reap_thread(&mut self, id: Pid) -> i32 {
        let status = loop {
            tracing::resume(id, 0);
            match self.await_stop(id) {
                Stop::Ended(status) => break status,
                Stop::Lost => break libc::SIGKILL,
                _ => {}
            }
        };
        self.remove_thread(id);
        status
    }

    /// Reaps the zombies that the supervisor has inherited, and forgets those that are gone.
    pub(super) fn reap_orphans(&mut self, host: HostId) {
        let mut zombies = std::mem::take(&mut self.census(host).zombies);
        zombies.retain(|id| {
            !self.threads.contains_key(id)
                && tracing::wait(Some(*id), libc::WNOHANG).is_err()
                && nix::sys::signal::kill(*id, None).is_ok()
        });
        self.census(host).zombies = zombies;
    }

    /// Sends the signals of `PR_SET_PDEATHSIG`.
    pub(super) fn signal_orphans(&mut self, ended: &[Pid]) {
        let is_orphan = |it: &Process| it.creator.is_some_and(|it| ended.contains(&it));
        let orphans =
            self.processes.iter().filter(|(_, it)| it.orphan_signal != 0 && is_orphan(it));
        for (id, signal) in orphans.map(|(id, it)| (*id, it.orphan_signal)).collect::<Vec<_>>() {
            self.send_signal(id, signal);
        }
    }
}
