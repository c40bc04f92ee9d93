//! Starts a node's process as specified, and watches it until it ends.

use std::io;
use std::net::SocketAddr;
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use std::os::unix::process::CommandExt;

use nix::sys::signal::Signal;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tribunal_history::{Nanos, NodeId};

use super::child::ChildProcess;
use super::memory_kills::MemoryKills;
use super::node_processes::NodeProcesses;
use super::spawner::Spawner;
use super::trees::{NODE_VARIABLE, ProcessTrees};
use crate::ledger::file_error;
use crate::live::{End, Launcher, LogCapture, Logs, NodeProcess};
use crate::message_network::{NodePipes, Router};
use crate::procfs::Stat;
use crate::tasks;
use crate::this_program::name_like_this;
use crate::{
    BoxFuture, ClusterError, Companion, Ledger, LedgerEntry, NodeContext, NodeSpec, Probe,
    RUN_VARIABLE, ReadyQuestion,
};

/// Interval between connection attempts to the client port.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// Interval at which a node is asked whether it is ready.
const QUESTION_INTERVAL: Duration = Duration::from_millis(50);

/// Time limit for reading the last lines of a process that has ended. A process that it started may
/// keep the output open.
const LAST_LINES_TIMEOUT: Duration = Duration::from_millis(200);

/// Interval between checks of the state of a process after a signal.
const STATE_CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// Starts a node as a process.
pub(super) struct ProcessLauncher {
    /// Value of [`RUN_VARIABLE`] in the environment of the process.
    pub(super) mark: String,
    pub(super) logs: Logs,
    pub(super) spawner: Spawner,
    pub(super) ledger: Arc<Ledger>,
    pub(super) trees: Arc<ProcessTrees>,
    /// Router for nodes that exchange messages on standard input and output.
    pub(super) router: Option<Arc<Router>>,
}

impl ProcessLauncher {
    async fn start(
        &self,
        process: ProcessSpec<'_>,
        context: &NodeContext,
    ) -> Result<Launched, ClusterError> {
        let node = context.node;
        let mut command = command(&process, &context.data, &self.mark)?;
        command.env(NODE_VARIABLE, node.to_string());
        if self.router.is_some() {
            command.stdin(Stdio::piped());
        }
        let cannot = |error: io::Error| ClusterError::Start {
            node,
            reason: format!("its process cannot be watched: {error}; see `tribunal doctor`"),
        };
        let kills = MemoryKills::read();
        let started = self.spawner.spawn(command, node, context.incarnation).await?;
        let (mut child, identity) = started.take();
        let (stdin, stdout) = (child.stdin.take(), child.stdout.take());
        let stderr = child.stderr.take();
        // From here on, dropping `child` ends the process if a later step fails.
        let child = ChildProcess::new((child, identity)).map_err(cannot)?;
        let [stdout_capture, stderr_capture] = self.logs.captures(process.ready, process.secrets);
        let mut captures = JoinSet::new();
        if let (Some(out), Some(err)) = (stdout, stderr) {
            let out = Receiver::from_owned_fd(out.into()).map_err(cannot)?;
            let err = Receiver::from_owned_fd(err.into()).map_err(cannot)?;
            let messages = stdout_capture.clone();
            match (&self.router, stdin) {
                (Some(router), Some(stdin)) => {
                    let stdin = Sender::from_owned_fd(stdin.into()).map_err(cannot)?;
                    let errors = stderr_capture.clone();
                    let pipes = NodePipes { stdin, stdout: out, messages, errors };
                    tasks::spawn_in(&mut captures, pipes.run(Arc::clone(router), node));
                }
                _ => tasks::spawn_in(&mut captures, capture(out, messages)),
            }
            tasks::spawn_in(&mut captures, capture(err, stderr_capture.clone()));
        }
        Ok(Launched {
            child,
            stdout: stdout_capture,
            stderr: stderr_capture,
            captures,
            program: process.program.display().to_string(),
            probe: process.ready.clone(),
            client: context.addresses.client,
            ledger: Arc::clone(&self.ledger),
            kills,
            is_killed: false,
        })
    }
}

impl Launcher for ProcessLauncher {
    fn launch<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>> {
        Box::pin(async move {
            write_files(spec, &context.data, context.node)?;
            let NodeSpec { program, args, env, ready, secrets, .. } = spec;
            let first = ProcessSpec { program, args, env, ready, secrets };
            let first = self.start(first, context).await?;
            if spec.companions.is_empty() && !spec.has_children {
                return Ok(Box::new(first) as Box<dyn NodeProcess>);
            }
            let mut started = vec![first];
            for Companion { program, args, env, ready } in &spec.companions {
                let process = ProcessSpec { program, args, env, ready, secrets };
                started.push(self.start(process, context).await?);
            }
            let trees = Arc::clone(&self.trees);
            Ok(Box::new(NodeProcesses { node: context.node, started, trees }))
        })
    }

    fn logs(&self) -> Option<&Logs> {
        Some(&self.logs)
    }
}

/// Specification of one process of a node.
#[derive(Clone, Copy)]
struct ProcessSpec<'a> {
    program: &'a Path,
    args: &'a [String],
    env: &'a [(String, String)],
    ready: &'a Probe,
    /// Texts that must not appear in the logs, such as passwords.
    secrets: &'a [String],
}

/// A started process and its captured output.
pub(super) struct Launched {
    child: ChildProcess,
    stdout: LogCapture,
    stderr: LogCapture,
    captures: JoinSet<()>,
    /// Path of the program, for messages.
    program: String,
    probe: Probe,
    client: SocketAddr,
    ledger: Arc<Ledger>,
    /// Counts of processes that the kernel had killed before this process started, because memory
    /// ran out.
    kills: MemoryKills,
    /// Whether this controller sent SIGKILL.
    is_killed: bool,
}

impl Launched {
    fn pid(&self) -> u32 {
        self.child.identity().pid
    }

    /// Enters the end of the process in the ledger. Without this entry, `clean` searches for the
    /// process and finds that it has ended.
    fn enter_end(&self) {
        let entry = LedgerEntry::Ended { process: self.child.identity() };
        if let Err(error) = self.ledger.enter(&entry) {
            tracing::warn!("{error}");
        }
    }

    /// Adds the sender to the description of an end by SIGKILL, unless this controller sent the
    /// signal.
    fn attributed(&self, end: End) -> End {
        if !end.is_killed || self.is_killed {
            return end;
        }
        let sender = self.kills.sender(MemoryKills::read());
        End { words: format!("{}: {sender}", end.words), ..end }
    }

    /// Sends a signal and waits until the kernel reports the new state.
    async fn signal_and_wait(&self, stopped: bool, by: Instant) -> io::Result<Option<String>> {
        let signal = if stopped { Signal::SIGSTOP } else { Signal::SIGCONT };
        self.child.signal(signal)?;
        let seen = self.wait_for_state(stopped, by).await;
        Ok(seen.map(|seen| format!("{signal} to pid {}, {seen}", self.pid())))
    }

    /// Waits until the kernel reports that the process is stopped or, if `stopped` is false, that
    /// it continues. `None` if the process has ended or the deadline has passed.
    pub(super) async fn wait_for_state(&self, stopped: bool, by: Instant) -> Option<String> {
        let (began, pid) = (Instant::now(), self.pid());
        let seen = async {
            loop {
                match Stat::read(pid) {
                    Some(stat) if stat.has_ended() => return None,
                    Some(stat) if stat.is_stopped() == stopped => return Some(stat.state),
                    Some(_) => sleep(STATE_CHECK_INTERVAL).await,
                    None => return None,
                }
            }
        };
        let state = timeout_at(by, seen).await.ok().flatten()?;
        let took = Nanos::from(began.elapsed());
        Some(format!("/proc/{pid}/stat state {state} after {took}"))
    }

    /// Path of the program that the process runs, for messages.
    pub(super) fn program(&self) -> &str {
        &self.program
    }

    /// Whether the process has ended and was reaped.
    pub(super) fn is_reaped(&self) -> bool {
        self.child.is_reaped()
    }

    /// Records that this controller kills the process without [`NodeProcess::kill`].
    pub(super) fn expect_kill(&mut self) {
        self.is_killed = true;
    }

    /// Last lines of standard error so far or, if there are none, of standard output.
    pub(super) fn either_tail(&self) -> String {
        let errors = self.stderr.tail();
        if errors.is_empty() { self.stdout.tail() } else { errors }
    }
}

impl NodeProcess for Launched {
    fn name(&self) -> String {
        format!("pid {}", self.pid())
    }

    fn ready(&self) -> BoxFuture<'static, ()> {
        let (awaited, probe, client) = (self.stdout.awaited(), self.probe.clone(), self.client);
        Box::pin(async move {
            match probe {
                Probe::Line(_) => awaited.await,
                Probe::ClientPort => {
                    while TcpStream::connect(client).await.is_err() {
                        sleep(PROBE_INTERVAL).await;
                    }
                }
                Probe::Question(ReadyQuestion(ask)) => {
                    while !ask().await {
                        sleep(QUESTION_INTERVAL).await;
                    }
                }
            }
        })
    }

    fn ended(&mut self) -> BoxFuture<'_, io::Result<End>> {
        Box::pin(async {
            let was_reaped = self.child.is_reaped();
            let end = self.child.ended().await;
            if !was_reaped {
                self.enter_end();
            }
            end.map(|end| self.attributed(end))
        })
    }

    fn try_ended(&mut self) -> BoxFuture<'_, io::Result<Option<End>>> {
        let was_reaped = self.child.is_reaped();
        let end = self.child.try_ended();
        if !was_reaped && self.child.is_reaped() {
            self.enter_end();
        }
        let end = end.map(|end| end.map(|end| self.attributed(end)));
        Box::pin(std::future::ready(end))
    }

    fn kill(&mut self) -> BoxFuture<'_, io::Result<String>> {
        self.is_killed = true;
        let sent = self.child.signal(Signal::SIGKILL);
        let words = format!("SIGKILL to pid {}", self.pid());
        Box::pin(std::future::ready(sent.map(|()| words)))
    }

    fn set_stopped(
        &mut self,
        stopped: bool,
        by: Instant,
    ) -> BoxFuture<'_, io::Result<Option<String>>> {
        Box::pin(self.signal_and_wait(stopped, by))
    }

    fn lines_so_far(&self) -> String {
        self.stderr.tail()
    }

    fn last_lines(&mut self) -> BoxFuture<'_, String> {
        Box::pin(async {
            let all = async { while self.captures.join_next().await.is_some() {} };
            // At the deadline, return the lines read so far.
            let _ = timeout(LAST_LINES_TIMEOUT, all).await;
            self.stderr.tail()
        })
    }
}

/// Reads a stream until it ends.
async fn capture(mut stream: Receiver, capture: LogCapture) {
    let mut buffer = vec![0; 16 * 1024];
    while let Ok(count @ 1..) = stream.read(&mut buffer).await {
        capture.take_in(&buffer[..count]);
    }
    capture.finish();
}

fn write_files(spec: &NodeSpec, data: &Path, node: NodeId) -> Result<(), ClusterError> {
    for (name, content) in &spec.files {
        let is_inside =
            Path::new(name).components().all(|part| matches!(part, Component::Normal(_)));
        if !is_inside || name.is_empty() {
            let reason = format!("its file '{name}' would lie outside its data directory");
            return Err(ClusterError::Start { node, reason });
        }
        let path = data.join(name);
        let folder = path.parent().unwrap_or(data);
        std::fs::create_dir_all(folder).map_err(file_error("create", folder))?;
        std::fs::write(&path, content).map_err(file_error("write", &path))?;
    }
    Ok(())
}

fn command(process: &ProcessSpec<'_>, data: &Path, mark: &str) -> Result<Command, ClusterError> {
    let mut command = Command::new(program(process.program)?);
    name_like_this(&mut command);
    command
        .args(process.args)
        .envs(process.env.iter().map(|(name, value)| (name, value)))
        .env(RUN_VARIABLE, mark)
        .current_dir(data)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        // Use a separate process group: Ctrl-C in the terminal then reaches only the controller,
        // which heals first.
        .process_group(0);
    Ok(command)
}

/// Makes a path with a separator absolute, because the process starts in the node's data directory.
fn program(program: &Path) -> Result<PathBuf, ClusterError> {
    if program.components().count() > 1 {
        std::path::absolute(program).map_err(file_error("find", program))
    } else {
        Ok(program.to_owned())
    }
}
