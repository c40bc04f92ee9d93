//! Tar files for images and data directories.

use std::collections::BTreeSet;
use std::io;
use std::path::{Component, Path};

use super::objects::ImageFile;
use super::{DATA, NOBODY};

/// Packs the content of an image: the files, and an empty data directory that belongs to the node's
/// user. Equal files give equal archives.
pub(super) fn pack(files: &[ImageFile]) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    for folder in folders(files.iter().map(|file| Path::new(&file.path))) {
        append(&mut archive, folder, tar::EntryType::Directory, (0o755, 0), &[])?;
    }
    append(&mut archive, Path::new(DATA), tar::EntryType::Directory, (0o700, NOBODY), &[])?;
    for file in files {
        let kind = tar::EntryType::Regular;
        append(&mut archive, Path::new(&file.path), kind, (0o755, 0), &file.content)?;
    }
    archive.into_inner()
}

/// Packs files that belong to root, each with its path in the container and its mode.
pub(super) fn pack_files(files: &[(&Path, u32, Vec<u8>)]) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    for folder in folders(files.iter().map(|(path, ..)| *path)) {
        append(&mut archive, folder, tar::EntryType::Directory, (0o755, 0), &[])?;
    }
    for (path, mode, content) in files {
        append(&mut archive, path, tar::EntryType::Regular, (*mode, 0), content)?;
    }
    archive.into_inner()
}

/// Folders that contain these files, except the root directory. Each folder comes before its
/// subfolders.
fn folders<'a>(files: impl Iterator<Item = &'a Path>) -> BTreeSet<&'a Path> {
    let is_root = |path: &&Path| *path == Path::new("/") || *path == Path::new("");
    files.flat_map(|path| path.ancestors().skip(1)).filter(|path| !is_root(path)).collect()
}

/// Packs the files for a node's data directory, and the directory itself if `folder` has its path.
/// In [`DATA`], only the node's user has access; elsewhere that user is not known, and all have.
pub(crate) fn pack_data(files: &[(String, Vec<u8>)], folder: Option<&str>) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    let mode = if folder.is_none_or(|it| it == DATA) { 0o700 } else { 0o777 };
    let (with_folder, folder) = (folder.is_some(), Path::new(folder.unwrap_or_default()));
    if with_folder {
        append(&mut archive, folder, tar::EntryType::Directory, (mode, NOBODY), &[])?;
    }
    for (name, _) in files {
        let is_inside =
            Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
        if !is_inside || name.is_empty() {
            let reason = format!("its file '{name}' would lie outside its data directory");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
        }
    }
    for inner in folders(files.iter().map(|(name, _)| Path::new(name))) {
        let kind = tar::EntryType::Directory;
        append(&mut archive, &folder.join(inner), kind, (mode, NOBODY), &[])?;
    }
    for (name, content) in files {
        let path = Path::new(name);
        let kind = tar::EntryType::Regular;
        append(&mut archive, &folder.join(path), kind, (mode & 0o666, NOBODY), content)?;
    }
    archive.into_inner()
}

/// Appends a file or folder. Its modification time is zero, so that the archive depends only on its
/// content.
pub(super) fn append(
    archive: &mut tar::Builder<Vec<u8>>,
    path: &Path,
    kind: tar::EntryType,
    (mode, owner): (u32, u64),
    content: &[u8],
) -> io::Result<()> {
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_uid(owner);
    header.set_gid(owner);
    header.set_mtime(0);
    header.set_size(content.len() as u64);
    archive.append_data(&mut header, path.strip_prefix("/").unwrap_or(path), content)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(archive: &[u8]) -> Vec<(String, u64)> {
        let mut archive = tar::Archive::new(archive);
        let entries = archive.entries().unwrap().map(|entry| {
            let entry = entry.unwrap();
            let path = entry.path().unwrap().display().to_string();
            (path, entry.header().uid().unwrap())
        });
        entries.collect()
    }

    #[test]
    fn equal_files_give_equal_archives() {
        let files = [
            ImageFile { path: "/tribunal".into(), content: b"program".to_vec() },
            ImageFile { path: "/lib64/ld.so".into(), content: b"loader".to_vec() },
        ];
        let archive = pack(&files).unwrap();
        assert_eq!(archive, pack(&files).unwrap());
        let name = |name: &str, owner| (name.to_owned(), owner);
        let expected =
            [name("lib64", 0), name("data", NOBODY), name("tribunal", 0), name("lib64/ld.so", 0)];
        assert_eq!(names(&archive), expected);
    }

    #[test]
    fn a_file_outside_the_data_directory_is_refused() {
        let file = |name: &str| [(name.to_owned(), b"x".to_vec())];
        let nested = names(&pack_data(&file("a/b.json"), None).unwrap());
        assert_eq!(nested, [("a".to_owned(), NOBODY), ("a/b.json".to_owned(), NOBODY)]);
        let with_folder = names(&pack_data(&file("a"), Some(DATA)).unwrap());
        assert_eq!(with_folder, [("data".to_owned(), NOBODY), ("data/a".to_owned(), NOBODY)]);
        for name in ["../x", "/etc/x", "", "a/../../x"] {
            assert!(pack_data(&file(name), None).is_err(), "{name}");
        }
    }
}
