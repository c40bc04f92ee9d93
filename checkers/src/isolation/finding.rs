//! Finding of a check: the verdict on the level, and which other levels hold.

use tribunal_history::{Call, Cost, Finding, History, ValueId, Verdict};

use super::decide::{Analysis, Meter, Obstacle, Violation};
use super::explanation::explain;
use super::proof::Verifier;
use super::{Isolation, IsolationLevel};
use crate::checker::plain_finding;
use crate::count::{plural, with_thousands};
use crate::{Budget, Checker};

/// States for each other level after a violation, in addition to [`OTHER_STATES_PER_STEP`] for each
/// step of the history. These levels only add to the explanation.
const OTHER_STATES: u64 = 1_000_000;
const OTHER_STATES_PER_STEP: u64 = 100;

/// Result for transactions that belong together.
#[derive(Default)]
pub(super) struct Judged {
    /// Violations, and reasons why the level is not decided. Empty if the level holds.
    pub findings: Vec<Finding>,
    /// Number of committed transactions, if the level holds.
    pub committed: u64,
    pub cost: Cost,
}

/// Judges these calls of a history.
pub(super) fn judged(
    checker: &Isolation,
    calls: (&History, Vec<Call>),
    initial: ValueId,
    budget: &Budget<'_>,
) -> Judged {
    let (meter, mut judged) = (Meter::new(budget), Judged::default());
    let result = Analysis::of(checker, calls, initial, &meter).and_then(|analysis| {
        judged.cost.operations = analysis.all.len().into();
        judged.cost.keys = analysis.all.keys.len() as u64;
        judge(&analysis, checker, &meter, &mut judged)
    });
    if let Err(obstacle) = result {
        let summary = format!("{} is not decided: {obstacle}", checker.level);
        let mut finding = plain_finding(checker.name(), Verdict::Unknown, summary, Cost::default());
        if let Obstacle::Malformed(malformed) = obstacle {
            finding.misfit = Some(malformed.misfit());
        }
        judged.findings.push(finding);
    }
    (judged.cost.states, judged.cost.bytes) = (meter.states.get(), meter.bytes.get());
    judged
}

/// Findings of a result, at least one. Each has the cost of the whole check.
pub(super) fn summarised(checker: &Isolation, judged: Judged) -> Vec<Finding> {
    let Judged { mut findings, committed, cost } = judged;
    if findings.is_empty() {
        let transactions = plural(committed, "committed transaction");
        let (verdict, summary) = match committed {
            0 => (Verdict::Unknown, "no transaction is known to have committed".to_owned()),
            _ => (Verdict::Valid, format!("{} holds for {transactions}", checker.level)),
        };
        findings.push(plain_finding(checker.name(), verdict, summary, cost));
    }
    findings.iter_mut().for_each(|finding| finding.cost = cost);
    findings
}

fn judge(
    analysis: &Analysis<'_>,
    checker: &Isolation,
    meter: &Meter<'_>,
    judged: &mut Judged,
) -> Result<(), Obstacle> {
    let (level, shared_bytes) = (checker.level, meter.bytes.get());
    let Some(violation) = analysis.violation(level, meter)? else {
        judged.committed = analysis.reads.committed.iter().filter(|it| **it).count() as u64;
        return Ok(());
    };
    judged.findings =
        vec![plain_finding(checker.name(), Verdict::Unknown, String::new(), Cost::default())];
    let finding = &mut judged.findings[0];
    let peak_bytes = meter.bytes.get();
    let levels = Levels::of(analysis, (level, violation), meter, shared_bytes);
    meter.bytes.set(peak_bytes);
    if levels.refuted.iter().any(|(level, violation)| !is_proven(analysis, *level, violation)) {
        finding.anomaly = Finding::DEFECT.to_owned();
        finding.summary = "a cycle was found, but does not agree with the history".to_owned();
        return Ok(());
    }
    let mut reasons = levels.refuted.iter().filter(|(refuted, _)| level.implies(*refuted));
    let (weakest, violation) = reasons.next().expect("invariant: the level itself is refuted");
    let explanation = explain(analysis, *weakest, violation);
    finding.verdict = Verdict::Invalid;
    finding.anomaly = name_of(violation);
    finding.summary = format!("{level} does not hold: {}", explanation.headline);
    finding.subject = explanation.subject;
    finding.at = explanation.at;
    finding.details = levels.details(analysis, level);
    // Terminal and Markdown show only the witness.
    let mut witness = explanation.witness;
    witness.words.extend(finding.details.iter().cloned());
    finding.witness = Some(witness);
    Ok(())
}

fn is_proven(analysis: &Analysis<'_>, level: IsolationLevel, violation: &Violation) -> bool {
    match violation {
        Violation::Direct(_) => true,
        Violation::Cycle(proof) => Verifier { analysis, level, proof }.accepts(),
    }
}

fn name_of(violation: &Violation) -> String {
    match violation {
        Violation::Direct(anomaly) => anomaly.name().to_owned(),
        Violation::Cycle(proof) => proof.anomaly(),
    }
}

/// Results of all levels for a history that violates one.
#[derive(Default)]
struct Levels {
    /// Weakest levels that do not hold.
    refuted: Vec<(IsolationLevel, Violation)>,
    holding: Vec<IsolationLevel>,
    undecided: Vec<IsolationLevel>,
}

impl Levels {
    /// `shared_bytes` is the memory that all levels need.
    fn of(
        analysis: &Analysis<'_>,
        known: (IsolationLevel, Violation),
        meter: &Meter<'_>,
        shared_bytes: u64,
    ) -> Levels {
        let (mut levels, mut known) = (Levels::default(), Some(known));
        let steps = analysis.all.steps.len() as u64;
        let states = meter.states_max.get().min(OTHER_STATES + OTHER_STATES_PER_STEP * steps);
        // Levels below the weakest one of Elle are listed only if they were asked for.
        let asked = known.as_ref().map(|(level, _)| *level);
        let weakest = asked.filter(|level| !IsolationLevel::ALL.contains(level));
        for level in weakest.into_iter().chain(IsolationLevel::ALL.iter().copied()) {
            if levels.refuted.iter().any(|(weaker, _)| level.implies(*weaker)) {
                continue;
            }
            meter.states_max.set(meter.states.get() + states);
            meter.bytes.set(shared_bytes);
            let result = match known.take_if(|(known, _)| *known == level) {
                Some((_, violation)) => Ok(Some(violation)),
                None => analysis.violation(level, meter),
            };
            match result {
                Ok(Some(violation)) => levels.refuted.push((level, violation)),
                Ok(None) => levels.holding.push(level),
                Err(_) => levels.undecided.push(level),
            }
        }
        levels
    }

    /// Lines about the anomalies that `level` forbids, and about the other levels.
    fn details(&self, analysis: &Analysis<'_>, level: IsolationLevel) -> Vec<String> {
        let direct = analysis.reads.anomalies.forbidden_by(level.base);
        let mut anomalies: Vec<String> = direct
            .map(|(it, count)| format!("{} ({})", it.name(), with_thousands(*count)))
            .collect();
        for (refuted, violation) in &self.refuted {
            let is_new = !anomalies.contains(&name_of(violation));
            if matches!(violation, Violation::Cycle(_)) && level.implies(*refuted) && is_new {
                anomalies.push(name_of(violation));
            }
        }
        let is_implied = |level: &IsolationLevel| {
            self.holding.iter().any(|other| other != level && other.implies(*level))
        };
        let names = |levels: &mut dyn Iterator<Item = &IsolationLevel>| {
            levels.filter(|it| !is_implied(it)).map(|it| it.name()).collect::<Vec<_>>().join(", ")
        };
        let refuted = names(&mut self.refuted.iter().map(|(level, _)| level));
        let holding = Some(names(&mut self.holding.iter())).filter(|names| !names.is_empty());
        let mut lines = vec![
            format!("anomalies: {}", anomalies.join(", ")),
            format!("refuted, with all stronger levels: {refuted}"),
            format!("strongest levels that hold: {}", holding.as_deref().unwrap_or("none")),
        ];
        let undecided = names(&mut self.undecided.iter());
        if !undecided.is_empty() {
            lines.push(format!("not decided within the limits: {undecided}"));
        }
        lines
    }
}
