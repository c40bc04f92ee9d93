//! Search for the project file, and paths that are relative to it.

use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use super::ProjectArgs;
use crate::exit::{Failure, usage};

const FILE_NAME: &str = "tribunal.toml";
/// Permission bit that lets every user write.
const WRITABLE_BY_ALL: u32 = 0o002;

/// Whether a run without flags would read a project file.
pub(crate) fn is_found() -> bool {
    nearest().is_some()
}

/// Path of the project file that the flags choose; `None` if there is none.
///
/// # Errors
/// If the file was found, not named, and any user could have put it there.
pub(super) fn chosen(args: &ProjectArgs) -> Result<Option<PathBuf>, Failure> {
    if args.no_project || args.project.is_some() {
        return Ok(args.project.clone());
    }
    let Some(path) = nearest() else { return Ok(None) };
    // The file can name programs to run, so a file that somebody left in /tmp must not apply.
    if is_of_stranger(&path, nix::unistd::geteuid().as_raw()) {
        let path = path.display();
        return Err(usage(
            format!("{path} belongs to another user, in a folder in which everybody may write"),
            format!("if you trust it, give --project {path}; else give --no-project"),
        ));
    }
    Ok(Some(path))
}

/// Relative path of the file in the working folder or the nearest folder above it.
pub(crate) fn nearest() -> Option<PathBuf> {
    let folder = std::env::current_dir().ok()?;
    let levels = folder.ancestors().position(|folder| folder.join(FILE_NAME).is_file())?;
    Some(std::iter::repeat_n(Component::ParentDir, levels).collect::<PathBuf>().join(FILE_NAME))
}

pub(crate) fn is_of_stranger(path: &Path, user: u32) -> bool {
    let (file, folder) = (path.symlink_metadata(), path.with_file_name(".").metadata());
    let (Ok(file), Ok(folder)) = (file, folder) else { return false };
    folder.mode() & WRITABLE_BY_ALL != 0 && ![user, folder.uid()].contains(&file.uid())
}

/// Path from the working folder for a path that the project file `file` contains. The result begins
/// with `.` or `/`, by which `--system` recognizes a folder.
pub(super) fn beside(file: &Path, path: &str) -> String {
    let folder = file.parent().unwrap_or(Path::new(""));
    let joined: PathBuf = folder.join(path).components().collect();
    match joined.components().next() {
        Some(Component::Normal(_)) => format!("./{}", joined.display()),
        _ => joined.display().to_string(),
    }
}

/// Command line from the working folder for one that the project file contains: its words that name
/// files beside the project file become paths to them. A program without `/` is one of `PATH`.
pub(super) fn command_beside(file: &Path, command: &str) -> String {
    let word = |(position, word): (usize, &str)| {
        let path = beside(file, word);
        let is_path = if position == 0 { word.contains('/') } else { Path::new(&path).exists() };
        if is_path { path } else { word.to_owned() }
    };
    command.split_whitespace().enumerate().map(word).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_lead_from_the_working_folder() {
        for (file, path, expected) in [
            ("tribunal.toml", "./mine", "./mine"),
            ("tribunal.toml", ".", "."),
            ("../../tribunal.toml", "./mine", "../../mine"),
            ("ci/tribunal.toml", "../mine", "./ci/../mine"),
            ("ci/tribunal.toml", "/opt/mine", "/opt/mine"),
        ] {
            assert_eq!(beside(Path::new(file), path), expected);
        }
    }

    #[test]
    fn only_the_files_of_a_command_are_moved() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("node.py"), "").unwrap();
        let (file, at) = (folder.path().join(FILE_NAME), folder.path().display());
        assert_eq!(command_beside(&file, "python3 -u node.py"), format!("python3 -u {at}/node.py"));
        assert_eq!(command_beside(&file, "./node fast"), format!("{at}/node fast"));
    }
}
