//! Calls that create, set and read timers.

use nix::errno::Errno;
use nix::unistd::Pid;
use tribunal_tracer::Clock;

use crate::GapKind;
use crate::ids::{MICROSECOND, SECOND, Time};
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::clocks::{Deadline, clock_of};
use crate::supervisor::files::Kind;
use crate::supervisor::memory::{Buffers, time_words};
use crate::supervisor::timers::{Target, TimerId};

/// Number of POSIX timers that a process may have.
const TIMERS_MAX: usize = 4096;
const PROCESSOR_TIMER: &str = "a timer of processor time, which never expires";

impl World {
    pub(super) fn alarm(&mut self, call: &Call) -> Handled {
        let timer = self.interval_timer_of(call, libc::ITIMER_REAL)?;
        let [_, rest] = self.timer_setting(timer, SECOND);
        let span = Time::from(call.args[0] as u32) * SECOND;
        self.set_timer(timer, (span > 0).then(|| self.deadline_after(call.host, span)), 0);
        Ok(Outcome::Return(rest.saturating_add(SECOND / 2) / SECOND))
    }

    pub(super) fn interval_timer(&mut self, call: &Call) -> Handled {
        let timer = self.interval_timer_of(call, call.int(0))?;
        if call.number == libc::SYS_getitimer {
            return self.report_timer(call, timer, call.args[1], MICROSECOND);
        }
        self.replace_setting(call, timer, [0, call.args[1], call.args[2]], MICROSECOND)?;
        if call.int(0) != libc::ITIMER_REAL && self.timer_setting(timer, 1)[1] > 0 {
            self.gap(call.host, GapKind::Inexact, PROCESSOR_TIMER);
        }
        DONE
    }

    fn interval_timer_of(&mut self, call: &Call, kind: i32) -> Result<TimerId, Errno> {
        let (process, index) = (call.process, kind as usize);
        if let Some(timer) =
            self.process(process).interval_timers.get(index).ok_or(Errno::EINVAL)?
        {
            return Ok(*timer);
        }
        let alarm = Target::Signal { process, thread: None, signal: libc::SIGALRM, info: None };
        let target = if kind == libc::ITIMER_REAL { alarm } else { Target::Nobody };
        let timer = self.add_timer(call.host, Clock::Monotonic, target);
        Ok(*self.process(process).interval_timers[index].insert(timer))
    }

    pub(super) fn timer_create(&mut self, call: &Call) -> Handled {
        let timers = &self.process(call.process).posix_timers;
        let number = (0..TIMERS_MAX as i32).find(|it| !timers.contains_key(it));
        let number = number.ok_or(Errno::EAGAIN)?;
        let target = self.target_of(call, number)?;
        let (clock, target) = match call.int(0) {
            ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => {
                self.gap(call.host, GapKind::Inexact, PROCESSOR_TIMER);
                (Clock::Monotonic, Target::Nobody)
            }
            id => (clock_of(id)?, target),
        };
        call.memory.write_int(call.args[2], number)?;
        let timer = self.add_timer(call.host, clock, target);
        self.process(call.process).posix_timers.insert(number, timer);
        DONE
    }

    /// Reads the `sigevent` of the timer with this number.
    fn target_of(&mut self, call: &Call, number: i32) -> Result<Target, Errno> {
        let [value, how, thread] = match call.args[1] {
            0 => [number as u64, libc::SIGALRM as u64, 0],
            at => call.memory.words(at)?,
        };
        let (process, thread, signal) = (call.process, Pid::from_raw(thread as i32), how as i32);
        let thread = match (how >> 32) as i32 {
            libc::SIGEV_NONE => return Ok(Target::Nobody),
            _ if !(1..=64).contains(&signal) => return Err(Errno::EINVAL),
            libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => None,
            libc::SIGEV_THREAD_ID if self.process(process).threads.contains(&thread) => {
                Some(thread)
            }
            _ => return Err(Errno::EINVAL),
        };
        let info = [signal as u64, (libc::SI_TIMER as u32).into(), number as u64, value];
        Ok(Target::Signal { process, thread, signal, info: Some(info) })
    }

    pub(super) fn posix_timer(&mut self, call: &Call) -> Handled {
        let timers = &mut self.process(call.process).posix_timers;
        let timer = *timers.get(&call.int(0)).ok_or(Errno::EINVAL)?;
        let [_, setting @ .., _, _] = call.args;
        match call.number {
            libc::SYS_timer_settime if setting[1] == 0 => Err(Errno::EINVAL),
            libc::SYS_timer_gettime if call.args[1] == 0 => Err(Errno::EFAULT),
            libc::SYS_timer_settime => self.replace_setting(call, timer, setting, 1),
            libc::SYS_timer_gettime => self.report_timer(call, timer, call.args[1], 1),
            libc::SYS_timer_getoverrun => {
                let missed = self.timer(timer).expirations.saturating_sub(1);
                Ok(Outcome::Return(missed.min(i32::MAX as u64) as i64))
            }
            _ => {
                timers.remove(&call.int(0));
                self.remove_timer(timer);
                DONE
            }
        }
    }

    /// The placeholder is a real timerfd that is never set.
    pub(super) fn timerfd_create(&mut self, call: &Call) -> Handled {
        let (clock, fd) = (clock_of(call.int(0))?, self.execute_unchanged(call)?);
        let timer = self.add_timer(call.host, clock, Target::Nobody);
        self.timer(timer).target = Target::File(self.emulate_file(call, fd, Kind::Timer(timer))?);
        Ok(Outcome::Return(fd))
    }

    pub(super) fn timerfd_time(&mut self, call: &Call) -> Handled {
        const CANCELS: i32 = libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET;
        let file = self.file_of(call, call.int(0))?;
        let Kind::Timer(id) = self.file(file).kind else { return Err(Errno::EINVAL) };
        if call.number == libc::SYS_timerfd_gettime {
            return self.report_timer(call, id, call.args[1], 1);
        }
        if call.int(1) & !CANCELS != 0 {
            return Err(Errno::EINVAL);
        }
        let timer = self.timer(id);
        timer.saw_jump = (call.int(1) == CANCELS && timer.clock == Clock::Wall).then_some(false);
        let [_, setting @ .., _, _] = call.args;
        self.replace_setting(call, id, setting, 1)
    }

    pub(super) fn read_timer(&mut self, call: &Call, id: TimerId, into: &Buffers) -> Handled {
        if into.len() < size_of::<u64>() {
            return Err(Errno::EINVAL);
        }
        let timer = self.timer(id);
        match std::mem::take(&mut timer.expirations) {
            _ if timer.saw_jump.as_mut().is_some_and(std::mem::take) => Err(Errno::ECANCELED),
            0 => self.wait_for(call, call.int(0), libc::POLLIN),
            count => {
                call.memory.scatter(into, 0, &count.to_le_bytes()).map(|()| Outcome::Return(8))
            }
        }
    }

    fn replace_setting(
        &mut self,
        call: &Call,
        timer: TimerId,
        [flags, new_at, old_at]: [u64; 3],
        unit: Time,
    ) -> Handled {
        let (period, value) = match new_at {
            0 => (0, 0),
            at => (call.memory.time(at, unit)?, call.memory.time(at + 16, unit)?),
        };
        self.report_timer(call, timer, old_at, unit)?;
        let next = match flags as i32 & libc::TIMER_ABSTIME {
            0 => self.deadline_after(call.host, value),
            _ => Deadline { clock: self.timer(timer).clock, at: value },
        };
        self.set_timer(timer, (value > 0).then_some(next), period);
        DONE
    }

    fn report_timer(&mut self, call: &Call, timer: TimerId, at: u64, unit: Time) -> Handled {
        let setting = self.timer_setting(timer, unit).map(|it| time_words(it, unit));
        call.memory.offer_words(at, setting.as_flattened()).and(DONE)
    }
}
