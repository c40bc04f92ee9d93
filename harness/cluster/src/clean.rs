//! Removes processes that a dead run left behind.

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::ledger::{LedgerContent, LedgerEntry, LedgerLock, file_error};
use crate::pidfd::PidFd;
use crate::procfs::{self, Stat, Variable};
use crate::run_tag::RunTag;
use crate::{ClusterError, Identity, LEDGER_FILE, Ledger, Liveness, RUN_VARIABLE, RunOwner};

/// Maximum number of scans of `/proc` when a run ends its own remaining processes.
const PASSES_MAX: u32 = 5;

/// Time limit for a killed process to end.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// Result of [`clean`], as text for users.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CleanReport {
    /// Objects that were removed.
    pub removed: Vec<String>,
    /// Objects that still exist or could not be checked, each with the reason.
    pub left: Vec<String>,
    /// Ids of live runs, which were left alone.
    pub live: Vec<String>,
}

/// Ends the processes of dead runs: those in the ledgers of `store`, and every other process on
/// this machine whose environment names a dead run.
///
/// A run is dead if its ledger is unlocked or, if the ledger is lost, if its controller has ended.
/// A process is killed only if its boot id, process id, start time *and* the [`RunOwner`] in its
/// environment match. An environment that only another user may read counts as a match. So does an
/// environment that the process has overwritten, if its working directory is in the run's folder.
/// Takes time linear in the number of runs, ledger lines and processes on the machine.
///
/// # Errors
/// If the folder of runs cannot be listed, or the system has no `/proc`.
pub fn clean(store: &Path) -> Result<CleanReport, ClusterError> {
    clean_among(store, &procfs::every_pid())
}

/// As [`clean`], but searches only `pids` for processes without a ledger entry.
fn clean_among(store: &Path, pids: &[u32]) -> Result<CleanReport, ClusterError> {
    let boot_id = crate::Controller::this()?.boot_id;
    let mut report = CleanReport::default();
    for path in ledgers(store)? {
        if let Err(error) = clean_run(&path, &boot_id, &mut report) {
            report.left.push(error.to_string());
        }
    }
    clean_unlisted(pids, &mut report);
    report.live.sort();
    report.live.dedup();
    Ok(report)
}

/// Ledger paths of all runs in `store`, in ascending order.
///
/// # Errors
/// If the folder of runs cannot be listed.
pub fn ledgers(store: &Path) -> Result<Vec<PathBuf>, ClusterError> {
    let runs = store.join("runs");
    if !runs.exists() {
        return Ok(Vec::new());
    }
    let entries = std::fs::read_dir(&runs).map_err(file_error("read", &runs))?;
    let mut paths: Vec<PathBuf> = entries
        .flatten()
        .map(|entry| entry.path().join(LEDGER_FILE))
        .filter(|path| path.is_file())
        .collect();
    paths.sort();
    Ok(paths)
}

fn clean_run(path: &Path, boot_id: &str, report: &mut CleanReport) -> Result<(), ClusterError> {
    // Hold the lock while cleaning, so that a concurrent `clean` skips this run.
    let Some(_lock) = LedgerLock::try_take(path)? else {
        // The ledger of a run that has just begun has no first line yet. The run's folder is named
        // after the run's id.
        let folder = path.parent().and_then(Path::file_name).unwrap_or_default();
        let run_id = Ledger::read(path).map(|content| content.mark.run_id);
        report.live.push(run_id.unwrap_or_else(|_| folder.to_string_lossy().into_owned()));
        return Ok(());
    };
    if !Ledger::has_begun(path)? {
        // The run died before it wrote the first line, so it created nothing outside its folder.
        return Ok(());
    }
    let content = Ledger::read(path)?;
    path.parent().into_iter().for_each(crate::live::Machine::remove_all);
    path.parent().into_iter().for_each(crate::assertions::remove_all);
    let LedgerContent { mark, .. } = &content;
    if mark.controller.boot_id != boot_id {
        // Processes do not survive a reboot.
        return Ok(());
    }
    for (node, process) in content.processes() {
        let what = format!("{node} of run {}: pid {}", mark.run_id, process.pid);
        report.add(what, end(process, mark));
    }
    Ok(())
}

/// Ends processes whose environment names a dead run. They have no entry in a ledger of this store:
/// the controller died before it wrote the entry, or the run belongs to another store.
fn clean_unlisted(pids: &[u32], report: &mut CleanReport) {
    let me = std::process::id();
    for pid in pids.iter().copied().filter(|pid| *pid != me) {
        let Some(process) = Identity::of(pid) else { continue };
        let Some(mark) = RunOwner::of(pid) else { continue };
        // No process outlives its virtual world, so this run is live.
        if mark.controller == crate::Controller::of_world() {
            continue;
        }
        match mark.liveness() {
            Ok(Liveness::Live) => report.live.push(mark.run_id),
            Ok(Liveness::Elsewhere) => report.left.push(format!(
                "pid {pid}: run {} was started in another container, and its ledger {} \
                 is not visible here",
                mark.run_id,
                mark.ledger.display()
            )),
            Ok(Liveness::Dead) => {
                let what = format!("{} of run {}: pid {pid}", procfs::name(pid), mark.run_id);
                report.add(what, end(process, &mark));
            }
            Err(error) => report.left.push(format!("pid {pid}: {error}")),
        }
    }
}

impl CleanReport {
    fn add(&mut self, what: String, end: End) {
        match end {
            End::Removed => self.removed.push(what),
            End::Absent => {}
            End::Left(why) => self.left.push(format!("{what}: {why}")),
        }
    }
}

enum End {
    Removed,
    Absent,
    Left(String),
}

/// Ends `process` if it belongs to the run of `mark`.
fn end(process: Identity, mark: &RunOwner) -> End {
    // Open the handle before the checks: the signal then reaches the process that was checked, even
    // if its id is reused in between.
    let handle = match PidFd::open(process.pid) {
        Ok(handle) => handle,
        Err(_) if !process.is_running() => return End::Absent,
        Err(error) => return End::Left(error.to_string()),
    };
    if !process.is_running() {
        return End::Absent;
    }
    match procfs::variable(process.pid, RUN_VARIABLE) {
        Variable::Value(text) if serde_json::from_str(&text).ok().as_ref() == Some(mark) => {}
        // The environment belongs to another user. Process id, start time and boot id match, which
        // is sufficient.
        Variable::Unreadable if process.is_running() => {}
        Variable::Unreadable => return End::Absent,
        Variable::Value(_) => {
            return End::Left("its variable TRIBUNAL_RUN names another run".into());
        }
        Variable::Absent if !process.is_running() => return End::Absent,
        // Some servers overwrite their environment with a title for `ps`. The working directory of
        // a node is inside the run's folder.
        Variable::Absent if works_inside(process.pid, &mark.ledger) => {}
        Variable::Absent if RunTag::of(mark).is_on(process.pid) => {}
        Variable::Absent => return End::Left("it has no variable TRIBUNAL_RUN".into()),
    }
    match handle.kill().and_then(|()| handle.wait(KILL_TIMEOUT)) {
        Ok(true) => End::Removed,
        Ok(false) if !process.is_running() => End::Removed,
        Ok(false) => End::Left("it did not end after SIGKILL".into()),
        Err(error) => End::Left(error.to_string()),
    }
}

/// Whether the working directory of the process is inside the folder of this ledger.
fn works_inside(pid: u32, ledger: &Path) -> bool {
    let folder = std::fs::read_link(format!("/proc/{pid}/cwd"));
    ledger.parent().is_some_and(|run| folder.is_ok_and(|folder| folder.starts_with(run)))
}

/// Ends the remaining processes of a run during its tear-down. Returns descriptions of those that
/// could not be ended.
pub fn sweep_own(ledger: &Ledger) -> Vec<String> {
    let mark = ledger.mark();
    let mut report = CleanReport::default();
    match Ledger::read(ledger.path()) {
        Ok(content) => {
            for (node, process) in content.processes() {
                report.add(format!("{node}: pid {}", process.pid), end(process, mark));
            }
        }
        Err(error) => report.left.push(error.to_string()),
    }
    // The environment of a process is empty during `exec`, so one pass can miss a process. Repeat
    // until a pass finds nothing new.
    for _ in 0..PASSES_MAX {
        let found = report.removed.len() + report.left.len();
        sweep_marked(mark, &mut report);
        if report.removed.len() + report.left.len() == found {
            break;
        }
    }
    report.left
}

/// Ends the processes of a run whose controller has just died, including those that nodes started.
/// A process belongs to the run if its environment names the run, or if it is in the process group
/// of a node and works in the run's folder. If the controller died before it could enter a node,
/// any group whose leader has ended may be that node's. [`clean`] reports what remains.
///
/// # Errors
/// If the ledger cannot be read.
pub fn end_orphans(ledger: &Path) -> Result<(), ClusterError> {
    let content = Ledger::read(ledger)?;
    ledger.parent().into_iter().for_each(crate::assertions::remove_all);
    let LedgerContent { mark, .. } = &content;
    let groups: Vec<u32> = content.processes().into_iter().map(|(_, node)| node.pid).collect();
    let unentered_starts: i64 = (content.entries.iter())
        .map(|entry| match entry {
            LedgerEntry::Starting { .. } => 1,
            LedgerEntry::Process { .. } => -1,
            _ => 0,
        })
        .sum();
    let is_of_node = |group: u32| {
        groups.contains(&group)
            || (unentered_starts > 0 && !Identity::of(group).is_some_and(|it| it.is_running()))
    };
    // A process may start another one during a pass.
    for _ in 0..PASSES_MAX {
        let mut report = CleanReport::default();
        sweep_marked(mark, &mut report);
        for pid in procfs::every_pid() {
            let Some(Stat { group, start_time, .. }) = Stat::read(pid) else { continue };
            if works_inside(pid, &mark.ledger) && is_of_node(group) {
                report.add(format!("pid {pid}"), end(Identity { pid, start_time }, mark));
            }
        }
        if report.removed.is_empty() {
            break;
        }
    }
    Ok(())
}

fn sweep_marked(mark: &RunOwner, report: &mut CleanReport) {
    let (me, tag) = (std::process::id(), RunTag::of(mark));
    for pid in procfs::every_pid().into_iter().filter(|pid| *pid != me) {
        let Some(process) = Identity::of(pid) else { continue };
        if RunOwner::of(pid).map_or_else(|| tag.is_on(pid), |owner| owner == *mark) {
            report.add(format!("{}: pid {pid}", procfs::name(pid)), end(process, mark));
        }
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the wait for a real process has a deadline")]
mod tests;
