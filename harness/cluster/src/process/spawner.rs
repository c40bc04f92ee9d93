//! Thread that starts processes.

use std::io::ErrorKind;
use std::path::Path;
use std::process::{Child, Command};
use std::sync::{Arc, mpsc};

use tokio::sync::oneshot;
use tribunal_history::NodeId;

use super::supervision::Supervision;
use super::trees::ProcessTrees;
use crate::{ClusterError, Identity, Ledger, LedgerEntry, ProcessLimit, process_limit};

/// A started process. It is killed when the value is dropped without a call of `take`.
pub(super) struct Started(Option<(Child, Identity)>);

impl Started {
    fn identity(&self) -> Identity {
        self.0.as_ref().expect("invariant: only `take` removes it, and consumes this").1
    }

    /// Returns the process. The caller must end and reap it.
    pub(super) fn take(mut self) -> (Child, Identity) {
        self.0.take().expect("invariant: only this takes it, and consumes it")
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        if let Some((child, _)) = &mut self.0 {
            // `kill` fails only if the process has already ended.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// A dedicated thread that starts every process of the run.
///
/// The kernel ends a process when the *thread* that started it ends (`PR_SET_PDEATHSIG`), and a
/// runtime may end its threads at any time. This thread ends only when the last handle is dropped
/// or the controller dies; all nodes then die.
#[derive(Clone)]
pub struct Spawner {
    pub(super) ledger: Arc<Ledger>,
    pub(super) supervision: Option<Arc<dyn Supervision>>,
    /// Position of the program that this handle starts; `None` for commands.
    program: Option<usize>,
    requests: mpsc::Sender<Request>,
}

struct Request {
    command: Command,
    node: NodeId,
    incarnation: u32,
    supervision: Option<Arc<dyn Supervision>>,
    program: Option<usize>,
    answer: oneshot::Sender<Result<Started, ClusterError>>,
}

impl Spawner {
    /// Starts the thread, for a host that finds the descendants of its processes itself.
    ///
    /// # Errors
    /// If the thread cannot start.
    pub fn with_ledger(ledger: Arc<Ledger>) -> Result<Spawner, ClusterError> {
        let trees = Arc::new(ProcessTrees::new(ledger.mark().to_value()));
        Spawner::new(ledger, trees)
    }

    /// Ledger in which the processes are entered.
    pub const fn ledger(&self) -> &Arc<Ledger> {
        &self.ledger
    }

    /// Starts the thread.
    pub(super) fn new(
        ledger: Arc<Ledger>,
        trees: Arc<ProcessTrees>,
    ) -> Result<Spawner, ClusterError> {
        let (requests, received) = mpsc::channel::<Request>();
        let spawner =
            Spawner { ledger: Arc::clone(&ledger), supervision: None, program: None, requests };
        std::thread::Builder::new()
            .name("spawner".into())
            .spawn(move || {
                for request in received {
                    let Request { command, node, incarnation, supervision, program, answer } =
                        request;
                    let start = || {
                        let announced = supervision.map_or(Ok(()), |it| it.announce(node, program));
                        announced
                            .map_err(|it| ClusterError::Start { node, reason: it.to_string() })?;
                        spawn(command, node, incarnation, &ledger)
                    };
                    let result = trees.start(node, start, Started::identity);
                    // If the caller has stopped waiting, this drops the process, which kills it.
                    let _ = answer.send(result);
                }
            })
            .map_err(|_| no_more_processes("the thread that starts nodes"))?;
        Ok(spawner)
    }

    /// Handle that starts the program at this position of a node's specification.
    pub(super) fn of_program(&self, position: usize) -> Spawner {
        Spawner { program: Some(position), ..self.clone() }
    }

    /// Starts a process. It ends with the spawner's thread, or when the caller stops waiting for
    /// the start.
    pub(super) async fn spawn(
        &self,
        command: Command,
        node: NodeId,
        incarnation: u32,
    ) -> Result<Started, ClusterError> {
        let (answer, answered) = oneshot::channel();
        let gone = || ClusterError::Start { node, reason: "the spawner has ended".into() };
        let (supervision, program) = (self.supervision.clone(), self.program);
        let request = Request { command, node, incarnation, supervision, program, answer };
        self.requests.send(request).map_err(|_| gone())?;
        answered.await.map_err(|_| gone())?
    }
}

fn no_more_processes(whom: &str) -> ClusterError {
    let ProcessLimit { what, remedy } = process_limit(1);
    ClusterError::Environment { what: format!("cannot start {whom}: {what}"), remedy }
}

fn spawn(
    mut command: Command,
    node: NodeId,
    incarnation: u32,
    ledger: &Ledger,
) -> Result<Started, ClusterError> {
    ledger.enter(&LedgerEntry::Starting { node, incarnation })?;
    tie_to_this_thread(&mut command);
    let failed = |reason: String| ClusterError::Start { node, reason };
    let program = command.get_program().display().to_string();
    // A bare name is looked up in PATH, and not in the current folder.
    let is_file = |path: &Path| path.is_absolute() && path.is_file();
    let mut child = command.spawn().map_err(|error| match error.kind() {
        // The kernel returns EAGAIN when a limit on processes is reached.
        ErrorKind::WouldBlock => no_more_processes(&node.to_string()),
        ErrorKind::NotFound if is_file(Path::new(&program)) => failed(format!(
            "{program} exists, but its interpreter does not; if it is a script, check its first \
             line, which must not end as on Windows"
        )),
        _ => failed(format!("{program}: {error}")),
    })?;
    let entered = match Identity::of(child.id()) {
        Some(process) => {
            let entry = LedgerEntry::Process { node, incarnation, process };
            ledger.enter(&entry).map(|()| process)
        }
        None => Err(failed("/proc does not contain its start time".into())),
    };
    match entered {
        Ok(process) => Ok(Started(Some((child, process)))),
        Err(error) => {
            // A process without a ledger entry must not run. `kill` fails only if it has already
            // ended.
            let _ = child.kill();
            let _ = child.wait();
            Err(error)
        }
    }
}

#[cfg(target_os = "linux")]
fn tie_to_this_thread(command: &mut Command) {
    use std::os::unix::process::CommandExt;

    use nix::sys::prctl::set_pdeathsig;
    use nix::sys::signal::Signal;

    let parent = std::process::id();
    // SAFETY: the closure runs in the forked child, where only async-signal-safe calls are allowed.
    // prctl and getppid are plain system calls, and an error made from an error number allocates
    // nothing.
    unsafe {
        command.pre_exec(move || {
            set_pdeathsig(Signal::SIGKILL)?;
            // If the parent died before the call of prctl, the signal never comes.
            if std::os::unix::process::parent_id() != parent {
                return Err(std::io::Error::from_raw_os_error(nix::libc::ESRCH));
            }
            Ok(())
        });
    }
}

#[cfg(not(target_os = "linux"))]
fn tie_to_this_thread(_command: &mut Command) {}
