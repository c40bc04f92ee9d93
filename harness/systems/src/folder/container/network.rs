//! Keys of a container that concern its network.

use std::collections::BTreeSet;

use tribunal_cluster::container::{ContainerSettings, is_host_name};

use super::ContainerTable;
use crate::folder::description::Reader;
use crate::folder::file::SystemFile;
use crate::folder::problem::FolderError;

impl Reader<'_> {
    pub(super) fn add_network(
        &self,
        table: &ContainerTable,
        settings: &mut ContainerSettings,
    ) -> Result<(), FolderError> {
        settings.client_hosts = table.client_hosts;
        settings.address = table.address.as_ref().map(|it| *it.get_ref());
        for (name, address) in &table.extra_hosts {
            if !is_host_name(name) {
                let help = "use letters, digits, '-', '_' and '.'";
                return Err(self.error(address.span(), format!("'{name}' is no host name"), help));
            }
            settings.extra_hosts.push((name.clone(), address.get_ref().to_string()));
        }
        for (outer, inner) in &table.published {
            let (Ok(outer @ 1..), inner @ 1..) = (outer.parse::<u16>(), *inner.get_ref()) else {
                let help = "write published = { 29092 = 9092 }";
                return Err(self.error(inner.span(), "a port is a number from 1 to 65535", help));
            };
            settings.published.push((outer, inner));
        }
        for (name, value) in &table.sysctls {
            if !name.starts_with("net.") {
                let message = format!("'{name}' is no parameter of the network");
                return Err(self.error(value.span(), message, "remove it"));
            }
            settings.sysctls.push((name.clone(), value.get_ref().to_text()));
        }
        Ok(())
    }

    /// Checks that each fixed address and each published port leads to one container.
    pub(in crate::folder) fn refuse_repeated_addresses(
        &self,
        file: &SystemFile,
    ) -> Result<(), FolderError> {
        let groups = file.groups.iter().filter_map(|it| Some(it.container.as_ref()?.get_ref()));
        let mut seen = BTreeSet::new();
        for table in groups.chain(file.jobs.iter().map(|it| &it.container)) {
            let fixed = table.address.iter().map(|it| (it.get_ref().to_string(), it.span()));
            let ports =
                table.published.iter().map(|it| (format!("localhost:{}", it.0), it.1.span()));
            if let Some((address, at)) = fixed.chain(ports).find(|it| !seen.insert(it.0.clone())) {
                return Err(self.error(at, format!("two containers have {address}"), "change one"));
            }
        }
        Ok(())
    }
}
