//! Parts of the Docker cluster that other clusters share. They may change in any release.

pub use crate::addresses::{addresses, link_ports};
pub use crate::agent::breaks::callers;
pub use crate::agent::link_message::{Message, attribute, link};
pub use crate::agent::namespace::Namespace;
pub use crate::agent::scope::{ControlConnection, Scope};
pub use crate::client_proxy::ClientProxy;
pub use crate::image::program_files;
pub use crate::link_agent::LinkAgent;
pub use crate::links::{AgentLinks, LinkAddresses, LinkPorts, add_up};
pub use crate::network::{NODES_MAX, Subnet};
pub use crate::supported::{check_agents, common_abilities};
