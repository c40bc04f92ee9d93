//! Systems that a folder describes: `system.toml` and a client in any language.

mod claim;
mod client_traits;
mod command;
mod command_lines;
mod container;
mod description;
mod example_context;
mod existing_nodes;
mod existing_pods;
mod faults;
mod file;
mod folder_system;
mod groups;
mod jobs;
mod login;
mod new_keys;
mod node_spec;
mod not_data;
mod problem;
mod processes;
mod ranges;
mod ready;
mod requirements;
mod shared;
mod spanned;
mod steps;
mod template;
mod test_commands;
mod times;
mod workloads;

use std::io::Read;
use std::path::{Path, PathBuf};

use tribunal_history::{Digest, Object};

pub use folder_system::FolderSystem;
pub use problem::FolderError;
pub use test_commands::{CommandTime, LoadCommand, ReportedViolation};
pub use workloads::WorkloadPrograms;

use crate::System;

/// Name of the file that describes the system.
const FILE: &str = "system.toml";

/// Maximum size of `system.toml`, in bytes.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Maximum number of files that belong to a system.
const FILES_MAX: usize = 1_000;

/// Number of bytes of each file that the digest covers.
const DIGEST_BYTES_MAX: u64 = 16 << 20;

/// Whether a value of `--system` names a folder. Names of built-in systems have no slash.
pub fn is_folder(name: &str) -> bool {
    tribunal_history::Setting::is_folder(name)
}

/// Reads the system in a folder.
///
/// The result is never freed, so load each folder once.
///
/// # Errors
/// If `system.toml` cannot be read or has an error.
pub fn load(folder: &Path) -> Result<&'static System, FolderError> {
    let path = folder.join(FILE);
    let unreadable = |message: String| FolderError {
        path: path.clone(),
        line: None,
        message,
        help: "`tribunal new system NAME` writes a folder that runs".into(),
    };
    let mut bytes = Vec::new();
    std::fs::File::open(&path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| unreadable(format!("cannot read it: {error}")))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(unreadable(format!("it has more than {} MiB", FILE_BYTES_MAX >> 20)));
    }
    let text = String::from_utf8(bytes).map_err(|error| {
        let line = error.as_bytes()[..error.utf8_error().valid_up_to()].split(|b| *b == b'\n');
        FolderError { line: Some(line.count()), ..unreadable("it is not UTF-8 text".into()) }
    })?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
    let described = description::parse(&path, text)?;
    let here = folder.canonicalize().map_err(|error| unreadable(error.to_string()))?;
    let digest = digest(&here);
    let (name, about, nodes) = (described.name.clone(), described.about.clone(), described.nodes);
    let system = FolderSystem::new(described, here, Some(digest));
    Ok(Box::leak(Box::new(System::foreign(
        (name.leak(), about.leak()),
        nodes,
        Object::ALL,
        Box::leak(Box::new(system)),
    ))))
}

/// System of a description that is part of this program.
///
/// # Panics
/// If the description has an error, which a test rules out.
pub(crate) fn embedded(text: &'static str) -> FolderSystem {
    let described = description::parse("system.toml".as_ref(), text);
    let described = described.unwrap_or_else(|error| panic!("{error}"));
    FolderSystem::new(described, "/".into(), None)
}

/// Whether the name begins with `.` or `_`, like those of caches and builds.
fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(['.', '_']))
}

/// Files that nodes on other machines get. Python needs its modules, also those with a `_`.
fn copied_files(folder: &Path) -> Vec<PathBuf> {
    let is_python = |path: &Path| {
        let is_module = path.extension().is_some_and(|it| it == "py" || it == "so");
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('_'))
            && (is_module || path.join("__init__.py").is_file())
    };
    files_of(folder, &|path| is_hidden(path) && !is_python(path))
}

/// Files in a folder and its subfolders, sorted, at most [`FILES_MAX`]. Leaves out links.
fn files_of(folder: &Path, is_left_out: &dyn Fn(&Path) -> bool) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut folders = vec![folder.to_path_buf()];
    while let Some(next) = folders.pop()
        && files.len() < FILES_MAX
    {
        let mut entries: Vec<_> = std::fs::read_dir(next).into_iter().flatten().flatten().collect();
        // The same files must be found on every machine, also if there are too many.
        entries.sort_by_key(std::fs::DirEntry::file_name);
        for entry in entries.into_iter().filter(|entry| !is_left_out(&entry.path())) {
            match entry.file_type() {
                Ok(kind) if kind.is_dir() => folders.push(entry.path()),
                Ok(kind) if kind.is_file() => files.push(entry.path()),
                _ => {}
            }
        }
    }
    files.sort();
    files.truncate(FILES_MAX);
    files
}

/// Digest of the names and contents of a system's files. Of an unreadable file, only the name
/// counts.
fn digest(folder: &Path) -> Digest {
    let mut all = Vec::new();
    for path in files_of(folder, &is_hidden) {
        let name = path.strip_prefix(folder).unwrap_or(&path).to_string_lossy().into_owned();
        let mut content = Vec::new();
        let file = std::fs::File::open(&path);
        let _ = file.and_then(|file| file.take(DIGEST_BYTES_MAX).read_to_end(&mut content));
        for part in [name.as_bytes(), &content] {
            all.extend(Digest::of(part).0.to_le_bytes());
        }
    }
    Digest::of(&all)
}

/// JSON Schema of `system.toml`.
#[cfg(feature = "schema")]
#[doc(hidden)]
pub fn system_schema(generator: schemars::SchemaGenerator) -> schemars::Schema {
    generator.into_root_schema_for::<file::SystemFile>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_are_told_from_names() {
        for (name, folder) in [("./toy", true), ("../a", true), ("/a", true), (".", true)] {
            assert_eq!(is_folder(name), folder, "{name}");
        }
        assert!(!is_folder("raft") && !is_folder("as-printed/raft-a"));
    }

    #[test]
    fn the_digest_depends_on_names_and_contents() {
        let folder = tempfile::tempdir().unwrap();
        let write =
            |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        write("a", "1");
        let first = digest(folder.path());
        assert_eq!(digest(folder.path()), first);
        write(".hidden", "1");
        assert_eq!(digest(folder.path()), first);
        write("a", "2");
        let second = digest(folder.path());
        assert_ne!(second, first);
        std::fs::rename(folder.path().join("a"), folder.path().join("b")).unwrap();
        assert!(![first, second].contains(&digest(folder.path())));
    }

    #[test]
    fn a_copy_has_modules_of_python_but_no_caches() {
        let folder = tempfile::tempdir().unwrap();
        let names = ["_inner/__init__.py", "__pycache__/a.pyc", "_build/a", "b/.secrets.py"];
        let paths = names.map(|name| folder.path().join(name));
        for path in &paths {
            std::fs::create_dir(path.parent().unwrap()).unwrap();
            std::fs::write(path, "").unwrap();
        }
        assert_eq!(copied_files(folder.path()), paths[..1]);
    }

    #[test]
    fn a_missing_or_binary_file_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let error = load(folder.path()).unwrap_err();
        assert!(error.to_string().contains("system.toml: cannot read it"), "{error}");
        std::fs::write(folder.path().join(FILE), b"name = \"a\"\n\xff").unwrap();
        assert_eq!(load(folder.path()).unwrap_err().line, Some(2));
    }
}
