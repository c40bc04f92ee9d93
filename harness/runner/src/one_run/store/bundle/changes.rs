//! Compares the record of a run with the digests in its bundle.

use std::fs::File;
use std::io::Read;

use tribunal_engine::{HISTORY_FILES, RunFolder, StoreError};
use tribunal_history::{Bundle, Digest, StoredFile, with_thousands};

/// Files of the record. `plan.json` is not among them, because `run.json` also contains the plan.
const RECORD_FILES: [&str; 5] =
    [HISTORY_FILES[0], HISTORY_FILES[1], "faults.jsonl", "nodes.jsonl", "test.json"];
/// Block size for reading files.
const BLOCK_BYTES: usize = 1 << 16;

/// Description of the first file of the record that differs from its digest; `None` if none does.
pub(crate) fn changed_record(folder: &RunFolder, bundle: &Bundle) -> Option<String> {
    let files = bundle.files.iter().filter(|file| RECORD_FILES.contains(&file.name.as_str()));
    files.filter_map(|file| difference(folder, file)).next()
}

/// As `changed_record`, with the bundle in the folder. `None` also without a usable bundle.
pub fn change_since_run(folder: &RunFolder) -> Option<String> {
    let bundle = super::read(folder).ok().filter(Bundle::is_as_sealed)?;
    Some(format!("{} since the run", changed_record(folder, &bundle)?))
}

/// Size and digest of a file, which may be larger than memory.
pub(crate) fn described(folder: &RunFolder, name: &str) -> Result<StoredFile, StoreError> {
    let path = folder.path().join(name);
    let describe = |file: File| {
        let bytes = file.metadata()?.len();
        Ok(StoredFile { name: name.to_owned(), bytes, digest: digest(file, bytes)? })
    };
    let unreadable = |source| StoreError::Read { what: path.display().to_string(), source };
    File::open(&path).and_then(describe).map_err(unreadable)
}

/// Description of the difference between a file and its digest, as `…/history.jsonl was cut`.
fn difference(folder: &RunFolder, expected: &StoredFile) -> Option<String> {
    let path = folder.path().join(&expected.name);
    let name = path.display();
    let opened = File::open(&path).and_then(|file| Ok((file.metadata()?.len(), file)));
    let (bytes, file) = match opened {
        Ok(opened) => opened,
        Err(_) if !path.exists() => return Some(format!("{name} was removed")),
        Err(error) => return Some(format!("{name} cannot be read ({error}); it was changed")),
    };
    if bytes < expected.bytes {
        let (bytes, expected) = (with_thousands(bytes), with_thousands(expected.bytes));
        return Some(format!("{name} was cut (it has {bytes} of {expected} bytes)"));
    }
    let is_same =
        bytes == expected.bytes && digest(file, bytes).is_ok_and(|it| it == expected.digest);
    (!is_same).then(|| format!("{name} was changed"))
}

/// Digest of a file with this length. Equals [`Digest::of`] of the content, but reads it in blocks.
fn digest(mut file: impl Read, bytes: u64) -> std::io::Result<Digest> {
    // All blocks except the last contain whole 8-byte words, so the block size does not affect the
    // digest.
    let mut block = vec![0; BLOCK_BYTES];
    let mut digest = Digest(bytes);
    loop {
        let mut filled = 0;
        while filled < block.len() {
            match file.read(&mut block[filled..])? {
                0 => break,
                read => filled += read,
            }
        }
        for chunk in block[..filled].chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            digest = digest.with(u64::from_le_bytes(word));
        }
        if filled < block.len() {
            return Ok(digest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_in_blocks_equals_that_of_the_whole() {
        for length in [0, 1, 7, 8, BLOCK_BYTES - 1, BLOCK_BYTES, BLOCK_BYTES + 13] {
            let bytes: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
            assert_eq!(digest(&bytes[..], length as u64).unwrap(), Digest::of(&bytes), "{length}");
        }
    }
}
