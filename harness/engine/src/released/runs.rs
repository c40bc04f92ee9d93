//! Released ways to perform a run. Each gives defaults to the one implementation.

use tokio::runtime::Handle;
use tribunal_cluster::ClusterError;
use tribunal_history::TestFile;

use crate::live::drive_with;
use crate::{
    DryRun, Fitting, LiveOptions, MemoryLimits, RunOptions, RunOutput, drive_fitted, dry_run_with,
};

/// Executes a run to its end.
///
/// # Errors
/// If the cluster cannot be set up; [`ClusterError::Interrupted`] after an interrupt during the
/// set-up. Later errors are in [`RunOutput::harness_errors`].
pub async fn drive(options: LiveOptions) -> Result<RunOutput, ClusterError> {
    drive_with(options, Fitting::default(), MemoryLimits::default()).await.map(|(output, _)| output)
}

/// As [`drive`], but blocks: driver and clients run on this thread, and the tasks of
/// the cluster on `background`, which must have threads of its own.
///
/// # Errors
/// As `drive`, and if this thread gets no runtime.
pub fn drive_on_this_thread(
    options: LiveOptions,
    background: &Handle,
) -> Result<RunOutput, ClusterError> {
    drive_fitted(options, Fitting::default(), MemoryLimits::default(), background)
        .map(|(output, _)| output)
}

/// Executes a plan on a perfect system until the run finishes or its history has `events` events.
///
/// Deterministic: equal options give equal records. O(n log m) for n events and at most m pending
/// ones.
pub fn dry_run(options: RunOptions, events: usize) -> DryRun {
    dry_run_with(options, &TestFile::default(), events)
}
