//! Things that happened to the nodes although no fault asked for them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use tribunal_history::{Check, FaultFamily, FaultId, FaultRecord, Hold, Nanos, NodeId};

use super::excuse::{Excuse, ExcuseCause, ViolationClass};
use super::stall::Stall;

/// Largest number of stalls of the driver, and of delays in a virtual world, that a run records.
const STALLS_MAX: usize = 1_000;
/// Largest number of stalls that a report names.
const SHOWN_MAX: usize = 5;
/// Shortest hold after which a program may rightly take its thread for stuck, and give up.
const STUCK_MIN: Nanos = Nanos::from_secs(1);
/// Time for which a watchdog of [`STUCK_MIN`] may have waited for a thread when its hold begins.
const UNFED_MAX: Nanos = Nanos::from_millis(500);
/// Time after a hold that such a watchdog may need to write its report and end the process.
const ALARM_TIME: Nanos = Nanos::from_secs(2);
/// Classes that even a brief hold can cause. Checkers of promises about time leave out the pauses
/// of the record, which has no holds.
pub(super) const OF_BRIEF_HOLDS: &[ViolationClass] =
    &[ViolationClass::MissedDeadline, ViolationClass::WrongTimeout];

/// Stalls of the machine, and calls that clocks and disks could not follow. Each may explain a
/// later violation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Disturbances {
    /// In order of time.
    pub(super) stalls: Vec<Stall>,
    /// Time from which a node may have read another clock than its faults gave it.
    pub(super) clock_gap: Option<Nanos>,
    /// Time from which a call may have failed, or data may have been lost, by Tribunal's fault.
    pub(super) data_gap: Option<Nanos>,
    /// Excuses from the calls that a virtual world may have answered unlike Linux.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) inexact_calls: Vec<Excuse>,
    /// Whether there were such calls, in the file of a release that stored neither node nor time.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_inexact_calls: bool,
    /// Whether the stalls are those of single threads, which the plan of a virtual run has held.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_holds: bool,
    /// These stalls, each with its node. Files of release 0.1.3 lack them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) holds: Vec<(Option<NodeId>, Stall)>,
    /// Wipes that a node has overcome, each with the time at which the node served again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) served_again: Vec<(FaultId, NodeId, Nanos)>,
    /// Last time after the last heal at which a function failed more often than chance explains.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_stuck: Option<Nanos>,
    /// Beginning of the first operation in which the program of a client hung.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) hung_client: Option<Nanos>,
    /// Times of the fatal lines, by file and number. They come from the logs.
    #[serde(skip)]
    pub(crate) line_times: BTreeMap<(String, u64), Nanos>,
}

impl Disturbances {
    /// Records holds that count as pauses, each with its node, its beginning and its length.
    pub(crate) fn note_holds(&mut self, holds: &[(Option<NodeId>, Nanos, Nanos)]) {
        self.has_holds |= !holds.is_empty();
        for &(node, began, longest) in holds {
            self.stalls.push(Stall { began, longest });
            self.holds.push((node, Stall { began, longest }));
        }
        self.stalls.sort_by_key(|it| it.began);
    }

    /// Records a delay of the driver at some time after `since`, if it is long enough.
    pub(crate) fn note_delay(&mut self, since: Nanos, delay: Nanos) {
        if delay > Stall::GAP_MAX && self.stalls.len() < STALLS_MAX {
            self.stalls.push(Stall { began: since, longest: delay });
        }
    }

    /// Records a gap that is harmless until the first clock fault.
    pub(crate) fn note_clock_gap(&mut self, faults: &[FaultRecord]) {
        self.clock_gap = first_of(faults, &[FaultFamily::Clock]).or(Some(Nanos::ZERO));
    }

    /// Records a gap that is harmless until a disk drops what it takes for unsynced.
    pub(crate) fn note_sync_gap(&mut self, faults: &[FaultRecord]) {
        let dropping = [FaultFamily::Power, FaultFamily::Disk, FaultFamily::DiskLoss];
        if let Some(since) = first_of(faults, &dropping) {
            self.note_data_gap(since);
        }
    }

    /// Records a gap that can have any effect from this time on.
    pub(crate) fn note_data_gap(&mut self, since: Nanos) {
        self.data_gap = Some(self.data_gap.map_or(since, |known| known.min(since)));
    }

    /// All stalls as one: the time of the first, and the length of the longest.
    pub fn stall(&self) -> Option<Stall> {
        let longest = self.stalls.iter().map(|it| it.longest).max()?;
        Some(Stall { began: self.stalls[0].began, longest })
    }

    /// The disturbances as excuses.
    pub(super) fn excuses(&self) -> Vec<Excuse> {
        use ExcuseCause::{Gap, Hold, HungClient};
        use ViolationClass::{Crash, Invention, MissedDeadline, NoProgress};
        let mut all = self.inexact_calls.clone();
        if self.has_inexact_calls {
            all.push(Excuse::lasting(Gap, Nanos::ZERO, &[Crash, NoProgress, MissedDeadline]));
        }
        all.extend(self.data_gap.map(|from| Excuse::lasting(Gap, from, ViolationClass::ALL)));
        all.extend(self.hung_client.map(|it| Excuse::lasting(HungClient, it, &[MissedDeadline])));
        // A wrong clock changes when things happen. It creates no data.
        let mut of_clocks = ViolationClass::ALL.to_vec();
        of_clocks.retain(|class| *class != Invention);
        all.extend(self.clock_gap.map(|from| Excuse::lasting(Gap, from, &of_clocks)));
        // The claim limits this further: a stall causes no more than a pause may.
        let first_stall = self.stalls.first().map(|stall| stall.began);
        all.extend(
            first_stall.map(|it| Excuse::lasting(ExcuseCause::Stall, it, ViolationClass::ALL)),
        );
        if self.has_holds {
            all.extend(first_stall.map(|from| Excuse::lasting(Hold, from, OF_BRIEF_HOLDS)));
            let of_giving_up = [ViolationClass::OF_HANGS, &[Crash]].concat();
            for (node, from) in self.stuck_nodes() {
                all.push(Excuse { node, ..Excuse::lasting(Hold, from, &of_giving_up) });
            }
            all.extend(self.early_alarms());
        }
        all
    }

    /// Times around shorter holds at which a watchdog may end its process. It counts from the
    /// thread's last sign of life, and its exit cuts even a long hold short.
    fn early_alarms(&self) -> impl Iterator<Item = Excuse> {
        let earliest = STUCK_MIN - UNFED_MAX;
        let holds =
            self.holds.iter().filter(move |it| (earliest..STUCK_MIN).contains(&it.1.longest));
        holds.map(move |(node, hold)| Excuse {
            node: *node,
            until: Some(hold.began + hold.longest + ALARM_TIME),
            ..Excuse::lasting(ExcuseCause::Hold, hold.began + earliest, &[ViolationClass::Crash])
        })
    }

    /// Node and beginning of each hold after which a program may take its thread for stuck, in
    /// order of time. A watchdog sees only its own node. `None` stands for an unknown node.
    fn long_holds(&self) -> impl Iterator<Item = (Option<NodeId>, Nanos)> {
        self.stalls.iter().filter(|hold| hold.longest >= STUCK_MIN).flat_map(|stuck| {
            let own = self.holds.iter().filter(|it| it.1 == *stuck).map(|it| it.0);
            let nodes = Some(Vec::from_iter(own)).filter(|it| !it.is_empty()).unwrap_or(vec![None]);
            nodes.into_iter().map(|node| (node, stuck.began))
        })
    }

    /// Nodes with a long hold, each with the beginning of the first.
    pub(super) fn stuck_nodes(&self) -> BTreeMap<Option<NodeId>, Nanos> {
        let mut nodes = BTreeMap::new();
        for (node, began) in self.long_holds() {
            nodes.entry(node).or_insert(began);
        }
        nodes
    }

    /// Whether a long hold of this node may have begun within this time.
    pub(super) fn may_be_stuck(&self, node: NodeId, during: RangeInclusive<Nanos>) -> bool {
        // One entry stands for all holds of its window.
        let is_within = |began| *during.start() < began + Hold::WINDOW && began <= *during.end();
        self.stalls.len() >= STALLS_MAX
            || self.long_holds().any(|it| it.0.is_none_or(|held| held == node) && is_within(it.1))
    }

    /// Time of the first disturbance of each kind.
    pub(super) fn beginnings(&self) -> impl Iterator<Item = Nanos> {
        let first_stall = self.stalls.first().map(|it| it.began);
        let first_call = self.inexact_calls.iter().map(|it| it.from).min();
        [first_stall, first_call, self.clock_gap, self.data_gap, self.hung_client]
            .into_iter()
            .flatten()
    }

    /// Excuses that these faults give a node for stopping.
    pub(crate) fn of_disk_faults(&self, faults: &[FaultRecord], node: NodeId) -> Vec<Excuse> {
        let excuse = |fault: &FaultRecord| {
            let served =
                self.served_again.iter().find(|it| (it.0, it.1) == (fault.planned.id, node));
            Excuse::of_disk_fault(fault, node, served.map(|(_, _, time)| *time))
        };
        faults.iter().filter_map(excuse).collect()
    }

    /// Text such as `265 ms at 3.10 s, 400 ms at 9.00 s`.
    pub(super) fn stalls_text(&self) -> String {
        let shown = self.stalls.iter().take(SHOWN_MAX);
        let mut texts: Vec<_> = shown.map(|it| format!("{} at {}", it.longest, it.began)).collect();
        if self.stalls.len() > SHOWN_MAX {
            texts.push(format!("and {} more times", self.stalls.len() - SHOWN_MAX));
        }
        texts.join(", ")
    }

    /// Row of the health table; `None` without stalls.
    pub(crate) fn row(&self) -> Option<Check> {
        (!self.stalls.is_empty()).then(|| Check {
            name: "stalls".into(),
            passed: None,
            figure: self.stalls_text(),
            remedy: String::new(),
            shared: false,
        })
    }
}

fn first_of(faults: &[FaultRecord], families: &[FaultFamily]) -> Option<Nanos> {
    faults.iter().filter(|it| families.contains(&it.planned.family)).filter_map(|it| it.begun).min()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Incident;

    #[test]
    fn a_slowed_thread_lets_only_its_own_node_give_up() {
        let (mut disturbances, second) = (Disturbances::default(), Nanos::from_secs(1));
        disturbances.note_holds(&[(Some(NodeId(2)), second, second)]);
        let mut excuses = disturbances.excuses();
        excuses.retain(|it| it.cause == ExcuseCause::Hold);
        let explains = |incident| excuses.iter().any(|excuse| excuse.explains(&incident));
        assert_eq!([1, 2].map(|it| explains(Incident::crash(NodeId(it), None))), [false, true]);
        assert!(explains(Incident::by(ViolationClass::NoProgress, None)));
    }

    #[test]
    fn inexact_calls_of_a_release_count_for_all_nodes_and_times() {
        let stored = r#"{"stalls":[],"clock_gap":null,"data_gap":null,"has_inexact_calls":true}"#;
        let excuses = serde_json::from_str::<Disturbances>(stored).unwrap().excuses();
        let explains = |incident| excuses.iter().any(|excuse| excuse.explains(&incident));
        assert!(explains(Incident::crash(NodeId(3), Some(Nanos::ZERO))));
        assert!(explains(Incident::by(ViolationClass::NoProgress, Some(Nanos::ZERO))));
        assert!(!explains(Incident::by(ViolationClass::WrongAnswer, None)));
    }
}
