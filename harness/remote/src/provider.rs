//! Interface between the remote cluster and a kind of machines.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use tribunal_cluster::{BoxFuture, ClusterError, Launcher, Unsupported};
use tribunal_history::{Check, Fault, NodeId};

use crate::Session;
use crate::network::Network;

/// Gives each node a machine with a running agent.
pub trait Provider: Send + Sync {
    /// Returns the site of each node, in order. Called once.
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<Vec<Site>, ClusterError>>;

    /// Removes what `open` has made, after the sessions have ended or `open` has failed. Returns
    /// descriptions of what is left. Idempotent.
    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>>;

    /// Facts for reports.
    fn facts(&self) -> Vec<(String, String)>;

    /// See [`tribunal_cluster::Cluster::failed_gates`].
    fn failed_gates(&self) -> BoxFuture<'_, Vec<Check>> {
        Box::pin(async { Vec::new() })
    }

    /// Says before `open` that the nodes need a tracer, and whether they also need a disk.
    fn equip(&mut self, _has_disk: bool) {}

    /// Client port of each node; empty if all have that of the system.
    fn client_ports(&self) -> Vec<u16> {
        Vec::new()
    }

    /// For each node, further addresses that lead to it alone. May be empty.
    fn services(&self) -> Vec<Vec<IpAddr>> {
        Vec::new()
    }

    /// Gets the network of the sites, once it is open.
    fn follow(&mut self, _network: Network) {}

    /// Checks a fault that the network allows.
    ///
    /// # Errors
    /// Returns the reason if these sites cannot take it.
    fn supports(&self, _fault: &Fault) -> Result<(), Unsupported> {
        Ok(())
    }

    /// Whether sessions may end during a run. Only the launchers report losses then.
    fn replaces_sites(&self) -> bool {
        false
    }

    /// Future that finds the cause of a lost session. It is first polled after the loss.
    fn explain_loss(&self, _node: NodeId) -> BoxFuture<'static, Option<String>> {
        Box::pin(async { None })
    }
}

/// Machine or pod of one node.
pub struct Site {
    /// Name in messages, such as `host db1` or `pod etcd-0`.
    pub name: String,
    /// Connection to its agent.
    pub session: Session,
    /// Address at which the other nodes reach it.
    pub address: Ipv4Addr,
    /// Existing folder there, in which the agent makes and later removes the folder of the run.
    pub folder: PathBuf,
    /// Control over a node that ran before the test; `None` if the agent starts the node.
    pub existing: Option<Box<dyn Launcher>>,
}
