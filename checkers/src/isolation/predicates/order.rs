//! Topological order that changes as little as possible when an edge is added.
//!
//! Unlike the graph of `order_search`, it can move either end of the edge. An old snapshot then
//! moves back alone, and the commits that it missed keep their places.

use crate::isolation::graph::Graph;
use crate::isolation::groups::NONE;

/// Edges in one direction.
struct Side {
    fixed: Graph,
    /// For each vertex, the place of its newest edge in `added`, or [`NONE`].
    newest: Vec<u32>,
    added: Vec<Added>,
}

#[derive(Clone, Copy)]
struct Added {
    to: u32,
    label: u32,
    /// Place of the next older edge of the same vertex.
    older: u32,
}

/// Vertex that a walk reached, with the label of its edge and the place of the visit before it.
#[derive(Clone, Copy)]
struct Visit {
    vertex: u32,
    label: u32,
    parent: u32,
}

const FORWARD: usize = 0;
const BACKWARD: usize = 1;

/// Graph without cycles, with a topological order. Edges that are added have labels.
pub(super) struct Order {
    sides: [Side; 2],
    pub vertices: Vec<u32>,
    /// Place of each vertex in `vertices`.
    pub places: Vec<u32>,
    /// The last walk, and whether each vertex is part of it.
    visits: Vec<Visit>,
    is_visited: Vec<bool>,
    /// Number of vertices that were visited or moved.
    pub work: u64,
}

impl Order {
    /// Order that follows `ranks` where the edges allow it; `None` if they have a cycle.
    pub(super) fn of(mut edges: Vec<(u32, u32)>, ranks: &[u32]) -> Option<Order> {
        let count = ranks.len();
        let forward = Graph::new(count, &edges);
        let vertices = forward.order_by(&|vertex| ranks[vertex as usize]);
        if vertices.len() < count {
            return None;
        }
        edges.iter_mut().for_each(|(from, to)| std::mem::swap(from, to));
        let side = |fixed| Side { fixed, newest: vec![NONE; count], added: Vec::new() };
        let sides = [forward, Graph::new(count, &edges)].map(side);
        let mut places = vec![0; count];
        (0..).zip(&vertices).for_each(|(place, vertex)| places[*vertex as usize] = place);
        let (visits, is_visited) = (Vec::new(), vec![false; count]);
        Some(Order { sides, vertices, places, visits, is_visited, work: 0 })
    }

    #[inline]
    pub(super) fn place(&self, vertex: u32) -> u32 {
        self.places[vertex as usize]
    }

    /// Labels on a path with few added edges; `None` if there is no path.
    pub(super) fn path(&mut self, from: u32, to: u32) -> Option<Vec<u32>> {
        self.walk(BACKWARD, to, from);
        let last = self.visits.iter().rfind(|it| it.vertex == from)?;
        let path = std::iter::successors(Some(last), |it| self.visits.get(it.parent as usize));
        Some(path.map(|it| it.label).filter(|label| *label != NONE).collect())
    }

    /// Adds an edge that is against the order and closes no cycle. Returns the vertices that moved
    /// past others.
    pub(super) fn add(&mut self, (from, to): (u32, u32), label: u32) -> impl Iterator<Item = u32> {
        let (start, end) = (self.place(to), self.place(from));
        self.walk(FORWARD, to, from);
        let followers = self.visits.len();
        self.walk(BACKWARD, from, to);
        let moves_back = self.visits.len() <= followers;
        if !moves_back {
            self.walk(FORWARD, to, from);
        }
        let window = &mut self.vertices[start as usize..=end as usize];
        window.sort_by_key(|vertex| self.is_visited[*vertex as usize] != moves_back);
        (start..).zip(&*window).for_each(|(place, vertex)| self.places[*vertex as usize] = place);
        self.work += window.len() as u64;
        for (side, (from, to)) in self.sides.iter_mut().zip([(from, to), (to, from)]) {
            let older = std::mem::replace(&mut side.newest[from as usize], side.added.len() as u32);
            side.added.push(Added { to, label, older });
        }
        self.visits.iter().map(|it| it.vertex)
    }

    /// Removes an edge that was added. The order stays as it is.
    pub(super) fn remove(&mut self, (from, to): (u32, u32), label: u32) {
        for (side, vertex) in self.sides.iter_mut().zip([from, to]) {
            let (mut newer, mut place) = (NONE, side.newest[vertex as usize]);
            while side.added[place as usize].label != label {
                (newer, place) = (place, side.added[place as usize].older);
            }
            let older = side.added[place as usize].older;
            match side.added.get_mut(newer as usize) {
                Some(newer) => newer.older = older,
                None => side.newest[vertex as usize] = older,
            }
        }
    }

    /// Visits the vertices between `start` and `goal` that `start` leads to, until it reaches
    /// `goal`. It follows an added edge only when no fixed one is left.
    fn walk(&mut self, side: usize, start: u32, goal: u32) {
        let (one, other) = (self.place(start), self.place(goal));
        let between = one.min(other)..=one.max(other);
        let Order { sides, places, visits, is_visited, work, .. } = self;
        visits.drain(..).for_each(|it| is_visited[it.vertex as usize] = false);
        // Returns whether the walk is over.
        let mut visit = |visits: &mut Vec<Visit>, vertex: u32, label, parent| {
            let at = vertex as usize;
            if between.contains(&places[at]) && !std::mem::replace(&mut is_visited[at], true) {
                visits.push(Visit { vertex, label, parent });
            }
            vertex == goal
        };
        let (side, mut by_fixed, mut by_added) = (&sides[side], 0, 0);
        let mut is_over = visit(visits, start, NONE, NONE);
        while !is_over && (by_added as usize) < visits.len() {
            if let Some(&Visit { vertex, .. }) = visits.get(by_fixed as usize) {
                for &to in side.fixed.successors(vertex) {
                    is_over |= visit(visits, to, NONE, by_fixed);
                }
                by_fixed += 1;
            } else {
                let mut next = side.newest[visits[by_added as usize].vertex as usize];
                while let Some(edge) = side.added.get(next as usize) {
                    is_over |= visit(visits, edge.to, edge.label, by_added);
                    next = edge.older;
                }
                by_added += 1;
            }
        }
        *work += visits.len() as u64;
    }
}
