//! Input of a live run.

use std::sync::Arc;
use std::time::Instant;

use tokio::sync::{mpsc, watch};
use tribunal_checkers::Monitor;
use tribunal_cluster::{Cluster, SpecFn};
use tribunal_systems::{Adapter, Callers, Client, ClientSecurity};

use super::Progress;
use crate::run::RunOptions;
use crate::store::RunFolder;

/// Options of a live run.
pub struct LiveOptions {
    /// Options of the interpreter.
    pub run: RunOptions,
    /// Cluster of the nodes; `None` for a system without nodes.
    pub cluster: Option<ClusterWithSpec>,
    /// Connection between clients and the system.
    pub access: Access,
    /// Folder for the record.
    pub folder: RunFolder,
    /// Start time of the run.
    pub origin: Instant,
    /// Receives the progress of the run.
    pub progress: watch::Sender<Progress>,
    /// Receives interrupts: the first one ends the load, the second one the run.
    pub interrupts: mpsc::UnboundedReceiver<()>,
    /// Monitors that check the history during the run.
    pub monitors: Vec<Box<dyn Monitor>>,
    /// Ends the load after the first violation that a monitor reports.
    pub stop_on_violation: bool,
}

/// Cluster of a run, with the specification of its nodes.
pub struct ClusterWithSpec {
    /// Cluster before its set-up.
    pub cluster: Box<dyn Cluster>,
    /// Returns the specification of a node.
    pub spec: Box<SpecFn>,
}

/// Connection between clients and the system.
pub enum Access {
    /// One client per process, over TCP or TLS.
    Client(fn() -> Box<dyn Client>, ClientSecurity),
    /// One client per process that manages its own connections.
    Callers(Arc<dyn Callers>),
    /// Calls within this process.
    Adapter(Arc<dyn Adapter>),
}

impl Access {
    /// As [`Callers::replaced`].
    pub(super) fn replaced(&self) -> Vec<tokio::time::Instant> {
        match self {
            Access::Callers(callers) => callers.replaced(),
            _ => Vec::new(),
        }
    }

    /// Remark on the programs that hung.
    pub(super) fn row_of_replaced(&self) -> Option<tribunal_history::Check> {
        let count = Some(self.replaced().len() as u64).filter(|count| *count > 0)?;
        Some(tribunal_history::GateKind::Remark.row(format!(
            "replaced {} that hung, whose operations count as info; let the client obey `timeout_ms`",
            tribunal_cluster::quantity(count, "client program")
        )))
    }

    /// Ends the programs of the clients, and returns their errors.
    pub(super) async fn close(&self) -> Vec<String> {
        match self {
            Access::Callers(callers) => callers.close().await,
            _ => Vec::new(),
        }
    }
}
