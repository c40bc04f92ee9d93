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
    /// A tree in which each node has at most this number of children.
    Tree(usize),
    /// Every node is connected to every other node.
    Total,
}

impl Topology {
    pub(super) const DEFAULT: &str = "grid";

    pub(super) fn find(name: &str) -> Option<Topology> {
        Some(match name {
            "grid" => Topology::Grid,
            "line" => Topology::Line,
            "tree" | "tree2" => Topology::Tree(2),
            "tree3" => Topology::Tree(3),
            "tree4" => Topology::Tree(4),
            "total" => Topology::Total,
            _ => return None,
        })
    }

    /// Neighbours of the node at this index, in Maelstrom's order. Some may not exist.
    fn around(self, node: usize, nodes: usize) -> Vec<Option<usize>> {
        match self {
            Topology::Grid => {
                let side = (1..=nodes).find(|side| side * side >= nodes).unwrap_or(1);
                let right = Some(node + 1).filter(|right| !right.is_multiple_of(side));
                let left = node.checked_sub(1).filter(|_| !node.is_multiple_of(side));
                vec![Some(node + side), node.checked_sub(side), right, left]
            }
            Topology::Line => vec![node.checked_sub(1), Some(node + 1)],
            Topology::Tree(width) => {
                let parent = node.checked_sub(1).map(|before| before / width);
                [parent]
                    .into_iter()
                    .chain((1..=width).map(|it| Some(node * width + it)))
                    .collect::<Vec<_>>()
            }
            Topology::Total => {
                (0..nodes).map(|other| (other != node).then_some(other)).collect::<Vec<_>>()
            }
        }
    }

    fn neighbours(self, nodes: u16) -> Neighbours {
        let names: Vec<String> = NodeId::all(nodes).map(name_of).collect();
        let mut neighbours = Neighbours::new();
        for (node, name) in names.iter().enumerate() {
            let others = self.around(node, names.len()).into_iter();
            neighbours.insert(
                name.clone(),
                others.filter_map(|it| names.get(it?).cloned()).collect::<Vec<_>>(),
            );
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
        assert_eq!(of("grid", 5, "n1"), "n4 n2 n0");
        assert_eq!(of("grid", 5, "n3"), "n0 n4");
        assert_eq!(of("line", 5, "n0"), "n1");
        assert_eq!(of("tree", 25, "n1"), "n0 n3 n4");
        assert_eq!(of("tree4", 25, "n1"), "n0 n5 n6 n7 n8");
        assert_eq!(of("total", 3, "n1"), "n0 n2");
        assert_eq!(of("grid", 1, "n0"), "");
    }

    #[test]
    fn every_node_can_reach_every_other() {
        for name in ["grid", "line", "tree", "tree3", "tree4", "total"] {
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
