//! Coverage marks that the nodes of a run have reached.

use std::collections::BTreeSet;

use tribunal_history::{CoverageMark, Digest, Note, Suspicion};

/// Reached marks, each with the digest of its name. Nodes report a few marks for most operations,
/// so the name of each is read only once. The protocols bound the number of marks.
#[derive(Debug, Default)]
pub(crate) struct ReachedMarks(Vec<(CoverageMark, Digest)>);

impl ReachedMarks {
    /// Adds a mark, unless it stands for a [`Suspicion`]. Returns the digest of its name.
    pub(crate) fn add(&mut self, mark: CoverageMark) -> Digest {
        if let Some((_, digest)) = self.0.iter().find(|(known, _)| *known == mark) {
            return *digest;
        }
        let digest = Digest::of(mark.name().as_bytes());
        if Suspicion::read(&Note::Mark(mark)).is_none() {
            self.0.push((mark, digest));
        }
        digest
    }

    pub(crate) fn into_set(self) -> BTreeSet<CoverageMark> {
        self.0.into_iter().map(|(mark, _)| mark).collect()
    }
}
