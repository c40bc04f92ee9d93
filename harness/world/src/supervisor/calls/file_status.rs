//! `stat` and its relatives, without the times and numbers that differ between runs.
//!
//! The kernel stamps files with real time. When a program first sees such a stamp on one of the
//! world's own files, the supervisor replaces it in the file, so that the next change shows again.

use std::collections::BTreeMap;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::fcntl::AT_FDCWD;
use nix::sys::stat::{UtimensatFlags, major, makedev, minor, stat, utimensat};
use nix::sys::time::{TimeSpec, TimeValLike};
use nix::time::ClockId;
use tribunal_tracer::Clock;

use super::file_names::Touch;
use crate::ids::{HostId, SECOND};
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::proc_files::path_at;

/// Number of entries in each table, after which it begins again.
const ENTRIES_MAX: usize = 1 << 16;
/// Size that every file system seems to have. Half of it is free.
const DISK_BYTES: u64 = 64 << 30;

/// Seconds and nanoseconds.
type Stamp = [u64; 2];

pub(in crate::supervisor) struct FileStatus {
    /// Real time at which the file systems of the world were made.
    began: i64,
    own_devices: Vec<u64>,
    /// Devices whose inode numbers count files of the whole machine.
    kernel_devices: Vec<u64>,
    /// Time of the last write to each file whose stamp is real.
    writes: BTreeMap<(u64, u64), i64>,
    pub(super) touch: Option<Touch>,
    /// Numbers that each host sees for the inodes of these devices.
    inodes: BTreeMap<HostId, BTreeMap<u64, u64>>,
}

/// Parts of a status that may need a correction.
struct Status {
    device: u64,
    inode: u64,
    format: u32,
    accessed: Stamp,
    modified: Stamp,
}

/// Real time by the clock with which the kernel stamps files. It needs no `rdtsc`.
pub(in crate::supervisor) fn real_time() -> Result<i64, Errno> {
    Ok(ClockId::CLOCK_REALTIME_COARSE.now()?.num_nanoseconds())
}

fn stamp(time: i64) -> Stamp {
    crate::supervisor::memory::time_words(time, 1)
}

impl FileStatus {
    pub(in crate::supervisor) fn new(own_folders: &[PathBuf]) -> std::io::Result<FileStatus> {
        use nix::sys::stat::fstat;
        let memory = nix::sys::memfd::memfd_create("probe", nix::sys::memfd::MFdFlags::empty())?;
        let (pipe, socket) = (std::io::pipe()?.0, std::os::unix::net::UnixDatagram::unbound()?);
        let samples = [stat("/proc")?, fstat(pipe)?, fstat(socket)?, fstat(memory)?];
        Ok(FileStatus {
            // Nothing changes the time of access there.
            began: own_folders
                .iter()
                .flat_map(stat)
                .map(|it| it.st_atime * SECOND + it.st_atime_nsec)
                .fold(real_time()?, i64::min),
            own_devices: own_folders.iter().flat_map(stat).map(|it| it.st_dev).collect(),
            kernel_devices: samples.map(|it| it.st_dev).into(),
            writes: BTreeMap::new(),
            touch: None,
            inodes: BTreeMap::new(),
        })
    }

    pub(in crate::supervisor) fn is_own(&self, device: u64) -> bool {
        self.own_devices.contains(&device)
    }

    pub(super) fn knows_write(&self, device: u64, inode: u64) -> bool {
        self.writes.contains_key(&(device, inode))
    }

    /// Number that a host sees for the inode of a pipe, a socket or another file of the kernel.
    pub(super) fn shown_inode(&mut self, host: HostId, inode: u64) -> u64 {
        let inodes = self.inodes.entry(host).or_default();
        if inodes.len() == ENTRIES_MAX {
            inodes.clear();
        }
        let next = inodes.len() as u64 + 1;
        *inodes.entry(inode).or_insert(next)
    }

    /// Number of a device that was mounted for this run, or by the kernel itself.
    fn shown_device(&self, device: u64) -> u64 {
        let mut known = self.own_devices.iter().chain(&self.kernel_devices);
        known.position(|it| *it == device).map_or(device, |index| makedev(0, 4096 + index as u64))
    }
}

impl World {
    pub(in crate::supervisor) fn note_write(&mut self, host: HostId, device: u64, inode: u64) {
        let time = self.node_time(host, Clock::Wall);
        let FileStatus { own_devices, writes, .. } = &mut self.file_status;
        if writes.len() == ENTRIES_MAX {
            writes.clear();
        }
        writes.extend(own_devices.contains(&device).then_some(((device, inode), time)));
    }

    pub(super) fn stat(&mut self, call: &Call) -> Handled {
        let (folder, path, at) = match call.number {
            libc::SYS_fstat => (call.int(0), 0, call.args[1]),
            libc::SYS_newfstatat => (call.int(0), call.args[1], call.args[2]),
            _ => (libc::AT_FDCWD, call.args[0], call.args[1]),
        };
        let mut words = self.real_status(call, (folder, path), at)?;
        let mut status = Status {
            device: words[0],
            inode: words[1],
            format: words[3] as u32 & libc::S_IFMT,
            accessed: [words[9], words[10]],
            modified: [words[11], words[12]],
        };
        self.correct_status(call, (folder, path), &mut status)?;
        (words[0], words[1]) = (status.device, status.inode);
        words[9..15]
            .copy_from_slice([status.accessed, status.modified, status.modified].as_flattened());
        call.memory.write_words(at, &words).and(DONE)
    }

    /// Words of the `struct stat` that the kernel gives. For a descriptor, the supervisor can ask
    /// in the place of the thread, which saves a stop.
    fn real_status(
        &mut self,
        call: &Call,
        (folder, path): (i32, u64),
        at: u64,
    ) -> Result<[u64; 18], Errno> {
        let is_of_descriptor = call.number == libc::SYS_fstat
            || (call.number, call.int(3)) == (libc::SYS_newfstatat, libc::AT_EMPTY_PATH)
                && folder >= 0
                && call.memory.bytes(path, 1).is_ok_and(|it| it == [0]);
        if !is_of_descriptor {
            self.execute_unchanged(call)?;
            return call.memory.words(at);
        }
        let it = nix::sys::stat::fstat(self.copy_descriptor(call, folder)?)?;
        let ids = [u64::from(it.st_uid) << 32 | u64::from(it.st_mode), it.st_gid.into()];
        let sizes = [it.st_size, it.st_blksize, it.st_blocks];
        let times = [it.st_atime, it.st_atime_nsec, it.st_mtime, it.st_mtime_nsec];
        let mut words = [0; 18];
        words[..6].copy_from_slice(&[
            it.st_dev,
            it.st_ino,
            it.st_nlink,
            ids[0],
            ids[1],
            it.st_rdev,
        ]);
        words[6..9].copy_from_slice(&sizes.map(|it| it as u64));
        words[9..13].copy_from_slice(&times.map(|it| it as u64));
        Ok(words)
    }

    pub(super) fn statx(&mut self, call: &Call) -> Handled {
        const BASIC: u64 = 0x7ff;
        self.execute(call, call.number, &call.args_with(3, call.args[3] | BASIC))?;
        let mut words: [u64; 19] = call.memory.words(call.args[4])?;
        let mut status = Status {
            device: makedev(words[17] & 0xffff_ffff, words[17] >> 32),
            inode: words[4],
            format: (words[3] >> 32) as u32 & libc::S_IFMT,
            accessed: [words[8], words[9]],
            modified: [words[14], words[15]],
        };
        self.correct_status(call, (call.int(0), call.args[1]), &mut status)?;
        let Status { device, inode, accessed, modified, .. } = status;
        words[8..16].copy_from_slice([accessed, modified, modified, modified].as_flattened());
        let mount = device;
        (words[4], words[17], words[18]) = (inode, minor(device) << 32 | major(device), mount);
        call.memory.write_words(call.args[4], &words).and(DONE)
    }

    fn correct_status(
        &mut self,
        call: &Call,
        (folder, path): (i32, u64),
        status: &mut Status,
    ) -> Result<(), Errno> {
        let (now, files) = (self.node_time(call.host, Clock::Wall), &mut self.file_status);
        let is_own = files.own_devices.contains(&status.device);
        let is_kernel = files.kernel_devices.contains(&status.device);
        let real = stamp(files.began)..stamp(real_time()? + SECOND);
        if is_own && real.contains(&status.modified) {
            let time = files.writes.remove(&(status.device, status.inode)).unwrap_or(now);
            let link = match status.format {
                libc::S_IFLNK => UtimensatFlags::NoFollowSymlink,
                _ => UtimensatFlags::FollowSymlink,
            };
            let (path, new) = (path_at(call.thread, folder, path)?, TimeSpec::nanoseconds(time));
            // A path such as /proc/self/fd/3 means another file to the supervisor.
            let found = if status.format == libc::S_IFLNK {
                nix::sys::stat::lstat(&path)
            } else {
                stat(&path)
            };
            if found.is_ok_and(|it| (it.st_dev, it.st_ino) == (status.device, status.inode)) {
                // With only one of the times, inotify would report a write.
                let accessed = TimeSpec::new(status.accessed[0] as i64, status.accessed[1] as i64);
                let _ = utimensat(AT_FDCWD, &path, &accessed, &new, link);
            }
            status.modified = stamp(time);
        } else if is_kernel || real.contains(&status.modified) {
            status.modified = stamp(self.clocks.origin(Clock::Wall));
        }
        if !is_own || real.contains(&status.accessed) {
            status.accessed = status.modified;
        }
        if is_kernel {
            status.inode = files.shown_inode(call.host, status.inode);
        }
        status.device = match self.machines.host_of_disk(status.device) {
            Some(host) => makedev(0, 8192 + u64::from(host.0)),
            None => files.shown_device(status.device),
        };
        Ok(())
    }

    /// Corrects the inode in a descriptor's link, such as `socket:[7]`.
    pub(super) fn read_link(&mut self, call: &Call) -> Handled {
        let first = usize::from(call.number == libc::SYS_readlinkat);
        let (at, room) = (call.args[first + 1], call.int(first + 2) as usize);
        let path = call.memory.path(call.args[first])?;
        if path.file_name().and_then(|it| it.to_str()?.parse::<u32>().ok()).is_none() {
            return Ok(Outcome::Pass);
        }
        let length = self.execute_unchanged(call)?;
        let real = String::from_utf8(call.memory.bytes(at, length as usize)?).unwrap_or_default();
        let parts = real.strip_suffix(']').and_then(|it| it.split_once(":["));
        let Some((kind @ ("socket" | "pipe"), Ok(inode))) = parts.map(|it| (it.0, it.1.parse()))
        else {
            return Ok(Outcome::Return(length));
        };
        let shown = format!("{kind}:[{}]", self.file_status.shown_inode(call.host, inode));
        let shown = &shown.as_bytes()[..shown.len().min(room)];
        // A program that has cleared its buffer may look for the first zero.
        call.memory.write_bytes(at, &vec![0; real.len()])?;
        call.memory.write_bytes(at, shown).map(|()| Outcome::Return(shown.len() as i64))
    }

    pub(super) fn statfs(&mut self, call: &Call) -> Handled {
        self.execute_unchanged(call)?;
        let [kind, block, _, free] = call.memory.words(call.args[1])?;
        let (blocks, files, id) = (DISK_BYTES / block.max(1), 1 << 20, 0);
        let free = if free == 0 { 0 } else { blocks / 2 };
        let words = [kind, block, blocks, free, free, files, files / 2, id];
        call.memory.write_words(call.args[1], &words).and(DONE)
    }
}
