//! Experiments after a run that look for the cause of its violation. They never change a verdict.

mod applied_twice;
mod removals;

pub(crate) use applied_twice::note_applied_twice;
pub(crate) use removals::removals;

use tribunal_checkers::{Budget, Checker};
use tribunal_history::{Event, Finding, History, Promise, Record, Trial, Value};
use tribunal_workloads::Workload;

use crate::clusters::report_delay;
use crate::failure_detectors::detector_checker;

/// Limits of one check. They count states, so that a seed always gives the same report.
const BUDGET: Budget<'static> = Budget { states: 50_000, ..Budget::DEFAULT };

/// Checker that made a finding; `None` for findings of the simulator itself.
fn checker_of(finding: &Finding, trial: &Trial, workload: &Workload) -> Option<Box<dyn Checker>> {
    let promises: Vec<Promise> = trial.claim.rungs.iter().map(|rung| rung.promise).collect();
    let checkers = workload.checkers_with(&promises, report_delay(&trial.plan.cluster));
    let mut checkers = checkers.into_iter().chain(detector_checker(&trial.plan));
    checkers.find(|checker| checker.name() == finding.checker)
}

/// Key that all operations of a counterexample have; `None` if there is no such key.
fn key_of(finding: &Finding, history: &History) -> Option<Value> {
    let operations = &finding.witness.as_ref()?.operations;
    let mut keys =
        operations.iter().map(|it| history.events().get(it.index as usize).map(|it| it.key));
    let first = keys.next()??;
    (!first.is_nil() && keys.all(|key| key == Some(first))).then(|| history.value(first))
}

/// Operations of the key of a counterexample; `None` unless it has exactly one key.
pub(crate) fn record_of_key(finding: &Finding, history: &History) -> Option<Record> {
    with_events(&without_events(history), events_of(&key_of(finding, history)?, history))
}

/// Events of one key, in order.
fn events_of(key: &Value, history: &History) -> Vec<Event> {
    let key = history.values().find(key);
    history.events().iter().filter(|event| Some(event.key) == key).copied().collect()
}

/// History with the values of `whole`, and no events.
fn without_events(whole: &History) -> History {
    let mut history = History::new();
    *history.values_mut() = whole.values().clone();
    history
}

/// Record of these events; `None` if they form no history.
fn with_events(empty: &History, events: impl IntoIterator<Item = Event>) -> Option<Record> {
    let mut history = empty.clone();
    for event in events {
        history.push(event).ok()?;
    }
    Some(Record { history, ..Record::default() })
}

#[cfg(test)]
mod tests {
    use tribunal_history::Nanos;
    use tribunal_systems::SYSTEMS;
    use tribunal_workloads::WORKLOADS;

    use super::*;
    use crate::args::RunArgs;
    use crate::plan::settle;

    #[test]
    fn reports_can_state_the_rule_of_every_checker() {
        let mut names = std::collections::BTreeSet::new();
        for (system, workload) in
            SYSTEMS.iter().flat_map(|it| WORKLOADS.iter().map(move |other| (it, other)))
        {
            let (system, workload) = (Some(system.name.into()), Some(workload.name.into()));
            let args = RunArgs {
                system,
                workload,
                nemesis: Some("none".into()),
                seed: Some(1),
                ..RunArgs::default()
            };
            let Ok(settled) = settle(&args, "".as_ref()) else { continue };
            let promises: Vec<Promise> =
                settled.claim().rungs.iter().map(|it| it.promise).collect();
            let checkers = settled.workload.checkers_with(&promises, Nanos::ZERO);
            names.extend(checkers.iter().map(|checker| checker.name()));
        }
        assert!(names.len() > 15, "{names:?}");
        names.retain(|name| tribunal_reports::rule(name).is_none());
        assert!(names.is_empty(), "{names:?}");
    }
}
