use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::{Disk, DiskError, DiskOperation};

/// Disk that stores its files in a directory of the file system.
///
/// The last written file stays open. Linux reports a failed write-back once to each open file
/// description, so a file opened later might miss the error at its next sync.
#[derive(Debug)]
pub struct RealDisk {
    directory: PathBuf,
    open: Option<(String, File)>,
}

impl RealDisk {
    /// Opens a disk in `directory`; creates the directory if it does not exist.
    ///
    /// # Errors
    /// If the directory cannot be created or its name cannot be made durable in the parent
    /// directory.
    pub fn new(directory: impl Into<PathBuf>) -> Result<RealDisk, DiskError> {
        let directory = directory.into();
        let failed = |source| {
            DiskError::new(DiskOperation::SyncDir, &directory.display().to_string(), source)
        };
        let missing: Vec<&Path> = directory.ancestors().take_while(|it| !it.exists()).collect();
        fs::create_dir_all(&directory).map_err(failed)?;
        // A power cut must not remove any of the new directories.
        for parent in missing.iter().filter_map(|created| created.parent()) {
            let parent = if parent == Path::new("") { Path::new(".") } else { parent };
            File::open(parent).and_then(|file| file.sync_all()).map_err(failed)?;
        }
        Ok(RealDisk { directory, open: None })
    }

    /// Directory in which the disk stores its files.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    fn path(&self, file: &str) -> PathBuf {
        assert!(!file.contains('/'), "a disk's names are flat");
        self.directory.join(file)
    }

    fn directory_name(&self) -> String {
        self.directory.display().to_string()
    }

    /// Opens a file for appending, or reuses the open one; creates the file if `create` is set.
    fn opened(&mut self, file: &str, create: bool) -> io::Result<&mut File> {
        if self.open.as_ref().is_none_or(|(name, _)| name != file) {
            let path = self.path(file);
            let handle = OpenOptions::new().append(true).create(create).open(path)?;
            self.open = Some((file.to_owned(), handle));
        }
        let (_, handle) = self.open.as_mut().expect("invariant: opened above");
        Ok(handle)
    }

    fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.directory)? {
            let entry = entry?;
            if entry.file_type()?.is_file()
                && let Ok(name) = entry.file_name().into_string()
            {
                names.push(name);
            }
        }
        names.sort();
        Ok(names)
    }
}

impl Disk for RealDisk {
    fn list(&mut self) -> Result<Vec<String>, DiskError> {
        self.names()
            .map_err(|source| DiskError::new(DiskOperation::List, &self.directory_name(), source))
    }

    fn len(&mut self, file: &str) -> Result<Option<u64>, DiskError> {
        match fs::metadata(self.path(file)) {
            Ok(metadata) => Ok(Some(metadata.len())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(DiskError::new(DiskOperation::Len, file, error)),
        }
    }

    fn read(&mut self, file: &str) -> Result<Vec<u8>, DiskError> {
        fs::read(self.path(file))
            .map_err(|source| DiskError::new(DiskOperation::Read, file, source))
    }

    fn append(&mut self, file: &str, bytes: &[u8]) -> Result<(), DiskError> {
        self.opened(file, true)
            .and_then(|handle| handle.write_all(bytes))
            .map_err(|source| DiskError::new(DiskOperation::Append, file, source))
    }

    fn sync(&mut self, file: &str) -> Result<(), DiskError> {
        self.opened(file, false)
            .and_then(|handle| handle.sync_data())
            .map_err(|source| DiskError::new(DiskOperation::Sync, file, source))
    }

    fn truncate(&mut self, file: &str, len: u64) -> Result<(), DiskError> {
        let cut = |handle: &mut File| {
            if handle.metadata()?.len() > len { handle.set_len(len) } else { Ok(()) }
        };
        self.opened(file, false)
            .and_then(cut)
            .map_err(|source| DiskError::new(DiskOperation::Truncate, file, source))
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        self.open = None;
        fs::rename(self.path(from), self.path(to))
            .map_err(|source| DiskError::new(DiskOperation::Rename, from, source))
    }

    fn remove(&mut self, file: &str) -> Result<(), DiskError> {
        self.open = None;
        fs::remove_file(self.path(file))
            .map_err(|source| DiskError::new(DiskOperation::Remove, file, source))
    }

    fn sync_dir(&mut self) -> Result<(), DiskError> {
        File::open(&self.directory).and_then(|directory| directory.sync_all()).map_err(|source| {
            DiskError::new(DiskOperation::SyncDir, &self.directory_name(), source)
        })
    }
}
