//! Warnings about the names of anomalies in a claim.

use std::collections::BTreeSet;

use tribunal_checkers::{CHECKERS, Checker, judge_of};
use tribunal_history::anomalies::UNAVAILABLE;
use tribunal_history::anomalies::{FAILED_ASSERTION, FAILED_CHECK, FAILED_COMMAND, PROGRESS};
use tribunal_history::assertions::allowed_message;
use tribunal_history::properties::RECOVERY;
use tribunal_history::{Claim, Object, Promise};
use tribunal_reports::clean;
use tribunal_workloads::Workload;

use crate::one_run::plan::PreparedTest;
use crate::spelling;

/// Largest number of characters of a name in a warning.
const NAME_MAX: usize = 80;

/// Warns of each name in the `allows` of another project's system that no checker
/// reports, and that therefore allows nothing.
pub(crate) fn warn_of_unknown_anomalies(prepared: &PreparedTest) {
    // Nobody knows the anomalies of a user's checker in advance.
    if prepared.test().own.checker {
        return;
    }
    let PreparedTest { system, context, .. } = prepared;
    let warnings = system.programs().map(|programs| unknown_anomalies(&programs.claim()));
    warnings.iter().flatten().for_each(|it| context.say(format!("warning: {it}")));
}

fn unknown_anomalies(claim: &Claim) -> Vec<String> {
    let allowed: BTreeSet<&String> =
        claim.rungs.iter().flat_map(|level| level.allows.iter().chain(&level.by_design)).collect();
    if allowed.is_empty() {
        return Vec::new();
    }
    let known = anomalies(claim);
    let warning = |name: &String| {
        let is_alike = |known: &&str| known.contains(": ") == name.contains(": ");
        let alike: Vec<&str> = known.iter().map(String::as_str).filter(is_alike).collect();
        let advice = match spelling::nearest(name, &alike) {
            Some(nearest) => format!("did you mean '{nearest}'?"),
            None => "write the anomaly as a finding names it".to_owned(),
        };
        let name = clean(name, NAME_MAX);
        format!("the claim allows '{name}', but no checker reports this anomaly; {advice}")
    };
    // Nobody knows the messages of assertions in advance, so the result has that warning.
    let is_unknown = |name: &&String| !known.contains(*name) && allowed_message(name).is_none();
    allowed.into_iter().filter(is_unknown).map(warning).collect()
}

/// Every anomaly that a run can report, alone and after the name of its checker. One claim serves
/// many workloads, so the anomalies of all objects count.
pub(crate) fn anomalies(claim: &Claim) -> BTreeSet<String> {
    let promises = claim.rungs.iter().map(|level| level.promise);
    let promises = promises.chain([Promise::Linearizable, Promise::EndsWithin(1)]);
    let of_promise = |promise| Object::ALL.iter().filter_map(move |it| judge_of(*it, promise));
    let checkers = promises.flat_map(of_promise).chain(CHECKERS.iter().map(|it| (it.make)()));
    let names = |checker: Box<dyn Checker>| {
        let name = checker.name();
        let both = move |anomaly: &str| [anomaly.to_owned(), format!("{name}: {anomaly}")];
        checker.anomalies().into_iter().flat_map(both)
    };
    checkers
        .chain(Workload::node_checkers())
        .flat_map(names)
        .chain([FAILED_ASSERTION.into()])
        .chain([FAILED_COMMAND.into(), UNAVAILABLE.into()])
        .chain([FAILED_CHECK.into(), PROGRESS.into(), format!("{RECOVERY}: {PROGRESS}")])
        .collect()
}

#[cfg(test)]
mod tests {
    use tribunal_systems::SYSTEMS;

    use super::*;

    #[test]
    fn included_systems_allow_only_anomalies_of_checkers() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../systems");
        let folders = std::fs::read_dir(root).unwrap().map(|entry| entry.unwrap().path());
        let folders = folders.filter(|folder| folder.join("system.toml").is_file());
        let described: Vec<_> = folders.map(|it| tribunal_systems::load(&it).unwrap()).collect();
        assert!(described.len() > 5);
        for system in SYSTEMS.iter().chain(described) {
            let mut claim = system.claim();
            // The simulator reports an invariant of our nodes under the name of its rule.
            for level in claim.rungs.iter_mut().filter(|_| system.core().is_some()) {
                level.allows.retain(|name| tribunal_reports::rule(name).is_none());
            }
            assert_eq!(unknown_anomalies(&claim), [""; 0], "{}", system.name);
        }
    }
}
