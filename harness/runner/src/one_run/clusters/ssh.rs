//! The cluster `ssh`, from the settings that name its hosts.

use tribunal_cluster::{Cluster, ExistingNodes};
use tribunal_remote::ssh::{SshHost, SshHosts, SshProvider};

use super::LiveParts;
use crate::failure::{Failure, usage};
use crate::one_run::settings::SiteSettings;

const FORM: &str = "write each host as [USER@]NAME[=ADDRESS][:/FOLDER]; ports and keys belong in \
                    ~/.ssh/config";

impl SiteSettings {
    /// The hosts, without connecting to them. `existing` are the nodes that run there already.
    ///
    /// # Errors
    /// If hosts are missing, malformed or do not fit these nodes.
    pub fn ssh_hosts(&self, existing: &ExistingNodes) -> Result<SshHosts, Failure> {
        let mut own = self.clone();
        own.read_hosts_file()?;
        let help = "name them, as --hosts a,b,c; those of an earlier run are never used unasked";
        let text = own.hosts.ok_or_else(|| usage("cluster 'ssh' needs hosts", help))?;
        let mut hosts = SshHost::list(&text).map_err(|it| usage(format!("--hosts: {it}"), FORM))?;
        for (host, (address, _)) in hosts.iter_mut().zip(existing) {
            host.set_address(&address.ip().to_string()).map_err(|reason| {
                let message = format!("the [[node]] on host {}: {reason}", host.name());
                usage(message, "give each [[node]] the address at which the others reach it")
            })?;
        }
        Ok(SshHosts::new(hosts, own.ssh_config, own.agent))
    }
}

pub(super) fn hosts(parts: LiveParts<'_>) -> Box<dyn Cluster> {
    let existing = parts.existing.clone().unwrap_or_default();
    let hosts = parts.sites.ssh_hosts(&existing);
    let provider = SshProvider {
        hosts: hosts.expect("invariant: preparing the test read these hosts"),
        program: parts.program.clone(),
        folder: parts.folder.clone(),
        ledger: std::sync::Arc::clone(&parts.ledger),
        existing,
    };
    super::remote::remote(parts, Box::new(provider))
}
