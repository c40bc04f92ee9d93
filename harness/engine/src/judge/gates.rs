//! Gates that follow from the record of a run and its findings.

use tribunal_history::{
    Check, Claim, EventKind, FaultFamily, FaultProfile, Function, GateKind, History, Hold, Record,
    TestFile, Trial,
};

use super::disturbances::Disturbances;

/// Number of transfers that do not cancel each other out by chance.
const TRANSFERS_MIN: usize = 20;

/// Failed gate of the claim for a run that ended before it was judged; `None` if the run has this
/// gate already, or its claim covers its faults.
pub fn claim_gate_if_failed(trial: &Trial, record: &Record) -> Option<Check> {
    if trial.gates.iter().any(|gate| gate.kind() == GateKind::Claim) {
        return None;
    }
    let gate = claim_gate(&trial.claim, &FaultProfile::recorded(&record.faults), record);
    (gate.passed == Some(false)).then_some(gate)
}

/// Gate: the claim covers the faults of the run.
fn claim_gate(claim: &Claim, effective: &FaultProfile, record: &Record) -> Check {
    let test = record.test();
    let mut own = test.effective_names(record.faults.iter());
    let claim = &test.claim_under(claim.clone(), &own);
    let is_unlisted = |name: &&str| !test.claimed.iter().flat_map(|it| &it.1).any(|it| it == name);
    if claim.rung(effective).is_none() && own.iter().any(is_unlisted) {
        own.retain(is_unlisted);
    }
    let names = |families: &[FaultFamily]| match families {
        [] => "no faults".to_owned(),
        _ => TestFile::fault_names(families, &own),
    };
    let families = &effective.families;
    let (passed, figure) = match claim.rung(effective) {
        Some(_) if test.own.commands => (true, format!("commands pass under {}", names(families))),
        Some(rung) if test.is_strict(rung) => {
            (true, format!("strictly-{} under {}", rung.promise, names(families)))
        }
        Some(rung) => (true, format!("{} under {}", rung.promise, names(families))),
        None => (false, format!("outside the claim: {}", names(&outside(claim, families)))),
    };
    GateKind::Claim.check(
        passed,
        figure,
        "leave these out of --nemesis or --schedule, or claim them",
    )
}

/// Gate of the claim for a judged run. Faults outside the claim do not fail it if the run
/// `has_proof` of a bug from before them.
pub(super) fn judged_claim_gate(
    claim: &Claim,
    effective: &FaultProfile,
    record: &Record,
    has_proof: bool,
) -> Check {
    let mut gate = claim_gate(claim, effective, record);
    // Only the faults of the record have times.
    if gate.has_failed() && has_proof && *effective == FaultProfile::recorded(&record.faults) {
        gate.passed = None;
        gate.figure.push_str("; only after the violation");
    }
    gate
}

/// Failed gate for stalls that may explain what the checkers found.
pub(super) fn stall_gate(disturbances: &Disturbances) -> Check {
    let stalls = disturbances.stalls_text();
    if disturbances.has_holds {
        let figure = format!("the world held threads for {stalls}, which counts as a pause");
        let remedy = format!(
            "if a thread polled, use --cluster namespace; shorten the holds of a plan to {}, and \
             leave pause out of the --nemesis of a hunt",
            Hold::BRIEF_MAX
        );
        return GateKind::NoStall.check(false, figure, remedy);
    }
    GateKind::NoStall.check(
        false,
        format!("this machine stalled for {stalls}, which counts as a pause"),
        "use a less busy machine, or add pause to the strongest level of the claim",
    )
}

/// Families that the widest level of the claim does not cover. Returns all families if each is
/// covered, because then a limit of the claim is exceeded.
fn outside(claim: &Claim, families: &[FaultFamily]) -> Vec<FaultFamily> {
    let widest = claim.rungs.iter().map(|rung| &rung.faults).max_by_key(|all| all.len());
    let is_outside = |family: &FaultFamily| !widest.is_some_and(|all| all.contains(family));
    let outside: Vec<_> = families.iter().copied().filter(is_outside).collect();
    if outside.is_empty() { families.to_vec() } else { outside }
}

/// Failed gate for a bank that acknowledged transfers and never showed one. It keeps its total
/// trivially, which is all that its checker judges.
pub(super) fn idle_bank_gate(history: &History) -> Option<Check> {
    let answers = |function| {
        let events = history.events().iter();
        events.filter(move |it| it.kind == EventKind::Ok && it.function == function)
    };
    let transfers = answers(Function::Transfer).count();
    let moved = answers(Function::Transfer).nth(TRANSFERS_MIN - 1)?.time;
    let last = answers(Function::Read).next_back().filter(|it| it.time > moved)?;
    let is_idle = answers(Function::Read).next()?.time < moved
        && answers(Function::Read).all(|it| it.value == last.value);
    let figure = format!("never, after {transfers} transfers");
    let remedy = "check that the client and the servers commit a transfer";
    is_idle.then(|| GateKind::Other("balances changed".into()).check(false, figure, remedy))
}
