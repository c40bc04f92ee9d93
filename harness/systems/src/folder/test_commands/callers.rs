//! Clients whose operations are runs of test commands.
//!
//! The function of an operation names the command, and its value is the command's seed. A command
//! that reports a violation has got an answer, so its operation ends `ok`, as a wrong read does.
//! One that is unavailable or killed ends `info`, because it may have done a part of its work.

use std::net::SocketAddr;
use std::sync::OnceLock;

use tribunal_cluster::BoxFuture;
use tribunal_cluster::commands::{TestResult, TestRunner};
use tribunal_history::{ErrorClass, NodeId, Operation, Outcome, ProcessId, Value};

use crate::Remark;
use crate::foreign::{Caller, Callers};

/// Number of characters of a line of output that the history keeps.
const LINE_CHARS_MAX: usize = 200;

/// Result of a command of the load that reported a violation.
#[derive(Clone, Debug)]
pub struct ReportedViolation {
    /// Exit status.
    pub status: i64,
    /// Last lines of the output, without secrets.
    pub lines: Vec<String>,
}

impl ReportedViolation {
    /// Violation in the result of an operation; `None` if the command passed.
    pub fn of(result: &Value) -> Option<ReportedViolation> {
        let Value::Int(status) = *result.field("exit")? else { return None };
        let lines = result.field("output").and_then(Value::as_array).unwrap_or_default();
        let lines = lines.iter().filter_map(Value::as_text).map(String::from).collect();
        (status != 0).then_some(ReportedViolation { status, lines })
    }
}

/// Maker of these clients.
#[derive(Debug, Default)]
pub(in crate::folder) struct CommandCallers(OnceLock<TestRunner>);

impl Callers for CommandCallers {
    fn run_commands_with(&self, runner: TestRunner) {
        self.0.get_or_init(|| runner);
    }

    fn prepare(&self, _: crate::ClientSetUp) -> BoxFuture<'static, Result<(), String>> {
        let ready = self.0.get().map(|_| ()).ok_or_else(|| "this cluster runs no commands".into());
        Box::pin(std::future::ready(ready))
    }

    fn caller(&self, _: ProcessId, node: NodeId, _: SocketAddr) -> Box<dyn Caller> {
        let runner = self.0.get().expect("invariant: `prepare` has required it").clone();
        Box::new(CommandCaller { runner, node, remark: Remark::default() })
    }
}

struct CommandCaller {
    runner: TestRunner,
    node: NodeId,
    remark: Remark,
}

impl Caller for CommandCaller {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let seed = if let Value::Int(seed) = operation.value { seed.unsigned_abs() } else { 0 };
            let ended = self.runner.run(operation.function.as_str(), self.node, seed).await;
            let Some((result, end)) = ended else { return Outcome::Info(ErrorClass::RunEnded) };
            let exit = ("exit", Value::Int(end.code.unwrap_or_default().into()));
            let cut = |line: &str| line.chars().take(LINE_CHARS_MAX).collect::<String>();
            let mut lines = end.last_lines.lines().map(cut);
            let class = match result {
                TestResult::Passed => return Outcome::Ok(Value::object(&[exit])),
                TestResult::Violated => {
                    let output = Value::array(lines.map(Value::text).collect());
                    return Outcome::Ok(Value::object(&[exit, ("output", output)]));
                }
                TestResult::TimedOut => ErrorClass::Timeout,
                TestResult::Unavailable | TestResult::Broken => ErrorClass::Rejected,
            };
            let last = lines.next_back().map(|line| format!(": {line}")).unwrap_or_default();
            self.remark.error_text = Some(format!("{}{last}", end.words));
            // Never `fail`, because the command may have done a part of its work.
            Outcome::Info(class)
        })
    }

    fn take_remark(&mut self) -> Remark {
        std::mem::take(&mut self.remark)
    }
}
