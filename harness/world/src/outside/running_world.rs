//! Handle of a world. All calls block.

use std::fmt::Display;
use std::io::{self, ErrorKind};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Stdio};
use std::sync::Arc;
use std::time::Duration;

use tribunal_cluster::{ClusterError, program_command};
use tribunal_namespace::isolating::{self, Step, write_id_maps};
use tribunal_netfault::NODES_MAX;

use super::WorldOptions;
use crate::Ending;
use crate::isolation::{END_MARGIN, Interrupt, Report, WORLD_COMMAND};
use crate::sys::inheritance;

/// Time limit for each step of the set-up, and for the end of a killed world.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

/// World that has started. Dropping the value kills all its processes, and so does the end of this
/// process.
pub struct RunningWorld {
    /// Standard input of the first process, if it is a pipe.
    pub stdin: Option<ChildStdin>,
    /// Its standard output, which ends with the world.
    pub stdout: Option<ChildStdout>,
    /// Its standard error, which ends with the world.
    pub stderr: Option<ChildStderr>,
    keeper: Child,
    channel: Arc<UnixStream>,
    real_limit: Duration,
}

/// Handle by which other threads end a world. It does nothing once the world has ended.
#[derive(Clone)]
pub struct Interrupter(Arc<UnixStream>);

impl Interrupter {
    /// Sends SIGINT to the first process.
    pub fn interrupt(&self) {
        let _ = isolating::send(&self.0, &Interrupt, &[]);
    }

    /// Kills all processes.
    pub fn kill(&self) {
        let _ = self.0.shutdown(Shutdown::Write);
    }
}

impl RunningWorld {
    /// Starts a world with the executable `tribunal`. The first process gets `stdio` and the
    /// working directory of this one.
    ///
    /// # Errors
    /// [`ClusterError::Environment`] with cause and remedy, if this machine refuses.
    pub fn start(
        tribunal: &Path,
        options: &WorldOptions,
        stdio: [Stdio; 3],
    ) -> Result<RunningWorld, ClusterError> {
        if !cfg!(target_arch = "x86_64") {
            let what = "virtual time needs an x86-64 processor".into();
            return Err(environment((what, "use --cluster namespace or process".into())));
        }
        if options.nodes > NODES_MAX {
            let what = format!("a virtual cluster cannot have {} nodes", options.nodes);
            return Err(environment((what, format!("give it 1 to {NODES_MAX}"))));
        }
        let refused = |action, error| environment(Step::Other(action).failed()(error).explain());
        let world = RunningWorld::spawn(tribunal, options.real_limit, stdio);
        let world = world.map_err(|error| refused("start a virtual world", error))?;
        next_report(&world.channel, STEP_TIMEOUT)?;
        write_id_maps(world.keeper.id())
            .map_err(|it| refused("map ids in a user namespace", it))?;
        isolating::send(&world.channel, options, &[]).map_err(broken)?;
        next_report(&world.channel, STEP_TIMEOUT)?;
        Ok(world)
    }

    fn spawn(tribunal: &Path, real_limit: Duration, stdio: [Stdio; 3]) -> io::Result<RunningWorld> {
        let ((channel, theirs), [stdin, stdout, stderr]) = (isolating::pair()?, stdio);
        let mut command = program_command(tribunal);
        // Use a separate process group: Ctrl-C in the terminal then reaches only this process.
        command.arg(WORLD_COMMAND).stdin(stdin).stdout(stdout).stderr(stderr).process_group(0);
        inheritance::pass_channel(&mut command, theirs);
        let mut keeper = command.spawn()?;
        let (stdin, stdout, stderr) =
            (keeper.stdin.take(), keeper.stdout.take(), keeper.stderr.take());
        Ok(RunningWorld { stdin, stdout, stderr, keeper, channel: Arc::new(channel), real_limit })
    }

    /// Handle for other threads.
    pub fn interrupter(&self) -> Interrupter {
        Interrupter(Arc::clone(&self.channel))
    }

    /// Waits until all processes have ended, and the nodes' data is copied.
    ///
    /// # Errors
    /// If the supervisor failed or was killed.
    pub fn wait(mut self) -> Result<Ending, ClusterError> {
        self.stdin = None;
        self.waiter()()
    }

    /// Function that waits until the world has ended or stopped. A stopped world stands until it
    /// is killed.
    pub fn waiter(&self) -> impl FnOnce() -> Result<Ending, ClusterError> + use<> {
        let limit = self.real_limit.saturating_add(END_MARGIN + STEP_TIMEOUT);
        let channel = Arc::clone(&self.channel);
        move || next_report(&channel, limit)?.ok_or_else(|| broken("its supervisor gave no result"))
    }
}

/// `None` for a step of the set-up.
fn next_report(channel: &UnixStream, limit: Duration) -> Result<Option<Ending>, ClusterError> {
    channel.set_read_timeout(Some(limit)).map_err(broken)?;
    let (report, _) = isolating::receive(channel).map_err(|error| match error.kind() {
        ErrorKind::UnexpectedEof => broken("its supervisor has ended without a result"),
        ErrorKind::WouldBlock => broken("its supervisor does not answer"),
        _ => broken(error),
    })?;
    match report {
        Report::Ready => Ok(None),
        Report::Ended(ending) => Ok(Some(*ending)),
        Report::Refused(explanation) => Err(environment(explanation)),
        Report::Failed(reason) => Err(broken(reason)),
    }
}

impl Drop for RunningWorld {
    fn drop(&mut self) {
        // Let the keeper reap the supervisor, which is the last of the world's processes to end.
        self.interrupter().kill();
        let _ = self.channel.set_read_timeout(Some(STEP_TIMEOUT));
        while isolating::receive::<Report>(&self.channel).is_ok() {}
        let _ = self.keeper.kill();
        let _ = self.keeper.wait();
    }
}

fn environment((what, remedy): (String, String)) -> ClusterError {
    ClusterError::Environment { what, remedy }
}

/// Error of a world whose namespaces the machine did not refuse.
pub(crate) fn broken(reason: impl Display) -> ClusterError {
    let remedy = "see `tribunal help virtual`, or use --cluster namespace";
    environment((format!("the virtual world failed: {reason}"), remedy.into()))
}
