//! Compares the violations of a run with the known findings. The run keeps its verdict; if all its
//! violations are known, commands count the status that it has apart from them.

mod add;
mod comparison;
mod spelling;
mod survivors;

pub use add::{Addition, add_known};
pub(crate) use comparison::Comparer;

use tribunal_history::anomalies::UNASKED_EXIT;
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Check, GateKind, Trial};

use crate::plan::PreparedTest;

/// Gate that fails if known violations may hide others.
fn search_gate() -> GateKind {
    GateKind::Other("search behind known findings".into())
}

/// The failed [`search_gate`] of a run.
pub(crate) fn unsearched(trial: &Trial) -> Option<&Check> {
    trial.gates.iter().find(|gate| gate.kind() == search_gate())
}

pub(crate) fn has_entries(prepared: &PreparedTest) -> bool {
    prepared.context.known.of_system(&prepared.plan.system).next().is_some()
}

/// Lets a live run go on after a violation that may be known. A simulation must not depend on the
/// file, or it could not be repeated.
pub(super) fn go_past_known(prepared: &mut PreparedTest) {
    if !has_entries(prepared) || prepared.cluster.abilities().repeats_exactly {
        return;
    }
    prepared.stop_on_violation = false;
    // Where crashes are allowed, only the missing recovery shows a node that stays down.
    prepared.fitting.spares_crashed = prepared
        .context
        .known
        .of_system(&prepared.plan.system)
        .any(|it| it.anomaly == UNASKED_EXIT)
        && !prepared.claim().rungs.iter().any(|level| level.permits(NO_CRASH, UNASKED_EXIT));
}
