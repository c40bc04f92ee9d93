//! Writes the entries that cover a stored run.

use std::path::Path;
use std::time::{Duration, Instant};

use tribunal_checkers::Budget;
use tribunal_engine::{Circumstances, Obligations};
use tribunal_history::known::Signature;
use tribunal_history::{FaultProfile, GateKind, Record, Removed, Status, Trial};

use super::comparison::{Comparer, SEARCHES_MAX};
use crate::failure::{Failure, usage};
use crate::one_run::context::Context;
use crate::one_run::identity::Identity;
use crate::one_run::known::{KnownEntry, KnownFindings};
use crate::one_run::store::batch_folder::replace;
use crate::one_run::store::bundle::change_since_run;
use crate::one_run::store::find_run;
use crate::one_run::workload::judges::Judges;

/// Time limit of all searches together.
const SEARCH_LIMIT: Duration = Duration::from_secs(120);

/// Result of [`add_known`].
#[derive(Debug, serde::Serialize)]
pub struct Addition {
    /// The new entries; none if the file covered the run already.
    pub added: Vec<KnownEntry>,
    /// Properties whose known violations may hide others, so that such runs do not pass.
    pub unsearched: Vec<String>,
    /// Violations that their entries cannot tell from other bugs, with the same effect.
    pub vague: Vec<String>,
}

/// Appends an entry for each violation of a run that `context.known` lacks to the file at `path`.
///
/// # Errors
/// If the run is missing, changed or has no violation, or the file cannot be written.
pub fn add_known(
    context: &Context,
    path: &Path,
    run: &str,
    note: &str,
    may_hide_others: bool,
) -> Result<Addition, Failure> {
    let (folder, trial) = find_run(&context.store, run)?;
    if trial.forbidden_violations().next().is_none() {
        let message = format!("run {} has no violation that its claim forbids", trial.run_id);
        return Err(usage(message, "name a failed run; see `tribunal list runs`"));
    }
    let unreadable = |message| Failure::new(Status::History, message, "name another run");
    change_since_run(&folder).map_or(Ok(()), |change| Err(unreadable(change)))?;
    let (record, _) = folder.shown_record(&trial).map_err(|it| unreadable(it.to_string()))?;
    let obligations = obligations(&trial, &record);
    let circumstances = Circumstances::new(&trial, folder.disturbances().unwrap_or_default());
    context.say("searching behind the violations, for at most 2 min");
    let began = Instant::now();
    let comparer = Comparer {
        record: &record,
        folder: Some(&folder),
        checks: obligations.as_ref().map(|it| (it, &circumstances)),
        budget: &Budget { stop: &|| began.elapsed() > SEARCH_LIMIT, ..Budget::DEFAULT },
    };
    let mut known = KnownFindings::clone(&context.known);
    let mut unsearched = Vec::new();
    let mut vague = Vec::new();
    // Each entry lets the search go on to the violations that it would hide.
    for _ in 0..SEARCHES_MAX {
        let comparison = comparer.compare(&trial, &known);
        let before = known.entries.len();
        for violation in comparison.violations {
            let seen = &violation.signature;
            let entry = entry(&trial, seen, note, may_hide_others);
            let is_sharper = known.is_too_vague_for(seen)
                && (may_hide_others || !entry.identity().is_too_vague_for(seen));
            if known.covering(seen).next().is_none() || is_sharper {
                entry.check()?;
                known.entries.push(entry);
            }
        }
        unsearched = Vec::from_iter(comparison.unsearched);
        vague =
            comparison.vague.iter().map(|it| Identity::of(it).signature().to_string()).collect();
        vague.dedup();
        if known.entries.len() == before {
            break;
        }
    }
    let added = known.entries.split_off(context.known.entries.len());
    if !added.is_empty() {
        write(path, &known.text_with(path, &added)?)?;
    }
    Ok(Addition { added, unsearched, vague })
}

/// Checks of a stored run; `None` if they need the user's programs, or the record is an excerpt.
fn obligations(trial: &Trial, record: &Record) -> Option<Obligations> {
    let is_plain =
        record.test().own.is_empty() && trial.health_row(GateKind::JudgedInParts).is_none();
    let workload = crate::one_run::workload::of_stored(&trial.plan).filter(|_| is_plain)?;
    let faults = FaultProfile::recorded(&record.faults);
    Some(Judges::default().obligations(
        (&trial.plan, record.test()),
        trial.claim.clone(),
        &workload,
        faults,
    ))
}

fn entry(trial: &Trial, seen: &Signature, note: &str, may_hide_others: bool) -> KnownEntry {
    let Signature { system, property, anomaly, course, damage, after, message, place, .. } =
        Identity::of(seen).signature().clone();
    let needs_none =
        trial.removals.iter().any(|it| it.removed == Removed::AllFaults && it.violation_stays);
    // Only an experiment shows that a fault is needed. Otherwise any of them may be the cause.
    let (needs, after) = match trial.shrink_summary() {
        _ if needs_none => (Vec::new(), Vec::new()),
        Some(_) => (after, Vec::new()),
        None => (Vec::new(), after),
    };
    let first_seen = trial.started.get(..10).map(str::to_owned);
    KnownEntry {
        note: note.trim().to_owned(),
        system,
        property,
        anomaly,
        course,
        damage,
        needs,
        after,
        message,
        place,
        may_hide_others,
        first_seen,
    }
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    // A link stays a link.
    let real = path.canonicalize().unwrap_or_else(|_| path.to_path_buf());
    let name = real.file_name().unwrap_or_default().to_string_lossy();
    replace(real.parent().unwrap_or(&real), &name, text.as_bytes()).map_err(|error| {
        let message = format!("cannot write {}: {error}", path.display());
        Failure::new(Status::Environment, message, "name another file with --known-findings")
    })
}
