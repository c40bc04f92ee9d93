//! Stalls of the machine, during which the nodes may have paused too.

use serde::{Deserialize, Serialize};
use tribunal_history::{FaultFamily, FaultProfile, FaultRecord, Nanos, Record};

use crate::OnlineViolation;

/// One or several times in which the kernel did not schedule the driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stall {
    /// Time before which there was certainly none.
    pub(super) began: Nanos,
    #[serde(rename = "lasted")]
    pub(super) longest: Nanos,
}

impl Stall {
    /// Longest delay that is no stall: half of the default election timeout.
    pub(crate) const GAP_MAX: Nanos = Nanos::from_millis(250);

    /// Whether it can change the verdict: neither an injected pause nor a monitor's alarm came
    /// first. The time of a finding proves less, because its cause may be later.
    pub fn matters(&self, record: &Record, alarm: Option<&OnlineViolation>) -> bool {
        let is_earlier = |fault: &&FaultRecord| fault.begun.is_some_and(|it| it <= self.began);
        !has_pause(record.faults.iter().filter(is_earlier))
            && alarm.is_none_or(|alarm| alarm.time >= self.began)
    }
}

/// Whether one of these faults paused a node.
fn has_pause<'a>(faults: impl IntoIterator<Item = &'a FaultRecord>) -> bool {
    FaultProfile::recorded(faults).families.contains(&FaultFamily::Pause)
}
