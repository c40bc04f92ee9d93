//! The table `[times]` of `system.toml`.

use tribunal_history::Nanos;

use super::file::{Text, Times};
use super::problem::{FolderError, Source};
use crate::{Failover, SystemTimes};

/// Checks the table.
///
/// # Errors
/// If a value is no time, or out of range.
pub(super) fn read(times: &Times, source: Source<'_>) -> Result<SystemTimes, FolderError> {
    let time = |text: &Text| {
        let time = humantime::parse_duration(text.get_ref()).ok().map(Nanos::from);
        let possible = Nanos::from_millis(10)..=Nanos::from_secs(3_600);
        time.filter(|time| possible.contains(time)).ok_or_else(|| {
            let message = format!("'{}' is no time from 10ms to 1h", text.get_ref());
            source.error(text.span(), message, "write it as \"10s\"; failover may be \"never\"")
        })
    };
    Ok(SystemTimes {
        notice: times.notice.as_ref().map(time).transpose()?,
        failover: match &times.failover {
            None => Failover::Unstated,
            Some(text) if text.get_ref() == "never" => Failover::Never,
            Some(text) => Failover::After(time(text)?),
        },
        recovery: times.recovery.as_ref().map(time).transpose()?,
    })
}
