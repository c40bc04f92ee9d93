//! Opinions of failure detectors, as nodes report them.

use crate::{CoverageMark, NodeId, Note};

/// Opinion of a node's failure detector about another node.
///
/// A node reports its first opinion when it begins to monitor the other node, and later each
/// change. The note is a [`CoverageMark`] such as `suspects-n2` or `trusts-n2`, because a new
/// variant of [`Note`] would break programs that match on it. Such a mark does not count for the
/// coverage of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Suspicion {
    /// Node that the detector monitors.
    pub node: NodeId,
    /// Whether the detector considers the node crashed.
    pub is_suspected: bool,
}

const SUSPECTS: &str = "suspects-";
const TRUSTS: &str = "trusts-";

impl Suspicion {
    /// The note that reports this opinion.
    pub fn note(self) -> Note {
        let word = if self.is_suspected { SUSPECTS } else { TRUSTS };
        let mark = CoverageMark::read(&format!("{word}{}", self.node));
        Note::Mark(mark.expect("invariant: the longest name, suspects-n65535, is a valid mark"))
    }

    /// The opinion that a note reports; `None` for any other note.
    pub fn read(note: &Note) -> Option<Suspicion> {
        let Note::Mark(mark) = note else { return None };
        let (node, is_suspected) = match mark.name().strip_prefix(SUSPECTS) {
            Some(node) => (node, true),
            None => (mark.name().strip_prefix(TRUSTS)?, false),
        };
        Some(Suspicion { node: node.parse().ok()?, is_suspected })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_opinion_is_read_back_from_its_note() {
        for (node, is_suspected) in [(NodeId(1), true), (NodeId(u16::MAX), false)] {
            let suspicion = Suspicion { node, is_suspected };
            assert_eq!(Suspicion::read(&suspicion.note()), Some(suspicion));
        }
        let note = Suspicion { node: NodeId(2), is_suspected: true }.note();
        assert_eq!(note, Note::Mark(CoverageMark::new("suspects-n2")));
        for other in ["trusts-all", "suspects-n0", "election-won"] {
            assert_eq!(Suspicion::read(&Note::Mark(CoverageMark::new(other))), None, "{other}");
        }
    }
}
