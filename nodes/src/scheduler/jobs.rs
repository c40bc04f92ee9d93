//! State machine of the scheduler: jobs, their tasks, and the attempts that workers run.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, NodeId, Operation, Value};

use super::LEASE;
use super::bugs::{COMMITS_TWICE, EARLY_OUTPUT, ENDLESS_LEASE};
use crate::machine::Answer;
use crate::service::Lease;
use crate::{Config, Refusal};

/// Maximum numbers of jobs that are kept, of unfinished ones, and of the parts of one job's input.
const JOBS_MAX: usize = 100_000;
const UNFINISHED_MAX: usize = 100;
const PARTS_MAX: usize = 100;
/// Number of renewals after which an attempt counts as slow, and may get a backup.
const SLOW_RENEWALS: u32 = 2;

/// Number of occurrences of each word.
pub(super) type Counts = BTreeMap<String, u64>;
/// Node of a worker, and a number that differs for each process.
pub(super) type WorkerId = (NodeId, u64);
/// Key of a job, and number of one of its tasks. The reduce task follows the map tasks.
pub(super) type TaskId = (Value, usize);

/// Command of a worker or of the leader. Attempts are named by the log position of their start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Report {
    /// Asks for a task, unless the worker has one.
    Take(WorkerId),
    /// Renews the lease of an attempt, and stores its output so far.
    Progress(u64, Counts),
    Commit(u64, Counts),
    /// The time of this version of an attempt's lease is over.
    Expire(u64, u64),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Job {
    parts: Vec<String>,
    committed: BTreeSet<usize>,
    /// Outputs of the committed map tasks; after the reduce task, only its output.
    outputs: Vec<Counts>,
}

/// Execution of a task by a worker.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Attempt {
    pub(super) task: TaskId,
    pub(super) worker: WorkerId,
    pub(super) is_backup: bool,
    /// Position of the last renewal.
    version: u64,
    renewals: u32,
    /// Private output, which nobody may see.
    output: Counts,
}

/// All jobs.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Jobs {
    jobs: BTreeMap<Value, Job>,
    /// Keys of the unfinished jobs, the oldest first.
    unfinished: Vec<Value>,
    pub(super) attempts: BTreeMap<u64, Attempt>,
    commits_twice: bool,
    endless_lease: bool,
    early_output: bool,
}

fn sum<'a>(outputs: impl IntoIterator<Item = &'a Counts>) -> Counts {
    let mut all = Counts::new();
    for (word, count) in outputs.into_iter().flatten() {
        *all.entry(word.clone()).or_default() += count;
    }
    all
}

impl Job {
    /// Tasks that can run: the uncommitted map tasks, and then the reduce task.
    fn open_tasks(&self) -> impl Iterator<Item = usize> {
        let maps = self.parts.len();
        let count = if self.committed.len() < maps { maps } else { maps + 1 };
        (0..count).filter(|task| !self.committed.contains(task))
    }
}

impl Jobs {
    pub(crate) fn new(config: &Config) -> Jobs {
        Jobs {
            jobs: BTreeMap::new(),
            unfinished: Vec::new(),
            attempts: BTreeMap::new(),
            commits_twice: config.bugs.has(COMMITS_TWICE.name),
            endless_lease: config.bugs.has(ENDLESS_LEASE.name),
            early_output: config.bugs.has(EARLY_OUTPUT.name),
        }
    }

    /// Submits a job with a new key (`add`). Its input is a list of texts.
    pub(crate) fn apply(&mut self, operation: &Operation) -> Answer {
        let (Function::Add, Value::List(parts)) = (operation.function, &operation.value) else {
            return self.read(operation);
        };
        if self.jobs.len() >= JOBS_MAX || self.unfinished.len() >= UNFINISHED_MAX {
            return Err(Refusal::Overloaded);
        }
        let text =
            |part: &Value| if let Value::Text(it) = part { Some(it.to_string()) } else { None };
        let parts: Option<Vec<String>> = parts.iter().map(text).collect();
        let is_new = !self.jobs.contains_key(&operation.key);
        let parts = parts.filter(|it| is_new && it.len() <= PARTS_MAX).ok_or(Refusal::Rejected)?;
        let job = Job { parts, committed: BTreeSet::new(), outputs: Vec::new() };
        self.jobs.insert(operation.key.clone(), job);
        self.unfinished.push(operation.key.clone());
        Ok(None)
    }

    /// Answers `read` of a job with `[committed-tasks counts attempts]`, or nil if there is no such
    /// job. Each attempt is `[task node]`. `poll` is the same, but refused until the job is done.
    pub(crate) fn read(&self, operation: &Operation) -> Answer {
        let key = &operation.key;
        let waits = operation.function == Function::Poll && self.unfinished.contains(key);
        if waits || !matches!(operation.function, Function::Read | Function::Poll) {
            return Err(Refusal::Rejected);
        }
        let Some(job) = self.jobs.get(key) else { return Ok(Some(Value::Nil)) };
        let attempts = self.attempts.values().filter(|attempt| attempt.task.0 == *key);
        let early = attempts.clone().filter(|_| self.early_output).map(|it| &it.output);
        let count = |(word, count)| Value::pair(Value::text(word), Value::Int(count as i64));
        let attempt = |it: &Attempt| {
            Value::pair(Value::Int(it.task.1 as i64), Value::Int(it.worker.0.0.into()))
        };
        let parts = [
            Value::List(job.committed.iter().map(|task| Value::Int(*task as i64)).collect()),
            Value::List(sum(job.outputs.iter().chain(early)).into_iter().map(count).collect()),
            Value::List(attempts.map(attempt).collect()),
        ];
        Ok(Some(Value::List(parts.into())))
    }

    /// Task for an idle worker, and whether it is a backup: one that nobody runs, or else one whose
    /// only attempt is slow.
    pub(super) fn next_task(&self) -> Option<(TaskId, bool)> {
        let of_job = |key: &Value| {
            self.jobs[key].open_tasks().map(|it| (key.clone(), it)).collect::<Vec<_>>()
        };
        let offer = |task: TaskId| {
            let mut attempts = self.attempts.values().filter(|attempt| attempt.task == task);
            match (attempts.next(), attempts.next()) {
                (None, _) => Some((task.clone(), false)),
                (Some(only), None) if only.renewals >= SLOW_RENEWALS => Some((task.clone(), true)),
                _ => None,
            }
        };
        self.unfinished
            .iter()
            .flat_map(of_job)
            .filter_map(offer)
            .min_by_key(|(_, is_backup)| *is_backup)
    }

    /// Executes a task: counts the words of a part, or adds up the outputs of the map tasks.
    pub(super) fn execute(&self, (key, task): &TaskId) -> Counts {
        let Some(job) = self.jobs.get(key) else { return Counts::new() };
        let Some(part) = job.parts.get(*task) else { return sum(&job.outputs) };
        let mut counts = Counts::new();
        part.split_whitespace().for_each(|word| *counts.entry(word.to_owned()).or_default() += 1);
        counts
    }

    pub(super) fn leases(&self) -> Vec<Lease> {
        let lease = |(&id, it): (&u64, &Attempt)| Lease { id, version: it.version, lasts: LEASE };
        self.attempts.iter().filter(|_| !self.endless_lease).map(lease).collect()
    }

    pub(crate) fn report(&mut self, position: u64, report: Report) {
        match report {
            Report::Take(worker) => {
                let is_idle = self.attempts.values().all(|attempt| attempt.worker != worker);
                if let Some((task, is_backup)) = self.next_task().filter(|_| is_idle) {
                    let (version, renewals, output) = (position, 0, Counts::new());
                    self.attempts.insert(
                        position,
                        Attempt { task, worker, is_backup, version, renewals, output },
                    );
                }
            }
            Report::Progress(id, output) => {
                if let Some(attempt) = self.attempts.get_mut(&id) {
                    (attempt.version, attempt.output) = (position, output);
                    attempt.renewals = attempt.renewals.saturating_add(1);
                }
            }
            Report::Commit(id, output) => self.commit(id, output),
            Report::Expire(id, version) => {
                self.attempts.retain(|it, attempt| (*it, attempt.version) != (id, version));
            }
        }
    }

    /// Commits an attempt. That ends all attempts of its task, so a second commit finds none.
    fn commit(&mut self, id: u64, output: Counts) {
        let Some(Attempt { task, .. }) = self.attempts.remove(&id) else { return };
        let Some(job) = self.jobs.get_mut(&task.0) else { return };
        let is_first = job.committed.insert(task.1);
        self.attempts.retain(|_, attempt| attempt.task != task || self.commits_twice);
        if task.1 == job.parts.len() && is_first {
            job.outputs.clear();
            self.unfinished.retain(|key| *key != task.0);
        }
        job.outputs.push(output);
    }
}
