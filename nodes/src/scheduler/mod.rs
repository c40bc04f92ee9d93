//! A scheduler for MapReduce jobs on a replicated log, after Dean and Ghemawat (2004), §3.3, §3.6.
//!
//! A job counts words. It has one map task for each part of its input, and a reduce task. Every
//! node is a `worker`: it takes a task under a lease, renews the lease, and commits the output. If
//! a lease ends, the task is run again; if a task is slow, an idle worker runs a *backup* of it. The
//! state machine (`jobs`) accepts the first commit of each task.
//!
//! Under crashes, a dead worker loses its task within the lease and 500 ms, counted from its death
//! or the last election. With a `heartbeat-ms` above 100, the bound is the lease, three heartbeats
//! and 200 ms.
//!
//! ```text
//! run="tribunal run --system scheduler --cluster sim --runs 200"
//! $run --nemesis partition,kill,pause  # passes
//! $run --bug task.commits_twice  # fails
//! ```

mod bugs;
mod jobs;
#[cfg(test)]
mod tests;
mod worker;

pub use jobs::Jobs;
pub(crate) use worker::Worker;

use tribunal_history::{Claim, ClaimLevel, CoverageMark, FaultFamily, Nanos, Object, Promise};

pub(crate) use crate::service::Service;
use crate::service::{LOG, expiry_promise, survived_faults};
use crate::{Config, CoreInfo, LEADER_OPTIONS, NodeCount, NodeOption, info};

/// The leader asked to end the lease of a silent worker.
const WORKER_SILENT: CoverageMark = CoverageMark::new("worker-fell-silent");
/// A worker began a task that another one still runs.
const BACKUP_BEGUN: CoverageMark = CoverageMark::new("backup-task-begun");

/// Time for which a worker keeps a task without a renewal.
const LEASE: Nanos = Nanos::from_millis(600);

const OPTIONS: [NodeOption; LEADER_OPTIONS.len() + 1] = info::leader_options_and([LOG]);

/// Entry of this service in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "scheduler",
    about: "MapReduce jobs whose tasks run on workers under leases, on a replicated log",
    nodes: NodeCount { min: 2, max: 9, default: 5 },
    objects: &[Object::Jobs],
    bugs: bugs::BUGS,
    marks: &[WORKER_SILENT, BACKUP_BEGUN, CoverageMark::ElectionWon, CoverageMark::Compacted],
    options: &OPTIONS,
    claim,
};

/// Every word is counted once under all faults that the log survives. A dead worker loses its task
/// in time unless faults delay renewals or timers.
fn claim(config: &Config) -> Claim {
    let crashes = vec![FaultFamily::Client, FaultFamily::Kill, FaultFamily::Power];
    let mut claim = Claim::one(crashes, expiry_promise(LEASE, config.heartbeat));
    claim.rungs.push(ClaimLevel {
        allows: vec!["task held by the dead".into()],
        ..ClaimLevel::new(survived_faults(config), Promise::ExactlyOnce)
    });
    claim
}
