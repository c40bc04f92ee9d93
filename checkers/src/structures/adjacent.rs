//! Index of the edges of a graph by one of their ends.

/// Index of edges by one of their ends. Those of node `i` are `edges[starts[i]..starts[i + 1]]`.
pub(crate) struct Adjacent {
    starts: Vec<u32>,
    edges: Vec<u32>,
}

impl Adjacent {
    /// Index of `edges` by the node that `end` returns, for the nodes `0..nodes`. O(nodes + edges).
    pub(crate) fn by<E>(nodes: usize, edges: &[E], end: impl Fn(&E) -> u32) -> Adjacent {
        let mut starts = vec![0_u32; nodes + 1];
        for edge in edges {
            starts[end(edge) as usize + 1] += 1;
        }
        for node in 0..nodes {
            starts[node + 1] += starts[node];
        }
        let mut next = starts.clone();
        let mut sorted = vec![0_u32; edges.len()];
        for (number, edge) in edges.iter().enumerate() {
            let place = &mut next[end(edge) as usize];
            sorted[*place as usize] = number as u32;
            *place += 1;
        }
        Adjacent { starts, edges: sorted }
    }

    /// Numbers of the edges that have this node at the indexed end.
    pub(crate) fn of(&self, node: usize) -> &[u32] {
        &self.edges[self.starts[node] as usize..self.starts[node + 1] as usize]
    }
}
