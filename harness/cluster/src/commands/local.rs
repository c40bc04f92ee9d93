//! Commands as children of the controller.

use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::unix::pipe::Receiver;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{CommandHost, NodeCommand};
use crate::launching::{ProcessSpec, RecordedProcess, Spawner};
use crate::process::output::capture;
use crate::run_tag::RunTag;
use crate::{BoxFuture, ClusterError, End, Ledger, LogCapture, NodeContext, private_network};

/// Time limit for the rest of the output of a command that has ended. A daemon may keep it open.
const REST_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs commands on this machine.
pub(crate) struct LocalCommands {
    pub(crate) ledger: Arc<Ledger>,
    /// Spawner of the node's processes; `None` if commands do not count among them.
    pub(crate) spawner: Option<Spawner>,
    /// Address in whose network the commands run.
    pub(crate) endpoint: Option<SocketAddr>,
}

impl CommandHost for LocalCommands {
    fn ledger(&self) -> &Arc<Ledger> {
        &self.ledger
    }

    fn run<'a>(
        &'a self,
        command: &'a NodeCommand,
        context: &'a NodeContext,
        output: [LogCapture; 2],
    ) -> BoxFuture<'a, Result<End, String>> {
        Box::pin(async move {
            let spawner = match &self.spawner {
                Some(spawner) => spawner.clone(),
                None => Spawner::with_ledger(Arc::clone(&self.ledger)).map_err(reason)?,
            };
            let mut process = ProcessSpec::of_command(command, context, &self.ledger).command();
            if command.is_tagged {
                RunTag::of(self.ledger.mark()).attach(&mut process);
            }
            if let Some(endpoint) = self.endpoint {
                private_network::admit(&mut process, endpoint).map_err(|it| it.to_string())?;
            }
            let started = RecordedProcess::start(&spawner, process, context).await;
            let (process, pipes) = started.map_err(reason)?;
            let mut reaper = Reaper(None);
            let process = reaper.0.insert(process);
            let end = Box::pin(async { process.ended().await.map_err(|it| it.to_string()) });
            read_output(pipes.into_iter().flatten().collect::<Vec<_>>(), output, end).await
        })
    }
}

/// Owner of a command's process. Without it, each command that hangs would leave a zombie.
struct Reaper(Option<RecordedProcess>);

impl Drop for Reaper {
    fn drop(&mut self) {
        self.0.take().into_iter().for_each(RecordedProcess::abandon);
    }
}

fn reason(error: ClusterError) -> String {
    match error {
        ClusterError::Start { reason, .. } => reason,
        other => other.to_string(),
    }
}

/// Copies the pipes of standard output and error to `output` until the command has ended.
///
/// # Errors
/// That of `end`, or if a pipe cannot be watched.
pub async fn read_output(
    pipes: Vec<OwnedFd>,
    output: [LogCapture; 2],
    end: BoxFuture<'_, Result<End, String>>,
) -> Result<End, String> {
    let mut readers = JoinSet::new();
    for (pipe, log) in pipes.into_iter().zip(output) {
        let pipe = Receiver::from_owned_fd(pipe).map_err(|it| it.to_string())?;
        readers.spawn(capture(pipe, log));
    }
    let end = end.await;
    let _ = timeout(REST_TIMEOUT, async { while readers.join_next().await.is_some() {} }).await;
    end
}
