//! Released paths of items that have moved.

pub use tribunal_netfault::{
    AgentLinks, ClientProxy, ControlConnection, LinkAddresses, LinkAgent, LinkPorts, Message,
    NODES_MAX, Namespace, Scope, Subnet, add_up, addresses, attribute, callers, check_agents,
    common_abilities, link, link_ports,
};

pub use crate::program_files;
