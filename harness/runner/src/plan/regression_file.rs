//! File of a regression test: a plan, and the runs that it needs.

mod layout;

use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tribunal_history::{RunPlan, TestFile};

use crate::failure::{Failure, usage};
use crate::released::schedule_file::WrittenSchedule;
use crate::store::stored::plan_of;

pub(crate) const VERSION: u32 = 1;

/// Content of a file.
pub(crate) struct Regression {
    pub(crate) head: Head,
    pub(crate) plan: RunPlan,
}

/// Fields besides the plan.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Head {
    pub(crate) tribunal_regression: u32,
    pub(crate) failure: String,
    pub(crate) needs: String,
    pub(crate) failed: String,
    pub(crate) runs: i64,
    pub(crate) effective_faults: usize,
    /// Options whose values do not belong in a repository.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) options_to_give: Vec<String>,
}

pub(crate) fn text_of(head: &Head, plan: &RunPlan) -> serde_json::Result<String> {
    let mut value = serde_json::to_value(&plan.settings)?;
    value["schedule"] = serde_json::to_value(WrittenSchedule::of(plan))?;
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
    let head = Head::deserialize(file).map_err(|error| error.to_string())?;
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
    Ok(Regression { head, plan })
}
