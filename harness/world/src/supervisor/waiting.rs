//! Waits in calls. No thread sleeps in the kernel: it stays stopped until its handler lets it go.

use nix::errno::Errno;
use nix::unistd::Pid;

use super::World;
use super::call::{Call, Handled, Outcome};
use super::calls::FutexKey;
use super::clocks::Deadline;
use super::files::FileId;
use crate::ids::{MICROSECOND, MILLISECOND, Time};

/// State of a call between the runs of its handler.
#[derive(Default)]
pub(super) struct Wait {
    pub(super) began: Option<Time>,
    pub(super) deadline: Option<Deadline>,
    delay_end: Option<Time>,
    /// Time of the next try of a call that no event announces.
    retry: Option<Time>,
    tries: u32,
    progress: usize,
    /// Futex in whose queue the thread stands.
    pub(super) futex: Option<FutexKey>,
    /// Files whose changes wake the thread.
    pub(super) watched: Vec<FileId>,
    /// File that stays open for the call, even if another thread closes its descriptor.
    pub(super) kept: Option<(i32, FileId)>,
    /// Files of a poll. They stay open too, but the next look finds a closed descriptor invalid.
    pub(super) polled: Vec<FileId>,
}

/// Effect of a signal on a waiting call.
#[derive(Clone, Copy)]
pub(super) enum OnSignal {
    /// The call can be restarted, unless it has a timeout.
    Restart,
    Fail,
    /// The call fails, and blocks the signals at this address while it waits, unless that is 0.
    FailWithMask(u64),
}

impl World {
    /// Number of bytes that the call has moved so far.
    pub(super) fn progress(&mut self, call: &Call) -> &mut usize {
        &mut self.thread(call.thread).wait.progress
    }

    /// Sets a timeout in the first run of a handler.
    pub(super) fn set_timeout(&mut self, call: &Call, span: Option<Time>) {
        if call.is_first {
            self.thread(call.thread).wait.deadline =
                span.map(|it| self.deadline_after(call.host, it));
        }
    }

    /// Ends a timeout of the controller at a whole millisecond, in which its timers count. They
    /// would otherwise be late by a part that depends on its last wake-up, and so on later faults.
    pub(super) fn aligned_for_controller(&self, call: &Call, span: Time) -> Time {
        let is_aligned = span > 0 && call.process == self.first && self.has_controller;
        if is_aligned { span - self.now % MILLISECOND } else { span }
    }

    /// Time until the timeout of a call.
    pub(super) fn remaining(&self, call: &Call) -> Option<Time> {
        Some(self.time_left(call.host, self.threads[&call.thread].wait.deadline?))
    }

    pub(super) fn is_due(&self, call: &Call) -> bool {
        self.remaining(call).is_some_and(|it| it <= 0)
    }

    /// Whether a call that takes `span` must still wait. The first span counts.
    pub(super) fn delay(&mut self, call: &Call, span: Time) -> bool {
        let now = self.now;
        now < *self.thread(call.thread).wait.delay_end.get_or_insert(now.saturating_add(span))
    }

    /// Waits for events of `poll` on a descriptor, if it is blocking.
    pub(super) fn wait_for(&mut self, call: &Call, fd: i32, events: i16) -> Handled {
        if (call.is_first && !self.is_blocking(call, fd)) || self.is_due(call) {
            return Err(Errno::EAGAIN);
        }
        let file = self.keep_open(call, fd)?;
        self.watch(call.thread, file, events);
        self.wait(call, OnSignal::Restart)
    }

    /// Lets the handler of a waiting call also run after this time.
    pub(super) fn look_again(&mut self, call: &Call, span: Time) {
        self.thread(call.thread).wait.retry = Some(self.now + span);
    }

    /// Waits for the next try of a call. The pauses grow to about 13 ms.
    pub(super) fn try_later(&mut self, call: &Call, on_signal: OnSignal) -> Handled {
        let now = self.now;
        let wait = &mut self.thread(call.thread).wait;
        wait.retry = Some(now + ((100 * MICROSECOND) << wait.tries));
        wait.tries = (wait.tries + 1).min(7);
        self.wait(call, on_signal)
    }

    /// Waits, unless a signal ends the call.
    pub(super) fn wait(&mut self, call: &Call, on_signal: OnSignal) -> Handled {
        let signals = self.signals_of(call.thread);
        let active = signals.pending & !signals.ignored;
        match on_signal {
            _ if active == 0 => Ok(Outcome::Wait),
            OnSignal::FailWithMask(at) if at != 0 => {
                if active & !call.memory.words::<1>(at)?[0] == 0 {
                    return Ok(Outcome::Wait);
                }
                // It fails at once, and leaves the mask in force for the signal's handler.
                self.execute(call, libc::SYS_rt_sigsuspend, &[at, 8]).map(Outcome::Return)
            }
            _ if active & !signals.blocked == 0 => Ok(Outcome::Wait),
            _ if *self.progress(call) > 0 => Ok(Outcome::Return(*self.progress(call) as i64)),
            OnSignal::Restart if self.remaining(call).is_none() => Ok(Outcome::Restart),
            _ => Err(Errno::EINTR),
        }
    }

    /// Arranges that the handler runs again when the first of its times has come.
    pub(super) fn begin_wait(&mut self, call: &Call) {
        let (now, slack) = (self.now, self.timing.slack);
        let thread = self.thread(call.thread);
        thread.call = Some(Call { is_first: false, ..*call });
        thread.pace.wait(call);
        thread.wait.began.get_or_insert(now);
        let slack = if thread.is_controller { 0 } else { slack };
        let Wait { deadline, delay_end, retry, .. } = thread.wait;
        let timeout = deadline.map(|it| self.time_of(call.host, it).saturating_add(slack));
        let alarm = [timeout, delay_end, retry].into_iter().flatten().filter(|it| *it > now).min();
        self.set_alarm(call.thread, alarm);
    }

    /// Removes a thread from everything that could wake it.
    pub(super) fn end_wait(&mut self, id: Pid) {
        self.set_alarm(id, None);
        let wait = std::mem::take(&mut self.thread(id).wait);
        if let Some(key) = wait.futex {
            self.futexes.leave(key, id);
        }
        for file in wait.watched {
            self.files.unwatch(file, id);
        }
        for file in wait.polled.into_iter().chain(wait.kept.map(|(_, file)| file)) {
            self.release_file(file);
        }
    }
}
