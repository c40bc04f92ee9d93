//! An ext4 image and a disk, and the program that makes calls on them.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use tempfile::TempDir;
use tribunal_history::Seed;

use super::sequences::{Call, NAMES};
use crate::volume::{Ino, Stamp, Volume};
use crate::{Disk, DiskOptions};

/// Content of each file.
pub(super) type Tree = BTreeMap<&'static str, Vec<u8>>;

pub(super) fn read_tree(top: &Path) -> Tree {
    NAMES.into_iter().filter_map(|name| Some((name, fs::read(top.join(name)).ok()?))).collect()
}

fn sent_pages(volume: &Volume) -> Vec<(Ino, u64)> {
    let is_dirty = |(ino, page): &(Ino, u64)| {
        volume.inodes[ino].log.pages.get(page).is_some_and(|it| it.is_dirty())
    };
    volume.unflushed_pages.iter().copied().filter(|page| !is_dirty(page)).collect()
}

/// Our disk after a sequence, before the cut.
pub(super) struct Ours {
    pub(super) volume: Volume,
    /// Stamp after each call.
    pub(super) ends: Vec<Stamp>,
    /// Pages in the device's cache after each call.
    pub(super) sent: Vec<Vec<(Ino, u64)>>,
    /// Inode of each file of the sequence.
    pub(super) inodes: Vec<Ino>,
    _folder: TempDir,
}

/// Folder in memory, in a mount namespace of this thread.
pub(super) struct Bench {
    top: TempDir,
    python: Child,
    answers: BufReader<ChildStdout>,
}

impl Bench {
    /// Sets the bench up, or returns what the machine lacks.
    pub(super) fn new() -> Result<Bench, Box<dyn std::error::Error>> {
        crate::probe_device()?;
        unshare(CloneFlags::CLONE_NEWNS)?;
        let (top, none) = (TempDir::new()?, None::<&str>);
        mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)?;
        let mut python = Command::new("python3");
        python.args(["-c", include_str!("perform.py")]);
        let mut python = python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let answers = BufReader::new(python.stdout.take().unwrap());
        let bench = Bench { top, python, answers };
        mount(none, bench.top.path(), Some("tmpfs"), MsFlags::empty(), none)?;
        bench.shell(
            "mkdir ext4 after ours; truncate -s 64M empty
            mkfs.ext4 -q -b 4096 -N 256 -E lazy_itable_init=0,lazy_journal_init=1 empty
            mount -o loop empty ext4; umount ext4",
        )?;
        Ok(bench)
    }

    fn shell(&self, script: &str) -> Result<(), String> {
        let output = Command::new("sh").args(["-ec", script]).current_dir(&self.top).output();
        let output = output.unwrap();
        output.status.success().then_some(()).ok_or(String::from_utf8_lossy(&output.stderr).into())
    }

    fn perform(&mut self, line: &str) -> u64 {
        writeln!(self.python.stdin.as_ref().unwrap(), "{line}").unwrap();
        self.answers.by_ref().lines().next().expect(line).unwrap().parse().unwrap()
    }

    /// Makes calls on a new ext4. The cut is a copy of its image, so the device loses nothing.
    pub(super) fn cut_ext4(&mut self, lines: &[String]) -> Tree {
        self.shell("cp empty image; mount -o loop,noatime,commit=600 image ext4").unwrap();
        self.perform(&format!("enter {}", self.top.path().join("ext4").display()));
        lines.iter().for_each(|line| _ = self.perform(line));
        self.shell("cp image copy; mount -o loop copy after").unwrap();
        self.perform("enter /");
        let tree = read_tree(&self.top.path().join("after"));
        for (point, image) in [("ext4", "image"), ("after", "copy")] {
            umount2(&self.top.path().join(point), MntFlags::empty()).unwrap();
            fs::remove_file(self.top.path().join(image)).unwrap();
        }
        tree
    }

    /// Makes calls on a new disk, whose device also loses nothing.
    pub(super) fn run_ours(&mut self, calls: &[Call]) -> Ours {
        let (folder, at) = (TempDir::new_in(&self.top).unwrap(), self.top.path().join("ours"));
        let backing = folder.path().join("backing");
        let disk = Disk::open(&backing, folder.path(), DiskOptions::default(), Seed(0)).unwrap();
        crate::mount(folder.path(), &at).unwrap();
        self.perform(&format!("enter {}", at.display()));
        let (mut ends, mut sent, mut inodes) = (Vec::new(), Vec::new(), Vec::new());
        for call in calls {
            let answer = self.perform(&call.line);
            inodes.extend(call.is_creation.then_some(answer));
            ends.push(disk.server.with_volume(|volume| volume.now));
            sent.push(disk.server.with_volume(|volume| sent_pages(volume)));
        }
        let mut volume = disk.server.take_volume();
        drop(disk);
        self.perform("enter /");
        umount2(&at, MntFlags::MNT_DETACH).unwrap();
        volume.flush();
        Ours { volume, ends, sent, inodes, _folder: folder }
    }
}

impl Drop for Bench {
    fn drop(&mut self) {
        // Waiting closes its input, which ends it.
        let _ = self.python.wait();
        let _ = umount2(self.top.path(), MntFlags::MNT_DETACH);
    }
}
