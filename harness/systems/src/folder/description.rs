//! Checked content of `system.toml`.

mod reader;

use std::collections::BTreeMap;
use std::path::Path;

use tribunal_cluster::{ExistingNodes, SystemPorts};
use tribunal_history::reading::with_look_alike;
use tribunal_history::{Nanos, UserMix};
use tribunal_nodes::NodeCount;

use super::claim::{self, Level};
use super::command::Command;
use super::file::{On, SystemFile};
use super::groups::{self, Group};
use super::problem::{FolderError, Source};
use super::spanned::Spanned;
use super::steps::Step;
use super::template::{Names, NodeList, Template};
use super::test_commands::{self, FolderTest};
use crate::SystemTimes;
use crate::builtin_client::BuiltinClient;
pub(super) use reader::{Place, Reader};

/// Workloads whose keys are also in ranges and results, where no number is added to them.
const WITH_INNER_KEYS: [&str; 3] = ["watch", "predicate", "broker"];

/// Maximum number of nodes. A process cluster has addresses for no more.
pub(super) const NODES_MAX: u16 = 64;

/// Description of a system.
#[derive(Clone, Debug)]
pub(super) struct Description {
    pub(super) name: String,
    pub(super) about: String,
    pub(super) image: Option<String>,
    /// Cluster for runs that name none.
    pub(super) cluster: Option<String>,
    pub(super) parallel: Option<bool>,
    pub(super) nodes: NodeCount,
    /// Whether these numbers are the file's, and not the default.
    pub(super) states_nodes: bool,
    /// At least one group.
    pub(super) groups: Vec<Group>,
    pub(super) jobs: Vec<super::jobs::Job>,
    pub(super) order: groups::StartOrder,
    pub(super) workloads: Vec<String>,
    pub(super) own_workloads: Vec<(String, UserMix)>,
    pub(super) workload_commands: Vec<super::workloads::WorkloadCommands>,
    pub(super) ports: SystemPorts,
    pub(super) options: Vec<(String, String)>,
    pub(super) ranges: Vec<(String, super::ranges::OptionRange)>,
    pub(super) lists: BTreeMap<String, NodeList>,
    pub(super) files: Vec<File>,
    pub(super) processes: Vec<Process>,
    /// Nodes that Tribunal did not start. If there are any, the system has no processes.
    pub(super) existing: ExistingNodes,
    /// Whether the nodes are Kubernetes pods that run already. They have no processes either.
    pub(super) is_in_pods: bool,
    pub(super) steps: Vec<Step>,
    pub(super) tests: Vec<FolderTest>,
    pub(super) client: Client,
    pub(super) login: super::login::LoginTexts,
    pub(super) fatal: Vec<String>,
    pub(super) faults: Vec<super::faults::Fault>,
    /// Levels of the claim, strongest first.
    pub(super) claim: Vec<Level>,
    pub(super) start_timeout: Nanos,
    pub(super) times: SystemTimes,
    /// Patterns of files outside the data directory that are no data.
    pub(super) not_data: Vec<String>,
}

/// File in a node's data directory.
#[derive(Clone, Debug)]
pub(super) struct File {
    /// Position of its group.
    pub(super) group: usize,
    pub(super) path: Template,
    pub(super) text: Template,
    pub(super) once: bool,
    pub(super) on: On,
}

/// Process of a node.
#[derive(Clone, Debug)]
pub(super) struct Process {
    /// Position of its group.
    pub(super) group: usize,
    /// Name that is unique in the group.
    pub(super) name: Option<String>,
    pub(super) program: Template,
    pub(super) args: Vec<Template>,
    pub(super) env: Vec<(String, Template)>,
    pub(super) ready: Ready,
}

/// Sign that a process is ready.
#[derive(Clone, Debug)]
pub(super) enum Ready {
    /// The port for clients accepts connections.
    ClientPort,
    /// The process has run for a moment.
    Started,
    Line(String),
    /// The process prints this text anywhere on standard output or error.
    Printed(String),
    Tcp(Template),
    /// This command succeeds.
    Command(Command),
    Ask {
        address: Template,
        line: String,
        contains: String,
    },
    Http {
        url: Template,
        contains: String,
    },
}

/// Clients of the system.
#[derive(Clone, Debug)]
pub(super) enum Client {
    /// No client, because the only load is that of test commands.
    None,
    /// Client that Tribunal has built in.
    Builtin(BuiltinClient),
    /// Program that gets operations as lines of JSON.
    Program {
        program: Template,
        args: Vec<Template>,
        env: Vec<(String, Template)>,
        setup: bool,
        roles: bool,
        new_keys: bool,
        serves: Vec<tribunal_history::BrokerFeature>,
        is_idempotent: bool,
    },
}

/// Parses and checks the text of `system.toml`.
///
/// # Errors
/// Returns the first error, with its line.
pub(super) fn parse(path: &Path, text: &str) -> Result<Description, FolderError> {
    let source = Source { path, text };
    let mut file: SystemFile = toml::from_str(text).map_err(|error| {
        let at = error.span().unwrap_or(0..0);
        let message = with_look_alike(error.message(), text, at.start);
        source.error(at, message, "see `tribunal help own-system`")
    })?;
    file.assume_only_port();
    groups::gather_parts(&mut file.groups);
    let options = file.options.iter().map(|(name, value)| (name.clone(), value.to_text()));
    let options: Vec<(String, String)> = options.collect();
    if file.workloads.is_empty() && file.own_workloads.is_empty() && file.commands.is_empty() {
        let help = "add workloads = [\"register\"], a [[workload]] of your own, or a [[command]]";
        return Err(source.error(file.name.span(), "the system serves no workload", help));
    }
    let names =
        Names { ports: &[], options: &options, lists: &[], groups: &[], has_argument: false };
    let reader = Reader { source, names, group: 0, lists: &BTreeMap::new() };
    let existing = reader.existing(&file)?;
    let groups = reader.groups(&file, existing.len() as u16)?;
    let ports: Vec<_> = groups.iter().flat_map(|group| group.ports.clone()).collect();
    let lists: Vec<String> = file.lists.keys().cloned().collect();
    let names = Names { ports: &ports, lists: &lists, groups: &groups, ..names };
    let lists = Reader { names, ..reader }.lists(&file.lists)?;
    let reader = Reader { names, lists: &lists, ..reader };
    let tests = reader.test_commands(&file)?;
    let of_commands = test_commands::workloads(&tests);
    let mut described = Description {
        name: reader.name(&file.name)?,
        about: file.about.clone(),
        image: file.image.clone(),
        cluster: file.cluster.as_ref().map(|name| cluster(name, source)).transpose()?,
        parallel: file.parallel,
        nodes: groups::total(&groups),
        states_nodes: file.nodes.is_some() || !file.groups.is_empty(),
        groups: groups.clone(),
        jobs: reader.jobs(&file)?,
        order: reader.start_order(&file)?,
        workloads: file.workloads.iter().map(|name| name.get_ref().clone()).collect(),
        own_workloads: [reader.own_workloads(&file)?, of_commands.clone()].concat(),
        tests,
        workload_commands: reader.workload_commands(&file)?,
        lists: lists.clone(),
        files: Vec::new(),
        processes: Vec::new(),
        existing,
        is_in_pods: false,
        steps: reader.steps(&file)?,
        client: reader.client(&file)?,
        login: reader.login(&file.client)?,
        fatal: Vec::new(),
        faults: Vec::new(),
        claim: claim::levels(&file, source, &options, &of_commands)?,
        start_timeout: Nanos::ZERO,
        times: super::times::read(&file.times, source)?,
        not_data: super::not_data::read(&file.not_data, source)?,
        ports: reader.system_ports(&file)?,
        options: options.clone(),
        ranges: super::ranges::read(&file, source)?,
    };
    reader.add_node_parts(&file, &mut described)?;
    reader.add_faults(&file.faults, &mut described)?;
    described.start_timeout = described.start_timeout + reader.time_after_start(&file)?;
    refuse_inner_keys(&file, &described, source)?;
    Ok(described)
}

fn refuse_inner_keys(
    file: &SystemFile,
    described: &Description,
    source: Source<'_>,
) -> Result<(), FolderError> {
    let mut names = file.workloads.iter();
    if described.has_new_keys()
        && let Some(name) = names.find(|it| WITH_INNER_KEYS.contains(&it.get_ref().as_str()))
    {
        let message =
            format!("workload '{}' needs an empty store, and cannot get new keys", name.get_ref());
        let help = "remove it, or let Tribunal start the nodes, or empty the store in `setup`";
        return Err(source.error(name.span(), message, help));
    }
    Ok(())
}

fn cluster(name: &Spanned<String>, source: Source<'_>) -> Result<String, FolderError> {
    if ["process", "namespace", "docker", "kubernetes", "virtual"]
        .contains(&name.get_ref().as_str())
    {
        return Ok(name.get_ref().clone());
    }
    let message = format!("a folder cannot choose the cluster '{}'", name.get_ref());
    Err(source.error(
        name.span(),
        message,
        "write \"process\", \"namespace\", \"docker\", \"kubernetes\" or \"virtual\"",
    ))
}

impl Description {
    /// Whether the nodes keep the values of earlier runs, so that each run needs keys of its own.
    pub(super) const fn has_new_keys(&self) -> bool {
        match self.client {
            Client::Builtin(_) => self.processes.is_empty(),
            Client::Program { new_keys, .. } => new_keys,
            Client::None => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SMALL: &str = r#"
name = "small"
workloads = ["register"]
[ports]
http = 8000
[[process]]
program = "python3"
args = ["{here}/server.py", "{listen.http}"]
ready = { http = "http://{listen.http}/" }
[client]
port = "http"
program = "python3"
"#;

    fn error(from: &str, to: &str) -> (usize, String) {
        assert!(SMALL.contains(from), "{from}");
        let error = parse("s.toml".as_ref(), &SMALL.replace(from, to)).unwrap_err();
        assert!(!error.help.is_empty());
        (error.line.unwrap(), error.message)
    }

    #[test]
    fn a_small_file_gets_usual_values() {
        let described = parse("s.toml".as_ref(), SMALL).unwrap();
        assert_eq!((described.nodes.min, described.nodes.default), (1, 3));
        assert_eq!(described.start_timeout, Nanos::from_secs(15));
        assert_eq!(described.claim[0].level.promise, tribunal_history::Promise::Linearizable);
    }

    #[test]
    fn errors_name_their_line() {
        let brace = error("{listen.http}\"]", "{listen.htp}\"]");
        assert_eq!(brace, (8, "unknown placeholder {listen.htp}".into()));
        assert_eq!(error("port = \"http\"", "port = \"grpc\"").0, 11);
        assert_eq!(error("http = 8000", "http = 0").0, 5);
        assert_eq!(error("name = \"small\"", "name = \"a b\"").0, 2);
        assert_eq!(error("program = \"python3\"\nargs", "programm = \"python3\"\nargs").0, 7);
        assert_eq!(error("{here}/server.py", "{env.TRIBUNAL_NOT_SET}").0, 8);
        assert_eq!(error("http = \"http://{listen.http}/\"", "within = \"3s\"").0, 9);
        assert_eq!(
            error("http://{listen.http}/\"", "http://{listen.http}/\", within = \"x\"").0,
            9
        );
        let program = "port = \"http\"\nprogram = \"python3\"";
        assert_eq!(error(program, "port = \"http\"\nspeaks = \"x\"").0, 12);
    }

    #[test]
    fn a_workload_of_ranges_is_refused_with_new_keys() {
        let text = SMALL.replace("register", "watch");
        assert!(parse("s.toml".as_ref(), &text).is_ok());
        let error = parse("s.toml".as_ref(), &format!("{text}new-keys = true\n")).unwrap_err();
        assert_eq!(error.message, "workload 'watch' needs an empty store, and cannot get new keys");
    }

    #[test]
    fn a_claim_may_use_the_names_of_elle() {
        let allows = r#"allows = ["G-single-item-realtime", "G2-item"]"#;
        let text = format!("{SMALL}[[claim]]\nfaults = []\npromise = \"serializable\"\n{allows}");
        let described = parse("s.toml".as_ref(), &text).unwrap();
        assert_eq!(described.claim[0].level.allows, ["G-single-realtime", "G2-item"]);
    }

    #[test]
    fn a_secret_is_refused_in_a_stored_file() {
        // PATH is always set.
        let text =
            format!("{SMALL}\n[[file]]\npath = \"a\"\ntext = \"\"\"\n1\n{{env.PATH}}\"\"\"\n");
        let error = parse("s.toml".as_ref(), &text).unwrap_err();
        assert_eq!(error.line, Some(18), "{error}");
        assert!(error.message.contains("would be stored"), "{error}");
    }
}
