//! Independent transactions: those with the same key of the operation are a history of their own.

use tribunal_history::{Call, Cost, DetailKind, Finding, History, ValueId, Verdict};

use super::Isolation;
use super::finding::{Judged, judged, summarised};
use crate::Budget;
use crate::count::plural;
use crate::models::text::show;

/// Findings about all transactions. Of each anomaly, only the first key with it has a finding.
pub(super) fn findings(
    checker: &Isolation,
    history: &History,
    initial: ValueId,
    budget: &Budget<'_>,
) -> Vec<Finding> {
    let mut calls = history.calls();
    if calls.iter().all(|call| call.key.is_nil()) {
        return summarised(checker, judged(checker, (history, calls), initial, budget));
    }
    calls.sort_by_key(|call| call.key);
    let mut parts: Vec<&[Call]> = calls.chunk_by(|one, other| one.key == other.key).collect();
    parts.sort_by_key(|part| part[0].invoked);
    let (mut all, mut violated) = (Judged::default(), 0);
    for part in &parts {
        let one = judged(checker, (history, part.to_vec()), initial, budget);
        violated += u64::from(one.findings.iter().any(|it| it.verdict == Verdict::Invalid));
        all.committed += one.committed;
        all.allows_phantoms |= one.allows_phantoms;
        all.cost = Cost {
            operations: all.cost.operations + one.cost.operations,
            keys: all.cost.keys + one.cost.keys,
            states: all.cost.states + one.cost.states,
            bytes: all.cost.bytes.max(one.cost.bytes),
        };
        for mut finding in one.findings {
            let is_like = |known: &Finding| {
                known.anomaly == finding.anomaly
                    && known.misfit.is_some() == finding.misfit.is_some()
            };
            if !all.findings.iter().any(is_like) {
                let key = format!("independent key {}", show(part[0].key, history.values()));
                finding.subject = match finding.subject.is_empty() {
                    true => key,
                    false => format!("{key}, {}", finding.subject),
                };
                all.findings.push(finding);
            }
        }
    }
    all.findings.sort_by_key(|finding| std::cmp::Reverse(finding.verdict));
    let mut findings = summarised(checker, all);
    let keys = plural(parts.len() as u64, "independent key");
    let first = &mut findings[0];
    first.details.push(match first.verdict {
        Verdict::Invalid => format!("{} fails for {violated} of {keys}", checker.level),
        _ => DetailKind::NotJudged.line(format!("the order of transactions across {keys}")),
    });
    findings
}
