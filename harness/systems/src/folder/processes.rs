//! `[[process]]` in `system.toml`: programs of a node, and the signs that they are ready.

use std::collections::BTreeSet;

use tribunal_cluster::container::ContainerTask;
use tribunal_history::Nanos;

use super::description::{Place, Process, Reader, Ready};
use super::file;
use super::groups::are_named;
use super::problem::FolderError;
use super::spanned::Spanned;
use super::template::Template;

/// Default time limit for starting the nodes.
const START_TIMEOUT: Nanos = Nanos::from_secs(15);

/// Time limit for one attempt of a command that says whether a process is ready.
const ATTEMPT_TIMEOUT: Nanos = Nanos::from_secs(10);

impl Reader<'_> {
    pub(super) fn processes(
        &self,
        processes: &Spanned<Vec<file::Process>>,
        has_container: bool,
    ) -> Result<Vec<Process>, FolderError> {
        if processes.get_ref().is_empty() {
            let table = if are_named(self.names.groups) { "group.process" } else { "process" };
            let help = format!("add a [[{table}]] with the program of a node");
            let help = match table {
                "process" => help + ", or write cluster = \"kubernetes\" for pods that run already",
                _ => help,
            };
            return Err(self.error(processes.span(), "the nodes have no process", help));
        }
        let mut names = BTreeSet::new();
        for name in processes.get_ref().iter().filter_map(|process| process.name.as_ref()) {
            if !names.insert(self.word(name, "process")?) {
                let message = format!("two processes have the name '{}'", name.get_ref());
                return Err(self.error(name.span(), message, "rename one"));
            }
        }
        let read = |process: &file::Process| {
            let entry_point = Spanned::new(processes.span(), String::new());
            let program = process.program.as_ref().or(has_container.then_some(&entry_point));
            let program = program.ok_or_else(|| {
                let help = "add it to each process; only [group.container] runs an entry point";
                self.error(processes.span(), "missing field `program`", help)
            })?;
            Ok(Process {
                group: self.group,
                name: process.name.as_ref().map(|name| name.get_ref().clone()),
                program: self.template(program, Place::Node)?,
                args: self.templates(&process.args, Place::Node)?,
                env: self.environment(&process.env, Place::Node)?,
                ready: match &process.ready {
                    Some(ready) => self.ready(ready, has_container)?,
                    None if has_container && self.names.ports.is_empty() => Ready::Started,
                    None => self.usual_ready(program)?,
                },
            })
        };
        processes.get_ref().iter().map(read).collect()
    }

    /// Sign for a process without `ready`: the port of the clients, or the only port of its group.
    fn usual_ready(&self, program: &file::Text) -> Result<Ready, FolderError> {
        let group = &self.names.groups[self.group];
        match &group.ports[..] {
            _ if group.serves => Ok(Ready::ClientPort),
            [(only, _)] => Ok(Ready::Tcp(Template::listen(only))),
            _ => {
                let help = "add ready = { tcp = \"{listen.PORT}\" } or { contains = \"…\" }";
                let message = "nothing says when the process is ready";
                Err(self.error(program.span(), message, help))
            }
        }
    }

    fn ready(
        &self,
        ready: &Spanned<file::Ready>,
        has_container: bool,
    ) -> Result<Ready, FolderError> {
        let file::Ready { line, tcp, ask, http, contains, run, outside, image_check, within: _ } =
            ready.get_ref();
        let contains = contains.clone().unwrap_or_default();
        let unclear = || {
            let help = "give one of: contains = \"…\"; line = \"…\"; tcp = \"{listen.PORT}\"; \
                        tcp with ask and contains; http = \"http://…\"; or run = [\"…\"]";
            self.error(ready.span(), "this does not say when the process is ready", help)
        };
        match (line, tcp, ask, http) {
            _ if *image_check && !has_container => Err(self.error(
                ready.span(),
                "`image-check` needs a container",
                "add [group.container]",
            )),
            (None, None, None, None)
                if *image_check && contains.is_empty() && run.is_none() && !outside =>
            {
                let label = vec![Spanned::new(ready.span(), "HEALTHCHECK".to_owned())];
                let label = Spanned::new(ready.span(), label);
                let mut command = self.command("the check of the image".into(), &label, None)?;
                (command.within, command.task) =
                    (ATTEMPT_TIMEOUT, Some(ContainerTask::HealthCheck));
                Ok(Ready::Command(command))
            }
            _ if *image_check => Err(unclear()),
            (None, None, None, None) if contains.is_empty() => {
                let words = run.as_ref().ok_or_else(unclear)?;
                let mut command = self.command("the command of `ready`".into(), words, None)?;
                (command.within, command.is_outside) = (ATTEMPT_TIMEOUT, *outside);
                Ok(Ready::Command(command))
            }
            _ if run.is_some() || *outside => Err(unclear()),
            (Some(line), None, None, None) if contains.is_empty() => Ok(Ready::Line(line.clone())),
            (None, None, None, None) if !contains.is_empty() => Ok(Ready::Printed(contains)),
            (None, Some(address), None, None) if contains.is_empty() => {
                Ok(Ready::Tcp(self.template(address, Place::Node)?))
            }
            (None, Some(address), Some(line), None) => {
                let address = self.template(address, Place::Node)?;
                Ok(Ready::Ask { address, line: line.clone(), contains })
            }
            (None, None, None, Some(url)) if url.get_ref().starts_with("http://") => {
                Ok(Ready::Http { url: self.template(url, Place::Node)?, contains })
            }
            _ => Err(unclear()),
        }
    }

    pub(super) fn start_timeout(
        &self,
        processes: &Spanned<Vec<file::Process>>,
    ) -> Result<Nanos, FolderError> {
        let mut most = START_TIMEOUT;
        let ready = processes.get_ref().iter().filter_map(|process| process.ready.as_ref());
        for within in ready.filter_map(|ready| ready.get_ref().within.as_ref()) {
            most = most.max(self.time_limit(within, "a start")?);
        }
        Ok(most)
    }
}
