//! Files that `--plan` and `--schedule` name.

use std::path::{Path, PathBuf};

use tribunal_engine::RunFolder;
use tribunal_history::{DiskFault, PlanFile, RunPlan, TestFile};

use super::regression_file::Regression;
use crate::failure::{Failure, usage};
use crate::input::Pipes;
use crate::one_run::settings::{Settings, parse_time_with_unit};
use crate::one_run::store::stored::plan_of;
use crate::released::schedule_file::WrittenSchedule;

/// Largest number of bytes of a plan or schedule file. This suffices for several hundred thousand
/// operations.
const PLAN_BYTES_MAX: u64 = 64 << 20;

/// Replaces the names of the plan and the schedule by absolute paths. The flags then stay valid in
/// other folders, with other stores, and when `latest` changes.
///
/// # Errors
/// If the plan does not exist.
pub(crate) fn with_absolute_paths(settings: &Settings, store: &Path) -> Result<Settings, Failure> {
    let mut settings = settings.clone();
    if let Some(name) = &settings.plan {
        let path = plan_path(store, name)?;
        settings.plan = Some(path.canonicalize().unwrap_or(path).display().to_string());
    }
    // A missing schedule is reported when it is read.
    settings.schedule = settings.schedule.map(|path| path.canonicalize().unwrap_or(path));
    Ok(settings)
}

fn plan_path(store: &Path, name: &str) -> Result<PathBuf, Failure> {
    let direct = Path::new(name);
    // Accept any file, also a pipe.
    if direct.exists() && !direct.is_dir() {
        return Ok(direct.to_path_buf());
    }
    let folder = RunFolder::find(store, name)
        .map_err(|error| usage(error.to_string(), "see `tribunal list runs`"))?;
    Ok(folder.path().join("plan.json"))
}

/// Plan of a run, a `plan.json` or a regression test, for a run with these settings.
pub(super) fn read_plan(store: &Path, name: &str, settings: &Settings) -> Result<RunPlan, Failure> {
    let path = plan_path(store, name)?;
    let text = read_plan_text(&path, &settings.pipes)?;
    if let Some(regression) = Regression::read(&path, &text)? {
        regression.require_options(&settings.options)?;
        return Ok(regression.plan);
    }
    let plan = plan_of(text.as_bytes()).map_err(|invalid_plan| {
        let message = format!("--plan {}: {}", path.display(), invalid_plan.reason);
        usage(message, "give a run or its plan.json")
    })?;
    let test = PlanFile::test_in(text.as_bytes()).map_err(|error| {
        usage(format!("--plan {}: test: {error}", path.display()), "give a run or its plan.json")
    })?;
    let test = test.map_or_else(|| test_beside(&path, &settings.pipes), Ok)?;
    Ok(RunPlan::from_released(plan, test))
}

pub(crate) fn read_plan_text(path: &Path, pipes: &Pipes) -> Result<String, Failure> {
    read_flag("--plan", path, pipes)
}

/// The `test.json` beside a `plan.json`. Earlier releases stored its content only there.
fn test_beside(plan: &Path, pipes: &Pipes) -> Result<TestFile, Failure> {
    let path = plan.with_file_name(TestFile::NAME);
    if !plan.ends_with("plan.json") || !path.is_file() {
        return Ok(TestFile::default());
    }
    let test = serde_json::from_slice::<TestFile>(read_flag("--plan", &path, pipes)?.as_bytes());
    test.map_err(|error| {
        usage(format!("--plan {}: {error}", path.display()), "restore the file that the run wrote")
    })
}

/// Message of an error in this text, with a character of its line that only looks right.
pub(super) fn json_error(error: &serde_json::Error, text: &str) -> String {
    let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
    tribunal_history::reading::with_look_alike(&error.to_string(), line, 0)
}

pub(super) fn read_schedule(path: &Path, pipes: &Pipes) -> Result<WrittenSchedule, Failure> {
    let text = read_flag("--schedule", path, pipes)?;
    let text = with_numbers(&text).map_err(|reason| {
        usage(
            format!("--schedule {}: {reason}", path.display()),
            "write it as \"500ms\" or \"20s\"",
        )
    })?;
    serde_json::from_slice(text.as_bytes()).map_err(|error| {
        usage(
            format!("--schedule {}: {}", path.display(), json_error(&error, &text)),
            "give a file in the format of a run's schedule.json",
        )
    })
}

/// Replaces times such as `"20s"` in a schedule by nanoseconds, and the disk fault `"truncate"` by
/// its stored form. It works on the text, so that later errors name the right line.
fn with_numbers(schedule: &str) -> Result<String, String> {
    const KEYS: [&str; 7] = ["at", "time", "lasts", "delay", "jitter", "period", "by"];
    // After this, every quote begins or ends a text.
    let schedule = schedule.replace(r"\\", r"\u005c").replace(r#"\""#, r"\u0022");
    let (mut out, mut rest, mut key) = (String::new(), schedule.as_str(), "");
    while let Some((between, after)) = rest.split_once('"')
        && let Some((text, after)) = after.split_once('"')
    {
        out.push_str(between);
        if between.trim() == ":" && KEYS.contains(&key) {
            let time = parse_time_with_unit(text)
                .map_err(|why| format!("line {}: {why}", out.lines().count()))?
                .0;
            out += &if key == "at" { format!("{{\"time\":{time}}}") } else { time.to_string() };
        } else if (key, between.trim(), text) == ("disk", ":", "truncate") {
            out += &serde_json::json!(DiskFault::TRUNCATION).to_string();
        } else {
            out += &format!("\"{text}\"");
        }
        (rest, key) = (after, text);
    }
    Ok(out + rest)
}

/// Reads the file given with a flag.
fn read_flag(flag: &str, path: &Path, pipes: &Pipes) -> Result<String, Failure> {
    pipes
        .read_text(path, PLAN_BYTES_MAX)
        .map_err(|failure| Failure { message: format!("{flag} {}", failure.message), ..failure })
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Effect, PlannedKind, Status};

    use super::*;

    #[test]
    fn a_schedule_may_name_a_truncation() {
        let text = with_numbers(r#"{"disk": "truncate"}"#).unwrap();
        let kind: PlannedKind = serde_json::from_str(&text).unwrap();
        assert_eq!(Effect::from(kind), Effect::Truncation);
        let own = r#"{"group": "disk", "own": "truncate"}"#;
        assert_eq!(with_numbers(own).unwrap(), own);
    }

    #[test]
    fn latest_is_replaced_by_the_path_of_the_run() {
        let store = tempfile::tempdir().unwrap();
        let folder = RunFolder::create(store.path(), "a").unwrap();
        for name in ["run.json", "plan.json", "schedule.json"] {
            folder.replace(name, b"{}").unwrap();
        }
        let schedule = Some(store.path().join("latest/schedule.json"));
        let settings = Settings { plan: Some("latest".into()), schedule, ..Settings::default() };
        let settings = with_absolute_paths(&settings, store.path()).unwrap();
        assert_eq!(settings.schedule, Some(folder.path().join("schedule.json")));
        assert_eq!(settings.plan, Some(folder.path().join("plan.json").display().to_string()));
        let schedule = Some(PathBuf::from("nowhere.json"));
        let settings = Settings { schedule: schedule.clone(), ..Settings::default() };
        assert_eq!(with_absolute_paths(&settings, store.path()).unwrap().schedule, schedule);
        let settings = Settings { plan: Some("b".into()), ..Settings::default() };
        assert_eq!(with_absolute_paths(&settings, store.path()).unwrap_err().status, Status::Usage);
    }
}
