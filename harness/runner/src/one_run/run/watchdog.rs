//! Process that ends the remains of a run if the controller is killed.
//!
//! The kernel then kills the nodes, but not the processes that they started, such as a server below
//! a start script. The watchdog waits for the end of a pipe that only the controller can write to.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tribunal_cluster::{LEDGER_FILE, program_command};

/// Watchdog of a caller without the executable `tribunal`. It kills the processes whose environment
/// contains `$1`, in several passes because a process may start another one meanwhile.
const SCRIPT: &str = r#"read -r _
for _ in 1 2 3 4 5; do
    for file in $(grep -lsF -- "$1" /proc/[0-9]*/environ); do
        pid=${file#/proc/}
        kill -9 "${pid%/environ}"
    done
done"#;

/// Running watchdog. Dropping the value ends it without an effect on the run.
pub(crate) struct Watchdog(Child);

impl Watchdog {
    /// Starts the watchdog of the run in `folder`.
    ///
    /// # Errors
    /// If the process cannot be started.
    pub(crate) fn start(program: Option<&Path>, folder: &Path) -> std::io::Result<Watchdog> {
        let ledger = folder.canonicalize()?.join(LEDGER_FILE);
        let mut command = program.map_or_else(|| Command::new("/bin/sh"), program_command);
        match program {
            Some(_) => command.args(["watchdog", "--"]).arg(ledger),
            None => {
                // The field of the `RunOwner` that each process of the run has in its environment.
                let field = format!("\"ledger\":{}", serde_json::to_string(&ledger)?);
                command.args(["-c", SCRIPT, "watchdog", &field])
            }
        };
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
