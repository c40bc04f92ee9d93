//! `[[step]]` in `system.toml`: commands before a start, after it, and after the run.

mod planning;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::Deserialize;
use tribunal_cluster::commands::Moment;
use tribunal_history::Nanos;

use super::command::Command;
use super::description::{Place, Reader};
use super::file::{On, SystemFile, Text};
use super::problem::FolderError;
use super::spanned::Spanned;

/// Largest number of steps in a file.
const STEPS_MAX: usize = 100;
/// Exit statuses that can mean a violation. Programs that crash end with 1, 2, 101 or more.
const VIOLATIONS: RangeInclusive<i64> = 3..=99;

/// Command that runs at a fixed point of each run.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct StepTable {
    /// Name of the step in messages.
    name: Text,
    /// Point of the run at which the command runs.
    when: When,
    /// Group, or list of groups, for each of which the step runs. The default is the whole cluster.
    group: Option<Spanned<GroupNames>>,
    /// Nodes on which the command runs. The default depends on `when`.
    on: Option<On>,
    /// Program and arguments, without a shell. They have the same placeholders as a process.
    run: Spanned<Vec<Text>>,
    /// Further environment variables.
    #[serde(default)]
    env: BTreeMap<String, Text>,
    /// Time limit on each node; `"60s"` by default, at most `"10m"`.
    within: Option<Text>,
    /// Runs the command where the clients run, instead of at the node.
    #[serde(default)]
    outside: bool,
    /// Exit status, from 3 to 99, with which a `check` step reports a violation.
    #[cfg_attr(feature = "schema", schemars(range(min = 3, max = 99)))]
    violation: Option<Spanned<i64>>,
    /// Name of a file in which the run keeps the command's standard output.
    save: Option<Text>,
}

/// Point of a run at which a step runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
enum When {
    /// Before a node's first start, after its files are written, and again after a fault has wiped
    /// its data. By default on all nodes.
    BeforeStart,
    /// After each start of a node, also after a kill. It is repeated until it succeeds, and only
    /// then the node counts as ready. By default on all nodes.
    AfterStart,
    /// Once, when the step's group is ready; without `group`, when all groups are. Clients wait for
    /// the step. By default on the first node.
    Ready,
    /// After the load and the last heal, for example to repair the copies, and again if the load
    /// has to go on. The final reads wait for the step. By default on the first node.
    Healed,
    /// After the final reads, while the nodes still run. By default on the first node.
    Check,
    /// After the checks. By default on all nodes.
    AfterRun,
}

#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "`group` is a name, or a list of names")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(inline))]
enum GroupNames {
    One(String),
    Many(Vec<String>),
}

/// A step for some nodes of one group.
#[derive(Clone, Debug)]
pub(super) struct Step {
    name: String,
    pub(super) moment: Moment,
    group: usize,
    on: On,
    pub(super) command: Command,
}

impl Reader<'_> {
    pub(super) fn steps(&self, file: &SystemFile) -> Result<Vec<Step>, FolderError> {
        let mut steps: Vec<Step> = Vec::new();
        for (index, table) in file.steps.iter().enumerate() {
            let name = self.word(&table.name, "step")?;
            let refuse = |what: &str, help: &str| {
                Err(self.error(table.name.span(), format!("step '{name}' {what}"), help))
            };
            if index == STEPS_MAX {
                return refuse(&format!("is one more than {STEPS_MAX}"), "join some in a script");
            }
            if steps.iter().any(|other| other.name == name) {
                return refuse("has the name of an earlier one", "rename one");
            }
            if table.when == When::BeforeStart && file.starts_no_nodes() {
                return refuse(
                    "cannot run before nodes that run already",
                    "write when = \"ready\"",
                );
            }
            let save = table.save.as_ref().map(|it| self.saved_file(it, &steps)).transpose()?;
            for (group, on) in self.step_nodes(table)? {
                let (reader, within) = (self.for_group(group), table.within.as_ref());
                let mut command = reader.command(format!("step '{name}'"), &table.run, within)?;
                command.env = reader.environment(&table.env, Place::Node)?;
                (command.is_outside, command.save) = (table.outside, save.clone());
                let moment = self.moment(table, group)?;
                steps.push(Step { name: name.clone(), moment, group, on, command });
            }
        }
        Ok(steps)
    }

    /// Time that steps add to the limit for each start of a node.
    pub(super) fn time_after_start(&self, file: &SystemFile) -> Result<Nanos, FolderError> {
        let steps = file.steps.iter().filter(|it| it.when == When::AfterStart);
        let mut limits = steps.filter_map(|it| it.within.as_ref());
        limits.try_fold(Nanos::ZERO, |sum, it| Ok(sum + self.time_limit(it, "a command")?))
    }

    /// Groups for which a step runs, each with its choice of nodes.
    fn step_nodes(&self, table: &StepTable) -> Result<Vec<(usize, On)>, FolderError> {
        let on = table.on.unwrap_or(match table.when {
            When::AfterStart | When::BeforeStart | When::AfterRun => On::All,
            When::Ready | When::Healed | When::Check => On::First,
        });
        let Some(given) = &table.group else {
            // The first node of the cluster is that of the first group.
            let rest = (1..self.names.groups.len()).filter(|_| on != On::First);
            return Ok([(0, on)]
                .into_iter()
                .chain(rest.map(|group| (group, On::All)))
                .collect::<Vec<_>>());
        };
        let names = match given.get_ref() {
            GroupNames::One(name) => std::slice::from_ref(name),
            GroupNames::Many(names) => names,
        };
        let mut groups = Vec::new();
        for name in names {
            let group = (self.group_named(&Spanned::new(given.span(), name.clone()))?, on);
            if groups.contains(&group) {
                return Err(self.error(
                    given.span(),
                    format!("'{name}' is named twice"),
                    "remove one",
                ));
            }
            groups.push(group);
        }
        if groups.is_empty() {
            return Err(self.error(given.span(), "the list is empty", "leave `group` out"));
        }
        Ok(groups)
    }

    fn moment(&self, table: &StepTable, group: usize) -> Result<Moment, FolderError> {
        let help = "let the program end with a status from 3 to 99 if it finds a violation, and \
                    state it: violation = 3";
        match (table.when, &table.violation) {
            (When::Check, Some(status)) if VIOLATIONS.contains(status.get_ref()) => {
                Ok(Moment::Check(*status.get_ref() as i32))
            }
            (When::Check, Some(status)) => {
                let message =
                    "this exit status does not tell a violation from a success or a crash";
                Err(self.error(status.span(), message, help))
            }
            (When::Check, None) => {
                Err(self.error(table.name.span(), "a check needs `violation`", help))
            }
            (_, Some(status)) => {
                let help = "write when = \"check\", or remove it";
                Err(self.error(status.span(), "only a check has `violation`", help))
            }
            (When::BeforeStart, None) => Ok(Moment::BeforeStart),
            (When::Ready, None) if table.group.is_some() => Ok(Moment::Ready(group)),
            // The stage of the whole cluster follows those of the groups.
            (When::Ready, None) => Ok(Moment::Ready(self.names.groups.len())),
            (When::AfterStart, None) => Ok(Moment::AfterStart),
            (When::Healed, None) => Ok(Moment::Healed),
            (When::AfterRun, None) => Ok(Moment::AfterRun),
        }
    }

    fn saved_file(&self, name: &Text, earlier: &[Step]) -> Result<String, FolderError> {
        let text = name.get_ref();
        let is_plain = text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        if !is_plain || !(1..=60).contains(&text.len()) || text.starts_with('.') {
            let help = "use 1 to 60 letters, digits, '-', '_' and '.', as in status.json";
            return Err(self.error(name.span(), format!("'{text}' is no name of a file"), help));
        }
        if earlier.iter().any(|step| step.command.save.as_ref() == Some(text)) {
            return Err(self.error(name.span(), format!("two steps save '{text}'"), "rename one"));
        }
        Ok(text.clone())
    }
}
