//! Speed of a thread. One that works gets that of a real machine. One that polls rests, or a world
//! would need many real seconds for each virtual one. Such rests are recorded.
//!
//! A call *achieves* something if it moves bytes, wakes a thread, creates a process, changes a
//! file, or names a path that the thread has not named recently. It is *fruitless* if it asks for
//! events, data or children and achieves nothing. Other calls, such as readings of a clock, are
//! neither.
//!
//! The world cannot know whether a polling thread has work between its calls, so dense rests count
//! as a pause when the run is judged.

use std::collections::BTreeMap;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::unistd::Pid;
use tribunal_history::Nanos;

use super::World;
use super::call::Call;
use super::timing::WORKING_CALL;
use crate::ids::{MICROSECOND, MILLISECOND, SECOND, Time};
use crate::trace::mix;
use crate::{Delay, DelayCause};

/// Number of calls without a wait after which a thread gets the least cost, and no stalls.
const BUSY: u32 = 200;
/// Number of fruitless calls after which the supervisor learns the result of each read.
const DOUBTFUL: u32 = 64;
/// Number of fruitless calls after which a thread rests between its turns, and after each further
/// such number twice as long.
const POLLING: u32 = 5_000;
const REST_MAX: Time = 16 * MILLISECOND;
/// Number of calls after which a turn ends, whatever the seed draws.
const TURN_MAX: u32 = 1_000;
/// Time for which one thread may stall in one second. More would be a pause.
const STALLS_MAX: Time = 50 * MILLISECOND;
/// Sum of rests from which they are a [`Delay`].
const DELAY_MIN: Time = 100 * MILLISECOND;
/// Number of delays that are recorded. The judge takes a list of this length for incomplete.
const DELAYS_MAX: usize = 1_000;
/// Number of paths by which a thread's questions about files are recognised as repeated.
const RECENT_PATHS: usize = 8;

/// Recent behaviour of a thread.
#[derive(Default)]
pub(super) struct Pace {
    /// Number of calls since it last waited.
    streak: u32,
    /// Number of calls that have asked for something since it last waited or achieved anything.
    fruitless: u32,
    /// Number of times in a row that it has only let other threads run.
    pub(super) yields: u32,
    /// Digests of the paths that it has named last.
    paths: [u64; RECENT_PATHS],
    /// Present second, and its stalls in that.
    stalls: (Time, Time),
    /// Beginning and sum of its latest rests, which have filled at least half of the time since.
    rests: Option<(Time, Time)>,
}

impl Pace {
    fn make_progress(&mut self) {
        self.fruitless = 0;
    }

    fn ask(&mut self) {
        self.fruitless = self.fruitless.saturating_add(1);
    }

    /// Notes that the thread waits in a call. Its own `sched_yield` asks for no wait.
    pub(super) fn wait(&mut self, call: &Call) {
        if call.number != libc::SYS_sched_yield {
            self.streak = 0;
            self.make_progress();
        }
    }

    /// Whether a call that the kernel could execute alone must show what it has achieved.
    pub(super) fn needs_result(&self, call: &Call) -> bool {
        self.fruitless >= DOUBTFUL && effect_of(call.number) == Effect::Reads
    }

    /// Notes the result of a call; `None` if only the kernel knows it.
    pub(super) fn note_result(&mut self, call: &Call, result: Option<i64>) {
        if call.number != libc::SYS_sched_yield {
            self.yields = 0;
        }
        match (effect_of(call.number), result) {
            (Effect::Reads | Effect::Changes, Some(1..)) | (Effect::Changes, None) => {
                self.make_progress();
            }
            (Effect::Changes, Some(0)) | (Effect::Other, _) => {}
            (Effect::Reads | Effect::Changes | Effect::Asks, _) => self.ask(),
        }
    }
}

/// Purpose of a call. One that names a path is judged by that.
#[derive(PartialEq, Eq)]
enum Effect {
    /// It achieves something if it returns more than 0.
    Reads,
    /// The same, and it rarely fails to.
    Changes,
    /// It achieves nothing by itself.
    Asks,
    /// It is common in work and in polling, like a reading of a clock.
    Other,
}

const fn effect_of(number: i64) -> Effect {
    use libc::*;
    #[expect(non_upper_case_globals, reason = "libc names the calls so")]
    match number {
        SYS_read | SYS_readv | SYS_pread64 | SYS_preadv | SYS_preadv2 | SYS_recvfrom
        | SYS_recvmsg | SYS_recvmmsg | SYS_accept | SYS_accept4 | SYS_msgrcv => Effect::Reads,
        SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev | SYS_pwritev2 | SYS_sendto
        | SYS_sendmsg | SYS_sendmmsg | SYS_sendfile | SYS_futex | SYS_clone | SYS_fork
        | SYS_vfork | SYS_semop | SYS_semtimedop | SYS_msgsnd => Effect::Changes,
        SYS_epoll_wait | SYS_epoll_pwait | SYS_epoll_pwait2 | SYS_poll | SYS_ppoll | SYS_select
        | SYS_pselect6 | SYS_wait4 | SYS_waitid | SYS_getppid | SYS_kill | SYS_nanosleep
        | SYS_clock_nanosleep | SYS_rt_sigtimedwait => Effect::Asks,
        _ => Effect::Other,
    }
}

/// Delays by their beginnings and threads.
#[derive(Default)]
pub(super) struct Delays(BTreeMap<(Time, Pid), Delay>);

impl Delays {
    /// Forgets the delays so far. One that goes on returns with its whole length.
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    pub(super) fn into_list(self) -> Vec<Delay> {
        self.0.into_values().collect()
    }
}

impl World {
    /// Number of calls that a thread can make before it loses the processor, and the time of each.
    pub(super) fn free_calls(&mut self, id: Pid) -> (u32, Time) {
        let thread = self.thread(id);
        let Pace { streak, fruitless, .. } = thread.pace;
        if thread.is_controller {
            return (POLLING - 1 - streak % POLLING, 0);
        }
        let (scheduler, turn) = (&mut self.scheduler, self.timing.turn);
        let draw =
            || (0..TURN_MAX).take_while(|_| !scheduler.random.chance(1, turn)).count() as u32;
        let is_working = streak > BUSY && fruitless <= 2 * DOUBTFUL;
        let cost = if is_working { WORKING_CALL } else { self.timing.call };
        (*scheduler.calls_left.get_or_insert_with(draw), cost)
    }

    /// Counts calls of a thread: its free ones, and perhaps the one after them.
    pub(super) fn count_calls(&mut self, id: Pid, count: u32) {
        let thread = self.thread(id);
        thread.pace.streak = thread.pace.streak.wrapping_add(count);
        if !thread.is_controller {
            self.scheduler.calls_left =
                self.scheduler.calls_left.and_then(|it| it.checked_sub(count));
        }
    }

    /// Lets the time of a call pass. If the thread then loses the processor, returns the time for
    /// which it stands still.
    pub(super) fn charge_call(&mut self, id: Pid) -> Option<Time> {
        let ((left, cost), now) = (self.free_calls(id), self.now);
        self.count_calls(id, 1);
        let thread = self.threads.get_mut(&id)?;
        let pace = &mut thread.pace;
        (thread.busy, self.now) = (thread.busy + cost, now + cost);
        let (is_busy, level) = (pace.streak > BUSY, pace.fruitless / POLLING);
        if left > 0 {
            return None;
        } else if thread.is_controller {
            // Its calls take no time, so a loop of them would stop the world.
            return Some(MILLISECOND);
        } else if level > 0 {
            let rest = ((16 * MICROSECOND) << level.min(16)).min(REST_MAX);
            self.note_rest(id, rest, DelayCause::Polling);
            return Some(rest);
        }
        let stalled = if pace.stalls.0 == now / SECOND { pace.stalls.1 } else { 0 };
        let stall = if is_busy || stalled + thread.stall > STALLS_MAX { 0 } else { thread.stall };
        pace.stalls = (now / SECOND, stalled + stall);
        Some(stall)
    }

    /// Notes a path that a call names. A question about a new one is work, as in a walk of a tree.
    pub(super) fn note_path(&mut self, call: &Call, path: &Path, is_change: bool) {
        let digest = path.as_os_str().as_bytes().iter().fold(0, |sum, it| mix(sum, (*it).into()));
        let pace = &mut self.thread(call.thread).pace;
        if !is_change && pace.paths.contains(&digest) {
            return pace.ask();
        }
        pace.paths.rotate_right(1);
        pace.paths[0] = digest;
        pace.make_progress();
    }

    /// Records a rest that the thread has not asked for.
    pub(super) fn note_rest(&mut self, id: Pid, rest: Time, cause: DelayCause) {
        let now = self.now;
        let rests = &mut self.thread(id).pace.rests;
        rests.take_if(|(began, sum)| now - *began > 2 * *sum + MILLISECOND);
        let (began, sum) = rests.get_or_insert((now, 0));
        *sum += rest;
        let (began, sum) = (*began, *sum);
        let lasted = Nanos(sum.unsigned_abs());
        if let Some(delay) = self.delays.0.get_mut(&(began, id)) {
            delay.lasted = lasted;
        } else if sum > DELAY_MIN && self.delays.0.len() < DELAYS_MAX {
            let (thread, program) = (id.as_raw(), self.describe(id));
            let (node, from) = (self.thread(id).host.node(), self.origin.history_time(began));
            let delay = Delay { thread, program, node, cause, began: from, lasted };
            self.delays.0.insert((began, id), delay);
        }
    }
}
