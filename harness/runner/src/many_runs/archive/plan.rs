//! Regression test of an archive, and the command that performs it.

use std::path::PathBuf;

use tribunal_history::{Digest, Nanos, Record, Trial};

use super::mask::Mask;
use super::run_copy::unreadable;
use super::staging::Staging;
use crate::failure::{Failure, usage};
use crate::input::Pipes;
use crate::many_runs::shrink::write_regression;
use crate::one_run::context::Context;
use crate::one_run::plan::read_plan_text;
use crate::one_run::plan::regression_file::{Head, Regression, text_of};
use crate::one_run::run::FinishedRun;
use crate::one_run::settings::SiteSettings;
use crate::one_run::store::stored::StoredRun;
use crate::text::quoted;

/// Name of the test, in the folder of a shrunk run and in the archive.
pub(super) const PLAN_FILE: &str = "regression.json";

/// Flags whose values the reader must give, each with `VALUE`.
pub(super) fn open_flags(trial: &Trial, mask: &Mask) -> Vec<String> {
    let sites = trial.settings.iter().filter(|it| SiteSettings::cluster_of(&it.name).is_some());
    let options = mask.options.iter().map(|name| format!("--option {}=VALUE", quoted(name)));
    sites.map(|it| format!("--{} VALUE", it.name)).chain(options).collect()
}

pub(super) fn command(trial: &Trial, system_flag: &str, mask: &Mask) -> String {
    // A project file above the reader's folder would change the test.
    let command = format!("tribunal run --no-project --plan {PLAN_FILE}{system_flag}");
    [vec![command], open_flags(trial, mask)].concat().join(" ")
}

/// Writes the test without private options. `digest` is that of the system's copy.
pub(super) fn write(
    context: &Context,
    run: &StoredRun,
    record: &Record,
    digest: Option<Digest>,
    mask: &Mask,
    staging: &mut Staging,
) -> Result<Head, Failure> {
    let mut path = run.folder.path().join(PLAN_FILE);
    if !path.is_file() {
        path = staging.path.join(PLAN_FILE);
        let run = finished(run, record);
        let judged = run.judged();
        let failures = judged.failures(&context.known);
        let failure = failures.into_iter().chain(judged.forbidden()).next();
        write_regression(context, &run, failure.as_ref(), (1, 1), &path)?;
    }
    let file = Regression::read(&path, &read_plan_text(&path, &Pipes::default())?)?;
    // The exact run needs this machine, and unmasked options.
    let Some(Regression { mut head, mut plan, exact: _ }) = file else {
        let message = format!("{} is no regression test", path.display());
        return Err(usage(message, "restore the file that shrinking wrote, or remove it"));
    };
    plan.settings.options.retain(|name, _| !mask.options.contains(name));
    plan.settings.system_digest = digest.or(plan.settings.system_digest);
    head.options_to_give.clone_from(&mask.options);
    let text = mask.text(&text_of(&head, &plan).map_err(unreadable)?);
    Regression::read(PLAN_FILE.as_ref(), &text).map_err(|it| unreadable(it.message))?;
    staging.write(PLAN_FILE, text.as_bytes())?;
    Ok(head)
}

fn finished(run: &StoredRun, record: &Record) -> FinishedRun {
    FinishedRun {
        trial: run.trial.clone(),
        folder: run.folder.clone(),
        record: record.clone(),
        report: PathBuf::new(),
        trace: None,
        unsaved: None,
        failure: None,
        unverified: None,
        took: Nanos::ZERO,
        unrecovered: None,
    }
}
