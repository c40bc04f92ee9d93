//! A lock service with sessions, after Burrows, *The Chubby lock service* (2006), §2.4 to §2.9.
//!
//! A session has a lease that every call renews. When it ends, the session's locks stay closed for
//! the *lock delay*. Locks are shared or exclusive, and each hold has a fencing token. Each lock
//! protects a file in a store that knows only the tokens that it has seen.
//!
//! Unlike in Chubby, a renewal is a log entry. That costs a write, and makes the service
//! independent of the log's protocol ([`crate::service`]).
//!
//! A lock has one holder at a time while clocks are right. If the store checks the token of every
//! access, no update is lost under any clock. The workload's clients sometimes sleep past their
//! lease, so without tokens they lose updates even without a fault.
//!
//! ```text
//! run="tribunal run --system lock-service --cluster sim --runs 200"
//! $run --nemesis partition,kill,pause  # passes
//! $run --nemesis none --option tokens=none --strict-claim  # fails
//! ```

mod agent;
mod bugs;
mod call;
mod files;
mod table;
#[cfg(test)]
mod tests;

pub(crate) use agent::Agent;
pub use call::{LockCall, LockReply};
pub use table::LockTable;

use serde::{Deserialize, Serialize};
use tribunal_history::{Claim, ClaimLevel, CoverageMark, FaultFamily, Nanos, Object, Promise};

pub(crate) use crate::service::Service;
use crate::service::{LOG, survived_faults};
use crate::{Config, CoreInfo, LEADER_OPTIONS, NodeCount, NodeOption, info};

/// The leader asked to end a lease or a lock delay.
const LEASE_ENDED: CoverageMark = CoverageMark::new("lease-ended");

/// Accesses whose fencing tokens the store checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum CheckedTokens {
    /// Reads and writes.
    All,
    /// Only writes: an old holder can still write between the new one's read and write.
    Writes,
    /// None.
    None,
}

/// Configuration of the lock service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LockConfig {
    /// Time for which a session lasts after a call.
    pub lease: Nanos,
    /// Time for which nobody gets a lock whose holder's session has ended.
    pub delay: Nanos,
    /// Accesses whose tokens the store checks.
    pub tokens: CheckedTokens,
}

impl LockConfig {
    /// Short times, so that a run of seconds sees many leases end.
    pub const DEFAULT: LockConfig = LockConfig {
        lease: Nanos::from_secs(1),
        delay: Nanos::from_millis(100),
        tokens: CheckedTokens::All,
    };
}

const OPTIONS: [NodeOption; LEADER_OPTIONS.len() + 4] = info::leader_options_and([
    LOG,
    NodeOption::new(
        "lease-ms",
        "milliseconds for which a session lasts after a call",
        (100, 60_000),
        |config, millis| config.locks.lease = Nanos::from_millis(millis.into()),
    ),
    NodeOption::new(
        "lock-delay-ms",
        "milliseconds for which nobody gets a lock whose holder's session has ended",
        (0, 60_000),
        |config, millis| config.locks.delay = Nanos::from_millis(millis.into()),
    ),
    NodeOption::words(
        "tokens",
        "accesses whose fencing tokens the store checks",
        &["all", "writes", "none"],
        |config, word| {
            let all = [CheckedTokens::All, CheckedTokens::Writes, CheckedTokens::None];
            config.locks.tokens = all[word as usize];
        },
    ),
]);

/// Entry of this service in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "lock-service",
    about: "locks with sessions, leases and fencing tokens, as in Chubby, on a replicated log",
    nodes: NodeCount { min: 2, max: 9, default: 5 },
    objects: &[Object::LeasedLock],
    bugs: bugs::BUGS,
    marks: &[LEASE_ENDED, CoverageMark::ElectionWon, CoverageMark::Compacted],
    options: &OPTIONS,
    claim,
};

/// Leases need clocks, tokens do not. Only a store that checks every token stops a holder that
/// sleeps past its lease.
fn claim(config: &Config) -> Claim {
    let all = survived_faults(config);
    let with_right_clocks: Vec<_> =
        all.iter().copied().filter(|it| *it != FaultFamily::Clock).collect();
    let mut rungs = vec![
        ClaimLevel::new(with_right_clocks, Promise::Exclusive),
        ClaimLevel { allows: vec!["two holders".into()], ..ClaimLevel::new(all, Promise::Fenced) },
    ];
    if config.locks.tokens != CheckedTokens::All {
        rungs.iter_mut().for_each(|level| level.by_design = vec!["lost update".into()]);
    }
    Claim { rungs }
}
