//! The checker `common-leader`: in the end all nodes name the same leader.

use std::collections::BTreeMap;

use tribunal_history::anomalies::DIFFERENT_LEADERS_IN_THE_END;
use tribunal_history::properties::COMMON_LEADER;
use tribunal_history::{Cost, Finding, Nanos, NodeId, Record, ValueId, Verdict};

use crate::checker::plain_finding;
use crate::weaker::last_heal;
use crate::{Budget, Checker};

/// Checker for elections: after the last heal, the last answers of all nodes name the same leader
/// in the same term.
///
/// An answer counts if its operation began after the last heal. Nodes without such an answer are
/// not judged; the run itself checks that every node answers. O(operations).
#[derive(Clone, Copy, Debug, Default)]
pub struct CommonLeader;

impl Checker for CommonLeader {
    fn name(&self) -> &'static str {
        COMMON_LEADER
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![DIFFERENT_LEADERS_IN_THE_END]
    }

    fn check(&self, record: &Record, _budget: &Budget<'_>) -> Vec<Finding> {
        let healed = match last_heal(&record.faults) {
            Ok(healed) => healed.unwrap_or_default(),
            Err(fault) => {
                let summary = format!("could not be judged: {fault} was never healed");
                return vec![plain_finding(
                    self.name(),
                    Verdict::Unknown,
                    summary,
                    Cost::default(),
                )];
            }
        };
        let mut last: BTreeMap<NodeId, (Nanos, ValueId)> = BTreeMap::new();
        for call in record.history.calls() {
            if let (Some(node), Some(answer), Some(at)) =
                (call.node, call.result(), call.completed_at)
                && call.invoked_at >= healed
            {
                let newest = last.entry(node).or_insert((at, answer));
                if at >= newest.0 {
                    *newest = (at, answer);
                }
            }
        }
        let Some((first, (_, named))) = last.first_key_value() else {
            let summary = "could not be judged: no node answered after the last heal".to_owned();
            return vec![plain_finding(self.name(), Verdict::Unknown, summary, Cost::default())];
        };
        let show = |answer: ValueId| shown(record, answer);
        let Some((other, (at, differs))) = last.iter().find(|(_, (_, answer))| answer != named)
        else {
            let summary = format!("in the end all {} nodes follow {}", last.len(), show(*named));
            return vec![plain_finding(self.name(), Verdict::Valid, summary, Cost::default())];
        };
        let summary = format!(
            "in the end the nodes follow different leaders: {first} follows {}, and {other} follows {}",
            show(*named),
            show(*differs)
        );
        let line = |(node, (at, answer)): (&NodeId, &(Nanos, ValueId))| {
            format!("last answer of {node}, at {at}: {}", show(*answer))
        };
        vec![Finding {
            anomaly: DIFFERENT_LEADERS_IN_THE_END.to_owned(),
            subject: format!("{first} and {other}"),
            details: last.iter().map(line).collect(),
            at: Some(*at),
            ..plain_finding(self.name(), Verdict::Invalid, summary, Cost::default())
        }]
    }
}

/// Formats an answer, which is a pair of leader and term, as `n5 (term 2005)`.
fn shown(record: &Record, answer: ValueId) -> String {
    let values = record.history.values();
    match values.pair(answer) {
        Some((leader, term)) => {
            let name = values.text(leader).map_or_else(|| values.show(leader), str::to_owned);
            format!("{name} (term {})", values.show(term))
        }
        None => values.show(answer),
    }
}
