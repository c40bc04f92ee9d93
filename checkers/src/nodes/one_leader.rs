//! The checker `one-leader`: reports terms that two nodes led.

use std::collections::BTreeMap;

use tribunal_history::properties::ONE_LEADER;
use tribunal_history::{Cost, Finding, Leadership, Record, Verdict, leaderships};

use crate::{Budget, Checker};

/// Maximum number of violations in the details.
const LISTED_MAX: usize = 20;

/// Checker for *election safety*: no two nodes may lead the same term, ballot or view.
///
/// The checker compares terms, not times, so reports of nodes may arrive late. Without a violation
/// it returns no finding, because a run whose nodes report no roles proves nothing. O(events).
#[derive(Clone, Copy, Debug, Default)]
pub struct OneLeader;

impl Checker for OneLeader {
    fn name(&self) -> &'static str {
        ONE_LEADER
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["two leaders in one term"]
    }

    fn check(&self, record: &Record, _budget: &Budget<'_>) -> Vec<Finding> {
        let mut first: BTreeMap<u64, Leadership> = BTreeMap::new();
        let mut conflicts = Vec::new();
        for leadership in leaderships(&record.node_events) {
            let other = *first.entry(leadership.term).or_insert(leadership);
            if other.node != leadership.node {
                conflicts.push((other, leadership));
            }
        }
        let Some((_, second)) = conflicts.first() else { return Vec::new() };
        let (at, subject) = (Some(second.from), format!("term {}", second.term));
        let mut details: Vec<String> = conflicts.iter().take(LISTED_MAX).map(sentence).collect();
        let summary = details[0].clone();
        if conflicts.len() > LISTED_MAX {
            details.push(format!("and {} more", conflicts.len() - LISTED_MAX));
        }
        vec![Finding {
            checker: self.name().to_owned(),
            verdict: Verdict::Invalid,
            anomaly: "two leaders in one term".to_owned(),
            subject,
            summary,
            details: if conflicts.len() > 1 { details } else { Vec::new() },
            at,
            misfit: None,
            witness: None,
            cost: Cost::default(),
        }]
    }
}

fn sentence((first, second): &(Leadership, Leadership)) -> String {
    let Leadership { node, term, from, .. } = second;
    format!("{} and {node} both led term {term}, since {} and {from}", first.node, first.from)
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Nanos, NodeEvent, NodeId, Note, Role};

    use super::*;

    fn judge(leaders: &[(u16, u64)]) -> Vec<Finding> {
        let notes = (1..).zip(leaders).map(|(second, (node, term))| NodeEvent::Note {
            time: Nanos::from_secs(second),
            node: NodeId(*node),
            note: Note::Role { role: Role::Leader, term: *term },
        });
        let record = Record { node_events: notes.collect(), ..Record::default() };
        OneLeader.check(&record, &Budget::DEFAULT)
    }

    #[test]
    fn leaders_of_different_terms_may_lead_at_once() {
        assert_eq!(judge(&[(1, 1), (2, 2), (1, 1), (1, 3)]), []);
    }

    #[test]
    fn two_successive_leaders_of_one_term_are_a_violation() {
        let found = judge(&[(1, 4), (1, 5), (2, 4), (3, 5)]);
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].summary, "n1 and n2 both led term 4, since 1.00 s and 3.00 s");
        assert_eq!((found[0].at, found[0].details.len()), (Some(Nanos::from_secs(3)), 2));
    }
}
