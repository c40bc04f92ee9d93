//! Folder of the run on the agent's machine.

use std::fs::{self, Permissions};
use std::io::{self, PipeWriter};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, OnceLock, Weak};

use tokio::io::AsyncReadExt;
use tokio::process::{Child, Command};
use tokio::task::spawn_blocking;
use tribunal_cluster::launching::data_folder;
use tribunal_cluster::this_program;
use tribunal_history::NodeId;
use tribunal_namespace::NodeUser;

use super::janitor::{JANITOR_COMMAND, PREFIX};
use crate::channel::Stream;
use crate::protocol::{Outcome, send};

/// An agent has one node, and so one folder.
static CURRENT: OnceLock<Weak<RunFolder>> = OnceLock::new();

/// The folder, which stays as long as this value.
pub(super) struct RunFolder {
    pub(super) path: PathBuf,
    pub(super) node: NodeId,
    /// The janitor waits until all copies of this pipe are closed.
    pub(super) in_use: PipeWriter,
}

impl RunFolder {
    pub(super) fn current() -> io::Result<Arc<RunFolder>> {
        let folder = CURRENT.get().and_then(Weak::upgrade);
        folder.ok_or_else(|| io::Error::other("the run has no folder here"))
    }

    pub(super) fn data(&self) -> PathBuf {
        data_folder(&self.path, self.node)
    }
}

/// Makes the folder, and removes it after the end of the stream.
pub(super) async fn serve(parent: PathBuf, node: NodeId, mut stream: Stream) {
    let (folder, mut janitor) = match create(&parent, node) {
        Ok(created) => created,
        Err(error) => {
            let reason = format!("cannot create a folder in {}: {error}", parent.display());
            return answer(&mut stream, Err(io::Error::other(reason))).await;
        }
    };
    let path = folder.path.display().to_string();
    let _ = send(&mut stream, &Outcome::Ok(path.clone())).await;
    let _ = stream.read_u8().await;
    drop(folder);
    // The janitor may have been killed.
    let is_gone = janitor.wait().await.is_ok_and(|status| status.success());
    answer(&mut stream, if is_gone { Ok(()) } else { fs::remove_dir_all(path) }).await;
}

fn create(parent: &Path, node: NodeId) -> io::Result<(Arc<RunFolder>, Child)> {
    let (user, (input, in_use)) = (NodeUser::of_agent(), io::pipe()?);
    let path = user.with_files(|| -> io::Result<PathBuf> {
        let template = parent.canonicalize()?.join(format!("{PREFIX}{}", "X".repeat(6)));
        Ok(nix::unistd::mkdtemp(&template)?)
    })?;
    let janitor = own_command(JANITOR_COMMAND).arg(&path).stdin(input).spawn();
    let janitor = janitor.inspect_err(|_| drop(fs::remove_dir(&path)))?;
    let folder = Arc::new(RunFolder { path, node, in_use });
    user.with_files(|| {
        // A node that starts as root may change its user.
        fs::set_permissions(&folder.path, Permissions::from_mode(0o711))?;
        fs::create_dir_all(folder.data())
    })?;
    CURRENT.set(Arc::downgrade(&folder)).map_err(|_| io::ErrorKind::AlreadyExists)?;
    Ok((folder, janitor))
}

/// Command of a process that must outlive the agent, and must not keep its connection open.
pub(super) fn own_command(name: &str) -> Command {
    let mut command = Command::from(this_program());
    command.arg(name).stderr(Stdio::null()).process_group(0);
    command
}

/// Sends an [`Outcome`]. The controller may have ended.
pub(super) async fn answer(stream: &mut Stream, result: io::Result<()>) {
    let outcome: Outcome = result.map(|()| String::new()).map_err(|error| error.to_string());
    let _ = send(stream, &outcome).await;
}

/// Does work on the files of the node's user in another thread, so that heartbeats go on.
pub(super) async fn as_user<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let (done, result) = tokio::sync::oneshot::channel();
    let work = move || drop(done.send(NodeUser::of_agent().with_files(work)));
    drop(spawn_blocking(work));
    result.await.map_err(io::Error::other)?
}
