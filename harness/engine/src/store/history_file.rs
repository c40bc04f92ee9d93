//! File of a run's history, which may be compressed.

use std::fs::File;
use std::io::{self, Write};

use flate2::Compression;
use flate2::write::GzEncoder;

use super::{RunFolder, StoreError};

const PLAIN: &str = "history.jsonl";
const COMPRESSED: &str = "history.jsonl.gz";

/// Names that the history in a run's folder may have.
pub const HISTORY_FILES: [&str; 2] = [PLAIN, COMPRESSED];

impl RunFolder {
    /// Makes a new run store its history with gzip.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn compress_history(&self) -> Result<(), StoreError> {
        self.create_file(COMPRESSED).map(drop)
    }

    /// Name of the history's file: the plain one, unless the folder has only the compressed one.
    pub fn history_name(&self) -> &'static str {
        let exists = |name| self.path.join(name).exists();
        if !exists(PLAIN) && exists(COMPRESSED) { COMPRESSED } else { PLAIN }
    }
}

/// File of lines that is only appended to. After each flush it can be read up to its end.
pub(crate) enum LineFile {
    Plain(File),
    Compressed(GzEncoder<File>),
}

impl LineFile {
    /// Creates an empty file, which is compressed if its name says so.
    pub(crate) fn create(folder: &RunFolder, name: &str) -> Result<LineFile, StoreError> {
        let file = folder.create_file(name)?;
        Ok(match name == COMPRESSED {
            true => LineFile::Compressed(GzEncoder::new(file, Compression::new(2))),
            false => LineFile::Plain(file),
        })
    }

    /// Writes lines so that they survive the end of this process.
    pub(crate) fn append(&mut self, lines: &[u8]) -> io::Result<()> {
        match self {
            LineFile::Plain(file) => file.write_all(lines),
            LineFile::Compressed(file) => file.write_all(lines).and_then(|()| file.flush()),
        }
    }

    /// Writes the end of compressed data.
    pub(crate) fn close(self) -> io::Result<()> {
        match self {
            LineFile::Plain(_) => Ok(()),
            LineFile::Compressed(file) => file.finish().map(drop),
        }
    }
}
