//! Wait for the system's own steps between the last heal and the final reads.

use tribunal_cluster::Command;
use tribunal_history::Nanos;

use super::Run;

/// Progress of these steps.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Repair {
    /// The system has none.
    #[default]
    Absent,
    Planned,
    /// All faults are healed, and the last operations of the load must end.
    Due,
    Running,
    /// They have ended, with this error if one failed.
    Ended(Option<String>),
    /// They have succeeded, and the load has gone on since.
    Outdated,
}

impl Repair {
    /// Notes that the load goes on after the last heal.
    pub(super) fn note_load(&mut self) {
        if *self == Repair::Ended(None) {
            *self = Repair::Outdated;
        }
    }
}

impl Run {
    /// Says before the first event that the system has such steps.
    pub(crate) fn plan_repair(&mut self) {
        self.phases.repair = Repair::Planned;
    }

    /// Returns true when the driver must start the steps, once each time that they are due.
    pub(crate) fn takes_repair(&mut self) -> bool {
        let begins =
            self.phases.repair == Repair::Due && self.threads.in_progress().next().is_none();
        if begins {
            self.phases.repair = Repair::Running;
        }
        begins
    }

    /// Notes the end of the steps, on which the run acts at its next event.
    pub(crate) fn repaired(&mut self, error: Option<String>) {
        self.phases.repair = Repair::Ended(error);
    }

    pub(super) const fn awaits_repair(&self) -> bool {
        matches!(self.phases.repair, Repair::Due | Repair::Running)
    }

    /// Whether the steps have succeeded; otherwise it goes on with them. Without them the system
    /// need not recover, so their failure ends the run.
    pub(super) fn is_repaired(&mut self, now: Nanos, out: &mut Vec<Command>) -> bool {
        match &self.phases.repair {
            Repair::Absent | Repair::Ended(None) | Repair::Outdated => return true,
            Repair::Ended(Some(error)) => self.fail(now, error.clone(), out),
            _ if self.interrupted => self.finish(now, out),
            Repair::Planned => self.phases.repair = Repair::Due,
            Repair::Due | Repair::Running => {}
        }
        false
    }
}
