//! `programs.json`: versions and digests of the programs with which a live run failed.
//!
//! Only well-known programs are asked for `--version`, because another might start to serve
//! instead.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tribunal_history::Plan;
use tribunal_systems::{Foreign, in_path};

pub(crate) const PROGRAMS_FILE: &str = "programs.json";
/// First bytes of a compiled program.
pub(crate) const ELF: &[u8; 4] = b"\x7fELF";
/// Programs that answer `--version` and end. Another program might start to serve instead.
const ANSWERING: &str = "etcd etcdctl redis-server redis-sentinel redis-cli valkey-server consul \
                         nats-server mongod mongos postgres mariadbd mysqld python3 java ruby bash";
const VERSION_TIMEOUT: Duration = Duration::from_secs(5);
const VERSION_BYTES_MAX: u64 = 200;
/// Size above which a program gets no digest.
const PROGRAM_BYTES_MAX: u64 = 1 << 30;
const PROGRAMS_MAX: usize = 32;

/// Path, inode and time of the last change of a file, and whether its version is wanted.
type Stamp = (PathBuf, u64, i64, i64, bool);
/// Shrinking fails many times with the same programs, which may be large.
static EXAMINED: Mutex<BTreeMap<Stamp, UsedProgram>> = Mutex::new(BTreeMap::new());

/// Content of the file.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct UsedPrograms {
    /// Working directory of the run, in which the relative paths of its settings begin.
    pub(crate) directory: String,
    pub(crate) programs: Vec<UsedProgram>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct UsedProgram {
    /// File name, without its folder.
    pub(crate) name: String,
    pub(crate) version: Option<String>,
    pub(crate) sha256: Option<String>,
}

impl UsedPrograms {
    /// Examines the programs as they are now. Unless the caller `has_run` them, it starts only
    /// those of `PATH`, because the system may come from a stranger.
    pub(crate) fn of(system: &dyn Foreign, plan: &Plan, has_run: bool) -> UsedPrograms {
        let examine = |word: &String| {
            let name = word.rsplit('/').next().unwrap_or(word);
            let installed = in_path(name);
            let path = if word.contains('/') { Some(word.into()) } else { installed.clone() };
            let asks = is_well_known(name) && (has_run || path == installed);
            let found = path.and_then(|path| examined(path, asks)).unwrap_or_default();
            UsedProgram { name: name.to_owned(), ..found }
        };
        UsedPrograms {
            directory: std::env::current_dir().unwrap_or_default().display().to_string(),
            programs: system.used_programs(plan).iter().take(PROGRAMS_MAX).map(examine).collect(),
        }
    }
}

/// Whether this is the name of a common server or interpreter.
pub(crate) fn is_well_known(name: &str) -> bool {
    ANSWERING.split(' ').any(|known| known == name)
}

/// SHA-256 of a program or library; `None` if it cannot be read or is too large.
pub(crate) fn digest_of(path: &Path) -> Option<String> {
    examined(path.to_path_buf(), false)?.sha256
}

fn examined(path: PathBuf, asks: bool) -> Option<UsedProgram> {
    let file = path.metadata().ok().filter(|it| it.is_file() && it.len() <= PROGRAM_BYTES_MAX)?;
    let stamp = (path, file.ino(), file.ctime(), file.ctime_nsec(), asks);
    let mut known = EXAMINED.lock().unwrap_or_else(PoisonError::into_inner);
    if !known.contains_key(&stamp) {
        let mut content = BufReader::new(File::open(&stamp.0).ok()?.take(PROGRAM_BYTES_MAX));
        // A script with a well-known name may ignore its arguments.
        let is_compiled = content.fill_buf().ok()?.starts_with(ELF);
        let mut digest = Sha256::new();
        while let block @ [_, ..] = content.fill_buf().ok()? {
            let length = block.len();
            digest.update(block);
            content.consume(length);
        }
        let version = if asks && is_compiled { version(&stamp.0) } else { None };
        let sha256 = Some(hex::encode(digest.finalize()));
        known.insert(stamp.clone(), UsedProgram { name: String::new(), version, sha256 });
    }
    known.get(&stamp).cloned()
}

/// First line of the answer to `--version`.
fn version(program: &Path) -> Option<String> {
    // Unlike a pipe, a socket has a time limit.
    let (ours, theirs) = UnixStream::pair().ok()?;
    ours.set_read_timeout(Some(VERSION_TIMEOUT)).ok()?;
    let mut child = Command::new(program)
        .arg("--version")
        .stdin(Stdio::null())
        .stdout(OwnedFd::from(theirs))
        .stderr(Stdio::null())
        .spawn()
        .ok()?;
    let mut line = String::new();
    let read = BufReader::new((&ours).take(VERSION_BYTES_MAX)).read_line(&mut line);
    let _ = child.kill();
    let _ = child.wait();
    read.ok().map(|_| line.trim().to_owned()).filter(|it| !it.is_empty())
}
