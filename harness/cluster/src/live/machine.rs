//! Clocks and disk that Tribunal gives to the unmodified programs of one node.

mod clocks;
mod cut_text;
mod data_elsewhere;
mod evidence;
mod local;
mod options;
mod order;

use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use tribunal_history::{NodeId, Seed};

pub(super) use evidence::unfollowed_calls;
pub use local::LocalMachine;
pub use options::MachineOptions;
pub use order::{Answer, MachinePlace, MachineState, Order};

use super::Equipment;
use crate::ledger::file_error;
use crate::observations::Observations;
use crate::{BoxFuture, ClusterError, DiskUse, FailedStart};

/// Folder in the run's folder with the [`Equipment::folder`] of each node.
const FOLDER: &str = "machines";

/// Clocks and disk of a node, for all its starts.
pub struct Machine {
    pub(super) equipment: Equipment,
    pub(super) seed: Seed,
    place: Box<dyn MachinePlace>,
    /// Crash states, damage and the failed start; the place knows the rest.
    noted: Arc<Mutex<DiskUse>>,
}

// Users may rely on this trait of `LiveCluster`. All shared state is behind locks.
impl std::panic::RefUnwindSafe for Machine {}

impl Machine {
    /// Machine that `place` has opened in the folder `run`.
    pub fn at(
        place: Box<dyn MachinePlace>,
        options: &MachineOptions,
        run: &Path,
        node: NodeId,
    ) -> Machine {
        Machine {
            equipment: options.equipment(run, node),
            seed: options.seed,
            place,
            noted: Arc::default(),
        }
    }

    pub(super) fn open(
        options: &MachineOptions,
        run: &Path,
        node: NodeId,
    ) -> Result<Machine, ClusterError> {
        let run = run.canonicalize().map_err(file_error("find", run))?;
        let local = Arc::new(LocalMachine::open(options, &run, node)?);
        Ok(Machine::at(Box::new(local), options, &run, node))
    }

    /// Removes the sockets and shared pages of a run, which archives cannot store.
    pub(crate) fn remove_all(run: &Path) {
        // Most runs have no such folder.
        let _ = fs::remove_dir_all(run.join(FOLDER));
    }

    pub(super) fn order(&self, order: Order) -> BoxFuture<'static, Result<Answer, String>> {
        let is_cut = matches!(order, Order::Settle(true));
        let is_damage = matches!(order, Order::Flip(_) | Order::Truncate);
        let (answer, noted) = (self.place.order(order), Arc::clone(&self.noted));
        Box::pin(async move {
            let answer = answer.await?;
            let mut noted = noted.lock().unwrap_or_else(PoisonError::into_inner);
            noted.is_damaged |= is_damage && !answer.lines.is_empty();
            if is_cut {
                noted.crash_states.insert(answer.crash_state.clone());
            }
            Ok(answer)
        })
    }

    /// Gives an order that fails only with the loss of its machine, which the host reports.
    pub(super) async fn ask(&self, order: Order) -> Answer {
        self.order(order).await.unwrap_or_default()
    }

    /// Gives an order without waiting for it.
    pub(super) fn tell(&self, order: Order) {
        drop(self.order(order));
    }

    pub(super) fn report_files(&self, to: &Observations) {
        self.place.report_files(to);
    }

    pub(super) fn state(&self) -> MachineState {
        self.place.state()
    }

    pub(super) fn set_failed_start(&self, start: Option<FailedStart>) {
        self.noted.lock().unwrap_or_else(PoisonError::into_inner).failed_start = start;
    }

    /// `None` unless the node has a disk.
    pub(super) fn disk_use(&self) -> Option<DiskUse> {
        let MachineState { disk_changes, data_elsewhere, .. } = self.state();
        let noted = self.noted.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let has_written = disk_changes > 0;
        self.equipment.has_disk.then_some(DiskUse { has_written, data_elsewhere, ..noted })
    }

    /// Whether a call is held now. Cancel safe.
    pub(super) async fn is_holding(&self) -> bool {
        self.order(Order::Look).await.is_ok() && self.state().is_holding
    }
}
