//! File systems in memory that cover the machine's temporary folders.

use std::fs::{self, File, Permissions};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{env, io};

use nix::mount::{MsFlags, mount};
use nix::sys::sysinfo::sysinfo;
use tribunal_cluster::launching::paths_in;
use tribunal_history::NodeId;
use tribunal_namespace::isolating::{KeptEntries, entries_with};

use crate::layout::{
    COMMON_FOLDER, DATA_BYTES_MAX, MACHINES, ROOT, RUN_FOLDER, TEMPORARY_BYTES_MAX,
    TEMPORARY_FOLDERS, data_of, temporary_of, temporary_root,
};
use crate::{HostId, WorldOptions};

/// Largest number of files in each of these file systems.
const FILES_MAX: u32 = 500_000;
/// Inode numbers that are set aside for the mount points of kept entries. The numbers of all later
/// files then do not depend on where the user's folders lie.
const RESERVED_INODES: usize = 32;
/// Largest number of links that lead to a program, as in Linux.
const LINKS_MAX: usize = 40;

/// Temporary folders with their real paths. One may be missing here, or be a link into another.
pub(super) fn temporary() -> Vec<(&'static str, PathBuf)> {
    let mut all: Vec<(&str, PathBuf)> = Vec::new();
    for folder in TEMPORARY_FOLDERS {
        let is_new = |path: &PathBuf| {
            !path.starts_with(COMMON_FOLDER) && all.iter().all(|it| !path.starts_with(&it.1))
        };
        let found = fs::canonicalize(folder).ok().filter(is_new);
        all.extend(found.map(|path| (folder, path)));
    }
    all
}

/// One path on each file system that belongs to the world.
pub(super) fn own() -> Vec<PathBuf> {
    [COMMON_FOLDER.into()].into_iter().chain(temporary().into_iter().map(|it| it.1)).collect()
}

/// Covers the folders, and creates those of the run and the nodes. This process gets the temporary
/// folders of the clients.
pub(super) fn mount_all(options: &WorldOptions, program: &Path) -> io::Result<()> {
    let working = env::current_dir()?;
    let run = options.run_folder.as_ref().map(File::open).transpose()?;
    let needed = needed_paths(options, program, &working);
    // A link may lead from one folder into another, so all entries are opened first.
    let kept_of = |folder: &Path| KeptEntries::open(entries_with(folder, &needed));
    let temporary = Vec::from_iter(temporary().into_iter().map(|it| (kept_of(&it.1), it)));
    let common = fs::canonicalize(COMMON_FOLDER)?;
    let kept = kept_of(&common);
    mount_memory(&common, DATA_BYTES_MAX)?;
    fill(&common, &kept)?;
    fs::create_dir(ROOT)?;
    for (kept, (folder, real)) in temporary {
        fs::create_dir_all(temporary_root(folder))?;
        mount_memory(&temporary_root(folder), TEMPORARY_BYTES_MAX)?;
        for own in (0..=options.nodes).map(|host| temporary_of(HostId(host), folder)) {
            fs::create_dir(&own)?;
            fs::set_permissions(&own, Permissions::from_mode(0o1777))?;
            fill(&own, &kept)?;
        }
        bind(&temporary_of(HostId::CONTROLLER, folder), &real)?;
    }
    fs::create_dir(RUN_FOLDER)?;
    if let Some(run) = run {
        bind(format!("/proc/self/fd/{}", run.as_raw_fd()).as_ref(), RUN_FOLDER.as_ref())?;
    }
    NodeId::all(options.nodes).try_for_each(|node| fs::create_dir_all(data_of(node)))?;
    // Disks are mounted later, and must appear on all hosts, but not over the files behind them.
    fs::create_dir(MACHINES)?;
    bind(MACHINES.as_ref(), MACHINES.as_ref())?;
    set_propagation(&common, MsFlags::MS_SHARED)?;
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

pub(super) fn mount_memory(folder: &Path, bytes: u64) -> io::Result<()> {
    let bytes = bytes.min(sysinfo()?.ram_total() / 2);
    let settings = format!("mode=1777,size={bytes},nr_inodes={FILES_MAX}");
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOATIME;
    Ok(mount(Some("world"), folder, Some("tmpfs"), flags, Some(settings.as_str()))?)
}

fn fill(folder: &Path, kept: &KeptEntries) -> io::Result<()> {
    kept.show_in(folder)?;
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

pub(super) fn set_propagation(path: &Path, flags: MsFlags) -> io::Result<()> {
    let none = None::<&str>;
    Ok(mount(none, path, none, flags, none)?)
}
