//! Tests of volumes. Only `ext4` needs FUSE.

mod damage;
mod ext4;
mod oracle;
mod rules;
mod states;

use std::fs;
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;
use tribunal_history::Seed;

use super::cut::Survival;
use super::{Access, Entry, Ino, PastCuts, ROOT, Stored, SyncScope, Volume};
use crate::{CrashModel, Cut, Discarded, DiskOptions};

const FILE: Access = Access { mode: libc::S_IFREG | 0o644, uid: 1, gid: 1 };
const DIRECTORY: Access = Access { mode: libc::S_IFDIR | 0o755, ..FILE };

/// Creates a directory, in memory if possible, because these tests make many small changes.
fn scratch() -> TempDir {
    TempDir::new_in("/dev/shm").or_else(|_| TempDir::new()).unwrap()
}

struct Rig {
    folder: TempDir,
    stored: Stored,
    options: DiskOptions,
}

impl Rig {
    fn new(model: CrashModel) -> (Rig, Volume) {
        let folder = scratch();
        let options = DiskOptions { model, ..DiskOptions::default() };
        let rig = Rig { stored: Stored::new(folder.path()), folder, options };
        let volume = rig.load();
        (rig, volume)
    }

    fn load(&self) -> Volume {
        self.stored.load(self.options, DIRECTORY).unwrap()
    }

    /// Makes the second cut of a disk, because the first hardly keeps anything.
    fn cut(&mut self, mut volume: Volume, seed: u64) -> Vec<Discarded> {
        let (mut past, mut random) = (PastCuts::default(), Seed(seed).child("cut").random());
        volume.choose_survival(&mut past, &mut random);
        let cut = volume.cut(Duration::from_nanos(volume.now), &mut past, &mut random).unwrap();
        self.stored.store(&mut volume);
        cut.discarded
    }

    /// Loses all that the model allows.
    fn lose(&mut self, mut volume: Volume) -> Vec<Discarded> {
        volume.age(volume.now);
        let discarded = volume.undo(&Survival::least(&volume), volume.now).unwrap();
        self.stored.store(&mut volume);
        discarded
    }

    fn read(&self, name: &str) -> Option<Vec<u8>> {
        fs::read(self.folder.path().join(name)).ok()
    }
}

fn entry(volume: &Volume, path: impl AsRef<Path>) -> Entry {
    let path = path.as_ref();
    let directory =
        path.parent().unwrap().iter().fold(ROOT, |ino, it| volume.inodes[&ino].children[it]);
    Entry { directory, name: path.file_name().unwrap().into() }
}

fn find(volume: &mut Volume, path: impl AsRef<Path>) -> Ino {
    volume.find(&entry(volume, path)).unwrap().unwrap()
}

fn create(volume: &mut Volume, path: impl AsRef<Path>, content: &[u8]) -> Ino {
    let ino = volume.create(entry(volume, path), FILE, "".as_ref()).unwrap();
    volume.write(ino, 0, content).unwrap();
    ino
}
