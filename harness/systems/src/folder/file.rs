//! Format of `system.toml`.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Spanned;
use tribunal_history::{Function, Object, Promise};

/// Text with placeholders, and its place in the file.
pub(super) type Text = Spanned<String>;

/// Content of `system.toml`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SystemFile {
    pub(super) name: Text,
    #[serde(default)]
    pub(super) about: String,
    /// Cluster for runs that name none.
    pub(super) cluster: Option<Text>,
    /// Image for the containers of the nodes.
    pub(super) image: Option<String>,
    pub(super) nodes: Option<Spanned<Nodes>>,
    #[serde(default)]
    pub(super) workloads: Vec<Text>,
    #[serde(default)]
    pub(super) ports: BTreeMap<String, Spanned<u16>>,
    /// Options with their default values.
    #[serde(default)]
    pub(super) options: BTreeMap<String, OptionValue>,
    #[serde(default)]
    pub(super) ranges: BTreeMap<String, Spanned<super::ranges::WrittenRange>>,
    #[serde(default)]
    pub(super) lists: BTreeMap<String, List>,
    #[serde(default, rename = "file")]
    pub(super) files: Vec<File>,
    #[serde(rename = "process")]
    pub(super) processes: Option<Spanned<Vec<Process>>>,
    /// Nodes that Tribunal did not start, instead of processes.
    #[serde(default, rename = "node")]
    pub(super) existing: Vec<Spanned<ExistingNode>>,
    #[serde(default, rename = "group")]
    pub(super) groups: Vec<super::groups::GroupTable>,
    #[serde(default, rename = "step")]
    pub(super) steps: Vec<super::steps::StepTable>,
    #[serde(default, rename = "fault")]
    pub(super) faults: Vec<super::faults::FaultTable>,
    pub(super) client: Client,
    #[serde(default, rename = "workload")]
    pub(super) own_workloads: Vec<Spanned<OwnWorkload>>,
    #[serde(default, rename = "claim")]
    pub(super) claims: Vec<Spanned<Claim>>,
    #[serde(default)]
    pub(super) times: Times,
    #[serde(default, rename = "not-data")]
    pub(super) not_data: Vec<Text>,
}

/// Times in which the system reacts to faults.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Times {
    pub(super) notice: Option<Text>,
    pub(super) failover: Option<Text>,
    pub(super) recovery: Option<Text>,
}

/// Numbers of nodes that the system supports.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Nodes {
    pub(super) min: u16,
    pub(super) max: u16,
    pub(super) default: u16,
}

/// Value of an option: text, or a whole number.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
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

/// Text made of one part for each node.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct List {
    /// Group of the listed nodes; by default that of the node which gets the text.
    pub(super) group: Option<Text>,
    /// Part for each other node.
    pub(super) each: Text,
    /// Part for the node itself; the default is `each`.
    pub(super) mine: Option<Text>,
    /// Whether the list also contains a part for the node itself.
    #[serde(default)]
    pub(super) own: bool,
    #[serde(default)]
    pub(super) join: String,
}

/// File that is written into a node's data directory.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    pub(super) path: Text,
    pub(super) text: Text,
    /// Whether the file is written only before the first start.
    #[serde(default)]
    pub(super) once: bool,
    #[serde(default)]
    pub(super) on: On,
}

/// Nodes that get a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum On {
    #[default]
    All,
    /// The first node.
    First,
    /// All nodes but the first.
    Others,
}

/// Node that Tribunal did not start.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ExistingNode {
    /// Address for clients, such as `10.0.0.5:6379`.
    pub(super) address: Text,
    /// Commands that control the node: programs with their arguments.
    pub(super) kill: Option<Vec<String>>,
    pub(super) start: Option<Vec<String>>,
    pub(super) pause: Option<Vec<String>>,
    pub(super) resume: Option<Vec<String>>,
}

/// Process of each node.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Process {
    pub(super) name: Option<Text>,
    /// `None` for the entry point of the image.
    pub(super) program: Option<Text>,
    #[serde(default)]
    pub(super) args: Vec<Text>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Text>,
    pub(super) ready: Option<Spanned<Ready>>,
    /// Texts in the output of the process that show a crash.
    #[serde(default)]
    pub(super) fatal: Vec<String>,
}

/// Sign that a process is ready.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Ready {
    /// Beginning of a line on standard output.
    pub(super) line: Option<String>,
    /// Address that accepts connections.
    pub(super) tcp: Option<Text>,
    /// Line to send to the address `tcp`. The answer must contain the text `contains`.
    pub(super) ask: Option<String>,
    /// URL that answers with status 200.
    pub(super) http: Option<Text>,
    /// Text that the answer contains.
    pub(super) contains: Option<String>,
    /// Command that succeeds.
    pub(super) run: Option<Spanned<Vec<Text>>>,
    /// Whether that command runs as a client does.
    #[serde(default)]
    pub(super) outside: bool,
    /// Time limit, such as `30s`.
    pub(super) within: Option<Text>,
}

/// Clients of the system.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Client {
    /// Name of the port that the clients connect to. Nodes that already run need none, because
    /// their addresses contain it.
    pub(super) port: Option<Text>,
    /// Protocol of a client that Tribunal has built in, instead of a program.
    pub(super) speaks: Option<Text>,
    pub(super) program: Option<Text>,
    #[serde(default)]
    pub(super) args: Vec<Text>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Text>,
    /// Whether one client gets the message `setup` before the load.
    #[serde(default)]
    pub(super) setup: bool,
    /// Whether the program answers the message `role`.
    #[serde(default)]
    pub(super) roles: bool,
    /// Whether each run gives the program keys that no earlier run used.
    #[serde(default, rename = "new-keys")]
    pub(super) new_keys: bool,
}

/// Workload that the file defines.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OwnWorkload {
    pub(super) name: Text,
    pub(super) object: Option<Object>,
    /// Functions, each with its share of the operations.
    pub(super) functions: Option<BTreeMap<Function, u32>>,
    pub(super) values: Option<u32>,
    pub(super) operations: Option<u32>,
    pub(super) model: Option<Spanned<Model>>,
    pub(super) generator: Option<Vec<Text>>,
    pub(super) checker: Option<Vec<Text>>,
    pub(super) within: Option<Text>,
}

/// Model of a workload.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "expected the name of a model, or a command as a list of texts")]
pub(super) enum Model {
    Named(String),
    Program(Vec<String>),
}

/// Level of the claim: a promise, and the faults under which the system keeps it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Claim {
    #[serde(default)]
    pub(super) faults: Vec<Text>,
    pub(super) promise: Promise,
    #[serde(default)]
    pub(super) allows: Vec<String>,
    /// Workloads that this level is about; all if there are none.
    #[serde(default)]
    pub(super) workloads: Vec<Text>,
    /// Options, with the values for which this level applies. All other options may have any value.
    #[serde(default)]
    pub(super) options: BTreeMap<String, OptionValue>,
}
