//! The `[[workload]]` tables of `system.toml`.

use std::path::Path;
use std::time::Duration;

use tribunal_history::{Object, UserMix};

use super::description::{Place, Reader};
use super::file::{self, Model, SystemFile};
use super::problem::FolderError;
use super::spanned::Spanned;
use super::template::Template;
use crate::OwnProgram;

const HELP: &str = "see `tribunal help own-operations`";

/// Commands of a workload that has at least one. The others are empty.
#[derive(Clone, Debug)]
pub(super) struct WorkloadCommands {
    pub(super) name: String,
    pub(super) has_own_object: bool,
    generator: Vec<Template>,
    model: Vec<Template>,
    checker: Vec<Template>,
    within: Duration,
}

/// Programs of a workload.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WorkloadPrograms {
    /// Whether the object is none of Tribunal's.
    pub has_own_object: bool,
    /// Proposes the operations.
    pub generator: Option<OwnProgram>,
    /// Defines linearizability.
    pub model: Option<OwnProgram>,
    /// Judges the whole history.
    pub checker: Option<OwnProgram>,
    /// Test commands that are the load, instead of all these programs.
    #[doc(hidden)]
    pub commands: Vec<super::LoadCommand>,
    /// Names of the commands that this load of commands leaves out.
    #[doc(hidden)]
    pub omitted_commands: Vec<String>,
}

impl WorkloadPrograms {
    /// Object that plans name for a user's own. Runs treat it in no special way, and its only
    /// promise about data is linearizability.
    pub const STAND_IN: Object = Object::Echo;
}

impl WorkloadCommands {
    pub(super) fn templates(&self) -> impl Iterator<Item = &Template> {
        self.generator.iter().chain(&self.model).chain(&self.checker)
    }

    pub(super) fn programs(
        &self,
        fill: &dyn Fn(&Template) -> String,
        folder: &Path,
        secrets: &[String],
    ) -> WorkloadPrograms {
        let program = |kind, words: &[Template]| {
            Some(OwnProgram {
                kind,
                program: fill(words.first()?),
                args: words[1..].iter().map(fill).collect(),
                folder: folder.to_path_buf(),
                within: self.within,
                secrets: secrets.to_vec(),
            })
        };
        WorkloadPrograms {
            has_own_object: self.has_own_object,
            generator: program("workload", &self.generator),
            model: program("model", &self.model),
            checker: program("checker", &self.checker),
            commands: Vec::new(),
            omitted_commands: Vec::new(),
        }
    }
}

impl Reader<'_> {
    /// Name and mix of each workload. That of a generator has no functions.
    pub(super) fn own_workloads(
        &self,
        file: &SystemFile,
    ) -> Result<Vec<(String, UserMix)>, FolderError> {
        let mut all: Vec<(String, UserMix)> = Vec::new();
        for workload in file.own_workloads.iter().map(Spanned::get_ref) {
            let name = self.name(&workload.name)?;
            if let Some(why) = mistake(workload, file) {
                let message = format!("workload '{name}' {why}");
                return Err(self.error(workload.name.span(), message, HELP));
            }
            let mix = UserMix {
                object: workload.object.unwrap_or(WorkloadPrograms::STAND_IN),
                functions: workload.functions.clone().unwrap_or_default(),
                values: workload.values,
                operations: workload.operations.unwrap_or(UserMix::OPERATIONS),
                model: match workload.model.as_ref().map(Spanned::get_ref) {
                    Some(Model::Named(name)) => Some(name.clone()),
                    Some(Model::Program(_)) | None => None,
                },
            };
            all.push((name, mix));
        }
        Ok(all)
    }

    pub(super) fn workload_commands(
        &self,
        file: &SystemFile,
    ) -> Result<Vec<WorkloadCommands>, FolderError> {
        let mut all = Vec::new();
        for workload in file.own_workloads.iter().map(Spanned::get_ref) {
            let command = |words: &Option<Vec<file::Text>>| match words.as_deref() {
                Some([]) => Err(self.error(workload.name.span(), "a command is empty", HELP)),
                words => self.templates(words.unwrap_or_default(), Place::Client),
            };
            let commands = WorkloadCommands {
                name: workload.name.get_ref().clone(),
                has_own_object: workload.object.is_none(),
                generator: command(&workload.generator)?,
                model: command(&model_command(workload))?,
                checker: command(&workload.checker)?,
                within: self.answer_limit(workload.within.as_ref())?,
            };
            if commands.templates().next().is_some() {
                all.push(commands);
            }
        }
        Ok(all)
    }

    fn answer_limit(&self, text: Option<&file::Text>) -> Result<Duration, FolderError> {
        let Some(text) = text else { return Ok(OwnProgram::WITHIN) };
        Ok(self.time_limit(text, "an answer")?.to_duration())
    }
}

fn model_command(workload: &file::OwnWorkload) -> Option<Vec<file::Text>> {
    let model = workload.model.as_ref()?;
    let Model::Program(words) = model.get_ref() else { return None };
    Some(words.iter().map(|word| Spanned::new(model.span(), word.clone())).collect::<Vec<_>>())
}

/// Reason why the keys of a workload do not fit together.
fn mistake(workload: &file::OwnWorkload, file: &SystemFile) -> Option<&'static str> {
    let file::OwnWorkload { name, object, functions, generator, model, checker, .. } = workload;
    let has_programs =
        generator.is_some() || checker.is_some() || model_command(workload).is_some();
    let namesakes = file.own_workloads.iter().filter(|it| it.get_ref().name == *name);
    if has_programs && namesakes.count() > 1 {
        Some("is defined twice")
    } else if generator.is_none() {
        let is_mix = object.is_some() && functions.as_ref().is_some_and(|it| !it.is_empty());
        (!is_mix).then_some("needs `object` and `functions`, or a `generator`")
    } else if functions.is_some() || workload.values.or(workload.operations).is_some() {
        Some("has a `generator`, so `functions`, `values` and `operations` do not apply")
    } else if object.is_some() {
        None
    } else if model.is_some() && model_command(workload).is_none() {
        Some("needs an `object` for a built-in model; a program is a list, as [\"./model\"]")
    } else if model.is_none() && checker.is_none() {
        Some("needs an `object`, a `model` or a `checker`, or nothing would judge it")
    } else {
        file.client.speaks.is_some().then_some("needs an `object`, because the client is built in")
    }
}
