//! Neighbours of each node, which the nodes receive in the workload `broadcast`.

use serde_json::json;
use tribunal_cluster::Body;
use tribunal_history::NodeId;

use super::{Neighbours, name_of};

/// Option with the name of the topology.
pub(super) const OPTION: &str = "topology";

/// Arrangement of the nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Topology {
    /// A square grid; each node has at most four neighbours.
    #[default]
    Grid,
    Line,
    /// A tree in which each node has at most four children.
    Tree,
    /// Every node is connected to every other node.
    Total,
}

impl Topology {
    pub(super) const DEFAULT: &str = "grid";

    pub(super) fn find(name: &str) -> Option<Topology> {
        Some(match name {
            "grid" => Topology::Grid,
            "line" => Topology::Line,
            "tree" => Topology::Tree,
            "total" => Topology::Total,
            _ => return None,
        })
    }

    /// Whether two of `nodes` nodes are neighbours. `high` is the larger index.
    fn connects(self, low: usize, high: usize, nodes: usize) -> bool {
        match self {
            Topology::Grid => {
                let side = (1..=nodes).find(|side| side * side >= nodes).unwrap_or(1);
                high == low + side || high == low + 1 && !high.is_multiple_of(side)
            }
            Topology::Line => high == low + 1,
            Topology::Tree => low == (high - 1) / 4,
            Topology::Total => true,
        }
    }

    fn neighbours(self, nodes: u16) -> Neighbours {
        let all: Vec<NodeId> = NodeId::all(nodes).collect();
        let is_neighbour = |one: usize, other: usize| {
            one != other && self.connects(one.min(other), one.max(other), all.len())
        };
        let mut neighbours = Neighbours::new();
        for node in &all {
            let others = all.iter().filter(|other| is_neighbour(node.slot(), other.slot()));
            neighbours.insert(name_of(*node), others.map(|other| name_of(*other)).collect());
        }
        neighbours
    }

    /// Body of the message with the neighbours of every node.
    pub(super) fn message(self, nodes: u16) -> Body {
        let body = json!({ "type": "topology", "topology": self.neighbours(nodes) });
        body.as_object().cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(topology: &str, nodes: u16, node: &str) -> String {
        Topology::find(topology).unwrap().neighbours(nodes)[node].join(" ")
    }

    #[test]
    fn each_topology_has_its_neighbours() {
        assert_eq!(of("grid", 5, "n1"), "n0 n2 n4");
        assert_eq!(of("grid", 5, "n3"), "n0 n4");
        assert_eq!(of("line", 5, "n0"), "n1");
        assert_eq!(of("tree", 25, "n1"), "n0 n5 n6 n7 n8");
        assert_eq!(of("total", 3, "n1"), "n0 n2");
        assert_eq!(of("grid", 1, "n0"), "");
    }

    #[test]
    fn every_node_can_reach_every_other() {
        for name in ["grid", "line", "tree", "total"] {
            for nodes in 1..=25 {
                let neighbours = Topology::find(name).unwrap().neighbours(nodes);
                let mut reached = vec!["n0".to_owned()];
                let mut next = 0;
                while let Some(node) = reached.get(next).cloned() {
                    for other in &neighbours[&node] {
                        assert!(neighbours[other].contains(&node), "{name} {nodes}");
                        if !reached.contains(other) {
                            reached.push(other.clone());
                        }
                    }
                    next += 1;
                }
                assert_eq!(reached.len(), usize::from(nodes), "{name} {nodes}");
            }
        }
    }
}
