//! Repeats a virtual run, and compares its system calls, record and logs.

use serde::Serialize;
use tribunal_history::{Bundle, Digest, Status, Verdict, with_thousands};
use tribunal_world::Looking;

use super::reproduce::{refuse_interrupted, result_text};
use super::{ReplaySettings, Replayed};
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::run::failure_kinds;
use crate::one_run::run::world::{NOT_REPEATED_HELP, WorldFile};
use crate::one_run::settings::Settings;
use crate::one_run::store::bundle::{self, BUNDLE_FILE, WORLD_FILE};
use crate::one_run::store::repetitions;
use crate::one_run::store::stored::StoredRun;
use crate::text::without_controls;

/// Result of comparing the last repetition with the recorded run.
#[derive(Serialize)]
struct Comparison {
    run: String,
    reproduced: bool,
    /// Number of repetitions. The first that differs is the last.
    made: u64,
    calls: u64,
    trace: Digest,
    differences: Vec<String>,
    /// Programs, libraries and surroundings that are not those of the run.
    changed: Vec<String>,
    verdict: Verdict,
    failures: Vec<String>,
}

/// Repeats the run once, or `--times` times.
///
/// # Errors
/// If its folder was changed, or a repetition does not reach its end.
pub(super) fn reproduce(
    context: &Context,
    settings: &ReplaySettings,
    stored: &StoredRun,
) -> Result<Replayed, Failure> {
    refuse_interrupted(stored)?;
    let times = if settings.times.is_some() { settings.times()? } else { 1 };
    let (file, bundle) = read(stored)?;
    let (system, maelstrom) = (settings.system.clone(), settings.maelstrom.clone());
    let prepared = file.prepare(&Settings { system, maelstrom, ..Settings::default() }, context)?;
    environment::require_room(&context.store, 0)?;
    let (run, counter) = (stored.folder.id(), context.count_interrupts()?);
    context.say(format!("replay {run}   cluster virtual"));
    let place = repetitions::new_place(&context.store)?;
    let mut made = 0;
    let last = loop {
        let second = file.run_again(
            &prepared,
            &stored.folder,
            place.clone(),
            &Looking::default(),
            &counter,
        )?;
        made += 1;
        if made == times || !second.differences.is_empty() {
            break second;
        }
        context.say(format!("[{made:>3}/{times}]  the same bytes"));
    };
    let (calls, trace) = (last.calls, last.trace);
    let (differences, mut changed) = (last.differences.clone(), last.changes.clone());
    changed.extend(other_tribunal(&bundle));
    let trial = last.judge(prepared, &counter, |trial, _, _| trial);
    let failures = failure_kinds(&trial).iter().map(ToString::to_string).collect();
    let (reproduced, verdict) = (differences.is_empty(), trial.verdict);
    let comparison =
        Comparison { run, reproduced, made, calls, trace, differences, changed, verdict, failures };
    let failure = comparison.failure();
    Ok(Replayed {
        status: failure.as_ref().map_or(Status::Valid, |it| it.status),
        document: serde_json::to_value(&comparison).expect("invariant: a comparison is plain data"),
        lines: comparison.lines(),
        failure,
    })
}

/// Reads the run's `world.json`, and checks that it and the record are as the run left them.
pub(super) fn read(stored: &StoredRun) -> Result<(WorldFile, Bundle), Failure> {
    let (folder, id) = (&stored.folder, stored.folder.id());
    let refusal = |reason: String| {
        let help = format!("`tribunal run --plan {id}` repeats its plan");
        Failure::new(Status::History, format!("run {id} cannot be reproduced: {reason}"), help)
    };
    let text = folder.read_bytes(WORLD_FILE).map_err(|_| {
        refusal(format!("it has no {WORLD_FILE}, as after a failed world or in an archive"))
    })?;
    let bundle = bundle::read(folder)?;
    let digest = Digest::of(&text);
    let is_bundled = bundle.files.iter().any(|it| it.name == WORLD_FILE && it.digest == digest);
    if !bundle.is_as_sealed() || !is_bundled {
        return Err(refusal(format!("{WORLD_FILE} or {BUNDLE_FILE} was changed")));
    }
    if let Some(change) = bundle::changed_record(folder, &bundle) {
        return Err(refusal(change));
    }
    let unreadable = |why| refusal(format!("{WORLD_FILE} of {}: {why}", bundle.program));
    Ok((WorldFile::parse(&text).map_err(unreadable)?, bundle))
}

/// Note that another build of Tribunal made the run.
pub(super) fn other_tribunal(bundle: &Bundle) -> Option<String> {
    let this = bundle::program();
    (this != bundle.program).then(|| format!("{} made the run, but this is {this}", bundle.program))
}

/// Failure of a repetition that differs, perhaps because of a change.
pub(super) fn not_reproduced(run: &str, change: Option<&String>) -> Failure {
    let (status, why, help) = match change {
        Some(change) => {
            let help = "the recorded result stands; restore what has changed, or test the change \
                        with `tribunal run --runs`";
            (Status::Unknown, change.as_str(), help)
        }
        None => (Status::Harness, "the same programs ran differently", NOT_REPEATED_HELP),
    };
    Failure::new(status, format!("{run} was not reproduced: {why}"), help)
}

impl Comparison {
    fn failure(&self) -> Option<Failure> {
        (!self.reproduced).then(|| not_reproduced(&self.run, self.changed.first()))
    }

    fn lines(&self) -> Vec<String> {
        let Comparison { run, made, trace, .. } = self;
        let mut lines = vec![match (self.reproduced, made) {
            (true, 1) => format!("reproduced {run}: the same bytes"),
            (true, _) => format!("reproduced {run}: the same bytes, {made} times of {made}"),
            (false, _) => format!("{run} is not reproduced"),
        }];
        let details = self.differences.iter().chain(&self.changed);
        lines.extend(details.map(|text| format!("  {}", without_controls(text, false))));
        lines.push(format!("  {} system calls   trace {trace}", with_thousands(self.calls)));
        lines.push(format!("  {}", result_text(self.verdict, &self.failures)));
        lines
    }
}
