//! Tracer and disk in this process: the controller, or the agent of another machine.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::task::spawn_blocking;
use tribunal_disk::{Damage, Disk};
use tribunal_history::{CrashPoint, FaultId, NodeId};
use tribunal_tracer::{Control, VirtualTime};

use super::cut_text::cut_text;
use super::{Answer, FOLDER, MachineOptions, MachinePlace, MachineState, Order};
use crate::ledger::file_error;
use crate::observations::Observations;
use crate::{BoxFuture, ClusterError, Equipment};

/// Tracer and disk of a node that runs on this machine.
pub struct LocalMachine {
    pub(super) node: NodeId,
    /// See [`Equipment::folder`].
    pub(super) folder: PathBuf,
    pub(super) tracer: Arc<Control>,
    pub(super) disk: Option<Disk>,
    pub(super) had_clock_fault: AtomicBool,
    disk_faults: Mutex<Vec<FaultId>>,
}

impl LocalMachine {
    /// Creates both in the folder of a run, whose path is absolute.
    ///
    /// # Errors
    /// If their files cannot be created.
    pub fn open(options: &MachineOptions, run: &Path, node: NodeId) -> Result<Self, ClusterError> {
        let Equipment { folder, files, .. } = options.equipment(run, node);
        // A container's user must reach the inner folder, and the host's other users must not.
        for (path, mode) in [(&run.join(FOLDER), 0o700), (&folder, 0o755)] {
            fs::create_dir_all(path)
                .and_then(|()| fs::set_permissions(path, Permissions::from_mode(mode)))
                .map_err(file_error("create", path))?;
        }
        let tracer = Control::create(&folder, options.needs).map_err(file_error("use", &folder))?;
        let tracer = Arc::new(tracer);
        let open = |disk| -> io::Result<Disk> {
            fs::create_dir_all(&files)?;
            Disk::open(&files, &folder, disk, options.seed.child_at("disk", node.0.into()))
        };
        let disk = options.disk.map(open).transpose().map_err(file_error("serve", &files))?;
        if let Some(disk) = disk.as_ref().filter(|_| options.needs.clocks) {
            let clock = Arc::clone(&tracer);
            disk.use_clock(move || clock.file_time_ns());
        }
        let (had_clock_fault, disk_faults) = Default::default();
        Ok(LocalMachine { node, folder, tracer, disk, had_clock_fault, disk_faults })
    }

    /// Makes clocks and disk follow a supervisor's time. Call it before the first order.
    pub fn follow(&self, time: &Arc<VirtualTime>) {
        self.tracer.follow(Arc::clone(time));
        if let Some(disk) = &self.disk {
            let (clock, time) = (Arc::clone(&self.tracer), Arc::clone(time));
            disk.use_clock(move || clock.file_time_ns());
            disk.follow(move || time.elapsed());
        }
    }

    /// Folder through which tracer and mount reach this machine.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Disk of the node, if it has one.
    pub const fn disk(&self) -> Option<&Disk> {
        self.disk.as_ref()
    }

    /// Carries out an order. It may wait for I/O.
    ///
    /// # Errors
    /// Returns the reason if the state of the disk is unknown.
    pub fn carry_out(&self, order: &Order) -> Result<Answer, String> {
        let mut answer = Answer::default();
        match order {
            Order::Skew(kind, in_force) => {
                answer.count = self.readings(*kind);
                answer.reading = Some(self.skew(*kind, in_force));
            }
            Order::Correct(kind, in_force) => {
                answer.count = self.readings(*kind);
                self.correct(*kind, in_force);
            }
            Order::HoldAt(CrashPoint::Send, count) => self.tracer.hold_send(*count),
            Order::Disarm | Order::Release => self.tracer.release_send(),
            Order::Settle(_) => self.tracer.end_start(),
            _ => {}
        }
        let done = self.disk.iter().try_for_each(|disk| self.on_disk(disk, order, &mut answer));
        done.map(|()| answer).map_err(|error| format!("Tribunal's file system failed: {error}"))
    }

    fn on_disk(&self, disk: &Disk, order: &Order, answer: &mut Answer) -> io::Result<()> {
        match order {
            Order::Look | Order::Skew(..) | Order::Correct(..) => {}
            Order::HoldAt(CrashPoint::Send, _) => {}
            Order::HoldAt(point, count) => disk.hold_at(*point, *count),
            Order::HoldSyncs => {
                answer.lines.extend(self.held());
                disk.hold_syncs();
            }
            Order::Disarm => disk.disarm(),
            Order::Release => disk.release(),
            Order::SyncAll => disk.sync_all(),
            Order::SetFaults(faults) => {
                let mut ids = self.disk_faults.lock().unwrap_or_else(PoisonError::into_inner);
                let ended = ids.iter().filter(|id| faults.iter().all(|it| it.0 != **id));
                answer.count = ended.map(|id| disk.delivered(*id)).sum();
                disk.set_faults(faults);
                *ids = faults.iter().map(|it| it.0).collect::<Vec<_>>();
            }
            Order::Settle(is_cut) => {
                let cut = disk.settle(*is_cut)?;
                answer.lines.push(cut_text(&cut));
                answer.crash_state = cut.state;
            }
            Order::Flip(bits) => answer.lines = disk.damage(Damage::Flip { bits: *bits })?,
            Order::Truncate => answer.lines = disk.damage(Damage::Truncate)?,
            Order::Repair => _ = disk.repair()?,
        }
        Ok(())
    }

    /// Description of the call that is held.
    fn held(&self) -> Option<String> {
        let send = self.tracer.is_send_held().then(|| "send".to_owned());
        send.or_else(|| self.disk.as_ref()?.held())
    }
}

impl MachinePlace for Arc<LocalMachine> {
    fn order(&self, order: Order) -> BoxFuture<'static, Result<Answer, String>> {
        if !matches!(order, Order::Settle(_) | Order::Flip(_) | Order::Truncate | Order::Repair) {
            return Box::pin(std::future::ready(self.carry_out(&order)));
        }
        let machine = Arc::clone(self);
        let done = spawn_blocking(move || machine.carry_out(&order));
        Box::pin(async { done.await.unwrap_or_else(|error| Err(error.to_string())) })
    }

    fn report_files(&self, to: &Observations) {
        if let Some(disk) = &self.disk {
            let (node, to) = (self.node, to.clone());
            disk.listen_to_all(move |action, file| to.add(node, action, file.as_bytes(), None));
        }
    }

    fn state(&self) -> MachineState {
        let mut struck = self.disk_faults.lock().unwrap_or_else(PoisonError::into_inner).clone();
        struck.retain(|id| self.disk.as_ref().is_some_and(|disk| disk.delivered(*id) > 0));
        let gaps = self.gaps().into_iter().filter(|(_, gaps)| !gaps.is_empty());
        let totals = self.disk.as_ref().map(Disk::totals).unwrap_or_default();
        MachineState {
            disk_changes: totals.writes + totals.changes,
            disk_syncs: totals.syncs,
            is_holding: self.held().is_some(),
            has_failed: self.disk.as_ref().is_some_and(|disk| disk.errors() > 0),
            struck,
            data_elsewhere: self.data_elsewhere(),
            facts: self.facts(),
            gaps: gaps.map(|(text, gaps)| (format!("{}: {text}", self.node), gaps)).collect(),
        }
    }
}
