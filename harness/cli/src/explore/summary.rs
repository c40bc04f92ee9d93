//! Texts for the results of an exploration.

use tribunal_explore::{NodeView, Search, Setup, Stop, Trail, Walked};
use tribunal_history::with_thousands;
use tribunal_reports::text_table::{align, push_row};

/// Cost of an exploration.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cost {
    pub(super) seconds: f64,
    /// Peak memory in bytes.
    pub(super) memory: u64,
}

impl Cost {
    fn describe(self) -> String {
        format!("{:.1} s, at most {} MiB", self.seconds, with_thousands(self.memory >> 20))
    }
}

/// Description of the explored system, its bugs and its bounds.
pub(super) fn subject(setup: &Setup) -> String {
    let bugs = match setup.bugs.names() {
        [] => "no bug planted".to_owned(),
        names => format!("planted: {}", names.join(", ")),
    };
    let Setup { nodes, bounds, start, .. } = setup;
    let system = &setup.system;
    format!("{system}, {nodes} nodes, from {}, {bugs}\n  within {bounds}", start.as_str())
}

/// Reason for stopping a search.
pub(super) const fn reason(stop: Stop) -> &'static str {
    match stop {
        Stop::States => "limit of --states",
        Stop::Depth => "limit of --depth",
        Stop::Time => "limit of --time-limit",
        Stop::Memory => "limit of --memory",
        Stop::Interrupted => "interrupted",
    }
}

/// Text for a search that visited all states.
pub(super) fn exhausted(search: &Search, cost: Cost) -> String {
    format!(
        "EXHAUSTED: every state within these bounds was visited, and none violates a property\n  \
         {} states, {} steps between them, at most {} steps from the start; {}\n  \
         States are identified by 64-bit digests. The chance that two states had the same digest, \
         so that\n  successors of one were missed, is about 1 in {}.\n  \
         Runs beyond the bounds were not checked.",
        with_thousands(search.states),
        with_thousands(search.steps),
        search.complete_depth,
        cost.describe(),
        odds(search.states),
    )
}

/// Text for a search that was stopped.
pub(super) fn stopped(search: &Search, stop: Stop, cost: Cost) -> String {
    format!(
        "UNKNOWN: stopped at {} states ({}): nothing is proved\n  \
         No run of up to {} steps violates a property; longer runs were not all checked.\n  \
         {} states reached, {} steps between them; {}",
        with_thousands(search.visited),
        reason(stop),
        search.complete_depth,
        with_thousands(search.states),
        with_thousands(search.steps),
        cost.describe(),
    )
}

/// Text for random walks without a violation.
pub(super) fn walked(walked: &Walked, cost: Cost) -> String {
    let stopped = walked.stopped.map(|stop| format!(" (stopped: {})", reason(stop)));
    format!(
        "UNKNOWN: {} random runs without a violation{}: nothing is proved\n  {} steps in total; {}",
        with_thousands(walked.walks),
        stopped.unwrap_or_default(),
        with_thousands(walked.steps),
        cost.describe(),
    )
}

/// Text for a violation found by a search.
pub(super) fn found(search: &Search, trail: &Trail, cost: Cost) -> String {
    format!(
        "{}\n  after {} steps; no shorter run violates a property. {} states reached; {}",
        violation(trail),
        trail.steps.len(),
        with_thousands(search.states),
        cost.describe(),
    )
}

/// Text for a violation found by a random walk.
pub(super) fn found_by_walk(number: u64, walked: &Walked, trail: &Trail, cost: Cost) -> String {
    format!(
        "{}\n  after {} steps: random run {} ({} steps walked in total) without its \
         unnecessary\n  steps; there may be a shorter run. {}",
        violation(trail),
        trail.steps.len(),
        with_thousands(number + 1),
        with_thousands(walked.steps),
        cost.describe(),
    )
}

/// Violated property and its description.
pub(super) fn violation(trail: &Trail) -> String {
    format!("INVALID: {}: {}", trail.broken.property, trail.broken.words)
}

/// Table with the state of all nodes after each step. A cell shows the node's term, `L` if it is
/// leader, the terms of its committed entries, `|`, the terms of its other entries, and `*` for
/// each unsynced record.
pub(super) fn table(trail: &Trail) -> String {
    let row = |number: &str, cells: Vec<String>, words: &str| {
        [vec![format!("{number:>4}")], cells, vec![words.to_owned()]].concat()
    };
    let cells = |nodes: &[NodeView]| nodes.iter().map(cell).collect::<Vec<_>>();
    let heads: Vec<_> = trail.start.iter().map(|view| view.node.to_string()).collect();
    let mut rows = vec![row("", heads, ""), row("0", cells(&trail.start), "")];
    for (number, entry) in (1..).zip(&trail.steps) {
        rows.push(row(&format!("{number}"), cells(&entry.nodes), &entry.words));
    }
    align(&mut rows, 0..1);
    let mut text = String::new();
    for row in &rows {
        push_row(&mut text, row);
    }
    text + "  cells: term, L for leader, [terms of committed entries | of others], * for each unsynced record"
}

fn cell(view: &NodeView) -> String {
    let NodeView { term, leads, log, committed, unsynced, .. } = view;
    let length = log.len() as u64;
    // The commit index also counts compacted entries, which the log no longer contains.
    let committed = (*committed).min(length) as usize;
    let terms = |terms: &[u64]| terms.iter().map(u64::to_string).collect::<Vec<_>>().join(" ");
    let leads = if *leads { "L" } else { "" };
    let (kept, open) = (terms(&log[..committed]), terms(&log[committed..]));
    format!("{term}{leads} [{kept}|{open}]{}", "*".repeat(*unsynced))
}

/// Expected number of searches of this size for each one in which two states have the same 64-bit
/// digest (birthday problem).
fn odds(states: u64) -> String {
    let pairs = u128::from(states) * u128::from(states) / 2;
    let odds = (1_u128 << 64).checked_div(pairs).unwrap_or(u128::MAX);
    with_thousands(u64::try_from(odds).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn odds_match_the_birthday_problem() {
        assert_eq!(odds(1_000_000), "36,893,488");
        assert_eq!(odds(u64::MAX), "0");
    }
}
