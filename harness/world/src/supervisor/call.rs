//! System call of a stopped thread, and the answers to it.

use nix::errno::Errno;
use nix::unistd::Pid;

use super::memory::Memory;
use crate::HostId;

/// System call. Its handler runs again each time that its waiting thread is woken.
#[derive(Clone, Copy)]
pub(crate) struct Call {
    pub(crate) thread: Pid,
    pub(crate) process: Pid,
    pub(crate) host: HostId,
    pub(crate) number: i64,
    pub(crate) args: [u64; 6],
    /// Whether the handler runs for the first time.
    pub(crate) is_first: bool,
    pub(crate) memory: Memory,
}

impl Call {
    /// Argument of the C type `int`.
    pub(crate) fn int(&self, index: usize) -> i32 {
        self.args[index] as i32
    }

    /// Arguments after the replacement of one.
    pub(crate) fn args_with(&self, index: usize, value: u64) -> [u64; 6] {
        let mut args = self.args;
        args[index] = value;
        args
    }
}

/// Decision of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Return(i64),
    /// The kernel executes the call, which will not wait.
    Pass,
    /// The thread stays stopped until something wakes it.
    Wait,
    /// A signal interrupts the call. Its handler's flags decide between a restart and `EINTR`.
    Restart,
    /// The thread has begun another program.
    Replaced,
}

/// Decision of a handler, or the error that the call returns.
pub(crate) type Handled = Result<Outcome, Errno>;

/// Success of a call that has no other result.
pub(crate) const DONE: Handled = Ok(Outcome::Return(0));
