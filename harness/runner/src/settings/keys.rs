//! Keys of the settings, which are also the flags of `run` and the keys of files.

use std::path::PathBuf;

use crate::failure::Failure;
use crate::settings::{FailOn, Settings};
use crate::suggest;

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
enum Field<'a> {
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
    field: fn(&mut Settings) -> Field<'_>,
}

const fn of_run(name: &'static str, kind: Kind, field: fn(&mut Settings) -> Field<'_>) -> Key {
    Key { name, kind, changes_run: true, field }
}

const fn of_result(name: &'static str, kind: Kind, field: fn(&mut Settings) -> Field<'_>) -> Key {
    Key { name, kind, changes_run: false, field }
}

/// All keys.
pub(super) static KEYS: [Key; 46] = [
    of_run("system", Kind::System, |it| Field::Text(&mut it.system)),
    of_run("maelstrom", Kind::Program, |it| Field::Text(&mut it.maelstrom)),
    of_run("workload", Kind::Name, |it| Field::Text(&mut it.workload)),
    of_run("nemesis", Kind::Names, |it| Field::Text(&mut it.nemesis)),
    of_run("schedule", Kind::File, |it| Field::Path(&mut it.schedule)),
    of_run("cluster", Kind::Name, |it| Field::Text(&mut it.cluster)),
    of_run("nodes", Kind::Number, |it| Field::Count(&mut it.nodes)),
    of_run("concurrency", Kind::Clients, |it| Field::Text(&mut it.concurrency)),
    of_run("rate", Kind::Rate, |it| Field::Text(&mut it.rate)),
    of_run("time-limit", Kind::Time, |it| Field::Text(&mut it.time_limit)),
    of_run("operation-timeout", Kind::Time, |it| Field::Text(&mut it.operation_timeout)),
    of_run("recovery-limit", Kind::Time, |it| Field::Text(&mut it.recovery_limit)),
    of_run("fault-interval", Kind::Time, |it| Field::Text(&mut it.fault_interval)),
    of_run("fault-length", Kind::Time, |it| Field::Text(&mut it.fault_length)),
    of_run("seed", Kind::Number, |it| Field::Seed(&mut it.seed)),
    of_run("bug", Kind::Names, |it| Field::Texts(&mut it.bug)),
    of_run("option", Kind::Options, |it| Field::Texts(&mut it.options)),
    of_run("consistency-model", Kind::Names, |it| Field::Text(&mut it.consistency_model)),
    of_run("strict-claim", Kind::Switch, |it| Field::Switch(&mut it.strict_claim)),
    of_run("overlap", Kind::Switch, |it| Field::Switch(&mut it.overlap)),
    of_run("swarm", Kind::Switch, |it| Field::Switch(&mut it.swarm)),
    of_run("stop-on-violation", Kind::Switch, |it| Field::Switch(&mut it.stop_on_violation)),
    of_run("verify", Kind::Switch, |it| Field::Switch(&mut it.verify)),
    of_run("hosts", Kind::Names, |it| Field::Text(&mut it.sites.hosts)),
    of_run("hosts-file", Kind::File, |it| Field::Text(&mut it.sites.hosts_file)),
    of_run("ssh-config", Kind::File, |it| Field::Text(&mut it.sites.ssh_config)),
    of_run("agent", Kind::File, |it| Field::Text(&mut it.sites.agent)),
    of_run("context", Kind::Name, |it| Field::Text(&mut it.sites.context)),
    of_run("namespace", Kind::Name, |it| Field::Text(&mut it.sites.namespace)),
    of_run("selector", Kind::Name, |it| Field::Text(&mut it.sites.selector)),
    of_run("container", Kind::Name, |it| Field::Text(&mut it.sites.container)),
    of_run("agent-image", Kind::Name, |it| Field::Text(&mut it.sites.agent_image)),
    of_run("image", Kind::Name, |it| Field::Text(&mut it.sites.image)),
    of_result("threshold", Kind::Thresholds, |it| Field::Texts(&mut it.threshold)),
    of_result("fail-on", Kind::Names, |it| Field::FailOn(&mut it.fail_on)),
    of_result("keep-data", Kind::Name, |it| Field::Text(&mut it.keep_data)),
    of_result("keep-failed-data", Kind::Name, |it| Field::Text(&mut it.keep_failed_data)),
    of_result("window", Kind::Number, |it| Field::Count(&mut it.window)),
    of_result("compress", Kind::Switch, |it| Field::Switch(&mut it.compress)),
    of_result("open", Kind::Switch, |it| Field::Switch(&mut it.open)),
    of_result("runs", Kind::Number, |it| Field::Count(&mut it.batch.runs)),
    of_result("jobs", Kind::Number, |it| Field::Count(&mut it.batch.jobs)),
    of_result("keep-going", Kind::Switch, |it| Field::Switch(&mut it.batch.keep_going)),
    of_result("keep-all", Kind::Switch, |it| Field::Switch(&mut it.batch.keep_all)),
    of_result("keep-failures", Kind::Number, |it| Field::Count(&mut it.batch.keep_failures)),
    of_result("shrink", Kind::Switch, |it| Field::Switch(&mut it.batch.shrink)),
];

/// Other names of keys, which are those of campaign files.
const PLURALS: [(&str, &str); 3] =
    [("bugs", "bug"), ("options", "option"), ("thresholds", "threshold")];

/// Jepsen's names of keys, each with ours.
pub(crate) const OF_JEPSEN: [(&str, &str); 3] = [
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
    key.ok_or_else(|| suggest::unknown("key", name, &names()))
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
