//! Decides whether the count of one kind of line differs from those of other runs or nodes.

use serde::Serialize;

use super::profile::Exposure;

/// Number of lines of one kind in a run or on a node.
pub(super) type Sample = (u64, Exposure);

/// Way in which a count differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Change {
    New,
    /// At most a quarter of the others have the kind.
    Rare,
    Missing,
    MoreOften,
    LessOften,
}

impl Change {
    pub(super) const fn words(self) -> &'static str {
        match self {
            Change::New => "new",
            Change::Rare => "rare",
            Change::Missing => "missing",
            Change::MoreOften => "more often",
            Change::LessOften => "less often",
        }
    }

    pub(super) const fn is_increase(self) -> bool {
        !matches!(self, Change::Missing | Change::LessOften)
    }
}

/// Difference of one count from the others.
pub(super) struct Difference {
    pub(super) change: Change,
    /// From 0 to 1. It orders clues, and is no probability.
    pub(super) weight: f64,
    /// Count by a rule that all others follow, such as one line for each start.
    pub(super) expected: Option<u64>,
}

/// `None` if the count is usual, or if a longer run or more restarts can explain it.
pub(super) fn difference((count, own): Sample, others: &[Sample]) -> Option<Difference> {
    let having = others.iter().filter(|it| it.0 > 0).count();
    let expected = expected_counts(own, others);
    if others.is_empty() || expected.contains(&count) || count == 0 && having == 0 {
        return None;
    }
    let share = having as f64 / others.len() as f64;
    let scaled = others.iter().flat_map(|it| ratios(own, it.1).map(|by| by * it.0 as f64));
    let (least, most) = (scaled.clone().fold(f64::MAX, f64::min), scaled.fold(0.0, f64::max));
    // Two equal counts may be chance, and ten are a rule.
    let regularity = 1.0 - 1.0 / others.len() as f64;
    let (seen, expected) = (count as f64, expected.first().copied());
    let (change, weight) = match expected {
        _ if having == 0 => (Change::New, 1.0),
        _ if count == 0 && share >= 0.75 => (Change::Missing, 0.9 * share * share),
        _ if count == 0 => return None,
        _ if share <= 0.25 => (Change::Rare, 0.8 - share),
        Some(expected) if count > expected => (Change::MoreOften, 0.9 * regularity),
        Some(_) => (Change::LessOften, 0.9 * regularity),
        None if seen >= 2.0 * most => (Change::MoreOften, 0.8 * (1.0 - most / seen)),
        None if 2.0 * seen <= least => (Change::LessOften, 0.6 * (1.0 - seen / least)),
        None => return None,
    };
    Some(Difference { change, weight, expected })
}

/// Counts that follow if all others have the same number for each start, restart, node, fault or
/// run.
fn expected_counts(own: Exposure, others: &[Sample]) -> Vec<u64> {
    let units =
        |it: Exposure| [it.nodes.saturating_add(it.restarts), it.restarts, it.nodes, it.faults, 1];
    let expected = units(own).into_iter().enumerate().filter_map(|(unit, own)| {
        let each = others.iter().find_map(|it| it.0.checked_div(units(it.1)[unit]))?;
        let is_rule = others.iter().all(|it| each.checked_mul(units(it.1)[unit]) == Some(it.0));
        (is_rule && each > 0 && others.len() > 1).then_some(each.saturating_mul(own))
    });
    expected.collect()
}

/// Factors by which a count may differ between two exposures.
fn ratios(own: Exposure, other: Exposure) -> [f64; 7] {
    let measures = |it: Exposure| {
        let starts = it.nodes.saturating_add(it.restarts);
        [1, it.nodes, starts, it.restarts, it.faults, it.operations, it.lasted.0]
    };
    let (own, other) = (measures(own), measures(other));
    std::array::from_fn(|at| own[at].max(1) as f64 / other[at].max(1) as f64)
}
