//! Entries of one host's temporary folder that another host looks for.
//!
//! Other clusters share these folders, so a test may rely on that. The borrower gets a hard link, or
//! a symbolic link to a folder. Only one thread runs, so it is enough to renew the link before each
//! use.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};

use super::NAMES_MAX;
use super::paths::Use;
use crate::HostId;
use crate::layout::{SHARED_MEMORY, seen_from, split_temporary, temporary_of};
use crate::supervisor::World;

pub(super) struct Loans {
    /// Beginnings of the entries that the test names.
    named: BTreeSet<String>,
    by_entry: BTreeMap<PathBuf, Loan>,
    /// Entries that a node has made for itself, and therefore never borrows.
    own: BTreeSet<(HostId, PathBuf)>,
}

struct Loan {
    lender: HostId,
    /// The lender and the borrowers.
    hosts: BTreeSet<HostId>,
    /// Host that has used the entry last, and so has its present state.
    latest: HostId,
}

impl Loans {
    pub(super) const fn new(named: BTreeSet<String>) -> Loans {
        Loans { named, by_entry: BTreeMap::new(), own: BTreeSet::new() }
    }

    /// Makes `host` a borrower of an entry that it lacks, if the rules allow that.
    fn join(&mut self, host: HostId, entry: &Path, hosts: u16) -> Option<&mut Loan> {
        let text = entry.to_string_lossy();
        let is_free =
            host == HostId::CONTROLLER || self.named.iter().any(|it| text.starts_with(it));
        let lends = |lender: &HostId| is_free || *lender == HostId::CONTROLLER;
        if !self.by_entry.contains_key(entry) && self.by_entry.len() < NAMES_MAX {
            let lender = (0..hosts).map(HostId).filter(lends).find(|it| exists(*it, entry))?;
            let loan = Loan { lender, hosts: [lender].into(), latest: lender };
            self.by_entry.insert(entry.to_owned(), loan);
        }
        let loan = self.by_entry.get_mut(entry).filter(|it| lends(&it.lender))?;
        loan.hosts.insert(host);
        Some(loan)
    }
}

impl World {
    /// Brings the entry in which a path lies to this host, if it is another's and may be lent.
    pub(super) fn borrow_entry(&mut self, host: HostId, path: &Path, usage: Use) {
        let Some((folder, rest)) = split_temporary(path) else { return };
        let Some(entry) = rest.iter().next().map(|it| Path::new(folder).join(it)) else { return };
        let (loans, hosts) = (&mut self.names.loans, self.machines.spaces.len() as u16);
        let loan = match loans.by_entry.get_mut(&entry) {
            Some(loan) if loan.hosts.contains(&host) => Some(loan),
            _ if exists(host, &entry) || loans.own.contains(&(host, entry.clone())) => None,
            _ if usage == Use::Replace && path == entry && host != HostId::CONTROLLER => {
                if loans.own.len() < NAMES_MAX {
                    loans.own.insert((host, entry));
                }
                return;
            }
            _ => loans.join(host, &entry, hosts),
        };
        let Some(latest) = loan.map(|it| std::mem::replace(&mut it.latest, host)) else { return };
        if latest != host && renew(&seen_from(latest, &entry), &seen_from(host, &entry)).is_err() {
            self.shared_gap(host, &format!("{}, which could not be shared", entry.display()));
        }
    }

    /// Removes all from a host's `/dev/shm`, apart from the machine's entries that are kept there.
    pub(in crate::supervisor) fn empty_shared_memory(&mut self, host: HostId) {
        let folder = temporary_of(host, SHARED_MEMORY);
        let device = |path: &Path| fs::symlink_metadata(path).ok().map(|it| it.dev());
        let entries = fs::read_dir(&folder).into_iter().flatten().flatten().map(|it| it.path());
        for entry in entries.filter(|it| device(it) == device(&folder)) {
            let _ = remove(&entry);
        }
        for (entry, loan) in &mut self.names.loans.by_entry {
            if entry.starts_with(SHARED_MEMORY) && loan.hosts.contains(&host) {
                loan.latest = host;
            }
        }
    }
}

fn exists(host: HostId, entry: &Path) -> bool {
    seen_from(host, entry).symlink_metadata().is_ok()
}

/// Makes `copy` lead to the file at `present`, or removes it if there is none.
fn renew(present: &Path, copy: &Path) -> std::io::Result<()> {
    let identity = |path: &Path| path.metadata().ok().map(|it| (it.dev(), it.ino()));
    if identity(present).is_some() && identity(present) == identity(copy) {
        return Ok(());
    }
    remove(copy)?;
    match present.symlink_metadata() {
        Ok(status) if status.is_dir() => symlink(present, copy),
        Ok(_) => fs::hard_link(present, copy),
        Err(_) => Ok(()),
    }
}

fn remove(path: &Path) -> std::io::Result<()> {
    match path.symlink_metadata() {
        Ok(status) if status.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}
