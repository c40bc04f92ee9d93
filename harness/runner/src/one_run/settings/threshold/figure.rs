//! Figures that thresholds can limit, and their units.

use tribunal_history::{Nanos, RunFigures};
use tribunal_reports::Grade;

use crate::one_run::settings::parse_time_with_unit;

/// Parts per million in one percent.
pub(super) const PPM_PER_PERCENT: u64 = 10_000;
/// Units of a limit in one message, one millisecond or the whole share of a grade.
pub(super) const MILLION: u32 = 1_000_000;

/// Figure of a run that a threshold limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Figure {
    Recovery,
    P50,
    P99,
    Ok,
    Throughput,
    /// Share of the runs of a batch whose verdict is *unknown*. A single run is a batch of one.
    Unknown,
    Grade(Grade),
}

pub(super) const FIGURES: [(&str, Figure); 12] = [
    ("recovery", Figure::Recovery),
    ("p50", Figure::P50),
    ("p99", Figure::P99),
    ("ok", Figure::Ok),
    ("throughput", Figure::Throughput),
    ("unknown", Figure::Unknown),
    ("availability", Figure::Grade(Grade::Availability)),
    ("msgs-per-op", Figure::Grade(Grade::MessagesPerOperation)),
    ("stable-p50", Figure::Grade(Grade::Stable(50))),
    ("stable-p95", Figure::Grade(Grade::Stable(95))),
    ("stable-p99", Figure::Grade(Grade::Stable(99))),
    ("stable-max", Figure::Grade(Grade::Stable(100))),
];

impl Figure {
    /// Parses a limit for this figure; the error says what is needed.
    pub(super) fn limit(self, text: &str) -> Result<u64, &'static str> {
        match self {
            Figure::Recovery | Figure::P50 | Figure::P99 | Figure::Grade(Grade::Stable(_)) => {
                parse_time_with_unit(text)
                    .map(|time| time.0)
                    .map_err(|_| "needs a time with a unit")
            }
            Figure::Ok | Figure::Unknown | Figure::Grade(Grade::Availability) => {
                let percent = text.strip_suffix('%').and_then(|it| it.trim().parse::<f64>().ok());
                let percent = percent.filter(|it| (0.0..=100.0).contains(it));
                let ppm = percent.map(|it| (it * PPM_PER_PERCENT as f64).round() as u64);
                ppm.ok_or("needs a share from 0% to 100%")
            }
            Figure::Grade(_) => {
                let number = text.parse::<f64>().ok().filter(|it| (0.0..=1e9).contains(it));
                let limit = number.map(|it| (it * f64::from(MILLION)).round() as u64);
                limit.ok_or("needs a number of messages, as in 'msgs-per-op < 30'")
            }
            Figure::Throughput => {
                let number = text.strip_suffix("/s").unwrap_or(text).trim().parse();
                number.map_err(|_| "needs a whole number of operations per second")
            }
        }
    }

    /// Whether the figure depends on how fast the nodes compute.
    pub(super) const fn is_of_speed(self) -> bool {
        matches!(
            self,
            Figure::P50 | Figure::P99 | Figure::Throughput | Figure::Grade(Grade::Stable(_))
        )
    }

    pub(super) fn of(self, figures: &RunFigures) -> Option<u64> {
        match self {
            Figure::Recovery => figures.recovery.map(|time| time.0),
            Figure::P50 => figures.p50.map(|time| time.0),
            Figure::P99 => figures.p99.map(|time| time.0),
            Figure::Ok => figures.ok_ppm.map(u64::from),
            Figure::Throughput => figures.throughput,
            Figure::Unknown | Figure::Grade(_) => None,
        }
    }

    pub(super) fn describe(self, value: u64) -> String {
        match self {
            Figure::Recovery | Figure::P50 | Figure::P99 => Nanos(value).to_string(),
            // Round down, so that only a run in which every operation succeeded has 100 %.
            Figure::Ok | Figure::Unknown => {
                format!("{}.{:02}%", value / PPM_PER_PERCENT, value / 100 % 100)
            }
            Figure::Throughput => format!("{value}/s"),
            Figure::Grade(_) => unreachable!("invariant: grades describe themselves"),
        }
    }

    /// Reason why a run lacks this figure, and the remedy.
    pub(super) const fn absence(self) -> (&'static str, &'static str) {
        let calm = "raise --time-limit, or use fewer faults";
        match self {
            Figure::Recovery => ("not every node was seen to recover", "raise --recovery-limit"),
            Figure::P50 | Figure::P99 => ("no operation ended ok outside faults", calm),
            Figure::Ok => ("no operation ran outside faults", calm),
            Figure::Throughput => ("the run has no finished load", ""),
            Figure::Unknown => ("no run has ended", ""),
            Figure::Grade(Grade::Availability) => ("no operation ran", ""),
            Figure::Grade(Grade::Stable(_)) => (
                "the run has no stable value",
                "It needs --maelstrom with the workload broadcast or g-set.",
            ),
            Figure::Grade(_) => ("no messages were counted", "It needs --maelstrom."),
        }
    }
}
