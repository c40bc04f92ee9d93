//! Which faults a report names for a violation.

use tribunal_history::known::mark_known;
use tribunal_history::{FaultId, FaultRecord, Nanos, Record, Removal, Removed, Trial};
use tribunal_reports::{Style, first_violation, terminal};

use crate::synthetic;

/// The line about faults.
fn fault_line((trial, record): &(Trial, Record)) -> String {
    let text = terminal(trial, record, Style::PLAIN);
    text.lines().find(|line| line.starts_with("  fault ")).expect("a line").to_owned()
}

/// A stale read during partition #2, and a copy of that fault as #99, which `change` may alter.
fn with_second_fault(change: impl FnOnce(&mut FaultRecord, Nanos)) -> (Trial, Record) {
    let (trial, mut record) = synthetic::invalid(20, 200);
    let at = first_violation(&trial).unwrap().at.unwrap();
    let is_active =
        |it: &&FaultRecord| it.installed.is_some_and(|from| from < at) && it.healed > Some(at);
    let mut fault = record.faults.iter().find(is_active).unwrap().clone();
    fault.planned.id = FaultId(99);
    change(&mut fault, at);
    record.faults.push(fault);
    (trial, record)
}

#[test]
fn a_fault_in_force_during_the_violation_is_named() {
    assert!(fault_line(&with_second_fault(|_, _| {})).contains("#99"));
}

#[test]
fn a_fault_that_has_only_just_begun_is_not_named() {
    let run =
        with_second_fault(|fault, at| fault.installed = Some(at.since(Nanos::from_millis(1))));
    assert!(fault_line(&run).contains("partition #") && !fault_line(&run).contains("#99"));
}

#[test]
fn an_own_fault_is_named_from_the_start_of_its_command() {
    let is_named = |begun: fn(Nanos) -> Nanos, takes| {
        let mut run = with_second_fault(|fault, at| {
            fault.begun = Some(begun(at));
            fault.installed = Some(begun(at) + Nanos::from_millis(takes));
        });
        let mut test = run.1.test().clone();
        test.faults.entry(FaultId(99)).or_default().own = Some("point".into());
        run.1.set_test(test);
        fault_line(&run).contains("point #99")
    };
    for takes in [1, 20] {
        assert!(is_named(|at| at.since(Nanos::from_millis(4)), takes), "{takes} ms");
        assert!(!is_named(|at| at + Nanos(1), takes), "{takes} ms");
    }
}

#[test]
fn a_fault_without_an_effect_is_not_named() {
    assert!(
        !fault_line(&with_second_fault(|fault, _| fault.effective = Some(false))).contains("#99")
    );
}

#[test]
fn simulated_experiments_count_more_than_times() {
    let mut run = with_second_fault(|fault, _| {
        (fault.installed, fault.healed) = (Some(Nanos(1)), Some(Nanos(2)));
    });
    assert!(!fault_line(&run).contains("#99"));
    run.0.removals = vec![Removal { removed: Removed::Fault(FaultId(99)), violation_stays: false }];
    let line = fault_line(&run);
    assert!(
        line.contains("#99") && line.ends_with("without it, the violation goes away"),
        "{line}"
    );
    run.0.removals = vec![Removal { removed: Removed::AllFaults, violation_stays: true }];
    assert!(fault_line(&run).contains("none is needed"));
}

#[test]
fn a_second_violation_is_stated_below_the_first() {
    let (mut trial, record) = synthetic::invalid(20, 200);
    assert!(!terminal(&trial, &record, Style::PLAIN).contains("  also "));
    let mut invariant = first_violation(&trial).unwrap().clone();
    invariant.witness = None;
    invariant.summary = "n3 committed a transaction, and n4 aborted it".into();
    trial.findings.push(invariant);
    let text = terminal(&trial, &record, Style::PLAIN);
    assert!(
        text.contains("  also         n3 committed a transaction, and n4 aborted it\n"),
        "{text}"
    );
}

#[test]
fn a_fault_during_an_operation_precedes_later_ones() {
    let mut run = with_second_fault(|fault, _| {
        (fault.installed, fault.healed) = (Some(Nanos(2)), Some(Nanos(3)));
    });
    let witness = run.0.findings.iter_mut().find_map(|it| it.witness.as_mut()).unwrap();
    witness.operations.truncate(1);
    (witness.operations[0].invoked, witness.operations[0].completed) = (Nanos(1), Some(Nanos(4)));
    let line = fault_line(&run);
    let (first, _) = line.split_once("; ").expect(&line);
    assert!(first.contains("#99") && first.ends_with("during A"), "{line}");
}

#[test]
fn a_fault_during_operations_that_are_not_shown_is_named() {
    let mut run = with_second_fault(|fault, at| {
        (fault.installed, fault.healed) = (Some(Nanos(1)), Some(at.since(Nanos::from_secs(1))));
    });
    assert!(!fault_line(&run).contains("#99"));
    let witness = run.0.findings.iter_mut().find_map(|it| it.witness.as_mut()).unwrap();
    (witness.core, witness.operations[0].index) = (500, 0);
    assert!(fault_line(&run).contains("#99"), "{}", fault_line(&run));
}

#[test]
fn a_known_counterexample_yields_to_a_new_violation() {
    let (mut trial, record) = synthetic::invalid(20, 200);
    let mut new = trial.findings[0].clone();
    new.witness = None;
    mark_known(&mut trial.findings[0]);
    trial.findings.insert(0, new.clone());
    assert_eq!(first_violation(&trial), Some(&new));
    assert!(tribunal_reports::render_html(&trial, &record).contains("key 17 (known finding)"));
}
