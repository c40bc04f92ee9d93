//! Parts of the Docker cluster that the namespace cluster shares. They may change in any release.

pub use crate::addresses::{addresses, link_ports};
pub use crate::client_proxy::ClientProxy;
pub use crate::links::{AgentLinks, LinkPorts};
pub use crate::network::{NODES_MAX, Subnet};
pub use crate::supported::{check_agents, common_abilities};
