//! Facts about the exit of a node, which the released types have only as text.

use tribunal_cluster::DISK_IS_FULL;
use tribunal_engine::RunSummary;
use tribunal_history::Finding;

/// Ends of the statuses of a process that the kernel ended for a mistake. A container has 128 plus
/// the number of the signal.
const FAULT_STATUSES: [&str; 8] = [
    "SIGSEGV",
    "SIGBUS",
    "SIGFPE",
    "SIGILL",
    "exit status 139",
    "exit status 135",
    "exit status 136",
    "exit status 132",
];

/// Whether a process with this status had no chance to say why it ends.
pub(crate) fn is_sudden(status: &str) -> bool {
    FAULT_STATUSES.iter().any(|it| status.ends_with(it))
}

/// Whether a process with this status has called `abort`.
pub(crate) fn is_abort(status: &str) -> bool {
    status.ends_with("SIGABRT") || status.ends_with("exit status 134")
}

/// The status without the remark that the node was not ready. Timing decides whether it has one.
pub(crate) fn without_readiness(status: &str) -> &str {
    status.strip_suffix(" before it was ready").unwrap_or(status)
}

/// Whether a node has ended because the machine's disk was full.
pub(crate) fn ended_on_full_disk(summary: &RunSummary) -> bool {
    summary.harness_error.as_ref().is_some_and(|error| error.contains(DISK_IS_FULL))
}

/// The status and the line that the finding of one exit quotes.
pub(crate) fn status_and_line(exit: &Finding) -> &str {
    exit.summary.split_once(": ").map_or(&exit.summary, |it| it.1)
}

/// Whether a status says more than how the process ended.
pub(crate) fn has_reason(status: &str) -> bool {
    status.contains(": ")
}

/// Whether the line in a result of [`status_and_line`] is a part of this message.
pub(crate) fn quotes(status_and_line: &str, message: &str) -> bool {
    let Some((_, line)) = status_and_line.split_once(": ") else { return false };
    message.contains(line.trim_start_matches("stdout: ").trim_end_matches('…'))
}
