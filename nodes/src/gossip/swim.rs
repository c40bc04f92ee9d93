//! Membership by SWIM: pings, indirect pings, suspicion and incarnations (§3, §4.2, §4.3).
//!
//! Two rules go beyond the paper, which never speaks to the dead: they are pinged now and then, and
//! *alive* with a higher incarnation beats *dead*. So the sides of a partition meet again. A cluster
//! has at most nine nodes, so every message contains the whole list instead of the latest news.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{NodeId, Note, Random, Suspicion};

use super::bugs::{INCARNATION_RESET, NO_REVIVAL};
use super::{DECLARED_DEAD, INDIRECT_ACK, REFUTED};
use crate::Config;
use crate::failure_detector::SERVER_SUSPECTED;

/// Number of members that are asked to ping a silent one.
const HELPERS: usize = 2;
/// Number of periods between two pings of dead members.
const REVIVAL_PERIODS: u64 = 3;

/// State of a member. With equal incarnations, a later one beats an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Health {
    Alive,
    Suspected,
    Dead,
}

/// Incarnation and state of each member. The greater pair is the newer news.
pub(super) type News = BTreeMap<NodeId, (u64, Health)>;

/// Message about the ping of `target` that `origin` began in this period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Probe {
    pub(super) is_ack: bool,
    origin: NodeId,
    target: NodeId,
    period: u64,
}

/// Messages and notes of a step.
#[derive(Debug, Default)]
pub(super) struct Output {
    pub(super) probes: Vec<(NodeId, Probe)>,
    pub(super) notes: Vec<Note>,
}

/// List of members of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Swim {
    me: NodeId,
    pub(super) news: News,
    period: u64,
    /// Members that this round has yet to ping, in random order.
    round: Vec<NodeId>,
    /// Member that has not answered this period's ping.
    awaited: Option<NodeId>,
    /// Period in which each suspected member is declared dead.
    deadlines: BTreeMap<NodeId, u64>,
    suspicion_periods: u64,
    no_revival: bool,
    incarnation_reset: bool,
}

impl Swim {
    /// Creates the list of a node that takes all members for alive. It learns its own incarnation
    /// from the others.
    pub(super) fn new(config: &Config, me: NodeId) -> Swim {
        Swim {
            me,
            news: config.nodes.iter().map(|node| (*node, (0, Health::Alive))).collect(),
            period: 0,
            round: Vec::new(),
            awaited: None,
            deadlines: BTreeMap::new(),
            suspicion_periods: config.gossip.suspicion_periods.into(),
            no_revival: config.bugs.has(NO_REVIVAL.name),
            incarnation_reset: config.bugs.has(INCARNATION_RESET.name),
        }
    }

    /// Reports the first opinion about each other member.
    pub(super) fn start(&self, out: &mut Output) {
        let trust = |node| Suspicion { node, is_suspected: false }.note();
        out.notes.extend(self.others(false).into_iter().map(trust));
    }

    /// Members that are not dead, including this one.
    pub(super) fn members(&self) -> impl Iterator<Item = NodeId> {
        self.news.iter().filter(|(_, it)| it.1 != Health::Dead).map(|(node, _)| *node)
    }

    fn others(&self, are_dead: bool) -> Vec<NodeId> {
        let others = self.news.iter().filter(|(node, _)| **node != self.me);
        others.filter(|(_, it)| (it.1 == Health::Dead) == are_dead).map(|(node, _)| *node).collect()
    }

    /// Ends a period and begins the next. Returns the member that it pings.
    pub(super) fn next_period(&mut self, random: &mut Random, out: &mut Output) -> Option<NodeId> {
        self.period += 1;
        if let Some(silent) = self.awaited.take() {
            self.learn(silent, (self.news[&silent].0, Health::Suspected), out);
        }
        let due = self.deadlines.iter().filter(|(_, deadline)| **deadline <= self.period);
        for node in due.map(|(node, _)| *node).collect::<Vec<_>>() {
            self.learn(node, (self.news[&node].0, Health::Dead), out);
            out.notes.push(Note::Mark(DECLARED_DEAD));
        }
        if self.period.is_multiple_of(REVIVAL_PERIODS) && !self.no_revival {
            out.probes.extend(random.pick(&self.others(true)).map(|it| (*it, self.ping(*it))));
        }
        self.round.retain(|node| self.news[node].1 != Health::Dead);
        if self.round.is_empty() {
            self.round = self.others(false);
            random.shuffle(&mut self.round);
        }
        self.awaited = self.round.pop();
        out.probes.extend(self.awaited.map(|target| (target, self.ping(target))));
        self.awaited
    }

    /// Asks others to ping the member that has not answered yet.
    pub(super) fn ask_helpers(&self, random: &mut Random, out: &mut Output) {
        let Some(target) = self.awaited else { return };
        let mut helpers = self.others(false);
        helpers.retain(|node| *node != target);
        random.shuffle(&mut helpers);
        out.probes.extend(helpers.into_iter().take(HELPERS).map(|it| (it, self.ping(target))));
    }

    const fn ping(&self, target: NodeId) -> Probe {
        Probe { is_ack: false, origin: self.me, target, period: self.period }
    }

    pub(super) fn on_probe(&mut self, from: NodeId, probe: Probe, news: &News, out: &mut Output) {
        for (node, news) in news {
            self.learn(*node, *news, out);
        }
        let Probe { is_ack, origin, target, period } = probe;
        match (is_ack, if is_ack { origin } else { target }) {
            (false, receiver) if receiver == self.me => {
                out.probes.push((from, Probe { is_ack: true, ..probe }));
            }
            (true, receiver) if receiver == self.me => {
                let is_awaited = self.awaited.take_if(|it| (*it, self.period) == (target, period));
                if is_awaited.is_some() && from != target {
                    out.notes.push(Note::Mark(INDIRECT_ACK));
                }
            }
            (_, receiver) => out.probes.push((receiver, probe)),
        }
    }

    /// Adopts news about a member if it is newer. Only a member raises its own incarnation.
    fn learn(&mut self, node: NodeId, (incarnation, health): (u64, Health), out: &mut Output) {
        let Some(known) = self.news.get_mut(&node).filter(|it| (incarnation, health) > **it) else {
            return;
        };
        if node == self.me {
            if !self.incarnation_reset || incarnation == known.0 {
                known.0 = incarnation.saturating_add((health != Health::Alive).into());
                out.notes.extend((health != Health::Alive).then_some(Note::Mark(REFUTED)));
            }
            return;
        }
        let is_suspected = health != Health::Alive;
        if is_suspected != (known.1 != Health::Alive) {
            out.notes.push(Suspicion { node, is_suspected }.note());
            out.notes.extend(is_suspected.then_some(Note::Mark(SERVER_SUSPECTED)));
        }
        *known = (incarnation, health);
        match health {
            Health::Suspected => self.deadlines.insert(node, self.period + self.suspicion_periods),
            Health::Alive | Health::Dead => self.deadlines.remove(&node),
        };
    }
}
