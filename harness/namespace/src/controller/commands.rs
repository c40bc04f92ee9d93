//! Commands at a node: under its init or, while it is down, under an init of their own.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use tokio::io::Interest;
use tokio::net::UnixStream;
use tribunal_cluster::commands::{CommandHost, NodeCommand, read_output};
use tribunal_cluster::launching::{ProcessSpec, end_of};
use tribunal_cluster::{BoxFuture, End, Ledger, LogCapture, NodeContext, NodeProcess};

use super::launcher::InitLauncher;
use crate::channel;
use crate::protocol::{Report, Request};

/// State that the starts of a node share with its commands.
#[derive(Default)]
pub(super) struct CommandState {
    /// Channel to the init of the node while it runs.
    pub(super) init: Mutex<Weak<UnixStream>>,
    last_id: AtomicU32,
}

/// Kills a command when it is dropped.
struct Started {
    id: u32,
    init: Weak<UnixStream>,
}

impl Drop for Started {
    fn drop(&mut self) {
        if let Some(init) = self.init.upgrade() {
            // An init that has ended has no commands.
            let _ = channel::send(&init, &Request::Cancel(self.id), &[]);
        }
    }
}

impl Started {
    /// Asks the init to run the command. Returns the channel for its reports.
    fn request(&self, spec: ProcessSpec) -> io::Result<UnixStream> {
        let (reports, theirs) = channel::pair()?;
        let init = self.init.upgrade().ok_or(io::ErrorKind::BrokenPipe)?;
        channel::send(&init, &Request::Run(self.id, spec), &[theirs.as_fd()])?;
        reports.set_nonblocking(true)?;
        UnixStream::from_std(reports)
    }
}

/// Waits for the next report: the pipes of a command that has started, or its end.
async fn next_report(reports: &UnixStream) -> Result<(Vec<OwnedFd>, End), String> {
    let (status, pipes) =
        match reports.async_io(Interest::READABLE, || channel::receive(reports)).await {
            Ok((Report::Ended(end), pipes)) => (end?.1, pipes),
            Ok((_, pipes)) => (libc::SIGKILL, pipes),
            // The init has ended, and the command with it.
            Err(_) => (libc::SIGKILL, Vec::new()),
        };
    Ok((pipes, end_of(ExitStatus::from_raw(status))))
}

impl CommandHost for InitLauncher {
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
            let mut init =
                self.commands.init.lock().unwrap_or_else(PoisonError::into_inner).clone();
            let mut own = None;
            if init.strong_count() == 0 {
                let boot = self.boot_plan(context).await.map_err(|it| it.to_string())?;
                // The files of a disk that is not mounted may be changed directly.
                let started = self.start_init(context, boot, None, Vec::new()).await;
                init = own.insert(started.map_err(|it| it.to_string())?).channel();
            }
            let started =
                Started { id: self.commands.last_id.fetch_add(1, Ordering::Relaxed), init };
            let reports = started.request(ProcessSpec::of_command(command, context, self.ledger()));
            let reports = reports.map_err(|it| format!("the init of its node: {it}"))?;
            let (pipes, _) = next_report(&reports).await?;
            let end = async {
                let (_, end) = next_report(&reports).await?;
                if let Some(own) = &mut own
                    && own.kill().await.is_ok()
                {
                    // Nothing of the command may be left when the node starts.
                    let _ = own.ended().await;
                }
                Ok(end)
            };
            read_output(pipes, output, Box::pin(end)).await
        })
    }
}
