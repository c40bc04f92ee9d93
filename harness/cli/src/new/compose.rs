//! `tribunal new system --from-compose`: describes the services of a Compose file as groups.

mod config;
mod group;
mod keys;
mod lines;
mod mounts;
mod process;
mod service;
#[cfg(test)]
mod tests;
mod text;
mod variables;

use std::path::PathBuf;

use clap::Args;
use serde_json::Value;

use super::language::{Language, PYTHON_PROGRAM};
use crate::exit::{Exit, Failure};
use crate::output;
use config::{Config, entries, read_text};
use group::{Group, key, quoted};
use service::{Found, Service, replicas};
use variables::{SystemOption, Variables};

/// Maximum number of nodes of a system.
const NODES_MAX: u64 = 64;

/// Number of refused keys that an error lists.
const REFUSALS_MAX: usize = 20;

/// Flags of `new system` for Compose.
#[derive(Debug, Args)]
pub(super) struct ComposeArgs {
    /// Take the nodes from this Compose file. Repeat it for files that override the first.
    #[arg(long, value_name = "FILE")]
    pub(super) from_compose: Vec<PathBuf>,
    /// Services of the Compose file that become no nodes, separated by commas.
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', requires = "from_compose")]
    without: Vec<String>,
}

/// Services as groups.
pub(super) struct Translation {
    config: Config,
    groups: Vec<Group>,
    found: Found,
}

impl Translation {
    /// Reads and translates the files.
    ///
    /// # Errors
    /// If Compose is missing or refuses them, or a key cannot be honoured.
    pub(super) fn read(args: &ComposeArgs) -> Result<Translation, Failure> {
        Translation::of(Config::read(&args.from_compose)?, &args.without)
    }

    fn of(config: Config, without: &[String]) -> Result<Translation, Failure> {
        let services = &chosen_services(&config, without)?;
        let variables = Variables::new(&config.resolved, &config.written);
        let mut found = Found { variables, refusals: Vec::new(), notes: Vec::new() };
        let mut groups = Vec::new();
        for &(name, keys) in services {
            let (written, group) = (&config.written["services"][name], Group::default());
            let (config, found) = (&config, &mut found);
            groups
                .push(Service { config, services, name, keys, written, found, group }.translate());
        }
        if !found.refusals.is_empty() {
            let count = found.refusals.len();
            let lines = found.refusals[..count.min(REFUSALS_MAX)].join("\n  ");
            let message = format!("cannot honour {count} of the keys:\n  {lines}");
            let help = "change them, override them in a second --from-compose, or leave services \
                        out with --without; see `tribunal help compose`";
            return Err(Failure::new(Exit::Usage, message, help));
        }
        let mut groups = group::join(groups, &mut found);
        group::choose_serving(&mut groups, &mut found);
        Ok(Translation { config, groups, found })
    }

    /// Text of `system.toml`.
    pub(super) fn to_toml(&self, name: &str) -> String {
        let mut text = format!(
            "# System under test. See `tribunal help compose` and `tribunal help own-system`.\n\
             name = \"{name}\"\ncluster = \"docker\"\nparallel = true\n\n\
             # Operations that the client can perform; see `tribunal list workloads`.\n\
             workloads = [\"register\"]\n\n"
        );
        let options = self.found.variables.options.iter();
        let options: String =
            options.map(|it| format!("{} = {}\n", key(&it.name), quoted(&it.default))).collect();
        if !options.is_empty() {
            text += &format!("# Defaults for `--option NAME=VALUE`.\n[options]\n{options}\n");
        }
        text.extend(self.groups.iter().map(|it| it.to_toml(&self.groups)));
        format!(
            "{text}# Clients connect to each group that has a port with this name.\n\
             [client]\nport = \"client\"\n{PYTHON_PROGRAM}\n\n\
             # The promise of the system, and the faults under which it must hold.\n\
             [[claim]]\nfaults = [\"partition\", \"client\", \"kill\", \"pause\", \"clock\", \"packet\"]\n\
             promise = \"linearizable\"\n"
        )
    }

    /// Lines that say what was written, and what is left to do before a run.
    pub(super) fn advice(&self, name: &str, language: Language) -> Vec<String> {
        let (client_file, _) = language.files()[0];
        let mut lines = Vec::new();
        let mut section = |title: &str, entries: Vec<String>| {
            lines.extend((!entries.is_empty()).then(|| format!("{title}:")));
            lines.extend(entries.iter().map(|it| format!("  {it}")));
        };
        let Found { variables, notes, .. } = &self.found;
        let group = |it: &Group| {
            let port = it
                .port
                .filter(|_| it.serves)
                .map(|port| format!("; clients connect to port {port}"));
            format!("{}: {} of {}{}", it.name, it.nodes, it.image, port.unwrap_or_default())
        };
        section(
            &format!("{name}/system.toml has these groups"),
            self.groups.iter().map(group).collect::<Vec<_>>(),
        );
        section(
            "Variables with a default are options now",
            variables.options.iter().map(|it| self.option_line(it)).collect::<Vec<_>>(),
        );
        let needed = variables.needed.iter().map(|it| format!("{}, as in {}", it.name, it.place));
        section(
            "These values may be secret, so export them before a run",
            needed.collect::<Vec<_>>(),
        );
        let notes = notes.iter().map(|(note, subjects)| format!("{}: {note}", subjects.join(", ")));
        section("Different from Compose", notes.collect::<Vec<_>>());
        let tasks = [
            format!("the client: make {name}/{client_file} speak the protocol of your service"),
            format!("the claim: check `workloads` and [[claim]] in {name}/system.toml"),
        ];
        section("Left to write", tasks.into());
        let title =
            format!("Get the images with `{} build` or `pull`, and run", self.config.program);
        let build = language.build().map(|(build, _)| format!("(cd ./{name} && {build})"));
        let run = format!("{} run --system ./{name}", output::program());
        section(&title, build.into_iter().chain([run]).collect::<Vec<_>>());
        lines
    }

    fn option_line(&self, SystemOption { name, variable, default }: &SystemOption) -> String {
        let env_file =
            read_text(&self.config.files[0].0.with_file_name(".env")).unwrap_or_default();
        let sets = |line: &str| {
            line.trim_start_matches("export ").split(['=', ' ', ':']).next()
                == Some(variable.as_str())
        };
        let is_set = std::env::var_os(variable).is_some() || env_file.lines().any(sets);
        let warning = if is_set { ", whose present value is not used" } else { "" };
        format!("--option {name}={default} instead of {variable}{warning}")
    }
}

/// Services that become nodes.
fn chosen_services<'a>(
    config: &'a Config,
    without: &[String],
) -> Result<Vec<(&'a str, &'a Value)>, Failure> {
    let mut services = entries(&config.resolved["services"]);
    let names: Vec<_> = services.iter().map(|it| it.0).collect();
    if let Some(name) = without.iter().find(|it| !names.contains(&it.as_str())) {
        let help = format!("name some of: {}", names.join(", "));
        return Err(Failure::new(Exit::Usage, format!("there is no service '{name}'"), help));
    }
    services.retain(|(name, keys)| replicas(keys) > 0 && !without.iter().any(|it| it == name));
    let nodes = services.iter().map(|it| replicas(it.1)).fold(0, u64::saturating_add);
    if !(1..=NODES_MAX).contains(&nodes) {
        let message =
            format!("the services have {nodes} containers, and a system 1 to {NODES_MAX}");
        return Err(Failure::new(Exit::Usage, message, "change --without or COMPOSE_PROFILES"));
    }
    Ok(services)
}
