//! The hosts of one run.

use std::path::PathBuf;
use std::sync::Arc;

use tribunal_cluster::launching::sweep_own;
use tribunal_cluster::{BoxFuture, ClusterError, ExistingHost, ExistingNodes, Ledger, Unsupported};
use tribunal_history::{Fault, NodeId};

use super::SshHosts;
use crate::{Provider, Site};

/// File of the run's folder that names its hosts, as `--hosts-file` reads them.
const HOSTS_FILE: &str = "hosts.txt";

/// Gives each node a host, in their order.
pub struct SshProvider {
    /// At least one host for each node.
    pub hosts: SshHosts,
    /// The executable `tribunal`.
    pub program: PathBuf,
    /// Folder of the run.
    pub folder: PathBuf,
    /// Ledger of the run.
    pub ledger: Arc<Ledger>,
    /// Nodes that run on the hosts already; empty if the agents start the nodes.
    pub existing: ExistingNodes,
}

impl SshProvider {
    fn names(&self, separator: &str) -> String {
        self.hosts.hosts.iter().map(|host| &*host.text).collect::<Vec<_>>().join(separator)
    }
}

impl Provider for SshProvider {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<Vec<Site>, ClusterError>> {
        Box::pin(async move {
            self.hosts.hosts.truncate(nodes.into());
            self.hosts.client.mark = Some(self.ledger.mark().to_value());
            let path = self.folder.join(HOSTS_FILE);
            std::fs::write(&path, self.names("\n") + "\n")
                .map_err(|source| ClusterError::File { action: "write", path, source })?;
            let mut sites = Vec::new();
            for (node, reached) in NodeId::all(nodes).zip(self.hosts.reach_all(&self.program).await)
            {
                let mut site = reached.map_err(|mut problems| problems.remove(0))?;
                if let Some((address, commands)) = self.existing.get(node.slot()) {
                    let (folder, ledger) = (&self.folder, &self.ledger);
                    site.existing =
                        Some(ExistingHost::launcher(folder, ledger, node, *address, commands)?);
                }
                sites.push(site);
            }
            Ok(sites)
        })
    }

    fn client_ports(&self) -> Vec<u16> {
        self.existing.iter().map(|(address, _)| address.port()).collect()
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        match self.existing.is_empty() || !fault.links.is_empty() {
            true => Ok(()),
            false => ExistingHost::can_install(fault, &self.existing),
        }
    }

    /// The agents remove what they have made. Here, the `ssh` to a jump host may outlast its link.
    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async { sweep_own(&self.ledger) })
    }

    fn facts(&self) -> Vec<(String, String)> {
        vec![("hosts".into(), self.names(", "))]
    }
}
