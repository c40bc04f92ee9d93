//! Recovery limit that suits the timers of our own nodes.

use tribunal_history::{Nanos, Object, Plan};
use tribunal_nodes::Config;

use super::SettingSources;
use crate::one_run::clusters::SIM;
use crate::one_run::system::SystemUnderTest;

/// Number of periods within which gossip reaches every node.
const GOSSIP_PERIODS: u64 = 20;

/// Raises the recovery limit where the timers of our nodes need more time: a simulation with
/// `--swarm` may draw long timeouts, and gossip may have a long period. A limit given with
/// `--recovery-limit` stays.
pub(super) fn raise_limit(
    sources: &mut SettingSources<'_>,
    plan: &mut Plan,
    system: &dyn SystemUnderTest,
) {
    // The kind of object does not affect the timeouts.
    let Some(config) = system.config(plan, Object::Map) else { return };
    if sources.settings.recovery_limit.is_some() {
        return;
    }
    if sources.drawn.is_some() && plan.cluster == SIM {
        raise_to(progress_bound(&config), "seed", sources, plan);
    }
    // A stored plan has the limit that its run had.
    if sources.stored().is_none() {
        raise_to(config.gossip.period.times(GOSSIP_PERIODS), "default", sources, plan);
    }
}

fn raise_to(bound: Nanos, origin: &str, sources: &mut SettingSources<'_>, plan: &mut Plan) {
    if bound <= plan.recovery_limit {
        return;
    }
    plan.recovery_limit = bound;
    let mut settings = sources.decided.iter_mut();
    if let Some(setting) = settings.find(|setting| setting.name == "recovery-limit") {
        setting.value = describe(bound);
        setting.origin = origin.into();
    }
}

fn describe(time: Nanos) -> String {
    humantime::format_duration(time.to_duration()).to_string()
}

/// Time within which a cluster without faults must serve requests: twenty election timeouts, and
/// five seconds for transferring missing data.
pub(crate) fn progress_bound(config: &Config) -> Nanos {
    config.election_max.times(20) + Nanos::from_secs(5)
}

#[cfg(test)]
mod tests {
    use crate::one_run::context::Context;
    use crate::one_run::plan::progress_bound;
    use crate::one_run::plan::{PreparedTest, prepare};
    use crate::one_run::settings::Settings;

    fn swarm(seed: u64, limit: Option<&str>) -> PreparedTest {
        let settings = Settings {
            cluster: Some("sim".into()),
            swarm: true,
            seed: Some(seed),
            recovery_limit: limit.map(str::to_owned),
            ..Settings::default()
        };
        prepare(&settings, &Context::new("store".as_ref())).unwrap()
    }

    #[test]
    fn swarm_runs_wait_long_enough_to_judge_progress() {
        let mut raised = 0;
        for seed in 1..=100 {
            let prepared = swarm(seed, None);
            let (limit, bound) =
                (prepared.plan.recovery_limit, progress_bound(&prepared.config().unwrap()));
            assert!(limit >= bound, "seed {seed}: {limit} of {bound}");
            let mut settings = prepared.settings.iter();
            let setting = settings.find(|setting| setting.name == "recovery-limit").unwrap();
            if setting.origin == "seed" {
                raised += 1;
                assert_eq!((setting.value.as_str(), limit), ("37s", bound));
                assert_eq!(swarm(seed, Some("30s")).plan.recovery_limit.as_secs_f64(), 30.0);
            }
        }
        assert!((3..30).contains(&raised), "{raised}");
    }
}
