//! Search for the violation of one checker that matters most.
//!
//! A checker shows one counterexample. If something excuses that one, the record may still have
//! another: before the excuse began, on another key, or of another class. So the checker judges the
//! record again up to each moment at which an excuse begins, and [`hidden`] looks behind the
//! violations that each of these prefixes shows.

mod excerpt;
mod final_values;
mod hidden;
mod last_reads;

use tribunal_checkers::{Budget, Checker};
use tribunal_history::anomalies::{LOST_WRITE, NOT_LINEARIZABLE, STALE_READ};
use tribunal_history::properties::{LINEARIZABLE, NO_CRASH, Property};
use tribunal_history::{
    Claim, DetailKind, EventKind, Finding, Function, History, Nanos, Promise, ValueId, Verdict,
};

use super::allowance::{Allowance, as_of, permits};
use super::lasting::{is_settled, lasting_anomalies};
use super::sorted::Judged;
use super::standing::{Doubt, Excuses, Standing};
use super::window::in_whole_run;
use final_values::{FinalValues, name_stale};
use hidden::{Hidden, HiddenSearch};

/// One checker's search in a finished record.
pub(super) struct Search<'a> {
    pub excuses: Excuses<'a>,
    pub promise: Option<Promise>,
    pub checker: &'a dyn Checker,
    /// Checker that finds only invented values, if the object has one.
    pub inventions: Option<&'a dyn Checker>,
    pub budget: &'a Budget<'a>,
}

impl Search<'_> {
    /// Judges what the checker has `found` in the whole record, and adds what that hides.
    pub(super) fn judge(&self, found: Vec<Finding>) -> Vec<Judged> {
        self.judge_fully(found).0
    }

    /// As [`Search::judge`]. Also says whether the search of the whole record came to its end.
    pub(super) fn judge_fully(&self, found: Vec<Finding>) -> (Vec<Judged>, bool) {
        let mut is_complete = true;
        let mut all: Vec<Judged> = found.into_iter().map(|it| self.judged(it)).collect();
        if let Some(other_crashes) = self.behind_explained_crash(&all) {
            return other_crashes;
        }
        if all.iter().any(|(_, standing)| standing.is_some()) {
            self.tell_lost_from_stale(&mut all);
            for end in self.excuse_beginnings().into_iter().map(Some).chain([None]) {
                if all.iter().all(|(_, standing)| *standing != Some(Standing::Proven)) {
                    is_complete &= self.search_before(end, &mut all) || end.is_some();
                }
            }
        }
        let history = &self.excuses.record.history;
        let all = all.into_iter().map(|(it, standing)| (in_whole_run(it, history), standing));
        (all.collect(), is_complete)
    }

    /// Result for the crashes that no gap or stall explains, if one proves a bug. The checker has
    /// one finding for all crashes, and that is about the first.
    fn behind_explained_crash(&self, shown: &[Judged]) -> Option<(Vec<Judged>, bool)> {
        let is_explained = |(finding, standing): &Judged| {
            finding.checker == NO_CRASH
                && matches!(standing, Some(Standing::Doubted(Doubt::Gap | Doubt::Stall)))
        };
        if !shown.iter().any(is_explained) {
            return None;
        }
        let rest = self.excuses.without_explained_crashes()?;
        let search = Search { excuses: Excuses { record: &rest, ..self.excuses }, ..*self };
        let (all, is_complete) = search.judge_fully(self.checker.check(&rest, self.budget));
        let has_proof = all.iter().any(|(_, standing)| *standing == Some(Standing::Proven));
        has_proof.then_some((all, is_complete))
    }

    /// A finding about the whole record, with its standing.
    pub(super) fn judged(&self, finding: Finding) -> Judged {
        // The time of a finding proves less than a prefix, because its evidence may be later. But
        // the user's checkers judge no prefixes.
        let until = finding.at.filter(|_| !self.is_ours());
        let is_violation = finding.verdict == Verdict::Invalid;
        let standing = is_violation.then(|| self.excuses.standing(self.promise, &finding, until));
        (finding, standing)
    }

    pub(super) fn is_ours(&self) -> bool {
        self.promise.is_some() || Property::of(self.checker.name()).judges_nodes
    }

    /// Lets the final reads decide whether writes were lost, or only read too early.
    fn tell_lost_from_stale(&self, all: &mut Vec<Judged>) {
        let (record, since) = (self.excuses.record, self.excuses.circumstances.final_reads);
        if !self.is_ours() || !judges_cells(self.checker) {
            return;
        }
        if self.excuses.circumstances.is_cut_short && all[0].0.anomaly == LOST_WRITE {
            let mut stale = all[0].0.clone();
            name_stale(&mut stale);
            if let allowed @ (_, Some(Standing::Allowed(_))) = self.judged(stale) {
                all[0] = allowed;
            }
        }
        let Some(since) = since else { return };
        let mut values = FinalValues::of(record, since, self.checker, self.budget);
        let (mut shown, _) = all.remove(0);
        values.describe_staleness(&mut shown, &record.history);
        all.insert(0, self.judged(shown));
        let Some(loss) = values.loss.take().map(|it| self.judged(it)) else { return };
        match (&mut all[0], &loss.1) {
            ((shown, Some(Standing::Proven)), Some(Standing::Proven)) => {
                values.describe_loss(shown, &record.history);
            }
            ((_, Some(Standing::Proven)), _) => {}
            _ => add(all, loss),
        }
    }

    /// Adds a violation before `end` that the claim forbids until then. `None` is the end of the
    /// record. Returns false if the search could not decide.
    fn search_before(&self, end: Option<Nanos>, all: &mut Vec<Judged>) -> bool {
        let (record, name) = (self.excuses.record, self.checker.name());
        let until = end.map(|end| end.since(Nanos(1)));
        let wanted = self.provable(self.forbidden_at(until), end.is_some());
        if wanted.is_empty() || end.is_none() && Property::of(name).names_all {
            return true;
        }
        let prefix = end.map(|end| record.before(end));
        let part = prefix.as_ref().unwrap_or(record);
        if part.history.is_empty() && !Property::of(name).judges_nodes {
            return true;
        }
        let standing = |found: &Finding| {
            let timed = Finding { at: found.at.or(until), ..found.clone() };
            self.excuses.standing(self.promise, &timed, until)
        };
        let accepts = |found: &Finding| {
            end.is_none_or(|end| is_settled(found, &part.faults, end))
                // The claim may allow it under another name of the checker.
                && !matches!(standing(found), Standing::Allowed(_))
        };
        let search = HiddenSearch::new(self, part, wanted, &accepts);
        let shown = match end {
            Some(_) => self.checker.check(part, self.budget),
            None => all.iter().map(|(finding, _)| finding.clone()).collect(),
        };
        let dated = |mut finding: Finding| {
            if let Some(end) = end {
                finding.summary = format!("before {end}, {}", finding.summary);
            }
            finding
        };
        let has_violation = shown.iter().any(|it| it.verdict == Verdict::Invalid);
        let hidden = search.behind(shown);
        let is_decided = matches!(hidden, Hidden::Nothing | Hidden::Violation(_));
        match hidden {
            Hidden::Nothing => {}
            Hidden::Violation(found) => {
                let standing = standing(&found);
                add(all, (dated(found), Some(standing)));
            }
            Hidden::Exhausted(unknown) => add(all, (dated(unknown), None)),
            Hidden::NotJudged => {
                all[0].0.details.push(not_judged(end, &search.left_to_the_search()))
            }
        }
        let is_proven = all.iter().any(|(_, standing)| *standing == Some(Standing::Proven));
        if has_violation
            && !is_proven
            && let Some(invention) = search.invention()
        {
            let standing = self.excuses.of_forbidden(self.promise, &invention, until);
            add(all, (dated(invention), Some(standing)));
        }
        is_decided
    }

    /// Of the forbidden anomalies, those that the checker's answer proves. In a prefix, a later
    /// event can explain an anomaly or change its name.
    fn provable(&self, mut forbidden: Vec<&'static str>, is_prefix: bool) -> Vec<&'static str> {
        if !is_prefix {
            return forbidden;
        }
        let property = Property::of(self.checker.name());
        let forbids_all = forbidden == self.checker.anomalies();
        let mut lasting = lasting_anomalies(self.checker, false);
        if lasting.is_empty() && has_unique_values(&self.excuses.record.history) {
            lasting = lasting_anomalies(self.checker, true);
        }
        forbidden.retain(|anomaly| {
            let may_change = *anomaly == NOT_LINEARIZABLE
                || property.measures_time && !property.never_hides(anomaly);
            self.is_ours() && lasting.contains(anomaly) && (forbids_all || !may_change)
        });
        forbidden
    }

    /// Times at which a disturbance begins or a fault ends a level of the claim, in order.
    fn excuse_beginnings(&self) -> Vec<Nanos> {
        let Excuses { record, claim, circumstances, .. } = self.excuses;
        let mut times: Vec<Nanos> = record.faults.iter().filter_map(|it| it.begun).collect();
        times.sort_unstable();
        // Faults only add up, so a level that has ended never applies again.
        let end_of = |level: usize| {
            let covers = |time: &Nanos| {
                let (claim, faults, _) = as_of(claim, record, Some(*time));
                claim.rungs[level].covers(&faults)
            };
            times.get(times.partition_point(covers)).copied()
        };
        // After a stall, the end of the last level with pauses excuses more too.
        let excuses_more = |end: &Nanos| {
            let (claim, faults, _) = as_of(claim, record, Some(*end));
            !circumstances.disturbances.stalls.is_empty()
                || claim.rung(&faults).is_none()
                || self.forbidden_at(Some(end.since(Nanos(1)))) != self.forbidden_at(Some(*end))
        };
        let of_levels = (0..claim.rungs.len()).filter_map(end_of).filter(excuses_more);
        let mut ends: Vec<Nanos> =
            of_levels.chain(circumstances.disturbances.beginnings()).collect();
        ends.extend(circumstances.set_aside.iter().map(|it| it.since).filter(|it| it.0 > 0));
        ends.sort_unstable();
        ends.dedup();
        ends
    }

    /// Anomalies of the checker that the claim does not allow at this time; for `None`, at the end.
    fn forbidden_at(&self, time: Option<Nanos>) -> Vec<&'static str> {
        let Excuses { record, claim, is_planted, .. } = self.excuses;
        let (claim, faults, _) = as_of(claim, record, time);
        let allowance = Allowance::of(&claim, self.promise, &faults);
        let (name, mut anomalies) = (self.checker.name(), self.checker.anomalies());
        anomalies.retain(|it| !self.excuses.circumstances.sets_aside(it, time));
        anomalies.retain(|it| match &allowance {
            Allowance::Listed(levels) => {
                levels.allowing(|level| permits(level, is_planted, name, it)).is_none()
            }
            Allowance::Outside => true,
            Allowance::NotPromised(_) => false,
        });
        anomalies
    }
}

/// Adds a finding, unless one of the same class means the same. A proof replaces the doubted
/// violations that it makes needless, and the expected ones of its class.
fn add(all: &mut Vec<Judged>, (finding, standing): Judged) {
    let is_alike = |it: &Finding| (it.verdict, &it.anomaly) == (finding.verdict, &finding.anomaly);
    if standing == Some(Standing::Proven) {
        all.retain(|(other, standing)| match standing {
            Some(Standing::Doubted(_)) => other.property().names_all && !is_alike(other),
            _ => !is_alike(other),
        });
    }
    let means_the_same = |other: &Option<Standing>| {
        *other == standing
            || matches!(
                (other, &standing),
                (Some(Standing::Allowed(_)), Some(Standing::Allowed(_)))
            )
    };
    if !all.iter().any(|(other, standing)| is_alike(other) && means_the_same(standing)) {
        all.push((finding, standing));
    }
}

fn not_judged(end: Option<Nanos>, anomalies: &[&str]) -> String {
    let anomalies = anomalies.join(", ");
    DetailKind::NotJudged.line(match end {
        Some(end) => format!("whether the stronger claim held until {end}"),
        None => format!("whether there are other anomalies behind the expected one ({anomalies})"),
    })
}

/// Whether the checker judges the linearizability of registers, maps or lists, in which a lost
/// write looks like a stale read.
fn judges_cells(checker: &dyn Checker) -> bool {
    let anomalies = checker.anomalies();
    checker.name() == LINEARIZABLE
        && [STALE_READ, LOST_WRITE].iter().all(|it| anomalies.contains(it))
}

/// Whether some level of the claim allows stale reads, but no lost writes.
pub(super) fn allows_only_staleness(claim: &Claim) -> bool {
    let mut levels = claim.rungs.iter();
    levels.any(|it| it.permits(LINEARIZABLE, STALE_READ) && !it.permits(LINEARIZABLE, LOST_WRITE))
}

/// Whether the history is one of registers, none of which gets a value twice, or nil.
fn has_unique_values(history: &History) -> bool {
    let mut written = Vec::new();
    for event in history.events().iter().filter(|event| event.kind == EventKind::Invoke) {
        let value = match event.function {
            Function::Write | Function::Put => event.value,
            Function::Cas => history.values().pair(event.value).map_or(ValueId::NIL, |it| it.1),
            function if function.is_read() => continue,
            _ => return false,
        };
        written.push((event.key, value));
    }
    written.sort_unstable();
    written.windows(2).all(|pair| pair[0] != pair[1]) && written.iter().all(|it| !it.1.is_nil())
}
