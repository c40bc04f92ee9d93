//! Schedule as a file has it: each fault together with its aim.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::{
    At, FaultAim, FaultFamily, FaultId, FaultNames, Nanos, Place, PlannedFault, PlannedKind,
    Schedule, Targets, TestFile, Trigger,
};
use tribunal_nemesis::is_of_both_clocks;

use crate::failure::{Failure, usage};

/// Aims of the faults that have one.
pub(crate) type Aims = BTreeMap<FaultId, FaultAim>;

/// Content of `schedule.json`, and of a file for `--schedule`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WrittenSchedule {
    tribunal_schedule: u32,
    faults: Vec<WrittenFault>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenFault {
    id: FaultId,
    #[serde(skip_serializing_if = "Option::is_none")]
    own: Option<String>,
    family: Option<FaultFamily>,
    kind: Option<PlannedKind>,
    targets: Option<Targets>,
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    process: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    place: Option<Place>,
    at: At,
    #[serde(skip_serializing_if = "Option::is_none")]
    on: Option<Trigger>,
    #[serde(skip_serializing_if = "Option::is_none")]
    lasts: Option<Nanos>,
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Trigger>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    overlaps: bool,
}

impl WrittenSchedule {
    pub(crate) fn new(schedule: &Schedule, aims: &Aims) -> WrittenSchedule {
        let write = |fault: &PlannedFault| {
            let PlannedFault { id, family, kind, targets, at, lasts } = fault.clone();
            let FaultAim { own, group, process, on, until, place, overlaps, .. } =
                aims.get(&id).cloned().unwrap_or_default();
            let (family, kind, targets) = (Some(family), Some(kind), Some(targets));
            WrittenFault {
                id,
                own,
                family,
                kind,
                targets,
                group,
                process,
                place,
                at,
                on,
                lasts,
                until,
                overlaps,
            }
        };
        let faults: Vec<_> = schedule.faults.iter().map(write).collect();
        WrittenSchedule { tribunal_schedule: schedule.tribunal_schedule, faults }
    }

    /// Returns the schedule for a system with these names, and stores the aims in `test`.
    ///
    /// # Errors
    /// If a fault lacks a field, or its names do not fit the system.
    pub(super) fn read(self, names: &FaultNames, test: &mut TestFile) -> Result<Schedule, Failure> {
        let mut faults: Vec<PlannedFault> = Vec::new();
        for written in self.faults {
            let id = written.id;
            faults.push(written.read(names, test).map_err(|reason| {
                let message = format!("the schedule cannot be run: fault {id}: {reason}");
                usage(message, format!("see docs/results.md; {names}"))
            })?);
        }
        for pair in faults.windows(2).filter(|it| is_of_both_clocks(&it[0], &it[1])) {
            // One fault of both clocks needs its events and its place only once.
            let (first, second) = (test.aim(pair[0].id), test.aim(pair[1].id));
            if first != second && first.recorded() == *second {
                let aim = first.clone();
                test.faults.insert(pair[1].id, aim);
            }
        }
        Ok(Schedule { tribunal_schedule: self.tribunal_schedule, faults })
    }
}

impl WrittenFault {
    fn read(self, names: &FaultNames, test: &mut TestFile) -> Result<PlannedFault, String> {
        let mut aim = FaultAim::default();
        (aim.own, aim.group, aim.process) = (self.own, self.group, self.process);
        (aim.on, aim.until) = (self.on, self.until);
        (aim.place, aim.overlaps) = (self.place, self.overlaps);
        names.complete(&mut aim)?;
        let own = aim.own.as_deref().and_then(|name| names.own(name));
        if own.is_some() && self.family.is_some_and(|it| it != FaultAim::OWN_FAMILY) {
            return Err("an own fault needs no `family` and no `kind`".into());
        }
        let usual = own.map(|it| it.targets.clone()).filter(|it| !matches!(it, Targets::Turn(_)));
        let usual = usual.or(aim.place.map(|_| Targets::One));
        let fault = PlannedFault {
            id: self.id,
            family: own
                .map(|_| FaultAim::OWN_FAMILY)
                .or(self.family)
                .ok_or("missing field `family`")?,
            kind: own.map(|own| own.kind).or(self.kind).ok_or("missing field `kind`")?,
            targets: self.targets.or(usual).ok_or("missing field `targets`")?,
            at: self.at,
            lasts: self.lasts,
        };
        if aim.process.is_some() && !matches!(fault.family, FaultFamily::Kill | FaultFamily::Pause)
        {
            return Err("only kills and pauses can aim at a process".into());
        }
        if let (Some(group), Targets::Nodes(nodes)) = (&aim.group, &fault.targets)
            && let Some(node) = nodes.iter().find(|node| test.group_name(**node) != Some(group))
        {
            return Err(format!("{node} is not in the group '{group}'"));
        }
        if aim != *FaultAim::NONE {
            test.faults.insert(fault.id, aim);
        }
        Ok(fault)
    }
}
