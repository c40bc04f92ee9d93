//! Hunts: a search for failures that learns from its runs.

mod blame;
mod planned;
mod round;
mod search;

pub use planned::HuntSettings;

use std::collections::BTreeMap;
use std::time::Instant;

use tribunal_history::Status;

use crate::batch::kept_folders::discard;
use crate::batch::tallies::Tallies;
use crate::context::Context;
use crate::failure::Failure;
use crate::run::attempt;
use crate::settings::Settings;
use planned::PlannedHunt;
use round::{QUIET, Source, Tried};
use search::{Memory, Search};

/// Performs a hunt. Returns its status and the lines of its result.
///
/// # Errors
/// If a setting is invalid, or a run cannot start.
pub fn hunt(
    context: &Context,
    settings: &Settings,
    own: &HuntSettings,
) -> Result<(Status, Vec<String>), Failure> {
    let planned = PlannedHunt::new(context, settings, own)?;
    let mut search =
        Search::new(context, &planned.fixed, planned.search_seed(), Memory::default())?;
    let (stop, began) = (context.count_interrupts()?, Instant::now());
    let (mut made, mut lines, mut status) = (0, Vec::new(), Status::Valid);
    let (mut tallies, mut counts) = (Tallies::default(), BTreeMap::<String, u64>::new());
    'search: while made < planned.runs && began.elapsed() < planned.budget && !stop.is_interrupted()
    {
        let numbers = made..planned.runs.min(made + search.round_size());
        for tried in round::perform(&search, &planned, numbers, &stop) {
            let Tried { candidate, summary, inspection, source } = tried?;
            made += 1;
            tallies.add(&summary);
            if let Some(reach) = inspection.reach {
                search.learn(candidate, reach);
            }
            let kind = inspection.kinds.first().map(ToString::to_string).or(inspection.doubt);
            let kind = kind.unwrap_or_default();
            let count = counts.entry(format!("{:?} {kind}", summary.status)).or_default();
            *count += 1;
            if *count > 1 || [Status::Valid, Status::Unknown].contains(&summary.status) {
                if let Source::Live(done) = source {
                    discard(context, &done.trial.run_id);
                }
                continue;
            }
            let (seconds, is_found) =
                (began.elapsed().as_secs_f64(), summary.status == Status::Invalid);
            lines.extend(
                is_found.then(|| format!("  found in run {made} after {seconds:.2} s: {kind}")),
            );
            let done = match source {
                Source::Simulated(prepared) => attempt(*prepared, QUIET)?,
                Source::Live(done) => *done,
            };
            lines.push(format!("    report   {}", done.report.display()));
            status = status.merge(summary.status);
            if is_found && !planned.keep_going {
                break 'search;
            }
        }
    }
    let memory = search.memory();
    lines.push(format!("  {made} runs in {:.2?}: {counts:?}", began.elapsed()));
    lines.push(format!("  reached {:?}, kept {}", memory.reached(), memory.kept()));
    let missed = tallies.coverage(&[]).into_iter().filter(|row| row.passed == Some(false));
    let missed: Vec<String> = missed.map(|row| format!("  {} {}", row.name, row.figure)).collect();
    if !missed.is_empty() || !counts.contains_key("Valid ") {
        status = status.merge(Status::Unknown);
    }
    Ok((status, [lines, missed].concat()))
}
