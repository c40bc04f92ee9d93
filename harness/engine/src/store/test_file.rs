//! `test.json` in the folder of a run.

use tribunal_history::TestFile;

use super::{RunFolder, StoreError};

/// Size above which the file is not one that a run wrote.
const BYTES_MAX: u64 = 16 << 20;

impl RunFolder {
    /// Writes `test.json`, unless it would be empty.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write_test_file(&self, test: &TestFile) -> Result<(), StoreError> {
        if test.is_empty() { Ok(()) } else { self.replace_json(TestFile::NAME, test) }
    }

    /// Content of `test.json`; empty if the run has none.
    ///
    /// # Errors
    /// If the file is damaged.
    pub fn test_file(&self) -> Result<TestFile, StoreError> {
        let path = self.path().join(TestFile::NAME);
        match path.metadata() {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(TestFile::default()),
            Ok(file) if !file.is_file() || file.len() > BYTES_MAX => Err(StoreError::Format {
                what: path.display().to_string(),
                reason: format!("it is no file of at most {} MiB", BYTES_MAX >> 20),
            }),
            _ => self.read_json(TestFile::NAME),
        }
    }
}
