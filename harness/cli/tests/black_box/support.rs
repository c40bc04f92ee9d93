//! Runs the program with its own store.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use nix::sys::signal::{SigHandler, Signal, signal};

pub(crate) use crate::ended::Ended;

/// `PATH` with Python's own folder first, if it lacks that folder. `python3` is then the script of
/// a version manager, which takes longer to start than Python does.
static PATH_WITH_PYTHON: LazyLock<Option<OsString>> = LazyLock::new(|| {
    let asked = Command::new("python3").args(["-c", "import sys; print(sys.executable)"]).output();
    let python = String::from_utf8(asked.ok()?.stdout).ok()?;
    let folder = Path::new(python.trim_end()).parent()?.to_owned();
    let others: Vec<_> = std::env::split_paths(&std::env::var_os("PATH")?).collect();
    if others.contains(&folder) {
        return None;
    }
    std::env::join_paths([folder].into_iter().chain(others)).ok()
});

/// The program with its own store.
pub(crate) struct Tribunal {
    folder: tempfile::TempDir,
}

impl Tribunal {
    pub(crate) fn new() -> Tribunal {
        Tribunal { folder: tempfile::tempdir().expect("a temporary folder") }
    }

    pub(crate) fn store(&self) -> PathBuf {
        self.folder.path().join("store")
    }

    pub(crate) fn file(&self, name: &str, content: &str) -> PathBuf {
        let path = self.folder.path().join(name);
        std::fs::write(&path, content).expect("a temporary file");
        path
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(program());
        command.args(args).arg("--store").arg(self.store()).env("NO_COLOR", "1");
        if let Some(path) = &*PATH_WITH_PYTHON {
            command.env("PATH", path);
        }
        // Remove the variables of GitHub Actions, in which the tests themselves may run.
        command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
        // A shell starts background jobs with SIGINT ignored, and the program respects that. Tests
        // that interrupt it would then wait for the whole run. The program inherits the action;
        // `pre_exec` would make each start copy this large process.
        // SAFETY: the default action installs no handler.
        unsafe { signal(Signal::SIGINT, SigHandler::SigDfl) }.expect("SIGINT can be handled");
        command
    }

    pub(crate) fn call(&self, args: &[&str]) -> Ended {
        Ended::of(&mut self.command(args))
    }
}

/// The program under test. `TRIBUNAL_PROGRAM` names another build, to see a test fail on it.
pub(crate) fn program() -> PathBuf {
    let other = std::env::var_os("TRIBUNAL_PROGRAM");
    other.map_or_else(|| env!("CARGO_BIN_EXE_tribunal").into(), PathBuf::from)
}

/// Whether a program is installed.
///
/// # Panics
/// If it is not and `TRIBUNAL_REQUIRE_PROGRAMS` is set.
pub(crate) fn has_program(name: &str) -> bool {
    let started = Command::new(name).arg("--version").output();
    let started = started.map_err(|error| format!("{name} does not start: {error}"));
    crate::prerequisites::is_met("TRIBUNAL_REQUIRE_PROGRAMS", started)
}

/// Lock for `tribunal clean`, which removes the containers of killed runs in all stores.
pub(crate) fn lock_clean() -> MutexGuard<'static, ()> {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Waits until `condition` returns true; panics after 30 seconds.
#[track_caller]
pub(crate) fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !condition() {
        assert!(Instant::now() < deadline, "not within 30 s: {what}");
        std::thread::park_timeout(Duration::from_millis(5));
    }
}

/// Processes whose environment names this store, which are the nodes of its runs.
pub(crate) fn nodes_of(store: &Path) -> Vec<u32> {
    let store = store.canonicalize().unwrap_or_else(|_| store.to_path_buf());
    let needle = format!("{}/", store.display());
    let mut pids = Vec::new();
    for entry in std::fs::read_dir("/proc").expect("/proc").flatten() {
        let Ok(pid) = entry.file_name().to_string_lossy().parse::<u32>() else { continue };
        let environ = std::fs::read(entry.path().join("environ")).unwrap_or_default();
        let environ = String::from_utf8_lossy(&environ);
        let ours = environ
            .split('\0')
            .any(|variable| variable.starts_with("TRIBUNAL_RUN=") && variable.contains(&needle));
        if ours {
            pids.push(pid);
        }
    }
    pids
}
