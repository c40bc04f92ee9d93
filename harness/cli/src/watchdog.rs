//! `tribunal watchdog`: ends the remains of a run if its controller is killed.

use std::path::PathBuf;

use tribunal_cluster::end_orphans;

use crate::exit::{Exit, Failure};

/// Flags of the hidden `watchdog`.
#[derive(Debug, clap::Args)]
pub(crate) struct WatchdogArgs {
    /// Ledger of the run.
    ledger: PathBuf,
}

/// Runs the hidden `tribunal watchdog`.
pub(crate) fn command(args: &WatchdogArgs) -> Result<Exit, Failure> {
    let failed = |reason: String| Failure::new(Exit::Environment, reason, "run `tribunal clean`");
    let waited = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
    waited.map_err(|error| failed(format!("cannot wait for the controller: {error}")))?;
    end_orphans(&args.ledger).map_err(|error| failed(error.to_string()))?;
    Ok(Exit::Valid)
}
