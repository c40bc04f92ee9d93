//! Assertions inside the programs of a system: their files for a run, and their stored results.

use std::collections::BTreeSet;
use std::time::Instant;

use tribunal_cluster::ClusterError;
use tribunal_cluster::assertions::{AssertionOptions, Assertions};
use tribunal_engine::RunFolder;
use tribunal_history::assertions::{ASSERTIONS_FILE, Assertion, allowed_message, identity};
use tribunal_history::{Check, Claim, GateKind};

use super::FinishedRun;
use crate::one_run::clusters::Driver;
use crate::one_run::environment;
use crate::one_run::plan::PreparedTest;
use crate::spelling;

/// Begins to read the assertions of a run; `None` for our own nodes, and on a user's own cluster.
///
/// # Errors
/// If the kernel gives no random bytes, or the run's folder is gone.
pub(super) fn start(
    prepared: &PreparedTest,
    folder: &RunFolder,
    origin: Instant,
) -> Result<Option<Assertions>, ClusterError> {
    if prepared.system.programs().is_none() || matches!(prepared.cluster.driver, Driver::Own(_)) {
        return Ok(None);
    }
    let failed = |what| ClusterError::Environment { what, remedy: String::new() };
    let (parent, private_name) = if prepared.cluster.is_virtual() {
        (tribunal_world::ROOT.into(), tribunal_world::RUN_ID.into())
    } else {
        let found = folder.path().canonicalize();
        let path = found.map_err(|it| failed(format!("cannot find the run's folder: {it}")))?;
        (path, environment::token().map_err(|it| failed(it.message))?)
    };
    Ok(Some(Assertions::start(AssertionOptions {
        parent,
        private_name,
        origin: origin.into(),
        access: prepared.assertion_access(),
        stop_outside: prepared.stop_on_violation.then(|| prepared.claim()),
    })))
}

/// Note about the assertions in `allows` that no program has reported, and that may be misspelt.
pub(super) fn unreported(claim: &Claim, folder: &RunFolder) -> Option<Check> {
    let entries = claim.rungs.iter().flat_map(|level| &level.allows);
    let mut allowed: BTreeSet<&str> = entries.filter_map(|it| allowed_message(it)).collect();
    allowed.first()?;
    let stored: Vec<Assertion> = folder.read_json(ASSERTIONS_FILE).unwrap_or_default();
    let reported: Vec<&str> = stored.iter().map(|it| it.message.as_str()).collect();
    allowed.retain(|it| !reported.contains(it) && !reported.contains(&identity(it).as_str()));
    let first = identity(allowed.pop_first()?);
    let mut note = format!("the claim allows '{first}'");
    note.extend(spelling::nearest(&first, &reported).map(|it| format!(" (did you mean '{it}'?)")));
    note.extend((!allowed.is_empty()).then(|| format!(" and {} more", allowed.len())));
    Some(GateKind::AssertionNote.row(note + ", which no program has reported in this run"))
}

impl FinishedRun {
    /// The assertions that the run has stored. Most runs have none.
    pub(crate) fn assertions(&self) -> Vec<Assertion> {
        self.folder.read_json(ASSERTIONS_FILE).unwrap_or_default()
    }
}
