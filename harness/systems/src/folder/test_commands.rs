//! `[[command]]` in `system.toml`: tests that run in place of a client.

mod callers;
mod format;
mod planning;
mod prefixes;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use tribunal_cluster::commands::{ExitStatuses, TestPhase};
use tribunal_history::{Function, UserMix};

use super::WorkloadPrograms;
use super::command::Command;
use super::description::{Place, Reader};
use super::file::{SystemFile, Text};
use super::problem::FolderError;
use super::spanned::Spanned;
pub(super) use callers::CommandCallers;
pub use callers::ReportedViolation;
pub(super) use format::CommandTable;
pub use format::CommandTime;
pub use planning::LoadCommand;

/// Name of the workload of the commands that repeat.
const WORKLOAD: &str = "commands";
const COMMANDS_MAX: usize = 100;
const COPIES_MAX: u32 = 64;
/// Length to which a file's name is cut, so that it can name a function.
const NAME_CHARS_MAX: usize = 40;
/// Statuses with which a shell or a container engine says that it cannot run a program.
const NOT_STARTED: [u8; 2] = [126, 127];

/// Program and arguments as they are written.
type Words = Spanned<Vec<Text>>;

/// Checked test command.
#[derive(Clone, Debug)]
pub(super) struct FolderTest {
    name: String,
    when: CommandTime,
    copies: u32,
    /// Whether a run takes just one of the commands with this mark.
    is_alternative: bool,
    /// Position of the group at whose first node it runs.
    group: Option<usize>,
    statuses: ExitStatuses,
    pub(super) command: Command,
}

impl FolderTest {
    /// Workload that this command drives; `None` if it takes part in others.
    fn workload(&self) -> Option<&str> {
        match self.when {
            CommandTime::Load | CommandTime::Alone => Some(WORKLOAD),
            CommandTime::Once => Some(&self.name),
            CommandTime::Before | CommandTime::Anytime | CommandTime::After => None,
        }
    }
}

/// Workloads of these commands, with that of the repeated ones first.
pub(super) fn workloads(tests: &[FolderTest]) -> Vec<(String, UserMix)> {
    let mut names: Vec<&str> = tests.iter().filter_map(FolderTest::workload).collect();
    names.sort_by_key(|name| *name != WORKLOAD);
    names.dedup();
    let mix = UserMix {
        object: WorkloadPrograms::STAND_IN,
        functions: BTreeMap::new(),
        values: None,
        operations: UserMix::OPERATIONS,
        model: None,
    };
    names.into_iter().map(|name| (name.to_owned(), mix.clone())).collect()
}

impl SystemFile {
    /// Whether the file has commands, and no workload that needs a client.
    pub(super) fn has_only_commands(&self) -> bool {
        !self.commands.is_empty() && self.workloads.is_empty() && self.own_workloads.is_empty()
    }

    /// Takes the only port of a file with commands for that of `[client]`, if that names none.
    pub(super) fn assume_only_port(&mut self) {
        if self.has_only_commands() && self.client.port.is_none() && self.ports.len() == 1 {
            let only = self.ports.first_key_value();
            self.client.port = only.map(|(name, port)| Spanned::new(port.span(), name.clone()));
        }
    }
}

impl Reader<'_> {
    pub(super) fn test_commands(&self, file: &SystemFile) -> Result<Vec<FolderTest>, FolderError> {
        let mut all: Vec<FolderTest> = Vec::new();
        let own = file.own_workloads.iter().map(|it| &it.get_ref().name);
        let taken: Vec<&str> = own.chain(&file.workloads).map(|it| &**it.get_ref()).collect();
        for table in &file.commands {
            for words in self.words_of(table)? {
                let test = self.test_command(table.get_ref(), &words)?;
                let (problem, help) = if all.len() == COMMANDS_MAX {
                    (format!("is one more than {COMMANDS_MAX}"), "join some in a script")
                } else if test.name == WORKLOAD || all.iter().any(|it| it.name == test.name) {
                    ("has a name that is taken".into(), "give it another `name`")
                } else if let Some(name) = test.workload().filter(|it| taken.contains(it)) {
                    (format!("defines the workload '{name}' again"), "rename the other one")
                } else {
                    all.push(test);
                    continue;
                };
                let message = format!("{} {problem}", test.command.name);
                return Err(self.error(words.span(), message, help));
            }
        }
        let needs_load =
            file.has_only_commands() || all.iter().any(|it| it.when == CommandTime::Anytime);
        match file.commands.first() {
            Some(first) if needs_load && workloads(&all).is_empty() => {
                let help = "add one without `when`";
                Err(self.error(first.span(), "no command drives the load", help))
            }
            _ => Ok(all),
        }
    }

    /// Words of each command of a table.
    fn words_of(&self, table: &Spanned<CommandTable>) -> Result<Vec<Words>, FolderError> {
        match table.get_ref() {
            CommandTable { run: Some(words), folder: None, .. } => {
                Ok(vec![Spanned::new(words.span(), words.get_ref().clone())])
            }
            CommandTable { run: None, folder: Some(folder), name: None, when: None, .. } => {
                self.commands_in(folder)
            }
            _ => {
                let help = "give `run`, or `folder` without `name` and `when`";
                Err(self.error(table.span(), "[[command]] needs either `run` or `folder`", help))
            }
        }
    }

    fn test_command(&self, table: &CommandTable, words: &Words) -> Result<FolderTest, FolderError> {
        let program = words.get_ref().first().and_then(|it| Path::new(it.get_ref()).file_name());
        let program = program.unwrap_or_default().to_string_lossy();
        let prefixed = prefixes::time_of(&program).filter(|_| table.when.is_none());
        let when = table.when.or(prefixed).unwrap_or(CommandTime::Load);
        let excess = program.chars().count().saturating_sub(NAME_CHARS_MAX);
        let name = table.name.clone().unwrap_or_else(|| program.chars().skip(excess).collect());
        let group = table.group.as_ref().map(|name| self.unharmed_group(name)).transpose()?;
        let serving = self.names.groups.iter().position(|it| it.serves);
        let reader = self.for_group(group.or(serving).unwrap_or_default());
        let mut command =
            reader.command(format!("command '{name}'"), words, table.within.as_ref())?;
        command.env = reader.environment(&table.env, Place::Node)?;
        command.is_outside = group.is_none();
        Function::try_named(&name).map_err(|rule| {
            let help = format!("give it a `name`: {rule}");
            self.error(words.span(), format!("{name:?} is no name of a command"), help)
        })?;
        Ok(FolderTest {
            name,
            when,
            copies: self.copies(table, when, prefixed.is_some())?,
            is_alternative: prefixed == Some(CommandTime::Before),
            group,
            statuses: self.statuses(table, when, prefixed.is_some(), words.span())?,
            command,
        })
    }

    fn unharmed_group(&self, name: &Text) -> Result<usize, FolderError> {
        let group = self.group_named(name)?;
        if self.names.groups[group].harmed {
            let message = "faults of this group would strike the command itself";
            return Err(self.error(name.span(), message, "write `harmed = false` in the group"));
        }
        Ok(group)
    }

    fn copies(
        &self,
        table: &CommandTable,
        when: CommandTime,
        has_prefix: bool,
    ) -> Result<u32, FolderError> {
        let may_overlap = matches!(when, CommandTime::Load | CommandTime::Anytime);
        match &table.copies {
            None if has_prefix && when == CommandTime::Load => Ok(prefixes::COPIES),
            None => Ok(1),
            Some(count) if !(1..=COPIES_MAX).contains(count.get_ref()) => {
                let help = format!("give a whole number from 1 to {COPIES_MAX}");
                Err(self.error(count.span(), "`copies` is out of range", help))
            }
            Some(count) if may_overlap => Ok(*count.get_ref()),
            Some(_) if table.folder.is_some() => Ok(1),
            Some(count) => {
                Err(self.error(count.span(), "this command has no copies", "remove `copies`"))
            }
        }
    }

    fn statuses(
        &self,
        table: &CommandTable,
        when: CommandTime,
        has_prefix: bool,
        at: Range<usize>,
    ) -> Result<ExitStatuses, FolderError> {
        let unavailable = table.unavailable.clone();
        let is_failure = |it: &u8| !unavailable.contains(it) && !NOT_STARTED.contains(it);
        let violation = match &table.violation {
            None if has_prefix => (1..=u8::MAX).filter(is_failure).collect(),
            given => given.clone().unwrap_or_default(),
        };
        let (message, help) = if violation.contains(&0) || unavailable.contains(&0) {
            ("the exit status 0 always means success", "list statuses from 1 to 255")
        } else if violation.iter().any(|it| unavailable.contains(it)) {
            ("a status is in both `violation` and `unavailable`", "remove it from one")
        } else if when.phase() == TestPhase::After && violation.is_empty() {
            ("a command after the load needs `violation`", "write, for example, violation = [1]")
        } else if when.phase() == TestPhase::Before && !has_prefix && !violation.is_empty() {
            ("a command before the load cannot report a violation", "remove `violation`")
        } else {
            return Ok(ExitStatuses { violation, unavailable });
        };
        Err(self.error(at, message, help))
    }
}
