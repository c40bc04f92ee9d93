//! Format of `system.toml`. The comments on its tables and keys are also the text of the JSON Schema
//! and of `docs/reference/system-keys.md`.

use std::collections::BTreeMap;

use serde::Deserialize;
use tribunal_history::{BrokerFeature, Function, Object};

use super::spanned::Spanned;

/// Text with placeholders, and its place in the file.
pub(super) type Text = Spanned<String>;

/// A system under test: its nodes, its client and its claim. The file has at most 1 MiB.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct SystemFile {
    /// Name of the system in reports.
    pub(super) name: Text,
    /// Description in one line.
    #[serde(default)]
    pub(super) about: String,
    /// Cluster of the nodes, unless a flag, the project file or a campaign names one. The default
    /// is `process`; `tribunal new system` writes `namespace` if the machine allows it.
    #[cfg_attr(feature = "schema", schemars(extend("enum" = ["process", "namespace", "docker", "kubernetes", "virtual"])))]
    pub(super) cluster: Option<Text>,
    /// Whether several runs may go on at once, because they share no file, port or service. By
    /// default they follow each other, with a hint that `false` turns off.
    pub(super) parallel: Option<bool>,
    /// Image of the nodes for `--cluster docker`.
    pub(super) image: Option<String>,
    /// Numbers of nodes that the system supports. The default is `{ min = 1, max = 9, default = 3
    /// }`, of which a hunt uses only 3 and the numbers with which stored runs have worked.
    pub(super) nodes: Option<Spanned<Nodes>>,
    /// Built-in workloads that the client can serve.
    #[serde(default)]
    pub(super) workloads: Vec<Text>,
    /// Port numbers by name, for placeholders such as `{listen.NAME}`. Every node has its own
    /// address, so all nodes use the same numbers.
    #[serde(default)]
    pub(super) ports: BTreeMap<String, Spanned<u16>>,
    /// Options for `--option NAME=VALUE`, with their defaults. Texts use them as `{option.NAME}`,
    /// and the client gets them in the message `open`.
    #[serde(default)]
    pub(super) options: BTreeMap<String, OptionValue>,
    /// Values that a hunt tries for each option: `"10..10000"`, which includes both ends, or a
    /// list. Other commands use the option's default.
    #[serde(default)]
    pub(super) ranges: BTreeMap<String, Spanned<super::ranges::WrittenRange>>,
    /// Texts with one part for each node, such as a list of peers.
    #[serde(default)]
    pub(super) lists: BTreeMap<String, List>,
    /// Files to write into each node's data directory.
    #[serde(default, rename = "file")]
    pub(super) files: Vec<File>,
    /// Processes that each node runs.
    #[serde(rename = "process")]
    pub(super) processes: Option<Spanned<Vec<Process>>>,
    /// Nodes that run already, instead of `[ports]` and `[[process]]`.
    #[serde(default, rename = "node")]
    pub(super) existing: Vec<Spanned<ExistingNode>>,
    /// Kinds of nodes, such as routers and shards. With groups, `nodes`, ports, processes and files
    /// belong in each group.
    #[serde(default, rename = "group")]
    pub(super) groups: Vec<super::groups::GroupTable>,
    /// Containers that run once during the start, such as migrations; at most 32.
    #[serde(default, rename = "job")]
    #[cfg_attr(feature = "schema", schemars(length(max = 32)))]
    pub(super) jobs: Vec<super::jobs::JobTable>,
    /// Commands that run before a start, when nodes are ready, or after the run; at most 100.
    #[serde(default, rename = "step")]
    #[cfg_attr(feature = "schema", schemars(length(max = 100)))]
    pub(super) steps: Vec<super::steps::StepTable>,
    /// Faults of your own; at most 32.
    #[serde(default, rename = "fault")]
    #[cfg_attr(feature = "schema", schemars(length(max = 32)))]
    pub(super) faults: Vec<super::faults::FaultTable>,
    /// Test commands, which are a load that needs no client; at most 100.
    #[serde(default, rename = "command")]
    #[cfg_attr(feature = "schema", schemars(length(max = 100)))]
    pub(super) commands: Vec<Spanned<super::test_commands::CommandTable>>,
    /// Client that performs the operations. Test commands need only its `port`, if there are
    /// several.
    #[serde(default)]
    pub(super) client: Client,
    /// Workloads of your own.
    #[serde(default, rename = "workload")]
    pub(super) own_workloads: Vec<Spanned<OwnWorkload>>,
    /// Levels of the claim. Without any, the system must be linearizable under
    /// `partition`, `client`, `kill`, `pause`, `clock`, `power`, `packet`, `disk`, and those of its
    /// own faults that lose no data.
    #[serde(default, rename = "claim")]
    pub(super) claims: Vec<Spanned<Claim>>,
    /// Times in which the system reacts to faults.
    #[serde(default)]
    pub(super) times: Times,
    /// Files outside `{data}` that the system may write although disk faults miss them, such as
    /// `["stats.db", "/var/tmp/*"]`. Give a path or its end, with `*` for any text and without
    /// placeholders.
    #[serde(default, rename = "not-data")]
    pub(super) not_data: Vec<Text>,
}

/// Times to which Tribunal fits the lengths of faults, each from `"10ms"` to `"1h"`. A run measures
/// the times that are left out.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Times {
    /// Time until a node notices that another node is gone.
    pub(super) notice: Option<Text>,
    /// Time until other nodes serve in place of a lost node, or `"never"` if no node takes over.
    pub(super) failover: Option<Text>,
    /// Shortest pause between a heal and the next fault.
    pub(super) recovery: Option<Text>,
}

/// Numbers of nodes that a system or a group supports.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { min = 3, max = 3, default = 3 }")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Nodes {
    /// Smallest number; at least 1.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 64)))]
    pub(super) min: u16,
    /// Largest number; at most 64.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 64)))]
    pub(super) max: u16,
    /// Number for runs without `--nodes`, from `min` to `max`.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 64)))]
    pub(super) default: u16,
}

/// Value of an option: text, or a whole number.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "an option is a whole number or a string, such as \"true\"")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(inline))]
pub(super) enum OptionValue {
    Number(i64),
    Text(String),
}

impl OptionValue {
    /// Value in the form that `--option` accepts.
    pub(super) fn to_text(&self) -> String {
        match self {
            OptionValue::Number(number) => number.to_string(),
            OptionValue::Text(text) => text.clone(),
        }
    }
}

/// Text with one part for each other node. Other texts use it as the placeholder `{NAME}`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct List {
    /// Group whose nodes are listed. The default is the group of the node that gets the text.
    pub(super) group: Option<Text>,
    /// Part for each other node. In it, placeholders such as `{address.PORT}` describe that other
    /// node.
    pub(super) each: Text,
    /// Adds a part for the node itself, in this form instead of `each`.
    pub(super) mine: Option<Text>,
    /// Adds a part for the node itself, in the form of `each`.
    #[serde(default)]
    pub(super) own: bool,
    /// Text between two parts; empty by default.
    #[serde(default)]
    pub(super) join: String,
}

/// File that Tribunal writes into a node's data directory before each start.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct File {
    /// Path in the data directory. The texts of several tables with the same path are joined.
    pub(super) path: Text,
    /// Content, with placeholders. `{env.NAME}` is not allowed, because the run's folder keeps the
    /// file.
    pub(super) text: Text,
    /// Writes the file only before the first start, and not at a restart.
    #[serde(default)]
    pub(super) once: bool,
    /// Nodes that get the file; `all` by default.
    #[serde(default)]
    pub(super) on: On,
}

/// Nodes that get a file or run a step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) enum On {
    /// All nodes of the group or the cluster.
    #[default]
    All,
    /// The first node of the group or the cluster.
    First,
    /// All nodes but the first.
    Others,
}

/// Node that runs already. Each command is a program with its arguments, and has no placeholders.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct ExistingNode {
    /// Address for clients, such as `10.0.0.5:6379`.
    pub(super) address: Text,
    /// Command that kills the node. Kill faults need both `kill` and `start`.
    pub(super) kill: Option<Vec<String>>,
    /// Command that starts the node again.
    pub(super) start: Option<Vec<String>>,
    /// Command that pauses the node. Pause faults need both `pause` and `resume`.
    pub(super) pause: Option<Vec<String>>,
    /// Command that lets the paused node continue.
    pub(super) resume: Option<Vec<String>>,
}

/// Process of each node. A node can have several, and is down when one of them ends. So a server
/// must stay in the foreground, except in the cluster `namespace`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Process {
    /// Name by which a fault can aim at this process alone, as in `--nemesis kill:NAME`.
    pub(super) name: Option<Text>,
    /// Program to start. Only a group with `[group.container]` may leave it out, to use the entry
    /// point of its image.
    pub(super) program: Option<Text>,
    /// Arguments, with placeholders. No shell reads them.
    #[serde(default)]
    pub(super) args: Vec<Text>,
    /// Environment variables, with placeholders.
    #[serde(default)]
    pub(super) env: BTreeMap<String, Text>,
    /// Sign that the process serves. By default Tribunal waits until the clients' port accepts
    /// connections, or the only port of a group that serves no clients.
    pub(super) ready: Option<Spanned<Ready>>,
    /// Texts that only a broken server logs. One such line on standard output or error makes the
    /// run invalid.
    #[serde(default)]
    pub(super) fatal: Vec<String>,
}

/// Sign that a process serves. Give one of `tcp`, `http`, `line` and `run`, or `contains` alone.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Ready {
    /// Text with which a line on standard output must begin.
    pub(super) line: Option<String>,
    /// Address that must accept connections, such as `"{listen.http}"`.
    pub(super) tcp: Option<Text>,
    /// Line to send to the address `tcp`. The answer must have the text of `contains` within a
    /// second and 64 KiB.
    pub(super) ask: Option<String>,
    /// URL that must answer with status 200, such as `"http://{listen.http}/health"`.
    pub(super) http: Option<Text>,
    /// Text that the answer to `ask` or `http` must contain. Without those keys, the process must
    /// print the text anywhere on standard output or error.
    pub(super) contains: Option<String>,
    /// Command that must succeed, such as `["pg_isready"]`. Each attempt has 10 s.
    pub(super) run: Option<Spanned<Vec<Text>>>,
    /// Uses the `HEALTHCHECK` of the image as that command. Needs `[group.container]`.
    #[serde(default, rename = "image-check")]
    pub(super) image_check: bool,
    /// Runs the command of `run` where the clients run, instead of at the node.
    #[serde(default)]
    pub(super) outside: bool,
    /// Time limit for becoming ready, also after a kill. It is at least `"15s"`. The default is that,
    /// or `"120s"` with `[group.container]`.
    pub(super) within: Option<Text>,
}

/// Client that performs the operations. Give either `program` or `speaks`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Client {
    /// Name of the port that the clients connect to. Nodes that already run need none, because
    /// their addresses contain it.
    pub(super) port: Option<Text>,
    /// Built-in client to use instead of a program: `redis`, `redis-cluster` or `etcd`.
    /// `redis-cluster` also joins nodes that do not know each other into a cluster.
    pub(super) speaks: Option<Text>,
    /// Password of the built-in client, written as `{env.NAME}`.
    pub(super) password: Option<Text>,
    /// User with that password. By default it is `root` for etcd, and `default` for Redis.
    pub(super) user: Option<Text>,
    /// Your client program. It exchanges lines of JSON with Tribunal on standard input and output.
    pub(super) program: Option<Text>,
    /// Arguments of the program, with placeholders such as `{here}`.
    #[serde(default)]
    pub(super) args: Vec<Text>,
    /// Environment variables of the program, with placeholders.
    #[serde(default)]
    pub(super) env: BTreeMap<String, Text>,
    /// Sends the message `setup` to one client before the load, for example to create tables.
    #[serde(default)]
    pub(super) setup: bool,
    /// States that the program answers the message `role`, so that faults can aim at the leader.
    #[serde(default)]
    pub(super) roles: bool,
    /// Gives the program keys that no earlier run used, for a cluster that keeps its data between
    /// runs.
    #[serde(default, rename = "new-keys")]
    pub(super) new_keys: bool,
    /// Optional parts of the workload `broker` that the program serves. A result names the others.
    #[serde(default)]
    pub(super) serves: Vec<BrokerFeature>,
    /// States that the program's library repeats requests, and that the servers recognise a
    /// repeated one. `doctor` then accepts retries.
    #[serde(default)]
    pub(super) idempotent: bool,
}

/// Workload of your own. It needs `object` and `functions`, or a `generator`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct OwnWorkload {
    /// Name for `--workload`.
    pub(super) name: Text,
    /// Object that the clients share. Without a `generator` it is `register`, `set`, `counter`,
    /// `queue`, `log` or `ids`.
    #[cfg_attr(feature = "schema", schemars(with = "Option<String>"))]
    pub(super) object: Option<Object>,
    /// Functions with their relative shares, such as `{ read = 9, write = 1 }`. Each must end `ok`
    /// at least once, or the run is unknown.
    #[cfg_attr(feature = "schema", schemars(with = "Option<BTreeMap<String, u32>>"))]
    pub(super) functions: Option<BTreeMap<Function, u32>>,
    /// Number of different values that are written; for a counter, of different amounts around 0.
    /// By default every value is unique, and counters add 1.
    pub(super) values: Option<u32>,
    /// Number of operations on a key before a new key replaces it; 200 by default. 0 uses one key
    /// for the whole run.
    pub(super) operations: Option<u32>,
    /// Model that judges the promise `linearizable`: the name of a built-in model, or the command
    /// of your own as a list. The default is the object's model.
    pub(super) model: Option<Spanned<Model>>,
    /// Command of your program that chooses the operations. It excludes `functions`, `values` and
    /// `operations`.
    pub(super) generator: Option<Vec<Text>>,
    /// Command of your program that checks the whole history.
    pub(super) checker: Option<Vec<Text>>,
    /// Time limit for each answer of these programs; `"30s"` by default. The first answer always
    /// has 30 s.
    pub(super) within: Option<Text>,
}

/// Model of a workload.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "expected the name of a model, or a command as a list of texts")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(inline))]
pub(super) enum Model {
    Named(String),
    Program(Vec<String>),
}

/// Level of the claim: a promise, and the faults under which the system keeps it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Claim {
    /// Faults under which the promise holds: `partition`, `client`, `kill`, `pause`, `clock`,
    /// `power` or `power:minority`, `packet`, `disk` or some of its kinds, `disk-loss`, and the
    /// names of your own faults. The default is none.
    #[serde(default)]
    pub(super) faults: Vec<Text>,
    /// Guarantee that the system gives under these faults. Only a level about test commands may
    /// leave it out.
    pub(super) promise: Option<super::claim::StatedPromise>,
    /// Anomalies that these faults may cause although a stronger level excludes them, such as
    /// `"stale read"`.
    #[serde(default)]
    pub(super) allows: Vec<String>,
    /// Workloads to which this level applies; all by default. Every workload needs a level.
    #[serde(default)]
    pub(super) workloads: Vec<Text>,
    /// Restricts the level to runs with these values of options, such as `{ sync = 0 }`.
    #[serde(default)]
    pub(super) options: BTreeMap<String, OptionValue>,
}
