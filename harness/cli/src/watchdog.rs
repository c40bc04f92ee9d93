//! Process that ends the remains of a run if the controller is killed.
//!
//! The kernel then kills the nodes, but not the processes that they started, such as a server below
//! a start script. The watchdog waits for the end of a pipe that only the controller can write to.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use tribunal_cluster::{LEDGER_FILE, end_orphans, this_program};

use crate::exit::{Exit, Failure};

/// Flags of the hidden `watchdog`.
#[derive(Debug, clap::Args)]
pub(crate) struct WatchdogArgs {
    /// Ledger of the run.
    ledger: PathBuf,
}

/// Running watchdog. Dropping the value ends it without an effect on the run.
pub(crate) struct Watchdog(Child);

impl Watchdog {
    /// Starts the watchdog of the run in `folder`.
    ///
    /// # Errors
    /// If the process cannot be started.
    pub(crate) fn start(folder: &Path) -> std::io::Result<Watchdog> {
        let mut command = this_program();
        command.args(["watchdog", "--"]).arg(folder.join(LEDGER_FILE));
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        // Use a separate process group, so that it survives a signal to that of the controller.
        command.process_group(0).spawn().map(Watchdog)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        // `kill` fails only if the process has already ended.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs the hidden `tribunal watchdog`.
pub(crate) fn command(args: &WatchdogArgs) -> Result<Exit, Failure> {
    let failed = |reason: String| Failure::new(Exit::Environment, reason, "run `tribunal clean`");
    let waited = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
    waited.map_err(|error| failed(format!("cannot wait for the controller: {error}")))?;
    end_orphans(&args.ledger).map_err(|error| failed(error.to_string()))?;
    Ok(Exit::Valid)
}
