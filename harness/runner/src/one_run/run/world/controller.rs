//! Controller inside a world: drives one run, and reports to the process outside.
//!
//! It reads an [`Order`] and writes [`Report`]s, each as a line of JSON. The record and the logs go
//! to the run's folder, which has the same path in every world.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};
use tribunal_cluster::{ClusterError, THIS_PROGRAM};
use tribunal_engine::{Progress, RunFolder, RunOutput, Timeline, drive_with};
use tribunal_history::{NodeId, Phase, TestFile};
use tribunal_world::RUN_FOLDER;

use super::inputs::Inputs;
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::run::live_cluster::live_options;
use crate::one_run::settings::Settings;

/// Hidden subcommand that calls [`run_controller`].
pub const CONTROLLER_COMMAND: &str = "world-controller";
/// Largest length of an order or a report, in bytes.
pub(super) const LINE_BYTES_MAX: u64 = 256 << 20;

#[derive(Serialize, Deserialize)]
pub(super) struct Order {
    /// Value of the setting `system`: a name, a folder or a program.
    pub(super) system: Option<String>,
    pub(super) inputs: Inputs,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Report {
    Progress(Progress),
    Ended(Result<Box<Results>, SetUpError>),
}

/// Results of a run that its folder lacks.
#[derive(Serialize, Deserialize)]
pub(super) struct Results {
    pub(super) output: RunOutput,
    /// Includes the aims of faults that the run added.
    pub(super) test: TestFile,
    pub(super) timeline: Option<Timeline>,
}

/// Form in which a [`ClusterError`] leaves the world.
#[derive(Serialize, Deserialize)]
pub(super) enum SetUpError {
    Start { node: NodeId, reason: String },
    Environment { what: String, remedy: String },
    Interrupted,
}

impl From<ClusterError> for SetUpError {
    fn from(error: ClusterError) -> SetUpError {
        match error {
            ClusterError::Start { node, reason } => SetUpError::Start { node, reason },
            ClusterError::Environment { what, remedy } => SetUpError::Environment { what, remedy },
            ClusterError::Interrupted => SetUpError::Interrupted,
            // The end of the world removes what the tear-down left.
            ClusterError::AndTearDown { error, .. } => SetUpError::from(*error),
            other => {
                let remedy = "see `tribunal help virtual`".into();
                SetUpError::Environment { what: other.to_string(), remedy }
            }
        }
    }
}

impl From<Failure> for SetUpError {
    fn from(Failure { message, help, .. }: Failure) -> SetUpError {
        SetUpError::Environment { what: format!("in the virtual world: {message}"), remedy: help }
    }
}

impl From<SetUpError> for ClusterError {
    fn from(error: SetUpError) -> ClusterError {
        match error {
            SetUpError::Start { node, reason } => ClusterError::Start { node, reason },
            SetUpError::Environment { what, remedy } => ClusterError::Environment { what, remedy },
            SetUpError::Interrupted => ClusterError::Interrupted,
        }
    }
}

/// Performs the run that `input` orders. `listen` is called in a runtime, and gives the interrupts.
///
/// # Errors
/// If the order cannot be read, or the result cannot be written.
pub fn run_controller(
    input: &mut dyn Read,
    output: &mut dyn Write,
    listen: fn() -> mpsc::UnboundedReceiver<()>,
) -> io::Result<()> {
    let mut line = Vec::new();
    BufReader::new(input.take(LINE_BYTES_MAX)).read_until(b'\n', &mut line)?;
    let order: Order = serde_json::from_slice(&line)?;
    // One thread is enough, because the controller's work takes no virtual time.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (progress, mut watching) = watch::channel(Progress::default());
    let (results, ()) = runtime.block_on(async {
        let follow = async {
            let mut had_load = false;
            while watching.changed().await.is_ok() {
                let has_load = watching.borrow().phase == Some(Phase::Load);
                if std::mem::replace(&mut had_load, has_load) != has_load {
                    // A supervisor that has taken the timing also takes this.
                    let _ = tribunal_world::set_load(has_load);
                }
                // If this fails, so does the last report.
                let _ = send(output, &Report::Progress(watching.borrow_and_update().clone()));
            }
        };
        tokio::join!(drive(order, (progress, listen())), follow)
    });
    let sent = send(output, &Report::Ended(results));
    runtime.shutdown_background();
    sent
}

async fn drive(
    Order { system, inputs }: Order,
    channels: (watch::Sender<Progress>, mpsc::UnboundedReceiver<()>),
) -> Result<Box<Results>, SetUpError> {
    let folder = RunFolder::at(RUN_FOLDER.into());
    let context = Context { program: Some(THIS_PROGRAM.into()), ..Context::new(folder.path()) };
    let prepared = inputs.prepare(&Settings { system, ..Settings::default() }, &context)?;
    // A world has no agents.
    let tokens = (environment::token()?, String::new());
    let options =
        live_options(&folder, tokens, Instant::now(), (&prepared, inputs.patience), channels)?;
    let (output, _) = drive_with(options, prepared.fitting.clone(), inputs.memory_limits()).await?;
    let timeline = prepared.fitting.timeline.and_then(Arc::into_inner);
    let (test, timeline) = (output.record.test().clone(), timeline.and_then(OnceLock::into_inner));
    Ok(Box::new(Results { output, test, timeline }))
}

/// Writes a value as one line.
pub(super) fn send(output: &mut dyn Write, value: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    output.write_all(&line).and_then(|()| output.flush())
}
