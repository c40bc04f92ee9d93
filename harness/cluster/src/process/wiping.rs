//! Deletion of a node's data, and of nothing to which its folder merely leads.

use std::io;
use std::path::Path;

use tokio::task::spawn_blocking;

/// Largest number of entries that a count visits.
const COUNTED_MAX: usize = 100_000;

/// Deletes the contents of a folder, without following links.
///
/// # Errors
/// If an entry cannot be deleted. If the folder is a link, or something is mounted on it or in it,
/// nothing is deleted.
pub async fn empty_folder(folder: &Path) -> io::Result<()> {
    let mounts = std::fs::read("/proc/self/mounts")?;
    if let Some(point) = mount_in(&folder.canonicalize()?, &String::from_utf8_lossy(&mounts)) {
        return Err(io::Error::other(format!("{point} is a mount that the run did not make")));
    }
    empty_own_mount(folder).await
}

/// As [`empty_folder`], where all mounts are those of the run.
///
/// # Errors
/// If the folder is a link, or an entry cannot be deleted.
pub async fn empty_own_mount(folder: &Path) -> io::Result<()> {
    if folder.is_symlink() {
        let reason = format!("{} is a link that the run did not make", folder.display());
        return Err(io::Error::other(reason));
    }
    let entries = std::fs::read_dir(folder)?;
    let delete = move || {
        for entry in entries {
            let entry = entry?;
            match entry.file_type()?.is_dir() {
                true => std::fs::remove_dir_all(entry.path())?,
                false => std::fs::remove_file(entry.path())?,
            }
        }
        Ok(())
    };
    spawn_blocking(delete).await.map_err(io::Error::other)?
}

/// First mount point at or below `folder`, in a table with the format of `fstab`.
fn mount_in<'a>(folder: &Path, mounts: &'a str) -> Option<&'a str> {
    let escape = |text: String, sign: char| text.replace(sign, &format!("\\{:03o}", sign as u32));
    let folder = ['\\', ' ', '\t', '\n'].into_iter().fold(folder.to_string_lossy().into(), escape);
    let mut points = mounts.lines().filter_map(|line| line.split(' ').nth(1));
    points.find(|point| Path::new(point).starts_with(&folder))
}

/// Whether a file may hold data, unlike pid files and lock files.
pub(crate) fn may_be_data(path: &Path) -> bool {
    let ending = path.extension().or_else(|| path.file_name()).unwrap_or_default();
    !["pid", "pidfile", "lock", "lck"].iter().any(|it| ending.eq_ignore_ascii_case(it))
}

/// Number of data files below a folder; `None` if it cannot be read or has too many entries.
pub async fn count_files(folder: &Path) -> Option<usize> {
    let mut folders = vec![folder.to_owned()];
    let count = move || {
        let (mut files, mut left) = (0, COUNTED_MAX);
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(folder).ok()? {
                let entry = entry.ok()?;
                let kind = entry.file_type().ok()?;
                // A mounted disk keeps a second name of each file there.
                let is_pool = entry.file_name() == tribunal_disk::POOL;
                folders.extend((kind.is_dir() && !is_pool).then(|| entry.path()));
                files += usize::from(kind.is_file() && may_be_data(&entry.path()));
                left = left.checked_sub(1)?;
            }
        }
        Some(files)
    };
    spawn_blocking(count).await.ok()?
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[tokio::test]
    async fn files_behind_links_are_not_counted_or_deleted() {
        let root = tempfile::tempdir().unwrap();
        let [data, other, link] = ["data", "other", "link"].map(|it| root.path().join(it));
        for folder in [&data.join("log"), &other] {
            std::fs::create_dir_all(folder).unwrap();
            std::fs::write(folder.join("file"), "text").unwrap();
        }
        for path in [&link, &data.join("link"), &data.join("log/link")] {
            symlink(&other, path).unwrap();
        }
        assert_eq!(count_files(&data).await, Some(1));
        empty_folder(&data).await.unwrap();
        assert_eq!(data.read_dir().unwrap().count(), 0);
        assert!(empty_folder(&link).await.is_err());
        assert!(other.join("file").exists());
    }

    #[test]
    fn only_mounts_on_or_in_the_folder_are_found() {
        let mounts = "a / ext4 rw 0 0\nb /my\\040run/n10/wal ext4 rw 0 0\n";
        let has_mount = |folder: &str| mount_in(folder.as_ref(), mounts).is_some();
        assert!(has_mount("/my run/n10") && has_mount("/my run/n10/wal"));
        assert!(!has_mount("/my run/n1") && !has_mount("/my run/n10/wal/data"));
    }
}
