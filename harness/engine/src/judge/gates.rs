//! Gate of the claim, and the kinds of gates that the verdict treats specially.

use tribunal_history::{Check, Claim, FaultFamily, FaultProfile, Record, Trial};

/// Name in `run.json` of the gate that checks the faults against the system's claim.
const CLAIM_GATE: &str = "faults inside the claim";

/// Meaning of a gate for the verdict. Stored gates have only their names, so the kind follows from
/// the name here, and nowhere else.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GateKind {
    /// The claim covers the faults. Otherwise a violation proves nothing.
    Claim,
    /// Clocks and disks followed all calls. Otherwise a violation proves nothing either.
    Followed,
    /// The nodes served their clients.
    Service,
    Other,
}

impl GateKind {
    pub(super) fn of(gate: &Check) -> GateKind {
        match gate.name.as_str() {
            CLAIM_GATE => GateKind::Claim,
            Check::CALLS_FOLLOWED => GateKind::Followed,
            Check::RECOVERY | Check::FINAL_READS => GateKind::Service,
            name if name.starts_with(Check::OPERATIONS_UNDER) => GateKind::Service,
            _ => GateKind::Other,
        }
    }
}

/// Failed gate of the claim for a run that ended before it was judged; `None` if the run has this
/// gate already, or its claim covers its faults.
pub fn claim_gate_if_failed(trial: &Trial, record: &Record) -> Option<Check> {
    if trial.gates.iter().any(|gate| GateKind::of(gate) == GateKind::Claim) {
        return None;
    }
    let gate = claim_gate(&trial.claim, &FaultProfile::recorded(&record.faults));
    (gate.passed == Some(false)).then_some(gate)
}

/// Gate: the claim covers the faults of the run.
pub(super) fn claim_gate(claim: &Claim, effective: &FaultProfile) -> Check {
    let names = |families: &[FaultFamily]| {
        let names: Vec<_> = families.iter().map(|family| family.as_str()).collect();
        if names.is_empty() { "no faults".to_owned() } else { names.join(", ") }
    };
    let families = &effective.families;
    let (passed, figure) = match claim.rung(effective) {
        Some(rung) => (true, format!("{} under {}", rung.promise, names(families))),
        None => (false, format!("outside the claim: {}", names(&outside(claim, families)))),
    };
    Check {
        name: CLAIM_GATE.into(),
        passed: Some(passed),
        figure,
        remedy: "leave these out of --nemesis".into(),
        shared: false,
    }
}

/// Families that the widest level of the claim does not cover. Returns all families if each is
/// covered, because then a limit of the claim is exceeded.
fn outside(claim: &Claim, families: &[FaultFamily]) -> Vec<FaultFamily> {
    let widest = claim.rungs.iter().map(|rung| &rung.faults).max_by_key(|all| all.len());
    let is_outside = |family: &FaultFamily| !widest.is_some_and(|all| all.contains(family));
    let outside: Vec<_> = families.iter().copied().filter(is_outside).collect();
    if outside.is_empty() { families.to_vec() } else { outside }
}
