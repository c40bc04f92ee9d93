//! Recognition of sends on TCP and UDP sockets.
//!
//! While the tracer waits for the send of `crash-at-send`, every call of the node is slower. When
//! that wait begins, a blocked call restarts its timeout, and a large blocked transfer may return a
//! partial count.

use std::ffi::CString;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt;

use super::tracee::Tracee;
use crate::gap::GapKind;
use crate::shared::page::Page;
use crate::sys;

/// Whether the thread is at the exit of a call that sent data.
pub(super) fn has_sent(tracee: &Tracee, page: &Page) -> bool {
    let argument = match tracee.call() {
        // At an entry, the result is -ENOSYS.
        _ if tracee.result() <= 0 || !tracee.is_64_bit() => return false,
        libc::SYS_write | libc::SYS_writev | libc::SYS_pwritev2 | libc::SYS_sendfile => 0,
        libc::SYS_sendto | libc::SYS_sendmsg | libc::SYS_sendmmsg => 0,
        libc::SYS_splice => 2,
        _ => return false,
    };
    let path = tracee.descriptor_path(tracee.arguments()[argument] as i32);
    // Read the link first, because asking a file for an attribute can block in its file system.
    match std::fs::read_link(&path) {
        Ok(target) if target.as_os_str().as_bytes().starts_with(b"socket:") => {
            let name = CString::new(path).ok().and_then(|it| sys::socket_protocol(&it).ok());
            name.is_some_and(|name| {
                ["TCP", "UDP", "MPTCP"].iter().any(|it| name.starts_with(it.as_bytes()))
            })
        }
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            tracee.count_gap(page, GapKind::UnknownSend);
            false
        }
        _ => false,
    }
}
