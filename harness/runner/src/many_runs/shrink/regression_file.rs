//! Writes the regression test of a failed run.

use std::path::Path;

use tribunal_history::{Argument, Effect, RunPlan, Status, TestFile};

use super::oracle::FailedRun;
use super::schedule::Around;
use crate::failure::Failure;
use crate::many_runs::evidence::repetitions;
use crate::many_runs::shrink::needs;
use crate::one_run::clusters::{VIRTUAL, abilities};
use crate::one_run::context::Context;
use crate::one_run::next_steps::{site_flags, system_flag};
use crate::one_run::plan::fix_faults;
use crate::one_run::plan::regression_file::{
    Head, Regression, VERSION, text_of, text_with_exact_run,
};
use crate::one_run::run::world::WorldFile;
use crate::one_run::run::{FinishedRun, Violation};
use crate::text::quoted;

/// Name of the regression test in the folder of a shrunk run.
pub(super) const REGRESSION_FILE: &str = "regression.json";
/// Smallest number of runs in a new file.
const LIVE_RUNS_MIN: u64 = 3;
const SIMULATED_RUNS_MIN: u64 = 10;
/// Parts of the names of options whose values may be secret.
const SECRET_WORDS: [&str; 5] = ["passw", "secret", "token", "credential", "api-key"];

/// Writes the regression test of a run whose plan failed in `failed` of `tried` runs. Returns the
/// command that performs it.
///
/// # Errors
/// If the file cannot be written.
pub(crate) fn write_regression(
    context: &Context,
    run: &FinishedRun,
    failure: Option<&Violation>,
    rate: (u64, u64),
    path: &Path,
) -> Result<String, Failure> {
    let around = (run.trial.plan.cluster == VIRTUAL).then(|| {
        let failed = FailedRun::new(None, &run.record, &run.trial.phases);
        measured_plan(run).unwrap_or_else(|| Around::of(&plan_of(run), &failed))
    });
    write_around(context, run, failure, around, rate, path)
}

fn plan_of(run: &FinishedRun) -> RunPlan {
    RunPlan::from_released(run.trial.plan.clone(), run.record.test().clone())
}

/// The plan whose rate was measured, if the run is a result of shrinking.
fn measured_plan(run: &FinishedRun) -> Option<Around> {
    let text = run.folder.read_bytes(REGRESSION_FILE);
    let file =
        Regression::read(REGRESSION_FILE.as_ref(), str::from_utf8(&text.ok()?).ok()?).ok()??;
    Some(Around { plan: file.plan, effective_faults: file.head.effective_faults })
}

/// As [`write_regression`], where the rate may belong to another plan than that of the run.
pub(super) fn write_around(
    context: &Context,
    run: &FinishedRun,
    failure: Option<&Violation>,
    around: Option<Around>,
    (failed, tried): (u64, u64),
    path: &Path,
) -> Result<String, Failure> {
    let FinishedRun { trial, record, .. } = run;
    let Around { mut plan, effective_faults } = around.unwrap_or_else(|| Around {
        plan: plan_of(run),
        effective_faults: record.faults.iter().filter(|fault| fault.is_effective()).count(),
    });
    fix_faults(&mut plan);
    name_arguments(&mut plan, record.test());
    // Otherwise a violation that the claim allows would not fail the test.
    plan.settings.strict_claim |= trial.forbidden_violations().next().is_none();
    // Only programs of others have such texts, and only their options are free text.
    let is_foreign = trial.fatal_texts.is_some();
    let private =
        trial.plan.options.iter().filter(|(name, value)| is_foreign && is_private(name, value));
    let options_to_give: Vec<String> = private.map(|(name, _)| name.clone()).collect();
    plan.settings.options.retain(|name, _| !options_to_give.contains(name));
    let options: String =
        options_to_give.iter().map(|it| format!(" --option {}=VALUE", quoted(it))).collect();
    let least = if abilities(&trial.plan.cluster).repeats_exactly {
        SIMULATED_RUNS_MIN
    } else {
        LIVE_RUNS_MIN
    };
    let head = Head {
        tribunal_regression: VERSION,
        failure: failure.map(|it| it.kind().to_string()).unwrap_or_default(),
        signature: failure.map(|it| it.identity().signature().clone()),
        needs: trial.shrink_summary().and_then(|it| it.needs).unwrap_or_else(|| needs(run)),
        failed: format!("{failed} of {tried} runs"),
        runs: repetitions((failed, tried)).max(least) as i64,
        effective_faults,
        assertion_kind: failure.and_then(|failure| {
            let mut all = run.assertions().into_iter();
            Some(all.find(|it| it.checker() == failure.finding.checker)?.kind)
        }),
        failover: run.has_failover(),
        held_functions: WorldFile::held_functions(&run.folder),
        options_to_give,
    };
    let text = match WorldFile::of_run(context, &trial.run_id) {
        Some(file) => {
            let mut exact = file.exact_run(&head.options_to_give);
            fix_faults(&mut exact.plan);
            exact.plan.settings.strict_claim = plan.settings.strict_claim;
            text_with_exact_run(&head, &plan, exact)
        }
        None => text_of(&head, &plan),
    };
    let written = text.map_err(std::io::Error::from).and_then(|text| {
        path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        std::fs::write(path, text)
    });
    let path = path.display().to_string();
    written.map_err(|error| {
        Failure::new(Status::Harness, format!("cannot write {path}: {error}"), "")
    })?;
    if !context.own.is_empty() {
        return Ok(format!("test.regression({path:?})"));
    }
    let (system, sites) = (system_flag(&trial.settings), site_flags(&trial.settings));
    Ok(format!("{} run --plan {}{system}{sites}{options}", context.command, quoted(&path)))
}

/// Replaces each drawn argument by the line that it came to in the run with this `test`. Among the
/// lines of a later build, the same draw may come to another.
fn name_arguments(plan: &mut RunPlan, test: &TestFile) {
    for fault in &mut plan.faults {
        let Effect::Own { name, argument, .. } = &mut fault.effect else { continue };
        // The plan may have other ids than the run.
        let is_same = |id| {
            let aim = test.aim(id);
            aim.own.as_ref() == Some(name) && aim.argument == *argument
        };
        if let Some((_, line)) = test.chosen.iter().find(|(id, _)| is_same(**id)) {
            *argument = Some(Argument::Named(line.clone()));
        }
    }
}

/// Whether an option has a path or an address of this machine, or perhaps a secret.
pub(crate) fn is_private(name: &str, value: &str) -> bool {
    let name = name.to_lowercase().replace('_', "-");
    value.split([' ', '=', ':', ',']).any(|word| word.starts_with(['/', '~']))
        || SECRET_WORDS.iter().any(|word| name.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_and_secrets_are_private() {
        for (name, value) in [
            ("bin", "/opt/db"),
            ("flags", "-v --dir=~/x"),
            ("DB_PASSWORD", "x"),
            ("url", "pg://u:p@h"),
        ] {
            assert!(is_private(name, value), "{name}");
        }
        assert!(!is_private("keys", "3") && !is_private("config", "conf/weak.conf"));
    }
}
