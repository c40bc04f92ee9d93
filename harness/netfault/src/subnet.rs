//! Addresses of the nodes on one bridge.

use std::net::Ipv4Addr;

use tribunal_history::NodeId;

/// Maximum number of nodes in a subnet.
pub const NODES_MAX: u16 = 64;

/// Last byte of the first node's address.
const FIRST_NODE: u32 = 11;

/// A subnet of 256 addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subnet(u32);

impl Subnet {
    /// Subnet that begins with this address.
    pub fn at(first: Ipv4Addr) -> Subnet {
        Subnet(first.into())
    }

    /// Address from which clients reach the nodes.
    pub fn gateway(self) -> Ipv4Addr {
        Ipv4Addr::from(self.0 + 1)
    }

    /// Address of a node.
    pub fn node(self, node: NodeId) -> Ipv4Addr {
        Ipv4Addr::from(self.0 + FIRST_NODE - 1 + u32::from(node.0))
    }
}

impl std::fmt::Display for Subnet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/24", Ipv4Addr::from(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_addresses_are_distinct_and_in_the_subnet() {
        let subnet = Subnet::at(Ipv4Addr::new(198, 18, 1, 0));
        assert_eq!(subnet.to_string(), "198.18.1.0/24");
        assert_eq!(subnet.gateway().to_string(), "198.18.1.1");
        assert_eq!(subnet.node(NodeId(1)).to_string(), "198.18.1.11");
        assert_eq!(subnet.node(NodeId(NODES_MAX)).to_string(), "198.18.1.74");
    }
}
