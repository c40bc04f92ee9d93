//! Signals. The kernel keeps them, and delivers each when a thread is next resumed. The supervisor
//! only ends waits, and carries out SIGKILL and SIGSTOP, which would act at once.

use nix::unistd::Pid;

use super::World;
use super::call::Call;
use super::proc_files::Fields;
use crate::sys::tracing;

/// Bit of a signal in a set.
pub(super) const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

const IGNORED_BY_DEFAULT: u64 =
    bit(libc::SIGCHLD) | bit(libc::SIGURG) | bit(libc::SIGWINCH) | bit(libc::SIGCONT);

/// Sets of signals of one thread.
#[derive(Default)]
pub(super) struct SignalState {
    pub(super) pending: u64,
    pub(super) blocked: u64,
    pub(super) caught: u64,
    /// The kernel keeps even these for a traced thread.
    pub(super) ignored: u64,
}

impl SignalState {
    pub(super) fn of(thread: Pid) -> SignalState {
        let fields = Fields::read(thread, "status");
        let [own, shared, blocked, ignored, caught] =
            ["\nSigPnd:", "\nShdPnd:", "\nSigBlk:", "\nSigIgn:", "\nSigCgt:"]
                .map(|name| fields.number(name, 16).unwrap_or(0));
        let ignored = ignored | (IGNORED_BY_DEFAULT & !caught);
        SignalState { pending: own | shared, blocked, caught, ignored }
    }
}

impl World {
    /// State of a thread's signals; all sets may be empty if none is pending.
    pub(super) fn signals_of(&mut self, id: Pid) -> SignalState {
        let thread = self.thread(id);
        let state =
            if thread.may_have_signal { SignalState::of(id) } else { SignalState::default() };
        thread.may_have_signal = state.pending != 0;
        state
    }

    pub(super) fn send_signal(&mut self, process: Pid, signal: i32) {
        self.send_signal_with(process, None, signal, None);
    }

    pub(super) fn signal_thread(&mut self, id: Pid, signal: i32, info: Option<[u64; 4]>) {
        if let Some(thread) = self.threads.get(&id) {
            self.send_signal_with(thread.process, Some(id), signal, info);
        }
    }

    /// Sends a signal to the caller.
    pub(super) fn raise(&mut self, call: &Call, signal: i32) {
        self.signal_thread(call.thread, signal, None);
    }

    pub(super) fn send_signal_with(
        &mut self,
        process: Pid,
        thread: Option<Pid>,
        signal: i32,
        info: Option<[u64; 4]>,
    ) {
        if self.processes.contains_key(&process) && !self.carry_out_signal(process, signal) {
            tracing::signal(process, thread, signal, info);
            self.notice_signal(process, thread);
        }
    }

    /// Kills, stops or continues a process. Returns true if the kernel must not see the signal.
    pub(super) fn carry_out_signal(&mut self, id: Pid, signal: i32) -> bool {
        let Some(process) = self.processes.get_mut(&id) else { return true };
        match signal {
            libc::SIGKILL => self.kill_process(id),
            libc::SIGSTOP => {
                process.is_stopped = true;
                // Its parent may wait for this.
                let creator = process
                    .creator
                    .filter(|it| self.threads.get(it).is_some_and(|it| it.wait.began.is_some()));
                creator.into_iter().for_each(|it| self.wake(it));
                self.leave_shared_futexes(id);
            }
            libc::SIGCONT => {
                process.is_stopped = false;
                self.wake_ready_threads(id);
            }
            _ => {}
        }
        matches!(signal, libc::SIGKILL | libc::SIGSTOP)
    }

    pub(super) fn stop_process_of(&mut self, thread: Pid) {
        let process = self.thread(thread).process;
        self.process(process).is_stopped = true;
        self.wake(thread);
    }

    /// Wakes the threads that may take a new signal.
    pub(super) fn notice_signal(&mut self, id: Pid, only: Option<Pid>) {
        let Some(process) = self.processes.get(&id) else { return };
        let threads = only.map_or_else(|| process.threads.clone(), |it| vec![it]);
        if threads.len() > 1 {
            // Linux prefers the main thread, and programs such as Python rely on that.
            self.scheduler.urgent.push_front(id);
            self.scheduler.ends_turn = true;
        }
        for thread in threads {
            self.thread(thread).may_have_signal = true;
            self.wake(thread);
        }
        self.notify_signal_files(id);
    }
}
