//! Process of the hub, as the controller sees it. All calls block.

use std::io::{self, ErrorKind};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Child;
use std::sync::Arc;
use std::time::Duration;

use tribunal_cluster::ClusterError;

use super::{broken, environment, id_maps, own_command};
use crate::channel;
use crate::protocol::{HUB_COMMAND, HUB_ENDED, HubAnswer, HubPlan, Side};
use crate::refusal::Step;

/// Time limit for each answer of the hub, and for its end.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// Namespaces of a run.
pub(super) struct Namespaces {
    pub(super) user: Arc<OwnedFd>,
    pub(super) mounts: Arc<OwnedFd>,
    /// Network of the clients.
    pub(super) clients: Arc<OwnedFd>,
    /// Network of each node.
    pub(super) nodes: Vec<OwnedFd>,
    /// Pipe that closes when the hub ends.
    pub(super) hub_ended: OwnedFd,
}

/// Running hub. Dropping the value ends it and its agents.
pub(super) struct HubProcess {
    child: Child,
    channel: UnixStream,
    /// Unused sockets of each [`Side`]. They come in batches, so few connections wait for the hub.
    sockets: [Vec<OwnedFd>; 2],
}

impl HubProcess {
    pub(super) fn start(
        program: &Path,
        mark: Option<&str>,
        plan: &HubPlan,
    ) -> Result<(HubProcess, Namespaces), ClusterError> {
        let refused = |action, error| environment(Step::Other(action).failed()(error).explain());
        let spawn = || -> io::Result<HubProcess> {
            let (channel, theirs) = channel::pair()?;
            channel.set_read_timeout(Some(ANSWER_TIMEOUT))?;
            let child = own_command(program, HUB_COMMAND, theirs, mark).spawn()?;
            Ok(HubProcess { child, channel, sockets: Default::default() })
        };
        let mut hub = spawn().map_err(|error| refused("start the hub of the namespaces", error))?;
        hub.answer()?;
        id_maps::write(hub.child.id()).map_err(|it| refused("map ids in a user namespace", it))?;
        channel::send(&hub.channel, plan, &[]).map_err(|_| broken(&HUB_ENDED))?;
        let [shared @ .., hub_ended] =
            channel::exactly::<4>(hub.answer()?).map_err(|error| broken(&error))?;
        let ([user, mounts, clients], mut nodes) = (shared.map(Arc::new), Vec::new());
        for _ in 0..plan.nodes {
            nodes.extend(hub.answer()?);
        }
        Ok((hub, Namespaces { user, mounts, clients, nodes, hub_ended }))
    }

    fn answer(&mut self) -> Result<Vec<OwnedFd>, ClusterError> {
        let error = match channel::receive::<HubAnswer>(&self.channel) {
            Ok((answer, files)) => return answer.map(|()| files).map_err(environment),
            Err(error) => error,
        };
        // The nodes end with the hub, so clients without sockets never count against the system.
        let _ = self.child.kill();
        Err(match error.kind() {
            ErrorKind::UnexpectedEof => broken(&HUB_ENDED),
            ErrorKind::WouldBlock => broken(&"the hub does not answer"),
            _ => broken(&error),
        })
    }

    /// New TCP socket that does not block; `None` if the hub has ended.
    pub(super) fn socket(&mut self, side: Side) -> Option<OwnedFd> {
        if self.sockets[side as usize].is_empty() {
            channel::send(&self.channel, &side, &[]).ok()?;
            self.sockets[side as usize] = self.answer().ok()?;
        }
        self.sockets[side as usize].pop()
    }
}

impl Drop for HubProcess {
    fn drop(&mut self) {
        // Let the hub reap its agents. The channel ends when all of them have ended.
        let _ = self.channel.shutdown(Shutdown::Write);
        while channel::receive::<HubAnswer>(&self.channel).is_ok() {}
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
