//! A command, its end, and the place where it runs.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::container::ContainerTask;
use crate::{BoxFuture, End, Ledger, LogCapture, NodeContext};

/// Command for one node, with its placeholders replaced.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NodeCommand {
    /// Name in messages, such as `step 'initiate'`.
    pub name: String,
    /// Program to run.
    pub program: PathBuf,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// Additional environment variables.
    pub env: Vec<(String, String)>,
    /// Texts that must not be stored.
    pub secrets: Vec<String>,
    /// Time after which the command is killed.
    pub within: Duration,
    /// Working directory of a command that runs outside; `None` if it runs at the node.
    pub outside: Option<PathBuf>,
    /// File in the node's folder `saved` that gets the standard output, instead of the log.
    pub save: Option<String>,
    /// Special meaning of the command in containers.
    pub task: Option<ContainerTask>,
    /// Number of bytes of output after which the command is killed.
    pub output_bytes_max: Option<u64>,
    /// Whether even those of its descendants end with the run that have cleared their environment.
    pub(crate) is_tagged: bool,
}

/// Makes the command for a node.
pub type CommandFn = Arc<dyn Fn(&NodeContext) -> NodeCommand + Send + Sync>;

/// End of a command. Its texts contain no secrets.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CommandEnd {
    /// Exit status; `None` if the command did not start, got a signal or did not end in time.
    pub code: Option<i32>,
    /// Whether it was killed at its time limit.
    pub has_timed_out: bool,
    /// Name and end, such as `step 'a' (psql) ended with exit status 2`.
    pub words: String,
    /// Last lines of standard output, then of standard error.
    pub last_lines: String,
}

impl CommandEnd {
    /// Name, end and last lines.
    pub fn text(&self) -> String {
        format!("{}{}", self.words, crate::live::quoted(&self.last_lines))
    }

    /// Requires the exit status 0.
    ///
    /// # Errors
    /// Returns [`CommandEnd::text`] after any other end.
    pub fn success(self) -> Result<CommandEnd, String> {
        if self.code == Some(0) { Ok(self) } else { Err(self.text()) }
    }
}

/// Runs commands at one node, whether it is up or down.
pub trait CommandHost: Send + Sync {
    /// Ledger of the run.
    fn ledger(&self) -> &Arc<Ledger>;

    /// Runs a command to its end. `output` gets its standard output and error. Dropping the future
    /// kills the command.
    ///
    /// # Errors
    /// Returns the reason if the command does not start, or its end is unknown.
    fn run<'a>(
        &'a self,
        command: &'a NodeCommand,
        context: &'a NodeContext,
        output: [LogCapture; 2],
    ) -> BoxFuture<'a, Result<End, String>>;
}
