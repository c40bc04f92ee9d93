//! Buffers in tracees for translated arguments. The program's own `timespec` never changes, because
//! other threads may read it.

use super::tracee::Tracee;
use crate::gap::GapKind;
use crate::shared::page::Page;
use crate::stub;

/// Allocator of the buffers, which have the same addresses in all processes.
#[derive(Default)]
pub(super) struct Buffers {
    count: u64,
    free: Vec<u64>,
}

/// Translated value of an argument.
pub(super) enum Translation {
    Pointer { argument: usize, words: Vec<u64> },
    Number { argument: usize, value: u64 },
}

/// Argument that is replaced until its call returns.
pub(super) struct Redirection {
    argument: usize,
    original: u64,
    buffer: Option<u64>,
}

impl Buffers {
    pub(super) fn redirect(
        &mut self,
        tracee: &mut Tracee,
        page: &Page,
        to: Translation,
    ) -> Option<Redirection> {
        let (argument, value, buffer) = match to {
            Translation::Number { argument, value } => (argument, value, None),
            Translation::Pointer { argument, words } => {
                let buffer = self.fill(tracee, page, &words)?;
                (argument, buffer, Some(buffer))
            }
        };
        let original = tracee.arguments()[argument];
        tracee.set_argument(argument, value);
        tracee.store();
        page.count_translation();
        Some(Redirection { argument, original, buffer })
    }

    /// Takes a buffer and writes `words` to it, or counts a gap.
    fn fill(&mut self, tracee: &Tracee, page: &Page, words: &[u64]) -> Option<u64> {
        let unused = stub::BUFFERS + self.count * stub::BUFFER_SIZE;
        if self.free.is_empty() && unused < stub::END {
            self.count += 1;
            self.free.push(unused);
        }
        let Some(buffer) = self.free.pop_if(|it| tracee.write(*it, words).is_some()) else {
            let kind = if self.free.is_empty() { GapKind::Limit } else { GapKind::Unreachable };
            tracee.count_gap(page, kind);
            return None;
        };
        Some(buffer)
    }

    /// Gives the register its old value, which compiled code relies on.
    pub(super) fn restore(&mut self, tracee: &mut Tracee, redirection: Redirection) {
        tracee.set_argument(redirection.argument, redirection.original);
        tracee.store();
        self.release(redirection);
    }

    pub(super) fn release(&mut self, redirection: Redirection) {
        self.free.extend(redirection.buffer);
    }
}
