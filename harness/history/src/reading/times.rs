//! Times of entries in any notation: nanoseconds, seconds, dates or none.
//!
//! Integers are nanoseconds, as Jepsen writes them. If any time in the file has a fraction, all
//! numbers are seconds. An invalid time counts as missing, because times do not define the order of
//! events.

use super::decimal::Decimal;
use crate::{Event, History, Nanos};

/// Smallest time that is read as nanoseconds since 1970 instead of since the start of a run: a
/// moment in the year 2001.
const EPOCH_MIN: u64 = 1_000_000_000_000_000_000;

const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// The time field of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimeField {
    /// An integer: nanoseconds or seconds.
    Whole(i64),
    /// Nanoseconds, converted from seconds with a fraction.
    Fraction(i64),
    /// Nanoseconds since 1970, converted from a date.
    Date(i64),
}

impl TimeField {
    /// Parses a number, or a date in ISO 8601.
    pub(super) fn parse(text: &str) -> Option<TimeField> {
        let Some(decimal) = Decimal::parse(text) else { return date(text).map(TimeField::Date) };
        match decimal.whole() {
            Some(whole) => whole.parse().ok().map(TimeField::Whole),
            None => decimal.nanos().map(TimeField::Fraction),
        }
    }
}

/// Unit of a file's times as far as known, and the time of the last entry.
#[derive(Debug, Default)]
pub(super) struct Times {
    /// Number of events before the first time with a fraction; `None` until then.
    whole_until: Option<usize>,
    last: Option<Nanos>,
    /// True if any entry had a time.
    pub(super) is_timed: bool,
}

impl Times {
    /// Converts the time of an entry that follows `events` events; `None` if it has no time. Jepsen
    /// writes -1 for a missing time.
    pub(super) fn time_of(&mut self, moment: Option<TimeField>, events: usize) -> Option<Nanos> {
        let moment = moment.filter(|moment| *moment != TimeField::Whole(-1))?;
        self.is_timed = true;
        if matches!(moment, TimeField::Fraction(_)) && self.whole_until.is_none() {
            self.whole_until = Some(events);
            self.last = self.last.map(in_seconds);
        }
        Some(self.resolve(moment))
    }

    /// Converts a time to nanoseconds, in the unit that is known so far.
    pub(super) fn resolve(&self, moment: TimeField) -> Nanos {
        let nanos = match moment {
            TimeField::Whole(number) if self.whole_until.is_some() => {
                number.saturating_mul(NANOS_PER_SECOND)
            }
            TimeField::Whole(number) | TimeField::Fraction(number) | TimeField::Date(number) => {
                number
            }
        };
        Nanos(u64::try_from(nanos).unwrap_or(0))
    }

    /// Follows a removal of events. `moved` gives the new position for an old one.
    pub(super) fn move_events(&mut self, moved: &dyn Fn(usize) -> usize) {
        self.whole_until = self.whole_until.map(moved);
    }

    /// Time of the previous entry.
    pub(super) const fn last(&self) -> Option<Nanos> {
        self.last
    }

    /// Records the time of an entry.
    pub(super) const fn set_last(&mut self, time: Nanos) {
        self.last = Some(time);
    }

    /// Converts all events to the same unit. Returns the time in the file that becomes 0. O(events)
    /// if times have fractions or count from 1970, otherwise O(1).
    pub(super) fn settle(&self, history: &mut History) -> Nanos {
        let is_since_1970 = |event: &Event| event.time.0 >= EPOCH_MIN;
        if self.whole_until.is_none() && !history.events().first().is_some_and(is_since_1970) {
            return Nanos::ZERO;
        }
        let events = history.events_mut();
        for event in &mut events[..self.whole_until.unwrap_or(0)] {
            event.time = in_seconds(event.time);
        }
        let first = events.iter().map(|event| event.time).min().unwrap_or(Nanos::ZERO);
        if first.0 < EPOCH_MIN {
            return Nanos::ZERO;
        }
        for event in events {
            event.time = event.time.since(first);
        }
        first
    }
}

const fn in_seconds(time: Nanos) -> Nanos {
    time.times(NANOS_PER_SECOND as u64)
}

/// Converts a date such as `2024-01-31T12:00:00.5+01:00` to nanoseconds since 1970. The default
/// time zone is UTC.
fn date(text: &str) -> Option<i64> {
    let (day, clock) = text.trim().split_once(['T', 't', ' '])?;
    let mut parts = day.splitn(3, '-').map(|part| number(part, 4));
    let (year, month, day) = (parts.next()??, parts.next()??, parts.next()??);
    let zone = clock.find(['Z', 'z', '+', '-', ' ']).unwrap_or(clock.len());
    let (clock, zone) = clock.split_at(zone);
    let (clock, fraction) = clock.split_once(['.', ',']).unwrap_or((clock, "0"));
    let mut parts = clock.splitn(3, ':').map(|part| number(part, 2));
    let (hour, minute) = (parts.next()??, parts.next()??);
    let second = parts.next().unwrap_or(Some(0))?;
    let is_date = (1..=12).contains(&month) && (1..=31).contains(&day);
    if !is_date || hour > 24 || minute > 59 || second > 60 {
        return None;
    }
    let seconds = days(year, month, day) * 86_400 + hour * 3_600 + minute * 60 + second;
    let fraction = Decimal::parse(&format!("0.{fraction}"))?.nanos()?;
    (seconds - offset(zone.trim())?).checked_mul(NANOS_PER_SECOND)?.checked_add(fraction)
}

/// Offset of a time zone from UTC in seconds: `Z`, `+01:00`, `+0100`, `-05`.
fn offset(zone: &str) -> Option<i64> {
    let sign = match zone.chars().next() {
        None | Some('Z' | 'z') => return (zone.len() <= 1).then_some(0),
        Some('+') => 1,
        Some('-') => -1,
        Some(_) => return None,
    };
    let digits = zone[1..].replace(':', "");
    let (hours, minutes) = digits.split_at_checked(2)?;
    let minutes = if minutes.is_empty() { 0 } else { number(minutes, 2)? };
    Some(sign * (number(hours, 2)? * 3_600 + minutes * 60))
}

/// Parses a number of at most `length` digits.
fn number(text: &str, length: usize) -> Option<i64> {
    let is_number = text.len() <= length && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { text.parse().ok() } else { None }
}

/// Days since 1970-01-01 in the Gregorian calendar. The calculation starts years in March, so that
/// a leap day is the last day of its year.
const fn days(year: i64, month: i64, day: i64) -> i64 {
    let year = if month <= 2 { year - 1 } else { year };
    let month = (month + 9) % 12;
    let leap_days = year / 4 - year / 100 + year / 400;
    // Five months from March on have 153 days. There are 719,468 days from the year 0 to 1970.
    year * 365 + leap_days + (153 * month + 2) / 5 + day - 1 - 719_468
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_dates_are_read_as_times() {
        use TimeField::{Date, Fraction, Whole};
        let base = 1_706_702_400 * NANOS_PER_SECOND;
        for (text, moment) in [
            ("104882311", Some(Whole(104_882_311))),
            ("-1", Some(Whole(-1))),
            ("3.0", Some(Whole(3))),
            ("1.25", Some(Fraction(1_250_000_000))),
            ("1970-01-01T00:00:00Z", Some(Date(0))),
            ("2024-01-31T12:00:00Z", Some(Date(base))),
            ("2024-01-31 12:00:00.000000001", Some(Date(base + 1))),
            ("2024-01-31T12:00:00,5 +0000", Some(Date(base + 500_000_000))),
            ("2024-01-31T13:00+01:00", Some(Date(base))),
            ("2024-01-31T07:00:00-05", Some(Date(base))),
            (
                "2024-02-29T00:00:00Z",
                Some(Date(base + 28 * 86_400 * NANOS_PER_SECOND + 43_200_000_000_000)),
            ),
            ("2024-13-01T00:00:00Z", None),
            ("2024-01-31", None),
            ("9999999-01-01T00:00Z", None),
            ("noon", None),
            ("", None),
        ] {
            assert_eq!(TimeField::parse(text), moment, "{text}");
        }
    }
}
