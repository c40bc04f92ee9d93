//! Test of whether this machine can run a world.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tribunal_cluster::ClusterError;
use tribunal_history::Seed;

use super::running_world::broken;
use super::{RunningWorld, WorldOptions};

const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether the processor lets a world hide its random numbers from programs.
pub fn hides_random_numbers() -> bool {
    let flags = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    flags.split_whitespace().any(|flag| flag == "cpuid_fault")
}

/// Runs `tribunal --version` in a world. Blocks the thread, usually for a tenth of a second.
///
/// # Errors
/// [`ClusterError::Environment`] with cause and remedy, if this machine refuses.
pub fn probe(tribunal: &Path) -> Result<(), ClusterError> {
    let mut options = WorldOptions::new(Seed(0), vec!["--version".into()]);
    options.real_limit = PROBE_TIMEOUT;
    let ending =
        RunningWorld::start(tribunal, &options, [(); 3].map(|()| Stdio::null()))?.wait()?;
    match (ending.failure, ending.status) {
        (Some(failure), _) => Err(broken(failure)),
        (None, Some(0)) => Ok(()),
        (None, _) => Err(broken("tribunal does not start in it")),
    }
}
