//! Rights that runs need. `docs/kubernetes-role.yaml` gives them.

use serde_json::json;
use tribunal_cluster::ClusterError;

use super::kubectl::Kubectl;

const OF_ALL_RUNS: &str = "get pods, list pods, create pods/exec";
const FOR_NEW_PODS: &str = "create pods, create jobs, get jobs, patch jobs, delete jobs";
const FOR_EXISTING_PODS: &str =
    "get pods/ephemeralcontainers, patch pods/ephemeralcontainers, get pods/log, list services";

/// Rights that the user lacks for a run with or without `--selector`, such as `create pods`.
///
/// # Errors
/// If the cluster does not answer.
pub async fn missing_rights(
    kubectl: &Kubectl,
    has_selector: bool,
    deletes_pods: bool,
) -> Result<Vec<&'static str>, ClusterError> {
    let more = if has_selector { FOR_EXISTING_PODS } else { FOR_NEW_PODS };
    let mut rights: Vec<_> = OF_ALL_RUNS.split(", ").chain(more.split(", ")).collect();
    rights.extend(deletes_pods.then_some("delete pods"));
    let mut questions = String::new();
    for right in &rights {
        let mut words = right.split([' ', '/']);
        let attributes = json!({
            "verb": words.next(), "resource": words.next(), "subresource": words.next(),
            "group": if right.ends_with("jobs") { "batch" } else { "" },
            "namespace": kubectl.namespace(),
        });
        questions += &format!(
            r#"{{"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
                "spec": {{"resourceAttributes": {attributes}}}}}"#
        );
    }
    // The cluster answers these objects, and does not store them.
    let args =
        ["create", "--filename=-", "--validate=false", "--output=jsonpath={.status.allowed},"];
    let answers = kubectl.call(&args, questions.as_bytes()).await?;
    let mut answers = answers.split(|byte| *byte == b',');
    rights.retain(|_| answers.next() != Some(b"true"));
    Ok(rights)
}
