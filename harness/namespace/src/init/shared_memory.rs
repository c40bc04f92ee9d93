//! Private `/dev/shm` of a node.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::{env, io};

use nix::mount::{MsFlags, mount};
use tribunal_cluster::launching::note_boot_gap;

/// Mounts an empty `/dev/shm`. Entries of the machine's stay visible if they have the run's
/// `folder`, a program, or one of the `named` paths.
pub(super) fn mount_own(folder: &Path, named: &[PathBuf]) -> io::Result<()> {
    let Ok(shm) = fs::canonicalize("/dev/shm") else { return Ok(()) };
    let mut needed = vec![folder.to_owned(), env::temp_dir()];
    needed.extend(env::current_exe());
    needed.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    needed.extend(named.iter().filter(|path| is_installed(path)).cloned());
    let (needed, named) = (entries_with(&shm, &needed), entries_with(&shm, named));
    // It may be state of the node, from a run without a disk.
    if let Some(entry) = named.difference(&needed).next() {
        let text = format!("{} is the machine's, and outlasts power cuts", entry.display());
        note_boot_gap(folder, &text)?;
    }
    let kept = KeptEntries::open(&needed | &named);
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    if let Err(errno) = mount(Some("shm"), &shm, Some("tmpfs"), flags, Some("mode=1777")) {
        return note_boot_gap(folder, &format!("/dev/shm outlasts power cuts: {errno}"));
    }
    kept.show_in(&shm)
}

/// Entries of a folder that stay visible when a new file system covers it.
pub struct KeptEntries(Vec<(PathBuf, File)>);

impl KeptEntries {
    /// Opens the entries, before they are covered.
    pub fn open(entries: BTreeSet<PathBuf>) -> KeptEntries {
        let open = |entry: PathBuf| {
            let file = File::options().read(true).custom_flags(libc::O_PATH).open(&entry).ok()?;
            Some((entry, file))
        };
        KeptEntries(entries.into_iter().filter_map(open).collect())
    }

    /// Mounts each entry in this folder, under its former name.
    pub fn show_in(&self, folder: &Path) -> io::Result<()> {
        for (entry, file) in &self.0 {
            let entry = &folder.join(entry.file_name().unwrap_or_default());
            if file.metadata()?.is_dir() { fs::create_dir(entry) } else { fs::write(entry, "") }?;
            let (source, none) = (format!("/proc/self/fd/{}", file.as_raw_fd()), None::<&str>);
            mount(Some(source.as_str()), entry, none, MsFlags::MS_BIND | MsFlags::MS_REC, none)?;
        }
        Ok(())
    }
}

/// Whether a path is a program, or lies in the folder of a system.
fn is_installed(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
        || path.ancestors().any(|folder| folder.join("system.toml").exists())
}

/// Entries of `shm` through which the paths lead, also by links.
pub fn entries_with(shm: &Path, paths: &[PathBuf]) -> BTreeSet<PathBuf> {
    let resolved = paths.iter().flat_map(|it| it.ancestors()).flat_map(fs::canonicalize);
    let entry = |path: PathBuf| Some(shm.join(path.strip_prefix(shm).ok()?.iter().next()?));
    let entries = resolved.chain(paths.iter().cloned()).filter_map(entry);
    entries.filter(|it| it.file_name().is_some() && it.exists()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_existing_entries_on_the_paths_are_kept() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        let shm = root.join("shm");
        ["a", "b", "c"].iter().for_each(|it| fs::create_dir_all(shm.join(it)).unwrap());
        std::os::unix::fs::symlink(shm.join("b"), root.join("link")).unwrap();
        let paths = ["shm/a/x", "link/y", "shm/new", "shm", "shm/.."].map(|it| root.join(it));
        assert_eq!(entries_with(&shm, &paths), [shm.join("a"), shm.join("b")].into());
    }
}
