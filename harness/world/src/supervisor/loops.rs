//! Threads that do not come to their next call: they compute, spin, or wait in the kernel.
//!
//! Only real time shows these. A thread must not notice our looks, or the run would not repeat.

use std::fs;
use std::os::unix::fs::FileTypeExt;
use std::time::Duration;

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::calls::name_of;
use super::proc_files::{Activity, path_at};
use super::stops::{KERNEL_WAIT_MAX, Stop, next_stop};
use super::threads::Absence;
use super::{World, shortcuts};
use crate::ids::MILLISECOND;
use crate::sys::own_signals::{TICK, real_time};
use crate::sys::tracing;
use crate::{DelayCause, GapKind};

/// Processor time without a call after which a thread is interrupted wherever it is.
const COMPUTING_MAX: Duration = Duration::from_secs(5);

impl World {
    /// Waits for the thread that runs its own code.
    pub(super) fn await_running(&mut self, id: Pid) -> Stop {
        let (mut began, mut awake_at, mut used) = (None, real_time(), None);
        let mut log_end = shortcuts::log_end();
        let has_spun = self.thread(id).has_spun;
        let mut patience = if has_spun { Duration::ZERO } else { 2 * TICK };
        for look in u64::from(has_spun).. {
            match next_stop(id, 0) {
                Some(Stop::Interrupt) if !used.is_some_and(|it| self.takes_processor(id, it)) => {
                    self.resume_watched(id, 0);
                }
                Some(Stop::CallEdge) if self.passes_edge(id) => {}
                Some(stop @ Stop::Signal(libc::SIGSEGV)) => {
                    let Some(entered) = self.take_probe(id) else { return stop };
                    match self.count_entry(id, &entered) {
                        Some(hold) => return Stop::Held(hold),
                        None => self.resume_watched(id, 0),
                    }
                }
                Some(stop) => return stop,
                None if !self.may_go_on() => break,
                // After a kill from outside, our last resume may have taken the thread past its
                // stop at the exit. The kernel reports a main thread only after all the others.
                None if Activity::of(id).is_some_and(|it| it.is_zombie) => return Stop::Exiting,
                // The controller may wait for the outside, and does not spin.
                None if look == 0 || self.thread(id).is_controller => {}
                None => {
                    let Some(activity) = Activity::of(id) else { continue };
                    // A call without a stop is a call too.
                    if std::mem::replace(&mut log_end, shortcuts::log_end()) != log_end {
                        (began, used, patience) = (None, None, 2 * TICK);
                    }
                    let spent = activity.used - *began.get_or_insert(activity.used);
                    if !activity.is_asleep {
                        awake_at = real_time();
                    } else if opens_fifo(id) {
                        return Stop::Fifo;
                    } else if real_time() > awake_at + KERNEL_WAIT_MAX {
                        return self.fail_in_kernel(id);
                    }
                    if spent >= patience && activity.is_running {
                        (used, patience) = (Some(spent), (2 * patience).max(TICK));
                        let _ = ptrace::interrupt(id);
                    }
                }
            }
        }
        Stop::Lost
    }

    /// Decides whether the turn of an interrupted thread ends.
    fn takes_processor(&mut self, id: Pid, used: Duration) -> bool {
        if self.begin_spin(id).is_some() {
            return true;
        }
        // The next thread would overwrite the registers that the shortcut has saved.
        if tracing::call_registers(id).is_ok_and(|it| shortcuts::is_in_code(it.rip)) {
            return false;
        }
        let thread = self.thread(id);
        thread.is_looping |= used >= COMPUTING_MAX;
        let (host, is_looping) = (thread.host, thread.is_looping);
        if is_looping {
            let what = format!("a loop without system calls in {}", self.describe(id));
            self.gap(host, GapKind::Unrepeatable, what);
            self.give_up_function_holds(host);
        }
        is_looping
    }

    /// Lets an interrupted thread rest, unless it spins. One that computes first gets about the
    /// speed of a real machine, and later rests for about a second.
    pub(super) fn rest_in_loop(&mut self, id: Pid) {
        let thread = self.thread(id);
        if thread.spin.is_none() {
            let rest = MILLISECOND << (6 + thread.pace.yields / 16).min(10);
            thread.pace.yields = thread.pace.yields.saturating_add(1);
            self.note_rest(id, rest, DelayCause::Computing);
            self.set_alarm(id, Some(self.now + rest));
        }
    }

    pub(super) fn fail_in_kernel(&mut self, id: Pid) -> Stop {
        let call = kernel_call(id).map_or("a fault of memory".to_owned(), |it| name_of(it.0));
        self.fail(format!("the world is stuck: the kernel keeps {} in {call}", self.describe(id)));
        Stop::Lost
    }

    /// Lets others run while a thread opens a FIFO. Both ends must be in the kernel at once, so
    /// the call begins again, and will stop at its end.
    pub(super) fn leave_in_kernel(&mut self, id: Pid) {
        let _ = ptrace::interrupt(id);
        self.await_stop(id);
        tracing::resume(id, 0);
        if self.await_stop(id) != Stop::Call || ptrace::syscall(id, None).is_err() {
            return self.fail(format!("{} was lost while it opened a FIFO", self.describe(id)));
        }
        self.thread(id).absence = Some(Absence::Fifo);
        self.scheduler.in_kernel.push(id);
    }

    /// Waits until each such thread sleeps or has returned.
    pub(super) fn collect_fifo_openers(&mut self) {
        for id in std::mem::take(&mut self.scheduler.in_kernel) {
            while self.threads.contains_key(&id) && self.may_go_on() {
                if Activity::of(id).is_some_and(|it| it.is_asleep) {
                    self.scheduler.in_kernel.push(id);
                    break;
                } else if next_stop(id, 0).is_some() {
                    self.return_from_kernel(id);
                    break;
                }
            }
        }
    }

    pub(super) fn return_from_kernel(&mut self, id: Pid) {
        self.scheduler.in_kernel.retain(|it| *it != id);
        self.end_absence(id);
    }
}

/// Number and arguments of the call in which a thread sleeps.
fn kernel_call(id: Pid) -> Option<(i64, Vec<u64>)> {
    let text = fs::read_to_string(format!("/proc/{id}/syscall")).ok()?;
    let mut words = text.split_whitespace();
    let number = words.next()?.parse().ok().filter(|it| *it >= 0)?;
    Some((number, words.filter_map(|it| u64::from_str_radix(it.get(2..)?, 16).ok()).collect()))
}

fn opens_fifo(id: Pid) -> bool {
    let path = match kernel_call(id).as_ref().map(|(number, args)| (*number, &args[..])) {
        Some((libc::SYS_open | libc::SYS_creat, [path, ..])) => path_at(id, libc::AT_FDCWD, *path),
        Some((libc::SYS_openat | libc::SYS_openat2, [folder, path, ..])) => {
            path_at(id, *folder as i32, *path)
        }
        _ => return false,
    };
    path.is_ok_and(|path| fs::metadata(path).is_ok_and(|it| it.file_type().is_fifo()))
}
