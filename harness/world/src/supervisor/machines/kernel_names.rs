//! Names that each real machine has for itself, but that the nodes of a world would share.

use std::collections::BTreeMap;

use crate::HostId;
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};

/// Largest number of keys, and of names of sockets.
const NAMES_MAX: usize = 1 << 16;
/// First key that the kernel gets for a node. Clients keep their keys, and are unlikely to use it.
const FIRST_KEY: u64 = 0x7472_0000;
/// First bytes of a `sockaddr_un` with an abstract name.
const ABSTRACT: [u8; 3] = [libc::AF_UNIX as u8, 0, 0];

#[derive(Default)]
pub(super) struct KernelNames {
    /// Key that the kernel gets for each host, boot and System V key.
    keys: BTreeMap<(HostId, u64, i32), u64>,
    /// Host that first bound each abstract address.
    sockets: BTreeMap<Vec<u8>, HostId>,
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

    /// Notes a gap if a `bind` or `connect` meets the abstract socket of another host.
    pub(in crate::supervisor) fn note_socket_name(&mut self, call: &Call) {
        if !call.is_first || !matches!(call.number, libc::SYS_bind | libc::SYS_connect) {
            return;
        }
        let length = (call.int(2) as usize).min(size_of::<libc::sockaddr_un>());
        let address = call.memory.bytes(call.args[1], length).ok();
        let Some(address) = address.filter(|it| it.starts_with(&ABSTRACT)) else { return };
        let sockets = &mut self.machines.names.sockets;
        if sockets.get(&address).is_some_and(|owner| *owner != call.host) {
            self.shared_gap(call.host, "an abstract Unix socket of another node");
        } else if call.number == libc::SYS_bind && sockets.len() < NAMES_MAX {
            sockets.insert(address, call.host);
        }
    }
}
