//! Gate for partitions that left a path between their nodes open.

use tribunal_cluster::Bypass;
use tribunal_history::{FaultFamily, FaultRecord, GateKind};

use super::RunOutput;

impl RunOutput {
    /// Fails a gate if a partition should have closed one of these paths. Without such a partition,
    /// a row of the health names one.
    #[doc(hidden)]
    pub fn add_bypasses(&mut self, bypasses: &[Bypass]) {
        let test = self.record.test();
        // A cut of one port leaves the others open on purpose.
        let is_whole_cut = |fault: &&FaultRecord| {
            fault.is_installed()
                && fault.planned.family == FaultFamily::Partition
                && test.aim(fault.planned.id).port.is_none()
        };
        let cuts = self.record.faults.iter().filter(is_whole_cut).flat_map(|it| &it.resolved);
        let links: Vec<_> = cuts.flat_map(|cut| &cut.links).collect();
        let crossing = bypasses.iter().find(|bypass| links.iter().any(|it| bypass.joins(**it)));
        let gate =
            |bypass: &Bypass| GateKind::Separated.check(false, bypass.to_string(), bypass.remedy());
        match crossing {
            // First, because it also explains faults that had no effect.
            Some(bypass) => self.summary.gates.insert(0, gate(bypass)),
            None => self.health.extend(bypasses.first().map(|bypass| {
                GateKind::Separated.row(format!("{bypass}, where no partition would stop it"))
            })),
        }
    }
}
