//! Project file, `tribunal.toml`: profiles whose values stand in for flags of `run` that the user
//! did not give. See `docs/project-file.md`.

mod args;
mod file;
mod keys;
mod location;
mod origins;

pub(crate) use args::ProjectArgs;
pub(crate) use keys::is_repeated;
pub(crate) use location::is_found;
pub(crate) use origins::Origins;

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::exit::{Failure, usage};
use crate::output;
use crate::run::RunArgs;
use crate::threshold::Threshold;

use file::{DEFAULT_PROFILE, ProjectFile};
use keys::{KEYS, Key, Kind};

/// Adds the values of the project file to the flags of a run.
///
/// A stored plan is repeated as it is: with `--plan`, the file is read only if a flag names the
/// file or a profile, and only keys that do not change a run apply.
///
/// # Errors
/// If the file cannot be read or has an error, or the profile does not exist.
pub(crate) fn apply(args: &RunArgs) -> Result<RunArgs, Failure> {
    let is_named = args.project.profile.is_some() || args.project.project.is_some();
    match &args.plan {
        None => applied(args, ("settings", &|_| true)),
        Some(_) if is_named => {
            applied(args, ("settings that do not change the plan", &|key| !key.changes_run))
        }
        Some(_) => Ok(args.clone()),
    }
}

/// Thresholds of the project file and their origins. A campaign takes nothing else from the file,
/// because it has a file of its own.
///
/// # Errors
/// As [`apply`].
pub(crate) fn thresholds(project: &ProjectArgs) -> Result<(Vec<Threshold>, Arc<Origins>), Failure> {
    let args = RunArgs { project: project.clone(), ..RunArgs::default() };
    let args = applied(&args, ("thresholds", &|key| key.kind == Kind::Thresholds))?;
    Ok((Threshold::parse_all(&args.threshold)?, args.origins))
}

/// Name of some keys for a message, and the test for them.
type Selection<'a> = (&'a str, &'a dyn Fn(&Key) -> bool);

fn applied(args: &RunArgs, (what, is_selected): Selection<'_>) -> Result<RunArgs, Failure> {
    let ProjectArgs { profile, unset, .. } = &args.project;
    let unset = unset.iter().map(|name| keys::named(name)).collect::<Result<Vec<_>, _>>()?;
    let Some(path) = location::chosen(&args.project)? else {
        let Some(profile) = profile else { return Ok(args.clone()) };
        return Err(usage(
            format!("--profile {profile}: there is no tribunal.toml in this folder or above"),
            "write one (see docs/project-file.md), or name it with --project FILE",
        ));
    };
    let file = ProjectFile::read(&path)?;
    let profile = profile.as_deref().unwrap_or(DEFAULT_PROFILE);
    let is_used = |key: &Key| is_selected(key) && unset.iter().all(|it| it.name != key.name);
    let args = merged(args, &file, profile, &is_used)?;
    if !args.origins.is_empty() {
        output::progress(format!("{what} from {}, profile {profile}", path.display()));
    }
    Ok(args)
}

/// The flags with the values of a profile and of those that it inherits from. Each slot (see
/// [`Key::slot`]) gets its values from the first of them that has any.
fn merged(
    flags: &RunArgs,
    file: &ProjectFile,
    profile: &str,
    is_used: &dyn Fn(&Key) -> bool,
) -> Result<RunArgs, Failure> {
    let mut args = flags.clone();
    let mut taken: BTreeSet<String> = KEYS.iter().flat_map(|key| key.taken(&mut args)).collect();
    let mut origins = Origins::of(file.path());
    for profile in file.lineage(profile)? {
        let mut slots = Vec::new();
        for entry in profile.entries.iter().filter(|entry| is_used(entry.key)) {
            let slot = entry.key.slot(&entry.value);
            if taken.contains(&slot) || taken.contains(entry.key.name) {
                continue;
            }
            slots.push(slot);
            if entry.key.set(&mut args, &entry.value) {
                origins.add(entry, &profile.name);
            }
        }
        taken.extend(slots);
    }
    args.origins = Arc::new(origins);
    Ok(args)
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::run::FailOn;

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

    fn with_profile(flags: &RunArgs, profile: &str) -> RunArgs {
        let file = ProjectFile::parse(Path::new("../tribunal.toml"), FILE).unwrap();
        merged(flags, &file, profile, &|_| true).unwrap()
    }

    #[test]
    fn a_profile_replaces_the_values_that_it_inherits() {
        let args = with_profile(&RunArgs::default(), "nightly");
        assert_eq!((args.nodes, args.swarm, args.nemesis), (Some(5), false, None));
        assert_eq!(args.options, ["keys=9", "heartbeat-ms=50"]);
        assert_eq!(args.threshold, ["p99 < 1s", "recovery < 5s"]);
        assert_eq!(args.fail_on, [FailOn::Invalid, FailOn::Harness]);
        assert_eq!((args.batch.keep_all, args.batch.keep_failures), (true, None));
        assert!(with_profile(&RunArgs::default(), "lenient").threshold.is_empty());
    }

    #[test]
    fn paths_are_relative_to_the_file() {
        let args = with_profile(&RunArgs::default(), "nightly");
        assert_eq!(args.system.as_deref(), Some("../mine"));
        assert_eq!(args.schedule, Some(PathBuf::from("../faults.json")));
    }

    #[test]
    fn flags_win_also_over_keys_that_exclude_them() {
        let flags = RunArgs {
            nodes: Some(7),
            maelstrom: Some("./node".into()),
            nemesis: Some("pause".into()),
            options: vec!["heartbeat-ms=20".into()],
            threshold: vec!["recovery < 9s".into()],
            ..RunArgs::default()
        };
        let args = with_profile(&flags, "nightly");
        assert_eq!((args.nodes, args.system, args.schedule), (Some(7), None, None));
        assert_eq!(args.nemesis.as_deref(), Some("pause"));
        assert_eq!(args.options, ["heartbeat-ms=20", "keys=9"]);
        assert_eq!(args.threshold, ["recovery < 9s", "p99 < 1s"]);
    }

    #[test]
    fn mutated_files_give_flags_or_an_error_with_the_path() {
        crate::mutator::mutate_text(&[FILE], 500, |text| {
            let args = ProjectFile::parse(Path::new("t.toml"), text)
                .and_then(|file| merged(&RunArgs::default(), &file, "nightly", &|_| true));
            args.inspect_err(|it| assert!(it.message.starts_with("t.toml:"), "{it:?}")).is_ok()
        });
    }
}
