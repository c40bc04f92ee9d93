//! Kind of a line in a log, and its stored form.
//!
//! The kind is stored in the line itself. It then survives cuts and masked copies of the log, and
//! tells a reader why the line is no violation.

const MARK: &[u8] = b" [tribunal: a fault asked for this]";
/// End of an ordinary line that has the mark already, because its program has quoted a log.
const QUOTED: &[u8] = b" [quoted]";

/// Meaning that Tribunal gave to a line when it arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineKind {
    /// Its text decides whether it is fatal.
    Ordinary,
    /// It announces a crash that a fault has asked for.
    ExpectedCrash,
}

impl LineKind {
    /// Kind of a stored line.
    pub fn of(stored: &[u8]) -> LineKind {
        let is_marked = stored.trim_ascii_end().ends_with(MARK);
        if is_marked { LineKind::ExpectedCrash } else { LineKind::Ordinary }
    }

    /// Appends a line so that [`LineKind::of`] returns this kind, whatever the line says.
    pub(super) fn store(self, line: &[u8], log: &mut Vec<u8>) {
        let end = match (self, LineKind::of(line)) {
            (LineKind::ExpectedCrash, _) => MARK,
            (LineKind::Ordinary, LineKind::ExpectedCrash) => QUOTED,
            (LineKind::Ordinary, LineKind::Ordinary) => return log.extend_from_slice(line),
        };
        log.extend([line.trim_ascii_end(), end, b"\n"].concat());
    }
}
