//! The tables of properties and anomalies describe the checkers that exist.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_checkers::{CHECKERS, Checker, FailureDetector, NoCrash, judge_of};
use tribunal_history::anomalies::{self, ANOMALIES};
use tribunal_history::properties::{self, Lasting, PROPERTIES, Property};
use tribunal_history::{Nanos, Object, Promise};

/// Properties whose findings come from the harness, or from a part of another checker.
const WITHOUT_CHECKER: [&str; 7] = [
    properties::BALANCE,
    properties::COMMANDS,
    properties::HEALTH,
    properties::INVARIANTS,
    properties::OWN_CHECKER,
    properties::RECOVERY,
    properties::RIGHTS,
];

/// Anomalies that only the harness reports.
const OF_THE_HARNESS: [&str; 5] = [
    anomalies::FAILED_ASSERTION,
    anomalies::FAILED_CHECK,
    anomalies::FAILED_COMMAND,
    anomalies::PROGRESS,
    anomalies::UNAVAILABLE,
];

/// Anomalies of every checker that a promise or `--model` selects, or that watches the nodes.
fn reported() -> BTreeMap<&'static str, BTreeSet<&'static str>> {
    let mut checkers: Vec<Box<dyn Checker>> =
        vec![Box::new(NoCrash), Box::new(FailureDetector::new(Nanos::from_secs(1)))];
    checkers.extend(CHECKERS.iter().map(|named| (named.make)()));
    let with_limits = [Promise::EndsWithin(1), Promise::ListedWithin(1)];
    for promise in Promise::NAMED.into_iter().chain(with_limits) {
        checkers.extend(Object::ALL.iter().filter_map(|object| judge_of(*object, promise)));
    }
    let mut reported: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for checker in checkers {
        reported.entry(checker.name()).or_default().extend(checker.anomalies());
    }
    reported
}

#[test]
fn each_checker_has_exactly_one_row() {
    let mut rows: Vec<_> = PROPERTIES.iter().map(|row| row.name).collect();
    let mut names: Vec<_> = reported().into_keys().chain(WITHOUT_CHECKER).collect();
    rows.sort_unstable();
    names.sort_unstable();
    assert_eq!(rows, names);
}

#[test]
fn a_row_names_only_anomalies_of_its_checker() {
    for (name, reported) in reported() {
        let row = Property::of(name);
        let passing = match row.lasting {
            Lasting::Nothing => &[],
            Lasting::AllBut(passing) | Lasting::WithUniqueValuesAllBut(passing) => passing,
        };
        for anomaly in passing.iter().chain(row.never_hidden) {
            assert!(reported.contains(anomaly), "{name} never reports {anomaly}");
        }
    }
}

#[test]
fn each_row_of_an_anomaly_is_used() {
    let mut unused: BTreeSet<_> = reported().into_values().flatten().collect();
    unused.extend(OF_THE_HARNESS);
    for row in ANOMALIES {
        assert!(unused.remove(row.name), "{} has two rows, or nothing reports it", row.name);
    }
}

#[test]
fn no_violation_of_a_users_checker_is_certain_or_harmless() {
    let row = Property::of("seats");
    assert!(!row.lasts("seat sold twice", true));
    assert!(!row.outlasts_cut("seat sold twice"));
    assert!(row.concerns_data);
    assert_eq!(row.search, None);
}
