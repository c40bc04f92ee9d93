//! Project file, `tribunal.toml`: profiles whose values stand in for flags of `run` that the user
//! did not give. See `docs/project-file.md`.

mod args;
mod file;
mod location;

pub(crate) use args::ProjectArgs;
pub(crate) use location::{is_found, is_of_stranger, nearest};

use std::sync::Arc;

use tribunal_runner::unstable::keys::{Key, Kind};
use tribunal_runner::unstable::{
    Context, HuntSettings, NeededSystem, Origins, Settings, Threshold, keys,
};

use crate::exit::{Failure, usage};
use crate::output;
use file::{DEFAULT_PROFILE, ProjectFile};

/// Adds the values of the project file to the flags of a run.
///
/// A stored plan is repeated as it is: with `--plan`, the file is read only if a flag names the
/// file or a profile, and only keys that do not change a run apply.
///
/// # Errors
/// If the file cannot be read or has an error, or the profile does not exist.
pub(crate) fn apply(settings: &Settings, project: &ProjectArgs) -> Result<Settings, Failure> {
    match &settings.plan {
        None => applied(settings, project, ("settings", &|_| true)),
        Some(_) if project.is_named() => applied(
            settings,
            project,
            ("settings that do not change the plan", &|key| !key.changes_run),
        ),
        Some(_) => Ok(settings.clone()),
    }
}

/// As [`apply`], but a stored plan also gets the folder or the program that it needs.
///
/// # Errors
/// As [`for_stored`].
pub(crate) fn for_run(
    context: &Context,
    flags: &Settings,
    project: &ProjectArgs,
) -> Result<Settings, Failure> {
    match flags.plan.as_deref().and_then(|name| NeededSystem::of(context, flags, name)) {
        Some(needed) => with_system(&needed, flags, project, project.is_named()),
        None => apply(flags, project),
    }
}

/// Adds only the folder or the program that this stored run needs. Reads no file if it needs none.
///
/// # Errors
/// As [`apply`], or if the file names another system.
pub(crate) fn for_stored(
    context: &Context,
    flags: &Settings,
    project: &ProjectArgs,
    run: &str,
) -> Result<Settings, Failure> {
    match NeededSystem::of(context, flags, run) {
        Some(needed) => with_system(&needed, flags, project, false),
        None => Ok(flags.clone()),
    }
}

/// With `takes_others`, also adds the keys that do not change a run.
fn with_system(
    needed: &NeededSystem,
    flags: &Settings,
    project: &ProjectArgs,
    takes_others: bool,
) -> Result<Settings, Failure> {
    let what = if takes_others { "settings that do not change the plan" } else { "system" };
    let applies =
        |key: &Key| matches!(key.name, "system" | "maelstrom") || takes_others && !key.changes_run;
    let settings = applied(flags, project, (what, &applies))?;
    needed.refuse_another(&settings)?;
    Ok(settings)
}

/// Thresholds of the project file and their origins. A campaign takes nothing else from the file,
/// because it has a file of its own.
///
/// # Errors
/// As [`apply`].
pub(crate) fn thresholds(project: &ProjectArgs) -> Result<(Vec<Threshold>, Arc<Origins>), Failure> {
    let settings = with_thresholds(&Settings::default(), project)?;
    Ok((Threshold::parse_all(&settings.threshold)?, settings.origins))
}

/// Adds only the thresholds of the project file to these settings.
///
/// # Errors
/// As [`apply`].
pub(crate) fn with_thresholds(
    settings: &Settings,
    project: &ProjectArgs,
) -> Result<Settings, Failure> {
    applied(settings, project, ("thresholds", &|key| key.kind == Kind::Thresholds))
}

/// Adds the values of the project file that apply to a hunt.
///
/// # Errors
/// As [`apply`].
pub(crate) fn for_hunt(settings: &Settings, project: &ProjectArgs) -> Result<Settings, Failure> {
    // The size of a profile's batch is far too small for a search.
    let applies = |key: &Key| key.name != "runs" && HuntSettings::takes(key.name);
    applied(settings, project, ("settings", &applies))
}

/// Name of some keys for a message, and the test for them.
type Selection<'a> = (&'a str, &'a dyn Fn(&Key) -> bool);

fn applied(
    settings: &Settings,
    project: &ProjectArgs,
    (what, is_selected): Selection<'_>,
) -> Result<Settings, Failure> {
    let ProjectArgs { profile, unset, .. } = project;
    let unset = unset.iter().map(|name| keys::named(name)).collect::<Result<Vec<_>, _>>()?;
    let Some(path) = location::chosen(project)? else {
        let Some(profile) = profile else { return Ok(settings.clone()) };
        return Err(usage(
            format!("--profile {profile}: there is no tribunal.toml in this folder or above"),
            "write one (see `tribunal help project-file`), or name it with --project FILE",
        ));
    };
    let file = ProjectFile::read(&path)?;
    let profile = profile.as_deref().unwrap_or(DEFAULT_PROFILE);
    let is_used = |key: &Key| is_selected(key) && unset.iter().all(|it| it.name != key.name);
    let settings = merged(settings, &file, profile, &is_used)?;
    if !settings.origins.is_empty() {
        output::progress(format!("{what} from {}, profile {profile}", path.display()));
    }
    Ok(settings)
}

/// The flags with the values of a profile and of those that it inherits from.
fn merged(
    flags: &Settings,
    file: &ProjectFile,
    profile: &str,
    is_used: &dyn Fn(&Key) -> bool,
) -> Result<Settings, Failure> {
    let profiles = file.lineage(profile)?;
    let layers: Vec<_> = profiles.iter().map(|it| (it.name.as_str(), &it.entries[..])).collect();
    Ok(flags.clone().over(file.path(), &layers, is_used))
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use tribunal_runner::unstable::FailOn;

    use super::*;

    const FILE: &str = r#"
[profile.default]
nodes = 3
system = "./mine"
nemesis = ["partition", "kill"]
swarm = true
keep-failures = 5
options = { heartbeat-ms = 50, keys = 4 }
thresholds = ["p99 < 200ms", "recovery<5s"]

[profile.ci]
nodes = 5
swarm = false
fail-on = ["invalid", "harness"]
option = { keys = 9 }
threshold = "p99 < 1s"

[profile.nightly]
inherits = "ci"
schedule = "faults.json"
keep-all = true

[profile.lenient]
inherits = "ci"
thresholds = []
"#;

    fn with_profile(flags: &Settings, profile: &str) -> Settings {
        let file = ProjectFile::parse(Path::new("../tribunal.toml"), FILE).unwrap();
        merged(flags, &file, profile, &|_| true).unwrap()
    }

    #[test]
    fn a_profile_replaces_the_values_that_it_inherits() {
        let settings = with_profile(&Settings::default(), "nightly");
        assert_eq!((settings.nodes, settings.swarm, settings.nemesis), (Some(5), false, None));
        assert_eq!(settings.options, ["keys=9", "heartbeat-ms=50"]);
        assert_eq!(settings.threshold, ["p99 < 1s", "recovery < 5s"]);
        assert_eq!(settings.fail_on, [FailOn::Invalid, FailOn::Harness]);
        assert_eq!((settings.batch.keep_all, settings.batch.keep_failures), (true, None));
        assert!(with_profile(&Settings::default(), "lenient").threshold.is_empty());
    }

    #[test]
    fn paths_are_relative_to_the_file() {
        let settings = with_profile(&Settings::default(), "nightly");
        assert_eq!(settings.system.as_deref(), Some("../mine"));
        assert_eq!(settings.schedule, Some(PathBuf::from("../faults.json")));
    }

    #[test]
    fn flags_win_also_over_keys_that_exclude_them() {
        let flags = Settings {
            nodes: Some(7),
            maelstrom: Some("./node".into()),
            nemesis: Some("pause".into()),
            options: vec!["heartbeat-ms=20".into()],
            threshold: vec!["recovery < 9s".into()],
            ..Settings::default()
        };
        let settings = with_profile(&flags, "nightly");
        assert_eq!((settings.nodes, settings.system, settings.schedule), (Some(7), None, None));
        assert_eq!(settings.nemesis.as_deref(), Some("pause"));
        assert_eq!(settings.options, ["heartbeat-ms=20", "keys=9"]);
        assert_eq!(settings.threshold, ["recovery < 9s", "p99 < 1s"]);
    }

    #[test]
    fn mutated_files_give_flags_or_an_error_with_the_path() {
        crate::mutator::mutate_text(&[FILE], 500, |text| {
            let settings = ProjectFile::parse(Path::new("t.toml"), text)
                .and_then(|file| merged(&Settings::default(), &file, "nightly", &|_| true));
            settings.inspect_err(|it| assert!(it.message.starts_with("t.toml:"), "{it:?}")).is_ok()
        });
    }
}
