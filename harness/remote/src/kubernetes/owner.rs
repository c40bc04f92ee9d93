//! The Job that owns the pods of a run.
//!
//! It runs nothing. At its deadline the cluster removes it with all that it owns, and the
//! controller keeps moving that deadline.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tribunal_cluster::{CleanReport, ClusterError, Liveness, RunOwner};
use tribunal_docker::{MARK_LABEL, RUN_LABEL};
use tribunal_history::Digest;

use super::kubectl::{Kubectl, refusal};
use super::pod::{POLL_INTERVAL, list, text};

/// Time for which the Job outlasts a renewal. One call may hang until its time limit.
const LEASE_SECONDS: u64 = 60;
const RENEWAL_INTERVAL: Duration = Duration::from_secs(10);
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(40);

/// Name of a run's Job or ephemeral containers, and value of its label.
pub(super) fn run_name(mark: &RunOwner) -> String {
    format!("tribunal-{:012x}", Digest::of(mark.to_value().as_bytes()).0 >> 16)
}

/// Creates the Job, and renews it in `renewal`. Returns the metadata for objects that it owns.
pub(super) async fn create(
    kubectl: &Kubectl,
    mark: &RunOwner,
    image: &str,
    renewal: &mut JoinSet<()>,
) -> Result<Value, ClusterError> {
    let (name, began) = (run_name(mark), Instant::now());
    let mut metadata = json!({
        "name": name, "labels": {RUN_LABEL: name}, "annotations": {MARK_LABEL: mark.to_value()},
    });
    let job = format!(
        r#"{{"apiVersion": "batch/v1", "kind": "Job", "metadata": {metadata}, "spec": {{
            "parallelism": 0, "completions": 1,
            "activeDeadlineSeconds": {LEASE_SECONDS}, "ttlSecondsAfterFinished": 0,
            "template": {{"spec": {{
                "restartPolicy": "Never", "containers": [{{"name": "unused", "image": {}}}]
            }}}}
        }}}}"#,
        Value::from(image)
    );
    let job = kubectl.json(&["create", "--filename=-"], job.as_bytes()).await?;
    let uid = text(&job, "/metadata/uid");
    metadata["ownerReferences"] =
        json!([{"apiVersion": "batch/v1", "kind": "Job", "name": name, "uid": uid}]);
    // Without this right, the run would lose its pods after a minute.
    renew(kubectl, &name, began).await?;
    let kubectl = kubectl.clone();
    renewal.spawn(async move {
        loop {
            sleep(RENEWAL_INTERVAL).await;
            // If all renewals fail, the run reports the loss of its pods.
            let _ = renew(&kubectl, &name, began).await;
        }
    });
    Ok(metadata)
}

async fn renew(kubectl: &Kubectl, name: &str, began: Instant) -> Result<(), ClusterError> {
    let seconds = began.elapsed().as_secs() + LEASE_SECONDS;
    let patch = format!(r#"--patch={{"spec":{{"activeDeadlineSeconds":{seconds}}}}}"#);
    kubectl.call(&["patch", "job", name, &patch], &[]).await.map(drop)
}

/// Removes a run's Job, and waits until its pods are gone.
pub(super) async fn remove(kubectl: &Kubectl, name: &str) -> Result<(), ClusterError> {
    kubectl.call(&["delete", "job", name, "--ignore-not-found", "--wait=false"], &[]).await?;
    let began = Instant::now();
    while let Some(pod) = kubectl.pods(&format!("{RUN_LABEL}={name}")).await?.first() {
        if began.elapsed() > REMOVAL_TIMEOUT {
            let what = format!("pod {} is still there", pod.name());
            return Err(refusal(what, "the cluster removes it when its machine answers"));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Removes the Jobs and pods of this machine's killed runs before their deadline.
///
/// # Errors
/// If the namespace does not allow faults, or its Jobs cannot be listed.
pub async fn clean(kubectl: &Kubectl) -> Result<CleanReport, ClusterError> {
    kubectl.require_label().await?;
    let mut report = CleanReport::default();
    for job in list(&kubectl.json(&["get", "jobs", "--selector", RUN_LABEL], &[]).await?, "/items")
    {
        let (name, mark) = (text(job, "/metadata/name"), &job["metadata"]["annotations"]);
        let mark = serde_json::from_str::<RunOwner>(text(&mark[MARK_LABEL], "")).ok();
        let Some(mark) = mark.filter(|mark| run_name(mark) == name) else { continue };
        if mark.liveness().ok() != Some(Liveness::Dead) {
            report.live.push(mark.run_id);
            continue;
        }
        match remove(kubectl, name).await {
            Ok(()) => report.removed.push(format!("job {name} and its pods")),
            Err(error) => report.left.push(format!("job {name}: {error}")),
        }
    }
    Ok(report)
}
