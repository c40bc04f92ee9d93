//! Files of the machine that are named after `{run}`. Worlds with equal seeds have equal names, so
//! they must not run at the same time, and one may find the files of an earlier one.

use std::collections::{BTreeMap, BTreeSet};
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
use crate::supervisor::call::Call;
use crate::supervisor::calls::real_time;
use crate::{Gap, GapKind};

pub(super) struct Leftovers {
    run_id: String,
    /// Socket that takes the name of the run in the machine's network, until this process ends.
    claim: OwnedFd,
    /// Real time at which it took the name.
    claimed: Option<i64>,
    /// Paths that this world has made.
    made: BTreeSet<PathBuf>,
    /// Names with the id that programs have used, each with a gap if it was there before and stays.
    found: BTreeMap<PathBuf, Option<Gap>>,
}

impl Leftovers {
    pub(super) fn new(seed: Seed, claim: OwnedFd) -> Leftovers {
        Leftovers {
            run_id: run_id(seed),
            claim,
            claimed: None,
            made: BTreeSet::new(),
            found: BTreeMap::new(),
        }
    }
}

impl World {
    /// Notes a gap if a program opens a file that an earlier run with this seed has left.
    pub(super) fn look_for_leftover(&mut self, call: &Call, path: &Path, usage: Use) {
        let host = call.host;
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
        self.note_named_entry(call, path, usage);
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

    /// Remembers a file or folder of an earlier run, whose mere presence may mislead a program.
    /// That ends if the program clears it away.
    fn note_named_entry(&mut self, call: &Call, path: &Path, usage: Use) {
        let run_id = &self.names.leftovers.run_id;
        let Some(entry) =
            path.ancestors().filter(|it| it.to_string_lossy().contains(run_id)).last()
        else {
            return;
        };
        let is_there = seen_from(call.host, entry).symlink_metadata().is_ok();
        let gap = is_there
            .then(|| self.new_gap(call.host, GapKind::Leftover, entry.display().to_string()));
        let found = &mut self.names.leftovers.found;
        if found.len() < NAMES_MAX {
            let gap = found.entry(entry.to_owned()).or_insert(gap);
            let clears = usage == Use::Replace && call.number != libc::SYS_bind
                || call.number == libc::SYS_rmdir;
            gap.take_if(|_| clears && path == entry);
        }
    }

    /// Notes the gaps for those that no program has cleared away.
    pub(in crate::supervisor) fn note_leftovers(&mut self) {
        for gap in std::mem::take(&mut self.names.leftovers.found).into_values().flatten() {
            self.add_gap(gap);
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
