//! File of a regression test: a plan with the aims of its faults, and the runs that it needs.

use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tribunal_history::{FaultAim, Plan, Status};

use super::layout;
use crate::clusters::SIM;
use crate::commands::{site_flags, system_flag};
use crate::context::Context;
use crate::evidence::repetitions;
use crate::failure::{Failure, usage};
use crate::plan::{Aims, WrittenSchedule, nemesis_of_given};
use crate::run::{FinishedRun, timed_failures};
use crate::shrink::needs;
use crate::store::stored::plan_of;
use crate::text::quoted;

const VERSION: u32 = 1;
/// Smallest number of runs in a new file.
const LIVE_RUNS_MIN: u64 = 3;
const SIMULATED_RUNS_MIN: u64 = 10;
/// Fields of a fault that are not its aim.
const PLANNED_FIELDS: [&str; 6] = ["id", "family", "kind", "targets", "at", "lasts"];
/// Parts of the names of options whose values may be secret.
const SECRET_WORDS: [&str; 5] = ["passw", "secret", "token", "credential", "api-key"];

/// Content of a file.
pub(crate) struct Regression {
    pub(super) head: Head,
    pub(crate) plan: Plan,
    pub(crate) aims: Aims,
}

/// Fields besides the plan.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Head {
    tribunal_regression: u32,
    pub(super) failure: String,
    pub(super) needs: String,
    failed: String,
    pub(super) runs: i64,
    pub(super) effective_faults: usize,
    /// Options whose values do not belong in a repository.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    options_to_give: Vec<String>,
}

/// Writes the regression test of a run whose plan failed in `failed` of `tried` runs. Returns the
/// command that performs it.
///
/// # Errors
/// If the file cannot be written.
pub(crate) fn write_regression(
    context: &Context,
    run: &FinishedRun,
    (failed, tried): (u64, u64),
    path: &Path,
) -> Result<String, Failure> {
    let FinishedRun { trial, record, .. } = run;
    let mut plan = trial.plan.clone();
    plan.nemesis = nemesis_of_given(&plan.schedule).into();
    // Otherwise a violation that the claim allows would not fail the test.
    plan.strict_claim |= trial.forbidden_violations().next().is_none();
    // Only programs of others have such texts, and only their options are free text.
    let is_foreign = trial.fatal_texts.is_some();
    let private =
        trial.plan.options.iter().filter(|(name, value)| is_foreign && is_private(name, value));
    let options_to_give: Vec<String> = private.map(|(name, _)| name.clone()).collect();
    plan.options.retain(|name, _| !options_to_give.contains(name));
    let options: String =
        options_to_give.iter().map(|it| format!(" --option {}=VALUE", quoted(it))).collect();
    let least = if plan.cluster == SIM { SIMULATED_RUNS_MIN } else { LIVE_RUNS_MIN };
    let head = Head {
        tribunal_regression: VERSION,
        failure: timed_failures(trial).first().map(|it| it.0.to_string()).unwrap_or_default(),
        needs: needs(run),
        failed: format!("{failed} of {tried} runs"),
        runs: repetitions((failed, tried)).max(least) as i64,
        effective_faults: record.faults.iter().filter(|fault| fault.is_effective()).count(),
        options_to_give,
    };
    let written = text_of(&head, &plan, &record.test().faults)
        .map_err(std::io::Error::from)
        .and_then(|text| {
            path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
            std::fs::write(path, text)
        });
    let path = path.display().to_string();
    written.map_err(|error| {
        Failure::new(Status::Harness, format!("cannot write {path}: {error}"), "")
    })?;
    if !context.own.is_empty() {
        return Ok(format!("test.regression({path:?})"));
    }
    let (system, sites) = (system_flag(&trial.settings), site_flags(&trial.settings));
    Ok(format!("{} run --plan {}{system}{sites}{options}", context.command, quoted(&path)))
}

/// Whether an option has a path or an address of this machine, or perhaps a secret.
fn is_private(name: &str, value: &str) -> bool {
    let name = name.to_lowercase().replace('_', "-");
    value.split([' ', '=', ':', ',']).any(|word| word.starts_with(['/', '~']))
        || SECRET_WORDS.iter().any(|word| name.contains(word))
}

// Typed values pass through text here and below, so that their codecs are compiled only once.
fn text_of(head: &Head, plan: &Plan, aims: &Aims) -> serde_json::Result<String> {
    let mut value: Value = serde_json::from_slice(&serde_json::to_vec_pretty(plan)?)?;
    let schedule = serde_json::to_vec_pretty(&WrittenSchedule::new(&plan.schedule, aims))?;
    value["schedule"] = serde_json::from_slice(&schedule)?;
    let head = serde_json::to_string_pretty(head)?;
    Ok(format!("{},\n  \"plan\": {}\n}}\n", head.trim_end_matches("\n}"), layout::readable(value)))
}

impl Regression {
    /// Parses the text of a file; `None` if it is not meant as a regression test.
    ///
    /// # Errors
    /// If the file is damaged, or of another version.
    pub(crate) fn read(path: &Path, text: &str) -> Result<Option<Regression>, Failure> {
        let parsed = text.contains("\"tribunal_regression\"").then(|| parse(text)).transpose();
        parsed
            .map_err(|why| usage(format!("--plan {}: {why}", path.display()), "see docs/shrink.md"))
    }

    /// Checks that these options, each `NAME=VALUE`, include those that the file leaves out.
    pub(crate) fn require_options(&self, given: &[String]) -> Result<(), Failure> {
        let is_given = |name: &str| given.iter().any(|it| it.split('=').next() == Some(name));
        let Some(name) = self.head.options_to_give.iter().find(|it| !is_given(it)) else {
            return Ok(());
        };
        let message = format!("the regression test leaves out option {name}, a path or a secret");
        Err(usage(message, format!("add --option {name}=VALUE")))
    }
}

fn parse(text: &str) -> Result<Regression, String> {
    let mut file: Value = serde_json::from_slice(text.as_bytes()).map_err(|it| it.to_string())?;
    let version = &file["tribunal_regression"];
    if *version != VERSION {
        return Err(format!(
            "its format is version {version}, this program reads version {VERSION}"
        ));
    }
    let plan = file.as_object_mut().and_then(|fields| fields.remove("plan"));
    let mut plan = plan.ok_or("missing field `plan`")?;
    layout::read_times(&mut plan)?;
    // Positions in the converted text would mislead.
    let reason = |error: &dyn ToString| {
        error.to_string().split(" at line ").next().unwrap_or_default().to_owned()
    };
    let head = serde_json::from_slice(file.to_string().as_bytes()).map_err(|it| reason(&it))?;
    // Unlike an aim, this type refuses unknown fields.
    serde_json::from_slice::<WrittenSchedule>(plan["schedule"].to_string().as_bytes())
        .map_err(|error| format!("schedule: {}", reason(&error)))?;
    let mut aims: Vec<FaultAim> = Vec::new();
    for fault in
        plan.pointer_mut("/schedule/faults").and_then(Value::as_array_mut).into_iter().flatten()
    {
        aims.push(serde_json::from_slice(fault.to_string().as_bytes()).map_err(|it| reason(&it))?);
        if let Some(fields) = fault.as_object_mut() {
            fields.retain(|name, _| PLANNED_FIELDS.contains(&name.as_str()));
        }
    }
    let plan = plan_of(plan.to_string().as_bytes())
        .map_err(|it| format!("plan: {}", reason(&it.reason)))?;
    let mut by_id = Aims::new();
    by_id.extend(plan.schedule.faults.iter().map(|fault| fault.id).zip(aims));
    Ok(Regression { head, plan, aims: by_id })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_and_secrets_are_private() {
        for (name, value) in [
            ("bin", "/opt/db"),
            ("flags", "-v --dir=~/x"),
            ("DB_PASSWORD", "x"),
            ("url", "pg://u:p@h"),
        ] {
            assert!(is_private(name, value), "{name}");
        }
        assert!(!is_private("keys", "3") && !is_private("config", "conf/weak.conf"));
    }
}
