//! Commands in `system.toml` that run for a node and end.

use std::path::Path;
use std::sync::Arc;

use tribunal_cluster::commands::{CommandFn, NodeCommand};
use tribunal_cluster::container::ContainerTask;
use tribunal_history::{Nanos, Plan};

use super::FolderSystem;
use super::description::{Description, Place, Reader, Ready};
use super::file::Text;
use super::node_spec::{program, secrets};
use super::problem::FolderError;
use super::spanned::Spanned;
use super::template::{Placeholder, Template, Values};

/// Default time limit of a command.
const WITHIN: Nanos = Nanos::from_secs(60);
/// Longest time limit that `system.toml` can set.
const WITHIN_MAX: Nanos = Nanos::from_secs(600);

/// Command with placeholders.
#[derive(Clone, Debug)]
pub(super) struct Command {
    /// Name in messages, such as `step 'initiate'`.
    pub(super) name: String,
    pub(super) program: Template,
    pub(super) args: Vec<Template>,
    pub(super) env: Vec<(String, Template)>,
    pub(super) within: Nanos,
    /// Whether it runs as a client does, instead of at its node.
    pub(super) is_outside: bool,
    /// Name of the file for its standard output.
    pub(super) save: Option<String>,
    pub(super) task: Option<ContainerTask>,
}

impl Reader<'_> {
    /// Command that runs at its node, without further environment variables.
    pub(super) fn command(
        &self,
        name: String,
        words: &Spanned<Vec<Text>>,
        within: Option<&Text>,
    ) -> Result<Command, FolderError> {
        let parts = words.get_ref().split_first().filter(|(it, _)| !it.get_ref().is_empty());
        let Some((program, args)) = parts else {
            let help = "write it as [\"python3\", \"{here}/script.py\"]";
            return Err(self.error(words.span(), format!("{name} has no program"), help));
        };
        Ok(Command {
            name,
            program: self.template(program, Place::Node)?,
            args: self.templates(args, Place::Node)?,
            env: Vec::new(),
            within: within.map_or(Ok(WITHIN), |it| self.time_limit(it, "a command"))?,
            is_outside: false,
            save: None,
            task: None,
        })
    }

    /// Value of a key `within`.
    pub(super) fn time_limit(&self, text: &Text, of: &str) -> Result<Nanos, FolderError> {
        let time = humantime::parse_duration(text.get_ref()).ok().map(Nanos::from);
        time.filter(|time| (Nanos(1)..=WITHIN_MAX).contains(time)).ok_or_else(|| {
            let message = format!("'{}' is no time limit for {of}", text.get_ref());
            self.error(text.span(), message, format!("write it as 30s or 2m, at most {WITHIN_MAX}"))
        })
    }
}

/// Place where a command runs.
#[derive(Clone, Copy)]
pub(super) enum Site<'a> {
    /// At a node that runs programs of this machine.
    Node,
    /// In the image of a node, or on its machine.
    Elsewhere,
    /// Outside, in this folder of `system.toml`.
    Outside(&'a Path),
}

impl Command {
    /// All texts of the command.
    pub(super) fn texts(&self) -> impl Iterator<Item = &Template> {
        [&self.program].into_iter().chain(&self.args).chain(self.env.iter().map(|(_, text)| text))
    }

    /// The command for the node of `values`.
    pub(super) fn fill(
        &self,
        values: &Values<'_>,
        site: Site<'_>,
        secrets: Vec<String>,
    ) -> NodeCommand {
        let outside = if let Site::Outside(here) = site { Some(here) } else { None };
        let values = &Values { here: outside.unwrap_or(values.here), ..*values };
        let mut command = NodeCommand::default();
        command.name.clone_from(&self.name);
        command.program =
            program(&self.program.fill(values), values, matches!(site, Site::Elsewhere));
        command.args = self.args.iter().map(|text| text.fill(values)).collect();
        command.env =
            self.env.iter().map(|(name, text)| (name.clone(), text.fill(values))).collect();
        command.save.clone_from(&self.save);
        command.secrets = secrets;
        command.task = self.task;
        command.within = self.within.to_duration();
        command.outside = outside.map(Path::to_path_buf);
        command
    }
}

impl Description {
    /// All commands, for the search for secrets, programs and uses of the folder.
    pub(super) fn commands(&self) -> impl Iterator<Item = &Command> {
        self.commands_without_faults().chain(self.faults.iter().flat_map(|fault| fault.commands()))
    }

    pub(super) fn commands_without_faults(&self) -> impl Iterator<Item = &Command> {
        let probes = self.processes.iter().filter_map(|process| match &process.ready {
            Ready::Command(command) => Some(command),
            _ => None,
        });
        probes
            .chain(self.jobs.iter().map(|job| &job.command))
            .chain(self.steps.iter().map(|step| &step.command))
            .chain(self.tests.iter().map(|test| &test.command))
    }
}

impl FolderSystem {
    /// Whether a command that runs outside its node gets `{data}`. It would not see a mount there,
    /// and so could neither reach a socket nor change a file.
    #[doc(hidden)]
    pub fn uses_data_from_outside(&self) -> bool {
        let has_data = |text: &Template| text.placeholders().any(|it| *it == Placeholder::Data);
        let outside = self.described.commands().filter(|it| it.is_outside);
        outside.flat_map(Command::texts).flat_map(Template::placeholders).any(|it| match it {
            Placeholder::List(name) => {
                let list = self.described.lists.get(name);
                list.is_some_and(|it| it.mine.iter().chain([&it.each]).any(has_data))
            }
            other => *other == Placeholder::Data,
        })
    }

    /// A command for any node of a run. `with_environment` replaces `{env.…}`, which may be secret.
    pub(super) fn command_fn(
        &self,
        plan: &Plan,
        command: Command,
        with_environment: bool,
    ) -> CommandFn {
        let (described, options) = (Arc::clone(&self.described), self.option_values(plan));
        let (folder, here) = (self.here.clone(), self.folder_seen_by_nodes(plan));
        let (is_elsewhere, secrets) = (self.runs_elsewhere(plan), secrets(&described));
        // An image that Tribunal makes contains only the server.
        let is_outside = command.is_outside
            || described.processes.is_empty()
            || plan.cluster == "docker" && !is_elsewhere;
        Arc::new(move |context| {
            let values = Values {
                here: &here,
                context,
                node: context.node,
                lists: &described.lists,
                groups: &described.groups,
                options: &options,
                with_environment,
            };
            let site = match (is_outside, is_elsewhere) {
                (true, _) => Site::Outside(&folder),
                (false, true) => Site::Elsewhere,
                (false, false) => Site::Node,
            };
            command.fill(&values, site, secrets.clone())
        })
    }
}
