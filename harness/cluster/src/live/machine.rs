//! Clocks and disk that Tribunal gives to the unmodified programs of one node.

mod clocks;
mod evidence;
mod options;

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use tribunal_disk::Disk;
use tribunal_history::{CrashPoint, NodeId, Seed};
use tribunal_tracer::Control;

pub(super) use evidence::{discarded_text, unfollowed_calls};
pub use options::MachineOptions;

use super::Equipment;
use crate::ClusterError;
use crate::ledger::file_error;

/// Folder in the run's folder with the [`Equipment::folder`] of each node.
const FOLDER: &str = "machines";

/// Clocks and disk of a node, for all its starts.
pub(crate) struct Machine {
    node: NodeId,
    pub(super) equipment: Equipment,
    pub(super) seed: Seed,
    tracer: Control,
    pub(super) disk: Option<Disk>,
    had_clock_fault: AtomicBool,
}

// Users may rely on this trait of `LiveCluster`. All shared state is behind locks.
impl std::panic::RefUnwindSafe for Machine {}

impl Machine {
    pub(super) fn open(
        options: &MachineOptions,
        run: &Path,
        node: NodeId,
    ) -> Result<Machine, ClusterError> {
        let run = run.canonicalize().map_err(file_error("find", run))?;
        let folder = run.join(FOLDER).join(node.to_string());
        // A container's user must reach the inner folder, and the host's other users must not.
        for (path, mode) in [(&run.join(FOLDER), 0o700), (&folder, 0o755)] {
            fs::create_dir_all(path)
                .and_then(|()| fs::set_permissions(path, Permissions::from_mode(mode)))
                .map_err(file_error("create", path))?;
        }
        let tracer = Control::create(&folder, options.needs).map_err(file_error("use", &folder))?;
        let data = run.join("nodes").join(node.to_string()).join("data");
        let open = |disk| -> io::Result<Disk> {
            fs::create_dir_all(&data)?;
            Disk::open(&data, &folder, disk, options.seed.child_at("disk", node.0.into()))
        };
        let disk = options.disk.map(open).transpose().map_err(file_error("serve", &data))?;
        let (program, has_disk) = (options.program.clone(), disk.is_some());
        Ok(Machine {
            node,
            equipment: Equipment { program, folder, has_disk, files: data },
            seed: options.seed,
            tracer,
            disk,
            had_clock_fault: AtomicBool::new(false),
        })
    }

    /// Removes the sockets and shared pages of a run, which archives cannot store.
    pub(crate) fn remove_all(run: &Path) {
        // Most runs have no such folder.
        let _ = fs::remove_dir_all(run.join(FOLDER));
    }

    /// Holds the `count`-th call of a kind from now.
    pub(super) fn hold_at(&self, point: CrashPoint, count: u32) {
        match (point, &self.disk) {
            (CrashPoint::Send, _) => self.tracer.hold_send(count),
            (_, Some(disk)) => disk.hold_at(point, count),
            (_, None) => {}
        }
    }

    /// Description of the call that is held.
    pub(super) fn held(&self) -> Option<String> {
        let send = self.tracer.is_send_held().then(|| "send".to_owned());
        send.or_else(|| self.disk.as_ref()?.held())
    }

    /// Cancels [`Machine::hold_at`]; a held call completes.
    pub(super) fn disarm(&self) {
        self.tracer.release_send();
        self.disk.iter().for_each(Disk::disarm);
    }

    /// Fails the held calls of processes that have got SIGKILL, because they wait for them.
    pub(super) fn release(&self) {
        self.tracer.release_send();
        self.disk.iter().for_each(Disk::release);
    }
}
