//! Directed graphs over numbers: topological order and strongly connected components.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::groups::{Groups, NONE};

/// Directed graph with the vertices 0, 1, ….
pub(super) struct Graph {
    successors: Groups,
}

impl Graph {
    /// O(vertices + edges).
    pub(super) fn new(vertices: usize, edges: &[(u32, u32)]) -> Graph {
        Graph { successors: Groups::of(vertices, edges) }
    }

    /// Number of vertices.
    pub(super) const fn len(&self) -> usize {
        self.successors.len()
    }

    #[inline]
    pub(super) fn successors(&self, vertex: u32) -> &[u32] {
        self.successors.get(vertex)
    }

    fn in_degrees(&self) -> Vec<u32> {
        let mut degrees = vec![0; self.len()];
        for to in self.successors.items() {
            degrees[*to as usize] += 1;
        }
        degrees
    }

    /// Topological order that puts the vertex with the lowest `rank` first wherever it has a
    /// choice. Vertices on and behind cycles are left out. O(edges + vertices × log vertices).
    pub(super) fn order_by(&self, rank: &dyn Fn(u32) -> u32) -> Vec<u32> {
        let mut degrees = self.in_degrees();
        let free = (0..self.len() as u32).filter(|vertex| degrees[*vertex as usize] == 0);
        let mut free: BinaryHeap<_> = free.map(|vertex| Reverse((rank(vertex), vertex))).collect();
        let mut order = Vec::with_capacity(self.len());
        while let Some(Reverse((_, vertex))) = free.pop() {
            order.push(vertex);
            for &to in self.successors(vertex) {
                degrees[to as usize] -= 1;
                if degrees[to as usize] == 0 {
                    free.push(Reverse((rank(to), to)));
                }
            }
        }
        order
    }

    /// Topological order. O(vertices + edges).
    ///
    /// # Errors
    /// If the graph has a cycle: the strongly connected component of each vertex, or [`NONE`] for
    /// vertices that no cycle reaches.
    pub(super) fn sorted(&self) -> Result<Vec<u32>, Vec<u32>> {
        // Kahn's algorithm removes every vertex of a graph without cycles, at less cost.
        let mut degrees = self.in_degrees();
        let (mut free, mut order) = (Vec::new(), Vec::with_capacity(self.len()));
        for start in 0..self.len() as u32 {
            if degrees[start as usize] == 0 {
                free.push(start);
            }
            while let Some(vertex) = free.pop() {
                order.push(vertex);
                for &to in self.successors(vertex) {
                    degrees[to as usize] -= 1;
                    // The outer loop reaches the higher vertices, which keeps memory accesses
                    // local.
                    if degrees[to as usize] == 0 && to < start {
                        free.push(to);
                    }
                }
            }
        }
        if order.len() == self.len() { Ok(order) } else { Err(self.tarjan(&degrees)) }
    }

    /// Tarjan's algorithm (1972), without recursion, on the vertices whose degree is not 0.
    fn tarjan(&self, degrees: &[u32]) -> Vec<u32> {
        let mut component = vec![NONE; self.len()];
        let (mut index, mut low) = (vec![NONE; self.len()], vec![0; self.len()]);
        let (mut open, mut count) = (Vec::new(), 0);
        // Path of the search, each vertex with the number of its successors that were tried.
        let mut path: Vec<(u32, u32)> = Vec::new();
        for start in (0..self.len() as u32).filter(|start| degrees[*start as usize] > 0) {
            if index[start as usize] == NONE {
                path.push((start, 0));
            }
            while let Some((vertex, tried)) = path.pop() {
                let at = vertex as usize;
                if tried == 0 {
                    (index[at], low[at], count) = (count, count, count + 1);
                    open.push(vertex);
                }
                if let Some(&to) = self.successors(vertex).get(tried as usize) {
                    path.push((vertex, tried + 1));
                    if index[to as usize] == NONE {
                        path.push((to, 0));
                    } else if component[to as usize] == NONE {
                        low[at] = low[at].min(index[to as usize]);
                    }
                    continue;
                }
                while low[at] == index[at] && component[at] == NONE {
                    let member = open.pop().expect("invariant: the vertex itself is open");
                    component[member as usize] = vertex;
                }
                if let Some((parent, _)) = path.last() {
                    low[*parent as usize] = low[*parent as usize].min(low[at]);
                }
            }
        }
        component
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_vertices_of_one_cycle_share_a_component() {
        let edges = [(0, 1), (1, 2), (2, 1), (2, 3), (3, 4), (4, 5), (5, 3), (5, 6)];
        let component = Graph::new(7, &edges).sorted().unwrap_err();
        assert_eq!(component, [NONE, 1, 1, 3, 3, 3, 6]);
        assert_eq!(Graph::new(4, &[(3, 2), (2, 0), (0, 1), (3, 1)]).sorted(), Ok(vec![3, 2, 0, 1]));
    }

    #[test]
    fn a_long_cycle_needs_no_deep_stack() {
        let count = 1_000_000;
        let edges: Vec<_> = (0..count).map(|vertex| (vertex, (vertex + 1) % count)).collect();
        let component = Graph::new(count as usize, &edges).sorted().unwrap_err();
        assert!(component.iter().all(|it| *it == 0));
    }

    #[test]
    fn the_order_follows_edges_first_and_ranks_second() {
        let graph = Graph::new(4, &[(0, 3)]);
        assert_eq!(graph.order_by(&|vertex| 9 - vertex), [2, 1, 0, 3]);
    }
}
