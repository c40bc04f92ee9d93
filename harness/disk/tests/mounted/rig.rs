//! A disk with a mount point.

use std::fmt::Display;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use nix::mount::{MntFlags, MsFlags, umount2};
use nix::sched::{CloneFlags, unshare};
use tempfile::TempDir;
use tribunal_disk::{Discarded, Disk, DiskOptions};
use tribunal_history::Seed;

/// Seed whose first cut loses all that is unsynced.
fn losing_seed() -> Seed {
    (0..).map(Seed).find(|it| it.child_at("cut", 1).random().chance(7, 8)).unwrap()
}

/// Returns a prerequisite, or prints the reason for the skip.
pub(crate) fn need<T>(what: &str, found: Result<T, impl Display>) -> Option<T> {
    found.map_err(|error| tribunal_sampling::skip(format!("{what}: {error}"))).ok()
}

pub(crate) fn wait_until(mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !condition() {
        assert!(Instant::now() < deadline, "the condition never held");
        std::thread::park_timeout(Duration::from_millis(1));
    }
}

pub(crate) fn errno<T>(result: io::Result<T>) -> i32 {
    result.err().map_or(0, |error| error.raw_os_error().unwrap())
}

/// Keeps other tests from mounting and from starting programs until this thread ends.
///
/// A child has all descriptors of this process until `exec` closes them. If another test ends its
/// mount meanwhile, the child waits forever to flush a file, because it keeps `/dev/fuse` open.
fn take_turn() {
    static TURN: Mutex<()> = Mutex::new(());
    thread_local! {
        static HELD: MutexGuard<'static, ()> = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    }
    HELD.with(|_| ());
}

pub(crate) fn shell(directory: &Path, script: &str) -> Result<String, String> {
    take_turn();
    let output = Command::new("sh").args(["-ec", script]).current_dir(directory).output().unwrap();
    let text = |bytes| String::from_utf8_lossy(bytes).trim().to_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

/// Directory that is unmounted when dropped.
pub(crate) struct MountPoint(pub(crate) PathBuf);

impl Drop for MountPoint {
    fn drop(&mut self) {
        let _ = umount2(&self.0, MntFlags::MNT_DETACH);
    }
}

pub(crate) struct Rig {
    pub(crate) disk: Disk,
    pub(crate) at: MountPoint,
    pub(crate) top: TempDir,
    folder: PathBuf,
}

impl Rig {
    pub(crate) fn new() -> Option<Rig> {
        Rig::with(DiskOptions::default())
    }

    /// Mounts a new disk; `None` if the machine refuses.
    pub(crate) fn with(options: DiskOptions) -> Option<Rig> {
        take_turn();
        need("FUSE", tribunal_disk::probe_device())?;
        need("a mount namespace, which needs root", unshare(CloneFlags::CLONE_NEWNS))?;
        let (none, private) = (None::<&str>, MsFlags::MS_REC | MsFlags::MS_PRIVATE);
        need("private mounts", nix::mount::mount(none, "/", none, private, none))?;
        let top = TempDir::new().unwrap();
        // The folder is too long for the address of a socket.
        let [backing, at, folder] =
            ["backing", "at", &"f".repeat(120)].map(|it| top.path().join(it));
        fs::create_dir(&at).unwrap();
        let disk = Disk::open(&backing, &folder, options, losing_seed()).unwrap();
        let rig = Rig { disk, at: MountPoint(at), top, folder };
        rig.mount();
        Some(rig)
    }

    /// Mounts, in place of any earlier mount.
    pub(crate) fn mount(&self) {
        let _ = umount2(&self.at.0, MntFlags::MNT_DETACH);
        tribunal_disk::mount(&self.folder, &self.at.0).unwrap();
    }

    pub(crate) fn restart(&self, is_power_cut: bool) -> Vec<Discarded> {
        let discarded = self.disk.settle(is_power_cut).unwrap().discarded;
        self.mount();
        discarded
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.at.0.join(name)
    }

    pub(crate) fn run(&self, script: &str) -> String {
        shell(&self.at.0, script).unwrap()
    }

    pub(crate) fn spawn(&self, script: &str) -> Child {
        Command::new("sh").args(["-ec", script]).current_dir(&self.at.0).spawn().unwrap()
    }
}
