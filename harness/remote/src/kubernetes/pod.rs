//! A pod as the cluster describes it, and the start of an agent in it.

use std::net::Ipv4Addr;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;
use tribunal_cluster::{BoxFuture, ClusterError};

use super::kubectl::{Kubectl, plain, refusal};
use crate::Session;

/// Interval between two requests for pods that are starting.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(400);
/// Time limit for the start of a container, with the download of its image.
pub(super) const START_TIMEOUT: Duration = Duration::from_secs(300);
/// Time for which a pod may find no machine.
const SCHEDULING_TIMEOUT: Duration = Duration::from_secs(20);
/// Time that is added to both limits if the cluster adds a machine.
const GROWTH_TIME: Duration = Duration::from_secs(600);
/// Reasons of the events with which Cluster Autoscaler and Karpenter promise a machine to a pod.
const GROWTH_EVENTS: [&str; 2] = ["TriggeredScaleUp", "Nominated"];

/// Description of a pod; null if there is none.
#[derive(Clone)]
pub(super) struct Pod(pub(super) Value);

/// End of a container's process.
#[derive(Clone, Copy, Default)]
pub(super) struct Exit<'a> {
    /// Number of the container's exits in its pod, up to this one.
    pub(super) number: u64,
    /// Exit status, if the cluster still knows it.
    pub(super) status: Option<i64>,
    /// Start and end of the process, in the kubelet's time.
    pub(super) lifetime: [&'a str; 2],
}

impl Exit<'_> {
    /// Whether a signal that the kubelet never sends, such as SIGSEGV, ended the process.
    fn is_by_defect(self) -> bool {
        use libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
        matches!(self.signal(), Some(SIGABRT | SIGBUS | SIGFPE | SIGILL | SIGSEGV))
    }

    /// Whether a signal ended the process that a person, the kubelet or a lack of memory may send.
    pub(super) fn is_from_outside(self) -> bool {
        matches!(self.signal(), Some(libc::SIGKILL | libc::SIGTERM))
    }

    fn signal(self) -> Option<i32> {
        self.status.map(|it| i32::from(it as u8) - 128)
    }
}

/// Text at a JSON pointer; empty if there is none.
pub(super) fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// List at a JSON pointer; empty if there is none.
pub(super) fn list<'a>(value: &'a Value, pointer: &str) -> &'a [Value] {
    value.pointer(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// Security context of an agent that makes network faults, and has `more` capabilities.
pub(super) fn agent_security(more: &[&str]) -> Value {
    let added = [&["NET_ADMIN", "NET_RAW", "MKNOD"], more].concat();
    json!({"runAsUser": 0, "runAsNonRoot": false, "capabilities": {"drop": ["ALL"], "add": added}})
}

impl Pod {
    pub(super) fn name(&self) -> &str {
        text(&self.0, "/metadata/name")
    }

    pub(super) fn uid(&self) -> &str {
        text(&self.0, "/metadata/uid")
    }

    pub(super) fn machine(&self) -> &str {
        text(&self.0, "/spec/nodeName")
    }

    pub(super) fn address(&self) -> Result<Ipv4Addr, ClusterError> {
        let mut all = list(&self.0, "/status/podIPs").iter();
        all.find_map(|it| text(it, "/ip").parse().ok())
            .ok_or_else(|| self.refusal("has no IPv4 address", "use a cluster whose pods have one"))
    }

    pub(super) fn refusal(&self, what: &str, remedy: &str) -> ClusterError {
        refusal(plain(&format!("pod {} {what}", self.name())), remedy)
    }

    /// Specification of a container; null if there is none.
    pub(super) fn container(&self, name: &str) -> &Value {
        let mut all = list(&self.0, "/spec/containers").iter();
        all.find(|it| it["name"] == name).unwrap_or(&Value::Null)
    }

    /// The latest exits of a container, the older first.
    ///
    /// The kubelet counts an exit only when it restarts the container, up to five minutes later.
    pub(super) fn exits(&self, name: &str) -> Vec<Exit<'_>> {
        let status = self.status(name);
        let restarts = status["restartCount"].as_u64().unwrap_or(0);
        let (now, last) = (&status["state"]["terminated"], &status["lastState"]["terminated"]);
        // If the kubelet cannot find a container, it invents a status and counts the exit at once.
        let is_invented = |end: &Value| end["reason"] == "ContainerStatusUnknown";
        if is_invented(now) {
            return vec![Exit { number: restarts, ..Exit::default() }];
        }
        // So does the runtime, for a process that it has lost or could not start.
        let is_of_runtime = |end: &Value| {
            matches!(text(end, "/reason"), "Unknown" | "StartError" | "ContainerCannotRun")
        };
        // While a restart is delayed, the last state is that of the current container.
        let is_delayed =
            last["containerID"].is_string() && last["containerID"] == status["containerID"];
        let (previous, current) = if is_delayed { (&Value::Null, last) } else { (last, now) };
        let exit = |number, end| Exit {
            lifetime: ["/startedAt", "/finishedAt"].map(|it| text(end, it)),
            number,
            status: end["exitCode"].as_i64().filter(|_| !is_invented(end) && !is_of_runtime(end)),
        };
        let current = current.is_object().then(|| exit(restarts + 1, current));
        // The kubelet itself ends the containers of a pod that it removes.
        let current = current.filter(|it| self.removal().is_none() || it.is_by_defect());
        [exit(restarts, previous)].into_iter().chain(current).collect()
    }

    /// The status of an exit, if it was certainly a crash. A cut or a pause can fail a probe, and
    /// the kubelet's SIGTERM may then cause any ordinary status.
    pub(super) fn crash(&self, name: &str, exit: Exit<'_>) -> Option<i32> {
        let code = exit.status? as u8;
        let is_own = !self.is_probed(name) && !exit.is_from_outside();
        (exit.is_by_defect() || is_own).then_some(code.into())
    }

    /// Whether the kubelet ends this container if it does not answer.
    pub(super) fn is_probed(&self, name: &str) -> bool {
        ["livenessProbe", "startupProbe"].iter().any(|it| self.container(name)[it].is_object())
    }

    fn statuses(&self) -> Vec<&Value> {
        let of = |kind| list(&self.0, &format!("/status/{kind}Statuses"));
        ["initContainer", "container", "ephemeralContainer"].into_iter().flat_map(of).collect()
    }

    /// Status of a container; null if it has none yet.
    pub(super) fn status(&self, container: &str) -> &Value {
        self.statuses().into_iter().find(|it| it["name"] == container).unwrap_or(&Value::Null)
    }

    pub(super) fn runs(&self, container: &str) -> bool {
        self.status(container)["state"]["running"].is_object()
            && !text(&self.0, "/status/podIP").is_empty()
    }

    fn condition(&self, kind: &str, status: &str) -> Option<&str> {
        let mut all = list(&self.0, "/status/conditions").iter();
        all.find(|it| it["type"] == kind && it["status"] == status).map(|it| text(it, "/message"))
    }

    /// How the cluster has ended the pod, such as `was deleted`.
    pub(super) fn removal(&self) -> Option<String> {
        let is_evicted = text(&self.0, "/status/reason") == "Evicted";
        let by_kubelet = is_evicted.then(|| text(&self.0, "/status/message"));
        Some(match by_kubelet.or(self.condition("DisruptionTarget", "True")) {
            Some(why) => plain(&format!("was evicted ({why})")),
            None if self.0.is_null() => "was deleted or evicted".into(),
            None if self.0["metadata"]["deletionTimestamp"].is_string() => "was deleted".into(),
            None => return None,
        })
    }

    /// Checks that these containers may still start after this time. `extra` raises the limits.
    fn may_start(
        &self,
        names: &[&str],
        waited: Duration,
        extra: Duration,
    ) -> Result<(), ClusterError> {
        let describe = format!(
            "see `kubectl get events --field-selector involvedObject.name={}`",
            self.name()
        );
        if let Some(removal) = self.removal() {
            return Err(self.refusal(&removal, &describe));
        }
        for status in names.iter().map(|name| self.status(name)) {
            let (image, waiting) = (text(status, "/image"), &status["state"]["waiting"]);
            let (reason, why) = (text(waiting, "/reason"), text(waiting, "/message"));
            // The kubelet limits its own rate of pulls, and tries again.
            if reason.contains("Image") && !why.contains("QPS exceeded") {
                let remedy = "check its name, and that the cluster may pull it";
                return Err(self.refusal(&format!("cannot pull the image {image}: {why}"), remedy));
            }
            let end = &status["state"]["terminated"];
            if reason.ends_with("Error") || end.is_object() && end["exitCode"] != 0 {
                let what = format!("cannot run {image}: {why}{}", text(end, "/message"));
                let remedy = "--agent-image must have this version of tribunal in its PATH";
                return Err(self.refusal(&what, remedy));
            }
        }
        match self.condition("PodScheduled", "False") {
            Some(why) if waited > SCHEDULING_TIMEOUT + extra => {
                Err(self.refusal(&format!("cannot be scheduled: {why}"), "make room for it"))
            }
            _ if waited > START_TIMEOUT + extra || text(&self.0, "/status/phase") == "Failed" => {
                let (time, why) = (waited.as_secs(), text(&self.0, "/status/message"));
                Err(self.refusal(&format!("has not started after {time} s {why}"), &describe))
            }
            _ => Ok(()),
        }
    }

    /// Checks that faults in this pod cannot reach its machine.
    pub(super) fn require_isolation(&self) -> Result<(), ClusterError> {
        let shared = ["hostNetwork", "hostPID"].into_iter().find(|it| self.0["spec"][it] == true);
        let Some(shared) = shared else { return Ok(()) };
        let what = format!("has {shared}, so faults could hit its machine");
        Err(self.refusal(&what, "deploy the system without it"))
    }
}

/// Wait for the start of some pods.
pub(super) struct Wait {
    began: Instant,
    extra: Duration,
}

impl Wait {
    pub(super) fn begin() -> Wait {
        Wait { began: Instant::now(), extra: Duration::ZERO }
    }

    /// Checks that these containers of a pod may still start.
    pub(super) async fn check(
        &mut self,
        kubectl: &Kubectl,
        pod: &Pod,
        names: &[&str],
    ) -> Result<(), ClusterError> {
        let waited = self.began.elapsed();
        if let Some(why) = pod.condition("PodScheduled", "False")
            && waited > SCHEDULING_TIMEOUT + self.extra
        {
            let selector = format!("--field-selector=involvedObject.uid={}", pod.uid());
            let Ok(events) = kubectl.json(&["get", "events", &selector], &[]).await else {
                let remedy = "make room for it, or get the right to list events, so that the run \
                              can wait for an autoscaler";
                return Err(pod.refusal(&format!("cannot be scheduled: {why}"), remedy));
            };
            if list(&events, "/items").iter().any(|it| GROWTH_EVENTS.contains(&text(it, "/reason")))
            {
                self.extra = GROWTH_TIME;
            }
        }
        pod.may_start(names, waited, self.extra)
    }
}

impl Kubectl {
    pub(super) async fn pod(&self, name: &str) -> Result<Pod, ClusterError> {
        self.json(&["get", "pod", name, "--ignore-not-found"], &[]).await.map(Pod)
    }

    pub(super) async fn pods(&self, selector: &str) -> Result<Vec<Pod>, ClusterError> {
        let all = self.json(&["get", "pods", &format!("--selector={selector}")], &[]).await?;
        Ok(list(&all, "/items").iter().cloned().map(Pod).collect::<Vec<_>>())
    }

    /// Starts an agent in a running container, in which `program` starts Tribunal.
    pub(super) fn agent(
        &self,
        pod: Pod,
        container: &str,
        program: &[String],
    ) -> BoxFuture<'static, Result<Session, ClusterError>> {
        let mut command =
            self.command(&["exec", "--stdin", pod.name(), "--container", container, "--"]);
        command.args(program).args(["agent", "--stdio"]);
        Box::pin(async move {
            // A webhook may have changed a pod that the run has created.
            pod.require_isolation()?;
            let remedy = "check --agent-image, and the Role in `tribunal help kubernetes`";
            let started = Session::start(command).await;
            started.map_err(|why| pod.refusal(&format!("has no agent: {why}"), remedy))
        })
    }

    /// How the cluster has ended a pod whose agent is lost; `None` if it has not, or does not say.
    pub(super) fn explain_loss(&self, pod: Pod) -> BoxFuture<'static, Option<String>> {
        let kubectl = self.clone();
        Box::pin(async move {
            let now = kubectl.pod(pod.name()).await.ok()?;
            let now = if now.uid() == pod.uid() { now } else { Pod(Value::Null) };
            now.removal().map(|removal| format!("it {removal}"))
        })
    }

    /// Facts for reports.
    pub(super) fn facts(&self, pods: &[Pod]) -> Vec<(String, String)> {
        let place = format!("context {}, namespace {}", self.context(), self.namespace());
        let pods: Vec<_> =
            pods.iter().map(|it| format!("{} on {}", it.name(), it.machine())).collect();
        vec![("kubernetes".into(), place), ("pods".into(), pods.join(", "))]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(status: Value, seconds: u64) -> String {
        let pod = Pod(json!({"metadata": {"name": "a"}, "status": status}));
        let started = pod.may_start(&["node"], Duration::from_secs(seconds), Duration::ZERO);
        started.err().map(|it| it.to_string()).unwrap_or_default()
    }

    #[test]
    fn a_pod_may_wait_for_a_machine_only_briefly() {
        let status =
            json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": "full"}]});
        assert_eq!(error(status.clone(), 1), "");
        assert_eq!(error(status, 21), "pod a cannot be scheduled: full; make room for it");
    }

    #[test]
    fn an_end_that_the_kubelet_may_have_caused_is_no_crash() {
        let crash = |probe: &str, code: i64| {
            let spec = json!({"containers": [{"name": "a", probe: {}}]});
            Pod(json!({"spec": spec}))
                .crash("a", Exit { number: 1, status: Some(code), lifetime: [""; 2] })
        };
        assert_eq!([1, 139].map(|code| crash("livenessProbe", code)), [None, Some(139)]);
        assert_eq!([137, 143].map(|code| crash("readinessProbe", code)), [None, None]);
        for code in [0, 1, 141, 200, 255] {
            assert_eq!(crash("readinessProbe", code), Some(code as i32));
        }
    }

    #[test]
    fn the_failed_agent_of_an_earlier_run_is_no_obstacle() {
        let status = |name| {
            let state = json!({"waiting": {"reason": "ErrImagePull", "message": "no\nroute"}});
            json!({"ephemeralContainerStatuses": [{"name": name, "image": "b", "state": state}]})
        };
        assert!(error(status("node"), 0).starts_with("pod a cannot pull the image b: no route;"));
        assert_eq!(error(status("earlier"), 0), "");
    }
}
