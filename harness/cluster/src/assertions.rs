//! Files in which programs report their assertions, in the format of the Antithesis SDK.
//!
//! Each start of a program gets a new regular file, because some SDKs empty their file and
//! refuse a pipe. `docs/design/folder-rules.md` has the rules. These items may change in any
//! release.

mod followed_file;
mod line;
mod node;
mod reader;
mod tally;
#[cfg(test)]
mod tests;

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::time::Instant;
use tribunal_history::{Claim, NodeId};

use crate::Secrets;
use crate::observations::Observations;
use followed_file::FollowedFile;
pub use node::{MOUNT_POINT, NodeAccess, NodeAssertions};
use reader::Reader;
pub use tally::{AssertionResults, Flaw};
use tally::{Tally, Writer};

/// Variable with the path of the file, which the SDKs read.
const FILE_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// Variable with the folder of the file, for programs without an SDK.
const FOLDER_VARIABLE: &str = "ANTITHESIS_OUTPUT_DIR";
pub(crate) const FILE_NAME: &str = "sdk.jsonl";
/// Folder with all these files. It does not outlast the run, because nothing masks their secrets.
const FOLDER: &str = "assertion-files";

type Variables = Vec<(String, String)>;

/// Whether the SDK for Python or TypeScript has printed this line on standard output. An empty one
/// may follow.
pub fn is_sdk_notice(line: &[u8]) -> bool {
    line.starts_with(b"Assertion output will be sent to: ")
        || line.starts_with(b"Failed to load libvoidstar at ")
}

/// Whether this is the path of such a file.
pub fn is_assertion_file(path: &Path) -> bool {
    path.ends_with(FILE_NAME) && path.iter().any(|part| part == FOLDER)
}

/// Options of [`Assertions`].
pub struct AssertionOptions {
    /// Absolute path of the run's folder or, in a virtual world, of a folder in memory.
    pub parent: PathBuf,
    /// Name that other users of the machine cannot guess. A node may change its user, so everybody
    /// who knows the path of a file can write it.
    pub private_name: String,
    /// Start of the run.
    pub origin: Instant,
    /// Way in which nodes reach their files.
    pub access: NodeAccess,
    /// Claim of a run whose load ends at its first violation.
    pub stop_outside: Option<Claim>,
}

/// Files of the assertions of one run. Cheap to clone.
#[derive(Clone)]
pub struct Assertions(Arc<Shared>);

// Users may rely on these traits of `LiveCluster`. All shared state is behind locks.
impl std::panic::RefUnwindSafe for Assertions {}
impl std::panic::UnwindSafe for Assertions {}

struct Shared {
    options: AssertionOptions,
    reader: Arc<Mutex<Reader>>,
    /// Number of clients and commands so far.
    count: AtomicU64,
}

/// File of a client or a command. Dropping it reads its rest, and removes it.
pub struct AssertionFile {
    assertions: Assertions,
    folder: PathBuf,
    is_killed: bool,
}

impl AssertionFile {
    /// Notes that the program has ended by itself, so that no kill explains a torn line.
    pub const fn note_own_end(&mut self) {
        self.is_killed = false;
    }
}

impl Drop for AssertionFile {
    fn drop(&mut self) {
        self.assertions.reader().note_kill(|it| self.is_killed && it == self.folder);
        self.assertions.reader().close(&self.folder);
        // The end of the run removes what is left.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

impl Assertions {
    /// Starts a task in the current runtime, which reads each line when it is written.
    pub fn start(options: AssertionOptions) -> Assertions {
        let reader = Reader::start(Tally::new(options.origin, options.stop_outside.clone()));
        Assertions(Arc::new(Shared { options, reader, count: 0.into() }))
    }

    fn reader(&self) -> MutexGuard<'_, Reader> {
        self.0.reader.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The files of one node.
    pub(crate) fn of_node(&self, node: NodeId) -> NodeAssertions {
        NodeAssertions::new(self.clone(), node)
    }

    /// Gives a file to a local program that belongs to no node. Findings call it `name`.
    pub fn outside(&self, name: &str, secrets: &[String], env: &mut Variables) -> AssertionFile {
        let folder = self.root().join(self.next_name());
        let writer = Writer { name: name.to_owned(), node: None, secrets: Secrets::new(secrets) };
        if self.create(&folder, writer, env) {
            env.extend(variables(&folder));
        }
        AssertionFile { assertions: self.clone(), folder, is_killed: true }
    }

    /// Reports the true assertions of nodes as marks that they reach.
    pub fn report_to(&self, observations: &Observations) {
        self.reader().tally.observations = Some(observations.clone());
    }

    /// Whether a failed assertion ends the load. It is true once, and never waits for the reader.
    pub fn must_end_load(&self) -> bool {
        self.0.reader.try_lock().is_ok_and(|mut it| std::mem::take(&mut it.tally.must_end_load))
    }

    /// Reads the rest of all files, and returns what they said.
    pub fn finish(&self) -> AssertionResults {
        let mut reader = self.reader();
        reader.close_all();
        reader.tally.results()
    }

    /// Removes all files, after their programs have ended.
    pub(crate) fn remove(&self) {
        remove_all(&self.0.options.parent);
    }

    fn root(&self) -> PathBuf {
        self.0.options.parent.join(FOLDER).join(&self.0.options.private_name)
    }

    fn next_name(&self) -> String {
        self.0.count.fetch_add(1, Ordering::Relaxed).to_string()
    }

    /// Makes a folder below the root, whatever the umask.
    fn make_folder(&self, folder: &Path) -> io::Result<()> {
        let outer = self.0.options.parent.join(FOLDER);
        fs::create_dir_all(folder)?;
        // Everybody can list the mounts of a container, and so learns the private name.
        let mode = if self.0.options.access == NodeAccess::Mounted { 0o700 } else { 0o711 };
        fs::set_permissions(&outer, Permissions::from_mode(mode))?;
        let mut inner = folder.ancestors().take_while(|it| *it != outer);
        inner.try_for_each(|it| fs::set_permissions(it, Permissions::from_mode(0o755)))
    }

    /// Puts a new file into `folder`, in place of an earlier one. If it returns false, the program
    /// with the variables `env` gets none, and the results say why.
    fn create(&self, folder: &Path, writer: Writer, env: &[(String, String)]) -> bool {
        let mut reader = self.reader();
        reader.close(folder);
        if let Some(variable) = own_variable(env) {
            reader.tally.warn(&writer, &format!("is not read, because its env sets {variable}"));
            return false;
        }
        let path = folder.join(FILE_NAME);
        match self.make_folder(folder).and_then(|()| FollowedFile::create(&path, writer.clone())) {
            Ok(file) => {
                reader.follow(folder, file);
                true
            }
            Err(error) => {
                reader.tally.doubt(&writer, &format!("cannot be created: {error}"));
                false
            }
        }
    }
}

/// Removes the files of the run with this folder.
pub(crate) fn remove_all(run: &Path) {
    // Runs of our own nodes have no such folder.
    let _ = fs::remove_dir_all(run.join(FOLDER));
}

/// Variable by which the user sends the assertions elsewhere.
fn own_variable(env: &[(String, String)]) -> Option<&'static str> {
    [FILE_VARIABLE, FOLDER_VARIABLE].into_iter().find(|name| env.iter().any(|it| it.0 == *name))
}

/// Variables of a program that sees its file in `folder`.
fn variables(folder: &Path) -> [(String, String); 2] {
    [(FILE_VARIABLE, folder.join(FILE_NAME)), (FOLDER_VARIABLE, folder.to_owned())]
        .map(|(name, path)| (name.to_owned(), path.display().to_string()))
}
