//! Folder of a store that is open, so that its entries can be opened without following links.

use std::fs::File;
use std::io;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, openat};
use nix::sys::stat::Mode;

/// Maximum number of entries that are read from one folder.
const ENTRIES_MAX: usize = 200_000;

/// Treatment of symbolic links inside a store. The path of the store itself may always have links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Links {
    /// Links are followed, as by all commands that print to the store's owner.
    Follow,
    /// A link is an error, because it may lead out of the store.
    Refuse,
}

/// Open folder. Each entry is opened relative to the folder's descriptor, so a link that replaces
/// a part of the path meanwhile has no effect.
#[derive(Debug)]
pub struct OpenFolder {
    descriptor: File,
    path: PathBuf,
    links: Links,
}

impl OpenFolder {
    /// Opens the folder of a store.
    ///
    /// # Errors
    /// If the path is not a readable folder.
    pub fn open(path: &Path, links: Links) -> io::Result<OpenFolder> {
        let flags = OFlag::O_RDONLY | OFlag::O_DIRECTORY | OFlag::O_CLOEXEC;
        let descriptor = nix::fcntl::open(path, flags, Mode::empty())?.into();
        Ok(OpenFolder { descriptor, path: path.to_path_buf(), links })
    }

    /// Path of the folder, for messages.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Opens a folder in this one.
    ///
    /// # Errors
    /// If `name` is not the name of a readable folder directly in this one.
    pub(crate) fn folder(&self, name: &str) -> io::Result<OpenFolder> {
        let descriptor = self.entry(name, OFlag::O_DIRECTORY)?;
        Ok(OpenFolder { descriptor, path: self.path.join(name), links: self.links })
    }

    /// Opens the folder at the end of a sequence of names.
    ///
    /// # Errors
    /// As for [`OpenFolder::folder`].
    pub fn descend<'a>(self, names: impl IntoIterator<Item = &'a str>) -> io::Result<OpenFolder> {
        names.into_iter().try_fold(self, |folder, name| folder.folder(name))
    }

    /// Opens a file in this folder for reading.
    ///
    /// # Errors
    /// If `name` is not the name of a readable regular file directly in this folder.
    pub fn file(&self, name: &str) -> io::Result<File> {
        // Opening a named pipe would wait for a writer.
        let file = self.entry(name, OFlag::O_NONBLOCK | OFlag::O_NOCTTY)?;
        match file.metadata()?.is_file() {
            true => Ok(file),
            false => Err(io::Error::other("it is not a regular file")),
        }
    }

    /// Sorted names of the entries that do not begin with a dot; at most [`ENTRIES_MAX`].
    pub fn names(&self) -> Vec<String> {
        let entries = std::fs::read_dir(&self.path).into_iter().flatten().take(ENTRIES_MAX);
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let mut names: Vec<String> = names.filter(|name| !name.starts_with('.')).collect();
        names.sort();
        names
    }

    fn entry(&self, name: &str, mut flags: OFlag) -> io::Result<File> {
        if matches!(name, "" | "." | "..") || name.contains('/') {
            return Err(ErrorKind::NotFound.into());
        }
        flags |= OFlag::O_RDONLY | OFlag::O_CLOEXEC;
        flags.set(OFlag::O_NOFOLLOW, self.links == Links::Refuse);
        match openat(&self.descriptor, name, flags, Mode::empty()) {
            Ok(descriptor) => Ok(descriptor.into()),
            Err(_) if self.links == Links::Refuse && self.path.join(name).is_symlink() => {
                Err(io::Error::other("it is a symbolic link, which the server does not follow"))
            }
            Err(error) => Err(error.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_entries_directly_in_the_folder_open() {
        let root = tempfile::tempdir().unwrap();
        let store = root.path().join("store");
        std::fs::create_dir_all(store.join("runs")).unwrap();
        std::fs::write(store.join("runs/file"), "").unwrap();
        std::os::unix::fs::symlink("runs", store.join("link")).unwrap();
        nix::unistd::mkfifo(&store.join("pipe"), Mode::S_IRWXU).unwrap();
        let folder = OpenFolder::open(&store, Links::Refuse).unwrap();
        assert!(folder.folder("runs").unwrap().file("file").is_ok());
        for name in ["..", ".", "", "/", "link", "runs/.."] {
            assert!(folder.folder(name).is_err(), "{name}");
        }
        for name in ["runs/file", "runs", "pipe", "a\0b"] {
            assert!(folder.file(name).is_err(), "{name}");
        }
        assert!(OpenFolder::open(&store, Links::Follow).unwrap().folder("link").is_ok());
    }
}
