//! Signals that the supervisor receives.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI32, AtomicU32};
use std::time::Duration;

use nix::Result;
use nix::sys::signal::{
    SaFlags, SigAction, SigEvent, SigHandler, SigSet, SigevNotify, Signal, sigaction,
};
use nix::sys::timer::{Expiration, Timer, TimerSetTimeFlags};
use nix::time::ClockId;

/// Real time after which a wait for a thread is interrupted.
pub(crate) const TICK: Duration = Duration::from_millis(20);

static TICKS: AtomicU32 = AtomicU32::new(0);
static INTERRUPT: AtomicI32 = AtomicI32::new(0);

extern "C" fn note(signal: i32) {
    if signal == libc::SIGALRM {
        TICKS.fetch_add(1, Relaxed);
    } else {
        INTERRUPT.store(signal, Relaxed);
    }
}

/// Catches interrupts, and sends ticks to this thread until the result is dropped.
pub(crate) fn listen() -> Result<Timer> {
    let noted = SigAction::new(SigHandler::Handler(note), SaFlags::empty(), SigSet::empty());
    // A signal for each stop of a thread would only cost time.
    let quiet = SigAction::new(SigHandler::SigDfl, SaFlags::SA_NOCLDSTOP, SigSet::empty());
    // SAFETY: the handler only changes atomics.
    unsafe {
        for signal in [Signal::SIGALRM, Signal::SIGINT, Signal::SIGTERM] {
            sigaction(signal, &noted)?;
        }
        sigaction(Signal::SIGCHLD, &quiet)?;
    }
    SigSet::empty().thread_set_mask()?;
    let thread_id = nix::unistd::gettid().as_raw();
    let notify = SigevNotify::SigevThreadId { signal: Signal::SIGALRM, thread_id, si_value: 0 };
    let mut timer = Timer::new(ClockId::CLOCK_MONOTONIC, SigEvent::new(notify))?;
    timer.set(Expiration::Interval(TICK.into()), TimerSetTimeFlags::empty())?;
    Ok(timer)
}

/// Real time since [`listen`], without the time in which the supervisor was stopped.
pub(crate) fn real_time() -> Duration {
    TICK * TICKS.load(Relaxed)
}

/// SIGINT or SIGTERM, if one has arrived since the last call.
pub(crate) fn take_interrupt() -> Option<i32> {
    (INTERRUPT.load(Relaxed) != 0).then(|| INTERRUPT.swap(0, Relaxed))
}
