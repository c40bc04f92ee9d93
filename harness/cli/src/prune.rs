//! `tribunal clean --runs-older-than`: removes old runs and batches of a store.

use tribunal_runner::unstable::{FailedRemoval, Pruned, RemovedItem, parse_time_with_unit, prune};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Runs `tribunal clean --runs-older-than AGE`.
pub(crate) fn command(cli: &Cli, age: &str, is_dry: bool) -> Result<Exit, Failure> {
    let age = parse_time_with_unit(age).map_err(|reason| {
        let message = format!("--runs-older-than: {reason}");
        Failure::new(Exit::Usage, message, "write it as 12h or 30d")
    })?;
    let mut pruned = Pruned { dry_run: is_dry, ..Pruned::default() };
    if !is_dry {
        // First remove the processes, containers and networks of killed runs, because only the
        // run's folder identifies them.
        let cleaned = crate::clean::remove_remains(cli)?;
        (pruned.removed, pruned.left) = (cleaned.removed, cleaned.left);
    }
    prune(&cli.store, age, &mut pruned).map_err(|error| unreadable(&error))?;
    match cli.format {
        Format::Json => output::json(&pruned),
        Format::Text => print(&pruned),
    }
    let is_done = pruned.left.is_empty() && pruned.stay.is_empty();
    Ok(if is_done { Exit::Valid } else { Exit::Environment })
}

fn unreadable(error: &dyn std::fmt::Display) -> Failure {
    Failure::new(Exit::Environment, error.to_string(), "choose the folder with --store")
}

fn print(pruned: &Pruned) {
    for removed in &pruned.removed {
        output::line(format!("removed  {removed}"));
    }
    for left in &pruned.left {
        output::line(format!("left     {left}"));
    }
    let verb = if pruned.dry_run { "would remove" } else { "removed " };
    for RemovedItem { name, bytes } in &pruned.runs {
        output::line(format!("{verb} {name}   {}", size(*bytes)));
    }
    if pruned.log_profiles > 0 {
        output::line(format!("{verb} profiles of logs: {}", pruned.log_profiles));
    }
    for FailedRemoval { name, reason } in &pruned.stay {
        output::line(format!("left     {name}: {reason}"));
    }
    let stays = !pruned.left.is_empty() || !pruned.stay.is_empty();
    if pruned.runs.is_empty() && pruned.removed.is_empty() && pruned.log_profiles == 0 {
        output::line(if stays { "nothing was removed" } else { "nothing to remove" });
    } else {
        output::line(format!("{} runs and batches, {}", pruned.runs.len(), size(pruned.freed)));
    }
}

fn size(bytes: u64) -> String {
    match bytes {
        0..1_048_576 => format!("{} KiB", bytes.div_ceil(1_024)),
        _ => format!("{} MiB", bytes >> 20),
    }
}
