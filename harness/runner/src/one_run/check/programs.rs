//! The user's model and checker programs in a check. A stored run holds none, so flags name them.

use tribunal_checkers::own_finding;
use tribunal_history::properties::{LINEARIZABLE, OWN_CHECKER};
use tribunal_history::{Finding, Verdict};
use tribunal_systems::{Foreign, OwnProgram, System, WorkloadPrograms};

use super::subject::Subject;
use super::warnings::Warnings;
use crate::failure::{Failure, usage};
use crate::one_run::workload::judges::Judges;

/// Values of `--model-program`, `--checker-program` and `--system`.
#[derive(Default)]
pub struct Programs {
    given: WorkloadPrograms,
    system: Option<&'static System>,
}

impl Programs {
    /// Reads the flags.
    ///
    /// # Errors
    /// If a command is empty, or the folder has an error.
    pub fn of(
        model: Option<&str>,
        checker: Option<&str>,
        system: Option<&str>,
    ) -> Result<Programs, Failure> {
        let command = |kind, line: Option<&str>| {
            let help = format!("give a command, as 'python3 {kind}.py'");
            let empty = || usage(format!("--{kind}-program is empty"), help);
            line.map(|line| OwnProgram::parse(kind, line).ok_or_else(empty)).transpose()
        };
        let mut given = WorkloadPrograms::default();
        (given.model, given.checker) = (command("model", model)?, command("checker", checker)?);
        Ok(Programs { given, system: system.map(crate::one_run::plan::load).transpose()? })
    }

    pub(super) const fn are_given(&self) -> bool {
        self.given.model.is_some() || self.given.checker.is_some()
    }

    /// Judges of a history, and an *unknown* finding for each one that it needs and lacks.
    pub(super) fn judges(
        &self,
        subject: &Subject,
        warnings: &mut Warnings<'_>,
    ) -> Result<(Judges, Vec<Finding>), Failure> {
        let mut programs = self.of_folder(subject, warnings)?;
        programs.model = self.given.model.clone().or(programs.model);
        programs.checker = self.given.checker.clone().or(programs.checker);
        let parts = subject.record.test().own;
        let judges = Judges::of_programs(&programs, parts);
        let needs_model = parts.model || parts.object && !judges.parts.checker && !parts.commands;
        let or_folder = match subject.trial.plan.system_digest {
            Some(_) => "--system FOLDER or ",
            None => "",
        };
        let absent = |checker, kind| {
            let summary = format!(
                "this history needs its own {kind}, which is not stored with it; give \
                 {or_folder}--{kind}-program COMMAND"
            );
            own_finding(checker, Verdict::Unknown, "", summary)
        };
        let model =
            (needs_model && programs.model.is_none()).then(|| absent(LINEARIZABLE, "model"));
        let lacks_checker = parts.checker && programs.checker.is_none();
        let checker = lacks_checker.then(|| absent(OWN_CHECKER, "checker"));
        Ok((judges, model.into_iter().chain(checker).collect::<Vec<_>>()))
    }

    fn of_folder(
        &self,
        subject: &Subject,
        warnings: &mut Warnings<'_>,
    ) -> Result<WorkloadPrograms, Failure> {
        let Some(system) = self.system else { return Ok(WorkloadPrograms::default()) };
        let (plan, folder) = (&subject.trial.plan, system.programs().and_then(Foreign::folder));
        if subject.folder.is_none() || plan.system != system.name {
            let message = format!("{} is no run of system '{}'", subject.trial.run_id, system.name);
            return Err(usage(message, "give --model-program or --checker-program instead"));
        }
        if folder.and_then(Foreign::digest) != plan.system_digest {
            warnings.add("the system's folder has changed since the run".to_owned());
        }
        Ok(folder.and_then(|folder| folder.workload_programs(plan)).unwrap_or_default())
    }
}
