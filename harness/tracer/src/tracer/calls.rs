//! Work at the entry and the exit of each intercepted call.

use std::os::unix::fs::MetadataExt;

use nix::unistd::Pid;

use super::alarms::Alarms;
use super::buffers::{Buffers, Translation};
use super::injection::{Injection, vdso_pointer};
use super::reads::Reads;
use super::syncs::{Report, Syncs};
use super::timeouts::{Timeout, timeout_argument};
use super::timers::{Remainder, Timer, Timers};
use super::tracee::{Tracee, timespec};
use super::waits::Wait;
use super::{Hold, Thread, elsewhere, filter, sends};
use crate::gap::GapKind;
use crate::shared::files::Entry;
use crate::shared::page::Page;
use crate::stub::{self, vdso::Vdso};
use crate::sys::FileId;

/// Call whose exit the tracer awaits.
pub(super) enum Call {
    Exec(Box<Injection>),
    Wait(Wait),
    Timeout(Timeout),
    /// Call with a timeout that is out of reach.
    UnknownTimeout,
    CreateTimer,
    /// Call that sets a timer, or tells what remains of it, or both.
    Timer(Option<Timer>, Option<Remainder>),
    GetAuxiliaryVector,
    Open,
    /// Truncation to no bytes.
    Empty(FileId),
    Unlink(Vec<Entry>),
    Msync,
    /// Call that is reported if it succeeds.
    Reported(Report),
    /// Call that is a gap if it succeeds.
    Gap(GapKind),
}

/// State that the calls of all threads share.
pub(super) struct Calls {
    pub(super) page: &'static Page,
    pub(super) vdso: Vdso,
    pub(super) buffers: Buffers,
    pub(super) timers: Timers,
    pub(super) alarms: Alarms,
    pub(super) reads: Reads,
    pub(super) syncs: Option<Syncs>,
}

impl Calls {
    /// Records what has happened without a stop.
    pub(super) fn catch_up(&mut self) {
        self.alarms.check(self.page);
        while let Some(file) = self.reads.take() {
            elsewhere::read(self.page, file);
        }
    }

    /// Handles the start of a new program.
    pub(super) fn exec(&self, tracee: &Tracee) -> Option<Call> {
        if let Ok(file) = std::fs::metadata(format!("/proc/{}/exe", tracee.id)) {
            let lacks =
                |bit, name, owner| file.mode() & bit != 0 && tracee.status(name, 1) != Some(owner);
            if lacks(libc::S_ISUID, "Uid:", file.uid()) || lacks(libc::S_ISGID, "Gid:", file.gid())
            {
                tracee.count_gap(self.page, GapKind::Setuid);
            }
        }
        if !tracee.is_64_bit() {
            self.page.count_gap(GapKind::Bits32);
        } else if self.page.needs.clocks {
            match Injection::new(tracee) {
                Some(injection) => return Some(Call::Exec(Box::new(injection))),
                None => tracee.count_gap(self.page, GapKind::NoStub),
            }
        }
        None
    }

    /// Handles a stop by the filter.
    pub(super) fn enter(&mut self, tracee: &mut Tracee, thread: &mut Thread) {
        if matches!(thread.call, Some(Call::Exec(_))) {
            // The call is the tracer's own.
            return;
        }
        if let Some((call, translation)) = self.begin(tracee, thread) {
            thread.call = Some(call);
            thread.redirection =
                translation.and_then(|it| self.buffers.redirect(tracee, self.page, it));
        }
    }

    /// `None` if nothing remains to do.
    fn begin(
        &mut self,
        tracee: &mut Tracee,
        thread: &mut Thread,
    ) -> Option<(Call, Option<Translation>)> {
        let (page, [first, second, third, ..]) = (self.page, tracee.arguments());
        let interrupted = thread.interrupted_timeout.take();
        let call = match tracee.call() {
            libc::SYS_sync => Call::Reported(Report::Sync(None)),
            libc::SYS_syncfs => {
                Call::Reported(Report::Sync(Some(tracee.descriptor_path(first as i32))))
            }
            libc::SYS_sync_file_range | libc::SYS_fadvise64 => self.begin_write_out(tracee)?,
            libc::SYS_msync => {
                let (id, address, length) = (tracee.id, first, second);
                thread.hold = self.report(Report::MsyncBegins { thread: id, address, length });
                Call::Msync
            }
            libc::SYS_fsync | libc::SYS_fdatasync | libc::SYS_mmap | libc::SYS_ftruncate => {
                self.begin_on_file(tracee)?
            }
            libc::SYS_unlink | libc::SYS_unlinkat => {
                Call::Unlink(Some(elsewhere::removable(tracee, page)).filter(|it| !it.is_empty())?)
            }
            libc::SYS_open | libc::SYS_openat | libc::SYS_openat2 | libc::SYS_creat => Call::Open,
            libc::SYS_io_uring_setup => Call::Gap(GapKind::IoUring),
            libc::SYS_adjtimex | libc::SYS_clock_adjtime => Call::Gap(GapKind::Adjtimex),
            libc::SYS_setsockopt if !filter::TIMEOUT_OPTIONS.contains(&(third as u32)) => {
                Call::Gap(GapKind::PacketTimes)
            }
            libc::SYS_setsockopt | libc::SYS_recvmmsg => {
                self.alarms.set_for_socket(tracee);
                return None;
            }
            libc::SYS_alarm | libc::SYS_setitimer => {
                self.alarms.set(tracee, process(tracee, thread), page);
                return None;
            }
            libc::SYS_prctl if first as u32 == filter::PR_GET_AUXV => Call::GetAuxiliaryVector,
            libc::SYS_timer_create => Call::CreateTimer,
            libc::SYS_ptrace => {
                page.count_gap(GapKind::Ptrace);
                return None;
            }
            libc::SYS_settimeofday | libc::SYS_clock_settime => {
                // A node that runs as root must not copy its false time to the host.
                page.count_gap(GapKind::SetClock);
                tracee.answer(-i64::from(libc::EPERM));
                return None;
            }
            libc::SYS_clock_gettime | libc::SYS_gettimeofday | libc::SYS_time => {
                tracee.answer(self.read_clock(tracee)?);
                return None;
            }
            libc::SYS_timerfd_gettime
            | libc::SYS_timerfd_settime
            | libc::SYS_timer_settime
            | libc::SYS_timer_delete => return self.begin_timer(tracee, process(tracee, thread)),
            _ => return begin_wait(tracee, page, interrupted),
        };
        Some((call, None))
    }

    fn begin_write_out(&self, tracee: &Tracee) -> Option<Call> {
        let report = Report::of_write_out(tracee, self.syncs.as_ref()?.device).transpose()?;
        Some(report.map_or_else(Call::Gap, Call::Reported))
    }

    /// Handles a call that matters only for a file outside the data directory.
    fn begin_on_file(&self, tracee: &Tracee) -> Option<Call> {
        let (page, data, arguments) = (self.page, self.syncs.as_ref()?.device, tracee.arguments());
        let fd = arguments[if tracee.call() == libc::SYS_mmap { 4 } else { 0 }];
        let file = page.has_files().then(|| tracee.file(fd as i32))?;
        let file = file.filter(|it| it.is_regular && it.links > 0 && it.id.device != data)?.id;
        match tracee.call() {
            libc::SYS_ftruncate => return (arguments[1] == 0).then_some(Call::Empty(file)),
            libc::SYS_mmap if self.reads.is_watched(file) => elsewhere::read(page, file),
            libc::SYS_mmap => {}
            _ => elsewhere::synced(page, file.device, file.inode),
        }
        None
    }

    fn begin_timer(
        &mut self,
        tracee: &Tracee,
        process: Pid,
    ) -> Option<(Call, Option<Translation>)> {
        let remainder = self.timers.remainder(tracee, process);
        if tracee.call() == libc::SYS_timerfd_gettime {
            return Some((Call::Timer(None, Some(remainder?)), None));
        }
        if self.page.needs.timeouts
            && tracee.call() != libc::SYS_timerfd_settime
            && let Some(clock) = self.timers.clock(process, tracee.arguments()[0] as i32)
            && self.page.source(clock).is_some()
        {
            self.alarms.set(tracee, process, self.page);
        }
        let (timer, translation) = self.timers.enter(tracee, process, self.page).unzip();
        (timer.is_some() || remainder.is_some())
            .then(|| (Call::Timer(timer, remainder), translation.flatten()))
    }

    /// Asks for a report, and returns the hold that waits for it.
    pub(super) fn report(&mut self, report: Report) -> Option<Hold> {
        self.syncs.as_mut().map(|it| Hold::Sync(it.request(report)))
    }

    /// Serves a reading that bypassed the vDSO. `None` leaves the call to the kernel.
    fn read_clock(&self, tracee: &Tracee) -> Option<i64> {
        tracee.require_stub(self.page)?;
        // With some clock sources the kernel's vDSO makes a call to get the stub the host's time.
        if tracee.registers.rip.wrapping_sub(tracee.read(stub::REAL_VDSO)?) < self.vdso.size {
            return None;
        }
        let [first, second, ..] = tracee.arguments();
        let now = |id| Some(timespec(self.page.serve(self.page.source(id)?)));
        if tracee.call() == libc::SYS_clock_gettime {
            return tracee.write(second, &now(first as i32)?).map(|()| 0);
        }
        let [seconds, fraction] = now(libc::CLOCK_REALTIME)?;
        let write = |at, words: &[u64]| if at == 0 { Some(()) } else { tracee.write(at, words) };
        if tracee.call() == libc::SYS_time {
            return write(first, &[seconds]).map(|()| seconds as i64);
        }
        write(first, &[seconds, fraction / 1000]).and(write(second, &[0])).map(|()| 0)
    }

    /// Handles the exit of the thread's call, or any entry or exit while sends are counted.
    pub(super) fn step(&mut self, tracee: &mut Tracee, thread: &mut Thread) {
        let page = self.page;
        if let Some(redirection) = thread.redirection.take() {
            self.buffers.restore(tracee, redirection);
        }
        match thread.call.take() {
            Some(Call::Exec(mut injection)) => {
                let goes_on = injection.advance(tracee, page, &self.vdso);
                thread.call = goes_on.then_some(Call::Exec(injection));
            }
            Some(Call::Wait(wait)) => wait.exit(tracee, page),
            Some(Call::Timeout(timeout)) => thread.interrupted_timeout = timeout.exit(tracee, page),
            Some(Call::UnknownTimeout) => tracee.require_stub_if_slow(page),
            Some(Call::Msync) => thread.hold = self.report(Report::MsyncEnds(tracee.id)),
            _ if tracee.result() < 0 => {}
            Some(Call::CreateTimer) => self.timers.created(tracee, process(tracee, thread)),
            Some(Call::Timer(timer, remainder)) => {
                if remainder.is_some_and(|it| it.translate(tracee).is_none()) {
                    tracee.count_gap(page, GapKind::Timerfd);
                }
                if let Some(timer) = timer {
                    self.timers.add(timer, page);
                }
            }
            Some(Call::Empty(file)) => elsewhere::emptied(page, file),
            Some(Call::Unlink(removable)) => elsewhere::removed(tracee, page, &removable),
            Some(Call::Reported(report)) => thread.hold = self.report(report),
            Some(Call::Open) => {
                if let Some(syncs) = &self.syncs {
                    elsewhere::opened(tracee, page, syncs.device, &mut self.reads);
                }
            }
            Some(Call::Gap(kind)) => page.count_gap(kind),
            Some(Call::GetAuxiliaryVector) => {
                // The kernel's copy of the vector still names its own vDSO.
                let [_, vector, size, ..] = tracee.arguments();
                if let Some(at) = tracee.require_stub(page).and(vdso_pointer(tracee, vector, size))
                {
                    tracee.write(at, &[stub::START]);
                }
            }
            None => {
                let settings = page.settings();
                if page.awaits_send(&settings)
                    && sends::has_sent(tracee, page)
                    && page.count_send(&settings)
                {
                    thread.hold = Some(Hold::Send(settings.hold));
                }
            }
        }
    }
}

fn begin_wait(
    tracee: &Tracee,
    page: &Page,
    interrupted: Option<Timeout>,
) -> Option<(Call, Option<Translation>)> {
    let Some(argument) = timeout_argument(tracee, page) else {
        return Wait::enter(tracee, page).map(|(wait, it)| (Call::Wait(wait), it));
    };
    match Timeout::enter(tracee, page, argument, interrupted) {
        Some((timeout, translation)) => Some((Call::Timeout(timeout), translation)),
        None if tracee.has_stub() => None,
        None => {
            tracee.require_stub_if_slow(page);
            Some((Call::UnknownTimeout, None))
        }
    }
}

fn process(tracee: &Tracee, thread: &mut Thread) -> Pid {
    let find = || tracee.status("Tgid:", 0).map_or(tracee.id, |it| Pid::from_raw(it as i32));
    *thread.process.get_or_insert_with(find)
}
