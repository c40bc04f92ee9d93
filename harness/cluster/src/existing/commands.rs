//! Commands by which a user controls a node.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::process::Command;
use tokio::time::{Instant, timeout_at};

use crate::LogCapture;

/// Command line without a shell: a program and its arguments.
pub type ControlCommand = Vec<String>;

/// Commands for one node. Kills need `kill` and `start`; pauses need `pause` and `resume`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeCommands {
    /// Ends the node at once.
    pub kill: Option<ControlCommand>,
    /// Starts the node after `kill`.
    pub start: Option<ControlCommand>,
    /// Pauses the node, so that `resume` can continue it.
    pub pause: Option<ControlCommand>,
    /// Continues the node after `pause`.
    pub resume: Option<ControlCommand>,
}

/// Output of a node's commands, on its way to the node's log.
///
/// A server that a command starts inherits the output and outlives the run, so a pipe would kill
/// it. The commands write to a file without a name instead, because it may hold secrets.
pub(super) struct CommandOutput {
    file: File,
    /// Number of bytes of the file that are in the log.
    copied: AtomicU64,
    log: LogCapture,
}

impl CommandOutput {
    /// Creates the file in `folder`.
    pub(super) fn create(folder: &Path, log: LogCapture) -> io::Result<CommandOutput> {
        let path = folder.join("commands.tmp");
        let file = OpenOptions::new().create(true).read(true).append(true).open(&path)?;
        std::fs::remove_file(path)?;
        Ok(CommandOutput { file, copied: AtomicU64::new(0), log })
    }

    /// Copies the new output to the log.
    fn copy(&self) {
        let length = self.file.metadata().map_or(0, |it| it.len());
        let mut position = self.copied.load(Ordering::Relaxed);
        let mut buffer = vec![0; 64 << 10];
        while position < length
            && let Ok(count @ 1..) = self.file.read_at(&mut buffer, position)
        {
            self.log.take_in(&buffer[..count]);
            position += count as u64;
        }
        self.copied.store(position, Ordering::Relaxed);
    }

    /// Last lines of the output after the line `$ COMMAND`.
    fn of_last_command(&self) -> String {
        let tail = self.log.tail();
        let start = tail.rfind("\n$ ").map_or(0, |at| at + 1);
        let lines = tail[start..].lines().skip_while(|line| line.starts_with("$ "));
        lines.collect::<Vec<_>>().join("\n").trim().to_owned()
    }
}

impl Drop for CommandOutput {
    fn drop(&mut self) {
        self.copy();
        self.log.finish();
    }
}

/// Runs a command until it ends, or kills it at `by`.
///
/// # Errors
/// If the command cannot be started, fails, or does not end in time.
pub(super) async fn perform(
    command: &ControlCommand,
    output: &CommandOutput,
    by: Instant,
) -> Result<String, String> {
    let line = command.join(" ");
    let cannot = |error: io::Error| format!("cannot run {line}: {error}");
    let (program, args) = command.split_first().ok_or("the command is empty")?;
    writeln!(&output.file, "$ {line}").map_err(cannot)?;
    let stream = || output.file.try_clone().map_err(cannot);
    let mut process = Command::new(program);
    process.args(args).stdin(Stdio::null()).stdout(stream()?).stderr(stream()?).kill_on_drop(true);
    let mut process = process.spawn().map_err(cannot)?;
    let status = timeout_at(by, process.wait()).await;
    output.copy();
    let status = status.map_err(|_| format!("{line} did not end in time"))?.map_err(cannot)?;
    match status.success() {
        true => Ok(format!("{line}: {status}")),
        false => Err(format!("{line}: {status}: {}", output.of_last_command())),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    async fn run(script: &str) -> Result<String, String> {
        let folder = tempfile::tempdir().unwrap();
        let command = ["sh", "-c", script].map(str::to_owned).to_vec();
        let by = Instant::now() + Duration::from_secs(20);
        let output = CommandOutput::create(folder.path(), LogCapture::without_file()).unwrap();
        perform(&command, &output, by).await
    }

    #[tokio::test]
    async fn a_failed_command_is_quoted() {
        let error = run("echo no such host >&2; exit 3").await.unwrap_err();
        assert!(error.contains("exit status: 3") && error.ends_with("no such host"), "{error}");
    }

    #[tokio::test]
    async fn a_server_that_a_command_leaves_running_does_not_delay_it() {
        let ended = run("sleep 3 & exit 0").await;
        assert!(ended.is_ok(), "{ended:?}");
    }
}
