//! The sentence about roles. Reports of roles arrive late, so it says only what nodes reported.
//!
//! Two leaders are no violation by themselves. They are told if an answer of the story fell into
//! their overlap, or if a long overlap reached into the counterexample. Only a simulation sees
//! every change of a role, so only its story says that both nodes led.

use tribunal_history::{
    Leadership, Nanos, NodeEvent, NodeId, NodeState, Note, Record, Role, leaderships,
};

use super::Scene;
use crate::text::seconds;

/// Number of leaderships before the violation that are compared.
const LEADERSHIPS_MAX: usize = 64;
/// Shortest overlap that is told although no answer of the story fell into it.
const OVERLAP_MIN: Nanos = Nanos::from_secs(1);

/// Two leaders of one group while the violation came about. Only a simulation sees each change of
/// a role; a live node may step down and not answer the question for its role.
pub(super) fn two_leaders(record: &Record, scene: &Scene, is_simulated: bool) -> Option<String> {
    let end = |it: &Leadership| it.until.unwrap_or(Nanos::MAX);
    let mut all = leaderships(&record.node_events);
    all.retain(|it| it.from <= scene.at && end(it) >= scene.from);
    let all = &all[all.len().saturating_sub(LEADERSHIPS_MAX)..];
    let pairs =
        all.iter().enumerate().flat_map(|(at, new)| all[..at].iter().map(move |old| (old, new)));
    let overlaps = pairs.filter_map(|(old, new)| {
        let until = end(old).min(end(new));
        let is_met = scene.actors.iter().any(|(_, at)| (new.from..until).contains(at));
        let length = until.since(new.from);
        let counts = are_peers(record, old.node, new.node) && (is_met || length >= OVERLAP_MIN);
        counts.then_some(((is_met, length), old, new, until))
    });
    let (_, old, new, until) = overlaps.max_by_key(|it| it.0)?;
    let until = if until == Nanos::MAX { "the run ended".into() } else { seconds(until) };
    let rival = match is_simulated {
        true => format!("was leader too by its last report: two leaders until {until}"),
        false => format!(
            "had last reported the same; that report stood until {until}, but may have been \
             outdated"
        ),
    };
    Some(format!(
        "{} reported itself leader at {}, while {} {rival}",
        Past::of(record, new.node, new.from).subject(),
        seconds(new.from),
        old.node,
    ))
}

/// Last restart and role of the accused node, and a new leader during the counterexample.
pub(super) fn role(record: &Record, scene: &Scene) -> Option<String> {
    let (node, at) = *scene.actors.first()?;
    let past = Past::of(record, node, at);
    let own = past.role.map(|(role, since)| {
        format!("{} reported itself {role} at {}", past.subject(), seconds(since))
    });
    let mut leaders = leaderships(&record.node_events).into_iter();
    let leader = leaders
        .rfind(|it| it.from <= scene.at && (it.node == node || are_peers(record, it.node, node)));
    let leader = leader.filter(|it| it.node != node || it.from > at);
    let leader =
        leader.map(|it| format!("{} reported itself leader at {}", it.node, seconds(it.from)));
    let parts: Vec<String> = own.into_iter().chain(leader).collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Last role that the accused node had reported.
pub(super) fn brief(record: &Record, scene: &Scene) -> Option<String> {
    let (node, at) = *scene.actors.first()?;
    let (role, _) = Past::of(record, node, at).role?;
    Some(format!("{node} had last reported itself {role}"))
}

fn are_peers(record: &Record, one: NodeId, other: NodeId) -> bool {
    one != other && record.test().group_name(one) == record.test().group_name(other)
}

/// Facts about a node's current process.
struct Past {
    node: NodeId,
    /// Time at which it was ready, unless it is the node's first.
    restarted: Option<Nanos>,
    /// Its role, with the first report of it.
    role: Option<(Role, Nanos)>,
}

impl Past {
    fn of(record: &Record, wanted: NodeId, at: Nanos) -> Past {
        let mut past = Past { node: wanted, restarted: None, role: None };
        let mut was_down = false;
        for event in &record.node_events {
            let (NodeEvent::State { time, node, .. } | NodeEvent::Note { time, node, .. }) = event;
            match event {
                _ if *node != wanted || *time > at => {}
                // A crash at this very time is the violation, so its process still counts.
                NodeEvent::State { state: NodeState::Down, .. } if *time < at => {
                    (was_down, past.restarted, past.role) = (true, None, None);
                }
                NodeEvent::State { state: NodeState::Running, .. } if was_down => {
                    (was_down, past.restarted) = (false, Some(*time));
                }
                NodeEvent::Note { note: Note::Role { role, .. }, .. } => {
                    past.role = past.role.filter(|it| it.0 == *role).or(Some((*role, *time)));
                }
                _ => {}
            }
        }
        past
    }

    fn subject(&self) -> String {
        match self.restarted {
            Some(at) => format!("{} was back by {} and", self.node, seconds(at)),
            None => self.node.to_string(),
        }
    }
}
