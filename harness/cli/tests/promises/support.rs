//! Runs the current program with files of earlier releases.

use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) use crate::ended::Ended;
use crate::release::Release;

/// Folder with the files of all releases.
pub(crate) fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures")
}

/// Program under test. `TRIBUNAL_PROGRAM` names another build.
pub(crate) fn program() -> PathBuf {
    std::env::var_os("TRIBUNAL_PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_tribunal").into()).into()
}

/// Working folder with a copy of the stored runs in `store`.
pub(crate) struct Place(tempfile::TempDir);

impl Place {
    /// Working folder without runs.
    pub(crate) fn empty() -> Place {
        Place(tempfile::tempdir().expect("a temporary folder"))
    }

    /// Working folder with all files of a release.
    pub(crate) fn of(release: &Release) -> Place {
        let place = Place::empty();
        copy(&fixtures().join(release.folder), place.0.path());
        place
    }

    /// Working folder with the files whose formats were added after the first release.
    pub(crate) fn with_later_formats() -> Place {
        let place = Place::empty();
        copy(&fixtures().join("later-formats"), place.0.path());
        place
    }

    /// Path of a file in the folder.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs the program in the folder.
    pub(crate) fn call(&self, args: &[&str]) -> Ended {
        Ended::of(&mut self.command(args))
    }

    /// Runs the program with the words of `line` as its arguments.
    pub(crate) fn call_line(&self, line: &str) -> Ended {
        self.call(&line.split(' ').collect::<Vec<_>>())
    }

    /// Command for the program in the folder.
    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(program());
        command.args(args).current_dir(self.0.path());
        command
    }
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("a folder");
    for entry in std::fs::read_dir(from).expect("a folder").flatten() {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy(&from, &to);
        } else {
            std::fs::copy(from, to).expect("a copy");
        }
    }
}
