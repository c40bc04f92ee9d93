//! `known-findings.toml`: violations that fail no run. `run::known` compares a run with them.

mod entry;
mod file;
mod nights;

pub use entry::KnownEntry;

use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine};
use tribunal_history::known::Signature;

use crate::failure::{Failure, usage};
use crate::input::read_text;

/// Largest size of the file. In Base64 it still fits one argument of a program.
const BYTES_MAX: u64 = 80 << 10;

/// Content of a file of known findings. The default stands for no file.
#[derive(Clone, Debug, Default)]
pub struct KnownFindings {
    /// Path of the file.
    pub path: Option<PathBuf>,
    /// Entries in the order of the file.
    pub entries: Vec<KnownEntry>,
    /// Whether the user has asked that no file is read.
    pub(crate) is_ignored: bool,
    /// Store that keeps the nights. Campaigns and jobs put their runs into others below it.
    pub(crate) store: PathBuf,
    text: String,
}

impl KnownFindings {
    /// No entries, by the user's choice.
    pub fn ignored() -> KnownFindings {
        KnownFindings { is_ignored: true, ..KnownFindings::default() }
    }

    /// Reads a file, for runs in this store.
    ///
    /// # Errors
    /// If it cannot be read or has an error.
    pub fn read(path: &Path, store: &Path) -> Result<KnownFindings, Failure> {
        // Removing the last entry may leave nothing.
        let is_empty = path.metadata().is_ok_and(|it| it.is_file() && it.len() == 0);
        let text = if is_empty { String::new() } else { read_text(path, BYTES_MAX)? };
        KnownFindings::parse(path, text, store)
    }

    /// Reads the text that a job has carried into its pod.
    ///
    /// # Errors
    /// If it is damaged.
    pub fn carried(base64: &str, store: &Path) -> Result<KnownFindings, Failure> {
        let text = BASE64_STANDARD.decode(base64).ok().and_then(|it| String::from_utf8(it).ok());
        let damaged = || usage("--carried-findings is damaged", "write the job again");
        KnownFindings::parse("--carried-findings".as_ref(), text.ok_or_else(damaged)?, store)
    }

    pub(crate) fn parse(path: &Path, text: String, store: &Path) -> Result<KnownFindings, Failure> {
        let entries = file::entries(path, &text)?;
        Ok(KnownFindings {
            path: Some(path.into()),
            entries,
            is_ignored: false,
            store: store.into(),
            text,
        })
    }

    /// Flag that gives the entries to a process which cannot see the file.
    pub(crate) fn carrying_flag(&self) -> Option<String> {
        self.path
            .as_ref()
            .map(|_| format!("--carried-findings={}", BASE64_STANDARD.encode(&self.text)))
    }

    /// Flag that lets a process in the same folder read the same file.
    pub(crate) fn naming_flag(&self) -> Option<String> {
        let path = self.path.as_deref().or(self.is_ignored.then_some("none".as_ref()))?;
        Some(format!("--known-findings={}", path.display()))
    }

    pub(crate) fn of_system(&self, system: &str) -> impl Iterator<Item = &KnownEntry> {
        self.entries.iter().filter(move |entry| entry.system == system)
    }

    pub(crate) fn covering(&self, seen: &Signature) -> impl Iterator<Item = &KnownEntry> {
        self.entries.iter().filter(move |entry| entry.covers(seen))
    }

    /// Whether entries cover a violation, but each may as well be about another bug, and none
    /// accepts that.
    pub(crate) fn is_too_vague_for(&self, seen: &Signature) -> bool {
        let is_vague =
            |it: &KnownEntry| !it.may_hide_others && it.identity().is_too_vague_for(seen);
        self.covering(seen).next().is_some() && self.covering(seen).all(is_vague)
    }

    /// Entries that would cover a violation if it had passed without damage.
    pub(crate) fn resembling(&self, seen: &Signature) -> impl Iterator<Item = &KnownEntry> {
        let harmless = Signature { course: None, damage: Vec::new(), ..seen.clone() };
        self.entries.iter().filter(move |entry| entry.covers(&harmless))
    }
}
