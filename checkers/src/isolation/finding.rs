//! Findings of a check: the verdict on the level, each anomaly, and which other levels hold.

use tribunal_history::{Call, Cost, DetailKind, Finding, History, ValueId, Verdict};

use super::decide::{Analysis, Meter, Obstacle};
use super::execution::Execution;
use super::explanation::explain;
use super::level::{Base, Order};
use super::predicates;
use super::replay::replay;
use super::violations::{Violation, Violations};
use super::{Isolation, IsolationLevel, visibility};
use crate::checker::plain_finding;
use crate::count::{plural, with_thousands};
use crate::{Budget, Checker};

/// Result for transactions that belong together.
#[derive(Default)]
pub(super) struct Judged {
    /// Violations, and reasons why the level is not decided. Empty if the level holds.
    pub findings: Vec<Finding>,
    /// Number of committed transactions, if the level holds.
    pub committed: u64,
    pub cost: Cost,
    /// Whether the transactions have predicate reads, and the level ignores the keys they missed.
    pub allows_phantoms: bool,
}

/// Judges these calls of a history.
pub(super) fn judged(
    checker: &Isolation,
    calls: (&History, Vec<Call>),
    initial: ValueId,
    budget: &Budget<'_>,
) -> Judged {
    if let Some(level) = checker.level.shortcut() {
        let stronger = judged(&Isolation { level, ..*checker }, calls.clone(), initial, budget);
        if stronger.findings.is_empty() {
            return stronger;
        }
    }
    let (meter, mut judged) = (Meter::new(budget), Judged::default());
    let result = match predicates::are_used(checker, calls.0, &calls.1) {
        true => predicates::judge(checker, calls, initial, &meter, &mut judged),
        false => Analysis::of(checker, calls, initial, &meter)
            .and_then(|analysis| judge(&analysis, checker, &meter, &mut judged)),
    };
    judged.findings.extend(result.err().map(|obstacle| undecided(checker, obstacle)));
    (judged.cost.states, judged.cost.bytes) = (meter.states.get(), meter.bytes.get());
    judged
}

/// Findings of a result, at least one. Each has the cost of the whole check.
pub(super) fn summarised(checker: &Isolation, judged: Judged) -> Vec<Finding> {
    let Judged { mut findings, committed, cost, allows_phantoms } = judged;
    if findings.is_empty() {
        let transactions = plural(committed, "committed transaction");
        let (verdict, summary) = match committed {
            0 => (Verdict::Unknown, "no transaction is known to have committed".to_owned()),
            _ => (Verdict::Valid, format!("{} holds for {transactions}", checker.level)),
        };
        let mut finding = plain_finding(checker.name(), verdict, summary, cost);
        if verdict == Verdict::Valid {
            finding.details = not_judged(checker.level);
            finding.details.extend(allows_phantoms.then(|| {
                DetailKind::NotJudged.line("phantoms: the keys that a read did not find")
            }));
            // Another level of the list may forbid what this one allows.
            if checker.levels.is_some_and(|levels| levels.iter().count() > 1) {
                finding
                    .details
                    .iter_mut()
                    .for_each(|it| *it += &format!(" (at {})", checker.level));
            }
        }
        findings.push(finding);
    }
    findings.iter_mut().for_each(|finding| finding.cost = cost);
    findings
}

fn undecided(checker: &Isolation, obstacle: Obstacle) -> Finding {
    let summary = format!("{} is not decided: {obstacle}", checker.level);
    let mut finding = plain_finding(checker.name(), Verdict::Unknown, summary, Cost::default());
    match obstacle {
        Obstacle::Malformed(malformed) => finding.misfit = Some(malformed.misfit()),
        Obstacle::Defect(_) => finding.anomaly = Finding::DEFECT.to_owned(),
        Obstacle::Bytes(_) | Obstacle::States(_) | Obstacle::Stopped => {}
    }
    finding
}

/// Lines that name what a level allows.
fn not_judged(level: IsolationLevel) -> Vec<String> {
    let reads = match level.base {
        Base::NothingInvented => Some("anything but the origin of the values that were read"),
        Base::ReadUncommitted => {
            Some("whether reads are committed and current, and whether the lists of a key agree")
        }
        Base::ReadCommitted => {
            Some("lost updates, and reads that miss writes, even those of their own transaction")
        }
        Base::CursorStability => {
            Some("reads that miss writes to keys which their transaction does not write")
        }
        Base::MonotonicAtomicView => {
            Some("lost updates, and reads that miss a transaction which only later reads show")
        }
        Base::ConsistentView => Some(
            "write skew, long forks, and whether a read shows the writes of its own transaction",
        ),
        Base::ReadAtomic | Base::Causal => Some("lost updates, write skew and long forks"),
        Base::UpdateAtomic => Some("write skew, long forks, and reads that miss indirect causes"),
        Base::ParallelSnapshot => Some("write skew and long forks"),
        Base::Prefix => Some("lost updates and write skew"),
        Base::RepeatableRead => Some("whether a read shows the writes of its own transaction"),
        Base::Snapshot => Some("write skew"),
        Base::Serializable => None,
    };
    let order = match level.order {
        _ if level.base == Base::NothingInvented => None,
        Order::None => Some("the order of each process, and real time"),
        Order::Process => Some("real time between processes"),
        Order::Realtime => None,
    };
    reads.into_iter().chain(order).map(|what| DetailKind::NotJudged.line(what)).collect()
}

/// Adds the violations of the level to `judged`, or else the number of committed transactions.
pub(super) fn judge(
    analysis: &Analysis<'_>,
    checker: &Isolation,
    meter: &Meter<'_>,
    judged: &mut Judged,
) -> Result<(), Obstacle> {
    let (level, shared_bytes) = (checker.level, meter.bytes.get());
    judged.cost.operations = analysis.all.len().into();
    judged.cost.keys = analysis.all.keys.len() as u64;
    let mut proof = None;
    if analysis.reads.anomalies.forbidden_by(level.base).next().is_none() {
        let mut accept = |execution: Execution<'_>| {
            // The memory of the search is free again.
            let peak_bytes = meter.bytes.replace(shared_bytes);
            let result = replay(&analysis.all, (level, checker.inference), &execution, meter);
            meter.bytes.set(meter.bytes.get().max(peak_bytes));
            result.map(|()| judged.committed = execution.commits.len() as u64)
        };
        // Where few reads are stale, the order of the dependencies alone often has the level. Its
        // replay costs much less than the search for the writes that each read must see.
        if visibility::needs_order(analysis, level.base)
            && let Ok(guess) =
                analysis.execution(level.with(Base::ReadCommitted, level.order), meter)?
        {
            match accept(guess) {
                Err(Obstacle::Defect(_)) => meter.bytes.set(shared_bytes),
                other => return other,
            }
        }
        match analysis.execution(level, meter)? {
            Err(found) => proof = Some(found),
            Ok(execution) => return accept(execution),
        }
    }
    let peak_bytes = meter.bytes.get();
    let violations = Violations::of(analysis, (level, proof), meter, shared_bytes);
    meter.bytes.set(peak_bytes);
    let violations = violations?;
    for (refuted, violation) in &violations.found {
        let explanation = explain(analysis, *refuted, violation);
        let summary = format!("{level} does not hold: {}", explanation.headline);
        let mut finding = plain_finding(checker.name(), Verdict::Invalid, summary, Cost::default());
        finding.anomaly = violation.name(analysis, *refuted).to_owned();
        finding.subject = explanation.subject;
        finding.at = explanation.at;
        if judged.findings.is_empty() {
            finding.details = details(analysis, level, &violations);
        }
        if let Violation::Cycle(proof) = violation {
            let name = proof.name_in_elle(&analysis.all, *refuted);
            finding.details.extend(name.map(|name| format!("name in Elle: {name}")));
        }
        // Terminal and Markdown show only the witness.
        let mut witness = explanation.witness;
        witness.words.extend(finding.details.iter().cloned());
        finding.witness = Some(witness);
        judged.findings.push(finding);
    }
    if !violations.open.is_empty() {
        let open = violations.open.join(", ");
        let line =
            DetailKind::NotJudged.line(format!("further anomalies within the limits: {open}"));
        add_line(&mut judged.findings[0], line);
    }
    // A claim may allow the anomalies that were found before the stop.
    if violations.is_stopped { Err(Obstacle::Stopped) } else { Ok(()) }
}

/// Adds a detail to a violation, and to its witness, which is all that the terminal shows.
pub(super) fn add_line(finding: &mut Finding, line: String) {
    finding.witness.iter_mut().for_each(|witness| witness.words.push(line.clone()));
    finding.details.push(line);
}

/// Lines about the anomalies that `level` forbids, and about the other levels.
fn details(analysis: &Analysis<'_>, level: IsolationLevel, all: &Violations<'_>) -> Vec<String> {
    let direct = analysis.reads.anomalies.forbidden_by(level.base);
    let mut anomalies: Vec<String> =
        direct.map(|(it, count)| format!("{} ({})", it.name(), with_thousands(*count))).collect();
    let cycles = all.found.iter().filter(|(_, it)| matches!(it, Violation::Cycle(_)));
    anomalies.extend(cycles.map(|(refuted, it)| it.name(analysis, *refuted).to_owned()));
    // Each level would need its own choice of the versions that predicate reads saw.
    if analysis.all.has_predicates {
        return vec![format!("anomalies: {}", anomalies.join(", "))];
    }
    let names = |levels: &[IsolationLevel]| {
        levels.iter().map(|level| level.name()).collect::<Vec<_>>().join(", ")
    };
    let history = analysis.all.history;
    let holding = match &all.holding[..] {
        [] => "none".to_owned(),
        _ if !history.is_whole() => {
            "not known, because only a part of the history was judged at other levels".to_owned()
        }
        levels if history.events().iter().all(|event| event.key.is_nil()) => names(levels),
        levels => format!("{}, for this independent key alone", names(levels)),
    };
    let mut lines = vec![
        format!("anomalies: {}", anomalies.join(", ")),
        format!("refuted, with all stronger levels: {}", names(&all.refuted)),
        format!("strongest levels that hold: {holding}"),
    ];
    if !all.undecided.is_empty() {
        lines.push(format!("not decided within the limits: {}", names(&all.undecided)));
    }
    lines
}
