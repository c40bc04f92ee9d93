//! Reader of the syncs, renames and sends that the supervisor sees.

use std::io;
use std::os::fd::AsRawFd;
use std::sync::OnceLock;

use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::unix::pipe::pipe;
use tribunal_cluster::observations::Observations;
use tribunal_history::Action;

use crate::protocol::Request;

/// One reader for the host and all its machines.
#[derive(Default)]
pub(super) struct Observer(OnceLock<()>);

impl Observer {
    /// Passes observations on until the world ends. Only the first call counts.
    pub(super) fn report(&self, to: &Observations) {
        // Faults that wait for an observation then never begin, which a gate reports.
        let warn = |error| tracing::warn!("the nodes cannot be observed: {error}");
        self.0.get_or_init(|| start(to.clone()).unwrap_or_else(warn));
    }
}

fn start(to: Observations) -> io::Result<()> {
    let (writer, reader) = pipe()?;
    let mut actions = vec![Action::Sends, Action::BeforeSync, Action::Syncs, Action::Renames];
    actions.retain(|action| to.wants(*action));
    Request::Observe { pipe: writer.as_raw_fd(), actions }.ask::<()>()?;
    tokio::spawn(async move {
        let mut lines = BufReader::new(reader).lines();
        while let Ok(Some(line)) = lines.next_line().await {
            serde_json::from_str(&line).iter().for_each(|seen| to.pass_on(seen));
        }
    });
    Ok(())
}
