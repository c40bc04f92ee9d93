//! A user's workload, model or checker: a program that answers each line of JSON with one line.
//!
//! Generators and checkers are not asynchronous, so these calls block, each for a limited time.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, poll};
use tribunal_cluster::child_guard::ChildGuard;
use tribunal_cluster::{LogCapture, Secrets};
use tribunal_history::Value;

use super::child::{ANSWER_BYTES_MAX, SHOWN_CHARS_MAX, command_in, last_lines};
use crate::program::command_line;

/// Number of last lines of standard error in a message.
const LAST_LINES: usize = 5;
/// Longest wait between two looks at the clock, in milliseconds.
const POLL_MILLIS: u8 = 50;
/// Time for a program to end after it has closed its output.
const END_TIMEOUT: Duration = Duration::from_millis(500);
/// Leader of the program's process group. It kills the group when the controller is gone, also
/// under `check`, which has no ledger and no watchdog.
const GUARD: &str = "read -r _; kill -9 0";

/// Command of such a program.
#[derive(Clone, Debug)]
pub struct OwnProgram {
    /// `workload`, `model` or `checker`.
    pub(crate) kind: &'static str,
    pub(crate) program: String,
    pub(crate) args: Vec<String>,
    pub(crate) folder: PathBuf,
    /// Time limit for one answer.
    pub(crate) within: Duration,
    pub(crate) secrets: Vec<String>,
}

impl OwnProgram {
    /// Default time limit for an answer, and the least one for the first answer.
    pub(crate) const WITHIN: Duration = Duration::from_secs(30);

    /// Command whose words are separated by blanks; `None` if there are none.
    pub fn parse(kind: &'static str, line: &str) -> Option<OwnProgram> {
        let mut words = line.split_whitespace().map(str::to_owned);
        let (program, args) = (words.next()?, words.collect::<Vec<_>>());
        let (folder, within) = (".".into(), OwnProgram::WITHIN);
        Some(OwnProgram { kind, program, args, folder, within, secrets: Vec::new() })
    }

    /// The command line, without secrets.
    pub fn line(&self) -> String {
        Secrets::new(&self.secrets).mask(&command_line(&self.program, &self.args))
    }

    /// Starts the program.
    ///
    /// # Errors
    /// If it cannot be executed. The text names it.
    pub fn start(&self) -> Result<RunningProgram, String> {
        let failed = |error| format!("cannot start the {} `{}`: {error}", self.kind, self.line());
        self.spawn().map_err(failed)
    }

    fn spawn(&self) -> io::Result<RunningProgram> {
        let mut guard = Command::new("/bin/sh");
        guard.args(["-c", GUARD]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let group = ChildGuard::spawn(guard.process_group(0))?;
        let mut command = command_in(&self.folder, &self.program, &self.args);
        let (input, output, errors) = (io::pipe()?, io::pipe()?, io::pipe()?);
        command.stdin(input.0).stdout(output.1).stderr(errors.1).process_group(group.id());
        let _module = super::python_module::offer(&mut command);
        Ok(RunningProgram {
            input: not_blocking(input.1.into())?,
            output: not_blocking(output.0.into())?,
            errors: Some(not_blocking(errors.0.into())?),
            process: ChildGuard::spawn(&mut command)?,
            _group: group,
            name: format!("the {} `{}`", self.kind, self.line()),
            within: self.within,
            secrets: Secrets::new(&self.secrets),
            log: LogCapture::without_file().without_secrets(&self.secrets),
            last_id: 0,
            failure: None,
        })
    }
}

fn not_blocking(pipe: OwnedFd) -> io::Result<File> {
    fcntl(&pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
    Ok(pipe.into())
}

/// Started [`OwnProgram`]. Dropping it kills its processes.
pub struct RunningProgram {
    process: ChildGuard,
    _group: ChildGuard,
    input: File,
    output: File,
    /// `None` after its end.
    errors: Option<File>,
    name: String,
    within: Duration,
    secrets: Secrets,
    log: LogCapture,
    last_id: i64,
    failure: Option<String>,
}

impl RunningProgram {
    /// Sends a message of this type, and returns the answer.
    ///
    /// # Errors
    /// If the program ends, is late or gives no answer, now or earlier; or if `stop` returns true.
    pub fn ask(
        &mut self,
        kind: &str,
        fields: &[(&str, Value)],
        stop: &dyn Fn() -> bool,
    ) -> Result<Value, String> {
        if let Some(failure) = &self.failure {
            return Err(failure.clone());
        }
        self.last_id += 1;
        let id = Value::Int(self.last_id);
        let head = [("type", Value::text(kind)), ("id", id.clone())];
        let message = Value::object(&[&head, fields].concat()).to_json() + "\n";
        let answer = self.exchange(message.as_bytes(), stop).and_then(|line| {
            let text = str::from_utf8(&line).map_err(|error| error.to_string());
            let why = match text.and_then(Value::from_json) {
                Ok(answer) if answer.field("id") == Some(&id) => return Ok(answer),
                Ok(_) => format!("it needs \"id\":{id}"),
                Err(why) => why,
            };
            Err(self.no_answer(&String::from_utf8_lossy(&line), &why))
        });
        let answer =
            answer.map_err(|why| format!("{why}; the message was {}", self.short(&message)));
        answer.inspect_err(|why| self.failure = Some(why.clone()))
    }

    /// Error for an answer that does not follow the protocol.
    pub fn no_answer(&self, answer: &str, why: &str) -> String {
        format!("it printed `{}`, which is no answer: {why}", self.short(answer))
    }

    /// Text without secrets.
    pub fn mask(&self, text: &str) -> String {
        self.secrets.mask(text)
    }

    /// An error with the program's name and last lines.
    pub fn blame(&mut self, error: &str) -> String {
        self.read_errors();
        self.log.finish();
        let lines = last_lines(&self.log, LAST_LINES);
        format!("{}: {}{lines}", self.name, self.mask(error))
    }

    fn short(&self, text: &str) -> String {
        self.mask(text.trim_end()).chars().take(SHOWN_CHARS_MAX).collect()
    }

    /// Serves all three pipes at once, so that the program waits for none of them.
    fn exchange(&mut self, mut unsent: &[u8], stop: &dyn Fn() -> bool) -> Result<Vec<u8>, String> {
        let limit =
            if self.last_id == 1 { self.within.max(OwnProgram::WITHIN) } else { self.within };
        let (began, mut line) = (Instant::now(), Vec::new());
        while !stop() {
            // Before the last look at the pipes, because this process may have been paused.
            let is_late = began.elapsed() > limit;
            match self.input.write(unsent) {
                Ok(count) => unsent = &unsent[count..],
                // Its output shows what has happened.
                Err(error) if error.kind() == ErrorKind::BrokenPipe => unsent = &[],
                Err(_) => {}
            }
            let mut pipes = vec![PollFd::new(self.output.as_fd(), PollFlags::POLLIN)];
            pipes.extend(self.errors.iter().map(|it| PollFd::new(it.as_fd(), PollFlags::POLLIN)));
            if !unsent.is_empty() {
                pipes.push(PollFd::new(self.input.as_fd(), PollFlags::POLLOUT));
            }
            let _ = poll(&mut pipes, POLL_MILLIS);
            self.read_errors();
            let searched = line.len();
            let is_open = read_some(&self.output, &mut line);
            if line[searched..].contains(&b'\n') {
                return Ok(line);
            } else if !is_open {
                return Err(self.why_ended());
            } else if line.len() > ANSWER_BYTES_MAX {
                return Err(format!("its answer has more than {ANSWER_BYTES_MAX} bytes"));
            } else if is_late {
                return Err(format!(
                    "it did not answer within {}",
                    humantime::format_duration(limit)
                ));
            }
        }
        Err("it was stopped".into())
    }

    fn read_errors(&mut self) {
        let mut bytes = Vec::new();
        self.errors.take_if(|pipe| !read_some(pipe, &mut bytes));
        if !bytes.is_empty() {
            self.log.take_in(&bytes);
        }
    }

    fn why_ended(&mut self) -> String {
        let began = Instant::now();
        while began.elapsed() < END_TIMEOUT {
            if let Ok(Some(status)) = self.process.try_wait() {
                return format!("it ended ({status})");
            }
            let _ = poll(&mut [], POLL_MILLIS);
        }
        "it closed its output".into()
    }
}

/// Appends up to 1 MiB that a pipe holds. Returns false at its end.
fn read_some(pipe: &File, into: &mut Vec<u8>) -> bool {
    !matches!(pipe.take(1 << 20).read_to_end(into), Ok(0))
}
