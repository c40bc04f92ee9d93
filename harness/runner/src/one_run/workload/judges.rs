//! The model and the checkers that a user brings, as code or as programs.

use std::sync::Arc;

use tribunal_checkers::{Checker, own_finding};
use tribunal_engine::Obligations;
use tribunal_history::{Finding, OwnParts, Verdict};
use tribunal_systems::{OwnProgram, WorkloadPrograms};
use tribunal_workloads::Workload;

use super::checker_program::CheckerProgram;
use super::command_checker::CommandChecker;
use super::json_form::JsonForm;
use super::model_program::ModelProgram;

/// Maximum number of characters of a program's text in a finding.
pub(super) const TEXT_CHARS_MAX: usize = 300;

type MakeChecker = Arc<dyn Fn() -> Box<dyn Checker> + Send + Sync>;

#[derive(Clone, Default)]
pub(crate) struct Judges {
    /// Parts that the run has, even if a later check lacks them.
    pub(crate) parts: OwnParts,
    pub(super) model: Option<MakeChecker>,
    pub(super) checkers: Vec<MakeChecker>,
}

impl Judges {
    pub(crate) fn of_programs(programs: &WorkloadPrograms, parts: OwnParts) -> Judges {
        let (mut judges, form) =
            (Judges { parts, ..Judges::default() }, JsonForm::of(parts.object));
        if let Some(model) = programs.model.clone() {
            judges.parts.model = true;
            judges.model = Some(Arc::new(move || Box::new(ModelProgram(model.clone(), form))));
        }
        if let Some(checker) = programs.checker.clone() {
            judges.parts.checker = true;
            judges.checkers.push(Arc::new(move || Box::new(CheckerProgram(checker.clone(), form))));
        }
        if parts.commands {
            let checker = CommandChecker { omitted: programs.omitted_commands.clone() };
            judges.checkers.push(Arc::new(move || Box::new(checker.clone())));
        }
        judges
    }

    /// The model, then the checkers.
    pub(crate) fn all(&self) -> Vec<Box<dyn Checker>> {
        self.model.iter().chain(&self.checkers).map(|make| make()).collect()
    }

    /// The workload as [`Obligations`] must see it: a user's model may be weaker than the object's,
    /// so it stands for no other promise.
    pub(crate) fn workload(&self, workload: &Workload) -> Workload {
        Workload { model: if self.parts.model { Some("own") } else { workload.model }, ..*workload }
    }

    /// The obligations with this model and these checkers.
    pub(crate) fn added_to(&self, mut all: Obligations) -> Obligations {
        if self.parts.model || self.parts.object {
            all = all.with_model(self.model.as_ref().map(|make| make()));
        }
        all.with_checkers(self.checkers.iter().map(|make| make()))
    }
}

/// Findings of a program that has failed.
pub(super) fn broken(checker: &str, failure: String) -> Vec<Finding> {
    vec![own_finding(checker, Verdict::Unknown, Finding::BROKEN, failure)]
}

/// Findings of a program for which the check had no more time.
pub(super) fn stopped(checker: &str, program: &OwnProgram) -> Vec<Finding> {
    let summary = format!("the time for the check ended while it waited for `{}`", program.line());
    vec![own_finding(checker, Verdict::Unknown, "", summary)]
}
