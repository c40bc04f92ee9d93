//! `tribunal new system --from-compose`: describes the services of a Compose file as groups.

mod advice;
mod config;
mod environment;
mod found;
mod front;
mod grouping;
mod health;
mod inputs;
mod installed;
mod keys;
mod layout;
mod lines;
mod loader;
mod long_forms;
mod mounts;
mod network;
mod outsiders;
mod port_labels;
mod ports;
mod process;
mod products;
mod secrets;
mod selection;
mod service;
mod survey;
#[cfg(test)]
mod tests;
mod text;
mod toml;
mod variables;
mod volumes_from;
mod words;
mod yaml;

use std::path::PathBuf;

use clap::Args;

use super::language::{Language, PYTHON_PROGRAM};
use crate::exit::{Exit, Failure};
use config::Config;
use environment::Environment;
use found::Found;
use layout::Layout;
use selection::Kind;
use service::Service;
use survey::Survey;
use toml::{key, quoted};
use variables::Variables;

/// Maximum number of nodes of a system.
const NODES_MAX: u64 = 64;

/// Number of refused keys that an error lists.
const REFUSALS_MAX: usize = 20;

/// Flags of `new system` for Compose.
#[derive(Debug, Default, Args)]
pub(super) struct ComposeArgs {
    /// Take the nodes from this Compose file. Repeat it for files that override the first.
    #[arg(long, value_name = "FILE")]
    pub(super) from_compose: Vec<PathBuf>,
    /// Services of the Compose file that become no nodes, separated by commas.
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', requires = "from_compose")]
    without: Vec<String>,
    /// Services that become nodes under test, whatever the import would guess.
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', requires = "from_compose")]
    as_node: Vec<String>,
    /// Services that run once and must end before the load, such as a migration.
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', requires = "from_compose")]
    as_job: Vec<String>,
}

/// Services as groups and jobs.
pub(super) struct Translation {
    /// Text of all `[[group]]` and `[[job]]`.
    tables: String,
    outline: Vec<String>,
    found: Found,
    language: Language,
    /// Lines of `[client]` for a built-in client, which takes the place of the program.
    speaks: Option<String>,
}

impl Translation {
    /// Reads and translates the files.
    ///
    /// # Errors
    /// If a file is wrong, or a key cannot be honoured.
    pub(super) fn read(args: &ComposeArgs, language: Language) -> Result<Translation, Failure> {
        let mut config = Config::read(&args.from_compose, Environment::of_shell())?;
        if yaml::entries(&config.written["services"]).iter().any(|it| it.1["image"].is_null()) {
            config.image_separator = installed::image_separator();
        }
        Translation::of(config, args, language)
    }

    fn of(
        mut config: Config,
        args: &ComposeArgs,
        language: Language,
    ) -> Result<Translation, Failure> {
        let mut found = Found::default();
        let names = selection::enabled(&config, args, &mut found)?;
        names.iter().try_for_each(|it| config.resolve(it))?;
        found.variables = Variables::new(&config.resolved, &config.written);
        let mut all: Vec<_> = names.iter().map(|it| Survey::of(&config, it)).collect();
        for unused in all.extract_if(.., |it| it.replicas == 0) {
            found.guess(unused.name, "left out, as it has 0 replicas; else change that number");
        }
        selection::check_dependencies(&config, &all)?;
        outsiders::leave_out(&mut all, args, &mut found);
        let kinds: Vec<_> =
            all.iter().map(|it| selection::kind_of(it, &all, args, &mut found)).collect();
        check_size(&all, &kinds)?;
        let (layout, mut tables) = (Layout::of(&all, &kinds, &mut found), String::new());
        for group in &layout.groups {
            for member in layout.members_of(group) {
                tables += &Service::new(&config, &layout, member, &mut found).into_group(group);
            }
        }
        for member in layout.members.iter().filter(|it| it.kind == Kind::Job) {
            tables += &Service::new(&config, &layout, member, &mut found).into_job();
        }
        if !found.refusals.is_empty() {
            let count = found.refusals.len();
            let lines = found.refusals[..count.min(REFUSALS_MAX)].join("\n  ");
            let message = format!("cannot honour {count} of the keys:\n  {lines}");
            let help = "change them, override them in a second --from-compose, or leave services \
                        out with --without; see `tribunal help compose`";
            return Err(Failure::new(Exit::Usage, message, help));
        }
        for name in config.environment.unset.take() {
            found.guess(&name, "not set, so empty; else set it and import again");
        }
        if let Some(path) = config.unread_override() {
            found.note(&path.to_string_lossy(), "not read; add it with a second --from-compose");
        }
        if config.environment.values.contains_key("COMPOSE_FILE") {
            found.note("COMPOSE_FILE", "not read; give each file with --from-compose");
        }
        // A user who names a language wants to write a client.
        let speaks = layout.builtin_client().filter(|_| matches!(language, Language::Python));
        let speaks = speaks.map(|it| builtin_client(it.0, it.1.survey, &mut found));
        Ok(Translation { tables, outline: advice::outline(&layout), found, language, speaks })
    }

    /// Text of `system.toml`.
    pub(super) fn to_toml(&self, name: &str) -> String {
        let more = self.speaks.as_ref().map_or("", |_| ", \"set\"");
        let mut text = format!(
            "# System under test. See `tribunal help compose` and `tribunal help own-system`.\n\
             name = \"{name}\"\ncluster = \"docker\"\nparallel = true\n\n\
             # Operations that the client can perform; see `tribunal list workloads`.\n\
             workloads = [\"register\"{more}]\n\n"
        );
        let options = self.found.variables.options.iter();
        let options: String =
            options.map(|it| format!("{} = {}\n", key(&it.name), quoted(&it.default))).collect();
        if !options.is_empty() {
            text += &format!("# Defaults for `--option NAME=VALUE`.\n[options]\n{options}\n");
        }
        text += &self.tables;
        let client = self.speaks.as_ref().map_or_else(
            || PYTHON_PROGRAM.into(),
            |lines| {
                let program = PYTHON_PROGRAM.replace('\n', "\n# ");
                format!("{lines}# Or your own client:\n# {program}")
            },
        );
        format!(
            "{text}# Clients connect to each group that has a port with this name.\n\
             [client]\nport = \"client\"\n{client}\n\n\
             # The promise of the system, and the faults under which it must hold.\n\
             [[claim]]\nfaults = [\"partition\", \"client\", \"kill\", \"pause\", \"clock\", \
             \"packet\", \"power\", \"disk\"]\n\
             promise = \"linearizable\"\n"
        )
    }
}

/// Lines of `[client]` for a built-in client of this server.
fn builtin_client(protocol: &str, server: &Survey<'_>, found: &mut Found) -> String {
    found.guess("clients", &format!("built in, for {protocol}; else change [client]"));
    let mut lines = format!("speaks = \"{protocol}\"\n");
    let names = ["requirepass", "redis password", "valkey password", "etcd root password"];
    let stated = names.iter().find_map(|it| server.setting(it));
    let mounted = server.mounted.lines().find_map(|it| it.strip_prefix("requirepass "));
    if let Some(password) =
        stated.or(mounted.map(|it| it.trim_matches('"'))).filter(|it| !it.is_empty())
    {
        let place = format!("the password of {}", server.name);
        let variable = found.variables.password(password, &place);
        lines += &format!("password = \"{variable}\"\n");
    }
    lines
}

fn check_size(all: &[Survey<'_>], kinds: &[Kind]) -> Result<(), Failure> {
    let nodes = all.iter().zip(kinds).filter(|it| *it.1 != Kind::Job);
    let message = match nodes.map(|it| it.0.replicas).fold(0, u64::saturating_add) {
        1..=NODES_MAX if kinds.contains(&Kind::Node) => return Ok(()),
        1..=NODES_MAX => "no service looks like a server to test".into(),
        nodes => format!("the services have {nodes} containers, and a system 1 to {NODES_MAX}"),
    };
    Err(Failure::new(Exit::Usage, message, "change --without, --as-node or COMPOSE_PROFILES"))
}
