//! Gate of the claim, and the kinds of gates that the verdict treats specially.

use tribunal_history::collect::CollectVec;
use tribunal_history::{Check, Claim, FaultFamily, FaultProfile, Nanos, Record, TestFile, Trial};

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
    let gate = claim_gate(&trial.claim, &FaultProfile::recorded(&record.faults), record);
    (gate.passed == Some(false)).then_some(gate)
}

/// Gate: the claim covers the faults of the run.
pub(super) fn claim_gate(claim: &Claim, effective: &FaultProfile, record: &Record) -> Check {
    let test = record.test();
    let mut own = test.effective_own_faults(&mut record.faults.iter());
    let claim = &test.claim_under(claim.clone(), &own);
    let is_unlisted = |name: &&str| !test.claimed.iter().flat_map(|it| &it.1).any(|it| it == name);
    if own.iter().any(is_unlisted) {
        own.retain(is_unlisted);
    }
    let names = |families: &[FaultFamily]| match families {
        [] => "no faults".to_owned(),
        _ => TestFile::fault_names(families, &own),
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

/// Gate of the claim for a run whose only pause is a stall of the machine. A stall may cause a
/// violation, but it hides none, so it fails no run in which all properties hold.
pub(super) fn claim_gate_after_stall(
    (claim, effective): (&Claim, &FaultProfile),
    record: &Record,
    stall: Nanos,
    all_hold: bool,
) -> Check {
    let with_stall = claim_gate(claim, effective, record);
    if with_stall.passed == Some(true) {
        return with_stall;
    }
    let mut injected = effective.clone();
    injected.families.retain(|family| *family != FaultFamily::Pause);
    let without_stall = claim_gate(claim, &injected, record);
    if all_hold || without_stall.passed == Some(false) {
        return without_stall;
    }
    stall_gate(stall)
}

/// Failed gate of the claim, for a stall that may explain what the checkers found.
pub(super) fn stall_gate(stall: Nanos) -> Check {
    Check {
        name: CLAIM_GATE.into(),
        passed: Some(false),
        figure: format!("this machine stalled for {stall}, which counts as a pause"),
        remedy: "use a less busy machine, or add pause to the strongest level of the claim".into(),
        shared: false,
    }
}

/// Families that the widest level of the claim does not cover. Returns all families if each is
/// covered, because then a limit of the claim is exceeded.
fn outside(claim: &Claim, families: &[FaultFamily]) -> Vec<FaultFamily> {
    let widest = claim.rungs.iter().map(|rung| &rung.faults).max_by_key(|all| all.len());
    let is_outside = |family: &FaultFamily| !widest.is_some_and(|all| all.contains(family));
    let outside = families.iter().copied().filter(is_outside).collect_vec();
    if outside.is_empty() { families.to_vec() } else { outside }
}
