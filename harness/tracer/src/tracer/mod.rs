//! Tracer process: a loop over the stops of all threads of a program and its descendants. It never
//! waits for one particular thread.

mod alarms;
mod attach;
mod buffers;
mod calls;
mod elsewhere;
mod filter;
pub(crate) mod follower;
mod injection;
mod interruptions;
mod mappings;
mod reads;
mod sends;
mod syncs;
mod timeouts;
mod timers;
mod tracee;
mod waits;

use std::collections::BTreeMap;
use std::io;

use nix::sys::ptrace;
use nix::sys::signal::{self, SigSet, Signal};
use nix::unistd::Pid;

pub(crate) use self::attach::attach;
use self::buffers::Redirection;
use self::calls::{Call, Calls};
use self::syncs::{Report, Syncs};
use self::timeouts::Timeout;
use self::tracee::Tracee;
use crate::shared::Settings;
use crate::shared::page::Page;
use crate::stub::vdso::Vdso;
use crate::sys::{self, Resume};

/// Signal of a stop at the entry or exit of a call.
const CALL_STOP: i32 = libc::SIGTRAP | 0x80;

/// Reason to keep a thread stopped, with the number of the hold or the report.
#[derive(Clone, Copy)]
enum Hold {
    Send(u32),
    Sync(u64),
}

#[derive(Default)]
struct Thread {
    call: Option<Call>,
    redirection: Option<Redirection>,
    hold: Option<Hold>,
    /// Wait that its next call continues.
    interrupted_timeout: Option<Timeout>,
    /// Id of its process, once a timer needed it.
    process: Option<Pid>,
    /// Whether it will stop at the next entry or exit of any call.
    is_stepping: bool,
    /// Whether the tracer has interrupted it in an unknown call.
    is_interrupted: bool,
}

impl Thread {
    /// Sends are found by stopping at every call while a hold waits. The filter could not be
    /// turned off, and would slow every write of the whole run.
    fn resume(&mut self, id: Pid, signal: i32, awaits_send: bool) {
        if self.hold.is_none() {
            self.is_stepping = awaits_send || self.call.is_some();
            sys::resume(
                id,
                if self.is_stepping { Resume::ToNextCall } else { Resume::Run },
                signal,
            );
        }
    }
}

struct Tracer {
    threads: BTreeMap<Pid, Thread>,
    calls: Calls,
    /// Settings that all threads follow.
    settings: Settings,
}

impl Tracer {
    /// Starts the helper threads. All signals must be blocked.
    fn new(page: Page, vdso: Vdso) -> io::Result<Self> {
        let page: &Page = Box::leak(Box::new(page));
        spawn(Box::new(|| {
            loop {
                let generation = page.generation();
                wake();
                page.wait(generation);
            }
        }))?;
        let syncs = page.needs.syncs.then(|| Syncs::start(page)).transpose()?;
        let (buffers, timers, alarms, reads) = Default::default();
        let calls = Calls { page, vdso, buffers, timers, alarms, reads, syncs };
        Ok(Self { threads: BTreeMap::new(), calls, settings: page.settings() })
    }

    /// Runs until no tracee is left.
    fn run(mut self) {
        let wake_up = SigSet::from(Signal::SIGCHLD);
        let (mut statuses, mut followed) = (Vec::new(), None);
        loop {
            // Collect first, because the kernel would report the same busy threads again and again.
            loop {
                match sys::next_status() {
                    Ok(Some(status)) => statuses.push(status),
                    Ok(None) => break,
                    Err(_) => return self.calls.catch_up(),
                }
            }
            self.calls.catch_up();
            for (id, status) in statuses.drain(..) {
                self.handle(id, status);
            }
            let reported = self.calls.syncs.as_ref().map_or(0, Syncs::reported);
            let current = Some((self.calls.page.generation(), reported));
            if followed != current {
                followed = current;
                self.follow(reported);
            }
            let _ = wake_up.wait();
        }
    }

    /// Applies new settings and finished syncs to all threads.
    fn follow(&mut self, reported: u64) {
        let page = self.calls.page;
        self.settings = page.settings();
        self.calls.timers.follow(page);
        let awaits_send = page.awaits_send(&self.settings);
        for (&id, thread) in &mut self.threads {
            match (thread.hold, &thread.call) {
                (Some(Hold::Send(hold)), _) if hold == self.settings.hold => {}
                (Some(Hold::Sync(request)), _) if request > reported => {}
                (Some(_), _) => {
                    thread.hold = None;
                    thread.resume(id, 0, awaits_send);
                }
                (_, Some(Call::Wait(wait))) if wait.is_outdated(&self.settings.skews) => {
                    let _ = ptrace::interrupt(id);
                }
                (_, Some(Call::Timeout(timeout))) if timeout.is_outdated(&self.settings.skews) => {
                    let _ = ptrace::interrupt(id);
                }
                _ if awaits_send && !thread.is_stepping => {
                    thread.is_interrupted = ptrace::interrupt(id).is_ok();
                }
                _ => {}
            }
        }
    }

    fn handle(&mut self, id: Pid, status: i32) {
        if !libc::WIFSTOPPED(status) {
            return self.forget(id, false);
        }
        let (event, signal) = (status >> 16, libc::WSTOPSIG(status));
        if event == libc::PTRACE_EVENT_EXEC {
            // The thread that called `exec` now has the id of its process.
            self.forget(ptrace::getevent(id).map_or(id, |it| Pid::from_raw(it as i32)), true);
            self.forget(id, true);
        }
        let Some(mut tracee) = Tracee::load(id) else { return };
        let thread = self.threads.entry(id).or_default();
        let is_interrupted = std::mem::take(&mut thread.is_interrupted);
        let mut delivered = 0;
        match event {
            0 if signal == CALL_STOP => self.calls.step(&mut tracee, thread),
            0 => {
                interruptions::hide(&mut tracee, is_interrupted);
                // After a handler the call fails, and the same call again is a new wait.
                thread.interrupted_timeout.take_if(|_| tracee.handles(signal));
                delivered = signal;
            }
            libc::PTRACE_EVENT_STOP if signal != libc::SIGTRAP => {
                return sys::resume(id, Resume::StayPaused, 0);
            }
            libc::PTRACE_EVENT_STOP => interruptions::hide(&mut tracee, is_interrupted),
            libc::PTRACE_EVENT_SECCOMP => self.calls.enter(&mut tracee, thread),
            libc::PTRACE_EVENT_EXEC => thread.call = self.calls.exec(&tracee),
            _ => {}
        }
        thread.resume(id, delivered, self.calls.page.awaits_send(&self.settings));
    }

    fn forget(&mut self, id: Pid, is_exec: bool) {
        let thread = self.threads.remove(&id).unwrap_or_default();
        if matches!(thread.call, Some(Call::Msync)) {
            // Another thread may get its id.
            self.calls.report(Report::MsyncEnds(id));
        }
        if let Some(redirection) = thread.redirection {
            self.calls.buffers.release(redirection);
        }
        self.calls.timers.forget(id, is_exec);
        self.calls.alarms.forget(id, is_exec);
    }
}

/// Starts a thread that may live as long as the tracer.
fn spawn(work: Box<dyn FnOnce() + Send>) -> io::Result<()> {
    std::thread::Builder::new().spawn(work).map(drop)
}

/// Wakes the loop, which waits for the signal of the next stop.
fn wake() {
    let _ = signal::kill(Pid::this(), Signal::SIGCHLD);
}
