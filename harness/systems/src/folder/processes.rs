//! `[[process]]` in `system.toml`: programs of a node, and the signs that they are ready.

use toml::Spanned;
use tribunal_history::Nanos;
use tribunal_history::sorted::SortedSet;

use super::description::{Place, Process, Reader, Ready};
use super::file;
use super::groups::are_named;
use super::problem::FolderError;
use super::template::Template;

/// Default time limit for starting the nodes.
const START_TIMEOUT: Nanos = Nanos::from_secs(15);

/// Maximum time limit for starting the nodes that `system.toml` can set.
const START_TIMEOUT_MAX: Nanos = Nanos::from_secs(600);

impl Reader<'_> {
    pub(super) fn processes(
        &self,
        processes: &Spanned<Vec<file::Process>>,
    ) -> Result<Vec<Process>, FolderError> {
        if processes.get_ref().is_empty() {
            let table = if are_named(self.names.groups) { "group.process" } else { "process" };
            let help = format!("add a [[{table}]] with the program of a node");
            return Err(self.error(processes.span(), "the nodes have no process", help));
        }
        let mut names = SortedSet::new();
        for name in processes.get_ref().iter().filter_map(|process| process.name.as_ref()) {
            if !names.insert(self.word(name, "process")?) {
                let message = format!("two processes have the name '{}'", name.get_ref());
                return Err(self.error(name.span(), message, "rename one"));
            }
        }
        let read = |process: &file::Process| {
            Ok(Process {
                group: self.group,
                name: process.name.as_ref().map(|name| name.get_ref().clone()),
                program: self.template(&process.program, Place::Node)?,
                args: self.templates(&process.args, Place::Node)?,
                env: self.environment(&process.env, Place::Node)?,
                ready: match &process.ready {
                    Some(ready) => self.ready(ready)?,
                    None => self.usual_ready(process)?,
                },
            })
        };
        processes.get_ref().iter().map(read).collect()
    }

    /// Sign for a process without `ready`: the port of the clients, or the only port of its group.
    fn usual_ready(&self, process: &file::Process) -> Result<Ready, FolderError> {
        let group = &self.names.groups[self.group];
        match &group.ports[..] {
            _ if group.serves => Ok(Ready::ClientPort),
            [(only, _)] => Ok(Ready::Tcp(Template::listen(only))),
            _ => {
                let help = "add ready = { tcp = \"{listen.PORT}\" } or { contains = \"…\" }";
                let message = "nothing says when the process is ready";
                Err(self.error(process.program.span(), message, help))
            }
        }
    }

    fn ready(&self, ready: &Spanned<file::Ready>) -> Result<Ready, FolderError> {
        let file::Ready { line, tcp, ask, http, contains, within: _ } = ready.get_ref();
        let contains = contains.clone().unwrap_or_default();
        match (line, tcp, ask, http) {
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
            _ => {
                let message = "this does not say when the process is ready";
                let help = "give one of: contains = \"…\"; line = \"…\"; tcp = \"{listen.PORT}\"; \
                            tcp with ask and contains; or http = \"http://…\"";
                Err(self.error(ready.span(), message, help))
            }
        }
    }

    pub(super) fn start_timeout(
        &self,
        processes: &Spanned<Vec<file::Process>>,
    ) -> Result<Nanos, FolderError> {
        let mut most = START_TIMEOUT;
        let ready = processes.get_ref().iter().filter_map(|process| process.ready.as_ref());
        for within in ready.filter_map(|ready| ready.get_ref().within.as_ref()) {
            let time = humantime::parse_duration(within.get_ref()).ok().map(Nanos::from);
            let possible = time.filter(|time| (Nanos(1)..=START_TIMEOUT_MAX).contains(time));
            let Some(time) = possible else {
                let message = format!("'{}' is no time limit for a start", within.get_ref());
                let help = format!("write it as 30s or 2m, at most {START_TIMEOUT_MAX}");
                return Err(self.error(within.span(), message, help));
            };
            most = most.max(time);
        }
        Ok(most)
    }
}
