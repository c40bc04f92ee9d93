//! Files in `/etc` by which programs look up hosts and users without asking a service.

use std::path::Path;
use std::{fs, io};

use nix::unistd::{User, geteuid, sethostname};
use tribunal_namespace::isolating::host_names;
use tribunal_netfault::Subnet;

use super::folders::bind;
use crate::HostId;
use crate::layout::ROOT;
use crate::network::address_of;

const DATABASES: [&str; 7] =
    ["passwd", "group", "shadow", "networks", "protocols", "services", "netgroup"];

/// Names and texts of the files. Call it while the machine's services are still visible.
pub(super) fn files(nodes: u16) -> [(&'static str, String); 4] {
    let clients = address_of(HostId::CONTROLLER);
    let subnet = Subnet::at((clients.to_bits() & !0xff).into());
    let in_files = DATABASES.map(|name| format!("{name}: files\n"));
    let others =
        format!("127.0.0.1 localhost\n::1 ip6-localhost\n{clients} {}\n", HostId::CONTROLLER);
    [
        ("hosts", host_names(subnet, nodes, &others)),
        // Without `dns`, Go 1.19 gives an unknown name neither an address nor an error.
        ("nsswitch.conf", format!("hosts: files dns\n{}", in_files.concat())),
        // The asking program's own host refuses each query at once.
        ("resolv.conf", "nameserver 127.0.0.1\noptions timeout:1 attempts:1\n".into()),
        ("passwd", users()),
    ]
}

/// Local users, and this one if only a directory service knows it.
fn users() -> String {
    let bytes = fs::read("/etc/passwd").unwrap_or_default();
    let (text, uid) = (String::from_utf8_lossy(&bytes), geteuid());
    let is_listed = text.lines().any(|line| line.split(':').nth(2) == Some(&uid.to_string()));
    match (!is_listed).then(|| User::from_uid(uid)) {
        Some(Ok(Some(User { name, gid, dir, .. }))) => {
            format!("{name}:x:{uid}:{gid}::{}:/bin/sh\n{text}", dir.display())
        }
        _ => text.into_owned(),
    }
}

/// Mounts the files over those that the machine has. The defaults for a missing one also keep all
/// lookups inside.
pub(super) fn install(files: &[(&str, String)]) -> io::Result<()> {
    for (name, text) in files {
        let [own, target] = [ROOT, "/etc"].map(|folder| Path::new(folder).join(name));
        fs::write(&own, text)?;
        if target.exists() || *name == "hosts" {
            bind(&own, &target)?;
        }
    }
    Ok(sethostname(HostId::CONTROLLER.to_string())?)
}
