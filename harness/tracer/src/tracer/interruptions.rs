//! Repair of the `EINTR` that only tracing causes: by an interrupt of the tracer, or by an ignored
//! signal, which wakes a traced thread. The kernel repeats most calls by itself; `signal(7)` lists
//! the others.

use super::tracee::{RESTART_UNLESS_HANDLED, Tracee};

/// Makes the kernel repeat the interrupted call, unless a signal handler runs.
///
/// A repeated call starts its timeout again, and frequent signals would keep it from ending. So a
/// call with a timeout argument is repeated only after the tracer's own, single interrupt.
pub(super) fn hide(tracee: &mut Tracee, is_by_tracer: bool) {
    if tracee.result() != -i64::from(libc::EINTR) || !tracee.is_64_bit() {
        return;
    }
    let arguments = tracee.arguments();
    let has_timeout = match tracee.call() {
        libc::SYS_epoll_wait | libc::SYS_epoll_pwait => arguments[3] as i32 > 0,
        libc::SYS_epoll_pwait2 | libc::SYS_semtimedop => arguments[3] != 0,
        libc::SYS_rt_sigtimedwait => arguments[2] != 0,
        libc::SYS_io_getevents | libc::SYS_io_uring_enter => arguments[4] != 0,
        libc::SYS_read | libc::SYS_readv | libc::SYS_write | libc::SYS_writev => false,
        libc::SYS_recvfrom | libc::SYS_recvmsg | libc::SYS_recvmmsg | libc::SYS_splice => false,
        libc::SYS_sendto | libc::SYS_sendmsg | libc::SYS_sendmmsg | libc::SYS_sendfile => false,
        libc::SYS_accept | libc::SYS_accept4 | libc::SYS_connect | libc::SYS_semop => false,
        _ => return,
    };
    if is_by_tracer || !has_timeout {
        tracee.registers.rax = RESTART_UNLESS_HANDLED as u64;
        tracee.store();
    }
}
