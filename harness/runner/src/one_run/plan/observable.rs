//! Actions of nodes that a run can see, by its system and its kind of cluster.

use tribunal_cluster::assertions::NodeAccess;
use tribunal_history::{Action, FaultKind};
use tribunal_systems::Foreign;

use crate::one_run::clusters::Driver;
use crate::one_run::plan::PreparedTest;

impl PreparedTest {
    /// Whether a fault of this test can wait for such an action.
    pub(crate) fn observable(&self, action: Action) -> bool {
        self.unobservable(action).is_none()
    }

    /// Reason why no run of this test shows such an action.
    pub(crate) fn unobservable(&self, action: Action) -> Option<&'static str> {
        use Action::{Becomes, BeforeSync, Prints, Reaches, Receives, Renames, Sends, Syncs};
        let programs = self.system.programs();
        let runs_already = || programs.and_then(Foreign::existing).is_some();
        let has_disk = |programs| self.lack(programs, FaultKind::Power).is_none();
        Some(match (action, &self.cluster.driver) {
            (Becomes, _) if programs.is_some_and(|it| !it.tells_roles()) => {
                "the system tells no roles"
            }
            (Reaches, _) if programs.is_some() => match self.assertion_access() {
                NodeAccess::None => "the assertions of these nodes are not read",
                _ => return None,
            },
            (Reaches, _) if self.system.marks().is_empty() => "the system reports no marks",
            (BeforeSync | Prints | Renames, Driver::Simulator) => {
                "simulated nodes do not show that"
            }
            (_, Driver::Simulator) => return None,
            (Receives, _) => "only --cluster sim shows that",
            (Prints | Sends, _) if runs_already() && self.sites.selector.is_none() => {
                "Tribunal does not start these nodes"
            }
            (Sends, Driver::Processes | Driver::World) => return None,
            (Sends, _) => "only the clusters process, virtual and sim show that",
            (
                BeforeSync | Syncs | Renames,
                Driver::Namespaces | Driver::Containers | Driver::World,
            ) if programs.is_some_and(has_disk) => {
                return None;
            }
            (BeforeSync | Syncs | Renames, _) => {
                "live nodes show that only as unmodified programs with --cluster namespace, or \
                 with --cluster docker --option disk-faults=on"
            }
            _ => return None,
        })
    }

    /// Way in which programs of other projects reach the files for their assertions.
    pub(crate) fn assertion_access(&self) -> NodeAccess {
        match self.cluster.driver {
            _ if self.system.programs().and_then(Foreign::existing).is_some() => NodeAccess::None,
            Driver::Processes | Driver::Namespaces | Driver::World => NodeAccess::Direct,
            Driver::Containers => NodeAccess::Mounted,
            Driver::Hosts | Driver::Pods | Driver::Simulator | Driver::Own(_) => NodeAccess::None,
        }
    }

    /// Whether a fault waits for such an action, and the cluster can show it.
    pub(crate) fn awaits(&self, is_meant: fn(Action) -> bool) -> bool {
        let mut triggers = self.test().faults.values().flat_map(|aim| aim.triggers());
        triggers.any(|it| is_meant(it.event) && self.observable(it.event))
    }
}
