//! Programs and values that a folder takes from the machine on which it runs.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use tribunal_history::Plan;

use super::FolderSystem;
use super::description::Client;
use super::node_spec::{command_texts, secrets, variables};
use super::template::{Placeholder, Template};
use crate::program::in_path;

impl FolderSystem {
    /// Program that is not in `PATH`, and that a run of this plan with these own faults needs.
    #[doc(hidden)]
    pub fn missing_program_with(&self, plan: &Plan, own_faults: &[&str]) -> Option<String> {
        let (described, is_local) = (&self.described, !self.runs_elsewhere(plan));
        let programs = described.processes.iter().filter(|_| is_local).map(|it| &it.program);
        let client = match &described.client {
            Client::Program { program, .. } => Some(program),
            Client::None | Client::Builtin(_) => None,
        };
        let faults = described.faults.iter().filter(|it| own_faults.contains(&&*it.own.name));
        let commands = described.commands_without_faults();
        let commands = commands.chain(faults.flat_map(|fault| fault.commands()));
        let commands = commands.filter(|it| it.is_outside || is_local).map(|it| &it.program);
        let mut names = programs.chain(client).chain(commands).filter_map(Template::as_text);
        names.find(|name| !name.contains('/') && in_path(name).is_none()).map(str::to_owned)
    }

    /// Programs that a run starts on this machine: names in `PATH`, and absolute paths. Leaves out
    /// those whose names depend on the node or the environment.
    pub(crate) fn local_programs(&self, plan: &Plan) -> Vec<String> {
        let is_local = !self.runs_elsewhere(plan);
        let processes = self.described.processes.iter().filter(|_| is_local);
        let commands = self.described.commands().filter(|it| it.is_outside || is_local);
        let client = match &self.described.client {
            Client::Program { program, .. } => Some(program),
            Client::None | Client::Builtin(_) => None,
        };
        let fill = |text: &Template| {
            let mut parts = text.placeholders();
            let is_fixed = parts.all(|it| matches!(it, Placeholder::Here | Placeholder::Option(_)));
            is_fixed.then(|| self.fill_for_client(text, plan, false))
        };
        let programs = processes.clone().map(|it| &it.program).chain(client);
        let programs = programs.chain(commands.map(|it| &it.program)).filter_map(fill);
        let located = |name: String| match name.contains('/') {
            true => self.here.join(name).display().to_string(),
            false => name,
        };
        // A wrapper gets the server as an argument.
        let is_program = |word: &String| {
            let file = Path::new(word).metadata().ok().filter(|_| word.starts_with('/'));
            file.is_some_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
        };
        let wrapped = processes.flat_map(|it| &it.args).filter_map(fill).filter(is_program);
        let mut all: Vec<String> = programs.map(located).chain(wrapped).collect();
        all.sort();
        all.dedup();
        all
    }

    /// Names of the environment variables that the description uses, sorted.
    #[doc(hidden)]
    pub fn variables(&self) -> Vec<String> {
        let mut names = variables(&self.described);
        names.sort();
        names.dedup();
        names
    }

    /// Words of all commands, with `_` for each placeholder.
    #[doc(hidden)]
    pub fn command_words(&self) -> Vec<String> {
        command_texts(&self.described).iter().map(|it| it.outline()).collect()
    }

    /// Files of the folder, apart from hidden ones. A description in this program has none.
    #[doc(hidden)]
    pub fn files(&self) -> Vec<PathBuf> {
        match self.here.parent() {
            Some(_) => super::files_of(&self.here, &super::is_hidden),
            None => Vec::new(),
        }
    }

    /// Values that runs mask.
    #[doc(hidden)]
    pub fn secret_values(&self) -> Vec<String> {
        secrets(&self.described)
    }
}
