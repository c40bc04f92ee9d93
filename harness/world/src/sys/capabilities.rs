//! Capabilities that outlast `exec`.

use libc::c_ulong;
use nix::errno::Errno;

const VERSION_3: u32 = 0x2008_0522;
pub(crate) const CAP_SYS_CHROOT: c_ulong = 18;
pub(crate) const CAP_SYS_PTRACE: c_ulong = 19;
pub(crate) const CAP_SYS_ADMIN: c_ulong = 21;

/// Gives the next program one of these capabilities in this user namespace, also if it is not
/// root's.
pub(crate) fn pass_on(capability: c_ulong) -> nix::Result<()> {
    // Each half has the effective, the permitted and the inheritable bits.
    let (mut header, mut halves) = ([VERSION_3, 0], [[0_u32; 3]; 2]);
    let (raise, none) = (libc::PR_CAP_AMBIENT_RAISE as c_ulong, 0 as c_ulong);
    // SAFETY: the kernel accesses only these arrays, which have the sizes of this version.
    unsafe {
        Errno::result(libc::syscall(libc::SYS_capget, &raw mut header, &raw mut halves))?;
        halves[0][2] |= 1 << capability;
        Errno::result(libc::syscall(libc::SYS_capset, &raw mut header, &raw const halves))?;
        Errno::result(libc::prctl(libc::PR_CAP_AMBIENT, raise, capability, none, none))?;
    }
    Ok(())
}
