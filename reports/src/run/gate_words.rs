//! Failed gates as sentences. Their names say what was required, and not what went wrong.

use tribunal_history::{Check, GateKind, Trial};

use crate::released::families_outside;
use crate::run::rows::SENTENCE_MAX;
use crate::text::clean;

/// Failed gates. Those that doubt a violation come first, because the others may be consequences
/// of that violation.
pub(super) fn failed_gates(trial: &Trial) -> Vec<&Check> {
    let mut failed: Vec<_> = trial.gates.iter().filter(|it| it.has_failed()).collect();
    failed.sort_by_key(|it| !it.kind().doubts_violations());
    failed
}

/// Sentence without a capital and a full stop.
pub(crate) fn lack(gate: &Check, trial: &Trial) -> String {
    let figure = clean(&gate.figure, 3 * SENTENCE_MAX);
    let name = |text: &str| clean(text, 100);
    let end = if trial.plan.schedule.faults.is_empty() { "the load" } else { "the last heal" };
    let what = match gate.kind() {
        GateKind::Claim if let Some(families) = families_outside(&figure) => {
            return format!("the system's claim does not cover these faults: {families}");
        }
        GateKind::NoStall => return figure,
        GateKind::Successes => "a kind of operation never succeeded".into(),
        GateKind::Installed(fault) => format!("no {} fault had an effect", name(&fault)),
        GateKind::OperationsUnder(fault) => {
            format!("too few operations ran or succeeded under {} faults", name(&fault))
        }
        GateKind::Noticed(fault) => format!("no {} lasted long enough", name(&fault)),
        GateKind::Failover => "no other node took over from the leader".into(),
        GateKind::Healed => "not every fault was healed".into(),
        GateKind::Recovery => format!("not every node served after {end}"),
        GateKind::Writes => format!("no write succeeded after {end}"),
        GateKind::WorksAgain(it) => format!("no {} succeeded after {end}", name(&it)),
        GateKind::Repeated => "the system failed to recover, but not again".into(),
        GateKind::RolesAgree => "the nodes did not agree on their roles in the end".into(),
        GateKind::FinalReads => "not every key could be read in the end".into(),
        GateKind::CallsFollowed => "Tribunal could not follow a system call of a node".into(),
        GateKind::ClientsInTime => "a client did not keep its time limit".into(),
        GateKind::TrafficCarried => "the cluster could not carry all traffic of the nodes".into(),
        GateKind::SendersKnown => "the cluster could not tell who opened a connection".into(),
        GateKind::Conclusive => "too few runs have a verdict".into(),
        GateKind::DataReached => "the faults did not reach the data".into(),
        GateKind::DataMet => "no fault met a node with data".into(),
        GateKind::Separated => "a partition did not separate the nodes".into(),
        _ => format!("the gate “{}” failed", name(&gate.name)),
    };
    if figure.is_empty() { what } else { format!("{what} ({figure})") }
}
