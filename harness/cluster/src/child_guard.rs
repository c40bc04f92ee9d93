//! Bounds on the life and the output of child programs, such as clients, `ssh` and `kubectl`.

use std::io;
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::{ChildStderr, ChildStdin, ChildStdout};

/// Interval between looks at a program that has closed its output, and so is about to end.
const END_INTERVAL: Duration = Duration::from_millis(2);

/// Child process that is killed and reaped when dropped, with the process group that it leads.
pub struct ChildGuard {
    child: Child,
    /// Set once the child is reaped. Its id may then belong to another process.
    status: Option<ExitStatus>,
}

impl ChildGuard {
    /// Starts a program. It needs no runtime.
    pub fn spawn(command: &mut Command) -> io::Result<ChildGuard> {
        Ok(ChildGuard { child: command.spawn()?, status: None })
    }

    /// Starts a program with three pipes of the current runtime.
    pub fn piped(mut command: Command) -> io::Result<(Self, ChildStdin, ChildStdout, ChildStderr)> {
        const PIPED: &str = "invariant: all three are pipes";
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut guard = ChildGuard::spawn(&mut command)?;
        let stdin = ChildStdin::from_std(guard.child.stdin.take().expect(PIPED))?;
        let stdout = ChildStdout::from_std(guard.child.stdout.take().expect(PIPED))?;
        let stderr = ChildStderr::from_std(guard.child.stderr.take().expect(PIPED))?;
        Ok((guard, stdin, stdout, stderr))
    }

    /// Id of the process.
    pub fn id(&self) -> i32 {
        self.child.id().cast_signed()
    }

    /// Reaps the child if it has ended. The guard then leaves the rest of its group alone.
    pub fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        self.status = self.child.try_wait()?;
        Ok(self.status)
    }
}

impl Drop for ChildGuard {
    fn drop(&mut self) {
        if self.status.is_none() {
            let _ = killpg(Pid::from_raw(self.id()), Signal::SIGKILL);
            let _ = self.child.kill().and_then(|()| self.child.wait());
        }
    }
}

/// Runs a program to its end, and reads up to `bytes_max` of each output. The caller limits the
/// time: dropping the future kills the program.
pub async fn bounded_output(command: Command, input: &[u8], bytes_max: u64) -> io::Result<Output> {
    let (mut guard, mut stdin, output, errors) = ChildGuard::piped(command)?;
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    // A program need not read its input; its status says whether it has failed.
    let write = async move { drop(stdin.write_all(input).await) };
    let read_errors = read_bounded(errors, bytes_max, &mut stderr);
    tokio::join!(write, read_bounded(output, bytes_max, &mut stdout), read_errors);
    loop {
        match guard.try_wait()? {
            Some(status) => return Ok(Output { status, stdout, stderr }),
            None => tokio::time::sleep(END_INTERVAL).await,
        }
    }
}

/// Reads up to `bytes_max` and closes the pipe, so that a program that prints more does not block.
pub async fn read_bounded(pipe: impl AsyncRead + Unpin, bytes_max: u64, into: &mut Vec<u8>) {
    let _ = pipe.take(bytes_max).read_to_end(into).await;
}
