//! Options of system, workload and cluster: from `--option`, a stored plan, or the swarm.

use std::collections::BTreeMap;

use tribunal_history::{Seed, Setting};
use tribunal_nodes::NodeOption;
use tribunal_systems::{Foreign, SYSTEMS, System};
use tribunal_workloads::{GeneratorOptions, OptionError};

use super::SettingSources;
use super::consistency_model::OPTION as LEVEL;
use super::machines::DISK_OPTIONS;
use super::numbers::whole_number;
use crate::failure::{Failure, usage};
use crate::one_run::clusters::{CLUSTERS, Options, SIM};
use crate::one_run::system::SystemUnderTest;
use crate::spelling;

/// Determines the options of a run in this cluster.
///
/// # Errors
/// If an option is unknown, has an invalid value, or belongs to another kind of cluster.
pub(super) fn options(
    sources: &mut SettingSources<'_>,
    system: &dyn SystemUnderTest,
    cluster: &str,
) -> Result<Options, Failure> {
    let mut options = sources.stored().map(|plan| plan.options.clone()).unwrap_or_default();
    let mut origins = BTreeMap::new();
    // A stored plan has these already, or its run was made without them.
    if sources.stored().is_none() {
        for (name, value) in workload_defaults(system).filter(is_valid) {
            origins.insert(name.to_owned(), "default");
            options.insert(name.to_owned(), value.to_owned());
        }
    }
    for (name, value) in sources.drawn.iter().flat_map(|drawn| drawn.options()) {
        origins.insert(name.to_owned(), "seed");
        options.insert(name.to_owned(), value.to_owned());
    }
    for text in &sources.settings.options {
        let (name, value) = text.split_once('=').ok_or_else(|| {
            usage(format!("--option {text} has no value"), "write it as --option NAME=VALUE")
        })?;
        origins.insert(name.to_owned(), "flag");
        options.insert(name.to_owned(), value.to_owned());
    }
    if let Some(levels) = &sources.settings.consistency_model {
        if origins.insert(LEVEL.to_owned(), "flag").is_some() {
            let message = format!("--{LEVEL} is also given as an option");
            return Err(usage(message, "leave one of them out"));
        }
        options.insert(LEVEL.to_owned(), levels.clone());
    }
    let mut known = known(system);
    for (name, value) in &options {
        if !known.contains(&name.as_str()) {
            known.sort();
            known.dedup();
            return Err(spelling::unknown("option", name, &known));
        }
        if let Some(node) = system.option(name) {
            require_value(node, value)?;
        }
        let refusal = system.programs().and_then(|it| it.refuses_option(name, value));
        if let Some(reason) = refusal {
            return Err(usage(format!("--option {name}={value} is not possible"), reason));
        }
        let origin = origins.get(name).copied().unwrap_or("plan").to_owned();
        let setting = Setting { name: Setting::name_of_option(name), value: value.clone(), origin };
        sources.decided.push(setting);
    }
    require_timeouts(&options)?;
    require_cluster(&options, cluster)?;
    Ok(options)
}

/// Options of workloads to which the system's folder gives a default.
fn workload_defaults(system: &dyn SystemUnderTest) -> impl Iterator<Item = &(String, String)> {
    let own = system.programs().map(Foreign::options).unwrap_or_default();
    own.iter().filter(|(name, _)| GeneratorOptions::NAMES.contains(&name.as_str()))
}

fn refusal((name, value): &(String, String)) -> Option<OptionError> {
    GeneratorOptions::read(Seed(0), 1, &[(name.clone(), value.clone())].into()).err()
}

fn is_valid(option: &&(String, String)) -> bool {
    refusal(option).is_none()
}

/// Remarks on the defaults that no workload accepts. Such an option has a meaning of its own for
/// the folder's programs.
pub(super) fn ignored_defaults(system: &dyn SystemUnderTest) -> impl Iterator<Item = String> {
    let errors = workload_defaults(system).filter_map(refusal);
    errors.map(|error| format!("the workload ignores a default under [options]: {error}"))
}

/// Refuses a value that the option does not accept.
fn require_value(option: &NodeOption, value: &str) -> Result<(), Failure> {
    let NodeOption { name, min, max, words, .. } = option;
    if words.is_empty() {
        return whole_number(&format!("--option {name}="), value, (*min).into(), (*max).into())
            .map(drop);
    }
    if option.value(value).is_some() {
        return Ok(());
    }
    Err(spelling::unknown(&format!("value of option {name}"), value, words))
}

/// Options of all systems, workloads and clusters, and those that the system's folder defines.
/// Swarms draw options for all systems, and stored plans contain them even if they have no effect.
fn known(system: &dyn SystemUnderTest) -> Vec<&str> {
    let own = system.programs().map(Foreign::options).unwrap_or_default();
    let own = own.iter().map(|(name, _default)| name.as_str());
    let nodes = SYSTEMS.iter().flat_map(System::options).map(|option| option.name);
    let clusters = CLUSTERS.iter().flat_map(|cluster| cluster.options.iter().copied());
    let workloads = GeneratorOptions::NAMES.iter().copied();
    let mut known: Vec<&str> = nodes.chain(workloads).chain(clusters).collect();
    known.extend(own);
    known.push(LEVEL);
    known.extend(system.programs().iter().flat_map(|_| DISK_OPTIONS));
    known
}

/// Refuses election timeouts shorter than two heartbeat intervals, because followers would then
/// start elections although the leader works.
fn require_timeouts(options: &Options) -> Result<(), Failure> {
    let number = |name: &str, default| match options.get(name) {
        Some(text) => text.parse::<u64>().unwrap_or(default),
        None => default,
    };
    let (heartbeat, election) = (number("heartbeat-ms", 100), number("election-ms", 500));
    if election >= 2 * heartbeat {
        return Ok(());
    }
    let message = format!(
        "election-ms {election} is too short for heartbeat-ms {heartbeat}: no leader would last"
    );
    Err(usage(message, "set it to at least twice heartbeat-ms"))
}

/// Refuses options of another kind of cluster, and invalid values of the cluster's own options.
fn require_cluster(options: &Options, cluster: &str) -> Result<(), Failure> {
    for name in options.keys() {
        let owner = CLUSTERS.iter().find(|known| known.options.contains(&name.as_str()));
        if let Some(owner) = owner.filter(|owner| owner.name != cluster) {
            return Err(usage(
                format!(
                    "option {name} belongs to cluster '{}', but this run uses '{cluster}'",
                    owner.name
                ),
                format!("use --cluster {}, or leave the option out", owner.name),
            ));
        }
    }
    if cluster == SIM && options.get("tls").is_some_and(|tls| tls == "on") {
        let reason = "tls=on needs real connections, which the simulator does not have";
        return Err(usage(reason, "use --cluster process or --cluster docker"));
    }
    CLUSTERS.iter().try_for_each(|cluster| (cluster.check)(options))
}
