//! Transactions on registers as Plume's format has them: without times and unknown outcomes.

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use tribunal_history::{Completion, History, ValueId};

/// Read or write. The value 0 is the initial one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Step {
    pub is_write: bool,
    pub key: u32,
    pub value: u32,
}

/// Transaction with a known outcome.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Transaction {
    pub session: u32,
    pub is_committed: bool,
    pub steps: Vec<Step>,
}

/// Transactions of a history of `rw-register`; `None` if it has other steps. One of unknown outcome
/// is committed if a read saw it. Only those that ended `ok` have their reads.
pub(super) fn of_history(history: &History) -> Option<Vec<Transaction>> {
    let (values, calls, mut keys) = (history.values(), history.calls(), HashMap::new());
    let mut step = |step: &ValueId| {
        let &[name, key, value, ..] = values.list(*step)? else { return None };
        let is_write = values.text(name).filter(|name| ["r", "w"].contains(name))? == "w";
        let value = if value.is_nil() { 0 } else { value.to_small().filter(|it| *it > 0)? };
        // Other checkers refuse negative keys, such as that of probes.
        let next = keys.len() as u32;
        Some(Step { is_write, key: *keys.entry(key).or_insert(next), value })
    };
    let mut all = Vec::new();
    for call in &calls {
        let steps = values.list(call.result().unwrap_or(call.argument))?;
        // A result may end with the time of its commit.
        let steps = steps.get(..values.list(call.argument)?.len())?;
        let mut steps: Vec<Step> = steps.iter().map(&mut step).collect::<Option<_>>()?;
        let is_committed = call.result().is_some();
        steps.retain(|step| is_committed || step.is_write);
        all.push(Transaction { session: call.process.0, is_committed, steps });
    }
    let reads = all.iter().flat_map(|it| &it.steps).filter(|step| !step.is_write);
    let seen: HashSet<Step> = reads.map(|read| Step { is_write: true, ..*read }).collect();
    for (it, _) in all.iter_mut().zip(calls).filter(|it| it.1.completion == Completion::Info) {
        it.is_committed = it.steps.iter().any(|write| seen.contains(write));
    }
    Some(all)
}

pub(super) fn write(all: &[Transaction], path: &Path) -> io::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    for (number, Transaction { session, is_committed, steps }) in (0_i64..).zip(all) {
        let number = if *is_committed { number } else { -1 };
        for Step { is_write, key, value } in steps {
            let name = if *is_write { 'w' } else { 'r' };
            writeln!(file, "{name}({key},{value},{session},{number})")?;
        }
    }
    file.flush()
}

#[cfg(test)]
mod tests {
    use tribunal_history::reading::{ReadOptions, read};

    use super::*;

    #[test]
    fn an_unknown_outcome_is_a_commit_if_a_read_saw_it() {
        let log = "0 :invoke :txn [[:r -1 nil] [:w 7 1]]\n\
                   1 :invoke :txn [[:w 7 2]]\n\
                   2 :invoke :txn [[:w 8 1]]\n\
                   2 :fail :txn [[:w 8 1]]\n\
                   3 :invoke :txn [[:r 7 nil] [:r 8 nil] [:r -1 nil]]\n\
                   3 :ok :txn [[:r 7 1] [:r 8 1] [:r -1 nil] [:commit 9]]\n";
        let history = read(log.as_bytes(), &ReadOptions::default()).unwrap().history;
        let file = tempfile::NamedTempFile::new().unwrap();
        write(&of_history(&history).unwrap(), file.path()).unwrap();
        let lines = "w(1,1,0,0)\nw(1,2,1,-1)\nw(2,1,2,-1)\nr(1,1,3,3)\nr(2,1,3,3)\nr(0,0,3,3)\n";
        assert_eq!(std::fs::read_to_string(file).unwrap(), lines);
    }
}
