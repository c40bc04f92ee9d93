//! Examines the client and the addresses of a folder in one run, for `doctor --system`.
//!
//! The run is an ordinary one with fixed faults (`timetable`), whose load sends each function into
//! each fault (`aimed_load`). Its record then shows the mistakes (`symptoms`, `failed_effects`).

mod failed_effects;
mod symptoms;
mod world;

use std::path::PathBuf;

use serde::Serialize;
use tribunal_history::{ExitText, GateKind, RunState, Status, Trial};

use crate::failure::{Failure, usage};
use crate::one_run::context::Context;
use crate::one_run::plan::PreparedTest;
use crate::one_run::plan::timetable::Timetable;
use crate::one_run::run::{Patience, attempt_once, prepare_run};
use crate::one_run::settings::Settings;
use symptoms::Symptoms;

/// Least number of clients. Each takes one function into a fault.
const CLIENTS_MIN: usize = 6;
/// Operations per second, at which the clients soon draw every function.
const RATE: &str = "120";

/// Result of examining a folder.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Diagnosis {
    /// Name of the workload whose functions were tried.
    pub workload: String,
    /// Outcomes of each function, by name.
    pub functions: Vec<Tried>,
    /// One row for each kind of mistake.
    pub checks: Vec<Row>,
    /// Report of the run.
    #[serde(serialize_with = "crate::one_run::store::lossy_path")]
    pub report: PathBuf,
}

/// Numbers of `ok`, `fail` and `info` of one function, by the state of its node.
#[derive(Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Tried {
    /// Name of the function.
    pub f: String,
    /// Without a fault.
    pub live: [u32; 3],
    /// While the replies of the node were cut off.
    pub cut: [u32; 3],
    /// While it was paused.
    pub paused: [u32; 3],
    /// While it was dead.
    pub dead: [u32; 3],
}

/// Result of looking for one kind of mistake.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Row {
    /// What was examined.
    pub name: &'static str,
    /// Whether it is right.
    pub result: Judged,
    /// What was seen.
    pub found: String,
    /// What to do about it; empty if nothing.
    pub remedy: &'static str,
}

/// Result of a [`Row`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Judged {
    /// The mistake had its chance, and did not show.
    Ok,
    /// The mistake showed.
    Wrong,
    /// The run had too little evidence.
    Unknown,
    /// The mistake cannot be looked for in this system.
    Skipped,
}

impl Diagnosis {
    /// Invalid if something is wrong, otherwise unknown if evidence is missing.
    pub fn status(&self) -> Status {
        let of = |row: &Row| match row.result {
            Judged::Wrong => Status::Invalid,
            Judged::Unknown => Status::Unknown,
            Judged::Ok | Judged::Skipped => Status::Valid,
        };
        self.checks.iter().map(of).fold(Status::Valid, Status::merge)
    }
}

/// Starts the system of a folder once, and examines its client.
///
/// # Errors
/// If a setting is invalid, or the run does not reach its end.
pub fn diagnose(context: &Context, settings: &Settings) -> Result<Diagnosis, Failure> {
    let (prepared, settings) = prepare(context, settings)?;
    let done = attempt_once(prepared.clone(), &settings, Patience::Planned)?;
    if let Some(failure) = done.failure {
        return Err(failure);
    }
    let help = format!("the logs are in {}", done.report.with_file_name("").display());
    if done.trial.state == RunState::Interrupted {
        return Err(Failure::new(Status::Interrupted, "the examination was interrupted", help));
    }
    let symptoms = Symptoms::of(&done.trial, &done.record);
    let folder = prepared.system.programs().and_then(|it| it.folder());
    let mut checks = vec![
        symptoms.service(),
        failed_effects::examine(&prepared, &done.record),
        symptoms.retries(folder.is_some_and(|it| it.has_idempotent_client())),
        symptoms.deadlines(folder.is_some_and(|it| it.has_client_program())),
        symptoms.client_addresses(),
        symptoms.node_addresses(),
    ];
    if let Some(found) = error_of(&done.trial).or(done.unsaved) {
        // A client that hangs makes the harness fail, and its row says why.
        if !checks[1..].iter().any(|row| row.result == Judged::Wrong) {
            return Err(Failure::new(Status::Harness, found, help));
        }
        checks.push(Row { name: "harness", result: Judged::Wrong, found, remedy: "" });
    }
    if prepared.cluster.is_virtual() {
        checks.extend(world::rows(&done.trial));
    }
    let (workload, functions) = (prepared.plan.workload, symptoms.functions());
    Ok(Diagnosis { workload, functions, checks, report: done.report })
}

/// Error of a run, with the complaint of a node in place of its last lines.
fn error_of(trial: &Trial) -> Option<String> {
    let error = trial.harness_error.as_ref()?;
    let Some(complaint) = trial.health_row(GateKind::Complaint) else { return Some(error.clone()) };
    let status = ExitText::of(error).without_advice().status;
    Some(format!("{status}; it logged:\n{}", complaint.figure))
}

/// Prepares the test twice, because its faults depend on its nodes.
fn prepare(context: &Context, given: &Settings) -> Result<(PreparedTest, Settings), Failure> {
    let name = given.system.as_deref().unwrap_or_default();
    if !tribunal_systems::is_folder(name) {
        let message = format!("'{name}' names no folder");
        return Err(usage(message, "give a path that begins with ./, ../ or /"));
    }
    let (plain, _) =
        prepare_run(context, &Settings { nemesis: Some("none".into()), ..given.clone() })?;
    if plain.test().own.commands {
        let message = "the load of this folder is test commands, so there is no client to examine";
        return Err(usage(message, "try them with `tribunal run --nemesis none`"));
    }
    let timetable = Timetable::of(&plain);
    let clients = plain.test().topology(plain.plan.nodes).serving().len().max(CLIENTS_MIN);
    let settings = Settings {
        faults: Some(timetable.schedule().into()),
        time_limit: Some(format!("{}ms", timetable.length.as_millis())),
        operation_timeout: Some(format!("{}ms", timetable.patience().as_millis())),
        concurrency: Some(clients.to_string()),
        rate: Some(RATE.into()),
        ..given.clone()
    };
    let mut prepared = crate::one_run::plan::prepare(&settings, context)?;
    prepared.timetable = Some(timetable);
    prepared.verify = prepared.cluster.is_virtual();
    Ok((prepared, settings))
}
