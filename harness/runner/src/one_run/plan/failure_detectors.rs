//! Checker for the failure detectors of a system's nodes.

use tribunal_checkers::{Checker, FailureDetector};
use tribunal_history::{Nanos, Object, Plan};
use tribunal_nodes::Config;
use tribunal_nodes::failure_detector::SERVER_SUSPECTED;

use crate::one_run::system::SystemUnderTest;

/// Smallest time that nodes get to suspect a crashed server, which applies if election timeouts and
/// heartbeat intervals are short.
const SUSPICION_LIMIT_MIN: Nanos = Nanos::from_secs(2);

/// Whether the system's nodes report the opinions of their failure detectors.
pub(crate) fn has_detectors(system: &dyn SystemUnderTest) -> bool {
    system.marks().contains(&SERVER_SUSPECTED)
}

/// Checker with the limits that follow from the plan's options; `None` unless the workload judges
/// failure detectors.
pub(crate) fn detector_checker(plan: &Plan) -> Option<Box<dyn Checker>> {
    let workload = tribunal_workloads::find(&plan.workload)?;
    let system = tribunal_systems::find(&plan.system)?;
    let config = system.config(plan, workload.object)?;
    workload.judges_detectors().then(|| Box::new(checker(&config)) as Box<dyn Checker>)
}

/// Checker that gives nodes four election timeouts or twenty heartbeat intervals, whichever is
/// longer, to suspect a crashed server. This also suffices for φ-accrual detectors, whose limit
/// is at most seventeen intervals or 1.7 s.
fn checker(config: &Config) -> FailureDetector {
    let notice =
        config.election_min.times(4).max(config.heartbeat.times(20)).max(SUSPICION_LIMIT_MIN);
    // In SWIM, a node pings each member within twice as many periods as there are members.
    let rounds = config.gossip.period.times(2 * config.nodes.len() as u64);
    let checker = FailureDetector::new(if config.object == Object::Members {
        notice.max(rounds)
    } else {
        notice
    });
    match config.phi {
        0 => checker,
        phi => checker.with_phi(phi, config.heartbeat),
    }
}
