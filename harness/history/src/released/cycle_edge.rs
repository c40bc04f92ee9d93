//! Cycles of transactions in the text of a witness, from which reports draw them.

use std::fmt;

use crate::Witness;

/// Dependency from a step of one transaction to a step of the next one. Its line in
/// [`Witness::words`] is `A: append 3 8 ──wr key 3──> B: r 3 [1 8]`, so no part may contain `──`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CycleEdge {
    /// Name of the first transaction.
    pub from: String,
    /// Step of the first transaction.
    pub from_step: String,
    /// Kind of the dependency, and its key if it has one.
    pub label: String,
    /// Name of the second transaction.
    pub to: String,
    /// Step of the second transaction.
    pub to_step: String,
}

impl CycleEdge {
    /// Largest number of edges in a cycle that is drawn.
    pub const DRAWN_MAX: usize = 12;

    fn read(line: &str) -> Option<CycleEdge> {
        let (first, rest) = line.trim_start().split_once(" ──")?;
        let (label, second) = rest.split_once("──> ")?;
        let ((from, from_step), (to, to_step)) =
            (first.split_once(": ")?, second.split_once(": ")?);
        let [from, from_step, label, to, to_step] =
            [from, from_step, label, to, to_step].map(str::to_owned);
        Some(CycleEdge { from, from_step, label, to, to_step })
    }
}

impl fmt::Display for CycleEdge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let CycleEdge { from, from_step, label, to, to_step } = self;
        write!(f, "  {from}: {from_step} ──{label}──> {to}: {to_step}")
    }
}

impl Witness {
    /// Line of [`Witness::words`] after which the edges of a cycle follow.
    pub const CYCLE: &str = "Cycle:";

    /// Edges of the witness's cycle, in order; empty if it has none, or more than
    /// [`CycleEdge::DRAWN_MAX`].
    pub fn cycle(&self) -> Vec<CycleEdge> {
        let lines = self.words.iter().skip_while(|line| *line != Witness::CYCLE).skip(1);
        let edges = lines.map_while(|line| CycleEdge::read(line)).take(CycleEdge::DRAWN_MAX + 1);
        Some(edges.collect::<Vec<_>>())
            .filter(|it| it.len() <= CycleEdge::DRAWN_MAX)
            .unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edge_is_read_back_from_its_line() {
        let [from, from_step, label, to, to_step] =
            ["A", "w \"a: b\" 1", "wr key \"a: b\"", "B1", "r \"a: b\" 1"].map(str::to_owned);
        let edge = CycleEdge { from, from_step, label, to, to_step };
        assert_eq!(CycleEdge::read(&edge.to_string()), Some(edge));
        assert_eq!(CycleEdge::read("Then:"), None);
    }
}
