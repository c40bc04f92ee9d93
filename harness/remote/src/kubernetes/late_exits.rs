//! Exits of the system's container that the reader of its log would see too late: those just
//! before a deletion or the end of the run, and the one in a deletion.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Deserializer, Value};
use tokio::time::{Instant, sleep, timeout};

use super::followed_pod::FollowedPod;
use super::pod::{POLL_INTERVAL, Pod, list, text};
use super::probes::unexplained_status;
use super::restarts::Doubt;
use crate::network::relay::dial;

/// Time limit for the cluster to show a pod before its deletion, and at the end of a run.
const LOOK_TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit for the kubelet to report the exit of a node whose port is closed. It looks for
/// exits once a second.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for the agent to connect to its own pod.
const DIAL_TIMEOUT: Duration = Duration::from_secs(1);

impl FollowedPod {
    /// Looks at the pod a last time, and describes a restart that the run could not handle.
    pub(super) async fn unexplained_restart(&self) -> Option<String> {
        self.look().await;
        let what = match self.state.borrow().restarts.doubt()? {
            Doubt::Crash(code) => format!("ended with exit status {code}"),
            Doubt::Signal(code) => format!("was ended from outside, with exit status {code}"),
            Doubt::NoFailedProbe(code) => {
                format!("ended with exit status {code}, and no event shows that a probe had failed")
            }
            Doubt::NoStatus => "restarted after an exit that Kubernetes no longer shows".into(),
            Doubt::NotShown => "may have restarted: the cluster does not show it".into(),
        };
        Some(format!("pod {} {what}", self.name))
    }

    /// Notes the exits until now. Asks again after an error, and while the cluster shows a running
    /// container whose port is closed. Does not wait for a lost pod.
    pub(super) async fn look(&self) {
        let began = Instant::now();
        let ask = async {
            loop {
                // A restarted process opens the port too, so ask for the pod afterwards. Then try
                // the port again, because the process may have crashed during that request.
                let listened = self.listens().await;
                if let Ok(now) = self.access.kubectl.pod(&self.name).await {
                    self.note_restarts(&now);
                    let is_down =
                        !now.runs(&self.access.container) || self.state.borrow().restarts.is_down();
                    let is_late = began.elapsed() > REPORT_TIMEOUT;
                    if is_down || is_late || listened && self.listens().await {
                        return;
                    }
                }
                sleep(POLL_INTERVAL).await;
            }
        };
        let is_shown = tokio::select! {
            answer = timeout(LOOK_TIMEOUT, ask) => answer.is_ok(),
            _ = self.until(&|_| false) => false,
        };
        if !is_shown {
            self.state.send_modify(|it| it.restarts.note_doubt(Doubt::NotShown));
        }
        self.ask_for_failed_probe().await;
    }

    /// Doubts an exit in a container with a probe, unless the kubelet has stopped that process.
    /// Events can get lost, so a missing one proves no crash.
    async fn ask_for_failed_probe(&self) {
        let mut exits = Vec::new();
        self.state.send_modify(|it| exits = std::mem::take(&mut it.restarts.maybe_probed));
        if exits.is_empty() {
            return;
        }
        let selector = format!(
            "--field-selector=reason=Killing,involvedObject.uid={},\
             involvedObject.fieldPath=spec.containers{{{}}}",
            self.state.borrow().pod.uid(),
            self.access.container
        );
        let args = ["get", "events", &selector];
        let events = timeout(LOOK_TIMEOUT, self.access.kubectl.json(&args, &[])).await;
        let events = events.ok().and_then(Result::ok).unwrap_or_default();
        if let Some(status) = unexplained_status(&exits, list(&events, "/items")) {
            self.state.send_modify(|it| it.restarts.note_doubt(Doubt::NoFailedProbe(status)));
        }
    }

    /// Whether the port for clients accepts a connection.
    async fn listens(&self) -> bool {
        let session = self.state.borrow().session.clone();
        let host = self.state.borrow().pod.address();
        let (Ok(host), Some(port)) = (host, self.port.get()) else { return false };
        let dialled = timeout(DIAL_TIMEOUT, dial(&session, SocketAddr::from((host, *port)))).await;
        matches!(dialled, Ok(Ok(_)))
    }

    /// Notes how the container of a deleted pod has ended, given the last state that the run saw.
    ///
    /// The cluster shows that only for an instant, but a watch gets past changes too.
    pub(super) async fn note_end(&self, last: &Pod) {
        let path = format!(
            "/api/v1/namespaces/{}/pods?watch=true&timeoutSeconds=1\
             &fieldSelector=metadata.name%3D{}&resourceVersion={}",
            self.access.kubectl.namespace(),
            self.name,
            text(&last.0, "/metadata/resourceVersion"),
        );
        let output = self.access.kubectl.call(&["get", "--raw", &path], &[]).await;
        let output = output.unwrap_or_default();
        let events = Deserializer::from_slice(&output).into_iter::<Value>().map_while(Result::ok);
        let mut is_gone = false;
        for event in events {
            let pod = Pod(event["object"].clone());
            if pod.uid() == last.uid() {
                self.note_restarts(&pod);
                is_gone |= event["type"] == "DELETED";
            }
        }
        self.state.send_modify(|it| it.unseen_ends += u32::from(!is_gone));
    }
}
