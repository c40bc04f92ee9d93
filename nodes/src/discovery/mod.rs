//! Service discovery with health checks and load balancing, after Consul.
//!
//! Each node can run one *instance* of a service. The `catalog` in the replicated log lists the
//! instances and their health. An instance fails its check if its node renews it no more, or, with
//! active checks, if it does not answer the leader. Each node watches the catalog (`watch`) and
//! sends the requests of its clients to the listed instances (`balancer`).
//!
//! A dead instance stays listed for at most the TTL and 500 ms. With a `heartbeat-ms` above 100,
//! the bound is the TTL, three heartbeats and 200 ms. A new leader starts all timers again, so a
//! failover may double this time. Under faults other than crashes it has no bound.
//!
//! ```text
//! run="tribunal run --system discovery --cluster sim --runs 200"
//! $run --nemesis partition,kill  # passes
//! $run --nemesis kill:leader --strict-claim  # fails
//! ```

mod agent;
mod balancer;
mod bugs;
mod catalog;
#[cfg(test)]
mod tests;
mod watch;

pub(crate) use agent::Agent;
pub use agent::Message;
pub use catalog::Catalog;

use serde::{Deserialize, Serialize};
use tribunal_history::{Claim, ClaimLevel, CoverageMark, FaultFamily, Nanos, Object, Promise};

pub(crate) use crate::service::Service;
use crate::service::{LOG, expiry_promise, survived_faults};
use crate::{Config, CoreInfo, LEADER_OPTIONS, NodeCount, NodeOption, info};

/// The leader reported that an instance has failed its check.
const CHECK_FAILED: CoverageMark = CoverageMark::new("check-failed");
/// A node balanced a request by a list that it could not confirm.
const OLD_LIST_USED: CoverageMark = CoverageMark::new("old-list-used");

/// Configuration of discovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DiscoveryConfig {
    /// Time without a sign of life after which an instance fails its check.
    pub ttl: Nanos,
    /// Whether the leader asks the instances, instead of waiting for their renewals.
    pub has_active_checks: bool,
}

impl DiscoveryConfig {
    /// A short TTL, so that a run of seconds sees many instances fail.
    pub const DEFAULT: DiscoveryConfig =
        DiscoveryConfig { ttl: Nanos::from_secs(1), has_active_checks: false };
}

const OPTIONS: [NodeOption; LEADER_OPTIONS.len() + 3] = info::leader_options_and([
    LOG,
    NodeOption::new(
        "ttl-ms",
        "milliseconds without a sign of life after which an instance is no longer listed",
        (500, 60_000),
        |config, millis| config.discovery.ttl = Nanos::from_millis(millis.into()),
    ),
    NodeOption::words(
        "checks",
        "nodes renew their instances in the log, or the leader asks the instances",
        &["ttl", "active"],
        |config, word| config.discovery.has_active_checks = word == 1,
    ),
]);

/// Entry of this service in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "discovery",
    about: "a catalog of service instances with health checks, watches and load balancing",
    nodes: NodeCount { min: 2, max: 9, default: 5 },
    objects: &[Object::Catalog],
    bugs: bugs::BUGS,
    marks: &[CHECK_FAILED, OLD_LIST_USED, CoverageMark::ElectionWon, CoverageMark::Compacted],
    options: &OPTIONS,
    claim,
};

/// A dead instance is listed for about a TTL, and for another one after a failover, because the new
/// leader's timers begin again. Faults that delay renewals or timers leave no bound.
fn claim(config: &Config) -> Claim {
    use FaultFamily::{Client, Clock, Kill, Power};
    let bounded = expiry_promise(config.discovery.ttl, config.heartbeat);
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    let level = |faults, promise, allows: &[&str], by_design: &[&str]| ClaimLevel {
        allows: names(allows),
        by_design: names(by_design),
        ..ClaimLevel::new(faults, promise)
    };
    let after_crashes = ["listed after failover", "living instance removed"];
    let all = survived_faults(config);
    let with_right_clocks: Vec<_> = all.iter().copied().filter(|family| *family != Clock).collect();
    let rungs = vec![
        // A slow network can cause an election without any fault.
        level(vec![Client], bounded, &[], &after_crashes[..1]),
        level(vec![Client, Kill, Power], bounded, &[], &after_crashes),
        level(with_right_clocks, Promise::Linearizable, &["dead instance listed"], &after_crashes),
        // The balancer by response time cannot tell instances apart while its clock stands still.
        level(all, Promise::Linearizable, &["dead instance listed", "black hole"], &after_crashes),
    ];
    Claim { rungs }
}
