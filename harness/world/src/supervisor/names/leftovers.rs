//! Files of the machine that are named after `{run}`. Worlds with equal seeds have equal names, so
//! they must not run at the same time, and one may find the files of an earlier one.

use std::collections::BTreeSet;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::sys::socket::{UnixAddr, bind};
use tribunal_history::Seed;

use super::NAMES_MAX;
use super::paths::Use;
use crate::ids::SECOND;
use crate::layout::{ROOT, run_id, seen_from};
use crate::supervisor::World;
use crate::supervisor::calls::real_time;
use crate::{GapKind, HostId};

pub(super) struct Leftovers {
    run_id: String,
    /// Socket that takes the name of the run in the machine's network, until this process ends.
    claim: OwnedFd,
    /// Real time at which it took the name.
    claimed: Option<i64>,
    /// Paths that this world has made.
    made: BTreeSet<PathBuf>,
}

impl Leftovers {
    pub(super) fn new(seed: Seed, claim: OwnedFd) -> Leftovers {
        Leftovers { run_id: run_id(seed), claim, claimed: None, made: BTreeSet::new() }
    }
}

impl World {
    /// Notes a gap if a program opens a file that an earlier run with this seed has left.
    pub(super) fn look_for_leftover(&mut self, host: HostId, path: &Path, usage: Use) {
        if !path.to_string_lossy().contains(&self.names.leftovers.run_id) || path.starts_with(ROOT)
        {
            return;
        }
        let seen = seen_from(host, path);
        let nearest = seen.ancestors().find_map(|it| it.metadata().ok());
        if nearest.is_none_or(|it| self.file_status.is_own(it.dev())) {
            return;
        }
        let Some(claimed) = self.claim_run_id() else { return };
        let is_older =
            |it: std::fs::Metadata| it.is_file() && it.ctime() * SECOND + it.ctime_nsec() < claimed;
        let made = &mut self.names.leftovers.made;
        match usage {
            Use::Replace if made.len() < NAMES_MAX => _ = made.insert(seen),
            Use::Read | Use::Change
                if !made.contains(&seen) && seen.metadata().is_ok_and(is_older) =>
            {
                self.gap(host, GapKind::Leftover, path.display().to_string());
            }
            _ => {}
        }
    }

    /// Waits until no other world uses the machine's files under this `{run}`. The limit of real
    /// time bounds the wait. Returns the real time at which it ended.
    fn claim_run_id(&mut self) -> Option<i64> {
        while self.names.leftovers.claimed.is_none() && self.may_go_on() {
            let Leftovers { run_id, claim, claimed, .. } = &mut self.names.leftovers;
            let name = UnixAddr::new_abstract(format!("tribunal-{run_id}").as_bytes()).ok()?;
            let is_taken = bind(claim.as_raw_fd(), &name) == Err(Errno::EADDRINUSE);
            // A tick ends each pause. After a whole one, the other world's last stamp is older.
            (0..2).for_each(|_| nix::unistd::pause());
            *claimed = real_time().ok().filter(|_| !is_taken);
        }
        self.names.leftovers.claimed
    }
}
