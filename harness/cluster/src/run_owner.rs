//! Identifies the run that a process belongs to.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::ledger::file_error;
use crate::procfs::{self, Variable};
use crate::{ClusterError, Identity, Ledger};

/// Environment variable of every node. Its value is a [`RunOwner`] as JSON.
pub const RUN_VARIABLE: &str = "TRIBUNAL_RUN";

/// Identifies a run, its ledger and its controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunOwner {
    /// Id of the run.
    pub run_id: String,
    /// Absolute path of the run's ledger.
    pub ledger: PathBuf,
    /// Controller of the run. If the ledger is lost, the controller shows whether the run is live.
    pub controller: Controller,
}

impl RunOwner {
    /// Value for [`RUN_VARIABLE`].
    pub fn to_value(&self) -> String {
        serde_json::to_string(self).expect("invariant: strings and numbers are JSON")
    }

    /// Checks whether the run is live: whether its ledger is locked or, if the ledger does not
    /// exist, whether its controller runs.
    ///
    /// # Errors
    /// If the ledger cannot be accessed, opened or locked.
    pub fn liveness(&self) -> Result<Liveness, ClusterError> {
        // A ledger that cannot be accessed does not count as missing.
        let exists = self.ledger.try_exists().map_err(file_error("look for", &self.ledger))?;
        let is_live = if exists {
            Ledger::is_live(&self.ledger)?
        } else if self.controller.is_seen_from_here() {
            self.controller.is_running()
        } else {
            return Ok(Liveness::Elsewhere);
        };
        Ok(if is_live { Liveness::Live } else { Liveness::Dead })
    }

    /// Reads the owner of a process; `None` if the process belongs to no run or its environment is
    /// unreadable.
    pub(crate) fn of(pid: u32) -> Option<RunOwner> {
        match procfs::variable(pid, RUN_VARIABLE) {
            Variable::Value(text) => serde_json::from_str(&text).ok(),
            Variable::Absent | Variable::Unreadable => None,
        }
    }
}

/// State of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// The run has not ended: its ledger is locked or, without a ledger, its controller runs.
    Live,
    /// The run's controller has ended.
    Dead,
    /// The state is unknown: the ledger does not exist here, and the controller belongs to another
    /// machine, container or boot.
    Elsewhere,
}

/// Process that controls a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Controller {
    /// Id of the boot in which the process started.
    pub boot_id: String,
    /// Id and start time of the process.
    pub process: Identity,
    /// PID namespace of the process id. Each container has its own.
    #[serde(default)]
    pub namespace: String,
}

impl Controller {
    /// Returns this process as a controller.
    ///
    /// # Errors
    /// If `/proc` lacks the required files.
    pub fn this() -> Result<Controller, ClusterError> {
        let process = Identity::of(std::process::id());
        match (procfs::boot_id(), process) {
            (Some(boot_id), Some(process)) => {
                Ok(Controller { boot_id, process, namespace: procfs::namespace() })
            }
            _ => Err(ClusterError::Environment {
                what: "a run needs Linux with /proc".into(),
                remedy: "mount it: mount -t proc proc /proc".into(),
            }),
        }
    }

    /// Controller in a virtual world. Nodes can read it, so it names nothing of this machine.
    #[doc(hidden)]
    pub fn of_world() -> Controller {
        let process = Identity { pid: 0, start_time: 0 };
        Controller { boot_id: "virtual".into(), process, namespace: String::new() }
    }

    /// Whether the process would be visible from here if it ran.
    fn is_seen_from_here(&self) -> bool {
        procfs::boot_id().as_ref() == Some(&self.boot_id)
            && (self.namespace.is_empty() || self.namespace == procfs::namespace())
    }

    /// Whether the process still runs.
    pub fn is_running(&self) -> bool {
        procfs::boot_id().as_ref() == Some(&self.boot_id) && self.process.is_running()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_inaccessible_ledger_does_not_count_as_missing() {
        let folder = tempfile::tempdir().unwrap();
        let gone = folder.path().join("gone");
        let endless = folder.path().join("endless");
        std::os::unix::fs::symlink(&endless, &endless).unwrap();
        let mut controller = Controller::this().unwrap();
        controller.process.start_time += 1;
        let mark =
            |ledger| RunOwner { run_id: "a run".into(), ledger, controller: controller.clone() };
        assert_eq!(mark(gone).liveness().unwrap(), Liveness::Dead);
        let error = mark(endless).liveness().unwrap_err().to_string();
        assert!(error.contains("cannot look for") && error.contains("endless"), "{error}");
    }
}
