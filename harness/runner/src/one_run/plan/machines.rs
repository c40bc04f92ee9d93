//! Clocks and disks for unmodified programs: the runs that get them, and their options.

use std::collections::BTreeMap;
use std::time::Duration;

use tribunal_cluster::{ClusterError, MachineOptions, program_command};
use tribunal_disk::DiskOptions;
use tribunal_history::{
    Action, ClockKind, DiskFault, Effect, FaultFamily, FaultId, FaultKind, PlannedFault,
};
use tribunal_systems::Foreign;

use crate::failure::{Failure, usage};
use crate::one_run::clusters::{Driver, KUBERNETES, SSH};
use crate::one_run::plan::{PreparedTest, whole_number, world_timing};

/// Option that says what a power cut may lose.
pub(crate) const CRASH_MODEL: &str = "crash-model";
/// Options of the disks of unmodified programs.
pub(crate) const DISK_OPTIONS: &[&str] = &[CRASH_MODEL, "disk-faults", "disk-mb", "sync-delay-ms"];
/// Largest size of a disk in MiB.
const DISK_MB_MAX: i64 = 1 << 20;

impl PreparedTest {
    /// Program that this test needs with these own faults, and this machine does not have.
    pub(crate) fn missing_program(&self, own_faults: &[&str]) -> Option<String> {
        let programs = self.system.programs()?;
        match programs.folder() {
            Some(folder) => folder.missing_program_with(&self.plan, own_faults),
            None => programs.missing_program(&self.plan),
        }
    }

    /// Planned faults that the system cannot take in this kind of cluster, with the reasons.
    pub(crate) fn refused(&self) -> BTreeMap<FaultId, String> {
        use FaultFamily::{Clock, Disk, DiskLoss, Power};
        let mut reasons = self.system.refused(&self.plan);
        for fault in self.faults() {
            let (kind, own) = (fault.kind().installed(), fault.own_name());
            let reason = match self.system.programs() {
                _ if matches!(fault.effect, Effect::Slowness(_)) => self.lack_for_slowness(),
                _ if fault.port.is_some() && matches!(self.cluster.driver, Driver::Own(_)) => {
                    Some("only built-in clusters tell ports apart")
                }
                Some(programs) if own.is_some() => {
                    reasons.remove(&fault.id);
                    programs
                        .folder()
                        .zip(own)
                        .and_then(|(it, name)| it.refuses_own(name, &self.plan))
                }
                Some(programs) if matches!(fault.family(), Clock | Power | Disk | DiskLoss) => {
                    reasons.remove(&fault.id);
                    self.lack(programs, kind)
                }
                None if fault.effect == Effect::Truncation => {
                    Some("only the files of unmodified programs can be truncated")
                }
                _ => None,
            };
            reasons.extend(reason.map(|reason| (fault.id, reason.to_owned())));
        }
        reasons
    }

    /// Reason why the nodes cannot be slowed, which takes ten pauses a second.
    pub(crate) fn lack_for_slowness(&self) -> Option<&'static str> {
        let ran_before = self.system.programs().is_some_and(|it| it.existing().is_some())
            || self.sites.selector.is_some();
        match self.cluster.driver {
            Driver::Simulator => Some("simulated nodes cannot be slowed; use --cluster virtual"),
            Driver::Own(_) => Some("only built-in clusters can slow a node"),
            _ => ran_before.then_some("Tribunal does not start these nodes"),
        }
    }

    /// Reason why these programs cannot get a fault of clocks, power or disks.
    pub(crate) fn lack(&self, programs: &dyn Foreign, kind: FaultKind) -> Option<&'static str> {
        let is_wipe = kind == FaultKind::Disk(DiskFault::Wipe);
        let is_of_disk = is_wipe || MachineOptions::is_of_disk(kind);
        Some(match self.cluster.driver {
            _ if !is_of_disk && !MachineOptions::is_of_clocks(kind) => {
                "only simulated nodes can have this fault"
            }
            _ if programs.existing().is_some() || self.sites.selector.is_some() => {
                "Tribunal does not start these nodes"
            }
            Driver::Own(_) => "only built-in clusters give clocks and disks to programs",
            _ if !is_of_disk => return None,
            _ if programs.messages().is_some() => "programs for Maelstrom get no disk of their own",
            _ if is_wipe && programs.folder().is_none() => {
                "only the nodes of a folder can be wiped"
            }
            _ if is_wipe => return None,
            Driver::Namespaces | Driver::World => return None,
            _ if self.plan.cluster == SSH => return None,
            _ if self.plan.cluster == KUBERNETES => match self.disk_option("disk-faults") {
                Some("on") => return None,
                _ => {
                    "power cuts and disk faults need --option disk-faults=on, which gives the \
                     pods privileges"
                }
            },
            Driver::Containers if self.disk_option("disk-faults") == Some("on") => return None,
            Driver::Containers => {
                "power cuts and disk faults need --cluster namespace, or --option disk-faults=on, \
                 which gives the containers privileges"
            }
            _ => "power cuts and disk faults of unmodified programs need --cluster namespace",
        })
    }

    /// Value from the plan, or the default in `system.toml`, on which a claim may depend.
    fn disk_option(&self, name: &str) -> Option<&str> {
        // Privileges are for the user to give, not for a folder.
        let programs = self.system.programs().filter(|_| name != "disk-faults");
        let stated = programs.and_then(|it| it.options().iter().find(|(it, _)| it == name));
        self.plan.options.get(name).or(stated.map(|(_, value)| value)).map(String::as_str)
    }

    fn disk_options(&self) -> Result<DiskOptions, Failure> {
        let mut options = DiskOptions::default();
        if let Some(name) = self.disk_option(CRASH_MODEL) {
            let refuse = |reason| {
                usage(format!("--option crash-model: {reason}"), "see `tribunal help disks`")
            };
            options.model = name.parse().map_err(refuse)?;
        }
        if let Some(text) = self.disk_option("disk-mb") {
            options.bytes_max =
                (whole_number("--option disk-mb=", text, 1, DISK_MB_MAX)? as u64) << 20;
        }
        if let Some(text) = self.disk_option("sync-delay-ms") {
            let millis = whole_number("--option sync-delay-ms=", text, 0, 10_000)?;
            options.sync_delay = Duration::from_millis(millis as u64);
        }
        Ok(options)
    }

    /// Kinds of fault for which the schedule needs the nodes to be equipped.
    pub(super) fn needed_kinds(&self) -> Vec<FaultKind> {
        let refused = self.refused();
        let kind = |it: &PlannedFault| (!refused.contains_key(&it.id)).then(|| it.kind.installed());
        let mut kinds: Vec<FaultKind> = self.plan.schedule.faults.iter().filter_map(kind).collect();
        if self.awaits(Action::is_of_files) {
            // Only the disk of power cuts sees these calls.
            kinds.push(FaultKind::Power);
        }
        if kinds.contains(&FaultKind::Disk(DiskFault::Wipe)) && self.can_watch_files() {
            kinds.push(FaultKind::Power);
        }
        kinds
    }

    /// Whether the nodes can get the equipment of power cuts unasked. It finds the data that a wipe
    /// misses.
    pub(crate) fn can_watch_files(&self) -> bool {
        matches!(self.cluster.driver, Driver::Namespaces | Driver::World)
            && self.system.programs().is_some_and(|it| self.disk_for_file_times(it).is_some())
    }

    /// Whether data could outlast a wipe without anybody noticing.
    pub(super) fn has_unwatched_files(&self, machines: Option<MachineOptions>) -> bool {
        let Some(folder) = self.system.folder() else { return false };
        // A wipe replaces the whole container, and its shared volumes have a gate of their own.
        let loses_all =
            matches!(self.cluster.driver, Driver::Containers) && !folder.nodes_use_shared();
        !loses_all && !machines.is_some_and(|it| it.covers(FaultKind::Power))
    }

    /// Tracer and disk of the nodes; `None` if no fault of the run needs them.
    ///
    /// # Errors
    /// If the run has disks, and one of their options is invalid.
    pub(crate) fn machines(&self) -> Result<Option<MachineOptions>, Failure> {
        let Some(programs) = self.system.programs() else { return Ok(None) };
        let mut kinds = self.needed_kinds();
        kinds.extend(
            self.test().timing.equipment.iter().copied().filter_map(world_timing::fault_of),
        );
        // In other runs, a folder may use the names of these options for its own ends.
        let has_disk = kinds.iter().copied().any(MachineOptions::is_of_disk);
        let disk = if has_disk { self.disk_options()? } else { DiskOptions::default() };
        let program = self.context.program.clone().unwrap_or_default();
        let program = std::path::absolute(&program).unwrap_or(program);
        let options =
            MachineOptions::for_faults(&kinds, program, self.plan.seed.child("machines"), disk);
        let moves_wall = kinds.iter().any(|it| MachineOptions::changes(ClockKind::Wall, *it));
        let optional = moves_wall.then(|| self.disk_for_file_times(programs)).flatten();
        Ok(options.map(|it| it.with_optional_disk(optional)))
    }

    /// Disk that gives files the node's times; `None` where it could make the run fail.
    fn disk_for_file_times(&self, programs: &dyn Foreign) -> Option<DiskOptions> {
        // An agent tries its own machine.
        let is_remote = [SSH, KUBERNETES].contains(&&*self.plan.cluster);
        let is_possible = self.lack(programs, FaultKind::Power).is_none()
            && self.disk_option("disk-faults") != Some("off")
            && !programs.folder().is_some_and(|it| it.uses_data_from_outside())
            && (is_remote || tribunal_disk::probe_device().is_ok());
        let (bytes_max, sync_delay) = ((DISK_MB_MAX as u64) << 20, Duration::ZERO);
        is_possible.then(|| DiskOptions { bytes_max, sync_delay, ..DiskOptions::default() })
    }

    /// Checks that this machine allows what the nodes need. Others have rules of their own.
    pub(crate) fn probe(&self, machines: &MachineOptions) -> Result<(), ClusterError> {
        let is_local =
            self.cluster.starts_processes && ![SSH, KUBERNETES].contains(&&*self.plan.cluster);
        let Some(program) = self.context.program.as_ref().filter(|_| is_local) else {
            return Ok(());
        };
        let refusal = |what, remedy| ClusterError::Environment { what, remedy };
        if machines.has_disk() {
            tribunal_disk::probe_device().map_err(|it| refusal(it.what, it.remedy))?;
        }
        if self.cluster.is_virtual() {
            return Ok(());
        }
        tribunal_tracer::probe(program_command(program)).map_err(|it| refusal(it.what, it.remedy))
    }
}
