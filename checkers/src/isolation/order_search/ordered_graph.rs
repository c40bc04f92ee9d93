//! Graph without cycles that keeps a topological order while edges come and go.
//!
//! A new edge moves only vertices between its two ends (Marchetti-Spaccamela, Nanni and Rohnert,
//! *Maintaining a Topological Order under Edge Insertions*, 1996).

use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::graph::Graph;
use crate::isolation::groups::NONE;

/// Memory for each added edge in bytes.
const ARROW_BYTES: u64 = 2 * size_of::<(Arrow, u32)>() as u64;

/// Edge of the graph.
#[derive(Clone, Copy, Debug)]
pub(super) struct Arrow {
    pub from: u32,
    pub to: u32,
    /// Decision that added the edge; [`NONE`] for an edge of the first graph.
    pub decision: u32,
    /// Read from which an added anti-dependency starts; otherwise [`NONE`].
    pub read: u32,
}

pub(super) struct OrderedGraph<'a> {
    first: &'a Graph,
    /// Added edges, each with the place of the one added before it at the same source.
    added: Vec<(Arrow, u32)>,
    /// For each vertex, the place of its newest edge in `added`.
    newest: Vec<u32>,
    /// Whether the edges of each decision are removed.
    is_removed: Vec<bool>,
    order: Vec<u32>,
    position: Vec<u32>,
    /// Lowest position that has changed.
    first_moved: u32,
    /// Edges by which the last search reached vertices, in order, each with the place of the edge
    /// before it. The first one stands for the start.
    reached: Vec<(Arrow, u32)>,
    /// For each vertex, its place in `reached`, if the edge there leads to it.
    places: Vec<u32>,
}

impl<'a> OrderedGraph<'a> {
    /// `order` is a topological order of `first`.
    pub(super) fn new(first: &'a Graph, order: Vec<u32>) -> OrderedGraph<'a> {
        let mut position = vec![0; order.len()];
        for (place, vertex) in (0..).zip(&order) {
            position[*vertex as usize] = place;
        }
        OrderedGraph {
            first,
            added: Vec::new(),
            newest: vec![NONE; order.len()],
            is_removed: Vec::new(),
            places: vec![NONE; order.len()],
            order,
            position,
            first_moved: NONE,
            reached: Vec::new(),
        }
    }

    /// Number of vertices.
    pub(super) const fn len(&self) -> usize {
        self.order.len()
    }

    pub(super) fn into_order(self) -> Vec<u32> {
        self.order
    }

    pub(super) fn vertex_at(&self, position: u32) -> Option<u32> {
        self.order.get(position as usize).copied()
    }

    /// Lowest position that has changed since the last call; [`NONE`] if none has.
    pub(super) const fn take_first_moved(&mut self) -> u32 {
        std::mem::replace(&mut self.first_moved, NONE)
    }

    /// Number of positions by which an edge points backwards; 0 if it agrees with the order.
    pub(super) fn backward_by(&self, arrow: &Arrow) -> u32 {
        self.position[arrow.from as usize].saturating_sub(self.position[arrow.to as usize])
    }

    /// Cycle that one of these edges would close. They must have the same target.
    pub(super) fn cycle_with(
        &mut self,
        arrows: &[Arrow],
        meter: &Meter<'_>,
    ) -> Result<Option<Vec<Arrow>>, Obstacle> {
        if self.reach(arrows, meter)?.is_none() {
            return Ok(None);
        }
        let closing = arrows.iter().filter_map(|arrow| Some((self.place_of(arrow.from)?, arrow)));
        let Some((mut place, last)) = closing.min_by_key(|(place, _)| *place) else {
            return Ok(None);
        };
        let mut cycle = vec![*last];
        while place != 0 {
            let (arrow, before) = self.reached[place as usize];
            cycle.push(arrow);
            place = before;
        }
        cycle.reverse();
        Ok(Some(cycle))
    }

    /// Adds edges that have the same target and close no cycle.
    pub(super) fn add(&mut self, arrows: &[Arrow], meter: &Meter<'_>) -> Result<(), Obstacle> {
        meter.reserve(arrows.len() as u64 * ARROW_BYTES)?;
        if let Some((start, end)) = self.reach(arrows, meter)? {
            meter.visit(u64::from(end - start))?;
            // All that the target leads to moves behind the last source.
            let window = self.order[start as usize..=end as usize].iter().copied();
            let (moved, mut sorted): (Vec<u32>, Vec<u32>) =
                window.partition(|vertex| self.place_of(*vertex).is_some());
            sorted.extend(moved);
            for (position, vertex) in (start..).zip(sorted) {
                self.order[position as usize] = vertex;
                self.position[vertex as usize] = position;
            }
            self.first_moved = self.first_moved.min(start);
        }
        for arrow in arrows {
            let place = self.added.len() as u32;
            self.added
                .push((*arrow, std::mem::replace(&mut self.newest[arrow.from as usize], place)));
        }
        Ok(())
    }

    /// Removes the edges of a decision. The order stays topological.
    pub(super) fn remove(&mut self, decision: u32) {
        let decision = decision as usize;
        self.is_removed.resize(self.is_removed.len().max(decision + 1), false);
        self.is_removed[decision] = true;
    }

    #[inline]
    pub(super) fn is_removed(&self, decision: u32) -> bool {
        self.is_removed.get(decision as usize) == Some(&true)
    }

    #[inline]
    fn place_of(&self, vertex: u32) -> Option<u32> {
        let place = self.places[vertex as usize];
        self.reached.get(place as usize).filter(|(arrow, _)| arrow.to == vertex).map(|_| place)
    }

    /// Searches breadth first from the target of these edges, up to the position of their last
    /// source. Returns these two positions; `None` if all edges agree with the order.
    fn reach(
        &mut self,
        arrows: &[Arrow],
        meter: &Meter<'_>,
    ) -> Result<Option<(u32, u32)>, Obstacle> {
        let longest = arrows.iter().max_by_key(|arrow| self.backward_by(arrow));
        let Some(&longest) = longest.filter(|arrow| self.backward_by(arrow) > 0) else {
            return Ok(None);
        };
        let end = self.position[longest.from as usize];
        self.reached.clear();
        self.follow(longest, NONE, end);
        let mut place = 0;
        while let Some(&(Arrow { to: from, .. }, _)) = self.reached.get(place as usize) {
            let (first, mut count) = (self.first, 1);
            for &to in first.successors(from) {
                self.follow(Arrow { from, to, decision: NONE, read: NONE }, place, end);
            }
            let mut next = self.newest[from as usize];
            while let Some(&(arrow, before)) = self.added.get(next as usize) {
                if !self.is_removed(arrow.decision) {
                    self.follow(arrow, place, end);
                }
                (next, count) = (before, count + 1);
            }
            meter.visit(count + first.successors(from).len() as u64 / 8)?;
            place += 1;
        }
        Ok(Some((self.position[longest.to as usize], end)))
    }

    #[inline]
    fn follow(&mut self, arrow: Arrow, before: u32, end: u32) {
        if self.position[arrow.to as usize] <= end && self.place_of(arrow.to).is_none() {
            self.places[arrow.to as usize] = self.reached.len() as u32;
            self.reached.push((arrow, before));
        }
    }
}
