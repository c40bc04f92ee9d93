//! The violations of a run, each with the signature by which another run recognizes it.

mod complaint;
mod crash_report;
mod crashes;
mod failed_tests;
mod kind;
mod outages;

pub(super) use complaint::complaint;
pub(crate) use kind::{FailureKind, expected_failure_kinds, failure_kinds};

use tribunal_engine::RunFolder;
use tribunal_history::anomalies::UNAVAILABLE;
use tribunal_history::anomalies::{FAILED_CHECK, FAILED_COMMAND, PROGRESS};
use tribunal_history::extent::{Course, Ending, extent};
use tribunal_history::known::{Persistence, Signature, is_known};
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Finding, Injection, Nanos, Plan, Record, Trial};
use tribunal_reports::clean;

use super::FinishedRun;
use crate::one_run::clusters::{VIRTUAL, abilities};
use crate::one_run::identity::{Conditions, Identity};
use crate::one_run::known::KnownFindings;
use tribunal_reports::passwords::is_secret_name;

const DETAILS_CHARS_MAX: usize = 400;
/// Largest length of a place. It must fit into an entry beside a message.
const PLACE_CHARS_MAX: usize = 200;

/// One violation. A finding about crashes or about a command may stand for several.
#[derive(Clone, Debug)]
pub(crate) struct Violation {
    pub(crate) finding: Finding,
    pub(crate) signature: Signature,
    /// Whether the system's claim allows it.
    pub(crate) is_expected: bool,
    /// Whether its own counterexample shows damage that lasts. The signature has that of the whole
    /// run, in which the counterexample may be of another bug.
    pub(crate) shows_damage: bool,
}

impl Violation {
    pub(crate) fn kind(&self) -> FailureKind {
        FailureKind { is_expected: self.is_expected, ..FailureKind::of(&self.finding) }
    }

    /// Its kind, and whatever else sets it apart from another failure of that kind.
    pub(crate) fn title_beside(&self, other: &Violation) -> String {
        let details = match self.details() {
            _ if self.kind() != other.kind() => String::new(),
            details if details == other.details() => ", with another counterexample".to_owned(),
            details if details.is_empty() => ", without its damage".to_owned(),
            details => details,
        };
        format!("{}{details}", self.kind())
    }

    /// The part of its title after the kind.
    pub(crate) fn details(&self) -> String {
        clean(&self.identity().signature().details(), DETAILS_CHARS_MAX)
    }

    /// Whether it is this finding, or one of the violations for which the finding stands.
    pub(crate) fn is_part_of(&self, finding: &Finding) -> bool {
        let has_parts = finding.checker == NO_CRASH || finding.anomaly == FAILED_COMMAND;
        self.finding == *finding
            || has_parts
                && self.finding.checker == finding.checker
                && self.finding.anomaly != UNAVAILABLE
    }

    pub(crate) fn identity(&self) -> Identity {
        Identity::of(&self.signature)
    }
}

/// Run that has its verdict.
#[derive(Clone, Copy)]
pub(crate) struct JudgedRun<'a> {
    pub(crate) trial: &'a Trial,
    pub(crate) record: &'a Record,
    /// Folder with the logs of its nodes, if it has one.
    pub(crate) folder: Option<&'a RunFolder>,
}

impl FinishedRun {
    pub(crate) const fn judged(&self) -> JudgedRun<'_> {
        JudgedRun { trial: &self.trial, record: &self.record, folder: Some(&self.folder) }
    }
}

impl JudgedRun<'_> {
    /// The violations that the claim forbids, known or not.
    pub(crate) fn forbidden(&self) -> Vec<Violation> {
        self.trial.forbidden_violations().flat_map(|it| self.parts_of(it)).collect()
    }

    /// The violations that are not known, the earliest first, and then those that the claim allows.
    pub(crate) fn failures(&self, known: &KnownFindings) -> Vec<Violation> {
        self.failures_among(known, |_| true)
    }

    /// The violations that are neither known nor allowed, the earliest first.
    pub(crate) fn new_violations(&self, known: &KnownFindings) -> Vec<Violation> {
        let is_forbidden = |it: &Finding| self.trial.forbidden_violations().any(|own| own == it);
        self.failures_among(known, is_forbidden)
    }

    /// The earliest violation that is this failure again. A known one never is, so that no hunt and
    /// no shrinking slips to it.
    pub(crate) fn repetition_of(
        &self,
        wanted: &Violation,
        known: &KnownFindings,
    ) -> Option<Violation> {
        let identity = wanted.identity();
        let candidates = self.failures_among(known, |it| it.checker == wanted.finding.checker);
        // After a later fault the claim may allow the anomaly, which is then not this bug.
        candidates.into_iter().find(|it| {
            it.is_expected == wanted.is_expected
                && (it.shows_damage || !wanted.shows_damage || self.conditions().is_scripted)
                && identity.is_repeated_by(&it.signature, self.conditions())
        })
    }

    pub(crate) fn conditions(&self) -> Conditions {
        let Plan { cluster, script, .. } = &self.trial.plan;
        Conditions {
            is_in_real_time: cluster != VIRTUAL && !abilities(cluster).repeats_exactly,
            is_scripted: script.is_some(),
        }
    }

    fn failures_among(
        &self,
        known: &KnownFindings,
        is_meant: impl Fn(&Finding) -> bool,
    ) -> Vec<Violation> {
        let mut all = Vec::new();
        for finding in self.trial.forbidden_violations().filter(|it| !is_known(it) && is_meant(it))
        {
            let mut parts = self.parts_of(finding);
            // The finding lacks the mark as soon as one of its parts is new.
            let is_new = |it: &Violation| known.covering(&it.signature).next().is_none();
            if parts.iter().any(is_new) {
                parts.retain(is_new);
            }
            all.append(&mut parts);
        }
        let expected = self.trial.expected.iter().map(|it| &it.finding).filter(|it| is_meant(it));
        all.extend(
            expected.map(|it| Violation { is_expected: true, ..self.violation(it.clone()) }),
        );
        all.sort_by_key(|it| (it.is_expected, it.finding.at.unwrap_or(Nanos::MAX)));
        all
    }

    fn parts_of(&self, finding: &Finding) -> Vec<Violation> {
        let mut parts = match finding.anomaly.as_str() {
            FAILED_COMMAND | FAILED_CHECK => failed_tests::failed_tests(self, finding),
            _ if finding.checker == NO_CRASH => crashes::crashes(self),
            _ => Vec::new(),
        };
        for Violation { signature, .. } in &mut parts {
            let Signature { message, released_message, place, .. } = signature;
            for text in [message, released_message, place].into_iter().flatten() {
                *text = self.without_private_parts(text);
            }
            signature.place = signature.place.as_deref().map(|it| clean(it, PLACE_CHARS_MAX));
        }
        if parts.is_empty() {
            parts.push(self.violation(finding.clone()));
        }
        parts
    }

    /// A finding as one violation that the claim forbids.
    pub(crate) fn violation(&self, finding: Finding) -> Violation {
        let ending = match finding.concerns_data() {
            true => Ending::of(self.trial, &self.record.history, &finding),
            false => Ending::default(),
        };
        // A missing recovery always lasts, and a crash that lasts is a missing recovery too.
        let has_course = finding.checker != NO_CRASH && finding.anomaly != PROGRESS;
        let extent = has_course.then(|| extent(self.trial, self.record, &finding));
        let course = match extent.as_ref().map(|it| it.course) {
            Some(Course::Passing) => Some(Persistence::Passing),
            Some(Course::Lasting) => Some(Persistence::Lasting),
            Some(Course::NotKnown) | None => None,
        };
        let case = extent.as_ref().zip(finding.witness.as_ref());
        let shows_damage = course == Some(Persistence::Lasting)
            && case.is_some_and(|(extent, witness)| extent.case_in(witness).is_some());
        let lasting = ending.is_wrong.then_some(Persistence::Lasting);
        let place = (finding.anomaly == PROGRESS).then(|| outages::place(self, &finding));
        let signature = Signature {
            system: self.trial.plan.system.clone(),
            property: finding.checker.clone(),
            anomaly: finding.anomaly.clone(),
            course: lasting.or(course),
            damage: ending.damage,
            after: faults_until(self.record, finding.at.unwrap_or(Nanos::MAX)),
            // An entry without a place is taken for the mildest outage.
            needs_place: place.as_ref().is_some_and(|it| it != outages::SOME_NODES),
            place,
            ..Signature::default()
        };
        Violation { finding, signature, is_expected: false, shows_damage }
    }

    /// The path of the run's folder differs between runs, and users commit a text with its entry.
    fn without_private_parts(&self, text: &str) -> String {
        let mut text = match self.folder.and_then(|it| it.path().canonicalize().ok()) {
            Some(path) => text.replace(&*path.to_string_lossy(), "RUN"),
            None => text.to_owned(),
        };
        for (name, value) in &self.trial.plan.options {
            if is_secret_name(name, value) {
                text = text.replace(value, "SECRET");
            }
        }
        text
    }
}

/// Names of the faults that had begun at this time. A node may crash before one is installed.
pub(crate) fn faults_until(record: &Record, time: Nanos) -> Vec<String> {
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
