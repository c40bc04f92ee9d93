//! Data for the strips, which show a run on a time axis.

use tribunal_history::{FaultFamily, Nanos, PhaseSpan, Record, Trial};

use crate::faults::view::FaultView;
use crate::figures::series::Series;
use crate::timeline::node_lanes::{NodeLane, node_lanes};

/// Maximum number of rows for faults; more than a system can have.
const FAMILIES_MAX: usize = 64;

/// All data of a run that belongs on the time axis.
pub(crate) struct StripData<'a> {
    /// End of the axis.
    pub(crate) end: Nanos,
    pub(crate) phases: &'a [PhaseSpan],
    pub(crate) faults: &'a [FaultView<'a>],
    /// Fault families and own faults that occur, in the order of the report.
    pub(crate) families: Vec<&'a str>,
    pub(crate) nodes: Vec<NodeLane>,
    /// Number of nodes that are not drawn.
    pub(crate) nodes_left_out: u16,
    pub(crate) series: Series,
    /// Times of the violations, in order.
    pub(crate) findings: Vec<Nanos>,
}

impl<'a> StripData<'a> {
    pub(crate) fn new(
        trial: &'a Trial,
        record: &'a Record,
        faults: &'a [FaultView<'a>],
    ) -> StripData<'a> {
        let end = end(trial, record, faults);
        let nodes = node_lanes(record, trial.plan.nodes, end);
        let mut families: Vec<&str> = Vec::new();
        for family in FaultFamily::ALL {
            for fault in faults.iter().filter(|fault| fault.family == *family) {
                if families.len() < FAMILIES_MAX && !families.contains(&fault.label.as_str()) {
                    families.push(&fault.label);
                }
            }
        }
        let mut findings: Vec<Nanos> = trial.violations().filter_map(|it| it.at).collect();
        findings.sort();
        findings.dedup();
        StripData {
            end,
            phases: &trial.phases,
            faults,
            families,
            nodes_left_out: trial.plan.nodes - nodes.len() as u16,
            nodes,
            series: Series::new(&record.history, end),
            findings,
        }
    }
}

/// Latest time in the record. Planned times do not count, because a run may end before them.
fn end(trial: &Trial, record: &Record, faults: &[FaultView<'_>]) -> Nanos {
    let events = record.history.events().iter().map(|event| event.time);
    let phases = trial.phases.iter().map(|span| span.ended.unwrap_or(span.began));
    let faults = faults.iter().filter_map(|fault| fault.ended.or(fault.began));
    events.chain(phases).chain(faults).max().unwrap_or(Nanos::ZERO).max(Nanos::from_millis(1))
}
