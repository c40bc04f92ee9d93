//! One result and one state for all shards of a hunt.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use tribunal_history::Status;
use tribunal_reports::hunt::HuntReport;

use super::results::{self, EndedHunt, PAGE, VERSION, unsaved};
use super::search::Memory;
use super::state::{FILE_BYTES_MAX, State, StateFolder, test_name};
use crate::failure::{Failure, usage};
use crate::input::read_text;
use crate::one_run::context::Context;
use crate::one_run::store::batch_folder::replace;
use crate::one_run::store::index::{is_within, relative_path};
use crate::one_run::store::shards::{self, NAMED_MAX, Shard};

/// Folder with the last result of each shard.
const RESULTS: &str = "results";

/// Leaves the result of a shard for `merge`.
pub(super) fn write_shard(
    folder: &StateFolder,
    shard: Option<Shard>,
    report: &HuntReport,
) -> io::Result<()> {
    let Some(Shard { number, of }) = shard else { return Ok(()) };
    let results = folder.path.join(RESULTS);
    std::fs::create_dir_all(&results)?;
    replace(&results, &format!("shard-{number}-of-{of}.json"), &serde_json::to_vec_pretty(report)?)
}

/// Joins the shards in these stores or folders. The result goes to `output`, and the state to the
/// first store. `None` if there is no shard of a hunt.
///
/// # Errors
/// If the shards are of different hunts, or a file cannot be read or written.
pub fn merge_hunts(
    context: &Context,
    folders: &[PathBuf],
    output: Option<PathBuf>,
) -> Result<Option<EndedHunt>, Failure> {
    let (mut found, mut missing) = hunts_in(folders)?;
    let Some(first) = found.first() else { return Ok(None) };
    let mut first = StateFolder::at(first.path.clone());
    let output = output.unwrap_or_else(|| first.path.join("merged"));
    let (mut state, mut memory) = (State::default(), Memory::default());
    let (mut report, mut parts) = (HuntReport::default(), Vec::<(Shard, HuntReport)>::new());
    for folder in &mut found {
        let own = folder.state()?;
        copy_tests(&own, folder, &first).map_err(|error| unsaved(&first.path, &error))?;
        state.absorb(&own);
        memory.absorb(folder.take_memory(context));
        let store = relative_path(&output, &folder.path.join("../.."))?;
        for path in shard_files(&folder.path) {
            let (shard, mut part) = read_shard(&path)?;
            adjust_paths(&mut part, &store, &first);
            if parts.iter().all(|(_, known)| known.id != part.id) {
                parts.push((shard, part));
            }
        }
    }
    let ids: Vec<String> = parts.iter().map(|(_, part)| part.id.clone()).collect();
    // The result of an earlier night must not stand in for a shard that did not run this time.
    if ids.iter().any(|id| !state.merged.contains(id)) {
        parts.retain(|(_, part)| !state.merged.contains(&part.id));
    }
    let present: BTreeSet<Shard> = parts.iter().map(|(shard, _)| *shard).collect();
    for (shard, part) in parts {
        missing.extend(part.missing.as_ref().map(|why| format!("shard {shard}: {why}")));
        report.absorb(part);
    }
    let expected = shards::expected(&present);
    let absent = expected.iter().filter(|shard| !present.contains(shard));
    missing.extend(absent.filter_map(|shard| shards::describe(&[*shard], "missing")));
    if !missing.is_empty() {
        report.missing = Some(missing[..missing.len().min(NAMED_MAX)].join("; "));
        for code in [&mut report.status, &mut report.exit] {
            *code = Status::of_code(*code).merge(Status::Unknown).code();
        }
    }
    let page = output.join(PAGE);
    (report.tribunal_hunt, report.id) = (VERSION, first.name());
    (report.nights, report.page) = (state.nights.clone(), page.display().to_string());
    report.title += &format!(", {} shards", expected.len());
    results::add_memory(&mut report, &memory);
    results::write(&output, &report, "").map_err(|error| unsaved(&output, &error))?;
    // A missing shard may still run, and be merged with these.
    state.merged.extend(ids.into_iter().filter(|_| missing.is_empty()));
    first.save(context, &state, &memory).map_err(|error| unsaved(&first.path, &error))?;
    Ok(Some(EndedHunt { report, failures: Vec::new(), page, store: output }))
}

/// Folders of the one hunt that has shards, and a remark about each given folder without it.
fn hunts_in(folders: &[PathBuf]) -> Result<(Vec<StateFolder>, Vec<String>), Failure> {
    let (mut found, mut empty) = (Vec::new(), Vec::new());
    for folder in folders {
        let mut hunts = shards::find(folder, "hunts", |it| !shard_files(it).is_empty());
        // A store with a campaign stands for the campaign.
        hunts.retain(|it| it == folder || !folder.join("campaigns").is_dir());
        empty.extend(hunts.is_empty().then(|| format!("{} has no shard", folder.display())));
        found.extend(hunts.into_iter().map(StateFolder::at));
    }
    if let Some(other) = found.iter().find(|it| it.name() != found[0].name()) {
        let (one, other) = (found[0].path.display(), other.path.display());
        let help = "run all shards with the same settings, and give the folders of one hunt";
        return Err(usage(format!("{one} and {other} are different hunts"), help));
    }
    Ok((found, empty))
}

fn shard_files(folder: &Path) -> BTreeSet<PathBuf> {
    let mut paths = shards::sorted_paths(&folder.join(RESULTS));
    paths.retain(|it| it.file_name().is_some_and(|it| it.to_string_lossy().starts_with("shard-")));
    paths
}

fn read_shard(path: &Path) -> Result<(Shard, HuntReport), Failure> {
    let damaged = |reason: &dyn std::fmt::Display| {
        Failure::new(
            Status::History,
            format!("{}: {reason}", path.display()),
            "run the shard again",
        )
    };
    let text = read_text(path, FILE_BYTES_MAX).map_err(|failure| damaged(&failure.message))?;
    let report: HuntReport = serde_json::from_slice(text.as_bytes()).map_err(|it| damaged(&it))?;
    match report.shard.as_deref().and_then(|text| text.parse().ok()) {
        Some(shard) if report.tribunal_hunt == VERSION => Ok((shard, report)),
        _ => Err(damaged(&"it is not the result of a shard of this version")),
    }
}

fn copy_tests(state: &State, from: &StateFolder, to: &StateFolder) -> io::Result<()> {
    for finding in state.open_findings() {
        let [from, to] = [from, to].map(|folder| folder.regression(test_name(&finding)));
        if from.is_file() && !to.exists() {
            to.parent().map_or(Ok(()), std::fs::create_dir_all)?;
            std::fs::copy(from, to)?;
        }
    }
    Ok(())
}

/// Lets a shard's result name its reports in `store`, and its regression tests in `first`.
fn adjust_paths(part: &mut HuntReport, store: &Path, first: &StateFolder) {
    for finding in &mut part.findings {
        first.move_here(finding);
    }
    let examples = part.findings.iter_mut().filter_map(|finding| finding.example.as_mut());
    for line in examples.chain(&mut part.other_runs).chain(&mut part.known_runs) {
        let report = line.report.take().filter(|path| is_within(Path::new(path)));
        line.report = report.map(|path| store.join(path).display().to_string());
    }
}
