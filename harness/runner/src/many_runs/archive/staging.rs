//! Temporary folder with the content of an archive, and its packing.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use tribunal_history::Status;

use crate::failure::{Failure, usage};

/// Largest size of the unpacked content.
const CONTENT_BYTES_MAX: usize = 512 << 20;
/// Time of every entry, 2000-01-01. `tar` warns of a time of 0.
const ENTRY_TIME: u64 = 946_684_800;

/// Folder that is removed when it is dropped.
pub(super) struct Staging {
    /// Name of the one folder in the archive.
    pub(super) name: String,
    pub(super) path: PathBuf,
    archive: PathBuf,
    /// Mode of each file, and of each empty folder as `NAME/`. Only these are packed.
    modes: BTreeMap<String, u32>,
    bytes: usize,
}

impl Staging {
    /// Creates the folder beside the future archive.
    pub(super) fn beside(archive: &Path) -> Result<Staging, Failure> {
        let file = archive.file_name().unwrap_or_default().to_string_lossy();
        let stem = file.strip_suffix(".tar.gz").or_else(|| file.strip_suffix(".tgz"));
        let stem = stem.map(|it| it.trim_start_matches(['.', '-'])).filter(|it| !it.is_empty());
        let Some(name) = stem.map(str::to_owned) else {
            let message = format!("--archive {} is no NAME.tar.gz", archive.display());
            return Err(usage(message, "write it as --archive bug.tar.gz"));
        };
        if archive.symlink_metadata().is_ok() {
            let message = format!("{} exists already", archive.display());
            return Err(usage(message, "remove it, or give --archive another name"));
        }
        let path = archive.with_file_name(format!(".tribunal-export-{}", std::process::id()));
        let created = DirBuilder::new().mode(0o700).create(&path);
        let path = created.and_then(|()| path.canonicalize());
        let path = path.map_err(|error| unwritable(archive, &error))?;
        Ok(Staging { name, path, archive: archive.into(), modes: BTreeMap::new(), bytes: 0 })
    }

    pub(super) fn write(&mut self, name: &str, content: &[u8]) -> Result<(), Failure> {
        self.bytes += content.len();
        if self.bytes > CONTENT_BYTES_MAX {
            let limit = CONTENT_BYTES_MAX >> 20;
            let message = format!("with {name}, the archive would hold more than {limit} MiB");
            return Err(usage(message, "shrink the run, or leave files out with --exclude"));
        }
        self.modes.insert(name.to_owned(), 0o644);
        let path = self.path.join(name);
        let made = path.parent().map_or(Ok(()), fs::create_dir_all);
        made.and_then(|()| fs::write(&path, content)).map_err(|it| unwritable(&self.archive, &it))
    }

    /// Adds a folder, unless a file in it has done so.
    pub(super) fn keep_folder(&mut self, name: &str) -> Result<(), Failure> {
        let path = self.path.join(name);
        if !path.exists() {
            self.modes.insert(format!("{name}/"), 0o755);
        }
        fs::create_dir_all(path).map_err(|it| unwritable(&self.archive, &it))
    }

    pub(super) fn make_executable(&mut self, name: &str) -> Result<(), Failure> {
        self.modes.insert(name.to_owned(), 0o755);
        // The copy of a folder is loaded from here, and its test commands must be executable.
        let changed = fs::set_permissions(self.path.join(name), Permissions::from_mode(0o755));
        match changed {
            // A file system without modes, such as FAT, can still take the archive.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(()),
            other => other.map_err(|it| unwritable(&self.archive, &it)),
        }
    }

    pub(super) fn files(&self) -> Vec<String> {
        self.modes.keys().filter(|name| !name.ends_with('/')).cloned().collect()
    }

    /// Writes the archive, and returns its size.
    pub(super) fn pack(&self) -> Result<u64, Failure> {
        let file = File::create_new(&self.archive).map_err(|it| unwritable(&self.archive, &it))?;
        self.pack_into(file).map_err(|error| {
            let _ = fs::remove_file(&self.archive);
            unwritable(&self.archive, &error)
        })
    }

    fn pack_into(&self, file: File) -> io::Result<u64> {
        let mut builder = tar::Builder::new(GzEncoder::new(file, Compression::default()));
        for (name, mode) in &self.modes {
            let content = File::open(self.path.join(name))?;
            let mut header = tar::Header::new_gnu();
            let (kind, size) = match name.ends_with('/') {
                true => (tar::EntryType::Directory, 0),
                false => (tar::EntryType::Regular, content.metadata()?.len()),
            };
            let content = content.take(size);
            header.set_entry_type(kind);
            header.set_size(size);
            header.set_mode(*mode);
            header.set_uid(0);
            header.set_gid(0);
            header.set_mtime(ENTRY_TIME);
            builder.append_data(&mut header, Path::new(&self.name).join(name), content)?;
        }
        Ok(builder.into_inner()?.finish()?.metadata()?.len())
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
    }
}

fn unwritable(archive: &Path, error: &io::Error) -> Failure {
    let message = format!("cannot write {}: {error}", archive.display());
    Failure::new(Status::Environment, message, "give --archive a new file in an existing folder")
}
