//! Reads the logs of a run for its page, its profile and `tribunal logs`.

use std::path::{Path, PathBuf};

use tribunal_cluster::LOG_CUT_NOTICE;
use tribunal_engine::RunFolder;
use tribunal_history::{Record, Status, Trial};
use tribunal_reports::logs::{Clues, Filter, KindCounter, Line, LogReport, Merger, Profile};

use super::told_roles::with_roles;
use crate::failure::{Failure, usage};
use crate::one_run::context::Context;
use crate::one_run::store::bundle::change_since_run;
use crate::one_run::store::{find_run, log_profiles};

/// Maximum number of merged rows in a page.
const PAGE_ROWS_MAX: usize = 2_500;

/// Merged logs and clues of the run `name`. It is compared with the runs `against` or, without
/// any, with the profiles in its store. A filter for one node compares that node with its peers.
///
/// # Errors
/// If a run is missing or damaged, the filter names a node that the run lacks, or `against` has
/// another system or no passing run.
pub fn log_report(
    context: &Context,
    name: &str,
    filter: Filter,
    against: &[String],
) -> Result<LogReport, Failure> {
    let (folder, trial, record) = open(context, name)?;
    let (nodes, system) = (trial.plan.nodes, &trial.plan.system);
    if let Some(node) = filter.nodes.iter().find(|it| it.0 > nodes) {
        let message = format!("--node {node}: the run has no such node");
        return Err(usage(message, format!("its last node is n{nodes}")));
    }
    let mut others = if against.is_empty() { stored(&folder, system) } else { Vec::new() };
    for name in against {
        let (folder, other, record) = open(context, name)?;
        if other.plan.system != *system || !has_logs(&folder) {
            let message = format!("--against {name}: it has no logs of the system '{system}'");
            return Err(usage(message, "give live runs of that system; see `tribunal list runs`"));
        }
        if other.run_id != trial.run_id && others.iter().all(|it| it.run_id != other.run_id) {
            others.push(count(&folder, &other, &mut |_| ()).profile(&other, &record));
        }
    }
    if !against.is_empty() && !others.iter().any(|it| it.passed) {
        let help = "give a run that recovered and has no violation; --keep-all keeps such runs";
        return Err(usage("--against names no other run that passed", help));
    }
    if !has_logs(&folder) {
        others.clear();
    }
    let node = filter.nodes.first().copied().filter(|_| filter.nodes.len() == 1);
    let record = with_roles(&folder, &record);
    let mut merger = Merger::new(&trial, &record, filter);
    let counter = count(&folder, &trial, &mut |line| merger.add(line));
    let clues = Clues::new((&trial, &record), &counter, &others, node);
    Ok(LogReport { run_id: trial.run_id, clues, merged: merger.finish() })
}

/// Logs for the page, and the run's profile; `None` for a run without logs, such as a simulation.
pub(super) fn for_page(
    folder: &RunFolder,
    trial: &Trial,
    record: &Record,
) -> Option<(LogReport, Profile)> {
    if !has_logs(folder) {
        return None;
    }
    let filter = Filter { rows_max: PAGE_ROWS_MAX, ..Filter::default() };
    let mut merger = Merger::new(trial, record, filter);
    let counter = count(folder, trial, &mut |line| merger.add(line));
    let profile = counter.profile(trial, record);
    // A run that broke off lacks most lines, which says nothing.
    let is_compared = !profile.anomalies.is_empty() || trial.harness_error.is_none();
    let others = (is_compared && !profile.passed).then(|| stored(folder, &profile.system));
    let mut clues = Clues::new((trial, record), &counter, others.as_deref().unwrap_or(&[]), None);
    clues.is_on_page = others.is_some();
    Some((LogReport { run_id: trial.run_id.clone(), clues, merged: merger.finish() }, profile))
}

/// Stores the profile of the run in `folder`.
pub(super) fn keep(folder: &RunFolder, profile: &Profile) {
    // Without it later comparisons rest on one run less, which must not fail this run.
    let _ = store_of(folder).map(|store| log_profiles::write(&store, profile));
}

fn open(context: &Context, name: &str) -> Result<(RunFolder, Trial, Record), Failure> {
    let (folder, trial) = find_run(&context.store, name)?;
    let (record, warnings) = folder.shown_record(&trial).map_err(|error| {
        Failure::new(Status::History, error.to_string(), "restore the file that the run wrote")
    })?;
    for warning in change_since_run(&folder).into_iter().chain(warnings) {
        context.say(format!("warning: {warning}"));
    }
    Ok((folder, trial, record))
}

fn has_logs(folder: &RunFolder) -> bool {
    folder.path().join("nodes").is_dir()
}

fn count(folder: &RunFolder, trial: &Trial, also: &mut dyn FnMut(&Line)) -> KindCounter {
    let mut counter = KindCounter::default();
    folder.each_log_line(trial.plan.nodes, &mut |node, time, text| {
        counter.is_partial |= text.starts_with(LOG_CUT_NOTICE);
        if let Some(line) = Line::new(node, time, text) {
            counter.add(&line);
            also(&line);
        }
    });
    counter
}

fn stored(folder: &RunFolder, system: &str) -> Vec<Profile> {
    store_of(folder).map(|store| log_profiles::read(&store, system)).unwrap_or_default()
}

/// `None` for a folder that was copied out of its store.
fn store_of(folder: &RunFolder) -> Option<PathBuf> {
    let path = folder.path().canonicalize().ok()?;
    path.parent().filter(|it| it.ends_with("runs"))?.parent().map(Path::to_path_buf)
}
