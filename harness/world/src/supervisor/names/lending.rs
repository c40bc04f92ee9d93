//! Entries of one host's temporary folder that another host looks for.
//!
//! Other clusters share these folders, so a test may rely on that. Only one thread runs, so a
//! folder can move to each of its hosts for their turns. Of a file, each has a hard link, which is
//! renewed before each use.
//!
//! A node whose first use overwrites, removes or binds another node's entry gets one of its own,
//! unless the entry is an empty file, like most locks.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::NAMES_MAX;
use super::paths::Use;
use crate::HostId;
use crate::layout::{SHARED_MEMORY, seen_from, split_temporary, temporary_of};
use crate::supervisor::World;
use crate::supervisor::refusals::Refusal;

pub(super) struct Loans {
    /// Beginnings of the entries that the test names.
    named: BTreeSet<String>,
    by_entry: BTreeMap<PathBuf, Loan>,
    /// Entries that a node has made for itself, and therefore never borrows.
    own: BTreeSet<(HostId, PathBuf)>,
    /// Lent entries that were folders at their last use.
    folders: BTreeSet<PathBuf>,
    /// Symbolic links that programs have made, with their targets in temporary folders.
    links: BTreeMap<PathBuf, PathBuf>,
}

struct Loan {
    lender: HostId,
    /// The lender and the borrowers.
    hosts: BTreeSet<HostId>,
    /// Host that has used the entry last, and so has its present state.
    latest: HostId,
}

impl Loans {
    pub(super) fn new(named: BTreeSet<String>) -> Loans {
        let (own, folders, links) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
        Loans { named, by_entry: BTreeMap::new(), own, folders, links }
    }

    /// Host that has the present state of the entry in which a path lies, if these hosts share it.
    pub(super) fn holder(&self, path: &Path, hosts: [HostId; 2]) -> Option<HostId> {
        let loan = self.by_entry.get(&entry_of(path)?)?;
        hosts.iter().all(|it| loan.hosts.contains(it)).then_some(loan.latest)
    }

    pub(super) fn note_link(&mut self, link: PathBuf, target: PathBuf) {
        if entry_of(&target).is_some() && self.links.len() < NAMES_MAX {
            self.links.insert(link, target);
        }
    }

    fn is_named(&self, entry: &Path) -> bool {
        let text = entry.to_string_lossy();
        self.named.iter().any(|it| text.starts_with(it))
    }

    /// Whether a node that lacks an entry makes one of its own by this use.
    fn makes_own(&self, entry: &Path, usage: Use, hosts: u16) -> bool {
        let lender = self.by_entry.get(entry).map(|it| it.lender);
        let is_of_clients =
            lender.map_or(exists(HostId::CONTROLLER, entry), |it| it == HostId::CONTROLLER);
        // A shell opens the file of a lock as if to overwrite it.
        let is_empty = |it: fs::Metadata| it.is_file() && it.len() == 0;
        let is_lock = |host| seen_from(host, entry).metadata().is_ok_and(is_empty);
        usage == Use::Replace
            && !is_of_clients
            && !(self.is_named(entry) && (1..hosts).map(HostId).any(is_lock))
    }

    /// Makes `host` a borrower of an entry that it lacks, if the rules allow that.
    fn join(&mut self, host: HostId, entry: &Path, hosts: u16) -> Option<&mut Loan> {
        let is_free = host == HostId::CONTROLLER || self.is_named(entry);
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
    /// Brings the entries to which a path leads to this host, if they are another's and may be
    /// lent.
    pub(super) fn borrow_path(&mut self, host: HostId, path: &Path, usage: Use) {
        let links = &self.names.loans.links;
        let ancestors = path.ancestors().take_while(|_| !links.is_empty());
        if let Some(target) =
            ancestors.filter_map(|it| links.get(it)).next().and_then(|it| entry_of(it))
        {
            self.borrow_entry(host, target, Use::Look);
        }
        match (entry_of(path), split_temporary(path)) {
            (Some(entry), _) if entry == path => self.borrow_entry(host, entry, usage),
            (Some(entry), _) => self.borrow_entry(host, entry, Use::Look),
            (None, Some((folder, _))) if usage == Use::List => {
                let hosts = (0..self.machines.spaces.len() as u16).map(HostId);
                let entries =
                    hosts.flat_map(|it| fs::read_dir(temporary_of(it, folder))).flatten().flatten();
                let names = BTreeSet::from_iter(entries.map(|it| it.file_name()));
                names.iter().for_each(|name| self.borrow_entry(host, path.join(name), Use::Look));
            }
            _ => {}
        }
    }

    /// Notes a refusal if a node opens a file that only another node has.
    pub(super) fn note_missing(&mut self, host: HostId, path: &Path) {
        let is_own =
            |entry: PathBuf| exists(host, &entry) || self.names.loans.own.contains(&(host, entry));
        let mut others = (1..self.machines.spaces.len() as u16).map(HostId);
        if entry_of(path).is_some_and(|it| !is_own(it))
            && others.any(|it| seen_from(it, path).is_file())
        {
            let what = format!("{} of another node, which the test does not name", path.display());
            self.note_refusal(host, Refusal::Final, what);
        }
    }

    fn borrow_entry(&mut self, host: HostId, entry: PathBuf, usage: Use) {
        let (loans, hosts) = (&mut self.names.loans, self.machines.spaces.len() as u16);
        let loan = match loans.by_entry.get(&entry) {
            Some(loan) if loan.hosts.contains(&host) => loans.by_entry.get_mut(&entry),
            _ if exists(host, &entry) || loans.own.contains(&(host, entry.clone())) => None,
            _ if host != HostId::CONTROLLER && loans.makes_own(&entry, usage, hosts) => {
                if loans.own.len() < NAMES_MAX {
                    loans.own.insert((host, entry));
                }
                return;
            }
            _ => loans.join(host, &entry, hosts),
        };
        let Some(latest) = loan.map(|it| std::mem::replace(&mut it.latest, host)) else { return };
        if latest == host {
            return;
        }
        match renew(&seen_from(latest, &entry), &seen_from(host, &entry)) {
            Ok(true) => _ = loans.folders.insert(entry),
            Ok(false) => _ = loans.folders.remove(&entry),
            Err(_) => {
                self.shared_gap(host, &format!("{}, which could not be shared", entry.display()))
            }
        }
    }

    /// Brings its lent folders to the host that runs next, because its processes may be in them.
    #[inline]
    pub(in crate::supervisor) fn fetch_folders(&mut self, host: HostId) {
        let Loans { folders, by_entry, .. } = &self.names.loans;
        let is_away = |entry: &&PathBuf| {
            by_entry[*entry].latest != host && by_entry[*entry].hosts.contains(&host)
        };
        for entry in Vec::from_iter(folders.iter().filter(is_away).cloned()) {
            self.borrow_entry(host, entry, Use::Look);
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

/// Entry of a temporary folder in which a path lies.
fn entry_of(path: &Path) -> Option<PathBuf> {
    let (folder, rest) = split_temporary(path)?;
    Some(Path::new(folder).join(rest.iter().next()?))
}

fn exists(host: HostId, entry: &Path) -> bool {
    seen_from(host, entry).symlink_metadata().is_ok()
}

/// Gives `copy` the state of `present`. Returns whether that is a folder, and has therefore moved.
fn renew(present: &Path, copy: &Path) -> std::io::Result<bool> {
    let status = present.symlink_metadata().ok();
    let inode = |path: &Path| path.symlink_metadata().ok().map(|it| it.ino());
    if inode(present) == inode(copy) {
        return Ok(false);
    }
    remove(copy)?;
    match status {
        Some(status) if status.is_dir() => fs::rename(present, copy).map(|()| true),
        Some(_) => fs::hard_link(present, copy).map(|()| false),
        None => Ok(false),
    }
}

fn remove(path: &Path) -> std::io::Result<()> {
    match path.symlink_metadata() {
        Ok(status) if status.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}
