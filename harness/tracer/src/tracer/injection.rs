//! Installation of the stub after `exec`, by calls that the tracee makes for us.
//!
//! Each stop advances it by one step, so a paused tracee delays no other. Signals need no care,
//! because a new program has no handlers.

use std::io::IoSlice;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;

use nix::sys::socket::{ControlMessage, MsgFlags, sendmsg};

use super::tracee::Tracee;
use crate::gap::GapKind;
use crate::shared::page::Page;
use crate::stub::vdso::Vdso;
use crate::stub::{self, BUFFERS, START};
use crate::sys;

const PAGE: u64 = sys::PAGE as u64;
const WRITABLE: u64 = (libc::PROT_READ | libc::PROT_WRITE) as u64;
/// Address of the `cmsghdr` that receives the shared file.
const CONTROL_MESSAGE: u64 = BUFFERS + 64;

/// Call that the tracee is making.
#[derive(Clone, Copy)]
enum Step {
    Exec,
    Reserve,
    Protect,
    Open,
    /// After a change of user or root the path may be useless, so a socket passes the file.
    CreateSockets,
    Receive,
    Share,
    Close,
}

/// Step with the number and the arguments of its call.
type Request = (Step, i64, Vec<u64>);

pub(super) struct Injection {
    step: Step,
    is_before_entry: bool,
    /// Registers with which the program starts.
    start: libc::user_regs_struct,
    /// Address of the value of `AT_SYSINFO_EHDR`.
    pointer: u64,
    real_vdso: u64,
    descriptors: Vec<u64>,
}

impl Injection {
    /// Prepares at the `exec` event. `None` if the memory is closed to us.
    pub(super) fn new(tracee: &Tracee) -> Option<Self> {
        // The stack has the number of arguments, the arguments, the environment and the vector.
        let start = tracee.registers;
        let mut at = start.rsp + 8 * (u64::from(tracee.read(start.rsp)? as u32) + 2);
        while tracee.read(at)? != 0 {
            at += 8;
        }
        let pointer = vdso_pointer(tracee, at + 8, PAGE)?;
        let (real_vdso, descriptors) = (tracee.read(pointer)?, Vec::new());
        Some(Self {
            step: Step::Exec,
            is_before_entry: false,
            start,
            pointer,
            real_vdso,
            descriptors,
        })
    }

    /// Handles a stop at the entry or exit of a call. Returns whether more will follow.
    pub(super) fn advance(&mut self, tracee: &mut Tracee, page: &Page, vdso: &Vdso) -> bool {
        // The kernel repeats a call that a signal interrupted.
        let is_entry = self.is_before_entry;
        self.is_before_entry = !is_entry;
        if is_entry || (-516..=-512).contains(&tracee.result()) {
            return true;
        }
        let request = self.next(tracee, page, vdso);
        let request =
            request.or_else(|| Some((Step::Close, libc::SYS_close, vec![self.descriptors.pop()?])));
        tracee.registers = self.start;
        if let Some((step, call, arguments)) = &request {
            self.step = *step;
            tracee.registers.rip = self.real_vdso + vdso.syscall;
            tracee.registers.rax = *call as u64;
            for (index, value) in arguments.iter().enumerate() {
                tracee.set_argument(index, *value);
            }
        } else if tracee.read(self.pointer) != Some(START) {
            tracee.count_gap(page, GapKind::NoStub);
        }
        tracee.store();
        request.is_some()
    }

    /// Uses the result of the current step. `None` after the last step or a failure.
    fn next(&mut self, tracee: &Tracee, page: &Page, vdso: &Vdso) -> Option<Request> {
        match (self.step, u64::try_from(tracee.result()).ok()) {
            (Step::Exec, _) => {
                self.start = tracee.registers;
                let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
                let arguments = vec![START, stub::END - START, WRITABLE, flags as u64, u64::MAX, 0];
                Some((Step::Reserve, libc::SYS_mmap, arguments))
            }
            (Step::Reserve, Some(START)) => {
                tracee.write_bytes(START, &stub::image::build(&sys::TRIBUNAL_STUB_CODE))?;
                tracee.write(stub::REAL_GETTIME, &[self.real_vdso + vdso.gettime])?;
                tracee.write(stub::REAL_GETCPU, &[self.real_vdso + vdso.getcpu])?;
                tracee.write(stub::REAL_VDSO, &[self.real_vdso])?;
                let executable = (libc::PROT_READ | libc::PROT_EXEC) as u64;
                Some((Step::Protect, libc::SYS_mprotect, vec![START, PAGE, executable]))
            }
            (Step::Protect, Some(_)) => {
                tracee.write_bytes(BUFFERS, page.path.as_os_str().as_bytes())?;
                let arguments = vec![libc::AT_FDCWD as u64, BUFFERS, libc::O_RDWR as u64];
                Some((Step::Open, libc::SYS_openat, arguments))
            }
            (Step::Open, Some(file)) => Some(self.share(file)),
            (Step::Open, None) => {
                let arguments = vec![libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64, 0, BUFFERS];
                Some((Step::CreateSockets, libc::SYS_socketpair, arguments))
            }
            (Step::CreateSockets, Some(_)) => self.pass_file(tracee, page),
            (Step::Receive, Some(_)) => {
                // The length stays 0 if the process has no free descriptor.
                tracee.read(CONTROL_MESSAGE).filter(|length| *length != 0)?;
                Some(self.share(tracee.read(CONTROL_MESSAGE + 16)? & 0xffff_ffff))
            }
            (Step::Share, Some(_)) => {
                tracee.write(stub::MARK, &[stub::MARK])?;
                tracee.write(self.pointer, &[START]);
                None
            }
            _ => None,
        }
    }

    fn share(&mut self, file: u64) -> Request {
        self.descriptors.push(file);
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
        (Step::Share, libc::SYS_mmap, vec![stub::SHARED_PAGE, PAGE, WRITABLE, flags, file, 0])
    }

    fn pass_file(&mut self, tracee: &Tracee, page: &Page) -> Option<Request> {
        let pair = tracee.read(BUFFERS)?;
        let (sender, receiver) = (pair >> 32, pair & 0xffff_ffff);
        self.descriptors.extend([sender, receiver]);
        let sender = sys::copy_descriptor(tracee.id, sender as i32).ok()?;
        let rights = [ControlMessage::ScmRights(&[page.file.as_raw_fd()])];
        sendmsg::<()>(
            sender.as_raw_fd(),
            &[IoSlice::new(&[0])],
            &rights,
            MsgFlags::MSG_DONTWAIT,
            None,
        )
        .ok()?;
        // A `msghdr` with room for one descriptor and no data.
        tracee.write(BUFFERS, &[0, 0, 0, 0, CONTROL_MESSAGE, 24, 0])?;
        tracee.write(CONTROL_MESSAGE, &[0])?;
        Some((Step::Receive, libc::SYS_recvmsg, vec![receiver, BUFFERS, libc::MSG_DONTWAIT as u64]))
    }
}

/// Finds the value of `AT_SYSINFO_EHDR` in an auxiliary vector of at most `size` bytes.
pub(super) fn vdso_pointer(tracee: &Tracee, vector: u64, size: u64) -> Option<u64> {
    for at in (0..size / 16).map(|index| vector + 16 * index) {
        if tracee.read(at).filter(|key| *key != libc::AT_NULL)? == libc::AT_SYSINFO_EHDR {
            return Some(at + 8);
        }
    }
    None
}
