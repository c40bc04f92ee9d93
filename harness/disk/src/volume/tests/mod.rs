//! Tests of volumes, without FUSE.

mod damage;
mod oracle;
mod rules;

use std::fs;
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;
use tribunal_history::Seed;

use super::{Access, Entry, Ino, ROOT, Stored, Volume};
use crate::{CrashModel, Discarded, DiskOptions};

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

    fn cut(&mut self, mut volume: Volume, seed: u64) -> Vec<Discarded> {
        let at = Duration::from_nanos(volume.now);
        let discarded = volume.cut(at, &mut Seed(seed).child("cut").random()).unwrap();
        self.stored.store(volume);
        discarded
    }

    /// Cuts with a seed that loses all that the model allows.
    fn lose(&mut self, volume: Volume) -> Vec<Discarded> {
        let seed = (0..).find(|seed| Seed(*seed).child("cut").random().chance(2, 4));
        self.cut(volume, seed.unwrap())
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
