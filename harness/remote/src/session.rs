//! The controller's connection to one agent, through a program such as `ssh`.

use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdout};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use crate::channel::{Channel, Stream};
use crate::protocol::{GREETING, Service, VERSION};

/// Time limit for the greeting of an agent.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Time for which the program may go on after its channel, while the agent cleans up.
const EXIT_TIMEOUT: Duration = Duration::from_secs(15);
/// Time limit for the last words of a program that has failed.
const LAST_WORDS_TIMEOUT: Duration = Duration::from_millis(500);
/// Most bytes that a login may print before the greeting.
const BANNER_BYTES_MAX: u64 = 64 << 10;
const ERROR_BYTES_MAX: usize = 1_000;

/// Connection to a running agent. It ends with its last clone, and the agent then cleans up.
#[derive(Clone)]
pub struct Session {
    channel: Arc<Channel>,
    close: mpsc::Sender<()>,
    /// `Ok` after a close at which the agent exited with 0; otherwise the reason of the end.
    end: watch::Receiver<Option<Result<(), String>>>,
}

impl Session {
    /// Starts a program that runs `tribunal agent --stdio`, and waits for the agent. The program
    /// must end when its standard input does.
    ///
    /// # Errors
    /// Returns the reason, with the end of the program's standard error.
    pub async fn start(mut command: Command) -> Result<Session, String> {
        let program = command.get_program().display().to_string();
        // In its own process group, the program outlives a Ctrl-C, so that the run can heal.
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0);
        let child = tokio::process::Command::from(command).kill_on_drop(true).spawn();
        let mut child = child.map_err(|error| format!("cannot start {program}: {error}"))?;
        let pipes = child.stdin.take().zip(child.stdout.take()).zip(child.stderr.take());
        let ((stdin, stdout), stderr) = pipes.expect("invariant: all three are pipes");
        let (errors, mut stdout) = (follow(stderr), BufReader::new(stdout));
        let late = || format!("no agent answered within {} s", START_TIMEOUT.as_secs());
        let greeted = timeout(START_TIMEOUT, greeting(&mut stdout)).await;
        if let Err(reason) = greeted.unwrap_or_else(|_| Err(late())) {
            return Err(explained(reason, errors).await);
        }
        let ((channel, outbox), (close, mut closed)) = (Channel::new(), mpsc::channel(1));
        let ((ended, end), own) = (watch::channel(None), Arc::clone(&channel));
        tokio::spawn(async move {
            let failure = tokio::select! {
                why = own.run((Box::new(stdout), Box::new(stdin)), outbox, &|_, _| {}) => Some(why),
                _ = closed.recv() => {
                    own.end_streams();
                    failure_at_exit(&mut child).await
                }
            };
            let end = match failure {
                Some(reason) => Err(explained(reason, errors).await),
                None => Ok(()),
            };
            let _ = child.kill().await;
            ended.send_replace(Some(end));
        });
        Ok(Session { channel, close, end })
    }

    /// Opens a stream. It ends at once if the session has ended.
    pub(crate) fn open(&self, service: &Service) -> Stream {
        self.channel.open(&serde_json::to_vec(service).unwrap_or_default())
    }

    /// Waits for the end of the session. Cancel safe.
    ///
    /// # Errors
    /// Returns the reason, unless the session was closed and the agent has cleaned up.
    pub async fn ended(&self) -> Result<(), String> {
        let mut end = self.end.clone();
        let end = end.wait_for(Option::is_some).await.ok().and_then(|end| end.clone());
        end.unwrap_or_else(|| Err("the run has ended".into()))
    }

    /// Ends the session, and waits for the agent. Idempotent.
    ///
    /// # Errors
    /// As [`Session::ended`].
    pub async fn close(&self) -> Result<(), String> {
        let _ = self.close.try_send(());
        self.ended().await
    }
}

async fn greeting(stdout: &mut BufReader<ChildStdout>) -> Result<(), String> {
    let (mut stdout, mut line) = (stdout.take(BANNER_BYTES_MAX), Vec::new());
    while let Ok(1..) = stdout.read_until(b'\n', &mut line).await {
        match String::from_utf8_lossy(&line).trim_end().strip_prefix(GREETING) {
            Some(VERSION) => return Ok(()),
            Some(other) => return Err(format!("the agent has version {other}, not {VERSION}")),
            None => {}
        }
        line.clear();
    }
    Err("the agent did not start".into())
}

async fn failure_at_exit(child: &mut Child) -> Option<String> {
    match timeout(EXIT_TIMEOUT, child.wait()).await {
        Ok(Ok(status)) => (!status.success()).then(|| format!("the agent ended with {status}")),
        _ => Some(format!("the agent did not end within {} s", EXIT_TIMEOUT.as_secs())),
    }
}

/// The end of what a program prints.
pub(crate) fn follow(mut stderr: ChildStderr) -> watch::Receiver<Vec<u8>> {
    let (tail, followed) = watch::channel(Vec::new());
    tokio::spawn(async move {
        let mut bytes = vec![0; ERROR_BYTES_MAX];
        while let Ok(count @ 1..) = stderr.read(&mut bytes).await {
            tail.send_modify(|tail| {
                tail.extend(&bytes[..count]);
                tail.drain(..tail.len().saturating_sub(ERROR_BYTES_MAX));
            });
        }
    });
    followed
}

pub(crate) async fn explained(reason: String, mut errors: watch::Receiver<Vec<u8>>) -> String {
    let _ = timeout(LAST_WORDS_TIMEOUT, async { while errors.changed().await.is_ok() {} }).await;
    let text = String::from_utf8_lossy(&errors.borrow()).replace(char::is_control, " ");
    if text.trim().is_empty() { reason } else { format!("{reason}: {}", text.trim()) }
}
