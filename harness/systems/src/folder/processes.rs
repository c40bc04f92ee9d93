//! `[[process]]` in `system.toml`: programs of a node, and the signs that they are ready.

use toml::Spanned;
use tribunal_history::Nanos;

use super::description::{Place, Process, Reader, Ready};
use super::file;
use super::problem::FolderError;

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
            let help = "add a [[process]] with the program of a node";
            return Err(self.error(processes.span(), "the nodes have no process", help));
        }
        let read = |process: &file::Process| {
            Ok(Process {
                program: self.template(&process.program, Place::Node)?,
                args: self.templates(&process.args, Place::Node)?,
                env: self.environment(&process.env, Place::Node)?,
                ready: match &process.ready {
                    Some(ready) => self.ready(ready)?,
                    None => Ready::ClientPort,
                },
            })
        };
        processes.get_ref().iter().map(read).collect()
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
