//! Keys of the settings, which are also the flags of `run` and the keys of files.

use std::path::PathBuf;

use crate::failure::Failure;
use crate::one_run::settings::{FailOn, Settings};
use crate::spelling;

/// Kind of value that a key accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Text.
    Name,
    /// Name of a system, or its folder.
    System,
    /// Command line.
    Program,
    /// Path of a file.
    File,
    /// Whole number that is not negative.
    Number,
    /// Whole number, or `max`.
    Rate,
    /// Whole number, or a multiple of the number of nodes.
    Clients,
    /// Duration.
    Time,
    /// Flag without a value.
    Switch,
    /// Text, or a list of texts, which are joined by commas.
    Names,
    /// Table of options.
    Options,
    /// Threshold, or a list of them.
    Thresholds,
}

/// Place of a flag's value.
#[expect(missing_docs, reason = "the variants only name the types of the fields")]
pub enum Field<'a> {
    Text(&'a mut Option<String>),
    Path(&'a mut Option<PathBuf>),
    Count(&'a mut Option<i64>),
    Seed(&'a mut Option<u64>),
    Switch(&'a mut bool),
    Texts(&'a mut Vec<String>),
    FailOn(&'a mut Vec<FailOn>),
}

/// Key of a setting.
#[derive(Debug)]
pub struct Key {
    /// Name of the key and of its flag.
    pub name: &'static str,
    /// Kind of its value.
    pub kind: Kind,
    /// Whether the key affects what happens in a run, and not only what is done with the result.
    pub changes_run: bool,
    /// Field of its value.
    pub field: fn(&mut Settings) -> Field<'_>,
    /// Placeholder for the value in the help, unless it is the usual one of the kind.
    pub value_name: Option<&'static str>,
    /// Help of the flag, without the default.
    pub help: &'static str,
    /// Value that applies if no layer gives one; see [`default_of`].
    default: Option<&'static str>,
    /// Description of a default that is decided elsewhere, for example by the system.
    default_note: Option<&'static str>,
}

const fn of_run(name: &'static str, kind: Kind, field: fn(&mut Settings) -> Field<'_>) -> Key {
    let (value_name, default, default_note) = (None, None, None);
    Key { name, kind, changes_run: true, field, value_name, help: "", default, default_note }
}

const fn of_result(name: &'static str, kind: Kind, field: fn(&mut Settings) -> Field<'_>) -> Key {
    Key { changes_run: false, ..of_run(name, kind, field) }
}

/// All keys. Their order is that of printed commands.
pub(super) static KEYS: [Key; 46] = [
    of_run("system", Kind::System, |it| Field::Text(&mut it.system))
        .help("System to test: a name (see `tribunal list`), or a folder such as ./mine")
        .default("raft"),
    of_run("maelstrom", Kind::Program, |it| Field::Text(&mut it.maelstrom))
        .help("Program that speaks Maelstrom's protocol, to test it instead of a system"),
    of_run("workload", Kind::Name, |it| Field::Text(&mut it.workload))
        .value_name("WORKLOAD")
        .help("Operations of the clients (see `tribunal list`)")
        .default("register"),
    of_run("nemesis", Kind::Names, |it| Field::Text(&mut it.nemesis))
        .value_name("NEMESIS")
        .help("Faults, comma-separated, or `all` or `none`")
        .default_note("partition,kill"),
    of_run("schedule", Kind::File, |it| Field::Path(&mut it.schedule))
        .help("Read the fault schedule from a file instead of drawing it from the seed"),
    of_run("cluster", Kind::Name, |it| Field::Text(&mut it.cluster))
        .value_name("CLUSTER")
        .help("Cluster of the nodes: process, namespace, docker, ssh, kubernetes, sim or virtual")
        .default("process")
        .default_note("or that of the folder"),
    of_run("nodes", Kind::Number, |it| Field::Count(&mut it.nodes))
        .help("Number of nodes")
        .default_note("5"),
    of_run("concurrency", Kind::Clients, |it| Field::Text(&mut it.concurrency))
        .help("Number of clients, or 2n for two for each node")
        .default("10"),
    of_run("rate", Kind::Rate, |it| Field::Text(&mut it.rate))
        .help("Operations per second of all clients together, or `max`")
        .default("200"),
    of_run("time-limit", Kind::Time, |it| Field::Text(&mut it.time_limit))
        .help("Duration of the load")
        .default("20s")
        .default_note("and longer while a live run lacks evidence"),
    of_run("operation-timeout", Kind::Time, |it| Field::Text(&mut it.operation_timeout))
        .help("Time after which an unanswered operation ends as `info`")
        .default("1s"),
    of_run("recovery-limit", Kind::Time, |it| Field::Text(&mut it.recovery_limit))
        .help("Time after the last heal within which every node must answer again")
        .default("30s"),
    of_run("fault-interval", Kind::Time, |it| Field::Text(&mut it.fault_interval))
        .help("Time from one fault to the next")
        .default_note("up to 10s, and until the system has recovered"),
    of_run("fault-length", Kind::Time, |it| Field::Text(&mut it.fault_length))
        .help("Duration of each fault")
        .default_note("fitted to the system's failover"),
    of_run("seed", Kind::Number, |it| Field::Seed(&mut it.seed))
        .help("Seed of the fault schedule and the operations")
        .default_note("random, printed"),
    of_run("bug", Kind::Names, |it| Field::Texts(&mut it.bug))
        .value_name("NAME")
        .help("Plant a bug in the nodes; can be repeated. `none` removes those of --plan"),
    of_run("option", Kind::Options, |it| Field::Texts(&mut it.options))
        .help("Set an option of the system, workload or cluster; can be repeated"),
    of_run("consistency-model", Kind::Names, |it| Field::Text(&mut it.consistency_model))
        .value_name("LEVELS")
        .help("Isolation levels of transactions, comma-separated")
        .default_note("the one that the system claims"),
    of_run("strict-claim", Kind::Switch, |it| Field::Switch(&mut it.strict_claim))
        .help("Require every promise of the claim, whatever the faults"),
    of_run("overlap", Kind::Switch, |it| Field::Switch(&mut it.overlap))
        .help("Let faults overlap in time, even if no majority remains"),
    of_run("swarm", Kind::Switch, |it| Field::Switch(&mut it.swarm)).help(
        "Draw settings without a flag from the seed: nodes, clients, rate, timeouts, \
         thresholds, faults",
    ),
    of_run("stop-on-violation", Kind::Switch, |it| Field::Switch(&mut it.stop_on_violation))
        .help("End the load at the first violation; heal, final reads and report follow as usual"),
    of_run("verify", Kind::Switch, |it| Field::Switch(&mut it.verify))
        .help("Repeat a simulated or virtual run in separate processes, and compare all events"),
    of_run("hosts", Kind::Names, |it| Field::Text(&mut it.sites.hosts)).help(
        "Hosts of --cluster ssh, one for each node, as a,user@b,c=10.0.0.5 (its address for peers)",
    ),
    of_run("hosts-file", Kind::File, |it| Field::Text(&mut it.sites.hosts_file))
        .help("File with the hosts of --cluster ssh, one on each line"),
    of_run("ssh-config", Kind::File, |it| Field::Text(&mut it.sites.ssh_config))
        .help("Configuration of `ssh`")
        .default_note("~/.ssh/config"),
    of_run("agent", Kind::File, |it| Field::Text(&mut it.sites.agent))
        .help("Build of tribunal for hosts with another processor")
        .default_note("this program"),
    of_run("context", Kind::Name, |it| Field::Text(&mut it.sites.context))
        .help("Context of `kubectl` for --cluster kubernetes; the current one is never used"),
    of_run("namespace", Kind::Name, |it| Field::Text(&mut it.sites.namespace))
        .help("Kubernetes namespace, which must have the label that allows faults"),
    of_run("selector", Kind::Name, |it| Field::Text(&mut it.sites.selector))
        .value_name("LABELS")
        .help("Labels of pods that run already, as app=etcd")
        .default_note("the run creates pods"),
    of_run("container", Kind::Name, |it| Field::Text(&mut it.sites.container))
        .help("Container of the system in the pods of --selector"),
    of_run("agent-image", Kind::Name, |it| Field::Text(&mut it.sites.agent_image))
        .value_name("IMAGE")
        .help("Image with this version of tribunal"),
    of_run("image", Kind::Name, |it| Field::Text(&mut it.sites.image))
        .value_name("IMAGE")
        .help("Image with the system's programs, for pods that the run creates"),
    of_result("threshold", Kind::Thresholds, |it| Field::Texts(&mut it.threshold)).help(
        "Exit with 5 unless the run meets this limit, as 'p99 < 200ms'; can be repeated. \
         Figures: recovery, p50, p99, ok, availability, throughput; for a whole batch, \
         unknown; more in `tribunal help maelstrom grades`",
    ),
    of_result("fail-on", Kind::Names, |it| Field::FailOn(&mut it.fail_on))
        .help("Results that give a nonzero exit code: invalid, unknown, harness")
        .default_note("all three"),
    of_result("keep-data", Kind::Name, |it| Field::Text(&mut it.keep_data))
        .value_name("SIZE|all")
        .help("Remove the nodes' data from a passed run if it is larger than this")
        .default("16MiB"),
    of_result("keep-failed-data", Kind::Name, |it| Field::Text(&mut it.keep_failed_data))
        .value_name("SIZE|all")
        .help("Remove the nodes' data from a run that did not pass if it is larger than this")
        .default("1GiB")
        .default_note("or --keep-data if that is larger"),
    of_result("window", Kind::Number, |it| Field::Count(&mut it.window))
        .value_name("OPERATIONS")
        .help(
            "From this many operations on, judge a run on registers or lists in parts, and drop \
             from memory what no longer matters; 0 keeps all",
        )
        .default("1000000"),
    of_result("compress", Kind::Switch, |it| Field::Switch(&mut it.compress))
        .help("Store the history as history.jsonl.gz"),
    of_result("open", Kind::Switch, |it| Field::Switch(&mut it.open))
        .help("Open the report in the browser"),
    of_result("runs", Kind::Number, |it| Field::Count(&mut it.batch.runs)).help(
        "Number of runs: seeds N, N+1, …; with --plan and without --seed, repeat the same plan",
    ),
    of_result("jobs", Kind::Number, |it| Field::Count(&mut it.batch.jobs))
        .help("Runs in parallel")
        .default_note("as many as the machine bears"),
    of_result("keep-going", Kind::Switch, |it| Field::Switch(&mut it.batch.keep_going))
        .help("Continue after a failed run"),
    of_result("keep-all", Kind::Switch, |it| Field::Switch(&mut it.batch.keep_all))
        .help("Also keep the folders of runs that passed"),
    of_result("keep-failures", Kind::Number, |it| Field::Count(&mut it.batch.keep_failures))
        .help("Number of folders of failed runs to keep, the most severe first")
        .default("20"),
    of_result("shrink", Kind::Switch, |it| Field::Switch(&mut it.batch.shrink))
        .help("Shrink one run for each kind of violation, and show it on the page"),
];

/// Other names of keys, which are those of campaign files.
pub const PLURALS: [(&str, &str); 3] =
    [("bugs", "bug"), ("options", "option"), ("thresholds", "threshold")];

/// Jepsen's names of keys, each with ours.
pub const OF_JEPSEN: [(&str, &str); 3] = [
    ("test-count", "runs"),
    ("nemesis-interval", "fault-interval"),
    ("consistency-models", "consistency-model"),
];

/// Key with this name.
///
/// # Errors
/// If there is none.
pub fn named(name: &str) -> Result<&'static Key, Failure> {
    let alias = PLURALS.iter().chain(&OF_JEPSEN).find(|(alias, _)| *alias == name);
    let own = alias.map_or(name, |(_, own)| own);
    let key = KEYS.iter().find(|key| key.name == own);
    key.ok_or_else(|| spelling::unknown("key", name, &names()))
}

/// Default of a key that has one, as its flag would give it. A system may prefer another workload
/// or cluster.
///
/// # Panics
/// If the key has no default.
pub fn default_of(name: &str) -> String {
    let default = named(name).ok().and_then(|key| key.default);
    default.expect("invariant: callers name a key with a default").to_owned()
}

/// As [`default_of`], for a key of the kind [`Kind::Number`].
///
/// # Panics
/// If the key has no such default.
pub fn default_number(name: &str) -> u64 {
    default_of(name).parse().expect("invariant: callers name a key whose default is a number")
}

/// Names of all keys.
pub fn names() -> Vec<&'static str> {
    KEYS.iter().map(|key| key.name).collect()
}

/// Whether the command that repeats a run needs a flag with the value of this setting.
pub(crate) fn is_repeated(setting: &str) -> bool {
    let key = KEYS.iter().find(|key| key.name == setting);
    key.is_none_or(|it| it.kind == Kind::Thresholds || it.changes_run && it.kind != Kind::Switch)
}

impl Key {
    const fn value_name(self, text: &'static str) -> Key {
        Key { value_name: Some(text), ..self }
    }

    const fn help(self, text: &'static str) -> Key {
        Key { help: text, ..self }
    }

    const fn default(self, text: &'static str) -> Key {
        Key { default: Some(text), ..self }
    }

    const fn default_note(self, text: &'static str) -> Key {
        Key { default_note: Some(text), ..self }
    }

    /// Help of the flag, with the default.
    pub fn full_help(&self) -> String {
        match (self.default, self.default_note) {
            (Some(value), Some(note)) => format!("{} [default: {value}, {note}]", self.help),
            (Some(it), None) | (None, Some(it)) => format!("{} [default: {it}]", self.help),
            (None, None) => self.help.to_owned(),
        }
    }

    /// Name of the setting that a value decides. Values with the same slot replace each other: the
    /// keys that exclude each other, options of one name, and thresholds of one figure. An empty
    /// list has the slot of the whole key.
    pub fn slot(&self, value: &str) -> String {
        match (self.name, self.kind) {
            ("maelstrom", _) => "system".to_owned(),
            ("consistency-model", _) => "option consistency-model".to_owned(),
            ("hosts-file", _) => "hosts".to_owned(),
            ("schedule", _) => "nemesis".to_owned(),
            (name, Kind::Options | Kind::Thresholds) if !value.is_empty() => {
                format!("{name} {}", value.split(['=', '<', '>']).next().unwrap_or_default().trim())
            }
            (name, _) => name.to_owned(),
        }
    }

    /// Slots that the flag of this key has filled.
    pub(super) fn taken(&self, settings: &mut Settings) -> Vec<String> {
        let is_given = match (self.field)(settings) {
            Field::Text(it) => it.is_some(),
            Field::Path(it) => it.is_some(),
            Field::Count(it) => it.is_some(),
            Field::Seed(it) => it.is_some(),
            Field::Switch(it) => *it,
            Field::FailOn(it) => !it.is_empty(),
            Field::Texts(it) => return it.iter().map(|value| self.slot(value)).collect::<Vec<_>>(),
        };
        is_given.then(|| self.slot("")).into_iter().collect()
    }

    /// Adds the flags that give the value of this key.
    pub(super) fn add_flags(&self, settings: &mut Settings, flags: &mut Vec<String>) {
        let mut add =
            |value: &dyn std::fmt::Display| flags.push(format!("--{}={value}", self.name));
        match (self.field)(settings) {
            Field::Text(Some(it)) => add(it),
            Field::Path(Some(it)) => add(&it.display()),
            Field::Count(Some(it)) => add(it),
            Field::Seed(Some(it)) => add(it),
            Field::Texts(all) => all.iter().for_each(|it| add(it)),
            Field::FailOn(all) => all.iter().for_each(|it| add(&it.name())),
            Field::Switch(true) => flags.push(format!("--{}", self.name)),
            _ => {}
        }
    }

    /// Whether another key that is set excludes this one.
    pub(super) fn is_excluded(&self, settings: &Settings) -> bool {
        match self.name {
            "keep-all" => settings.batch.keep_failures.is_some(),
            "keep-failures" => settings.batch.keep_all,
            _ => false,
        }
    }

    /// Sets a value that the caller has checked. Returns whether that changed anything.
    pub(super) fn set(&self, settings: &mut Settings, value: &str) -> bool {
        if self.is_excluded(settings) || value.is_empty() {
            return false;
        }
        match (self.field)(settings) {
            Field::Text(it) => *it = Some(value.to_owned()),
            Field::Path(it) => *it = Some(value.into()),
            // A larger number is out of range for every flag, and is refused later.
            Field::Count(it) => *it = Some(value.parse().unwrap_or(i64::MAX)),
            Field::Seed(it) => *it = value.parse().ok(),
            Field::Switch(it) => return std::mem::replace(it, value == "true") != *it,
            Field::Texts(it) if self.kind == Kind::Names => {
                it.extend(value.split(',').map(str::to_owned));
            }
            Field::Texts(it) => it.push(value.to_owned()),
            Field::FailOn(it) => it.extend(FailOn::list(value).unwrap_or_default()),
        }
        true
    }
}
