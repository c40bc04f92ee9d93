//! Gates of a hunt as a whole.
//!
//! A batch must pass every shared gate, because the user chose its faults. A hunt also tries rare
//! faults, and some that cannot affect the system, so it requires only those that the user named.

use tribunal_history::Check;
use tribunal_history::collect::PushAll;
use tribunal_reports::Batch;
use tribunal_reports::hunt::{FindingState, HuntReport};

use crate::context::Context;
use crate::failure::Failure;
use crate::plan::{PreparedTest, prepare};
use crate::regression::SERVICE_GATE;
use crate::settings::Settings;

/// Of this number of runs, at least one must be conclusive.
const RUNS_FOR_ONE_VALID: u64 = 10;
/// End of the name of the gate which says that a fault had an effect.
const INSTALLED: &str = " faults installed";
const MORE: &str = "raise --budget or --runs";

/// Faults under which a valid hunt has had operations.
pub(super) enum RequiredFaults {
    Any,
    /// Families and own faults. Empty for a hunt without faults.
    Each(Vec<String>),
}

impl RequiredFaults {
    /// Faults that the hunt with these settings and this first run requires.
    ///
    /// # Errors
    /// If `run` would refuse the settings.
    pub(super) fn of(
        context: &Context,
        fixed: &Settings,
        first: &PreparedTest,
    ) -> Result<RequiredFaults, Failure> {
        let mut names = Vec::new();
        if fixed.nemesis.is_some() {
            let sample = prepare(&Settings { seed: Some(0), ..fixed.clone() }, context)?;
            for fault in &sample.plan.schedule.faults {
                let name = sample.test().aim(fault.id).name(fault).to_owned();
                names.push_all((!names.contains(&name)).then_some(name));
            }
        } else if first.claim().rungs.iter().any(|level| !level.faults.is_empty()) {
            return Ok(RequiredFaults::Any);
        }
        Ok(RequiredFaults::Each(names))
    }

    /// Adds the gates to a report. `shared` has the shared gates of its runs.
    pub(super) fn judge(&self, report: &mut HuntReport, mut shared: Vec<Check>) {
        let is_met = |is_meant: &dyn Fn(&str) -> bool| {
            shared.iter().any(|row| is_meant(&row.name) && row.passed == Some(true))
        };
        let had_operations = |fault: &str| {
            let gate = format!("{}{fault}", Check::OPERATIONS_UNDER);
            match shared.iter().find(|row| row.name == gate) {
                Some(row) => row.passed == Some(true),
                // A live run gives this gate no result if its faults left no majority.
                None => is_met(&|name| name.strip_suffix(INSTALLED) == Some(fault)),
            }
        };
        let had_any = shared.iter().any(|row| {
            let fault = row.name.strip_prefix(Check::OPERATIONS_UNDER);
            fault.or(row.name.strip_suffix(INSTALLED)).is_some_and(had_operations)
        });
        let mut lacking = Vec::new();
        if !is_met(&|name| name.starts_with(SERVICE_GATE)) {
            lacking
                .push((SERVICE_GATE.to_owned(), "examine the client with `tribunal run`".into()));
        }
        match self {
            RequiredFaults::Any if had_any => {}
            RequiredFaults::Any => {
                lacking.push(("operations under a fault".into(), "give --nemesis none".into()));
            }
            RequiredFaults::Each(faults) => lacking.push_all(faults.iter().filter_map(|fault| {
                let gate = format!("{}{fault}", Check::OPERATIONS_UNDER);
                let remedy = format!("leave {fault} out of --nemesis");
                (!had_operations(fault)).then_some((gate, remedy))
            })),
        }
        shared.retain(|row| lacking.iter().all(|(name, _)| *name != row.name));
        let mut rows = vec![conclusive(report)];
        if report.runs.valid > 0 {
            rows.push_all(lacking.into_iter().map(|(name, remedy): (String, String)| {
                gate(name, false, "in no run".into(), &format!("{MORE}, or {remedy}"))
            }));
        }
        for finding in report.findings.iter().filter(|it| it.state == FindingState::Undecided) {
            let remedy = "run its test, and remove the file if the failure is gone";
            let name = format!("earlier finding {}", finding.kind);
            rows.push(gate(name, false, "undecided".into(), remedy));
        }
        let mut missed = Vec::new();
        for mut row in shared {
            missed.push_all(row.passed.take_if(|passed| !*passed).map(|_| row.name.clone()));
            rows.push(Check { remedy: String::new(), ..row });
        }
        report
            .notes
            .push_all((!missed.is_empty()).then(|| format!("in no run: {}", missed.join("; "))));
        report.coverage = rows;
    }
}

/// Gives each workload a gate of its own, so that one without successes shows.
pub(super) fn name_workload(gates: &mut [Check], workload: &str) {
    for gate in gates.iter_mut().filter(|gate| gate.name == SERVICE_GATE) {
        gate.name += &format!(" in {workload}");
    }
}

fn conclusive(report: &HuntReport) -> Check {
    let (valid, made) = (report.runs.valid, report.runs.made);
    let remedy = if report.other_runs.is_empty() { MORE } else { "see the runs that were kept" };
    gate(Batch::CONCLUSIVE.into(), is_conclusive(report), format!("{valid} of {made}"), remedy)
}

/// Whether enough of the runs are valid.
pub(super) fn is_conclusive(report: &HuntReport) -> bool {
    report.runs.valid >= report.runs.made.div_ceil(RUNS_FOR_ONE_VALID).max(1)
}

fn gate(name: String, is_met: bool, figure: String, remedy: &str) -> Check {
    Check { name, passed: Some(is_met), figure, remedy: remedy.to_owned(), shared: false }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SERVED: (&str, bool) = ("ok of every kind in bank", true);
    const KILL: (&str, bool) = ("operations under kill", true);
    const CLOCK: (&str, bool) = ("clock faults installed", false);

    /// Failed gates and notes of a hunt of 20 runs.
    fn judged(required: &RequiredFaults, valid: u64, gates: &[(&str, bool)]) -> [String; 2] {
        let mut report = HuntReport::default();
        (report.runs.made, report.runs.valid) = (20, valid);
        let rows = gates.iter().map(|it| gate(it.0.into(), it.1, String::new(), ""));
        required.judge(&mut report, rows.collect());
        let failed = report.coverage.into_iter().filter(|row| row.passed == Some(false));
        [failed.map(|row| row.name).collect(), report.notes.concat()]
    }

    #[test]
    fn a_fault_without_effect_is_a_note_unless_the_user_named_it() {
        let chosen = judged(&RequiredFaults::Any, 2, &[SERVED, KILL, CLOCK]);
        assert_eq!(chosen, ["", "in no run: clock faults installed"]);
        let named = RequiredFaults::Each(vec!["kill".into(), "clock".into()]);
        assert_eq!(judged(&named, 2, &[SERVED, KILL, CLOCK])[0], "operations under clock");
        assert_eq!(judged(&named, 2, &[SERVED, KILL])[0], "operations under clock");
    }

    #[test]
    fn faults_that_leave_no_majority_are_evidence_too() {
        let killed = ("kill faults installed", true);
        for required in [RequiredFaults::Any, RequiredFaults::Each(vec!["kill".into()])] {
            assert_eq!(judged(&required, 2, &[SERVED, killed])[0], "");
            assert_ne!(judged(&required, 2, &[SERVED, killed, (KILL.0, false)])[0], "");
        }
    }

    #[test]
    fn a_valid_hunt_needs_verdicts_successes_and_a_fault() {
        let any = &RequiredFaults::Any;
        assert_eq!(judged(any, 1, &[SERVED, KILL])[0], Batch::CONCLUSIVE);
        assert_eq!(judged(any, 20, &[(SERVED.0, false), KILL])[0], SERVICE_GATE);
        assert_eq!(judged(any, 20, &[SERVED, CLOCK])[0], "operations under a fault");
        assert_eq!(judged(&RequiredFaults::Each(Vec::new()), 20, &[SERVED])[0], "");
    }
}
