//! Sets of the pages of a file.

use std::collections::BTreeMap;
use std::ops::Range;

/// Bytes of a page.
pub(super) const PAGE: u64 = 4096;

/// Bytes that a device writes atomically.
pub(crate) const SECTOR: u64 = 512;

/// Whether a page, or a part of one, has only zeros.
pub(super) fn is_zero(bytes: &[u8]) -> bool {
    [0; PAGE as usize].starts_with(bytes)
}

/// Splits `bytes` at the borders of pages.
pub(super) fn parts(bytes: Range<u64>) -> impl Iterator<Item = Range<u64>> {
    touched(&bytes).map(move |it| bytes.start.max(it * PAGE)..bytes.end.min((it + 1) * PAGE))
}

/// Numbers of the pages that contain any of `bytes`.
pub(super) fn touched(bytes: &Range<u64>) -> Range<u64> {
    if bytes.is_empty() { 0..0 } else { bytes.start / PAGE..bytes.end.div_ceil(PAGE) }
}

/// Set of page numbers, as a map from the start of each run to its end.
#[derive(Clone, Default)]
pub(super) struct Pages(BTreeMap<u64, u64>);

impl Pages {
    pub(super) fn runs(&self) -> impl Iterator<Item = Range<u64>> {
        self.0.iter().map(|(start, end)| *start..*end)
    }

    pub(super) fn count(&self) -> u64 {
        self.runs().map(|run| run.end - run.start).sum()
    }

    fn last_before(&self, page: u64) -> Option<Range<u64>> {
        self.0.range(..page).next_back().map(|(start, end)| *start..*end)
    }

    pub(super) fn has(&self, page: u64) -> bool {
        self.last_before(page + 1).is_some_and(|run| run.end > page)
    }

    /// Counts those of `pages` that are not in the set.
    pub(super) fn missing(&self, pages: Range<u64>) -> u64 {
        pages.filter(|page| !self.has(*page)).count() as u64
    }

    pub(super) fn insert(&mut self, mut pages: Range<u64>) {
        while let Some(run) = self.last_before(pages.end + 1).filter(|it| it.end >= pages.start) {
            self.0.remove(&run.start);
            pages = pages.start.min(run.start)..pages.end.max(run.end);
        }
        self.0.insert(pages.start, pages.end);
    }

    /// Removes the pages that lie wholly in `bytes`, and returns their number.
    pub(super) fn remove_within(&mut self, bytes: Range<u64>) -> u64 {
        let (start, end) = (bytes.start.div_ceil(PAGE), bytes.end / PAGE);
        let mut count = 0;
        while let Some(run) = self.last_before(end).filter(|it| start < end && it.end > start) {
            self.0.remove(&run.start);
            count += run.end.min(end) - run.start.max(start);
            if run.start < start {
                self.0.insert(run.start, start);
            }
            if run.end > end {
                self.0.insert(end, run.end);
            }
        }
        count
    }
}
