//! Parts of a store's files that lists of runs and batches need.

use std::io;
use std::sync::Arc;

use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use tribunal_engine::PassedLine;
use tribunal_history::{Nanos, Record, RunLine, RunState, Status as RunStatus, Trial};
use tribunal_reports::store_pages::{Status, Subject};
use tribunal_reports::{CombinationName, Ending, run_line};

use crate::one_run::store::report_name;
use crate::released::batch_file;

/// Parses a JSON file.
pub(super) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    serde_json::from_slice(bytes).map_err(io::Error::other)
}

/// Parses `run.json`.
///
/// # Errors
/// If the file is damaged or of another version.
pub fn parse_trial(bytes: &[u8]) -> io::Result<Trial> {
    let trial: Trial = parse(bytes)?;
    match trial.schema_version {
        Trial::SCHEMA_VERSION => Ok(trial),
        other => Err(io::Error::other(format!("its format is version {other}"))),
    }
}

/// Content of `runs.jsonl`.
#[derive(Debug, Default)]
pub(super) struct Log {
    pub(super) runs: Vec<Arc<RunLine>>,
    pub(super) passed: Vec<PassedLine>,
    /// Number of lines that are damaged or of another version.
    pub(super) invalid: usize,
}

impl Log {
    pub(super) fn parse(bytes: &[u8]) -> Log {
        let mut log = Log::default();
        for text in bytes.split_inclusive(|byte| *byte == b'\n').filter(|text| text != b"\n") {
            let passed = || {
                parse(text).ok().filter(|it: &PassedLine| it.tribunal_passed == PassedLine::VERSION)
            };
            match parse::<RunLine>(text) {
                Ok(line) if line.tribunal_run == RunLine::VERSION => log.runs.push(Arc::new(line)),
                _ => match passed() {
                    Some(line) => log.passed.push(line),
                    // A run may be writing the last line just now.
                    None => log.invalid += usize::from(text.ends_with(b"\n")),
                },
            }
        }
        log
    }
}

/// Summary of a run that has a folder but no line in the log.
#[derive(Debug)]
pub(super) struct UnloggedRun {
    pub(super) line: Arc<RunLine>,
    /// Name of the report, which may not exist.
    pub(super) report: String,
}

impl UnloggedRun {
    /// Summarises the `run.json` of the folder `id`. The history is not read, so counts are 0.
    pub(super) fn parse(id: &str, bytes: &[u8]) -> io::Result<UnloggedRun> {
        let trial = parse_trial(bytes)?;
        let ending = Ending { exit: RunStatus::of_trial(&trial).code(), ..Ending::default() };
        let mut line = run_line(&trial, &Record::default(), ending);
        let worst = line.points.first().map(|point| point.words.clone());
        line.sentence = match worst.filter(|words| !words.is_empty()) {
            Some(words) => words,
            None if trial.state == RunState::Running => String::new(),
            None => "No violation found".into(),
        };
        (line.run_id, line.figures) = (id.to_owned(), None);
        Ok(UnloggedRun { line: Arc::new(line), report: report_name(&trial) })
    }
}

/// Content of `batch.json`.
#[derive(Debug, Deserialize)]
pub(super) struct BatchFile {
    title: String,
    pub(super) asked: u64,
    exit: u8,
    pub(super) missing: Option<String>,
    #[serde(default)]
    notes: Vec<String>,
    /// `None` in files of the first release.
    passed: Option<u64>,
    pub(super) took: Option<Nanos>,
    runs: Vec<RunOfBatch>,
    /// Files of releases up to 0.1.2 lack it, or its workload and nemesis.
    tested: Option<Subject>,
}

#[derive(Debug, Deserialize)]
struct RunOfBatch {
    shrunk_from: Option<IgnoredAny>,
}

impl BatchFile {
    /// Whether the batch had not ended when it wrote the file.
    pub(super) fn is_unfinished(&self) -> bool {
        self.missing.as_deref().is_some_and(batch_file::is_unfinished)
    }

    /// Number of runs in the file, except the shrunk ones.
    pub(super) fn made(&self) -> u64 {
        let tested = self.runs.iter().filter(|run| run.shrunk_from.is_none());
        self.passed.unwrap_or(0).saturating_add(tested.count() as u64)
    }

    /// Number of passed simulations in a batch of the first release, which has no line for them in
    /// the log. It made all runs, unless a sentence such as `280 of 400 runs …` says otherwise.
    pub(super) fn unlogged_passes(&self) -> Option<u64> {
        let mut sentences = self.missing.iter().chain(&self.notes);
        let made = sentences.find_map(|words| batch_file::runs_made(words, self.asked));
        let passes = made.unwrap_or(self.asked).saturating_sub(self.runs.len() as u64);
        self.passed.is_none().then_some(passes)
    }

    /// Status by the exit code, which `--fail-on` may have lowered, and by missing runs.
    pub(super) fn status(&self) -> Status {
        let missing = if self.missing.is_some() { RunStatus::Unknown } else { RunStatus::Valid };
        RunStatus::of_code(self.exit).merge(missing).into()
    }

    /// Settings of all runs. Those that an old file lacks are from its title, or else `known`.
    pub(super) fn subject(&self, known: &Subject) -> Subject {
        let mut subject = self.tested.as_ref().unwrap_or(known).clone();
        if self.tested.as_ref().is_none_or(|it| it.workload.is_empty()) {
            let named = Subject::from_released_title(&self.title).unwrap_or_else(|| known.clone());
            (subject.workload, subject.nemesis) = (named.workload, named.nemesis);
        }
        subject
    }
}

/// Content of the `checkpoint.json` of a campaign's batch.
#[derive(Debug, Deserialize)]
pub(super) struct CheckpointFile {
    pub(super) done: u64,
}

/// Record of a campaign's shard.
#[derive(Debug, Deserialize)]
pub(super) struct ShardFile {
    pub(super) combinations: Vec<StoredCombination>,
}

/// Combination in a [`ShardFile`].
#[derive(Debug, Deserialize)]
pub(super) struct StoredCombination {
    /// Name of the combination's store.
    pub(super) id: String,
    name: String,
    /// `None` in files of releases up to 0.1.2.
    tested: Option<Subject>,
}

impl StoredCombination {
    pub(super) fn subject(&self) -> Option<Subject> {
        self.tested.clone().or_else(|| Some(CombinationName::from_released(&self.name)?.subject))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_combination_gives_its_settings() {
        let subject = |name: &str| {
            StoredCombination { id: String::new(), name: name.into(), tested: None }.subject()
        };
        let planted =
            subject("raft: kv × kill,power:all (sim), planted: a.b, c, --nodes 3").unwrap();
        let names = [&planted.system, &planted.workload, &planted.nemesis, &planted.cluster];
        assert_eq!(names, ["raft", "kv", "kill,power:all", "sim"]);
        assert_eq!(planted.bugs, ["a.b", "c"]);
        let plain = subject("single: queue × no faults (process), --nodes 1").unwrap();
        assert_eq!((plain.nemesis.as_str(), plain.bugs.len()), ("none", 0));
        assert_eq!(subject("something else"), None);
    }

    #[test]
    fn recorded_settings_take_precedence_over_names() {
        let text = r#"{"id":"a","name":"a: b × c (d)","title":"b × c, seed 1","asked":1,"exit":0,
            "runs":[],"tested":{"workload":"kv"}}"#;
        let expected = Subject { workload: "kv".into(), ..Subject::default() };
        let batch: BatchFile = parse(text.as_bytes()).unwrap();
        assert_eq!(batch.subject(&Subject::default()), expected);
        let combination: StoredCombination = parse(text.as_bytes()).unwrap();
        assert_eq!(combination.subject(), Some(expected));
    }

    #[test]
    fn only_complete_lines_of_a_log_can_be_invalid() {
        let passed =
            r#"{"tribunal_passed":1,"batch":"a","runs":2,"operations":3,"faults":4,"took":5}"#;
        let log = Log::parse(format!("damaged\n\n{passed}\n{{\"tribunal_ru").as_bytes());
        assert_eq!((log.runs.len(), log.passed.len(), log.invalid), (0, 1, 1));
    }
}
