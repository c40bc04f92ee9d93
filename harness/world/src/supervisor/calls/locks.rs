//! Locks of files, and System V semaphores and queues. The kernel keeps them, and a waiting thread
//! tries its call again and again without waiting.

use std::collections::BTreeSet;

use nix::errno::Errno;

use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};
use crate::supervisor::waiting::OnSignal;

/// Offset of the byte of a `sembuf` that holds `IPC_NOWAIT`, and its bit there.
const NOWAIT: (usize, u8) = (5, (libc::IPC_NOWAIT >> 8) as u8);
/// Linux's default limit of the operations in one `semop`.
const OPERATIONS_MAX: u32 = 500;

impl World {
    pub(super) fn flock(&mut self, call: &Call) -> Handled {
        match call.int(1) & libc::LOCK_NB {
            0 => self.lock_with(call, call.int(1) | libc::LOCK_NB),
            _ => {
                self.wake_lock_waiters();
                Ok(Outcome::Pass)
            }
        }
    }

    /// Lets those who wait for the lock of a file try again, after a call that may release one.
    pub(super) fn wake_lock_waiters(&mut self) {
        for thread in std::mem::take(&mut self.scheduler.lock_waiters) {
            if self.threads.get(&thread).is_some_and(|it| it.wait.began.is_some()) {
                self.wake(thread);
            }
        }
    }

    /// Takes a lock by a command that does not wait.
    pub(super) fn lock_with(&mut self, call: &Call, command: i32) -> Handled {
        self.keep_open(call, call.int(0))?;
        if self.is_displaced(call) {
            return Err(Errno::EBADF);
        }
        match self.execute(call, call.number, &call.args_with(1, command as u64)) {
            Err(Errno::EAGAIN) => {
                self.scheduler.lock_waiters.insert(call.thread);
                self.try_later(call, OnSignal::Restart)
            }
            result => {
                self.wake_lock_waiters();
                result.map(Outcome::Return)
            }
        }
    }

    pub(super) fn use_ipc(&mut self, call: &Call) -> Handled {
        let handled = match call.number {
            libc::SYS_semctl | libc::SYS_msgctl => {
                self.execute_unchanged(call).map(Outcome::Return)
            }
            _ => self.try_ipc(call),
        };
        match handled {
            Ok(Outcome::Return(_)) => self.serve_ipc_waiters(call),
            // The object was there when the call began.
            Err(Errno::EINVAL) if !call.is_first => return Err(Errno::EIDRM),
            _ => {}
        }
        handled
    }

    /// Lets those who wait for the object of a call try next, oldest first. Linux completes their
    /// calls within the one that makes them possible.
    fn serve_ipc_waiters(&mut self, call: &Call) {
        let object = |it: &Call| match it.number {
            libc::SYS_semop | libc::SYS_semtimedop | libc::SYS_semctl => {
                Some((it.host, libc::SYS_semget, it.int(0)))
            }
            libc::SYS_msgsnd | libc::SYS_msgrcv | libc::SYS_msgctl => {
                Some((it.host, libc::SYS_msgget, it.int(0)))
            }
            _ => None,
        };
        let others = self.threads.iter().filter(|(id, thread)| {
            **id != call.thread && thread.call.is_some_and(|it| object(&it) == object(call))
        });
        let waiters: BTreeSet<_> =
            others.filter_map(|(id, it)| Some((it.wait.began?, *id))).collect();
        for (_, id) in waiters {
            self.thread(id).is_ready = true;
            self.scheduler.urgent.push_back(id);
            self.scheduler.ends_turn = true;
        }
    }

    fn try_ipc(&mut self, call: &Call) -> Handled {
        let flags = match call.number {
            libc::SYS_msgsnd => 3,
            libc::SYS_msgrcv => 4,
            _ => return self.semop(call),
        };
        // A copy of a message never waits.
        let hurry = if call.int(flags) & libc::MSG_COPY == 0 { libc::IPC_NOWAIT } else { 0 };
        let args = call.args_with(flags, call.args[flags] | hurry as u64);
        match self.execute(call, call.number, &args) {
            Err(Errno::EAGAIN | Errno::ENOMSG) if args != call.args => {
                self.try_later(call, OnSignal::Fail)
            }
            result => result.map(Outcome::Return),
        }
    }

    fn semop(&mut self, call: &Call) -> Handled {
        if call.number == libc::SYS_semtimedop {
            self.set_timeout(call, call.memory.timeout(call.args[3])?);
        }
        let count = Some(call.args[2] as u32).filter(|it| *it <= OPERATIONS_MAX);
        let size = count.ok_or(Errno::E2BIG)? as usize * size_of::<libc::sembuf>();
        let wanted = call.memory.bytes(call.args[1], size)?;
        let mut hurried = wanted.clone();
        hurried.chunks_mut(size_of::<libc::sembuf>()).for_each(|it| it[NOWAIT.0] |= NOWAIT.1);
        let at = crate::supervisor::stops::scratch(&self.thread(call.thread).registers, size);
        // Go's stacks are small, so this memory may belong to another goroutine.
        let saved = call.memory.bytes(at, size)?;
        call.memory.write_bytes(at, &hurried)?;
        let result = self.execute(call, libc::SYS_semop, &call.args_with(1, at));
        call.memory.write_bytes(at, &saved)?;
        match result {
            Err(Errno::EAGAIN) if hurried != wanted && !self.is_due(call) => {
                self.try_later(call, OnSignal::Fail)
            }
            result => result.map(Outcome::Return),
        }
    }
}
