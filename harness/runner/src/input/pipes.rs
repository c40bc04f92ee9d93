//! Texts of the pipes that a command has read.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use crate::failure::Failure;

/// Texts by the paths of their pipes; clones share them. A pipe can be read only once, but each run
/// of a batch or a regression test reads its inputs.
#[derive(Clone, Debug, Default)]
pub struct Pipes(Arc<Mutex<BTreeMap<PathBuf, String>>>);

impl Pipes {
    /// As [`super::read_text`], but a pipe gives the same text each time.
    pub(crate) fn read_text(&self, path: &Path, limit: u64) -> Result<String, Failure> {
        if path.is_file() {
            return super::read_text(path, limit);
        }
        let name = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let mut texts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(text) = texts.get(&name) {
            return Ok(text.clone());
        }
        let text = super::read_text(path, limit)?;
        texts.insert(name, text.clone());
        Ok(text)
    }

    /// Whether this absolute path was read as a pipe.
    pub(crate) fn has(&self, path: &Path) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains_key(path)
    }
}
