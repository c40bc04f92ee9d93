//! Time limit, log and messages of the commands of a node.

use std::net::SocketAddr;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::time::{sleep, timeout};
use tribunal_history::Nanos;

use super::{CommandEnd, CommandFn, CommandHost, LocalCommands, NodeCommand, shared_here};
use crate::assertions::{AssertionFile, NodeAssertions};
use crate::launching::write_named;
use crate::live::{LogFile, NodePlacement};
use crate::{BoxFuture, End, LogCapture, NodeContext, Secrets};

/// Time between two looks at the size of a limited output.
const FLOOD_INTERVAL: Duration = Duration::from_millis(100);

/// Runs commands for one node. It needs no supervisor, so a long command delays no fault.
pub struct CommandRunner {
    host: Option<Arc<dyn CommandHost>>,
    context: NodeContext,
    endpoint: SocketAddr,
    /// Folder of the node's logs.
    folder: PathBuf,
    /// `commands.log`, which the first command creates.
    log: OnceLock<Result<LogFile, String>>,
    assertions: Option<NodeAssertions>,
}

// Users may rely on this trait of `LiveCluster`. All shared state is behind locks.
impl std::panic::RefUnwindSafe for CommandRunner {}

impl CommandRunner {
    pub(crate) fn new(place: &NodePlacement, context: NodeContext, run: &Path) -> CommandRunner {
        let folder = run.join("nodes").join(context.node.to_string());
        let (host, endpoint) = (place.launcher.commands(), place.endpoint);
        CommandRunner { host, context, endpoint, folder, log: OnceLock::new(), assertions: None }
    }

    /// A runner for a test in which no command runs.
    #[cfg(test)]
    pub(crate) fn without_host(node: tribunal_history::NodeId) -> CommandRunner {
        let endpoint = SocketAddr::from(([127, 0, 0, 1], 0));
        let (peer, client, admin) = (endpoint, endpoint, endpoint);
        let context = NodeContext {
            node,
            nodes: 1,
            incarnation: 0,
            data: PathBuf::new(),
            addresses: crate::Addresses { peer, client, admin, peers: vec![], ports: vec![] },
            run_id: String::new(),
            token: String::new(),
            lossy: false,
            clock: Vec::new(),
            leaves: false,
            parent: None,
        };
        let (folder, log) = (PathBuf::new(), OnceLock::new());
        CommandRunner { host: None, context, endpoint, folder, log, assertions: None }
    }

    /// Address of the node for clients.
    pub(crate) const fn endpoint(&self) -> SocketAddr {
        self.endpoint
    }

    /// Creates the shared folder with these files, if the cluster runs commands.
    pub(crate) fn share(&self, files: &[(String, Vec<u8>)]) -> Result<(), String> {
        let Some(host) = &self.host else { return Ok(()) };
        write_named(files, &shared_here(host.ledger()), self.context.node)
            .map_err(|error| error.to_string())
    }

    /// Gives each command a file for its assertions.
    pub(crate) fn with_assertions(self, assertions: Option<NodeAssertions>) -> CommandRunner {
        CommandRunner { assertions, ..self }
    }

    /// The command for this node.
    pub fn fill(&self, command: &CommandFn) -> NodeCommand {
        command(&self.context)
    }

    /// Whether the command runs outside and gets the data directory, which has a Unix socket at
    /// its top or one level below.
    pub(crate) fn may_use_socket_from_outside(&self, command: &NodeCommand) -> bool {
        let data = &self.context.data;
        let mut texts = command.args.iter().chain(command.env.iter().map(|(_, value)| value));
        let list = |folder: PathBuf| std::fs::read_dir(folder).into_iter().flatten().flatten();
        let mut entries = list(data.clone()).flat_map(|entry| list(entry.path()).chain([entry]));
        command.outside.is_some()
            && texts.any(|text| text.contains(&*data.to_string_lossy()))
            && entries.any(|entry| entry.file_type().is_ok_and(|it| it.is_socket()))
    }

    /// Runs a command until it ends or its time is over. Dropping the future kills it.
    pub fn run(&self, mut command: NodeCommand) -> BoxFuture<'_, CommandEnd> {
        if let Some(host) = self.host.as_ref().filter(|_| command.outside.is_some()) {
            command.reach_shared_from_outside(&self.context, host.ledger());
        }
        Box::pin(async move {
            let NodeCommand { name, program, secrets, within, .. } = &command;
            let program = program.file_name().unwrap_or("ENTRYPOINT".as_ref()).display();
            let words =
                |how: &str| Secrets::new(secrets).mask(&format!("{name} ({program}) {how}"));
            let [notes, output @ ..] = match self.captures(&command) {
                Ok(captures) => captures,
                Err(reason) => {
                    let words = words(&format!("cannot run: {reason}"));
                    let last_lines = String::new();
                    return CommandEnd { code: None, has_timed_out: false, words, last_lines };
                }
            };
            notes.take_in(format!("$ {program} {}\n", command.args.join(" ")).as_bytes());
            let (code, has_timed_out, how) = tokio::select! {
                biased;
                bytes = flood(&output, command.output_bytes_max) => {
                    (None, false, format!("printed more than {} MiB, and was killed", bytes >> 20))
                }
                end = timeout(*within, self.start(&command, output.clone())) => match end {
                    Ok(Ok(end)) => (end.code, false, format!("ended with {}", end.words)),
                    Ok(Err(reason)) => (None, false, format!("cannot run: {reason}")),
                    Err(_) => (None, true, format!("did not end within {}", Nanos::from(*within))),
                },
            };
            // A saved output may be binary.
            let tails = &output.map(|it| it.tail())[usize::from(command.save.is_some())..];
            let is_shown = |c: &char| !c.is_control() || "\n\t".contains(*c);
            let last_lines = tails.join("\n").trim().chars().filter(is_shown).collect();
            let words = words(&how);
            notes.take_in(format!("[{words}]\n").as_bytes());
            notes.finish();
            CommandEnd { code, has_timed_out, words, last_lines }
        })
    }

    /// Reads and removes the saved output of a command.
    pub(crate) fn take_saved(&self, name: &str) -> std::io::Result<Vec<u8>> {
        let path = self.folder.join("saved").join(name);
        let bytes = std::fs::read(&path)?;
        std::fs::remove_file(path).map(|()| bytes)
    }

    /// Captures for Tribunal's own lines, for standard output and for standard error.
    fn captures(&self, command: &NodeCommand) -> Result<[LogCapture; 3], String> {
        let create = |path: PathBuf| LogFile::create(&path).map_err(|it| it.to_string());
        let log = self.log.get_or_init(|| create(self.folder.join("commands.log"))).as_ref()?;
        let saved = command.save.as_ref().map(|it| create(self.folder.join("saved").join(it)));
        let saved = saved.transpose()?;
        let files = [log, saved.as_ref().unwrap_or(log), log];
        Ok(files.map(|file| file.capture().without_secrets(&command.secrets)))
    }

    async fn start(&self, command: &NodeCommand, output: [LogCapture; 2]) -> Result<End, String> {
        let command = &mut command.clone();
        let mut file = self.assertions.as_ref().map(|it| it.give_to_command(command));
        let host = self.host.as_ref().ok_or("this cluster runs no commands")?;
        let (ledger, endpoint) = (Arc::clone(host.ledger()), Some(self.endpoint));
        let local = LocalCommands { ledger, spawner: None, endpoint };
        let host: &dyn CommandHost = if command.outside.is_some() { &local } else { &**host };
        let end = host.run(command, &self.context, output).await?;
        file.iter_mut().filter(|_| !end.is_killed).for_each(AssertionFile::note_own_end);
        Ok(end)
    }
}

/// Returns the limit when the output has exceeded it, and never without one.
async fn flood(output: &[LogCapture; 2], limit: Option<u64>) -> u64 {
    let Some(limit) = limit else { return std::future::pending().await };
    while output.iter().map(LogCapture::received).sum::<u64>() <= limit {
        sleep(FLOOD_INTERVAL).await;
    }
    limit
}
