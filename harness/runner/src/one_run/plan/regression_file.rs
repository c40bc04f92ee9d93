//! File of a regression test: a plan, and the runs that it needs.

mod exact_run;
mod layout;

pub(crate) use exact_run::{ExactFacts, ExactRun, Pacing};

use std::collections::BTreeSet;
use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tribunal_history::assertions::AssertionKind;
use tribunal_history::known::Signature;
use tribunal_history::{Digest, RunPlan, TestFile, WorldTiming};

use super::files::json_error;
use crate::failure::{Failure, usage};
use crate::one_run::store::stored::plan_of;
use crate::released::schedule_file::WrittenSchedule;

pub(crate) const VERSION: u32 = 1;

/// Content of a file.
pub(crate) struct Regression {
    pub(crate) head: Head,
    pub(crate) plan: RunPlan,
    /// `None` unless a virtual run failed.
    pub(crate) exact: Option<ExactRun>,
}

/// Fields besides the plan.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Head {
    pub(crate) tribunal_regression: u32,
    pub(crate) failure: String,
    /// Identity of the failure; `None` in files up to release 0.1.3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) signature: Option<Signature>,
    pub(crate) needs: String,
    pub(crate) failed: String,
    pub(crate) runs: i64,
    pub(crate) effective_faults: usize,
    /// Kind of the assertion that failed; `None` for other failures, and up to release 0.1.3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) assertion_kind: Option<AssertionKind>,
    /// Whether the roles of the failing run showed a failover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) failover: bool,
    /// Functions at which the failing run held a thread.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) held_functions: BTreeSet<String>,
    /// Options whose values do not belong in a repository.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) options_to_give: Vec<String>,
}

/// Text of a file without an exact run.
pub(crate) fn text_of(head: &Head, plan: &RunPlan) -> serde_json::Result<String> {
    Ok(with_plan(head, plan)? + "\n")
}

pub(crate) fn text_with_exact_run(
    head: &Head,
    plan: &RunPlan,
    mut exact: ExactRun,
) -> serde_json::Result<String> {
    exact.facts.belongs_to = digest_of(plan);
    let exact = with_plan(&exact.facts, &exact.plan)?.replace('\n', "\n  ");
    Ok(with_field(&with_plan(head, plan)?, "exact", &exact) + "\n")
}

/// Digest of all that a file holds of a plan.
pub(crate) fn digest_of(plan: &RunPlan) -> Digest {
    Digest::of(value_of(plan).unwrap_or_default().to_string().as_bytes())
}

fn with_plan(fields: &impl Serialize, plan: &RunPlan) -> serde_json::Result<String> {
    let plan = layout::readable(value_of(plan)?);
    Ok(with_field(&serde_json::to_string_pretty(fields)?, "plan", &plan))
}

fn with_field(object: &str, name: &str, value: &str) -> String {
    format!("{},\n  \"{name}\": {value}\n}}", object.trim_end_matches("\n}"))
}

fn value_of(plan: &RunPlan) -> serde_json::Result<Value> {
    let mut value = serde_json::to_value(&plan.settings)?;
    value["schedule"] = serde_json::to_value(WrittenSchedule::of(plan))?;
    if plan.timing != WorldTiming::default() {
        value["timing"] = serde_json::to_value(&plan.timing)?;
    }
    Ok(value)
}

impl Regression {
    /// Parses the text of a file; `None` if it is not meant as a regression test.
    ///
    /// # Errors
    /// If the file is damaged, or of another version.
    pub(crate) fn read(path: &Path, text: &str) -> Result<Option<Regression>, Failure> {
        let parsed = text.contains("\"tribunal_regression\"").then(|| parse(text)).transpose();
        parsed.map_err(|why| {
            usage(format!("--plan {}: {why}", path.display()), "see `tribunal help shrink`")
        })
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
    let mut file: Value =
        serde_json::from_slice(text.as_bytes()).map_err(|it| json_error(&it, text))?;
    let version = &file["tribunal_regression"];
    if *version != VERSION {
        return Err(format!(
            "its format is version {version}, this program reads version {VERSION}"
        ));
    }
    let plan = take_plan(&mut file)?;
    let exact = take(&mut file, "exact").map(|mut exact| {
        let plan = take_plan(&mut exact)?;
        Ok(ExactRun { plan, facts: ExactFacts::deserialize(exact).map_err(|it| it.to_string())? })
    });
    let exact = exact.transpose().map_err(|why: String| format!("exact: {why}"))?;
    let head = Head::deserialize(file).map_err(|error| error.to_string())?;
    Ok(Regression { head, plan, exact })
}

fn take(object: &mut Value, name: &str) -> Option<Value> {
    object.as_object_mut()?.remove(name)
}

fn take_plan(object: &mut Value) -> Result<RunPlan, String> {
    let mut plan = take(object, "plan").ok_or("missing field `plan`")?;
    layout::read_times(&mut plan)?;
    let timing = take(&mut plan, "timing").map(WorldTiming::deserialize).transpose();
    let schedule = WrittenSchedule::deserialize(&plan["schedule"])
        .map_err(|error| format!("schedule: {error}"))?;
    if let Some(faults) = plan.pointer_mut("/schedule/faults") {
        *faults = Value::Array(Vec::new());
    }
    // Positions in the converted text would mislead.
    let invalid = |why: &str| format!("plan: {}", why.split(" at line ").next().unwrap_or(why));
    let settings = plan_of(plan.to_string().as_bytes()).map_err(|it| invalid(&it.reason))?;
    let mut plan = RunPlan::from_released(settings, TestFile::default());
    plan.faults = schedule.faults().map_err(|why| invalid(&why))?;
    plan.timing = timing.map_err(|error| format!("timing: {error}"))?.unwrap_or_default();
    Ok(plan)
}
