//! Things that a run has on one site, from their creation to their removal.

use std::path::PathBuf;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::time::timeout;
use tribunal_cluster::launching::Machine;
use tribunal_cluster::{ClusterError, MachineOptions};
use tribunal_history::NodeId;

use super::clock::offset_of;
use super::machine::RemoteMachine;
use super::{Presence, Upload, outcome};
use crate::channel::Stream;
use crate::protocol::{Outcome, Service, receive};
use crate::{Session, Site};

/// Time limit for preparing a site, with the upload.
const PREPARE_TIMEOUT: Duration = Duration::from_secs(600);
/// Time limit for the removal of the run's folder.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(30);

/// A run's stay on one site.
pub(crate) struct Visit {
    pub(crate) node: NodeId,
    name: String,
    session: Session,
    /// Place for the run's folder; `None` if the node ran before the test.
    parent: Option<PathBuf>,
    /// Path of that folder, and the stream that keeps it.
    folder: Option<(String, Stream)>,
    pub(crate) presence: Option<Presence>,
    pub(crate) machine: Option<Machine>,
    /// Fact with the offset of its clock.
    pub(crate) clock: Option<(String, String)>,
}

impl Visit {
    pub(crate) fn new((node, site): (NodeId, &Site)) -> Visit {
        let (name, session) = (site.name.clone(), site.session.clone());
        let parent = site.existing.is_none().then(|| site.folder.clone());
        let (folder, presence, machine, clock) = Default::default();
        Visit { node, name, session, parent, folder, presence, machine, clock }
    }

    /// Makes all that the node needs. Returns the run's folder there, if it has one.
    pub(crate) async fn prepare(
        &mut self,
        upload: &Upload,
        machines: Option<&MachineOptions>,
    ) -> Result<Option<PathBuf>, ClusterError> {
        let (what, remedy) = match timeout(PREPARE_TIMEOUT, self.create(upload, machines)).await {
            Ok(Ok(folder)) => return Ok(folder),
            Ok(Err(failure)) => failure,
            Err(_) => ("it was not prepared in 10 minutes".into(), "check its disk and its link"),
        };
        let (mut what, mut remedy) = (format!("{}: {what}", self.name), remedy);
        if let Some(presence) = &self.presence
            && let Some(loss) = presence.check().await
        {
            (what, remedy) = (loss.text, "check it, and start the run again");
        }
        Err(ClusterError::Environment { what, remedy: remedy.into() })
    }

    async fn create(
        &mut self,
        upload: &Upload,
        machines: Option<&MachineOptions>,
    ) -> Result<Option<PathBuf>, (String, &'static str)> {
        const ROOM: &str = "check the free space and the rights there";
        let name = format!("clock of {} ({})", self.node, self.name);
        self.clock = offset_of(&self.session).await.map(|offset| (name, offset));
        let Some(parent) = self.parent.clone() else {
            let what = "Tribunal does not start its node".into();
            return machines
                .map_or(Ok(None), |_| Err((what, "leave out clock, power and disk faults")));
        };
        let mut stream = self.session.open(&Service::Folder(parent, self.node));
        let path = outcome(&mut stream).await.map_err(|reason| (reason, ROOM))?;
        self.folder = Some((path.clone(), stream));
        let uploaded = upload.send(&self.session).await;
        uploaded.map_err(|reason| (format!("cannot copy the system's folder: {reason}"), ROOM))?;
        if let Some(mut options) = machines.cloned() {
            let mut place = RemoteMachine::open(&self.session, &options).await;
            if place.is_err() && options.has_optional_disk() {
                options = options.with_optional_disk(None);
                place = RemoteMachine::open(&self.session, &options).await;
            }
            let place = place.map_err(|reason| (reason, "or choose other faults"))?;
            self.machine = Some(Machine::at(Box::new(place), &options, path.as_ref(), self.node));
        }
        Ok(Some(path.into()))
    }

    /// Removes the folder and ends the agent. Returns a description of what is left. An agent that
    /// is lost cleans up by itself.
    pub(crate) async fn end(mut self) -> Option<String> {
        (self.presence, self.machine) = (None, None);
        let mut left = None;
        if let Some((path, mut stream)) = self.folder {
            let _ = stream.shutdown().await;
            let reason = match timeout(REMOVAL_TIMEOUT, receive::<Outcome>(&mut stream)).await {
                Ok(removed) => removed.ok().and_then(Result::err),
                Err(_) => Some("it is still in use".into()),
            };
            left = reason.map(|reason| format!("{path} on {} ({reason})", self.name));
        }
        if let Err(reason) = self.session.close().await {
            tracing::debug!("{}: {reason}", self.name);
        }
        left
    }
}
