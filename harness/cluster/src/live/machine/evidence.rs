//! Texts about what tracer and disk did, and about the calls that they could not follow.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tribunal_disk::Disk;
use tribunal_history::{Check, GateKind};
use tribunal_tracer::Clock;

use super::{LocalMachine, Machine};
use crate::Gap;
use crate::boot_id::boot_gap;
use crate::live::quantity;

impl LocalMachine {
    /// Counters and unfollowed calls for the report; empty before the node starts.
    pub(super) fn facts(&self) -> Vec<(String, String)> {
        let (node, tracer, mut facts) = (self.node, &self.tracer, Vec::new());
        let read = tracer.readings(Clock::Wall).saturating_add(tracer.readings(Clock::Monotonic));
        if read > 0 {
            let deadlines = quantity(tracer.translated(), "deadline");
            let text = format!("{} served, {deadlines} translated", quantity(read, "reading"));
            facts.push((format!("clocks of {node}"), text));
        }
        if let Some(totals) = self.disk.as_ref().map(Disk::totals).filter(|it| it.writes > 0) {
            let counts =
                [(totals.writes, "write"), (totals.bytes_written, "byte"), (totals.syncs, "sync")];
            let text = counts.map(|(count, noun)| quantity(count, noun)).join(", ");
            facts.push((format!("disk of {node}"), text));
        }
        let gaps: Vec<String> = self.gaps().into_iter().map(|(text, _)| text).collect();
        if !gaps.is_empty() {
            facts.push((format!("calls of {node} that were not followed"), gaps.join("; ")));
        }
        facts
    }

    /// Calls that were not followed, each with the ways in which it could explain a violation.
    pub(super) fn gaps(&self) -> Vec<(String, Vec<Gap>)> {
        let text = |what: &str, count| format!("{what} ({})", quantity(count, "time"));
        let was_skewed = self.had_clock_fault.load(Ordering::Relaxed);
        let of_tracer = self.tracer.gaps().into_iter().map(|gap| {
            let clock = (gap.concerns_clocks && was_skewed).then_some(Gap::Clock);
            let sync = (gap.concerns_syncs && self.disk.is_some()).then_some(Gap::Sync);
            let failure = clock
                .or(sync)
                .filter(|_| gap.changes_program)
                .map(|_| Gap::Failure { since: None });
            (text(&gap.what, gap.count), [clock, sync, failure].into_iter().flatten().collect())
        });
        let of_disk = self.disk.iter().flat_map(Disk::gaps).map(|gap| {
            let failure = gap.is_fatal.then_some(Gap::Failure { since: Some(gap.since) });
            (text(&gap.what, gap.count), Vec::from_iter(failure))
        });
        // Like a missed sync, it matters from the first power cut on.
        let of_boot = boot_gap(&self.folder).map(|text| (text, vec![Gap::Sync]));
        of_tracer.chain(of_disk).chain(of_boot).collect()
    }
}

/// Failed check if a call that was not followed could explain a violation.
pub(in crate::live) fn unfollowed_calls(machines: &[Arc<Machine>]) -> Option<Check> {
    let calls: Vec<String> =
        machines.iter().flat_map(|machine| machine.state().gaps).map(|(text, _)| text).collect();
    (!calls.is_empty()).then(|| Check {
        name: GateKind::CallsFollowed.to_string(),
        passed: Some(false),
        figure: calls.join("; "),
        remedy: "configure the program without these calls, or for a full disk raise --option \
                 disk-mb; see `tribunal help clocks` and `tribunal help disks`"
            .into(),
        shared: false,
    })
}
