//! A violation with its signature.

use tribunal_engine::RunFolder;
use tribunal_history::anomalies::PROGRESS;
use tribunal_history::extent::{Course, Ending, extent};
use tribunal_history::known::{Persistence, Signature};
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Finding, Injection, Nanos, Record, Trial};

use super::crashes::crashes;

pub(super) struct Violation {
    pub(super) finding: Finding,
    pub(super) signature: Signature,
}

impl Violation {
    pub(super) fn new(trial: &Trial, record: &Record, finding: Finding) -> Violation {
        let ending = match finding.concerns_data() {
            true => Ending::of(trial, &record.history, &finding),
            false => Ending::default(),
        };
        let lasting = ending.is_wrong.then_some(Persistence::Lasting);
        let signature = Signature {
            system: trial.plan.system.clone(),
            property: finding.checker.clone(),
            anomaly: finding.anomaly.clone(),
            course: lasting.or_else(|| course(trial, record, &finding)),
            damage: ending.damage,
            after: faults_until(record, finding.at.unwrap_or(Nanos::MAX)),
            message: None,
        };
        Violation { finding, signature }
    }
}

/// The violations among the findings of a run, with each crash by itself.
pub(super) fn shown(trial: &Trial, record: &Record, folder: Option<&RunFolder>) -> Vec<Violation> {
    let has_crash = trial.forbidden_violations().any(|it| it.checker == NO_CRASH);
    let crashes = if has_crash { crashes(trial, record, folder) } else { Vec::new() };
    let others =
        trial.forbidden_violations().filter(|it| it.checker != NO_CRASH || crashes.is_empty());
    let mut all: Vec<_> = others.map(|it| Violation::new(trial, record, it.clone())).collect();
    all.extend(crashes);
    all
}

/// Names of the faults that had begun at this time. A node may crash before one is installed.
pub(super) fn faults_until(record: &Record, time: Nanos) -> Vec<String> {
    let begun = record.faults.iter().filter(|fault| {
        fault.begun.is_some_and(|begun| begun <= time)
            && !matches!(fault.injection, Some(Injection::Skipped(_)))
    });
    let mut names: Vec<_> =
        begun.map(|it| record.test().spec(&it.planned).name().to_owned()).collect();
    names.sort();
    names.dedup();
    names
}

fn course(trial: &Trial, record: &Record, finding: &Finding) -> Option<Persistence> {
    // A missing recovery always lasts, and a crash that lasts is a missing recovery too.
    if finding.checker == NO_CRASH || finding.anomaly == PROGRESS {
        return None;
    }
    match extent(trial, record, finding).course {
        Course::Passing => Some(Persistence::Passing),
        Course::Lasting => Some(Persistence::Lasting),
        Course::NotKnown => None,
    }
}
