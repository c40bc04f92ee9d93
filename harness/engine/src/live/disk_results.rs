//! Results of a run that follow from what its nodes did with their disks.

use std::path::Path;
use std::time::Instant;

use tribunal_cluster::DiskUse;

use super::RunOutput;
use super::masking::Masking;
use crate::judge::{data_gate, failed_start, spared_data_gate, wipe_gate};
use crate::run::Fitting;

impl RunOutput {
    /// Adds the gate and the finding of the run with this folder and start, and completes its
    /// timeline.
    pub(super) fn add_disk_results(
        &mut self,
        disks: Vec<DiskUse>,
        (folder, origin): (&Path, Instant),
        fitting: &Fitting,
        masking: &Masking,
    ) {
        let folder = folder.canonicalize().unwrap_or_default();
        let kept = wipe_gate(&self.record, fitting);
        if let Some(mut gate) = data_gate(&self.record, &disks, &fitting.not_data, &folder).or(kept)
        {
            gate.figure = masking.text(&gate.figure);
            // First, because it also explains faults that had no effect.
            self.summary.gates.insert(0, gate);
        }
        if !fitting.nemeses.is_empty() {
            self.summary.gates.extend(spared_data_gate(&self.record, &disks));
        }
        if let Some(mut finding) = failed_start(&self.record, &disks, origin) {
            let texts = finding.details.iter_mut().chain([&mut finding.summary]);
            texts.for_each(|text| *text = masking.text(text));
            self.findings.push(finding);
        }
        if let Some(timeline) = fitting.timeline.as_ref().and_then(|place| place.get()) {
            let states = || disks.into_iter().map(|disk| disk.crash_states).collect();
            timeline.crash_states.get_or_init(states);
        }
    }
}
