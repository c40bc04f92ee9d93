//! Comparison of cuts with the definition of the models: the oracles keep every allowed state.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use tribunal_history::Random;

use super::*;

const MODELS: [CrashModel; 4] =
    [CrashModel::Ext4, CrashModel::Names, CrashModel::Scatter, CrashModel::Posix];
const SEEDS: u64 = 400;

/// Contents that a file has had since its last sync, after each sector of each write.
struct Versions {
    ino: Ino,
    all: Vec<Vec<u8>>,
}

impl Versions {
    fn change(&mut self, volume: &mut Volume, byte: u8, random: &mut Random) {
        let mut content = self.all.last().unwrap().clone();
        let start = random.below(6000) as usize;
        let end = start + random.between(1, 3000) as usize;
        match random.below(8) {
            0 if start != content.len() => {
                volume.resize(self.ino, start as u64).unwrap();
                content.resize(start, 0);
            }
            1 => {
                volume.punch_hole(self.ino, start as u64..end as u64).unwrap();
                content.iter_mut().take(end).skip(start).for_each(|it| *it = 0);
                // ext4 raises the stored size to the end of a hole.
                if end > self.all[0].len() {
                    self.all.push(content[..end.min(content.len())].to_vec());
                }
            }
            _ => {
                volume.write(self.ino, start as u64, &vec![byte; end - start]).unwrap();
                for reached in ((start / 512 + 1) * 512..end).step_by(512).chain([end]) {
                    content.extend(vec![0; reached.saturating_sub(content.len())]);
                    content[start..reached].copy_from_slice(&vec![byte; reached - start]);
                    self.all.push(content.clone());
                }
            }
        }
        assert!(volume.read(self.ino, 0, 10_000).unwrap() == content);
        self.all.push(content);
    }

    fn allow_each_sector(&self, found: &[u8]) -> bool {
        let padded: Vec<_> = self.all.iter().map(|it| [&it[..], &[0; 10_000]].concat()).collect();
        let is_allowed =
            |(at, sector): (usize, _)| padded.iter().any(|it| it[at * 512..].starts_with(sector));
        // A page that gets its block raises the size to its end.
        let is_size = |it: &Vec<u8>| {
            it.len() == found.len() || it.len() > found.len() && found.len().is_multiple_of(4096)
        };
        self.all.iter().any(is_size)
            && self.all.iter().any(|it| it.len() <= found.len())
            && found.chunks(512).enumerate().all(is_allowed)
    }
}

#[test]
fn a_cut_leaves_content_that_the_model_allows() {
    for model in MODELS {
        let (mut lost, mut partial, mut scattered) = (0, 0, 0);
        for seed in 0..SEEDS {
            let ((mut rig, mut volume), mut random) = (Rig::new(model), Seed(seed).random());
            let mut files = ["a", "b"]
                .map(|name| create(&mut volume, name, b"old"))
                .map(|ino| Versions { ino, all: vec![b"old".to_vec()] });
            volume.sync_all();
            for byte in 1..12 {
                let file = &mut files[random.below(2) as usize];
                file.change(&mut volume, byte, &mut random);
                if random.chance(1, 5) {
                    volume.sync(file.ino, &SyncScope::ALL).unwrap();
                    file.all.drain(..file.all.len() - 1);
                }
            }
            let discarded = rig.cut(volume, seed);
            for (name, file) in ["a", "b"].into_iter().zip(files) {
                let found = rig.read(name).unwrap();
                assert!(file.allow_each_sector(&found), "{model}, seed {seed}");
                if file.all.last() != Some(&found) {
                    assert!(discarded.iter().any(|it| it.file == name), "{model}, seed {seed}");
                    match file.all.iter().position(|it| *it == found) {
                        Some(0) => lost += 1,
                        Some(_) => partial += 1,
                        None => scattered += 1,
                    }
                }
            }
        }
        assert!(lost > partial && partial > 20, "{model}: {lost}, {partial}");
        assert!(scattered > 20, "{model}: {scattered}");
    }
}

/// Content of each file, and `None` for each directory.
type Tree = BTreeMap<PathBuf, Option<Vec<u8>>>;

fn read_tree(top: &Path) -> Tree {
    let (mut tree, mut open) = (Tree::new(), vec![top.to_owned()]);
    while let Some(directory) = open.pop() {
        for path in fs::read_dir(directory).unwrap().map(|it| it.unwrap().path()) {
            tree.insert(path.strip_prefix(top).unwrap().into(), fs::read(&path).ok());
            open.extend(path.is_dir().then_some(path));
        }
    }
    tree
}

/// Tries a change in the directory `real`. If Linux allows it, makes it in the volume too.
fn change_names(real: &Path, volume: &mut Volume, byte: u8, random: &mut Random) -> bool {
    let paths = ["a", "b", "c", "a/a", "a/b", "b/a", "b/b", "a/a/a"];
    let [x, y] = [(); 2].map(|()| *random.pick(&paths).unwrap());
    let (from, to, spare) = (real.join(x), real.join(y), real.join("spare"));
    match random.below(7) {
        0 if !from.exists() && fs::write(&from, [byte]).is_ok() => {
            let ino = create(volume, x, &[byte]);
            // Only the names are to be lost.
            let log = &mut volume.inode(ino).unwrap().log;
            log.pages.clear();
            (log.durable_size, log.journal_size) = (1, 1);
        }
        1 if fs::create_dir(&from).is_ok() => {
            volume.create(entry(volume, x), DIRECTORY, "".as_ref()).unwrap();
        }
        2 if fs::remove_file(&from).or_else(|_| fs::remove_dir(&from)).is_ok() => {
            volume.remove(entry(volume, x)).unwrap();
        }
        3 if fs::hard_link(&from, &to).is_ok() => {
            let ino = find(volume, x);
            volume.link(entry(volume, y), ino).unwrap();
        }
        4 if from.exists() && to.exists() && !x.starts_with(y) && !y.starts_with(x) => {
            for (from, to) in [(&from, &spare), (&to, &from), (&spare, &to)] {
                fs::rename(from, to).unwrap();
            }
            volume.exchange(entry(volume, x), entry(volume, y)).unwrap();
        }
        5 | 6 if fs::rename(&from, &to).is_ok() => {
            volume.rename(entry(volume, x), entry(volume, y)).unwrap();
        }
        _ => return false,
    }
    true
}

#[test]
fn a_cut_leaves_names_that_the_model_allows() {
    for model in [CrashModel::Ext4, CrashModel::Names, CrashModel::Posix] {
        let (mut changed, mut reordered) = (0, 0);
        for seed in 0..SEEDS {
            let ((mut rig, mut volume), mut random) = (Rig::new(model), Seed(seed).random());
            let (real, mut trees) = (scratch(), vec![Tree::new()]);
            for byte in 0..80 {
                if change_names(real.path(), &mut volume, byte, &mut random) {
                    trees.push(read_tree(real.path()));
                } else if random.chance(1, 10) {
                    let ino = *random.pick(&Vec::from_iter(volume.paths().into_keys())).unwrap();
                    volume.sync(ino, &SyncScope::ALL).unwrap();
                    // ext4 commits for a directory, and for a file whose names have changed.
                    let content =
                        volume.read(ino, 0, 1).ok().filter(|_| !volume.inodes[&ino].is_directory());
                    let names = |tree: &Tree| -> Vec<_> {
                        let own = tree.iter().filter(|it| *it.1 == content);
                        let mut names =
                            Vec::from_iter(own.map(|it| it.0.file_name().unwrap().to_owned()));
                        names.sort();
                        names
                    };
                    let commits =
                        content.is_none() || trees.iter().any(|it| names(it) != names(&trees[0]));
                    if model == CrashModel::Ext4 && commits || ino == ROOT {
                        trees.drain(..trees.len() - 1);
                    }
                }
            }
            rig.cut(volume, seed);
            let found = read_tree(rig.folder.path());
            let top = |tree: &Tree| -> BTreeSet<_> {
                tree.clone().into_iter().filter(|(path, _)| path.iter().count() == 1).collect()
            };
            // With `names`, the sync of a file stores its name ahead of the others.
            let had = |name: &Path| trees.iter().any(|it| it.get(name) == found.get(name));
            let is_allowed = match model {
                CrashModel::Names => ["a", "b", "c"].iter().all(|name| had(name.as_ref())),
                _ => trees.iter().any(|it| top(it) == top(&found)),
            };
            assert!(is_allowed, "{model}, seed {seed}");
            changed += u64::from(trees.last() != Some(&found));
            reordered += u64::from(!trees.contains(&found));
        }
        assert!(changed > SEEDS / 3, "{model}: {changed}");
        assert_eq!(reordered == 0, model == CrashModel::Ext4);
    }
}
