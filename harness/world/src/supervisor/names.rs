//! Names of files and sockets that more than one host, or more than one world, can reach.
//! `docs/design/virtual-world.md` has the rules.

mod abstract_sockets;
mod expiry;
mod leftovers;
mod lending;
mod paths;
mod sharing;

use std::collections::BTreeSet;
use std::os::fd::OwnedFd;
use std::path::Path;

use tribunal_history::Seed;

use super::World;
use super::call::Call;
use paths::{SocketName, Use};

/// Largest number of names in each table. A full one takes no more.
const NAMES_MAX: usize = 1 << 16;

pub(super) struct Names {
    loans: lending::Loans,
    users: sharing::Users,
    abstract_sockets: abstract_sockets::Binders,
    leftovers: leftovers::Leftovers,
}

impl Names {
    pub(super) fn new(named_entries: BTreeSet<String>, seed: Seed, claim: OwnedFd) -> Names {
        Names {
            loans: lending::Loans::new(named_entries),
            users: sharing::Users::default(),
            abstract_sockets: abstract_sockets::Binders::default(),
            leftovers: leftovers::Leftovers::new(seed, claim),
        }
    }
}

impl World {
    /// Prepares the files that a call names, before its handler first runs.
    pub(super) fn use_names(&mut self, call: &Call) {
        for (path, usage) in paths::of(call).into_iter().flatten() {
            self.note_path(call, &path, usage.changes());
            self.use_path(call, &path, usage);
            if matches!(call.number, libc::SYS_symlink | libc::SYS_symlinkat)
                && let Ok(target) = call.memory.path(call.args[0])
            {
                let target = path.parent().unwrap_or(&path).join(target);
                self.names.loans.note_link(path, target);
            }
        }
    }

    /// As [`World::use_names`], for a call on a real socket.
    pub(super) fn use_socket_name(&mut self, call: &Call) {
        let is_bind = call.number == libc::SYS_bind;
        let reached = match paths::socket_name(call) {
            None => return,
            Some(SocketName::Abstract(name)) => self.use_abstract_name(call, name, is_bind),
            Some(SocketName::Path(path)) => {
                self.use_path(call, &path, if is_bind { Use::Replace } else { Use::Read });
                self.use_socket_path(call.host, &path, is_bind)
            }
        };
        if let Some((name, to)) = reached {
            self.note_bypass(name, call.host, to);
        }
    }

    fn use_path(&mut self, call: &Call, path: &Path, usage: Use) {
        if self.machines.spaces.len() > 1 {
            self.borrow_path(call.host, path, usage);
            self.note_user(call.host, path, usage);
            self.look_for_leftover(call, path, usage);
            // The controller reads all files of the folder for its digest.
            if usage == Use::Read && call.process != self.first {
                self.note_missing(call.host, path);
                self.check_certificate(call.host, path);
            }
        }
    }
}
