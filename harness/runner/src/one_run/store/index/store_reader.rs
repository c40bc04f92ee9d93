//! Reads the runs, batches and campaigns of stores into a catalog, for `index`, `list` and `serve`.
//! It writes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use tribunal_engine::{BATCH_LOCK, RUN_LOG};
use tribunal_history::{RunLine, RunState};
use tribunal_reports::Passed;
use tribunal_reports::store_pages::{
    Activity, Catalog, ListedBatch, ListedCampaign, ListedRun, Status, Subject,
};

use super::file_cache::FileCache;
use super::liveness::{is_locked, is_running, progress};
use super::open_folder::{Links, OpenFolder};
use super::stored_files::{BatchFile, CheckpointFile, Log, ShardFile, UnloggedRun, parse};
use crate::one_run::environment;

/// Maximum number of runs in a catalog; the oldest are omitted.
const RUNS_MAX: usize = 100_000;
/// Maximum number of notes about unreadable files.
const NOTES_MAX: usize = 100;

/// Reader of stores. A later reading parses only the files that have changed.
#[derive(Debug)]
pub struct StoreReader {
    links: Links,
    logs: FileCache<Log>,
    runs: FileCache<UnloggedRun>,
    batches: FileCache<BatchFile>,
    checkpoints: FileCache<CheckpointFile>,
    shards: FileCache<ShardFile>,
    /// Result of the current reading.
    catalog: Catalog,
}

impl StoreReader {
    /// Reader with this treatment of symbolic links.
    pub fn new(links: Links) -> StoreReader {
        StoreReader {
            links,
            logs: FileCache::default(),
            runs: FileCache::default(),
            batches: FileCache::default(),
            checkpoints: FileCache::default(),
            shards: FileCache::default(),
            catalog: Catalog::default(),
        }
    }

    /// Reads stores, each given with its place in the catalog. A missing store is empty, and an
    /// unreadable file becomes a note.
    pub fn read(&mut self, title: &str, stores: &[(&Path, &str)]) -> Catalog {
        self.logs.begin();
        self.runs.begin();
        self.batches.begin();
        self.checkpoints.begin();
        self.shards.begin();
        self.catalog = Catalog { title: title.to_owned(), ..Catalog::default() };
        for (path, place) in stores {
            let Some(store) = self.noted(path, OpenFolder::open(path, self.links)) else {
                continue;
            };
            self.add_store(&store, place, None);
            let Some(campaigns) = self.folder(&store, "campaigns") else { continue };
            for name in campaigns.names() {
                if let Some(campaign) = self.folder(&campaigns, &name) {
                    self.add_campaign(&campaign, &name, format!("{place}campaigns/{name}/"));
                }
            }
        }
        let mut catalog = std::mem::take(&mut self.catalog);
        catalog.runs.sort_by(|a, b| a.line.started.cmp(&b.line.started));
        catalog.batches.sort_by(|a, b| a.id.cmp(&b.id));
        let omitted = catalog.runs.len().saturating_sub(RUNS_MAX);
        if omitted > 0 {
            catalog.runs.drain(..omitted);
            catalog.notes.insert(0, format!("the oldest {omitted} runs are omitted"));
        }
        catalog
    }

    /// The value, or `None` with a note about the error. A missing file needs no note: it may not
    /// be written yet, or have been removed just now.
    fn noted<T>(&mut self, path: &Path, result: io::Result<T>) -> Option<T> {
        let note = |error: io::Error| {
            let is_expected =
                matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory);
            if !is_expected && self.catalog.notes.len() < NOTES_MAX {
                self.catalog.notes.push(format!("cannot read {}: {error}", path.display()));
            }
        };
        result.map_err(note).ok()
    }

    fn folder(&mut self, parent: &OpenFolder, name: &str) -> Option<OpenFolder> {
        self.noted(&parent.path().join(name), parent.folder(name))
    }

    /// Adds the runs and batches of a store. `subject` is that of all its batches, if it is known.
    fn add_store(&mut self, store: &OpenFolder, place: &str, subject: Option<&Subject>) {
        // List the folders first, so that a run that ends meanwhile has its line in the log.
        let folders = self.folder(store, "runs");
        let names = folders.as_ref().map(OpenFolder::names).unwrap_or_default();
        let mut unlogged: BTreeSet<String> = names.into_iter().collect();
        let path = store.path().join(RUN_LOG);
        let log = self.logs.get(store, RUN_LOG, |bytes| Ok(Log::parse(bytes)));
        let log = self.noted(&path, log).unwrap_or_default();
        if log.invalid > 0 {
            let reason = format!("{} of its lines are invalid and were ignored", log.invalid);
            self.noted::<()>(&path, Err(io::Error::other(reason)));
        }
        let first = self.catalog.runs.len();
        // The id of a removed folder can be used again, so a folder belongs to the newest line.
        for line in log.runs.iter().rev() {
            let folders = folders.as_ref().filter(|_| unlogged.remove(&line.run_id));
            let folder = folders.and_then(|folders| self.folder(folders, &line.run_id));
            self.catalog.runs.push(logged_run(line, folder.as_ref(), place));
        }
        self.catalog.runs[first..].reverse();
        for id in unlogged {
            let folder = folders.as_ref().and_then(|folders| self.folder(folders, &id));
            let run = folder.and_then(|folder| self.unlogged_run(&folder, &id, place));
            self.catalog.runs.extend(run);
        }
        self.add_batches(store, place, &log, subject);
    }

    fn unlogged_run(&mut self, folder: &OpenFolder, id: &str, place: &str) -> Option<ListedRun> {
        // Look for the process first, so that a run that ends meanwhile does not seem killed.
        let is_running = is_running(folder, environment::now());
        let run = self.runs.get(folder, "run.json", |bytes| UnloggedRun::parse(id, bytes));
        let run = self.noted(&folder.path().join("run.json"), run)?;
        let activity = match (run.line.state, is_running) {
            (RunState::Running, true) => Activity::Running,
            (RunState::Running, false) => Activity::Killed,
            _ => Activity::Ended,
        };
        Some(ListedRun {
            line: Arc::clone(&run.line),
            is_logged: false,
            activity,
            progress: if activity == Activity::Ended { None } else { progress(folder) },
            place: place.to_owned(),
            has_folder: true,
            report: folder.file(&run.report).is_ok().then(|| run.report.clone()),
        })
    }

    /// Adds the batches that have a folder or a line in the log.
    fn add_batches(&mut self, store: &OpenFolder, place: &str, log: &Log, known: Option<&Subject>) {
        let mut batches: BTreeMap<String, ListedBatch> = BTreeMap::new();
        let new = |id: &str, subject: Subject| ListedBatch {
            id: id.to_owned(),
            place: place.to_owned(),
            subject,
            activity: Activity::Ended,
            own_status: Status::Valid,
            asked: None,
            recorded: 0,
            passed: Passed::default(),
            missing: String::new(),
            has_page: false,
        };
        let without_runs = |id: &str| new(id, known.cloned().unwrap_or_default());
        for (line, id) in log.runs.iter().filter_map(|line| Some((line, line.batch.as_ref()?))) {
            batches.entry(id.clone()).or_insert_with(|| new(id, Subject::of(line)));
        }
        for line in &log.passed {
            let batch =
                batches.entry(line.batch.clone()).or_insert_with(|| without_runs(&line.batch));
            let (runs, operations, faults) = (line.runs, line.operations, line.faults);
            batch.passed = Passed { runs, operations, faults, took: line.took };
            batch.own_status = if line.missed.is_empty() { Status::Valid } else { Status::Unknown };
        }
        if let Some(folders) = self.folder(store, "batches") {
            for id in folders.names() {
                let Some(folder) = self.folder(&folders, &id) else { continue };
                let mut batch = batches.get(&id).cloned().unwrap_or_else(|| without_runs(&id));
                if self.complete_batch(&mut batch, &folder).is_some() {
                    batches.insert(id, batch);
                }
            }
        }
        self.catalog.batches.extend(batches.into_values());
    }

    /// Adds the contents of its folder to a batch. `None` if the folder is not that of a batch.
    fn complete_batch(&mut self, batch: &mut ListedBatch, folder: &OpenFolder) -> Option<()> {
        // A batch writes this file after it has taken its lock. An earlier test of the lock could
        // make the batch fail to take it.
        let path = folder.path().join("batch.json");
        self.noted(&path, folder.file("batch.json"))?;
        let has_process = folder.file(BATCH_LOCK).is_ok_and(|lock| is_locked(&lock));
        let file = self.batches.get(folder, "batch.json", parse);
        let file = self.noted(&path, file)?;
        batch.activity = match (&file.missing, has_process) {
            (Some(_), true) => Activity::Running,
            _ if file.is_unfinished() => Activity::Killed,
            _ => Activity::Ended,
        };
        batch.own_status = batch.own_status.min(file.status());
        batch.asked = Some(file.asked);
        batch.recorded = file.made();
        batch.passed.took = file.took.unwrap_or(batch.passed.took);
        batch.passed.runs = batch.passed.runs.max(file.unlogged_passes().unwrap_or(0));
        if batch.activity != Activity::Ended
            && let Ok(checkpoint) = self.checkpoints.get(folder, "checkpoint.json", parse)
        {
            batch.recorded = batch.recorded.max(checkpoint.done);
        }
        batch.missing = file.missing.clone().unwrap_or_default();
        batch.has_page = folder.file("index.html").is_ok();
        batch.subject = file.subject(&batch.subject);
        Some(())
    }

    fn add_campaign(&mut self, folder: &OpenFolder, name: &str, path: String) {
        let Some(record) = self.newest_shard(folder) else { return };
        // The record has only the combinations of the last start. Those of earlier starts have
        // another digest at the end of their ids, and the same settings if the rest is unambiguous.
        let mut subjects: BTreeMap<&str, Option<Subject>> = BTreeMap::new();
        for combination in &record.combinations {
            let subject = combination.subject();
            let shared = subjects.entry(without_digest(&combination.id)).or_insert(subject.clone());
            shared.take_if(|shared| Some(&*shared) != subject.as_ref());
            subjects.insert(&combination.id, subject);
        }
        let mut pages = Vec::new();
        for id in folder.names().into_iter().filter(|id| id != "shards") {
            let Some(store) = self.folder(folder, &id) else { continue };
            if is_campaign_result(&id) {
                pages.extend(store.file("index.html").is_ok().then_some(id));
            } else {
                let subject =
                    subjects.get(id.as_str()).or_else(|| subjects.get(without_digest(&id)));
                self.add_store(&store, &format!("{path}{id}/"), subject.and_then(Option::as_ref));
            }
        }
        let combinations: Vec<_> =
            record.combinations.iter().map(|it| format!("{path}{}/", it.id)).collect();
        let name = name.to_owned();
        self.catalog.campaigns.push(ListedCampaign { name, path, combinations, pages });
    }

    /// Record of the shard that started last. It has the combinations of all shards. `None` if the
    /// folder is not that of a campaign.
    fn newest_shard(&mut self, campaign: &OpenFolder) -> Option<Arc<ShardFile>> {
        let shards = self.folder(campaign, "shards")?;
        let written =
            |name: &String| shards.file(name).and_then(|it| it.metadata()?.modified()).ok();
        let records = shards.names().into_iter().filter(|name| name.ends_with(".json"));
        let name = records.max_by_key(written)?;
        let record = self.shards.get(&shards, &name, parse);
        let empty = || Arc::new(ShardFile { combinations: Vec::new() });
        Some(self.noted(&shards.path().join(name), record).unwrap_or_else(empty))
    }
}

fn logged_run(line: &Arc<RunLine>, folder: Option<&OpenFolder>, place: &str) -> ListedRun {
    // The log may contain any path, so use only the name, in the run's own folder.
    let name = line.report.as_deref().and_then(|path| path.rsplit('/').next());
    let exists = |name: &&str| folder.is_some_and(|folder| folder.file(name).is_ok());
    ListedRun {
        line: Arc::clone(line),
        is_logged: true,
        activity: Activity::Ended,
        progress: None,
        place: place.to_owned(),
        has_folder: folder.is_some(),
        report: name.filter(exists).map(str::to_owned),
    }
}

fn without_digest(id: &str) -> &str {
    id.rsplit_once('-').map_or(id, |(slug, _)| slug)
}

/// Whether a folder of a campaign has outputs: those of the whole campaign, of a shard, or of
/// `tribunal merge`.
pub fn is_campaign_result(name: &str) -> bool {
    let shard = name.strip_prefix("result-").and_then(|shard| shard.split_once("-of-"));
    matches!(name, "result" | "merged")
        || shard.is_some_and(|(number, of)| number.parse::<u32>().and(of.parse::<u32>()).is_ok())
}
