//! Tests of the checker of isolation levels.

mod against_oracle;
mod cut;
mod every_anomaly;
mod forks;
mod golden;
mod limits;
mod metamorphic;
mod oracle;
mod predicates;
mod samples;
mod sessions;
mod shares;
mod store;

use tribunal_checkers::{Budget, Checker, Isolation, IsolationLevel};
use tribunal_history::reading::{ReadOptions, read};
use tribunal_history::{Finding, Record};

fn checker(has_lists: bool, level: IsolationLevel) -> Isolation {
    if has_lists { Isolation::list_append(level) } else { Isolation::rw_register(level) }
}

fn level(name: &str) -> IsolationLevel {
    let weakest = Some(IsolationLevel::NOTHING_INVENTED).filter(|level| level.name() == name);
    weakest.or(IsolationLevel::named(name)).unwrap_or_else(|| panic!("no level {name}"))
}

/// Record of a history in the form of Jepsen's log.
fn record(log: &str) -> Record {
    let history = read(log.as_bytes(), &ReadOptions::default()).expect("a log").history;
    Record { history, ..Record::default() }
}

/// All findings, of which none is a defect.
fn findings(checker: Isolation, record: &Record) -> Vec<Finding> {
    let findings = checker.check(record, &Budget::DEFAULT);
    let history = || record.history.events().iter().map(|it| record.history.value(it.value));
    let shown = || history().take(40).map(|it| it.to_string()).collect::<Vec<_>>();
    assert!(!findings.iter().any(Finding::is_defect), "{checker:?} {findings:#?} {:#?}", shown());
    findings
}

fn finding(checker: Isolation, record: &Record) -> Finding {
    findings(checker, record).remove(0)
}
