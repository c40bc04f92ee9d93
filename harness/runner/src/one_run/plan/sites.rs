//! Machines of a run, from the settings that name them.

use tribunal_history::Setting;

use super::SettingSources;
use crate::failure::{Failure, usage};
use crate::input::read_text;
use crate::one_run::settings::SiteSettings;

const HOSTS_FILE_BYTES_MAX: u64 = 64 << 10;

/// The settings of this cluster. Those of another are an error, except in a project file, whose
/// profiles serve every cluster.
pub(super) fn sites(
    sources: &mut SettingSources<'_>,
    cluster: &str,
) -> Result<SiteSettings, Failure> {
    let mut sites = sources.settings.sites.clone();
    for (key, owner, value) in sites.entries() {
        if owner != cluster && value.take().is_some() && !sources.settings.origins.has(key) {
            let message = format!("--{key} is not for cluster '{cluster}'");
            return Err(usage(message, format!("use --cluster {owner}, or leave it out")));
        }
    }
    sites.read_hosts_file()?;
    for (key, _, value) in sites.entries() {
        let setting = |value| Setting { name: key.into(), value, origin: "flag".into() };
        sources.decided.extend(value.clone().map(setting));
    }
    Ok(sites)
}

/// Number of nodes, if the machines decide it.
pub(super) fn node_count(sites: &SiteSettings) -> Option<usize> {
    sites.hosts.as_ref().map(|hosts| hosts.split(',').count())
}

impl SiteSettings {
    /// Replaces `hosts_file` by `hosts`.
    pub(crate) fn read_hosts_file(&mut self) -> Result<(), Failure> {
        let Some(file) = self.hosts_file.take() else { return Ok(()) };
        if self.hosts.is_some() {
            return Err(usage("--hosts and --hosts-file exclude each other", "leave one out"));
        }
        let text = read_text(file.as_ref(), HOSTS_FILE_BYTES_MAX)?;
        let lines = text.lines().filter_map(|line| line.split('#').next()).map(str::trim);
        let hosts: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
        if hosts.is_empty() {
            return Err(usage(format!("{file} names no host"), "write one on each line"));
        }
        self.hosts = Some(hosts.join(","));
        Ok(())
    }
}
