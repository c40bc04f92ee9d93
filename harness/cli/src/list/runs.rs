//! `tribunal list runs`: the runs of a store as a table or as JSON.

use std::path::{Path, PathBuf};

use serde::Serialize;
use tribunal_engine::run_ids;
use tribunal_history::{Nanos, RunFigures, RunState, Seed};
use tribunal_reports::store_pages::{ListedRun, run_table};
use tribunal_reports::{Style, clean};
use tribunal_runner::unstable::{Links, StoreReader};

use super::ListArgs;
use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Largest number of runs without a folder in the table, unless `--limit` is given.
const GONE_MAX: usize = 20;
/// Largest number of characters of a name from the store's log.
const NAME_MAX: usize = 100;

/// Runs to list, oldest first.
pub(super) struct RunList<'a> {
    store: &'a Path,
    runs: Vec<ListedRun>,
    /// Number of runs that the filter accepts but a limit leaves out.
    omitted: usize,
    /// Number of runs that the filter does not accept.
    rejected: usize,
}

/// List of runs in the JSON output.
#[derive(Serialize)]
pub(super) struct RunSection<'a> {
    title: &'static str,
    rows: Vec<RunRow<'a>>,
    omitted: usize,
}

/// Run in the JSON output. Counts and the duration are `None` until the run is in the log.
#[derive(Serialize)]
struct RunRow<'a> {
    /// Id of the run.
    name: String,
    /// Verdict and settings in one line.
    about: String,
    verdict: &'static str,
    state: RunState,
    started: &'a str,
    system: &'a str,
    workload: &'a str,
    nemesis: &'a str,
    cluster: &'a str,
    nodes: u16,
    bugs: &'a [String],
    seed: Seed,
    batch: Option<&'a str>,
    anomalies: Vec<&'a str>,
    sentence: String,
    exit: Option<u8>,
    ok: Option<u64>,
    fail: Option<u64>,
    info: Option<u64>,
    faults_planned: u64,
    faults_installed: Option<u64>,
    duration: Option<Nanos>,
    figures: RunFigures,
    missed_thresholds: &'a [String],
    shrunk_from: Option<&'a str>,
    folder: Option<String>,
    report: Option<String>,
}

impl<'a> RunList<'a> {
    /// Reads the runs that the flags select. Prints a warning for each unreadable file.
    ///
    /// # Errors
    /// If the store cannot be read.
    pub(super) fn read(cli: &'a Cli, args: &ListArgs) -> Result<RunList<'a>, Failure> {
        run_ids(&cli.store).map_err(|error| {
            Failure::new(Exit::Environment, error.to_string(), "choose the folder with --store")
        })?;
        let catalog = StoreReader::new(Links::Follow).read("", &[(&cli.store, "")]);
        for note in &catalog.notes {
            output::progress(format!("warning: {}", clean(note, 400)));
        }
        let (filter, mut runs) = (args.filter(), catalog.runs);
        let all = runs.len();
        runs.retain(|run| filter.accepts(run));
        let accepted = runs.len();
        if let Some(limit) = args.limit {
            runs.drain(..accepted.saturating_sub(limit as usize));
        } else if cli.format == Format::Text {
            let gone = runs.iter().filter(|run| !run.has_folder).count();
            let mut oldest = 0..gone.saturating_sub(GONE_MAX);
            runs.retain(|run| run.has_folder || oldest.next().is_none());
        }
        let (omitted, rejected) = (accepted - runs.len(), all - accepted);
        Ok(RunList { store: &cli.store, runs, omitted, rejected })
    }

    /// Prints the table. After other lists it gets a title like theirs.
    pub(super) fn print(&self, follows_lists: bool) {
        let indent = if follows_lists { "  " } else { "" };
        let line = |text: &str| output::line(format!("{indent}{text}"));
        if follows_lists {
            output::line("\nruns");
        }
        if self.runs.is_empty() {
            return match self.rejected {
                0 => line("none"),
                all => line(&format!("none of the store's {all} runs passes the filters")),
            };
        }
        let runs: Vec<&ListedRun> = self.runs.iter().collect();
        let style = Style { color: output::coloured() };
        run_table(&runs, &self.store.to_string_lossy(), style).iter().for_each(|row| line(row));
        if self.omitted > 0 {
            let (omitted, all) = (self.omitted, self.omitted + runs.len());
            line(&format!("({omitted} more: `tribunal list runs --limit {all}` lists all)"));
        }
    }

    /// The list for the JSON output.
    pub(super) fn section(&self) -> RunSection<'_> {
        let rows: Vec<_> = self.runs.iter().map(|run| row(run, self.store)).collect();
        RunSection { title: "runs", rows, omitted: self.omitted }
    }
}

fn row<'a>(run: &'a ListedRun, store: &Path) -> RunRow<'a> {
    let line = &*run.line;
    let logged = run.is_logged.then_some(line);
    let folder = run.has_folder.then(|| store.join(run.path()));
    let report = folder.as_ref().zip(run.report.as_ref()).map(|(folder, name)| folder.join(name));
    let text = |path: PathBuf| path.to_string_lossy().into_owned();
    RunRow {
        name: clean(&line.run_id, NAME_MAX),
        about: about(run),
        verdict: run.status().name(),
        state: line.state,
        started: &line.started,
        system: &line.system,
        workload: &line.workload,
        nemesis: &line.nemesis,
        cluster: &line.cluster,
        nodes: line.nodes,
        bugs: &line.bugs,
        seed: line.seed,
        batch: line.batch.as_deref(),
        anomalies: run.anomalies().collect(),
        sentence: run.sentence(),
        exit: logged.map(|line| line.exit),
        ok: logged.map(|line| line.ok),
        fail: logged.map(|line| line.fail),
        info: logged.map(|line| line.info),
        faults_planned: line.faults_planned,
        faults_installed: logged.map(|line| line.faults_installed),
        duration: logged.map(|line| line.duration),
        figures: RunFigures { throughput: run.throughput(), ..line.figures.unwrap_or_default() },
        missed_thresholds: &line.missed_thresholds,
        shrunk_from: line.shrunk_from.as_deref(),
        folder: folder.map(text),
        report: report.map(text),
    }
}

/// Text of the field `about`. Its wording is fixed, because scripts may search it.
fn about(run: &ListedRun) -> String {
    let line = &run.line;
    let verdict = line.verdict.headline();
    let state = match line.state {
        RunState::Running => "running or killed".to_owned(),
        RunState::HarnessError => "ERROR".to_owned(),
        RunState::Interrupted => format!("{verdict} (interrupted)"),
        RunState::Finished => verdict.to_owned(),
    };
    let [system, workload, nemesis] =
        [&line.system, &line.workload, &line.nemesis].map(|name| clean(name, NAME_MAX));
    let folder = if run.has_folder { "" } else { ", no folder" };
    format!("{state}  {system}: {workload} × {nemesis}{folder}")
}
