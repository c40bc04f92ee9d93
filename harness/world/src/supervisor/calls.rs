//! System calls. `table` names the handler of each, and the other files hold one family each.

mod children;
mod descriptors;
mod file_names;
mod file_status;
mod filter;
mod futexes;
mod gap_names;
mod locks;
mod machine;
mod machine_files;
mod old_tmpfs;
mod polls;
mod reads;
mod rights;
mod signals;
mod socket_lists;
mod sockets;
mod syncs;
mod table;
mod time;
mod timers;
mod writes;

use nix::errno::Errno;

pub(super) use file_status::{FileStatus, real_time};
pub(super) use filter::filter;
pub(super) use futexes::{FutexKey, Futexes};
use table::{TABLE, TREATMENTS, Treatment};

use super::World;
use super::call::{Call, DONE, Handled, Outcome};
use super::refusals::{LIBUV_RING_SIZES, Refusal};
use crate::sys::{ANSWER_CALL, REQUEST_CALL};

pub(super) fn name_of(number: i64) -> String {
    let row = TABLE.iter().find(|row| row.0 == number);
    row.map_or_else(|| format!("number {number}"), |row| row.1.replace("SYS_", ""))
}

impl World {
    pub(super) fn handle(&mut self, call: &Call) -> Handled {
        match TREATMENTS.get(call.number as usize).copied().flatten() {
            Some(Treatment::Emulated(handler) | Treatment::EmulatedIf(_, handler)) => {
                handler(self, call)
            }
            Some(Treatment::Passed) => Ok(Outcome::Pass),
            Some(Treatment::Hidden(errno)) => Err(errno),
            Some(Treatment::Refused(errno)) => self.refuse(call, errno),
            None if self.thread(call.thread).is_controller => self.serve_controller(call),
            None => self.refuse(call, Errno::ENOSYS),
        }
    }

    fn refuse(&mut self, call: &Call, errno: Errno) -> Handled {
        // Other programs may need io_uring, so only the question of libuv is routine.
        let is_of_libuv = call.number == libc::SYS_io_uring_setup
            && LIBUV_RING_SIZES.contains(&call.int(0))
            && self.is_starting(call.process);
        let kind = if is_of_libuv { Refusal::Routine } else { Refusal::Final };
        self.note_refusal(call.host, kind, format!("the system call {}", name_of(call.number)));
        Err(errno)
    }

    fn serve_controller(&mut self, call: &Call) -> Handled {
        match call.number {
            REQUEST_CALL => {
                let request = call.memory.bytes(call.args[0], call.args[1] as usize)?;
                self.thread(call.thread).answer = self.answer_request(call, &request);
                Ok(Outcome::Return(self.thread(call.thread).answer.len() as i64))
            }
            ANSWER_CALL => {
                call.memory.write_bytes(call.args[0], &self.thread(call.thread).answer).and(DONE)
            }
            _ => self.refuse(call, Errno::ENOSYS),
        }
    }
}
