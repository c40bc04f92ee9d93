//! Workload `word-count`: clients submit jobs that count words, and watch their progress.

use tribunal_history::{Function, NodeId, Operation, Outcome, Random, Value};

use crate::key_slots::UNUSED_KEY;
use crate::{Generator, GeneratorOptions};

const WORDS: [&str; 6] = ["ant", "bee", "cat", "dog", "eel", "fox"];
/// Number of unfinished jobs up to which clients submit more.
const UNFINISHED_MAX: usize = 3;
/// Largest numbers of parts in a job, and of words in a part.
const PARTS_MAX: u64 = 5;
const PART_WORDS_MAX: u64 = 4;

/// Keeps a few jobs running, and reads them.
#[derive(Clone, Debug)]
pub struct WordCounts {
    randoms: Vec<Random>,
    /// Keys of the jobs that may be unfinished, each with its number of tasks.
    unfinished: Vec<(i64, usize)>,
    /// Those of these keys whose submission has ended without an answer.
    unsure: Vec<i64>,
    last_key: i64,
}

impl WordCounts {
    /// A generator with these options.
    pub fn new(options: &GeneratorOptions) -> WordCounts {
        let random = |index| options.random_of(index);
        WordCounts {
            randoms: (0..options.concurrency).map(random).collect(),
            unfinished: Vec::new(),
            unsure: Vec::new(),
            last_key: 0,
        }
    }
}

impl Generator for WordCounts {
    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let random = self.randoms.get_mut(thread as usize)?;
        if self.unfinished.len() >= UNFINISHED_MAX {
            // Some reads ask for finished jobs, whose output must not change.
            let any = random.between(1, self.last_key as u64) as i64;
            let key = if random.chance(1, 8) { any } else { random.pick(&self.unfinished)?.0 };
            return Some(Operation::new(Function::Read, key, Value::Nil));
        }
        let mut parts = Vec::new();
        for _ in 0..random.between(1, PARTS_MAX) {
            let words =
                (0..random.between(1, PART_WORDS_MAX)).filter_map(|_| random.pick(&WORDS).copied());
            parts.push(Value::text(words.collect::<Vec<_>>().join(" ")));
        }
        self.last_key += 1;
        self.unfinished.push((self.last_key, parts.len() + 1));
        Some(Operation::new(Function::Add, self.last_key, Value::List(parts.into())))
    }

    fn completed(&mut self, _thread: u32, operation: &Operation, outcome: &Outcome) {
        self.unfinished.retain(|(key, tasks)| match (operation.function, outcome) {
            _ if operation.key != Value::Int(*key) => true,
            // Unanswered jobs count too, or they would pile up on a slow network.
            (Function::Add, _) => !matches!(outcome, Outcome::Fail(_)),
            (_, Outcome::Ok(Value::Nil)) => !self.unsure.contains(key),
            (_, Outcome::Ok(Value::List(parts))) => {
                !matches!(parts.first(), Some(Value::List(committed)) if committed.len() >= *tasks)
            }
            _ => true,
        });
        if let (Function::Add, Value::Int(key), Outcome::Info(_)) =
            (operation.function, &operation.key, outcome)
        {
            self.unsure.push(*key);
        }
        self.unsure.retain(|key| self.unfinished.iter().any(|job| job.0 == *key));
    }

    fn final_reads(&self) -> Vec<Operation> {
        self.unfinished
            .iter()
            .map(|job| Operation::new(Function::Poll, job.0, Value::Nil))
            .collect()
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Read, UNUSED_KEY, Value::Nil)
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{ErrorClass, Seed};

    use super::*;

    #[test]
    fn an_unanswered_job_counts_until_a_read_lacks_it() {
        let mut jobs = WordCounts::new(&GeneratorOptions::new(Seed(1), 1));
        let mut perform = |outcome: Outcome| {
            let operation = jobs.next(0, NodeId(1)).unwrap();
            jobs.completed(0, &operation, &outcome);
            operation.function
        };
        for _ in 0..UNFINISHED_MAX {
            assert_eq!(perform(Outcome::Info(ErrorClass::Timeout)), Function::Add);
        }
        assert_eq!(perform(Outcome::Ok(Value::Nil)), Function::Read);
        assert_eq!(perform(Outcome::Ok(Value::Nil)), Function::Add);
    }
}
