//! Numbers of nodes that a hunt gives to unmodified programs.

use std::collections::BTreeSet;

use tribunal_engine::RunLog;

use super::Search;
use crate::one_run::plan::PreparedTest;
use crate::one_run::settings::Settings;

/// Largest number that a hunt chooses by itself.
const MANY: u16 = 5;

/// Numbers that the system states. The default range of a folder is only a guess, and a cluster
/// that cannot start would fail the hunt.
pub(super) fn stated(usual: &PreparedTest) -> BTreeSet<u16> {
    let range = usual.system.nodes();
    if is_guessed(usual) { [range.default].into() } else { (range.min..=range.max).collect() }
}

/// Larger number for a folder whose usual single node has no links to cut, if the hunt may choose.
pub(super) fn instead_of_one(given: &Settings, usual: &PreparedTest) -> Option<u16> {
    let is_free = given.nodes.is_none() && !usual.cluster.has_hosts();
    (is_free && usual.plan.nodes == 1 && usual.system.folder().is_some()).then_some(())?;
    stated(usual).range(2..=MANY).next_back().copied()
}

fn is_guessed(usual: &PreparedTest) -> bool {
    let range = usual.system.nodes();
    range.min < range.max && usual.system.folder().is_some_and(|it| !it.states_nodes())
}

impl Search {
    /// Adds the numbers with which runs in the store have served clients.
    pub(crate) fn with_stored_sizes(mut self) -> Search {
        if is_guessed(&self.usual) {
            let (lines, _) = RunLog::of(&self.usual.context.store).read().unwrap_or_default();
            let served = lines.iter().filter(|it| it.system == self.usual.plan.system && it.ok > 0);
            self.sizes.extend(served.map(|line| line.nodes));
        }
        self
    }

    /// Advice, if the hunt cannot vary the number only because the folder states none.
    pub(crate) fn note_on_nodes(&self) -> Option<String> {
        let is_free = self.given.nodes.is_none()
            && !self.usual.cluster.has_hosts()
            && self.usual.sites.selector.is_none();
        (is_free && is_guessed(&self.usual) && self.sizes.len() == 1).then(|| {
            let nodes = self.usual.plan.nodes;
            format!(
                "all runs have {nodes} nodes; state `nodes` in system.toml to try other numbers"
            )
        })
    }

    /// Larger number, if the user has named a fault that the usual single node cannot have.
    pub(super) fn nodes_for_given_faults(&self) -> Option<u16> {
        instead_of_one(&self.given, &self.usual).filter(|_| self.menu.needs_more_nodes(&self.usual))
    }

    pub(super) fn fewest_nodes(&self) -> u16 {
        self.sizes.first().copied().unwrap_or(self.usual.plan.nodes)
    }

    pub(super) fn many_nodes(&self) -> u16 {
        self.sizes.range(..=MANY).copied().fold(self.usual.system.nodes().default, u16::max)
    }
}
