//! The checker `one-at-a-time`: reports nodes that led at the same time.

use tribunal_history::properties::ONE_AT_A_TIME;
use tribunal_history::{Cost, Finding, Leadership, Nanos, Record, Verdict, leaderships};

use crate::{Budget, Checker};

/// Maximum number of overlaps in the details.
const LISTED_MAX: usize = 20;

/// Checker for *one leader at a time*: reports two nodes that led at once, whatever their terms.
///
/// A node leads from its first report as leader until it reports another role or exits. A paused
/// node still leads, because it acts as a leader when it continues.
///
/// Reports of a live cluster arrive late, so overlaps that last no longer than `report_delay` are
/// ignored. Without a violation the checker returns no finding, because a run whose nodes report no
/// roles proves nothing. O(n · m) for n leaderships, of which m last at the same time.
#[derive(Clone, Copy, Debug)]
pub struct OneAtATime {
    report_delay: Nanos,
}

impl OneAtATime {
    /// Largest expected delay of a report from a node of a live cluster.
    pub const LIVE_DELAY: Nanos = Nanos::from_millis(200);

    /// Checker for records in which reports of nodes are at most this late: [`Nanos::ZERO`] for
    /// simulations, [`OneAtATime::LIVE_DELAY`] for live clusters.
    pub const fn new(report_delay: Nanos) -> OneAtATime {
        OneAtATime { report_delay }
    }
}

/// Two nodes that led at the same time.
struct Overlap {
    first: Leadership,
    second: Leadership,
    /// End of the overlap; `None` if it lasted until the end of the record.
    until: Option<Nanos>,
}

impl Checker for OneAtATime {
    fn name(&self) -> &'static str {
        ONE_AT_A_TIME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["two leaders"]
    }

    fn check(&self, record: &Record, _budget: &Budget<'_>) -> Vec<Finding> {
        let overlaps = self.overlaps(record);
        let Some(worst) = overlaps.first() else { return Vec::new() };
        let mut details: Vec<String> = overlaps.iter().take(LISTED_MAX).map(describe).collect();
        if overlaps.len() > LISTED_MAX {
            details.push(format!("and {} more times", overlaps.len() - LISTED_MAX));
        }
        if self.report_delay > Nanos::ZERO {
            let delay = self.report_delay;
            details.push(format!("shorter overlaps than {delay} are ignored: reports may be late"));
        }
        let times = match overlaps.len() {
            1 => String::new(),
            count => format!(", the first of {count} times"),
        };
        vec![Finding {
            checker: self.name().to_owned(),
            verdict: Verdict::Invalid,
            anomaly: "two leaders".to_owned(),
            subject: format!("{} and {}", worst.first.node, worst.second.node),
            summary: format!("two leaders at the same time: {}{times}", describe(worst)),
            details,
            at: Some(worst.second.from),
            misfit: None,
            witness: None,
            cost: Cost::default(),
        }]
    }
}

impl OneAtATime {
    /// Overlaps in the order in which they began.
    fn overlaps(&self, record: &Record) -> Vec<Overlap> {
        let mut open: Vec<Leadership> = Vec::new();
        let mut overlaps = Vec::new();
        for second in leaderships(&record.node_events) {
            let begins = second.from + self.report_delay;
            open.retain(|first| first.until.is_none_or(|until| until > begins));
            for first in open.iter().filter(|first| first.node != second.node) {
                let until = match (first.until, second.until) {
                    (Some(one), Some(other)) => Some(one.min(other)),
                    (one, other) => one.or(other),
                };
                if until.is_none_or(|until| until > begins) {
                    overlaps.push(Overlap { first: *first, second, until });
                }
            }
            open.push(second);
        }
        overlaps
    }
}

/// Describes an overlap with both leaders, their terms and times.
fn describe(Overlap { first, second, until }: &Overlap) -> String {
    let end = match until {
        Some(until) => format!("until {}, for {}", seconds(*until), until.since(second.from)),
        None => "until the end of the run".to_owned(),
    };
    format!(
        "{} led since {} (term {}) when {} began to lead at {} (term {}); both led {end}",
        first.node,
        seconds(first.from),
        first.term,
        second.node,
        seconds(second.from),
        second.term
    )
}

fn seconds(time: Nanos) -> String {
    let millis = time.as_millis();
    format!("{}.{:03} s", millis / 1_000, millis % 1_000)
}

#[cfg(test)]
mod tests {
    use tribunal_history::{NodeEvent, NodeId, NodeState, Note, Role};

    use super::*;

    fn role(millis: u64, node: u16, role: Role, term: u64) -> NodeEvent {
        let note = Note::Role { role, term };
        NodeEvent::Note { time: Nanos::from_millis(millis), node: NodeId(node), note }
    }

    fn state(millis: u64, node: u16, state: NodeState) -> NodeEvent {
        let (time, node) = (Nanos::from_millis(millis), NodeId(node));
        NodeEvent::State { time, node, state, asked: true, detail: String::new() }
    }

    fn judge(delay: u64, node_events: Vec<NodeEvent>) -> Vec<Finding> {
        let record = Record { node_events, ..Record::default() };
        OneAtATime::new(Nanos::from_millis(delay)).check(&record, &Budget::DEFAULT)
    }

    #[test]
    fn leaders_that_follow_each_other_are_valid() {
        let events = vec![
            role(100, 3, Role::Leader, 1003),
            state(200, 3, NodeState::Down),
            role(300, 2, Role::Leader, 2002),
            role(400, 2, Role::Follower, 3003),
            role(400, 3, Role::Leader, 3003),
        ];
        assert_eq!(judge(0, events), []);
    }

    #[test]
    fn a_paused_leader_still_leads() {
        let events = vec![
            role(100, 3, Role::Leader, 1003),
            state(200, 3, NodeState::Paused),
            role(900, 2, Role::Leader, 2002),
            role(1_500, 3, Role::Follower, 2002),
        ];
        let found = judge(0, events);
        assert_eq!(found[0].anomaly, "two leaders");
        assert_eq!(found[0].at, Some(Nanos::from_millis(900)));
        assert_eq!(
            found[0].summary,
            "two leaders at the same time: n3 led since 0.100 s (term 1003) when n2 began to lead \
             at 0.900 s (term 2002); both led until 1.500 s, for 600 ms"
        );
    }

    #[test]
    fn an_overlap_within_the_report_delay_proves_nothing() {
        let events = |until| {
            vec![
                role(100, 3, Role::Leader, 1003),
                role(900, 2, Role::Leader, 2002),
                role(until, 3, Role::Follower, 2002),
            ]
        };
        assert_eq!(judge(200, events(1_100)), []);
        assert_eq!(judge(200, events(1_101)).len(), 1);
        assert_eq!(judge(0, events(901)).len(), 1);
    }

    #[test]
    fn many_overlaps_are_counted_and_the_list_is_cut() {
        let mut events = vec![role(0, 1, Role::Leader, 1)];
        for turn in 1..=30 {
            events.push(role(turn * 10, 2, Role::Leader, turn + 1));
            events.push(role(turn * 10 + 5, 2, Role::Follower, turn + 1));
        }
        let found = judge(0, events);
        assert!(found[0].summary.ends_with("for 5.00 ms, the first of 30 times"), "{found:?}");
        assert_eq!(found[0].details.len(), LISTED_MAX + 1);
    }
}
