//! Mounting, in the node's mount namespace.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::{fmt, io};

use nix::errno::Errno;
use nix::mount::{MntFlags, MsFlags};
use nix::unistd::{getegid, geteuid};

use super::handover;
use super::wire::DATA_BYTES_MAX;
use crate::volume::Access;

const DEVICE: &str = "/dev/fuse";

/// Reason for which the file system cannot be mounted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The step that failed, with its error.
    pub what: String,
    /// Advice for the user.
    pub remedy: String,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.what, self.remedy)
    }
}

impl std::error::Error for Refusal {}

fn refusal(step: &str, path: &Path, error: &io::Error, remedy: &str) -> Refusal {
    Refusal { what: format!("{step} {}: {error}", path.display()), remedy: remedy.to_owned() }
}

/// Checks that this process may open `/dev/fuse`.
///
/// # Errors
/// If the device is missing or closed to this user.
pub fn probe_device() -> Result<(), Refusal> {
    open_device().map(drop)
}

fn open_device() -> Result<File, Refusal> {
    let opened = File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open(DEVICE);
    opened.map_err(|error| {
        let remedy = match error.raw_os_error() {
            Some(libc::EACCES) => "run `sudo chmod 666 /dev/fuse`, the mode on most distributions",
            Some(libc::EMFILE | libc::ENFILE) => "allow more open files with `ulimit -n`",
            _ => "run `sudo modprobe fuse`, or give the container `--device /dev/fuse`",
        };
        refusal("cannot open", Path::new(DEVICE), &error, remedy)
    })
}

/// Mounts the [`Disk`](crate::Disk) that listens in `folder` on the directory `at`, and returns
/// when it serves.
///
/// The caller needs `CAP_SYS_ADMIN` in a mount namespace that does not propagate mounts. A working
/// directory in `at` must be entered again afterwards. The first mount gets the owner and mode
/// of `at`.
///
/// # Errors
/// If the machine refuses, or the disk does not serve within a minute. Nothing is mounted then.
pub fn mount(folder: &Path, at: &Path) -> Result<(), Refusal> {
    let cannot_mount = |error, remedy| refusal("cannot mount a file system on", at, &error, remedy);
    let device = open_device()?;
    let point = fs::metadata(at);
    let point = point.map_err(|error| cannot_mount(error, "create that directory"))?;
    let stream = handover::connect(folder).map_err(|error| {
        refusal("cannot reach the controller in", folder, &error, "start the run again")
    })?;
    let (uid, gid) = (geteuid().as_raw(), getegid().as_raw());
    let options = format!(
        "fd={},rootmode=40000,user_id={uid},group_id={gid},max_read={DATA_BYTES_MAX},\
         allow_other,default_permissions",
        device.as_raw_fd()
    );
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOATIME;
    nix::mount::mount(Some("tribunal"), at, Some("fuse"), flags, Some(options.as_str()))
        .map_err(|errno| cannot_mount(errno.into(), mount_remedy(errno)))?;
    // The directory's group may have no id in a user namespace.
    let gid = if point.uid() == uid { gid } else { point.gid() };
    let access = Access { mode: point.mode(), uid: point.uid(), gid };
    // The kernel takes the root for user 0's until it has read its attributes.
    let served = handover::offer(&stream, device, access).and_then(|()| fs::metadata(at));
    served.map(drop).map_err(|error| {
        let _ = nix::mount::umount2(at, MntFlags::MNT_DETACH);
        let remedy = "keep the store on a local file system with free space and hard links";
        refusal("the controller does not serve", at, &error, remedy)
    })
}

fn mount_remedy(errno: Errno) -> &'static str {
    match errno {
        Errno::ENODEV => "run `sudo modprobe fuse`",
        Errno::ENOTDIR => "make it a directory",
        _ => {
            "use Linux 4.18 or later with user namespaces (`tribunal doctor` checks them); a \
             container needs `--cap-add SYS_ADMIN` and an AppArmor profile that allows mounts"
        }
    }
}
