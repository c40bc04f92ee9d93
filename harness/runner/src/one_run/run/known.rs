//! Compares the violations of a run with the known findings. The run keeps its verdict; if all its
//! violations are known, commands count the status that it has apart from them.
//!
//! If the system has an entry, a live run is made differently, so that the known bug hides no
//! other:
//!
//! - The load does not end at the first violation.
//! - With a known stale read, the load of servers leaves some writes as the last of their keys.
//!   Only such a write proves a loss.
//! - A run that has a known violation and does not recover is repeated with more time.
//! - With a known crash, the run does not wait for crashed nodes. The others must recover, and
//!   answer all final reads.
//! - With a known missing recovery, the nodes that serve get more time for the final reads.
//!
//! A known missing recovery excuses the gates of the recovery, and a known crash excuses the
//! restart that it ended. No other entry excuses a gate.

mod add;
mod comparison;
mod spelling;
mod survivors;

pub use add::{Addition, add_known};
pub(crate) use comparison::Comparer;

use tribunal_history::anomalies::{PROGRESS, UNASKED_EXIT};
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Check, GateKind, Trial};

use crate::one_run::plan::PreparedTest;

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
    let is_known = |anomaly: &str| {
        prepared.context.known.of_system(&prepared.plan.system).any(|it| it.anomaly == anomaly)
    };
    // Where crashes are allowed, only the missing recovery shows a node that stays down.
    let may_crash = prepared.claim().rungs.iter().any(|it| it.permits(NO_CRASH, UNASKED_EXIT));
    let spares_crashed = is_known(UNASKED_EXIT) && !may_crash;
    // Otherwise a node that is known to stay silent would hide the losses of all others.
    prepared.fitting.spares_silent = is_known(PROGRESS);
    prepared.fitting.spares_crashed = spares_crashed;
}
