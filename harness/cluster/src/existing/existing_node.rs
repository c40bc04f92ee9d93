//! Node of a cluster that Tribunal did not start.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use super::commands::{CommandOutput, NodeCommands, perform};
use crate::commands::{CommandHost, LocalCommands};
use crate::ledger::file_error;
use crate::live::{End, Launcher, Logs, NodeProcess};
use crate::{BoxFuture, ClusterError, Ledger, NodeContext, NodeSpec};

/// Time limit for the commands `start` and `kill`.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);

/// Interval between connection attempts to a node that is not ready.
const PROBE_INTERVAL: Duration = Duration::from_millis(50);

/// Starts a node again after a kill. At the first start the node already runs, so no command is
/// needed.
pub(super) struct ExistingLauncher {
    pub(super) address: SocketAddr,
    pub(super) commands: NodeCommands,
    /// Folder of the node's logs.
    pub(super) folder: PathBuf,
    pub(super) logs: Logs,
    pub(super) ledger: Arc<Ledger>,
    /// `None` before the first start, which names the secrets.
    pub(super) output: Option<Arc<CommandOutput>>,
}

impl ExistingLauncher {
    fn output(&mut self, spec: &NodeSpec) -> io::Result<Arc<CommandOutput>> {
        if let Some(output) = &self.output {
            return Ok(Arc::clone(output));
        }
        let log = self.logs.stderr().without_secrets(&spec.secrets);
        let output = Arc::new(CommandOutput::create(&self.folder, log)?);
        Ok(Arc::clone(self.output.insert(output)))
    }
}

impl Launcher for ExistingLauncher {
    fn launch<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>> {
        Box::pin(async move {
            let output = self.output(spec).map_err(file_error("write to", &self.folder))?;
            if context.incarnation > 0
                && let Some(start) = &self.commands.start
            {
                let by = Instant::now() + COMMAND_TIMEOUT;
                let failed = |reason| ClusterError::Start { node: context.node, reason };
                perform(start, &output, by).await.map_err(failed)?;
            }
            Ok(Box::new(ExistingNode {
                address: self.address,
                commands: self.commands.clone(),
                output,
                is_killed: false,
            }) as Box<dyn NodeProcess>)
        })
    }

    fn commands(&self) -> Option<Arc<dyn CommandHost>> {
        let ledger = Arc::clone(&self.ledger);
        Some(Arc::new(LocalCommands { ledger, spawner: None, endpoint: None }))
    }

    fn logs(&self) -> Option<&Logs> {
        Some(&self.logs)
    }

    fn node_stays(&self) -> bool {
        true
    }
}

struct ExistingNode {
    address: SocketAddr,
    commands: NodeCommands,
    output: Arc<CommandOutput>,
    is_killed: bool,
}

fn killed() -> End {
    End { code: None, is_killed: true, words: "the command `kill`".into() }
}

impl NodeProcess for ExistingNode {
    fn name(&self) -> String {
        format!("the node at {}", self.address)
    }

    fn ready(&self) -> BoxFuture<'static, ()> {
        let address = self.address;
        Box::pin(async move {
            while TcpStream::connect(address).await.is_err() {
                sleep(PROBE_INTERVAL).await;
            }
        })
    }

    fn ended(&mut self) -> BoxFuture<'_, io::Result<End>> {
        let is_killed = self.is_killed;
        Box::pin(async move {
            if !is_killed {
                // Tribunal cannot notice the end of a node that it did not start, so wait forever.
                std::future::pending::<()>().await;
            }
            Ok(killed())
        })
    }

    fn try_ended(&mut self) -> BoxFuture<'_, io::Result<Option<End>>> {
        Box::pin(std::future::ready(Ok(self.is_killed.then(killed))))
    }

    fn kill(&mut self) -> BoxFuture<'_, io::Result<String>> {
        Box::pin(async {
            let Some(kill) = &self.commands.kill else {
                return Err(io::Error::other("there is no command `kill`"));
            };
            let by = Instant::now() + COMMAND_TIMEOUT;
            let evidence = perform(kill, &self.output, by).await.map_err(io::Error::other)?;
            self.is_killed = true;
            Ok(evidence)
        })
    }

    fn set_stopped(
        &mut self,
        stopped: bool,
        by: Instant,
    ) -> BoxFuture<'_, io::Result<Option<String>>> {
        Box::pin(async move {
            let command =
                if stopped { &self.commands.pause } else { &self.commands.resume }.as_ref();
            let command = command.ok_or_else(|| io::Error::other("there is no command for it"))?;
            perform(command, &self.output, by).await.map(Some).map_err(io::Error::other)
        })
    }

    fn lines_so_far(&self) -> String {
        String::new()
    }

    fn last_lines(&mut self) -> BoxFuture<'_, String> {
        Box::pin(std::future::ready(String::new()))
    }
}
