//! Nodes in the pods of a Kubernetes cluster, through the program `kubectl`.

mod existing_pods;
mod followed_pod;
mod inside;
mod kubectl;
mod late_exits;
mod new_pods;
mod owner;
mod pod;
mod pod_log;
mod pod_node;
mod probes;
mod restarts;
mod rights;
mod selection;

pub use existing_pods::ExistingPods;
pub use inside::{LOADER_FLAG, POD_COMMAND, run_in_pod};
pub use kubectl::Kubectl;
pub use new_pods::NewPods;
pub use owner::clean;
pub use rights::missing_rights;
pub use selection::Selection;
