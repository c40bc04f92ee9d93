//! Files of a campaign below its folder: a record for each shard, and a result for each
//! combination.

use std::fs::File;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tribunal_engine::RunLog;
use tribunal_history::{Check, Nanos, PartitionTotals, RunLine, Status};
use tribunal_reports::{Batch, BatchRun, Gap, Passed};

use super::combination::Combination;
use crate::failure::Failure;
use crate::many_runs::batch::EndedBatch;
use crate::one_run::store::batch_folder::replace;
use crate::one_run::store::index::{is_within, relative_path};
use crate::one_run::store::shards::{Shard, sorted_paths};

/// Name of the folder with the records of all shards. Only the folder of a campaign contains one.
const SHARDS_FOLDER: &str = "shards";
/// Name of the file with the result of a combination, in the folder of the combination.
const RESULT_FILE: &str = "result.json";

/// Record that a shard writes when it starts, with the combinations of the whole campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    tribunal_campaign: u32,
    pub(super) name: String,
    pub(super) shard: Shard,
    /// First seed of the combinations; `None` if the file sets all seeds.
    pub(super) seed: Option<u64>,
    /// Combinations of all shards.
    pub(super) combinations: Vec<Combination>,
    pub(super) left_out: Vec<String>,
}

impl Record {
    const VERSION: u32 = 1;

    pub(super) fn new(
        name: &str,
        shard: Shard,
        seed: Option<u64>,
        combinations: Vec<Combination>,
        left_out: Vec<String>,
    ) -> Record {
        let (tribunal_campaign, name) = (Record::VERSION, name.to_owned());
        Record { tribunal_campaign, name, shard, seed, combinations, left_out }
    }

    fn path(campaign_folder: &Path, shard: Shard) -> PathBuf {
        campaign_folder.join(SHARDS_FOLDER).join(format!("{}-of-{}.json", shard.number, shard.of))
    }

    /// Record of the shard's last start; `None` if the shard was never started.
    ///
    /// # Errors
    /// If the record is damaged.
    pub(super) fn read(campaign_folder: &Path, shard: Shard) -> Result<Option<Record>, Failure> {
        read(&Record::path(campaign_folder, shard))
    }

    /// Records of the shards in the folder of a campaign, except those of earlier settings.
    ///
    /// # Errors
    /// If a record is damaged.
    pub(super) fn read_all(campaign_folder: &Path) -> Result<Vec<Record>, Failure> {
        let mut paths = Vec::from_iter(sorted_paths(&campaign_folder.join(SHARDS_FOLDER)));
        paths.retain(|it| it.extension().is_some_and(|it| it == "json"));
        paths.sort_by_cached_key(|path| path.metadata().and_then(|it| it.modified()).ok());
        let records = paths.iter().filter_map(|path| read(path).transpose());
        let mut records: Vec<Record> = records.collect::<Result<Vec<_>, _>>()?;
        if let Some(newest) = records.last().cloned() {
            // Shards of one division that disagree are an error, which the caller reports.
            records.retain(|it| {
                it.shard.of == newest.shard.of || it.combinations == newest.combinations
            });
        }
        records.sort_by_key(|record| (record.shard.of, record.shard.number));
        Ok(records)
    }

    /// Stores the record.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub(super) fn write(&self, campaign_folder: &Path) -> Result<(), Failure> {
        write(&Record::path(campaign_folder, self.shard), self)
    }
}

/// Whether this is the folder of a campaign.
pub(super) fn is_campaign_folder(folder: &Path) -> bool {
    folder.join(SHARDS_FOLDER).is_dir()
}

/// Locks a shard until the returned file is closed, so that no other process runs the same shard.
///
/// # Errors
/// If another process has the lock, or the folder cannot be made.
pub(super) fn lock(campaign_folder: &Path, shard: Shard) -> Result<File, Failure> {
    let path = Record::path(campaign_folder, shard).with_extension("lock");
    let file = std::fs::create_dir_all(campaign_folder.join(SHARDS_FOLDER))
        .and_then(|()| File::create(&path));
    let file = file.map_err(|error| unwritable(&path, &error))?;
    match file.try_lock() {
        Err(std::fs::TryLockError::WouldBlock) => Err(Failure::new(
            Status::Environment,
            format!("another process runs this campaign in {}", campaign_folder.display()),
            "wait for its end, or choose another folder with --store",
        )),
        // On a file system that does not support locks, run without one.
        Ok(()) | Err(std::fs::TryLockError::Error(_)) => Ok(file),
    }
}

/// Result of a combination.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredResult {
    tribunal_combination: u32,
    /// Whether the batch is finished: all runs are done, or a failed run ended it.
    pub(super) complete: bool,
    /// Exit code after applying `--fail-on`.
    pub(super) exit: u8,
    /// Number of simulations that passed; `runs` does not contain them.
    pub(super) passed: u64,
    operations: u64,
    faults: u64,
    took: Nanos,
    /// Coverage that the runs together did not reach.
    pub(super) missed: Vec<Check>,
    /// Reason for missing runs.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    missing: Option<String>,
    /// Whether runs are missing because of an error.
    is_failure: bool,
    /// Descriptions of the violations that the system's claim allows.
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    expected: Vec<String>,
    /// Operations during partitions.
    #[serde(default)]
    pub(super) partitions: PartitionTotals,
    notes: Vec<String>,
    /// Suggested next command.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub(super) next: Option<String>,
    /// Log lines of the runs that `passed` does not count.
    pub(super) runs: Vec<RunLine>,
}

impl StoredResult {
    const VERSION: u32 = 1;

    pub(super) fn new(ended: &EndedBatch) -> StoredResult {
        let batch = &ended.batch;
        let Passed { runs: passed, operations, faults, took } = batch.passed;
        let missed = batch.coverage.iter().filter(|row| row.passed == Some(false));
        StoredResult {
            tribunal_combination: StoredResult::VERSION,
            complete: ended.is_complete,
            exit: ended.status.code(),
            passed,
            operations,
            faults,
            took,
            missed: missed.cloned().collect(),
            missing: batch.gap.as_ref().map(|gap| gap.words.clone()),
            is_failure: batch.gap.as_ref().is_some_and(|gap| gap.is_failure),
            expected: batch.expected.clone(),
            partitions: batch.partitions,
            notes: batch.notes.clone(),
            next: ended.next.clone(),
            runs: batch.runs.iter().map(|run| run.line.clone()).collect(),
        }
    }

    /// Result of a combination; `None` if the combination has not ended yet.
    ///
    /// # Errors
    /// If the file is damaged.
    pub(super) fn read(campaign_folder: &Path, id: &str) -> Result<Option<StoredResult>, Failure> {
        read(&campaign_folder.join(id).join(RESULT_FILE))
    }

    /// Result of a combination whose process was killed, from the runs in the store's log.
    /// Simulations that passed are not in the log and not counted. `None` if the log contains no
    /// run.
    ///
    /// # Errors
    /// If the log is damaged.
    pub(super) fn of_killed(
        campaign_folder: &Path,
        id: &str,
    ) -> Result<Option<StoredResult>, Failure> {
        let store = campaign_folder.join(id);
        let (runs, _) = RunLog::of(&store).read().map_err(|error| {
            let message = format!("cannot read the runs in {}: {error}", store.display());
            Failure::new(
                Status::History,
                message,
                "remove the folder; its runs are then made again",
            )
        })?;
        if runs.is_empty() {
            return Ok(None);
        }
        let exits = runs.iter().map(|run| Status::of_code(run.exit));
        Ok(Some(StoredResult {
            tribunal_combination: StoredResult::VERSION,
            complete: false,
            exit: exits.fold(Status::Valid, Status::merge).code(),
            passed: 0,
            operations: 0,
            faults: 0,
            took: Nanos::ZERO,
            missed: Vec::new(),
            missing: Some("its process was killed before the end".into()),
            is_failure: false,
            expected: Vec::new(),
            partitions: PartitionTotals::default(),
            notes: Vec::new(),
            next: None,
            runs,
        }))
    }

    /// Stores the result.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub(super) fn write(&self, campaign_folder: &Path, id: &str) -> Result<(), Failure> {
        write(&campaign_folder.join(id).join(RESULT_FILE), self)
    }

    /// The runs as a batch whose page is in `output`. `store` is the folder of the combination.
    ///
    /// # Errors
    /// If the path between the folders cannot be determined.
    pub(super) fn batch(&self, store: &Path, output: &Path) -> Result<Batch, Failure> {
        let relative = relative_path(output, store)?;
        let run = |line: &RunLine| {
            // The result may come from another machine, so ignore paths that lead out of the store.
            let report = line.report.as_deref().map(Path::new).filter(|path| is_within(path));
            let report = report.filter(|path| store.join(path).is_file());
            let report = report.map(|path| relative.join(path).to_string_lossy().into_owned());
            BatchRun { line: line.clone(), report }
        };
        let StoredResult { passed: runs, operations, faults, took, is_failure, .. } = *self;
        Ok(Batch {
            runs: self.runs.iter().map(run).collect(),
            passed: Passed { runs, operations, faults, took },
            coverage: self.missed.clone(),
            gap: self.missing.clone().map(|words| Gap { words, is_failure }),
            expected: self.expected.clone(),
            partitions: self.partitions,
            notes: self.notes.clone(),
            ..Batch::default()
        })
    }
}

fn unwritable(path: &Path, error: &std::io::Error) -> Failure {
    let message = format!("cannot write {}: {error}", path.display());
    Failure::new(
        Status::Environment,
        message,
        "free disk space, or choose another folder with --store",
    )
}

/// Replaces a JSON file atomically. Makes its folder if necessary.
pub(super) fn write<T: Serialize>(path: &Path, value: &T) -> Result<(), Failure> {
    let json = serde_json::to_vec_pretty(value).expect("invariant: records are plain data");
    let (folder, name) = (path.parent().unwrap_or(path), path.file_name().unwrap_or_default());
    std::fs::create_dir_all(folder)
        .and_then(|()| replace(folder, &name.to_string_lossy(), &json))
        .map_err(|error| unwritable(path, &error))
}

fn read<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, Failure> {
    let damaged = |reason: String| {
        let message = format!("cannot read {}: {reason}", path.display());
        Failure::new(Status::History, message, "remove the file; its runs are then made again")
    };
    match std::fs::read(path) {
        Ok(text) => serde_json::from_slice(&text).map(Some).map_err(|it| damaged(it.to_string())),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(damaged(error.to_string())),
    }
}
