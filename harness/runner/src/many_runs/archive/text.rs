//! Collects the statements of an archive's text.

use tribunal_history::Trial;
use tribunal_reports::BugReport;
use tribunal_systems::Foreign;

use super::mask::Mask;
use super::plan::open_flags;
use super::source::Source;
use crate::failure::{Failure, usage};
use crate::one_run::clusters::{VIRTUAL, abilities};
use crate::one_run::context::Context;
use crate::one_run::plan::regression_file::Head;
use crate::one_run::store::programs::{UsedProgram, UsedPrograms};
use crate::one_run::store::stored::StoredRun;

/// Largest number of items of a list.
const ITEMS_MAX: usize = 50;
const UNKNOWN: &str = "unknown";

/// Adds versions and digests, and says when they were taken.
pub(super) fn add_programs(
    context: &Context,
    report: &mut BugReport,
    run: &StoredRun,
    source: &Source,
    recorded: Option<UsedPrograms>,
    stated: &[String],
) -> Result<(), Failure> {
    let when = match recorded {
        Some(_) => "Versions and digests are from the end of the run.",
        None => "The run did not record its programs. These were installed at the export.",
    };
    let present = || Some(UsedPrograms::of(source.system?, &run.trial.plan, false));
    let mut programs = recorded.or_else(present).unwrap_or_default().programs;
    report.remarks.extend((!programs.is_empty()).then(|| when.to_owned()));
    for text in stated {
        let parts = text.split_once('=').filter(|it| !it.0.is_empty() && !it.1.is_empty());
        let Some((name, version)) = parts else {
            let message = format!("--program-version {text} is no NAME=VERSION");
            return Err(usage(message, "write it as --program-version etcd=3.5.9"));
        };
        let version = Some(format!("{version} (stated by the sender)"));
        match programs.iter_mut().find(|it| it.name == name) {
            Some(program) => program.version = version,
            None => programs.push(UsedProgram { name: name.into(), version, sha256: None }),
        }
    }
    let unknown: Vec<&str> =
        programs.iter().filter(|it| it.version.is_none()).map(|it| &*it.name).collect();
    if !unknown.is_empty() {
        let names = unknown.join(", ");
        context.say(format!("note: no version is known of {names}; see --program-version"));
    }
    let known = |text: Option<String>| text.unwrap_or_else(|| UNKNOWN.into());
    let rows = programs.into_iter().map(|it| [it.name, known(it.version), known(it.sha256)]);
    report.programs.extend(rows);
    let facts = &run.trial.environment.facts;
    let version = facts.iter().find(|it| it.0 == "tribunal").map(|it| it.1.clone());
    let build = run.bundle()?.map(|bundle| bundle.program.to_string());
    report.programs.push(["tribunal".into(), known(build.or(version)), String::new()]);
    let machine = facts.iter().filter(|it| it.0 == "kernel" || it.0.contains("image"));
    report.remarks.extend(machine.map(|(name, value)| format!("The run's {name}: {value}.")));
    if source.is_changed {
        context.say("warning: the system has changed since the run; the archive says so");
        report.remarks.push("The files in system/ have changed since the run.".into());
    }
    Ok(())
}

/// Adds the things that the reader needs besides the archive.
pub(super) fn add_requirements(
    report: &mut BugReport,
    trial: &Trial,
    source: &Source,
    mask: &Mask,
) {
    let (plan, supply) = (&trial.plan, &mut report.supply);
    supply.push(format!("tribunal, on a machine that allows --cluster {}", plan.cluster));
    if report.programs.len() > 1 {
        let names = report.programs.iter().map(|row| &*row[0]).filter(|it| *it != "tribunal");
        let names = names.collect::<Vec<_>>().join(", ");
        supply.push(format!("these programs and their libraries, unless in system/: {names}"));
    }
    if source.system.and_then(Foreign::existing).is_some() {
        supply.push("running nodes: put your own addresses and commands in system.toml".into());
    } else if source.system.and_then(Foreign::folder).is_some_and(|it| it.runs_elsewhere(plan)) {
        supply.push("the images or hosts with the programs of the nodes".into());
    }
    let variables = source.system.and_then(Foreign::folder).map(|it| it.variables());
    supply.extend(variables.iter().flatten().map(|it| format!("the environment variable {it}")));
    supply.extend(open_flags(trial, mask).iter().map(|flag| format!("the VALUE in {flag}")));
    if !abilities(&plan.cluster).repeats_exactly {
        report.left_out.push("the nodes' data, and files that steps saved".into());
    }
    report.left_out.push("the environment, recognised secrets and the home folder's path".into());
}

/// Says where the plan comes from, and how reliably it fails.
pub(super) fn add_plan(report: &mut BugReport, trial: &Trial, head: &Head) {
    let (id, lines) = (&trial.run_id, &mut report.plan);
    if let Some(shrunk) = trial.shrink_summary() {
        let original = shrunk.original;
        lines.push(format!("The plan is shrunk from run {original}. This text is about run {id}."));
        lines.extend(shrunk.faults.map(|faults| format!("Number of faults: {faults}.")));
        lines.extend(shrunk.rate.map(|rate| format!("It failed {rate}.")));
    } else {
        lines.push(format!("The plan is not shrunk: it is that of run {id}, which failed once."));
    }
    lines.push(format!("The run had {}.", head.needs));
    let runs = head.runs;
    if trial.plan.cluster == VIRTUAL {
        lines.push(format!(
            "Other paths and libraries give another virtual run, so seeds are tried until one \
             fails or {runs} pass."
        ));
    } else if !abilities(&trial.plan.cluster).repeats_exactly {
        lines.push(format!("Live runs differ, so it is repeated until one fails or {runs} pass."));
    }
    if trial.forbidden_violations().next().is_none() {
        lines
            .push("The system's claim allows this anomaly; the command fails on it anyway.".into());
    }
}

/// Masks the statements, and bounds the lists.
pub(super) fn finish(report: &mut BugReport, mask: &Mask) {
    let BugReport { plan, supply, programs, remarks, left_out, command: _ } = report;
    programs.iter_mut().for_each(|[_, version, _]| *version = mask.text(version));
    for list in [plan, supply, remarks, left_out] {
        let more = list.len().saturating_sub(ITEMS_MAX);
        *list = list.iter().take(ITEMS_MAX).map(|item| mask.text(item)).collect();
        list.extend((more > 0).then(|| format!("and {more} more")));
    }
}
