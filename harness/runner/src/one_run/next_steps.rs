//! Parts of the commands that a result suggests to its reader.

use std::path::Path;

use tribunal_history::{BugInfo, Plan, Setting};
use tribunal_reports::passwords::find_passwords;
use tribunal_systems::{System, is_folder, maelstrom_command};

use crate::one_run::context::Context;
use crate::one_run::settings::SiteSettings;
use crate::text::quoted;

/// Flag for the store, with a leading blank; empty for the default store.
pub(crate) fn store_flag(store: &Path) -> String {
    match store == Path::new("store") {
        true => String::new(),
        false => format!(" --store {}", quoted(&store.display().to_string())),
    }
}

/// Flag for the folder or program of the system, with a leading blank; empty for built-in systems.
/// The flag must be repeated, because a plan does not contain the folder or program.
pub(crate) fn system_flag(settings: &[Setting]) -> String {
    let Some(system) = settings.iter().find(|it| it.name == "system") else {
        return String::new();
    };
    match maelstrom_command(&system.value) {
        Some(command) => format!(" --maelstrom {}", quoted(command)),
        None if is_folder(&system.value) => format!(" --system {}", quoted(&system.value)),
        None => String::new(),
    }
}

/// Flags that name the machines of a run, each with a leading blank. A plan lacks these too.
pub(crate) fn site_flags(settings: &[Setting]) -> String {
    let named = settings.iter().filter(|it| SiteSettings::cluster_of(&it.name).is_some());
    named.map(|it| format!(" --{} {}", it.name, quoted(&it.value))).collect()
}

/// Flags that give a hunt the system, cluster, workload, options and bugs of a run, each with a
/// leading blank; `None` if they would show a secret.
pub(crate) fn hunt_flags(settings: &[Setting], plan: &Plan) -> Option<String> {
    let flag = |setting: &Setting| match (setting.option(), setting.name.as_str()) {
        (Some(option), _) => Some(("option", format!("{option}={}", setting.value))),
        (_, "system") => Some(match maelstrom_command(&setting.value) {
            Some(command) => ("maelstrom", command.to_owned()),
            None => ("system", setting.value.clone()),
        }),
        (_, "cluster") => Some(("cluster", setting.value.clone())),
        // Options may suit only this workload, and a Maelstrom program serves only one.
        (_, "workload") => Some(("workload", setting.value.clone())),
        _ => None,
    };
    let given = settings.iter().filter(|it| it.origin != "default" && it.origin != "seed");
    let bugs = plan.bugs.names().iter().map(|name| ("bug", name.to_string()));
    let flags = given.filter_map(flag).chain(bugs);
    let flags: String = flags.map(|(name, it)| format!(" --{name} {}", quoted(&it))).collect();
    let is_strict = settings.iter().any(|it| it.name == "strict-claim");
    find_passwords(&flags)
        .is_empty()
        .then(|| flags + if is_strict { " --strict-claim" } else { "" })
}

/// Command that replays a run of the store.
pub(crate) fn replay_step(run_id: &str, context: &Context) -> String {
    format!("{} replay {run_id}{}", context.command, store_flag(&context.store))
}

/// Planted bugs that only one of some thousand random runs reveals.
const RARE_BUGS: &[&str] = &["match.trust_stale_ack"];

/// Flags of `run` that reveal a planted bug, each with its value if it takes one.
pub fn bug_flags(system: &System, bug: &BugInfo) -> Vec<String> {
    // The simulator has no TLS. Without faults, a real run finds such a bug within seconds.
    let needs_processes = bug.options.contains(&"tls=on");
    let simulations = if RARE_BUGS.contains(&bug.name) { "30000" } else { "1000" };
    let (cluster, runs) = if needs_processes { ("process", "1") } else { ("sim", simulations) };
    let usual = [
        ("cluster", cluster),
        ("runs", runs),
        ("system", system.name),
        ("bug", bug.name),
        ("workload", bug.workload),
        ("nemesis", bug.nemesis),
    ];
    let options = bug.options.iter().map(|option| ("option", *option));
    let flags = usual.into_iter().chain(options).map(|(flag, value)| format!("--{flag} {value}"));
    flags.chain(bug.flags.iter().map(|flag| (*flag).to_owned())).collect()
}

/// Call that repeats a run whose test has parts that the program lacks.
pub(crate) fn rust_call(plan: &Plan, run_id: &str) -> String {
    match plan.script {
        Some(_) => format!("test.run_plan({run_id:?})"),
        None => format!("test.seed({}).run()", plan.seed),
    }
}
