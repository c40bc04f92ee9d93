//! Pods that run already: which of them a run may use, and which faults they allow.

use std::net::IpAddr;

use serde_json::Value;
use tribunal_cluster::ClusterError;
use tribunal_history::NodeId;

use super::kubectl::{Kubectl, plain, refusal};
use super::pod::{Pod, list, text};

/// Label with the position of a pod in its StatefulSet.
const INDEX_LABEL: &str = "apps.kubernetes.io/pod-index";

/// Pods that the user has named.
#[derive(Clone, Debug)]
pub struct Selection {
    selector: String,
    container: Option<String>,
}

impl Selection {
    /// Takes the values of `--selector` and `--container`.
    ///
    /// # Errors
    /// Returns the reason if the selector requires no label to have a value.
    pub fn new(selector: &str, container: Option<&str>) -> Result<Selection, String> {
        let names_value = |term: &str| term.contains('=') && !term.contains('!');
        if !selector.split(',').any(names_value) {
            return Err(format!(
                "--selector {selector:?} has no LABEL=VALUE, so it may match any pod"
            ));
        }
        Ok(Selection { selector: selector.into(), container: container.map(Into::into) })
    }

    /// One line for each pod, and for each fault that it does not allow. Changes nothing.
    ///
    /// # Errors
    /// If a run with this number of nodes, or with any number, would be refused.
    pub async fn lines(
        &self,
        kubectl: &Kubectl,
        nodes: Option<u16>,
    ) -> Result<Vec<String>, ClusterError> {
        let ((pods, container), mut lines) = (self.find(kubectl, nodes).await?, Vec::new());
        for (node, pod) in NodeId::all(pods.len() as u16).zip(&pods) {
            let (name, address, machine) = (pod.name(), pod.address()?, pod.machine());
            lines.push(plain(&format!(
                "{node}  {name} at {address} on {machine}, container {container}"
            )));
            lines.extend(pod.refuses_signals().map(|why| format!("    no kill or pause: {why}")));
            lines.extend(
                pod.refuses_deletion(&container).map(|why| format!("    no delete-pod: {why}")),
            );
        }
        Ok(lines)
    }

    /// The pods in the order of their nodes, and the name of the system's container.
    pub(super) async fn find(
        &self,
        kubectl: &Kubectl,
        nodes: Option<u16>,
    ) -> Result<(Vec<Pod>, String), ClusterError> {
        kubectl.require_label().await?;
        let mut pods = kubectl.pods(&self.selector).await?;
        // The hooks and tests of a Helm release leave pods that have ended.
        pods.retain(|pod| text(&pod.0, "/status/phase") != "Succeeded");
        pods.sort_by(|a, b| (a.name().len(), a.name()).cmp(&(b.name().len(), b.name())));
        let container = self.check(&pods, nodes)?;
        Ok((pods, container))
    }

    fn check(&self, pods: &[Pod], nodes: Option<u16>) -> Result<String, ClusterError> {
        let refuse = |what: &str, remedy| {
            Err(refusal(plain(&format!("--selector {} matches {what}", self.selector)), remedy))
        };
        let Some(first) = pods.first() else {
            return refuse("no pod", "see `kubectl get pods --show-labels`");
        };
        if let Some(other) = pods.iter().find(|pod| pod.owner() != first.owner()) {
            let what = format!("pods of several owners: {} and {}", first.name(), other.name());
            return refuse(&what, "add a label that only the pods of one StatefulSet have");
        }
        if let Some(nodes) = nodes.filter(|it| usize::from(*it) != pods.len()) {
            let names = pods.iter().map(Pod::name).collect::<Vec<_>>().join(", ");
            let what = format!("{} pods, but the run has {nodes} nodes: {names}", pods.len());
            return refuse(&what, "if these are the right pods, give their number with --nodes");
        }
        let names: Vec<_> =
            list(&first.0, "/spec/containers").iter().map(|it| text(it, "/name")).collect();
        let container = match (self.container.as_deref(), &names[..]) {
            (Some(name), _) if names.contains(&name) => name,
            (None, [only]) => only,
            _ => {
                let what = format!("has these containers: {}", names.join(", "));
                return Err(first.refusal(&what, "name that of the system with --container"));
            }
        };
        for pod in pods {
            pod.require_isolation()?;
            if !pod.runs(container) || pod.removal().is_some() {
                return Err(pod.refusal("is not running", "wait until all pods are ready"));
            }
            pod.address()?;
        }
        Ok(container.into())
    }
}

impl Pod {
    /// Kind and id of the pod's controller. A pod without one is its own owner.
    pub(super) fn owner(&self) -> (&str, &str) {
        let mut owners = list(&self.0, "/metadata/ownerReferences").iter();
        let owner = owners.find(|it| it["controller"] == true);
        owner.map_or(("Pod", self.uid()), |it| (text(it, "/kind"), text(it, "/uid")))
    }

    /// Reason why the system in this pod cannot be killed or paused.
    pub(super) fn refuses_signals(&self) -> Option<&'static str> {
        if self.0["spec"]["shareProcessNamespace"] != true {
            return Some("the pod lacks `shareProcessNamespace: true`");
        }
        (self.0["spec"]["restartPolicy"] == "Never").then_some("the pod never restarts a container")
    }

    /// Reason why the pod would not come back as it was.
    pub(super) fn refuses_deletion(&self, container: &str) -> Option<&'static str> {
        if self.owner().0 != "StatefulSet" {
            return Some("only a StatefulSet replaces a pod under its name");
        }
        let mounts = list(self.container(container), "/volumeMounts");
        let lasts = |volume: &Value| {
            volume["persistentVolumeClaim"].is_object()
                && mounts.iter().any(|it| it["name"] == volume["name"] && it["readOnly"] != true)
        };
        (!list(&self.0, "/spec/volumes").iter().any(lasts))
            .then_some("the container has no persistent volume, so it would lose its data")
    }
}

/// For each pod, the addresses of the Services that select it by its name or position.
pub(super) fn own_services(services: &Value, pods: &[Pod]) -> Vec<Vec<IpAddr>> {
    let mut addresses = vec![Vec::new(); pods.len()];
    for service in list(services, "/items") {
        let Some(selector) = service["spec"]["selector"].as_object() else { continue };
        let mut selected = (0..pods.len()).filter(|at| {
            selector.iter().all(|(label, value)| pods[*at].0["metadata"]["labels"][label] == *value)
        });
        // A Service that selects a role moves to another pod at a failover.
        if let (Some(only), None) = (selected.next(), selected.next())
            && selector.iter().any(|(label, it)| label == INDEX_LABEL || it == pods[only].name())
        {
            let own = list(service, "/spec/clusterIPs").iter();
            addresses[only].extend(own.filter_map(|it| it.as_str()?.parse::<IpAddr>().ok()));
        }
    }
    addresses
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(name: &str) -> Pod {
        Pod(json!({
            "metadata": {
                "name": name, "labels": {"app": "db", "pod": name, "role": name.to_uppercase()},
                "ownerReferences": [{"controller": true, "kind": "StatefulSet", "uid": "1"}],
            },
            "spec": {
                "hostNetwork": false, "hostPID": false,
                "containers": [{"name": "db", "volumeMounts": [{"name": "data"}]}],
                "volumes": [{"name": "data", "persistentVolumeClaim": {}}],
            },
            "status": {
                "podIP": "10.0.0.1", "podIPs": [{"ip": "10.0.0.1"}],
                "containerStatuses": [{"name": "db", "state": {"running": {}}}],
            },
        }))
    }

    #[test]
    fn a_selector_must_require_a_value() {
        for selector in ["", " ", ",", "app", "app!=db", "!app", "app notin (db)"] {
            assert!(Selection::new(selector, None).is_err(), "{selector}");
        }
    }

    #[test]
    fn one_unsuitable_pod_refuses_the_run() {
        let selection = Selection::new("app=db", None).unwrap();
        assert_eq!(selection.check(&[pod("a"), pod("b")], Some(2)).unwrap(), "db");
        assert!(selection.check(&[pod("a"), pod("b")], Some(3)).is_err());
        for (pointer, expected) in [
            ("/spec/hostNetwork", "pod b has hostNetwork"),
            ("/spec/hostPID", "pod b has hostPID"),
            ("/metadata/ownerReferences/0/uid", "several owners: a and b"),
            ("/status/containerStatuses/0/state", "pod b is not running"),
        ] {
            let mut other = pod("b");
            *other.0.pointer_mut(pointer).unwrap() = true.into();
            let error = selection.check(&[pod("a"), other], Some(2)).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn a_pod_that_would_lose_its_data_is_not_deleted() {
        let mut pod = pod("a");
        assert_eq!(pod.refuses_deletion("db"), None);
        pod.0["spec"]["volumes"][0] = json!({"name": "data", "emptyDir": {}});
        assert!(pod.refuses_deletion("db").is_some());
    }

    #[test]
    fn a_service_of_a_role_or_several_pods_is_the_address_of_none() {
        let services = json!({"items": [
            {"spec": {"selector": {"app": "db"}, "clusterIPs": ["10.1.0.1"]}},
            {"spec": {"selector": {"role": "A"}, "clusterIPs": ["10.1.0.3"]}},
            {"spec": {"selector": {"pod": "a"}, "clusterIPs": ["None"]}},
            {"spec": {"selector": {"pod": "b"}, "clusterIPs": ["10.1.0.2"]}},
        ]});
        let expected = [vec![], vec![IpAddr::from([10, 1, 0, 2])]];
        assert_eq!(own_services(&services, &[pod("a"), pod("b")]), expected);
    }
}
