//! Messages that retention has removed, as far as the polls say where their partitions now begin.
//!
//! The history does not show when they went. A poll of one partition says so itself. No consumer
//! had to get them at any time. A poll from a position may have a hole below the beginning, because
//! libraries fetch ahead.

use super::steps::{Batch, Origin, Sent, Steps};

/// Beginning of a partition after retention.
#[derive(Clone, Copy)]
pub(super) struct LogStart {
    /// Highest offset that a poll gave.
    offset: i64,
    /// End of the last poll that gave one.
    told: u32,
}

impl Steps<'_> {
    pub(super) fn collect_log_starts(&mut self) {
        let mut starts = std::mem::take(&mut self.log_starts);
        for (call, batch) in self.batches() {
            let (Some(offset), told) = (batch.log_start, self.ended[call as usize]) else {
                continue;
            };
            let start = starts.entry(batch.partition).or_insert(LogStart { offset, told });
            *start = LogStart { offset: start.offset.max(offset), told: start.told.max(told) };
        }
        self.log_starts = starts;
    }

    /// Lowest offset of the partition that retention has certainly kept.
    pub(super) fn kept_from(&self, partition: u32) -> i64 {
        self.log_starts.get(&partition).map_or(i64::MIN, |start| start.offset)
    }

    /// Lowest offset that this answer could not leave out.
    pub(super) fn kept_for(&self, batch: &Batch) -> i64 {
        match batch.origin {
            Origin::Position => self.kept_from(batch.partition),
            Origin::Start | Origin::Offset(_) => batch.log_start.unwrap_or(i64::MIN),
        }
    }

    /// Whether retention may have removed the message of this send.
    pub(super) fn may_be_removed(&self, send: &Sent) -> bool {
        self.log_starts.get(&send.partition).is_some_and(|start| {
            self.call(send.call).invoked < start.told
                && send.offset.is_none_or(|it| it < start.offset)
        })
    }
}
