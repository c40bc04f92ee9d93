//! Unit of the times in a history.

use serde::{Deserialize, Serialize};

use crate::{Nanos, with_thousands};

/// Unit of the times in a history. If a file contains no times, line or event numbers replace them
/// and show only the order of entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TimeBase {
    /// Nanoseconds since the start of the run.
    #[default]
    Time,
    /// Line numbers of the file, from 1, because the file contains no times.
    Lines,
    /// Event numbers, from 1, because the file contains no times and several entries may share a
    /// line.
    Events,
}

impl TimeBase {
    /// Returns true if the unit is nanoseconds.
    pub fn is_time(self) -> bool {
        self == TimeBase::Time
    }

    /// Formats an instant: `31.204 s`, `line 7`, `event 7`.
    pub fn instant(self, at: Nanos) -> String {
        match self {
            TimeBase::Time => seconds(at),
            TimeBase::Lines => format!("line {}", with_thousands(at.0)),
            TimeBase::Events => format!("event {}", with_thousands(at.0)),
        }
    }

    /// Formats a period: `from 30.911 s to 31.204 s`, `from line 3 on`.
    pub fn stretch(self, from: Nanos, to: Option<Nanos>) -> String {
        match to {
            Some(to) => format!("from {} to {}", self.instant(from), self.instant(to)),
            None => format!("from {} on", self.instant(from)),
        }
    }

    /// Formats the time from `earlier` to `later` with a trailing space: `148 ms `. Empty if
    /// `later` is not after `earlier`, or if the unit is not nanoseconds.
    pub fn gap(self, earlier: Nanos, later: Nanos) -> String {
        match later.since(earlier) {
            gap if gap > Nanos::ZERO && self.is_time() => format!("{gap} "),
            _ => String::new(),
        }
    }
}

fn seconds(time: Nanos) -> String {
    let millis = time.as_millis();
    format!("{}.{:03} s", millis / 1_000, millis % 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_numbers_are_not_formatted_as_seconds() {
        let (from, to) = (Nanos(3), Nanos(1_234_567));
        assert_eq!(TimeBase::Time.stretch(from, Some(to)), "from 0.000 s to 0.001 s");
        assert_eq!(TimeBase::Lines.stretch(from, Some(to)), "from line 3 to line 1,234,567");
        assert_eq!(TimeBase::Events.stretch(from, None), "from event 3 on");
        assert_eq!(TimeBase::Time.gap(from, Nanos(2_000_003)), "2.00 ms ");
        assert_eq!(TimeBase::Time.gap(to, from), "");
        assert_eq!(TimeBase::Lines.gap(from, to), "");
    }
}
