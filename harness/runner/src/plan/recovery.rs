//! Recovery limit of a simulation with `--swarm`.

use tribunal_history::{Nanos, Object, Plan};
use tribunal_nodes::Config;

use super::SettingSources;
use crate::clusters::SIM;
use crate::system::SystemUnderTest;

/// Raises the recovery limit of a simulation with `--swarm` to the bound of the *progress* check,
/// because the swarm may draw long timeouts. A limit given with `--recovery-limit` stays.
pub(super) fn raise_limit(
    sources: &mut SettingSources<'_>,
    plan: &mut Plan,
    system: &dyn SystemUnderTest,
) {
    let may_raise = sources.drawn.is_some() && sources.settings.recovery_limit.is_none();
    // The kind of object does not affect the timeouts.
    let Some(config) = system.config(plan, Object::Map) else { return };
    let bound = progress_bound(&config);
    if !may_raise || plan.cluster != SIM || bound <= plan.recovery_limit {
        return;
    }
    plan.recovery_limit = bound;
    let mut settings = sources.decided.iter_mut();
    if let Some(setting) = settings.find(|setting| setting.name == "recovery-limit") {
        setting.value = describe(bound);
        setting.origin = "seed".into();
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
    use crate::context::Context;
    use crate::plan::progress_bound;
    use crate::plan::{PreparedTest, prepare};
    use crate::settings::Settings;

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
