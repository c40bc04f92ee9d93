//! Files and sockets that two nodes use, which separate machines could not.

use std::collections::BTreeMap;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use tribunal_cluster::{Bypass, BypassPath};

use super::NAMES_MAX;
use super::paths::Use;
use crate::layout::{ROOT, SHARED_MEMORY, seen_from};
use crate::supervisor::World;
use crate::{GapKind, HostId};

#[derive(Default)]
pub(super) struct Users {
    /// Node that has changed each path last.
    writers: BTreeMap<PathBuf, HostId>,
    /// Hosts that have bound each path.
    binders: BTreeMap<PathBuf, Vec<HostId>>,
}

impl World {
    /// Names a file that one node has changed, and another now uses. The nodes' data and `{shared}`
    /// lie in [`ROOT`].
    pub(super) fn note_user(&mut self, host: HostId, path: &Path, usage: Use) {
        if host == HostId::CONTROLLER
            || matches!(usage, Use::Look | Use::List)
            || path.starts_with(ROOT)
        {
            return;
        }
        let writers = &mut self.names.users.writers;
        let other = writers.get(path).copied().filter(|it| *it != host);
        if usage.changes() && (writers.len() < NAMES_MAX || other.is_some()) {
            writers.insert(path.to_owned(), host);
        }
        let Some(other) = other.filter(|it| self.is_one_file(path, [host, *it])) else { return };
        let what = path.display().to_string();
        [other.min(host), other.max(host)]
            .into_iter()
            .for_each(|it| self.gap(it, GapKind::Shared, &what));
        if usage.changes() && path.starts_with(SHARED_MEMORY) {
            // A program may take it for its own, and a power cut of either node removes it.
            self.shared_gap(host, "a file of another node in /dev/shm");
        }
    }

    /// Notes the path of a Unix socket. Returns it with its host, if the call reaches another's.
    pub(super) fn use_socket_path(
        &mut self,
        host: HostId,
        path: &Path,
        is_bind: bool,
    ) -> Option<(String, HostId)> {
        let all = &mut self.names.users.binders;
        let binders = all.get(path).map_or(&[][..], Vec::as_slice);
        // Nodes can have one path on different disks.
        if binders.contains(&host) {
            return None;
        } else if is_bind {
            if all.len() < NAMES_MAX {
                all.entry(path.to_owned()).or_default().push(host);
            }
            return None;
        }
        let mut binders = self.names.users.binders.get(path)?.iter();
        let other = binders.find(|it| self.is_one_file(path, [host, **it]))?;
        Some((path.display().to_string(), *other))
    }

    /// Notes a Unix socket by which one host reaches another. No cut affects it.
    pub(super) fn note_bypass(&mut self, name: String, from: HostId, to: HostId) {
        if let (from @ Some(_), to @ Some(_)) = (from.node(), to.node())
            && self.ending.bypasses.len() < Bypass::KEPT_MAX
        {
            self.ending.bypasses.insert(Bypass { path: BypassPath::Unix(name), from, to });
        }
    }

    /// Whether a path leads both hosts to the same file, socket or FIFO.
    fn is_one_file(&self, path: &Path, hosts: [HostId; 2]) -> bool {
        // The supervisor would find its own files behind these.
        if path.starts_with("/proc") || path.starts_with("/dev") && !path.starts_with(SHARED_MEMORY)
        {
            return false;
        }
        let holder = self.names.loans.holder(path, hosts);
        let [one, other] = hosts.map(|host| {
            let status = seen_from(holder.unwrap_or(host), path).metadata().ok()?;
            let kind = status.file_type();
            (kind.is_file() || kind.is_socket() || kind.is_fifo())
                .then(|| (status.dev(), status.ino()))
        });
        one.is_some() && one == other
    }
}
