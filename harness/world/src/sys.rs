//! All unsafe code of the crate: the kernel calls that `nix` lacks or marks as unsafe, and the
//! bytes of the code that programs execute. Nothing here decides anything.

pub(crate) mod capabilities;
#[cfg(target_arch = "x86_64")]
pub(crate) mod descriptors;
pub(crate) mod inheritance;
#[cfg(target_arch = "x86_64")]
pub(crate) mod own_signals;
#[cfg(target_arch = "x86_64")]
pub(crate) mod shortcut;
pub(crate) mod terminal;
#[cfg(target_arch = "x86_64")]
pub(crate) mod tracing;
#[cfg(target_arch = "x86_64")]
pub(crate) mod traps;

use std::io;

use nix::errno::Errno;

/// Number of the system call with a request to the supervisor. It returns the answer's length.
pub(crate) const REQUEST_CALL: i64 = 1000;
/// Number of the system call that fetches this answer.
pub(crate) const ANSWER_CALL: i64 = 1001;

/// Sends a request from the controller to its supervisor, and returns the answer.
pub(crate) fn request(bytes: &[u8]) -> io::Result<Vec<u8>> {
    // SAFETY: Linux has no such call, and the supervisor only reads the bytes.
    let length = unsafe { libc::syscall(REQUEST_CALL, bytes.as_ptr(), bytes.len()) };
    let mut answer = vec![0_u8; Errno::result(length)? as usize];
    // SAFETY: the supervisor writes as many bytes as it has announced.
    Errno::result(unsafe { libc::syscall(ANSWER_CALL, answer.as_mut_ptr()) })?;
    Ok(answer)
}
