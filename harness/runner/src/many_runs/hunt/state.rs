//! Files from which a hunt continues: the earlier hunts, their findings, and the search's memory.
//!
//! A save adds to the files under a lock, so hunts and shards can share a store.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use tribunal_history::{Digest, Nanos, Status};
use tribunal_reports::hunt::{FindingState, HuntFinding, Night};

use super::planned::PlannedHunt;
use super::search::Memory;
use crate::failure::Failure;
use crate::input::read_text;
use crate::many_runs::evidence::{Evidence, Topic};
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::store::batch_folder::replace;
use crate::text::quoted;

const VERSION: u32 = 1;
const STATE_FILE: &str = "state.json";
const MEMORY_FILE: &str = "memory.json";
pub(super) const FILE_BYTES_MAX: u64 = 256 << 20;
/// Largest numbers of hunts, findings, topics and merged shards in the state. The oldest go first.
const NIGHTS_MAX: usize = 400;
const FINDINGS_MAX: usize = 200;
const TOPICS_MAX: usize = 1_000;
const MERGED_MAX: usize = 4_096;
/// Longest wait for the save of another hunt.
const LOCK_TIMEOUT: Duration = Duration::from_secs(60);

/// Content of `state.json`.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct State {
    tribunal_hunt_state: u32,
    /// Name of the folder, which stands for the system and the fixed settings.
    subject: String,
    /// Number of the search's next run.
    pub(super) next_number: u64,
    pub(super) nights: Vec<Night>,
    /// Findings, each with the wall time of its last result; the newest open ones first.
    findings: Vec<(Nanos, HuntFinding)>,
    /// Ids of the shards that `merge` has joined to a complete result, the newest first.
    pub(super) merged: Vec<String>,
    /// Workloads and faults that a hunt has tried in vain, the newest result first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    topics: Vec<TopicResult>,
}

#[derive(Clone, Serialize, Deserialize)]
struct TopicResult {
    topic: Topic,
    /// Whether it still lacks a verdict. Otherwise the entry overrides older copies of the state.
    is_owed: bool,
    /// Wall time of this result.
    time: Nanos,
}

/// Wall time since 1970.
pub(super) fn now() -> Nanos {
    environment::now().duration_since(UNIX_EPOCH).unwrap_or_default().into()
}

impl State {
    /// Records the newest result of a finding.
    pub(super) fn note(&mut self, finding: &HuntFinding) {
        let mut finding = finding.clone();
        // The run's folder may be gone by the next hunt.
        finding.example = None;
        // These are about the programs of this hunt.
        (finding.repeats_exactly, finding.live) = (None, None);
        self.findings.retain(|(_, it)| test_name(it) != test_name(&finding));
        self.findings.insert(0, (now(), finding));
    }

    /// Records the topics that lack a verdict, and those that have got one since.
    pub(super) fn note_topics(&mut self, owed: &BTreeSet<Topic>, evidence: &Evidence) {
        let time = now();
        self.topics.retain(|it| !owed.contains(&it.topic));
        for known in
            self.topics.iter_mut().filter(|it| it.is_owed && evidence.has_judged(&it.topic))
        {
            (known.is_owed, known.time) = (false, time);
        }
        self.topics.extend(owed.iter().cloned().map(|topic| TopicResult {
            topic,
            is_owed: true,
            time,
        }));
    }

    pub(super) fn owed_topics(&self) -> impl Iterator<Item = &Topic> {
        self.topics.iter().filter(|it| it.is_owed).map(|it| &it.topic)
    }

    /// Findings that are not known to be gone.
    pub(super) fn open_findings(&self) -> Vec<HuntFinding> {
        let all = self.findings.iter().map(|(_, finding)| finding);
        all.filter(|it| it.state != FindingState::Gone).cloned().collect()
    }

    pub(super) fn add_night(&mut self, night: &Night) {
        match self.nights.iter_mut().find(|it| it.id == night.id) {
            Some(known) if known.runs > night.runs => {}
            Some(known) => known.clone_from(night),
            None => self.nights.push(night.clone()),
        }
    }

    /// Adds another state, which may share its past with this one.
    pub(super) fn absorb(&mut self, other: &State) {
        self.next_number = self.next_number.max(other.next_number);
        other.nights.iter().for_each(|night| self.add_night(night));
        self.nights.sort_by(|a, b| a.started.cmp(&b.started));
        self.nights.drain(..self.nights.len().saturating_sub(NIGHTS_MAX));
        for new in &other.findings {
            match self.findings.iter_mut().find(|(_, it)| test_name(it) == test_name(&new.1)) {
                // The passes of one shard must not replace a failure in another.
                Some(known) if (known.1.last_failed, known.0) > (new.1.last_failed, new.0) => {}
                Some(known) => known.clone_from(new),
                None => self.findings.push(new.clone()),
            }
        }
        let is_gone = |finding: &HuntFinding| finding.state == FindingState::Gone;
        self.findings.sort_by(|a, b| is_gone(&a.1).cmp(&is_gone(&b.1)).then(b.0.cmp(&a.0)));
        self.findings.truncate(FINDINGS_MAX);
        self.topics.extend(other.topics.iter().cloned());
        self.topics.sort_by_key(|it| std::cmp::Reverse(it.time));
        let mut seen = BTreeSet::new();
        self.topics.retain(|it| seen.insert(it.topic.clone()));
        self.topics.truncate(TOPICS_MAX);
        self.merged.extend(other.merged.iter().cloned());
        self.merged.sort_by(|a, b| b.cmp(a));
        self.merged.dedup();
        self.merged.truncate(MERGED_MAX);
    }
}

/// Name of a finding's regression test. Its path changes when the store moves.
pub(super) fn test_name(finding: &HuntFinding) -> &Path {
    Path::new(Path::new(&finding.regression).file_name().unwrap_or_default())
}

/// The first words of a text, as a part of a file's name.
pub(super) fn file_name(text: &str) -> String {
    let words = text.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty());
    words.collect::<Vec<_>>().join("-").to_lowercase().chars().take(60).collect()
}

/// Folder `hunts/NAME` of a store.
pub(super) struct StateFolder {
    pub(super) path: PathBuf,
    /// Digest of a stored memory that the search has in full.
    known_memory: Option<Digest>,
}

impl StateFolder {
    pub(super) fn of(store: &Path, planned: &PlannedHunt) -> StateFolder {
        let name = file_name(&format!("{} {}", planned.system, planned.cluster));
        let digest = Digest::of(planned.subject().join("\n").as_bytes());
        StateFolder::at(store.join("hunts").join(format!("{name}-{digest}")))
    }

    pub(super) const fn at(path: PathBuf) -> StateFolder {
        StateFolder { path, known_memory: None }
    }

    pub(super) fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Path of the regression test with this name.
    pub(super) fn regression(&self, name: &Path) -> PathBuf {
        self.path.join("regressions").join(name)
    }

    /// Lets a finding name its regression test in this folder, and returns that path.
    pub(super) fn move_here(&self, finding: &mut HuntFinding) -> PathBuf {
        let path = self.regression(test_name(finding));
        let old = std::mem::replace(&mut finding.regression, path.display().to_string());
        finding.command = finding.command.replacen(&quoted(&old), &quoted(&finding.regression), 1);
        path
    }

    /// The stored state; empty before the first hunt.
    ///
    /// # Errors
    /// If it is damaged or foreign. Going on without its findings could give a false *valid*.
    pub(super) fn state(&self) -> Result<State, Failure> {
        let path = self.path.join(STATE_FILE);
        if !path.exists() {
            return Ok(State::default());
        }
        let text = read_text(&path, FILE_BYTES_MAX).map_err(|failure| failure.message);
        let parse = |text: String| serde_json::from_slice::<State>(text.as_bytes());
        let reason = match text.and_then(|text| parse(text).map_err(|error| error.to_string())) {
            Ok(state) if state.tribunal_hunt_state != VERSION => "it is of another version".into(),
            Ok(state) if state.subject != self.name() => format!("it is of {}", state.subject),
            Ok(state) if state.next_number > u64::MAX / 2 => "it has too many runs".into(),
            Ok(state) => return Ok(state),
            Err(reason) => reason,
        };
        let message = format!("cannot continue from {}: {reason}", path.display());
        let help = "restore the file, or start a hunt with --fresh, which keeps a copy of it";
        Err(Failure::new(Status::History, message, help))
    }

    /// The stored memory, for a search that is saved here later. No verdict depends on it, so a
    /// damaged one is only set aside.
    pub(super) fn take_memory(&mut self, context: &Context) -> Memory {
        let Some((digest, memory)) = self.new_memory(context) else { return Memory::default() };
        self.known_memory = Some(digest);
        memory
    }

    /// The stored memory with its digest, unless the search has it already.
    fn new_memory(&self, context: &Context) -> Option<(Digest, Memory)> {
        let path = Some(self.path.join(MEMORY_FILE)).filter(|path| path.exists())?;
        let text = read_text(&path, FILE_BYTES_MAX).unwrap_or_default();
        let digest =
            Some(Digest::of(text.as_bytes())).filter(|it| Some(*it) != self.known_memory)?;
        let memory = serde_json::from_slice(text.as_bytes()).map_err(|error| {
            let reason = format!("the search cannot use {}: {error}", path.display());
            self.set_aside(context, MEMORY_FILE, &reason)
        });
        Some((digest, memory.ok()?))
    }

    fn set_aside(&self, context: &Context, name: &str, reason: &str) -> io::Result<()> {
        let copy = format!("{name}.{}", environment::wall_clock().replace(':', "-"));
        std::fs::rename(self.path.join(name), self.path.join(&copy))?;
        context.say(format!("warning: {reason}; the file is kept as {copy}"));
        Ok(())
    }

    /// Adds a state and a memory to the files.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub(super) fn save(
        &mut self,
        context: &Context,
        state: &State,
        memory: &Memory,
    ) -> io::Result<()> {
        let _lock = self.lock()?;
        let mut stored = self.state().or_else(|failure| {
            self.set_aside(context, STATE_FILE, &failure.message).map(|()| State::default())
        })?;
        stored.absorb(state);
        (stored.tribunal_hunt_state, stored.subject) = (VERSION, self.name());
        replace(&self.path, STATE_FILE, &serde_json::to_vec(&stored)?)?;
        let joined = self.new_memory(context).map(|(_, mut other)| {
            other.absorb(memory.clone());
            other
        });
        let text = serde_json::to_vec(joined.as_ref().unwrap_or(memory))?;
        self.known_memory = joined.is_none().then(|| Digest::of(&text));
        replace(&self.path, MEMORY_FILE, &text)
    }

    fn lock(&self) -> io::Result<File> {
        std::fs::create_dir_all(&self.path)?;
        let (file, began) = (File::create(self.path.join(".lock"))?, Instant::now());
        // A file system without locks still serves one hunt at a time.
        while matches!(file.try_lock(), Err(std::fs::TryLockError::WouldBlock)) {
            if began.elapsed() > LOCK_TIMEOUT {
                return Err(io::Error::other("another hunt holds the lock"));
            }
            std::thread::park_timeout(Duration::from_millis(20));
        }
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_in_one_shard_outlasts_a_later_pass_in_another() {
        let shard = |state, last_failed, time| {
            let mut finding = HuntFinding::default();
            (finding.state, finding.last_failed) = (state, Nanos(last_failed));
            State { findings: vec![(Nanos(time), finding)], ..State::default() }
        };
        let (failed, passed) = (shard(FindingState::Again, 5, 5), shard(FindingState::Gone, 1, 9));
        for (mut state, other) in [(failed.clone(), &passed), (passed.clone(), &failed)] {
            state.absorb(other);
            assert_eq!(state.open_findings().len(), 1);
            state.absorb(&shard(FindingState::Gone, 5, 20));
            assert!(state.open_findings().is_empty());
        }
    }
}
