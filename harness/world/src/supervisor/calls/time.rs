//! Sleeps, and readings of clocks that do not go through the vDSO.

use nix::errno::Errno;
use nix::unistd::Pid;
use tribunal_tracer::Clock;

use crate::DelayCause;
use crate::ids::{MICROSECOND, MILLISECOND, SECOND, Time};
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::clock_page::{PAGE, VDSO};
use crate::supervisor::clocks::{Deadline, clock_of};
use crate::supervisor::memory::time_words;
use crate::supervisor::waiting::OnSignal;

/// Unit of `times` and of the times in `/proc`.
pub(super) const CLOCK_TICK: Time = 10 * MILLISECOND;

/// `struct rusage` with nothing but the user time.
pub(super) fn usage(busy: Time) -> [u64; 18] {
    let mut words = [0; 18];
    words[..2].copy_from_slice(&time_words(busy, MICROSECOND));
    words
}

impl World {
    pub(super) fn sleep(&mut self, call: &Call) -> Handled {
        let [id, flags, time_at, rest_at, ..] = match call.number {
            libc::SYS_nanosleep => [0, 0, call.args[0], call.args[1], 0, 0],
            _ => call.args,
        };
        let is_absolute = flags as i32 & libc::TIMER_ABSTIME != 0;
        if call.is_first {
            let (clock, at) = (clock_of(id as i32)?, call.memory.time(time_at, 1)?);
            let deadline = if is_absolute {
                Deadline { clock, at }
            } else {
                self.deadline_after(call.host, at)
            };
            self.thread(call.thread).wait.deadline = Some(deadline);
        }
        let Some(rest) = self.remaining(call).filter(|it| *it > 0) else { return DONE };
        let waited = self.wait(call, OnSignal::Fail);
        if waited.is_err() && !is_absolute {
            call.memory.offer_words(rest_at, &time_words(rest, 1))?;
        }
        waited
    }

    /// Sleeps for a time that grows to a millisecond while the thread does nothing else.
    pub(super) fn sched_yield(&mut self, call: &Call) -> Handled {
        let thread = self.thread(call.thread);
        thread.pace.yields = thread.pace.yields.saturating_add(call.is_first.into());
        // The vDSO yields after many readings, and about doubles their time by that.
        let is_of_clock = (VDSO..VDSO + PAGE).contains(&thread.registers.rip);
        let span = MICROSECOND << (thread.pace.yields / 4).min(if is_of_clock { 7 } else { 10 });
        if call.is_first && !is_of_clock {
            self.note_rest(call.thread, span, DelayCause::Yielding);
        }
        if self.delay(call, span) { Ok(Outcome::Wait) } else { DONE }
    }

    pub(super) fn clock_gettime(&mut self, call: &Call) -> Handled {
        let time = match call.int(0) {
            libc::CLOCK_PROCESS_CPUTIME_ID => self.busy_time(call.process),
            libc::CLOCK_THREAD_CPUTIME_ID => self.thread(call.thread).busy,
            // Such an id holds the id of a thread, and tells in bit 2 that it means no process.
            id @ ..0 => {
                let owner = if id >> 3 == -1 { call.thread } else { Pid::from_raw(!(id >> 3)) };
                let thread = self.threads.get(&owner).ok_or(Errno::EINVAL)?;
                if id & 4 == 0 { self.busy_time(thread.process) } else { thread.busy }
            }
            id => self.read_clock(call.host, clock_of(id)?),
        };
        call.memory.write_words(call.args[1], &time_words(time, 1)).and(DONE)
    }

    pub(super) fn gettimeofday(&mut self, call: &Call) -> Handled {
        let time = self.read_clock(call.host, Clock::Wall);
        call.memory.offer_words(call.args[0], &time_words(time, MICROSECOND))?;
        call.memory.offer_words(call.args[1], &[0]).and(DONE)
    }

    pub(super) fn time(&mut self, call: &Call) -> Handled {
        let seconds = self.read_clock(call.host, Clock::Wall) / SECOND;
        call.memory.offer_words(call.args[0], &[seconds as u64])?;
        Ok(Outcome::Return(seconds))
    }

    pub(super) fn times(&mut self, call: &Call) -> Handled {
        let ticks = self.busy_time(call.process) / CLOCK_TICK;
        call.memory.offer_words(call.args[0], &[ticks as u64, 0, 0, 0])?;
        Ok(Outcome::Return(self.read_clock(call.host, Clock::Monotonic) / CLOCK_TICK))
    }

    pub(super) fn getrusage(&mut self, call: &Call) -> Handled {
        let busy = match call.int(0) {
            libc::RUSAGE_SELF => self.busy_time(call.process),
            libc::RUSAGE_THREAD => self.thread(call.thread).busy,
            libc::RUSAGE_CHILDREN => 0,
            _ => return Err(Errno::EINVAL),
        };
        call.memory.write_words(call.args[1], &usage(busy)).and(DONE)
    }

    /// Virtual time that a process has used.
    pub(super) fn busy_time(&self, id: Pid) -> Time {
        let process = &self.processes[&id];
        process.busy + process.threads.iter().map(|it| self.threads[it].busy).sum::<Time>()
    }
}
