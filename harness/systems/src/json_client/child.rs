//! One child process that speaks the client protocol.

use std::io::{Error, ErrorKind};
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::{ChildStdin, ChildStdout};
use tokio::time::timeout;
use tribunal_cluster::assertions::{AssertionFile, is_sdk_notice};
use tribunal_cluster::child_guard::ChildGuard;
use tribunal_cluster::{LogCapture, RUN_VARIABLE, Secrets, private_network};

use super::ClientProgram;
use super::message::{Answer, Request};

/// Maximum number of bytes of an answer.
pub(super) const ANSWER_BYTES_MAX: usize = 16 << 20;

/// Time limit for a child to end after its input was closed.
const END_TIMEOUT: Duration = Duration::from_secs(1);

/// Time limit for reading the last lines of a child that has ended.
const LAST_LINES_TIMEOUT: Duration = Duration::from_millis(200);

/// Number of last lines that an error message shows.
const LAST_LINES: usize = 4;

/// Maximum number of characters that an error message quotes from an answer.
pub(super) const SHOWN_CHARS_MAX: usize = 200;

/// Progress of the latest request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Exchange {
    /// The request was answered, or there was none.
    Done,
    /// The request is being written. If the caller stops waiting now, only a part may have been
    /// written, and the child cannot be used again.
    Sending,
    /// The request was sent and has no answer yet.
    Asked,
}

/// A child process. It answers one request at a time.
pub(super) struct Child {
    process: ChildGuard,
    input: Option<ChildStdin>,
    output: ChildStdout,
    /// Bytes that were read and do not form a whole line yet.
    unread: Vec<u8>,
    /// Id of the latest request.
    last_id: u64,
    exchange: Exchange,
    has_answered: bool,
    has_own_object: bool,
    secrets: Secrets,
    errors: LogCapture,
    reading_errors: tokio::task::JoinHandle<()>,
    /// Whether the last line was the notice of an SDK for assertions.
    follows_notice: bool,
    /// The last field, so that its rest is read after the end of the process.
    pub(super) assertion_file: Option<AssertionFile>,
}

impl Child {
    /// Starts the program. `owner` marks the process as part of the run, so that `clean` finds it.
    /// It runs in the network that has `endpoint`.
    pub(super) fn start(
        program: &ClientProgram,
        owner: Option<&str>,
        endpoint: Option<SocketAddr>,
        errors: LogCapture,
    ) -> std::io::Result<Child> {
        let mut command = command_in(&program.folder, &program.program, &program.args);
        command
            .envs(program.env.iter().map(|(name, value)| (name, value)))
            .envs(owner.map(|owner| (RUN_VARIABLE, owner)))
            // Use a separate process group: Ctrl-C in the terminal then reaches only the harness,
            // which ends the clients last.
            .process_group(0);
        if let Some(endpoint) = endpoint {
            private_network::admit(&mut command, endpoint)?;
        }
        let errors = errors.without_secrets(&program.secrets);
        // Most programs do not need the module, and the others say that they miss it.
        let _module = super::python_module::offer(&mut command);
        let (process, input, output, mut stderr) = ChildGuard::piped(command)?;
        let capture = errors.clone();
        let reading_errors = tokio::spawn(async move {
            let mut buffer = vec![0; 16 << 10];
            while let Ok(count @ 1..) = stderr.read(&mut buffer).await {
                capture.take_in(&buffer[..count]);
            }
            capture.finish();
        });
        Ok(Child {
            process,
            input: Some(input),
            output,
            unread: Vec::new(),
            last_id: 0,
            exchange: Exchange::Done,
            has_answered: false,
            has_own_object: program.has_own_object,
            secrets: Secrets::new(&program.secrets),
            errors,
            reading_errors,
            follows_notice: false,
            assertion_file: None,
        })
    }

    /// Progress of the latest request, whose caller may have stopped waiting.
    pub(super) fn exchange(&self) -> Exchange {
        self.exchange
    }

    /// Whether the child has answered any request, so its start is over.
    pub(super) fn has_answered(&self) -> bool {
        self.has_answered
    }

    /// Sends a request and waits for its answer. If the caller stops waiting, [`Child::answer`] can
    /// still return a late answer.
    ///
    /// # Errors
    /// If the child has ended, or does not follow the protocol.
    pub(super) async fn ask<'a>(
        &mut self,
        request: impl FnOnce(u64) -> Request<'a>,
    ) -> std::io::Result<Answer> {
        self.last_id += 1;
        let request = request(self.last_id);
        let mut line = request.to_json()?;
        line.push(b'\n');
        self.exchange = Exchange::Sending;
        let input = self.input.as_mut().ok_or(ErrorKind::BrokenPipe)?;
        if input.write_all(&line).await.is_err() {
            return Err(self.why_ended().await);
        }
        self.exchange = Exchange::Asked;
        self.answer().await
    }

    /// Waits for the answer to the latest request.
    ///
    /// # Errors
    /// As [`Child::ask`].
    pub(super) async fn answer(&mut self) -> std::io::Result<Answer> {
        let line = loop {
            let line = self.line().await?;
            let is_gap = self.follows_notice && line.trim_ascii().is_empty();
            self.follows_notice = is_sdk_notice(&line);
            if !is_gap && !self.follows_notice {
                break line;
            }
        };
        let answer = Answer::read(&line, self.has_own_object).map_err(|error| {
            // The driver masks this error, but would not recognise a secret that is cut off.
            let masked = self.secrets.mask(&String::from_utf8_lossy(&line));
            let shown: String = masked.chars().take(SHOWN_CHARS_MAX).collect();
            invalid(format!("it answered {shown:?}, which is no answer: {error}"))
        })?;
        if answer.id != self.last_id {
            let (id, asked) = (answer.id, self.last_id);
            return Err(invalid(format!("it answered message {id}, but the question was {asked}")));
        }
        self.exchange = Exchange::Done;
        self.has_answered = true;
        Ok(answer)
    }

    /// Next line of the output. Cancel safe: the bytes read so far stay in `unread`.
    async fn line(&mut self) -> std::io::Result<Vec<u8>> {
        let mut searched = 0;
        loop {
            if let Some(end) = self.unread[searched..].iter().position(|byte| *byte == b'\n') {
                let rest = self.unread.split_off(searched + end + 1);
                return Ok(std::mem::replace(&mut self.unread, rest));
            }
            searched = self.unread.len();
            if searched > ANSWER_BYTES_MAX {
                return Err(invalid(format!("its answer has more than {ANSWER_BYTES_MAX} bytes")));
            }
            if self.output.read_buf(&mut self.unread).await? == 0 {
                return Err(self.why_ended().await);
            }
        }
    }

    /// Error for a child that has closed its output.
    async fn why_ended(&mut self) -> Error {
        let _ = timeout(LAST_LINES_TIMEOUT, &mut self.reading_errors).await;
        let lines = last_lines(&self.errors, LAST_LINES);
        let status = match self.process.try_wait() {
            Ok(Some(status)) => format!("it ended ({status})"),
            _ => "it closed its output".to_owned(),
        };
        Error::new(ErrorKind::UnexpectedEof, format!("{status}{lines}"))
    }

    /// Closes the input and waits for the end of the process, which is killed if it does not end.
    pub(super) async fn end(mut self) {
        self.input = None;
        let mut rest = Vec::new();
        // Wait for the end of the output, which comes at the latest with the end of the process.
        let ended = async { while self.output.read_buf(&mut rest).await.is_ok_and(|n| n > 0) {} };
        if timeout(END_TIMEOUT, ended).await.is_ok() {
            self.assertion_file.iter_mut().for_each(AssertionFile::note_own_end);
        }
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        self.reading_errors.abort();
        // A client that has ended by itself keeps what it has started, such as a shared tunnel.
        if let Ok(Some(_)) = self.process.try_wait() {
            self.assertion_file.iter_mut().for_each(AssertionFile::note_own_end);
        }
    }
}

/// Command that runs in `folder`. A program without a slash is searched in `PATH`.
pub(super) fn command_in(folder: &Path, program: &str, args: &[String]) -> Command {
    let path = if program.contains('/') { folder.join(program) } else { program.into() };
    let mut command = Command::new(path);
    command.args(args).current_dir(folder);
    command
}

/// End of an error message with the last `count` lines, because these say most in a stack trace.
pub(super) fn last_lines(log: &LogCapture, count: usize) -> String {
    let tail = log.tail();
    let lines: Vec<&str> = tail.lines().collect();
    let lines = lines[lines.len().saturating_sub(count)..].join("\n");
    if lines.is_empty() { lines } else { format!("; its last lines:\n{lines}") }
}

fn invalid(what: String) -> Error {
    Error::new(ErrorKind::InvalidData, what)
}
