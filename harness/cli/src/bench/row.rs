//! Generates and checks one history in a separate process.

use std::io::Read;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tribunal_checkers::generate::{Functions, Generator, Written};
use tribunal_checkers::{Budget, Checker, Engine, Linearizable};
use tribunal_history::{Record, Seed, Verdict};

use super::args::FunctionSet;
use crate::exit::{Exit, Failure};
use crate::output;

/// History to generate, and the way to check it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Row {
    /// Functions of the operations.
    pub functions: FunctionSet,
    /// Number of operations.
    pub operations: u32,
    /// Number of clients.
    pub clients: u32,
    /// Number of keys.
    pub keys: u32,
    /// Number of distinct values; `None` if each write has a unique value.
    pub values: Option<u32>,
    /// Number of crashed operations in every 10,000.
    pub crashed: u32,
    /// Whether one read near the end is stale.
    pub stale: bool,
    /// Seed of the history.
    pub seed: u64,
    /// Threads of the checker.
    pub threads: usize,
    /// Whether the plain search of Wing, Gong and Lowe checks the history, for comparison.
    #[serde(rename = "twin")]
    pub reference: bool,
}

impl Row {
    /// Whether the history is known to have another verdict.
    pub(super) fn rules_out(&self, verdict: Verdict) -> bool {
        match (self.stale, self.values) {
            (false, _) => verdict != Verdict::Valid,
            (true, None) => verdict != Verdict::Invalid && self.has_stale_read(),
            // Another operation may have written the stale value again.
            (true, Some(_)) => false,
        }
    }

    /// A short history may have no read that can become stale. This generates the history twice.
    fn has_stale_read(&self) -> bool {
        let outputs = |stale_read| {
            let keys = Generator { stale_read, ..generator(self) }.generate(Seed(self.seed));
            keys.into_iter().flatten().map(|operation| operation.output)
        };
        outputs(true).ne(outputs(false))
    }
}

/// Cost of checking a row.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Cost {
    /// Verdict of the checker.
    pub verdict: Verdict,
    /// Name of the algorithm that decided the verdict.
    pub how: String,
    /// Time of the check in nanoseconds, without generating the history.
    pub nanoseconds: u64,
    /// Size of the history in memory.
    pub history_bytes: u64,
    /// Peak memory of the process during the check, including the history.
    pub peak_bytes: u64,
    /// Number of states explored.
    pub states: u64,
}

/// Row with its result.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Measured {
    /// Measured row.
    #[serde(flatten)]
    pub row: Row,
    /// Cost; `None` if the time limit was reached.
    pub cost: Option<Cost>,
}

impl Measured {
    /// Whether the checker returned the correct verdict. Also true for *unknown*, and if the
    /// correct verdict is not known.
    pub(crate) fn is_as_expected(&self) -> bool {
        let judged = self.cost.as_ref().map_or(Verdict::Unknown, |cost| cost.verdict);
        judged == Verdict::Unknown || !self.row.rules_out(judged)
    }

    /// Verdict, or `no answer` if the time limit was reached.
    pub(crate) fn verdict_text(&self) -> String {
        self.cost.as_ref().map_or("no answer".to_owned(), |cost| cost.verdict.to_string())
    }
}

/// Hidden command of this name, which makes the described history in a separate process.
///
/// # Errors
/// If this executable cannot be found, or a path is not Unicode.
pub(super) fn command(name: &str, history: &impl Serialize) -> Result<Command, Failure> {
    let spec = serde_json::to_string(history)
        .map_err(|error| Failure::new(Exit::Usage, error.to_string(), "rename the folder"))?;
    let mut command = Command::new(super::this_program()?);
    command.args(["bench", name, &spec]).stdin(Stdio::null());
    Ok(command)
}

/// Measures a row in a separate process.
///
/// # Errors
/// If the process cannot be started, or ends without a result.
pub(crate) fn measure(row: &Row, limit: Duration) -> Result<Measured, Failure> {
    let broken = |what: String| Failure::new(Exit::Harness, what, "");
    let mut child = command("row", row)?
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| broken(format!("cannot start a process for a history: {error}")))?;
    let mut from = child.stdout.take().expect("invariant: its output is piped");
    let (send, receive) = mpsc::channel();
    let reader = std::thread::spawn(move || {
        let mut text = String::new();
        let read = from.read_to_string(&mut text).map(|_| text);
        let _ = send.send(read);
    });
    let answer = receive.recv_timeout(limit);
    if answer.is_err() {
        // The time limit was reached. The child is not reaped yet, so its id cannot belong to
        // another process.
        let _ = child.kill();
    }
    let status = child.wait();
    let _ = reader.join();
    let cost = match answer {
        Err(_) => None,
        Ok(text) => {
            let text = text.unwrap_or_default();
            let cost = serde_json::from_str(&text).map_err(|_| {
                let status = status.map(|status| status.to_string()).unwrap_or_default();
                broken(format!("the process that judged a history ended with {status}"))
            })?;
            Some(cost)
        }
    };
    Ok(Measured { row: row.clone(), cost })
}

/// Generates the row given as JSON. Writes it into the file, if one is given; otherwise checks it
/// and prints the cost.
///
/// # Errors
/// If `spec` is not a valid row, or the file cannot be written.
pub(crate) fn run_row(spec: &str, file: Option<&Path>) -> Result<Exit, Failure> {
    let unusable =
        |error: String| Failure::new(Exit::Usage, format!("not a valid row: {error}"), "");
    let row: Row = serde_json::from_str(spec).map_err(|error| unusable(error.to_string()))?;
    let generator = generator(&row);
    let history = generator.record(Seed(row.seed)).map_err(|error| unusable(error.to_string()))?;
    if let Some(file) = file {
        return super::files::store(&history, file).map(|()| Exit::Valid);
    }
    let history_bytes = history.bytes() as u64;
    let record = Record { history, ..Record::default() };
    let pool = rayon_core::ThreadPoolBuilder::new().num_threads(row.threads.max(1)).build();
    let pool = pool.map_err(|error| unusable(error.to_string()))?;
    reset_peak_memory();
    let began = Instant::now();
    let finding = pool.install(|| {
        let portfolio = Linearizable::new(generator.model());
        let checker = match row.reference {
            true => portfolio.judged_by(Engine::PlainWingGongLowe),
            false => portfolio,
        };
        checker.check(&record, &Budget::DEFAULT).remove(0)
    });
    let nanoseconds = began.elapsed().as_nanos() as u64;
    let how = finding.details.iter().find_map(|line| line.strip_prefix("decided by: "));
    let cost = Cost {
        verdict: finding.verdict,
        how: how.unwrap_or("").to_owned(),
        nanoseconds,
        history_bytes,
        peak_bytes: peak_memory().unwrap_or(0),
        states: finding.cost.states,
    };
    output::line(serde_json::to_string(&cost).expect("invariant: a cost is plain data"));
    Ok(Exit::Valid)
}

fn generator(row: &Row) -> Generator {
    Generator {
        operations: row.operations,
        clients: row.clients,
        keys: row.keys,
        functions: match row.functions {
            FunctionSet::Register => Functions::Register,
            FunctionSet::Cas => Functions::CasRegister,
            FunctionSet::KvAppend => Functions::AppendMap,
        },
        written: row.values.map_or(Written::Unique, Written::Of),
        crashed: row.crashed,
        stale_read: row.stale,
    }
}

/// Resets the peak memory that the kernel reports for this process. Ignores errors.
fn reset_peak_memory() {
    let _ = std::fs::write("/proc/self/clear_refs", "5");
}

/// Peak memory of this process in bytes; `None` if the kernel does not report it.
fn peak_memory() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kilobytes: u64 = line.trim().trim_end_matches(" kB").parse().ok()?;
    Some(kilobytes * 1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_planted_stale_read_rules_out_a_pass() {
        let row = Row {
            operations: 300,
            clients: 1,
            keys: 1,
            functions: FunctionSet::Register,
            values: None,
            crashed: 0,
            stale: true,
            seed: 1,
            threads: 1,
            reference: false,
        };
        assert!(row.rules_out(Verdict::Valid));
        assert!(!Row { operations: 1, ..row }.rules_out(Verdict::Valid));
    }
}
