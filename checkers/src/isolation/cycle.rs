//! Search for a short cycle.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::groups::{Groups, NONE};

/// Number of edges that the search may follow after it has found one cycle, in addition to
/// [`ROUNDS_MAX`] times all edges.
const EDGES_MAX: u64 = 1_000_000;
const ROUNDS_MAX: u64 = 4;

/// Edges of the cycle with the least weight that the search finds within its limit, by their
/// positions in `edges`. Each edge is source, target and weight, and must be part of a cycle.
/// O(edges × log edges).
pub(super) fn shortest_cycle(vertices: usize, edges: &[(u32, u32, u32)]) -> Vec<u32> {
    let sources: Vec<(u32, u32)> = edges.iter().map(|edge| edge.0).zip(0..).collect();
    let mut search = Search {
        edges,
        leaving: Groups::of(vertices, &sources),
        reached: vec![(NONE, 0, NONE); vertices],
        followed: 0,
    };
    // Every cycle has an edge to a lower vertex.
    let mut starts: Vec<u32> = edges.iter().filter(|it| it.1 <= it.0).map(|it| it.1).collect();
    starts.sort_unstable();
    starts.dedup();
    let (mut best, mut weight) = (Vec::new(), u64::MAX);
    for start in starts {
        if let Some(lighter) = search.cycle_through(start, weight) {
            (best, weight) = lighter;
        }
        if search.followed > EDGES_MAX + ROUNDS_MAX * edges.len() as u64 {
            break;
        }
    }
    best
}

struct Search<'a> {
    edges: &'a [(u32, u32, u32)],
    leaving: Groups,
    /// For each vertex: the start from which it was last reached, its distance, and the last edge.
    reached: Vec<(u32, u64, u32)>,
    followed: u64,
}

impl Search<'_> {
    /// Lightest cycle through `start` and its weight, if that is less than `limit`. This is
    /// Dijkstra's algorithm.
    fn cycle_through(&mut self, start: u32, limit: u64) -> Option<(Vec<u32>, u64)> {
        let mut waiting = BinaryHeap::from([Reverse((0, start))]);
        while let Some(Reverse((distance, vertex))) = waiting.pop() {
            let (from, shortest, _) = self.reached[vertex as usize];
            if vertex == start && from == start {
                return Some((self.path_back_to(start), distance));
            }
            if from == start && shortest < distance {
                continue;
            }
            for &edge in self.leaving.get(vertex) {
                self.followed += 1;
                let (_, to, weight) = self.edges[edge as usize];
                let (further, known) = (distance + u64::from(weight), self.reached[to as usize]);
                if further < limit && (known.0 != start || further < known.1) {
                    self.reached[to as usize] = (start, further, edge);
                    waiting.push(Reverse((further, to)));
                }
            }
        }
        None
    }

    fn path_back_to(&self, start: u32) -> Vec<u32> {
        let (mut path, mut vertex) = (Vec::new(), start);
        while path.is_empty() || vertex != start {
            let edge = self.reached[vertex as usize].2;
            path.push(edge);
            vertex = self.edges[edge as usize].0;
        }
        path.reverse();
        path
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lightest_of_several_cycles_is_chosen() {
        let edges = [(0, 1, 5), (1, 0, 5), (1, 2, 1), (2, 3, 1), (3, 1, 1)];
        assert_eq!(shortest_cycle(4, &edges), [2, 3, 4]);
    }
}
