//! Branches, holds and equipment of a plan. Only a virtual world has them.

use tribunal_cluster::MachineOptions;
use tribunal_history::{ClockKind, FaultKind, MachinePart};

use super::{PreparedTest, SettingSources};
use crate::failure::{Failure, usage};

/// Gives a virtual test the timing of its stored plan, and records the equipment that it needs.
pub(super) fn add(sources: &SettingSources<'_>, test: &mut PreparedTest) -> Result<(), Failure> {
    // The timing belongs to the plan's faults, so it goes with them.
    let base = sources.base.as_ref().filter(|_| sources.settings.nemesis.is_none());
    let mut timing = base.map(|it| it.timing.clone()).unwrap_or_default();
    if !test.cluster.is_virtual() {
        if let Some(words) = timing.left_out().filter(|_| sources.settings.plan.is_some()) {
            sources.context.say(format!("warning: left out: {words}"));
        }
        return Ok(());
    }
    timing.validate(test.plan.nodes).map_err(|flaw| {
        usage(format!("the plan's timing cannot be run: {flaw}"), "see `tribunal help branches`")
    })?;
    timing.equipment.extend(test.needed_kinds().into_iter().filter_map(part_for));
    timing.equipment.retain(|part| {
        let needed = test.system.programs().zip(fault_of(*part));
        needed.is_none_or(|(programs, fault)| test.lack(programs, fault).is_none())
    });
    test.fitting.test.timing = timing;
    Ok(())
}

fn part_for(kind: FaultKind) -> Option<MachinePart> {
    if MachineOptions::is_of_disk(kind) {
        Some(MachinePart::Disk)
    } else if MachineOptions::changes(ClockKind::Wall, kind) {
        Some(MachinePart::WallClock)
    } else {
        MachineOptions::is_of_clocks(kind).then_some(MachinePart::MonotonicClock)
    }
}

/// A fault that needs this part, if one does.
pub(super) const fn fault_of(part: MachinePart) -> Option<FaultKind> {
    Some(match part {
        MachinePart::Processors => return None,
        MachinePart::Disk => FaultKind::Power,
        MachinePart::WallClock => FaultKind::ClockJump { clock: ClockKind::Wall, by_ns: 1 },
        MachinePart::MonotonicClock => {
            FaultKind::ClockJump { clock: ClockKind::Monotonic, by_ns: 1 }
        }
    })
}
