//! `bundle.json`: versions and digests that `tribunal replay` needs besides a run's other files.

mod changes;

pub use changes::change_since_run;
pub(crate) use changes::{changed_record, described};

use std::io::Read;

use serde::Deserialize;
use tribunal_engine::{HISTORY_FILES, RunFolder, StoreError};
use tribunal_history::{Bundle, Digest, Plan, Program, Schedule, Status, StoredTrace, Trial};

use crate::failure::Failure;

/// Name of the bundle in a run's folder.
pub(crate) const BUNDLE_FILE: &str = "bundle.json";
/// Name of the file from which a virtual run is repeated.
pub(crate) const WORLD_FILE: &str = "world.json";
/// Files whose digests the bundle contains.
const DIGESTED_FILES: [&str; 7] = [
    "plan.json",
    "test.json",
    HISTORY_FILES[0],
    HISTORY_FILES[1],
    "faults.jsonl",
    "nodes.jsonl",
    WORLD_FILE,
];
/// Number of bytes at the start of an executable that are searched for the linker's build id.
const BUILD_ID_SEARCH_BYTES: u64 = 64 << 10;
/// Entry among the formats of a run whose prefixes were judged, which decides where its load ends.
pub(crate) const PREFIXES: &str = "prefixes";
/// Longest build id in bytes.
const BUILD_ID_MAX: usize = 64;

/// Writes the bundle of a finished run, with the digests of its files.
///
/// # Errors
/// If a file cannot be read, or the bundle cannot be written.
pub(crate) fn write(
    folder: &RunFolder,
    stop_on_violation: bool,
    trace: Option<StoredTrace>,
) -> Result<(), StoreError> {
    let mut files = Vec::new();
    for name in DIGESTED_FILES.iter().filter(|name| folder.path().join(name).exists()) {
        files.push(changes::described(folder, name)?);
    }
    let mut formats = formats();
    formats.extend(stop_on_violation.then(|| (PREFIXES.to_owned(), 1)));
    let bundle = Bundle {
        tribunal_bundle: Bundle::VERSION,
        program: program(),
        formats,
        stop_on_violation,
        files,
        trace,
        seal: Digest::default(),
    };
    folder.replace_json(BUNDLE_FILE, &bundle.sealed())
}

/// Reads a run's bundle.
///
/// # Errors
/// If the bundle is missing, damaged or of another version.
pub(crate) fn read(folder: &RunFolder) -> Result<Bundle, Failure> {
    #[derive(Deserialize)]
    struct Version {
        tribunal_bundle: u32,
    }
    let bad = |reason: String| {
        let place = folder.path().join(BUNDLE_FILE);
        let help = format!("`tribunal run --plan {}` repeats its plan", folder.id());
        Failure::new(Status::History, format!("{}: {reason}", place.display()), help)
    };
    if !folder.path().join(BUNDLE_FILE).exists() {
        return Err(bad("it is missing: the run was killed, or an older version made it".into()));
    }
    let text = folder.read_bytes(BUNDLE_FILE).map_err(|error| bad(error.to_string()))?;
    let Version { tribunal_bundle } =
        serde_json::from_slice(&text).map_err(|error| bad(error.to_string()))?;
    if tribunal_bundle != Bundle::VERSION {
        let known = Bundle::VERSION;
        return Err(bad(format!(
            "its format is version {tribunal_bundle}, this program reads version {known}"
        )));
    }
    serde_json::from_slice(&text).map_err(|error| bad(error.to_string()))
}

/// Version and build of the running program.
pub(crate) fn program() -> Program {
    Program {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        // The build environment can set this variable to the source revision.
        revision: option_env!("TRIBUNAL_REVISION").map(str::to_owned),
        build: build_id(),
    }
}

fn formats() -> Vec<(String, u32)> {
    [
        ("plan", Plan::VERSION),
        ("schedule", Schedule::VERSION),
        ("history", tribunal_history::jsonl::VERSION as u32),
        ("run", Trial::SCHEMA_VERSION),
    ]
    .map(|(name, version)| (name.to_owned(), version))
    .into()
}

/// Build id that the linker wrote into this executable, if any.
fn build_id() -> Option<String> {
    let mut start = Vec::new();
    let file = std::fs::File::open("/proc/self/exe").ok()?;
    file.take(BUILD_ID_SEARCH_BYTES).read_to_end(&mut start).ok()?;
    build_id_in(&start)
}

/// Build id in the first bytes of an executable. `ld --build-id` stores the id as an ELF note,
/// after a header with the length of the owner's name, the length of the id, the note type 3, and
/// the owner's name `GNU`.
fn build_id_in(start: &[u8]) -> Option<String> {
    const OWNER_OFFSET: usize = 12;
    let owner = b"GNU\0";
    let word = |at: usize| {
        let bytes = start.get(at..at + 4)?;
        Some(u32::from_le_bytes(bytes.try_into().ok()?))
    };
    let begins = (0..start.len()).step_by(4).find(|at| {
        let at = *at;
        word(at) == Some(4)
            && word(at + 8) == Some(3)
            && start.get(at + OWNER_OFFSET..at + OWNER_OFFSET + 4) == Some(owner)
    })?;
    let length = word(begins + 4)? as usize;
    let digest = start.get(begins + 16..begins + 16 + length.min(BUILD_ID_MAX))?;
    let hex: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
    (!hex.is_empty()).then_some(hex)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_build_id_is_read_from_its_note() {
        let note = |length: u8, kind: u8| {
            let mut bytes = vec![0; 24];
            bytes.extend([4, 0, 0, 0, length, 0, 0, 0, kind, 0, 0, 0]);
            bytes.extend(b"GNU\0");
            bytes.extend([0xab, 0x01, 0x02, 0x03]);
            bytes
        };
        assert_eq!(build_id_in(&note(4, 3)).as_deref(), Some("ab010203"));
        assert_eq!(build_id_in(&note(4, 1)), None, "a note of another type");
        assert_eq!(build_id_in(&note(9, 3)), None, "a truncated note");
        assert_eq!(build_id_in(b""), None);
    }
}
