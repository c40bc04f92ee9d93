//! File systems in memory that cover the machine's temporary folders.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::{env, io};

use nix::mount::{MsFlags, mount};
use nix::sys::sysinfo::sysinfo;
use tribunal_cluster::launching::paths_in;
use tribunal_history::NodeId;
use tribunal_namespace::isolating::{KeptEntries, entries_with};

use crate::WorldOptions;
use crate::layout::{OWN_FOLDERS, ROOT, RUN_FOLDER, data_of};

/// Largest number of files in each of these file systems.
const FILES_MAX: u32 = 500_000;
/// Inode numbers that are set aside for the mount points of kept entries. The numbers of all later
/// files then do not depend on where the user's folders lie.
const RESERVED_INODES: usize = 32;
/// Largest number of links that lead to a program, as in Linux.
const LINKS_MAX: usize = 40;

/// Folders to cover with their sizes. One may be missing here, or be a link into another.
pub(super) fn own() -> Vec<(PathBuf, u64)> {
    let mut all: Vec<(PathBuf, u64)> = Vec::new();
    for (folder, bytes) in OWN_FOLDERS {
        let is_new = |path: &PathBuf| all.iter().all(|(other, _)| !path.starts_with(other));
        let found = fs::canonicalize(folder).ok().filter(is_new);
        all.extend(found.map(|path| (path, bytes)));
    }
    all
}

/// Covers the folders, and creates those of the run and the nodes.
pub(super) fn mount_all(options: &WorldOptions, program: &Path) -> io::Result<()> {
    let working = env::current_dir()?;
    let run = options.run_folder.as_ref().map(File::open).transpose()?;
    let needed = needed_paths(options, program, &working);
    // A link may lead from one folder into another, so all entries are opened first.
    let open = |(folder, bytes): (PathBuf, u64)| {
        (KeptEntries::open(entries_with(&folder, &needed)), folder, bytes)
    };
    for (kept, folder, bytes) in Vec::from_iter(own().into_iter().map(open)) {
        cover(&folder, bytes, &kept)?;
    }
    fs::create_dir(ROOT)?;
    fs::create_dir(RUN_FOLDER)?;
    if let Some(run) = run {
        bind(format!("/proc/self/fd/{}", run.as_raw_fd()).as_ref(), RUN_FOLDER.as_ref())?;
    }
    NodeId::all(options.nodes).try_for_each(|node| fs::create_dir_all(data_of(node)))?;
    // A user may work in a folder whose parents are closed, and then stays there.
    let _ = env::set_current_dir(working);
    Ok(())
}

fn needed_paths(options: &WorldOptions, program: &Path, working: &Path) -> Vec<PathBuf> {
    let words = options.args.iter().chain(options.env.iter().map(|(_, value)| value));
    let words = words.map(|it| it.as_os_str()).chain(options.kept.iter().map(|it| it.as_os_str()));
    let words: Vec<String> = words.map(|it| it.to_string_lossy().into_owned()).collect();
    let mut paths = paths_in(program, &words, &[]);
    paths.extend(words.iter().map(|word| working.join(word)));
    paths.insert(working.to_owned());
    let follow = |path: &PathBuf| Some(path.parent()?.join(fs::read_link(path).ok()?));
    let chain = |path| std::iter::successors(Some(path), follow).take(LINKS_MAX);
    paths.into_iter().flat_map(chain).collect()
}

fn cover(folder: &Path, bytes: u64, kept: &KeptEntries) -> io::Result<()> {
    let bytes = bytes.min(sysinfo()?.ram_total() / 2);
    let settings = format!("mode=1777,size={bytes},nr_inodes={FILES_MAX}");
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOATIME;
    mount(Some("world"), folder, Some("tmpfs"), flags, Some(settings.as_str()))?;
    kept.restore()?;
    let filler = folder.join(".tribunal-filler");
    for _ in fs::read_dir(folder)?.count()..RESERVED_INODES {
        File::create_new(&filler).and_then(|_| fs::remove_file(&filler))?;
    }
    Ok(())
}

/// Shows `source` at `target` too.
pub(crate) fn bind(source: &Path, target: &Path) -> io::Result<()> {
    let none = None::<&str>;
    Ok(mount(Some(source), target, none, MsFlags::MS_BIND | MsFlags::MS_REC, none)?)
}
