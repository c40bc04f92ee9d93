//! Evidence that each kind of command needs for a pass.

use std::collections::BTreeSet;

use tribunal_history::{Check, GateKind};

use super::{Evidence, Topic};

/// Of this number of runs of a hunt, at least one must be conclusive.
const RUNS_FOR_ONE_CONCLUSIVE: u64 = 10;
/// Runs without a recovery keep coming if a hunt has this number of them, and at least one in
/// [`RUNS_FOR_ONE_STUCK`]. A single one may be due to the machine.
const STUCK_MIN: u64 = 2;
const RUNS_FOR_ONE_STUCK: u64 = 100;
/// Number of operations from which simulations have given a topic its chance. Many simulations of a
/// hunt have only five, on purpose.
const SIMULATED_CHANCE: u64 = 500;
const MORE: &str = "raise --budget or --runs";

/// Rules by which a command judges its [`Evidence`].
#[derive(Clone, Copy)]
pub(crate) enum Policy<'a> {
    /// A batch, also of a campaign, needs every shared gate, because the user chose its faults.
    Batch,
    /// A hunt also tries faults that cannot affect the system, and may end before it has tried
    /// everything. It needs a verdict on whatever it did try.
    Hunt(&'a HuntPolicy),
    /// A regression test is too small for the shared gates. It needs the conditions of its failure,
    /// and enough runs for the failure to return.
    Regression {
        /// Number of conclusive runs.
        runs: u64,
        /// Number of faults that had an effect in the failing run.
        faults: usize,
        /// Whether the operations are recorded ones, which need not include every function.
        is_scripted: bool,
    },
}

/// Requirements that differ between hunts.
pub(crate) struct HuntPolicy {
    pub(crate) faults: RequiredFaults,
    /// Topics that an earlier hunt tried in vain. A night that skips them must not pass.
    pub(crate) owed: BTreeSet<Topic>,
    pub(crate) has_virtual_time: bool,
}

/// Faults under which a valid hunt has had operations.
pub(crate) enum RequiredFaults {
    Any,
    /// Families and own faults that the user named. Empty for a hunt without faults.
    Each(BTreeSet<String>),
}

impl Policy<'_> {
    /// Gates of all runs together. The evidence suffices unless one has failed.
    pub(crate) fn judge(self, evidence: &Evidence) -> Vec<Check> {
        match self {
            Policy::Batch => shared_rows(evidence),
            Policy::Hunt(policy) => policy.judge(evidence),
            Policy::Regression { runs, faults, is_scripted } => {
                let conclusive = evidence.conclusive;
                let most_faults = evidence.by_faults.keys().max().unwrap_or(&0);
                let with_all: u64 = evidence.by_faults.range(faults..).map(|it| it.1).sum();
                let served = GateKind::Successes;
                let has_served = is_scripted || evidence.is_met(&served);
                let effects = match with_all {
                    0 => format!("at most {most_faults} of its {faults} faults had an effect"),
                    _ => format!("its {faults} faults all had an effect in only {with_all}"),
                };
                vec![
                    GateKind::Conclusive.check(
                        conclusive >= runs,
                        format!("only {conclusive} could be judged"),
                        "",
                    ),
                    served.check(has_served, format!("none passed the gate '{served}'"), ""),
                    GateKind::Other("faults with an effect".into()).check(
                        // Runs that lacked a fault were also among those that measured the rate.
                        with_all >= runs.div_ceil(2),
                        effects,
                        "",
                    ),
                ]
            }
        }
    }
}

/// One row for each shared gate, in the order of their names.
fn shared_rows(evidence: &Evidence) -> Vec<Check> {
    let rows = evidence.gates.iter().map(|(kind, (passed, asked, remedy))| Check {
        shared: true,
        ..kind.check(*passed > 0, format!("in {passed} of {asked} runs"), remedy)
    });
    let mut rows: Vec<Check> = rows.collect();
    rows.sort_by(|a, b| a.name.cmp(&b.name));
    rows
}

impl HuntPolicy {
    /// Topics that had their chance, in this hunt or an earlier one, and got no verdict.
    pub(crate) fn tried_in_vain(&self, evidence: &Evidence) -> BTreeSet<Topic> {
        let least = if self.has_virtual_time { SIMULATED_CHANCE } else { 0 };
        let tried = evidence.topics.iter().filter(|(_, count)| count.operations >= least);
        let topics = tried.map(|(topic, _)| topic).chain(&self.owed);
        topics.filter(|topic| !evidence.has_judged(topic)).cloned().collect()
    }

    fn judge(&self, evidence: &Evidence) -> Vec<Check> {
        let Evidence { runs, conclusive, stuck, .. } = *evidence;
        let is_enough = conclusive >= runs.div_ceil(RUNS_FOR_ONE_CONCLUSIVE).max(1);
        let remedy = if runs == 0 { MORE } else { "see the runs that were kept" };
        let mut rows =
            vec![GateKind::Conclusive.check(is_enough, format!("{conclusive} of {runs}"), remedy)];
        if stuck >= STUCK_MIN.max(runs.div_ceil(RUNS_FOR_ONE_STUCK)) {
            let figure = format!("no recovery or no final reads in {stuck} of {runs}");
            let remedy = "see the run that was kept; if it only needs time, raise --recovery-limit";
            rows.push(GateKind::Other("runs that recovered".into()).check(false, figure, remedy));
        }
        if conclusive == 0 {
            return rows;
        }
        rows.extend(self.tried_in_vain(evidence).iter().map(|topic| vain_row(topic, evidence)));
        let lacking = self.lacking(evidence);
        for (kind, remedy) in &lacking {
            rows.push(kind.check(false, "in no run", format!("{MORE}, or {remedy}")));
        }
        for row in shared_rows(evidence) {
            if lacking.iter().all(|(kind, _)| *kind != row.kind()) {
                rows.push(Check {
                    passed: row.passed.filter(|it| *it),
                    remedy: String::new(),
                    ..row
                });
            }
        }
        rows
    }

    /// Shared gates that the hunt needs and no run passed, each with a remedy.
    fn lacking(&self, evidence: &Evidence) -> Vec<(GateKind, String)> {
        let mut lacking = Vec::new();
        if !evidence.is_met(&GateKind::Successes) {
            lacking.push((GateKind::Successes, "examine the client with `tribunal run`".into()));
        }
        if let Some((0, _, remedy)) = evidence.gates.get(&GateKind::Failover) {
            lacking.push((GateKind::Failover, remedy.clone()));
        }
        let is_reached_fault =
            |it: &Topic| matches!(it, Topic::Fault(_)) && evidence.has_reached(it);
        match &self.faults {
            RequiredFaults::Any if evidence.topics.keys().any(is_reached_fault) => {}
            RequiredFaults::Any => {
                let gate = GateKind::OperationsUnder("a fault".into());
                lacking.push((gate, "give --nemesis none".into()));
            }
            RequiredFaults::Each(faults) => {
                for fault in faults {
                    if !evidence.has_reached(&Topic::Fault(fault.clone())) {
                        let gate = GateKind::OperationsUnder(fault.clone());
                        lacking.push((gate, format!("leave {fault} out of --nemesis")));
                    }
                }
            }
        }
        lacking
    }
}

/// Failed gate for a topic that was tried in vain.
fn vain_row(topic: &Topic, evidence: &Evidence) -> Check {
    let gate = GateKind::Other(topic.to_string());
    let Some(count) = evidence.topics.get(topic) else {
        return gate.check(false, "an earlier hunt tried it in vain", MORE);
    };
    let (wanted, flag) = match topic {
        Topic::Fault(_) => ("a verdict", "--nemesis"),
        Topic::Workload(_) => ("a verdict and ok of every kind", "--workload"),
    };
    let remedy = format!("{MORE}, or examine it with {flag} of `tribunal run`");
    gate.check(false, format!("{wanted} in 0 of {} runs", count.runs), remedy)
}
