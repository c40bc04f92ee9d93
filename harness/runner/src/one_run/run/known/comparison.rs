//! Finds all kinds of violation behind the known ones, and records which are new.
//!
//! If an entry covers a counterexample, the checker judges the record again as if the claim allowed
//! that anomaly. The allowance begins when the entry's faults have begun, so the same anomaly
//! before them is new. Each violation that this finds is compared in turn. A search that cannot be
//! complete fails a gate, unless the entries have `may-hide-others`.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_checkers::Budget;
use tribunal_engine::{Circumstances, Obligations, RunFolder, SetAside, doubt_after_loss};
use tribunal_history::anomalies::{FAILED_ASSERTION, PROGRESS, UNASKED_EXIT};
use tribunal_history::extent::Ending;
use tribunal_history::known::{
    Persistence, Sighting, Signature, is_known, mark_known, mark_worse_than_known,
};
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Finding, GateKind, Nanos, Record, Trial, Verdict};
use tribunal_reports::first_violation;

use super::survivors::judge_by_survivors;
use crate::one_run::identity::Identity;
use crate::one_run::known::{KnownEntry, KnownFindings};
use crate::one_run::run::violations::{JudgedRun, Violation, faults_until};

/// Largest number of searches of one checker. Each sets a further anomaly aside.
pub(super) const SEARCHES_MAX: usize = 32;
/// Largest number of sightings of a run. The new ones come first.
const SIGHTINGS_MAX: usize = 12;
const TITLE_CHARS_MAX: usize = 400;

/// Everything about a run that a comparison needs besides its trial.
pub(crate) struct Comparer<'a> {
    pub(crate) record: &'a Record,
    /// Folder with the logs of a live run.
    pub(crate) folder: Option<&'a RunFolder>,
    /// `None` if the checkers cannot run again.
    pub(crate) checks: Option<(&'a Obligations, &'a Circumstances)>,
    pub(crate) budget: &'a Budget<'a>,
}

/// Violations of a run, as far as known ones hide them.
pub(super) struct Comparison {
    pub(super) violations: Vec<Violation>,
    /// Number of the first violations that the run showed without a search.
    shown: usize,
    /// Properties whose known violations may hide others, without the user's consent.
    pub(super) unsearched: BTreeSet<String>,
    /// Violations that only too vague entries cover, without the user's consent.
    pub(super) vague: Vec<Signature>,
}

impl Comparer<'_> {
    const fn run<'a>(&'a self, trial: &'a Trial) -> JudgedRun<'a> {
        JudgedRun { trial, record: self.record, folder: self.folder }
    }

    pub(super) fn compare(&self, trial: &Trial, known: &KnownFindings) -> Comparison {
        let mut violations = self.run(trial).forbidden();
        let shown = violations.len();
        // The run itself observes a missing recovery, and so no checker stops at it.
        let hiding = violations.iter().map(|it| &it.signature).filter(|it| it.anomaly != PROGRESS);
        // Each message of an assertion has its own finding.
        let hiding = hiding.filter(|it| it.anomaly != FAILED_ASSERTION);
        let mut unsearched: BTreeSet<_> = hiding.map(|it| it.property.clone()).collect();
        unsearched.retain(|property| {
            let is_complete = match property.as_str() {
                NO_CRASH => !self
                    .folder
                    .is_some_and(|it| it.has_unread_fatal_lines(trial.fatal_texts.as_deref())),
                _ => self.search(trial, known, property, &mut violations),
            };
            let mut own = violations.iter().filter(|it| it.signature.property == *property);
            !is_complete
                && !own.all(|it| known.covering(&it.signature).any(|it| it.may_hide_others))
        });
        let seen = violations.iter().map(|it| &it.signature);
        let vague = seen.filter(|it| known.is_too_vague_for(it)).cloned().collect();
        Comparison { violations, shown, unsearched, vague }
    }

    /// Adds the violations behind the known ones of a property. Returns false if some may be left.
    fn search(
        &self,
        trial: &Trial,
        known: &KnownFindings,
        property: &str,
        violations: &mut Vec<Violation>,
    ) -> bool {
        let Some((obligations, circumstances)) = self.checks else { return false };
        let history = &self.record.history;
        let reads = Ending::last_reads(trial, history);
        let end =
            obligations.judge_reads((property, &reads), self.record, circumstances, self.budget);
        let lasting = (end == Verdict::Invalid).then_some(Persistence::Lasting);
        let mut knows_end = true;
        for own in violations.iter_mut().filter(|it| it.signature.property == property) {
            own.signature.course = lasting.or(own.signature.course);
            knows_end &=
                end != Verdict::Unknown || own.signature.course == Some(Persistence::Lasting);
            knows_end &= !own.finding.concerns_data() || Ending::is_measurable(history);
        }
        let (mut searched, mut is_complete) = (Vec::new(), false);
        for _ in 0..SEARCHES_MAX {
            let own =
                violations.iter().map(|it| &it.signature).filter(|it| it.property == property);
            let set_aside = self.set_aside(known, own);
            if set_aside == searched {
                return is_complete && knows_end;
            }
            let behind =
                obligations.behind((property, &set_aside), self.record, circumstances, self.budget);
            is_complete = behind.is_complete && behind.proven.is_empty();
            searched = set_aside;
            let proven = behind.proven.into_iter().map(|it| (it.clone(), it));
            for (found, finding) in proven.chain(behind.doubted) {
                let mut hidden = Violation { finding, ..self.run(trial).violation(found) };
                hidden.signature.course = lasting.or(hidden.signature.course);
                if violations.iter().all(|it| it.signature != hidden.signature) {
                    violations.push(hidden);
                }
            }
        }
        false
    }

    /// The known anomalies among these, each from the time at which an entry had its faults.
    fn set_aside<'a>(
        &self,
        known: &KnownFindings,
        seen: impl Iterator<Item = &'a Signature>,
    ) -> Vec<SetAside> {
        let mut times: Vec<Nanos> = self.record.faults.iter().filter_map(|it| it.begun).collect();
        times.push(Nanos::ZERO);
        times.sort_unstable();
        let mut earliest = BTreeMap::new();
        // If only the damage is new, its own counterexample may lie behind the known anomaly.
        for entry in seen.flat_map(|it| known.resembling(it)) {
            let lacks = |time: &Nanos| !entry.has_its_faults(&faults_until(self.record, *time));
            let time = times.get(times.partition_point(lacks)).copied().unwrap_or(Nanos::MAX);
            let since = earliest.entry(entry.anomaly.clone()).or_insert(time);
            *since = time.min(*since);
        }
        earliest.into_iter().map(|(anomaly, since)| SetAside { anomaly, since }).collect()
    }

    /// Whether wrong reads may have gone on where no final read looked.
    fn has_open_end(&self, trial: &Trial, violation: &Finding) -> bool {
        let reads = Ending::last_reads_of_growing(trial, &self.record.history);
        let asked = (violation.checker.as_str(), &reads);
        Ending::is_open(trial, &self.record.history, violation)
            || self.checks.is_some_and(|(obligations, circumstances)| {
                obligations.judge_reads(asked, self.record, circumstances, self.budget)
                    != Verdict::Valid
            })
    }

    /// Marks the known violations of a judged run, and adds those that they hid. `was_stopped` says
    /// that the load ended at the first violation.
    pub(crate) fn apply(&self, trial: &mut Trial, known: &KnownFindings, was_stopped: bool) {
        if known.path.is_none() || trial.forbidden_violations().next().is_none() {
            return;
        }
        let Comparison { violations, shown, unsearched, vague } = self.compare(trial, known);
        let is_new = |it: &&Violation| known.covering(&it.signature).next().is_none();
        trial.findings.extend(violations[shown..].iter().map(|it| it.finding.clone()));
        for finding in trial.findings.iter_mut().filter(|it| it.verdict == Verdict::Invalid) {
            let is_part = |it: &&Violation| it.is_part_of(finding);
            let parts: Vec<&Violation> = violations.iter().filter(is_part).collect();
            match parts.iter().position(is_new) {
                None => mark_known(finding),
                Some(0) => {}
                // The finding quotes the first crash or test, but the run fails for this one.
                Some(later) => finding.clone_from(&parts[later].finding),
            }
        }
        doubt_after_loss(&mut trial.findings, &trial.exits);
        trial.health.extend(sightings(&violations, known).into_iter().map(Sighting::into_row));
        put_new_first(trial, &violations, known);
        if violations.iter().any(|it| is_new(&it)) {
            return;
        }
        if violations.iter().any(|it| it.signature.anomaly == UNASKED_EXIT) {
            judge_by_survivors(trial, self.record);
        }
        if let Some(seen) = vague.first() {
            let figure = format!("the entry is too vague for {}", title(seen));
            let remedy = match seen.place.is_some() || !seen.needs_place {
                true => "renew it: remove the entry, and use `tribunal known add` on this run",
                false => "let the node log a stack trace, or set may-hide-others = true in it",
            };
            trial.gates.push(super::search_gate().check(false, figure, remedy));
        }
        for property in unsearched {
            let figure = format!("incomplete for {property}, so they may hide others");
            let remedy = "to accept that, set may-hide-others = true in their entries";
            trial.gates.push(super::search_gate().check(false, figure, remedy));
        }
        let may_last = |it: &Violation| {
            known.covering(&it.signature).all(|it| it.course != Some(Persistence::Lasting))
                && it.finding.concerns_data()
                && self.has_open_end(trial, &it.finding)
        };
        if violations.iter().any(may_last) {
            let gate = GateKind::Other("end of the known finding".into());
            let figure = "not seen: a node gave no right read after its last wrong one";
            let remedy = "if the bug may last, set course = \"lasting\" in its entries";
            trial.gates.push(gate.check(false, figure, remedy));
        }
        if was_stopped {
            let gate = GateKind::Other("load after the known finding".into());
            trial.gates.push(gate.check(false, "none", "leave out --stop-on-violation"));
        }
    }
}

/// Orders the findings so that reports show what is new, and notes if no counterexample does.
fn put_new_first(trial: &mut Trial, violations: &[Violation], known: &KnownFindings) {
    let looks_known = |finding: &Finding| {
        let mut own = violations.iter().filter(|it| it.finding == *finding);
        finding.concerns_data() && own.any(|it| known.resembling(&it.signature).next().is_some())
    };
    let at = |finding: &Finding| finding.at.unwrap_or(Nanos::MAX);
    trial.findings.sort_by_cached_key(|it| (is_known(it), looks_known(it), at(it)));
    if first_violation(trial).is_some_and(|it| !is_known(it) && looks_known(it)) {
        mark_worse_than_known(trial);
    }
}

fn title(seen: &Signature) -> String {
    tribunal_reports::clean(&Identity::of(seen).signature().to_string(), TITLE_CHARS_MAX)
}

fn sightings(violations: &[Violation], known: &KnownFindings) -> Vec<Sighting> {
    let mut all = Vec::new();
    for Violation { signature, .. } in violations {
        let before = all.len();
        all.extend(known.covering(signature).map(KnownEntry::sighting));
        if all.len() == before {
            all.push(Sighting { title: title(signature), note: None });
        }
    }
    all.sort_by_cached_key(|it| (it.note.is_some(), it.title.clone()));
    all.dedup_by(|a, b| a.title == b.title);
    all.truncate(SIGHTINGS_MAX);
    all
}
