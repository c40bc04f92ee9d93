//! Experiments after a run that look for the cause of its violation. They never change a verdict.

mod applied_twice;
mod removals;

pub(crate) use applied_twice::note_applied_twice;
pub(crate) use removals::removals;

use tribunal_checkers::{Budget, Checker};
use tribunal_history::{FaultFamily, FaultProfile, Finding};

use crate::one_run::plan::PreparedTest;

/// Limits of one check. They count states, so that a seed always gives the same report.
const BUDGET: Budget<'static> = Budget { states: 50_000, ..Budget::DEFAULT };

/// Checker that made a finding; `None` for findings of the simulator itself.
fn checker_of(finding: &Finding, prepared: &PreparedTest) -> Option<Box<dyn Checker>> {
    // Under all faults at once, no level stands in for another.
    let faults = FaultProfile { families: FaultFamily::ALL.to_vec(), ..FaultProfile::default() };
    let checkers = prepared.obligations(faults).into_checkers();
    checkers.into_iter().find(|checker| checker.name() == finding.checker)
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Nanos, Promise};
    use tribunal_systems::SYSTEMS;
    use tribunal_workloads::WORKLOADS;

    use crate::one_run::context::Context;
    use crate::one_run::plan::prepare;
    use crate::one_run::settings::Settings;

    #[test]
    fn reports_can_state_the_rule_of_every_checker() {
        let mut names = std::collections::BTreeSet::new();
        for (system, workload) in
            SYSTEMS.iter().flat_map(|it| WORKLOADS.iter().map(move |other| (it, other)))
        {
            let (system, workload) = (Some(system.name.into()), Some(workload.name.into()));
            let settings = Settings {
                system,
                workload,
                nemesis: Some("none".into()),
                seed: Some(1),
                ..Settings::default()
            };
            let Ok(prepared) = prepare(&settings, &Context::new("".as_ref())) else { continue };
            let promises: Vec<Promise> =
                prepared.claim().rungs.iter().map(|it| it.promise).collect();
            let checkers = prepared.workload.checkers_with(&promises, Nanos::ZERO);
            names.extend(checkers.iter().map(|checker| checker.name()));
        }
        assert!(names.len() > 15, "{names:?}");
        names.retain(|name| tribunal_reports::rule(name).is_none());
        assert!(names.is_empty(), "{names:?}");
    }
}
