//! Work for the schedulers Kubernetes and Slurm: the nights of a campaign, and one run inside a
//! cluster. The templates call hidden commands, so an image needs no shell.

mod archive;
pub(crate) mod carried;
mod import;
mod night;
mod nightly;
mod pod;
mod pod_client;
mod run;
mod template;

pub use night::{NightShard, run_shard};
pub use nightly::{CronJob, Nightly, cron_job, slurm_script};
pub use pod::{get, put, supervise};
pub use run::{RunJob, run_job};

use std::path::Path;
use std::time::Duration;

use tribunal_history::Status;

use crate::failure::{Failure, usage};
use crate::one_run::settings::parse_time_with_unit;

/// Failure of work on this file or folder.
fn failed(path: &Path, error: &dyn std::fmt::Display) -> Failure {
    let help = "check the path, its permissions and the free space";
    Failure::new(Status::Environment, format!("cannot use {}: {error}", path.display()), help)
}

/// Waits between two looks at a condition. Each caller has a deadline.
#[expect(clippy::disallowed_methods, reason = "files of other pods, and kubectl, give no events")]
fn sleep(interval: Duration) {
    std::thread::sleep(interval);
}

/// Seconds of `--deadline`.
fn deadline_seconds(text: &str) -> Result<u64, Failure> {
    let refuse = |reason| usage(format!("--deadline: {reason}"), "give a time such as 2h");
    match parse_time_with_unit(text).map_err(refuse)?.to_duration().as_secs() {
        0 => Err(refuse(format!("'{text}' is less than a second"))),
        seconds => Ok(seconds),
    }
}
