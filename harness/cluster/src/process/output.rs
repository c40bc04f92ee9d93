//! Output and readiness of one process of a node.

use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tribunal_history::NodeId;

use crate::message_network::{NodePipes, Router};
use crate::private_network::{Dialler, connect};
use crate::{BoxFuture, LogCapture, Logs, Probe, ReadyQuestion};

/// Interval between connection attempts to the client port.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// Interval at which a node is asked whether it is ready.
const QUESTION_INTERVAL: Duration = Duration::from_millis(50);

/// Time limit for reading the last lines of a process that has ended. A process that it started may
/// keep the output open.
const LAST_LINES_TIMEOUT: Duration = Duration::from_millis(200);

/// Captured output of a process, and the sign that the process is ready.
pub struct ProcessOutput {
    stdout: LogCapture,
    stderr: LogCapture,
    captures: JoinSet<()>,
    probe: Probe,
    client: SocketAddr,
    logs: Logs,
    secrets: Vec<String>,
}

impl ProcessOutput {
    /// Output that goes to `logs` without `secrets`. `client` is the node's port for clients.
    pub fn new(logs: &Logs, probe: &Probe, secrets: &[String], client: SocketAddr) -> Self {
        let [stdout, stderr] = logs.captures(probe, secrets);
        ProcessOutput {
            stdout,
            stderr,
            captures: JoinSet::new(),
            probe: probe.clone(),
            client,
            logs: logs.clone(),
            secrets: secrets.to_vec(),
        }
    }

    /// Output for another start of the same program.
    #[must_use]
    pub fn renewed(&self) -> ProcessOutput {
        ProcessOutput::new(&self.logs, &self.probe, &self.secrets, self.client)
    }

    /// Starts to read the pipes of standard output and error.
    ///
    /// # Errors
    /// If a pipe cannot be watched.
    pub fn read(&mut self, pipes: [OwnedFd; 2]) -> io::Result<()> {
        for (pipe, log) in pipes.into_iter().zip([self.stdout.clone(), self.stderr.clone()]) {
            self.captures.spawn(capture(Receiver::from_owned_fd(pipe)?, log));
        }
        Ok(())
    }

    /// As [`ProcessOutput::read`], for a node that exchanges messages on standard input and output.
    pub(super) fn route(
        &mut self,
        [stdin, stdout, stderr]: [OwnedFd; 3],
        router: Arc<Router>,
        node: NodeId,
    ) -> io::Result<()> {
        let (stdin, stdout) = (Sender::from_owned_fd(stdin)?, Receiver::from_owned_fd(stdout)?);
        let (messages, errors) = (self.stdout.clone(), self.stderr.clone());
        let pipes = NodePipes { stdin, stdout, messages, errors: errors.clone() };
        self.captures.spawn(pipes.run(router, node));
        self.captures.spawn(capture(Receiver::from_owned_fd(stderr)?, errors));
        Ok(())
    }

    /// Future that completes when the process is ready. It may never complete.
    pub fn ready(&self) -> BoxFuture<'static, ()> {
        let (awaited, probe, client) = (self.stdout.awaited(), self.probe.clone(), self.client);
        Box::pin(async move {
            match probe {
                Probe::Line(_) => awaited.await,
                Probe::ClientPort => {
                    while connect(Dialler::Controller, client).await.is_err() {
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

    /// Last lines of standard error so far.
    pub(super) fn error_tail(&self) -> String {
        self.stderr.tail()
    }

    /// Last lines of standard output and error so far.
    pub fn either_tail(&self) -> String {
        LogCapture::both_tails(&self.stdout, &self.stderr)
    }

    /// Waits a short time for the remaining output of a process that has ended.
    pub async fn drain(&mut self) {
        let all = async { while self.captures.join_next().await.is_some() {} };
        let _ = timeout(LAST_LINES_TIMEOUT, all).await;
    }
}

/// Reads a stream until it ends.
pub(crate) async fn capture(mut stream: Receiver, capture: LogCapture) {
    let mut buffer = vec![0; 16 * 1024];
    while let Ok(count @ 1..) = stream.read(&mut buffer).await {
        capture.take_in(&buffer[..count]);
    }
    capture.finish();
}
