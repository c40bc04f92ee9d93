//! Names that each real machine has for itself, but that the nodes of a world would share.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use tribunal_cluster::{Bypass, BypassPath};

use crate::HostId;
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};

/// Largest number of keys, and of names of sockets.
const NAMES_MAX: usize = 1 << 16;
/// First key that the kernel gets for a node. Clients keep their keys, and are unlikely to use it.
const FIRST_KEY: u64 = 0x7472_0000;
/// First bytes of a `sockaddr_un`.
const UNIX: [u8; 2] = (libc::AF_UNIX as u16).to_ne_bytes();

#[derive(Default)]
pub(super) struct KernelNames {
    /// Key that the kernel gets for each host, boot and System V key.
    keys: BTreeMap<(HostId, u64, i32), u64>,
    /// Hosts that have bound each name of a Unix socket.
    sockets: BTreeMap<Vec<u8>, Vec<HostId>>,
}

impl World {
    /// Handles `shmget`, `semget` and `msgget`. Each boot of a node has keys of its own.
    pub(in crate::supervisor) fn get_by_key(&mut self, call: &Call) -> Handled {
        if call.host == HostId::CONTROLLER || call.int(0) == libc::IPC_PRIVATE {
            return Ok(Outcome::Pass);
        }
        let name = (call.host, self.census(call.host).boots, call.int(0));
        let keys = &mut self.machines.names.keys;
        let count = keys.len();
        let key = *keys.entry(name).or_insert(FIRST_KEY + count as u64);
        if count == NAMES_MAX {
            self.fail(format!("the nodes have used {NAMES_MAX} keys of System V"));
        }
        self.execute(call, call.number, &call.args_with(0, key)).map(Outcome::Return)
    }

    /// Notes the name of a Unix socket in a call that binds it, connects to it or sends to it.
    pub(in crate::supervisor) fn note_socket_name(&mut self, call: &Call) {
        let Some(name) = socket_name(call) else { return };
        let is_abstract = name.starts_with(&[0]);
        let binders = self.machines.names.sockets.get(&name).map_or(&[][..], Vec::as_slice);
        // Nodes can have one path on different disks.
        let is_own = binders.contains(&call.host);
        let other = binders.first().copied().filter(|_| !is_own);
        if other.is_some() && is_abstract {
            self.shared_gap(call.host, "an abstract Unix socket of another node");
        }
        if call.number == libc::SYS_bind {
            let sockets = &mut self.machines.names.sockets;
            let is_taken = other.is_some() && is_abstract;
            if !is_own && !is_taken && sockets.len() < NAMES_MAX {
                sockets.entry(name).or_default().push(call.host);
            }
        } else if let Some((from, to)) = call.host.node().zip(other.and_then(HostId::node))
            && self.ending.bypasses.len() < Bypass::KEPT_MAX
        {
            let path = BypassPath::Unix(String::from_utf8_lossy(&name).replace('\0', "@"));
            self.ending.bypasses.insert(Bypass { path, from: Some(from), to: Some(to) });
        }
    }
}

/// Absolute path or abstract name of the Unix socket that a call names.
fn socket_name(call: &Call) -> Option<Vec<u8>> {
    let [at, length] = match call.number {
        _ if !call.is_first => return None,
        libc::SYS_bind | libc::SYS_connect => [call.args[1], call.args[2]],
        libc::SYS_sendto => [call.args[4], call.args[5]],
        // A `msghdr` begins with the address and its length.
        libc::SYS_sendmsg | libc::SYS_sendmmsg => call.memory.words(call.args[1]).ok()?,
        _ => return None,
    };
    let length = (length as u32 as usize).min(size_of::<libc::sockaddr_un>());
    let address = (at != 0).then(|| call.memory.bytes(at, length).ok())??;
    let name = address.strip_prefix(&UNIX)?;
    if *name.first()? == 0 {
        return Some(name.to_vec());
    }
    let path = Path::new(OsStr::from_bytes(name.split(|byte| *byte == 0).next()?));
    let folder = std::fs::read_link(format!("/proc/{}/cwd", call.thread)).unwrap_or_default();
    Some(folder.join(path).components().collect::<PathBuf>().into_os_string().into_vec())
}
