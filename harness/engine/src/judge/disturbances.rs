//! Things that happened to the nodes although no fault asked for them.

use serde::{Deserialize, Serialize};
use tribunal_history::{Check, FaultFamily, FaultRecord, Nanos};

use super::stall::Stall;

/// Largest number of stalls that a run records. Later ones can explain nothing more than these.
const STALLS_MAX: usize = 1_000;
/// Largest number of stalls that a report names.
const SHOWN_MAX: usize = 5;

/// Stalls of the machine, and calls that clocks and disks could not follow. Each may explain a
/// later violation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Disturbances {
    /// In order of time.
    pub(super) stalls: Vec<Stall>,
    /// Time from which a node may have read another clock than its faults gave it.
    pub(super) clock_gap: Option<Nanos>,
    /// Time from which a call may have failed, or data may have been lost, by Tribunal's fault.
    pub(super) data_gap: Option<Nanos>,
    /// Whether a virtual world may have answered a call unlike Linux, which can stop a program.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_inexact_calls: bool,
    /// Whether the stalls are those of single threads, which the plan of a virtual run has held.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_holds: bool,
}

impl Disturbances {
    /// Records holds that count as pauses, each with its beginning and its length.
    pub(crate) fn note_holds(&mut self, holds: &[(Nanos, Nanos)]) {
        self.has_holds |= !holds.is_empty();
        self.stalls.extend(holds.iter().map(|&(began, longest)| Stall { began, longest }));
        self.stalls.sort_by_key(|it| it.began);
    }

    /// Records a delay of the driver at some time after `since`, if it is long enough.
    pub(crate) fn note_delay(&mut self, since: Nanos, delay: Nanos) {
        if delay > Stall::GAP_MAX && self.stalls.len() < STALLS_MAX {
            self.stalls.push(Stall { began: since, longest: delay });
        }
    }

    /// Records a gap that is harmless until the first clock fault.
    pub(crate) fn note_clock_gap(&mut self, faults: &[FaultRecord]) {
        self.clock_gap = first_of(faults, &[FaultFamily::Clock]).or(Some(Nanos::ZERO));
    }

    /// Records a gap that is harmless until a disk drops what it takes for unsynced.
    pub(crate) fn note_sync_gap(&mut self, faults: &[FaultRecord]) {
        let dropping = [FaultFamily::Power, FaultFamily::Disk, FaultFamily::DiskLoss];
        if let Some(since) = first_of(faults, &dropping) {
            self.note_data_gap(since);
        }
    }

    /// Records a gap that can have any effect from this time on.
    pub(crate) fn note_data_gap(&mut self, since: Nanos) {
        self.data_gap = Some(self.data_gap.map_or(since, |known| known.min(since)));
    }

    /// All stalls as one: the time of the first, and the length of the longest.
    pub fn stall(&self) -> Option<Stall> {
        let longest = self.stalls.iter().map(|it| it.longest).max()?;
        Some(Stall { began: self.stalls[0].began, longest })
    }

    /// Time of the first disturbance of each kind.
    pub(super) fn beginnings(&self) -> impl Iterator<Item = Nanos> {
        [self.stalls.first().map(|it| it.began), self.clock_gap, self.data_gap]
            .into_iter()
            .flatten()
    }

    /// Text such as `265 ms at 3.10 s, 400 ms at 9.00 s`.
    pub(super) fn stalls_text(&self) -> String {
        let shown = self.stalls.iter().take(SHOWN_MAX);
        let mut texts: Vec<_> = shown.map(|it| format!("{} at {}", it.longest, it.began)).collect();
        if self.stalls.len() > SHOWN_MAX {
            texts.push(format!("and {} more times", self.stalls.len() - SHOWN_MAX));
        }
        texts.join(", ")
    }

    /// Row of the health table; `None` without stalls.
    pub(crate) fn row(&self) -> Option<Check> {
        (!self.stalls.is_empty()).then(|| Check {
            name: "stalls".into(),
            passed: None,
            figure: self.stalls_text(),
            remedy: String::new(),
            shared: false,
        })
    }
}

fn first_of(faults: &[FaultRecord], families: &[FaultFamily]) -> Option<Nanos> {
    faults.iter().filter(|it| families.contains(&it.planned.family)).filter_map(|it| it.begun).min()
}
