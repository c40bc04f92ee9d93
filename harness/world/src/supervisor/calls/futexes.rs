//! Futexes. Their words stay in the programs' memory, and their queues are here.

use std::collections::BTreeMap;

use nix::errno::Errno;
use nix::unistd::Pid;
use tribunal_tracer::Clock;

use crate::HostId;
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::clocks::Deadline;
use crate::supervisor::proc_files::shared_place;
use crate::supervisor::refusals::Refusal;
use crate::supervisor::shortcuts::Waiters;
use crate::supervisor::waiting::OnSignal;

const ALL_BITS: i32 = -1;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::supervisor) enum FutexKey {
    Private(Pid, u64),
    /// Processes may map it at different addresses.
    Shared([u64; 3]),
}

/// Waiting threads with their bits, oldest first.
pub(in crate::supervisor) struct Futexes {
    queues: BTreeMap<FutexKey, Vec<(Pid, i32)>>,
    pub(in crate::supervisor) summary: Waiters,
}

impl Futexes {
    pub(in crate::supervisor) fn new(controller: Option<Pid>) -> Futexes {
        Futexes { queues: BTreeMap::new(), summary: Waiters::new(controller) }
    }

    pub(in crate::supervisor) fn leave(&mut self, key: FutexKey, thread: Pid) {
        self.take(key, 1, |it| it.0 == thread);
    }

    fn take(
        &mut self,
        key: FutexKey,
        most: i32,
        fits: impl Fn((Pid, i32)) -> bool,
    ) -> Vec<(Pid, i32)> {
        let Some(queue) = self.queues.get_mut(&key) else { return Vec::new() };
        let taken: Vec<_> = queue.extract_if(.., |it| fits(*it)).take(most as usize).collect();
        taken.iter().for_each(|_| self.summary.note(key, false));
        if queue.is_empty() {
            self.queues.remove(&key);
        }
        taken
    }
}

fn is_private(call: &Call) -> bool {
    call.int(1) & libc::FUTEX_PRIVATE_FLAG != 0
}

fn key_of(call: &Call, argument: usize) -> Result<FutexKey, Errno> {
    let address = call.args[argument];
    if !address.is_multiple_of(4) {
        return Err(Errno::EINVAL);
    }
    let shared = match is_private(call) {
        true => None,
        false => call.memory.int(address).map(|_| shared_place(call.thread, address))?,
    };
    Ok(shared.map_or(FutexKey::Private(call.process, address), FutexKey::Shared))
}

impl World {
    pub(super) fn futex(&mut self, call: &Call) -> Handled {
        // Linux wakes one thread even if it is asked for none.
        let most = call.int(2).max(1);
        Ok(Outcome::Return(match call.int(1) & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if call.int(5) == 0 => {
                return Err(Errno::EINVAL);
            }
            libc::FUTEX_WAIT => return self.futex_wait(call, None),
            libc::FUTEX_WAIT_BITSET => return self.futex_wait(call, Some(call.int(5))),
            libc::FUTEX_WAKE => self.futex_wake(key_of(call, 0)?, most, ALL_BITS),
            libc::FUTEX_WAKE_BITSET => self.futex_wake(key_of(call, 0)?, most, call.int(5)),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE if call.int(2) < 0 || call.int(3) < 0 => {
                return Err(Errno::EINVAL);
            }
            libc::FUTEX_CMP_REQUEUE if call.memory.int(call.args[0])? != call.int(5) => {
                return Err(Errno::EAGAIN);
            }
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => self.futex_requeue(call)?,
            libc::FUTEX_WAKE_OP => self.futex_wake_op(call)?,
            _ => {
                self.note_refusal(call.host, Refusal::Final, "a futex with priority inheritance");
                return Err(Errno::ENOSYS);
            }
        }))
    }

    /// With `bits`, the timeout is a reading of a clock.
    fn futex_wait(&mut self, call: &Call, bits: Option<i32>) -> Handled {
        if call.is_first {
            let (timeout, key) = (call.memory.timeout(call.args[3])?, key_of(call, 0)?);
            if call.memory.int(call.args[0])? != call.int(2) {
                return Err(Errno::EAGAIN);
            }
            let is_wall = call.int(1) & libc::FUTEX_CLOCK_REALTIME != 0;
            let clock = if is_wall { Clock::Wall } else { Clock::Monotonic };
            match bits {
                None => self.set_timeout(call, timeout),
                Some(_) => {
                    self.thread(call.thread).wait.deadline =
                        timeout.map(|at| Deadline { clock, at })
                }
            }
            self.enqueue(key, (call.thread, bits.unwrap_or(ALL_BITS)));
        }
        if self.thread(call.thread).wait.futex.is_none() {
            DONE
        } else if self.is_due(call) {
            Err(Errno::ETIMEDOUT)
        } else {
            self.wait(call, OnSignal::Restart)
        }
    }

    fn enqueue(&mut self, key: FutexKey, waiter: (Pid, i32)) {
        self.thread(waiter.0).wait.futex = Some(key);
        self.futexes.queues.entry(key).or_default().push(waiter);
        self.futexes.summary.note(key, true);
    }

    fn futex_wake(&mut self, key: FutexKey, most: i32, bits: i32) -> i64 {
        let woken = self.futexes.take(key, most, |it| it.1 & bits != 0);
        for (thread, _) in &woken {
            self.thread(*thread).wait.futex = None;
            self.wake(*thread);
        }
        woken.len() as i64
    }

    fn futex_requeue(&mut self, call: &Call) -> Result<i64, Errno> {
        let (from, to) = (key_of(call, 0)?, key_of(call, 4)?);
        let woken = self.futex_wake(from, call.int(2), ALL_BITS);
        let moved = self.futexes.take(from, call.int(3), |_| true);
        moved.iter().for_each(|waiter| self.enqueue(to, *waiter));
        Ok(woken + moved.len() as i64)
    }

    fn futex_wake_op(&mut self, call: &Call) -> Result<i64, Errno> {
        let old = call.memory.int(call.args[4])?;
        // The kernel checks the request and changes the word; its own queues are empty.
        self.execute_unchanged(call)?;
        let order = old.cmp(&(call.int(5) << 20 >> 20));
        let wakes_second = match call.int(5) >> 24 & 15 {
            libc::FUTEX_OP_CMP_EQ => order.is_eq(),
            libc::FUTEX_OP_CMP_NE => order.is_ne(),
            libc::FUTEX_OP_CMP_LT => order.is_lt(),
            libc::FUTEX_OP_CMP_LE => order.is_le(),
            libc::FUTEX_OP_CMP_GT => order.is_gt(),
            _ => order.is_ge(),
        };
        let first = self.futex_wake(key_of(call, 0)?, call.int(2).max(1), ALL_BITS);
        let most = if wakes_second { call.int(3).max(1) } else { 0 };
        Ok(first + self.futex_wake(key_of(call, 4)?, most, ALL_BITS))
    }

    /// Ends the waits of a process that stops, so that wakes go to other processes. Programs must
    /// expect such ends, and Linux too takes a stopped thread out of the queue.
    pub(in crate::supervisor) fn leave_shared_futexes(&mut self, process: Pid) {
        for id in self.process(process).threads.clone() {
            if let Some(key) =
                self.thread(id).wait.futex.take_if(|it| matches!(it, FutexKey::Shared(_)))
            {
                self.futexes.leave(key, id);
                self.wake(id);
            }
        }
    }

    /// Wakes those whom the kernel wakes at the end of a thread: it changes the word on which
    /// `pthread_join` waits, and those of robust mutexes.
    pub(in crate::supervisor) fn wake_changed_futexes(&mut self, host: HostId) {
        let waiting = self.threads.values().filter_map(|it| it.call.zip(it.wait.futex));
        let waiting = waiting.filter(|(call, _)| call.host == host && !is_private(call));
        for (call, key) in waiting.collect::<Vec<_>>() {
            if call.memory.int(call.args[0]) != Ok(call.int(2)) {
                self.futex_wake(key, i32::MAX, ALL_BITS);
            }
        }
    }
}
