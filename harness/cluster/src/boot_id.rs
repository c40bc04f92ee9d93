//! Boot id of a node, and the record of what a machine refuses to renew at a reboot.
//!
//! The boot id is also the node's NIS domain name. That makes it a file of procfs, which libmdbx
//! requires.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use nix::errno::Errno;
use nix::libc;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use tribunal_history::Seed;

const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
const DOMAIN_NAME: &str = "/proc/sys/kernel/domainname";

/// File in [`crate::Equipment::folder`] that says how the node's reboots differ from real ones.
pub const BOOT_GAP_FILE: &str = "boot-gap";
const GAP_BYTES_MAX: u64 = 1_024;

/// Random UUID (RFC 9562, version 4), as the kernel prints it.
pub(crate) fn draw_boot_id(seed: Seed) -> String {
    let mut random = seed.random();
    let (high, low) = (random.bits() & !0xf000 | 0x4000, random.bits() >> 2 | 1 << 63);
    let hex = format!("{high:016x}{low:016x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

/// Owner of the caller's UTS namespace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum UtsOwner {
    /// The namespace was made for the node.
    Node,
    /// It is somebody else's, so the node gets a copy.
    Machine,
}

/// Shows `id` as the boot id in the caller's mount namespace, which must be the node's own. A
/// refusal is noted in `folder`.
///
/// libmdbx trusts the id only in a file of procfs. The NIS domain name is such a file whose text a
/// namespace can choose, so it is mounted in place of the id.
///
/// # Errors
/// If a refusal cannot be noted.
pub fn show_boot_id(id: &str, owner: UtsOwner, folder: &Path) -> io::Result<()> {
    let show = || -> io::Result<()> {
        if owner == UtsOwner::Machine {
            if !["", "(none)", "localdomain"].contains(&fs::read_to_string(DOMAIN_NAME)?.trim()) {
                return Err(io::Error::other("the machine has a NIS domain"));
            }
            unshare(CloneFlags::CLONE_NEWUTS)?;
        }
        // SAFETY: pointer and length describe `id`, which outlives the call.
        Errno::result(unsafe { libc::setdomainname(id.as_ptr().cast(), id.len()) })?;
        Ok(mount(Some(DOMAIN_NAME), BOOT_ID, None::<&str>, MsFlags::MS_BIND, None::<&str>)?)
    };
    show().or_else(|it| note_boot_gap(folder, &format!("the boot id outlasts power cuts: {it}")))
}

/// Notes how the node's reboots differ from real ones. The latest note counts.
///
/// # Errors
/// If the file cannot be written.
pub fn note_boot_gap(folder: &Path, text: &str) -> io::Result<()> {
    let mut options = File::options();
    options.write(true).create(true).truncate(true).custom_flags(libc::O_NOFOLLOW);
    options.open(folder.join(BOOT_GAP_FILE))?.write_all(text.as_bytes())
}

/// Latest text of [`note_boot_gap`], if any.
pub(crate) fn boot_gap(folder: &Path) -> Option<String> {
    let (mut options, mut text) = (File::options(), Vec::new());
    options.read(true).custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK);
    let file = options.open(folder.join(BOOT_GAP_FILE)).ok()?;
    file.take(GAP_BYTES_MAX).read_to_end(&mut text).ok()?;
    (!text.is_empty()).then(|| String::from_utf8_lossy(&text).replace(char::is_control, " "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boot_ids_are_random_uuids() {
        for id in (0..50).map(|it| draw_boot_id(Seed(it))) {
            assert_eq!(id.split('-').map(str::len).collect::<Vec<_>>(), [8, 4, 4, 4, 12]);
            assert!(&id[14..15] == "4" && "89ab".contains(&id[19..20]), "{id}");
        }
    }
}
