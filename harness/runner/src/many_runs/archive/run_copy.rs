//! Masked copy of a run's folder. Only the files that are named here are copied.

use std::fmt::Display;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use flate2::read::MultiGzDecoder;
use serde_json::{Value, json};
use tribunal_cluster::{MESSAGE_FILE, Secrets, TRAFFIC_FILE};
use tribunal_engine::{HISTORY_FILES, log_excerpts};
use tribunal_history::{Status, Trial};
use tribunal_reports::BugReport;

use super::credentials::extension;
use super::logs;
use super::mask::Mask;
use super::staging::Staging;
use crate::failure::{Failure, usage};
use crate::one_run::settings::SiteSettings;
use crate::one_run::store::bundle::BUNDLE_FILE;
use crate::one_run::store::find_run;
use crate::one_run::store::stored::StoredRun;

const FILE_BYTES_MAX: u64 = 128 << 20;
const FILES: [&str; 12] = [
    "plan.json",
    "test.json",
    "schedule.json",
    HISTORY_FILES[0],
    HISTORY_FILES[1],
    "faults.jsonl",
    "nodes.jsonl",
    "roles.jsonl",
    "disturbances.json",
    "messages.json",
    MESSAGE_FILE,
    TRAFFIC_FILE,
];

/// Writes `run/`, and opens it.
pub(super) fn write(
    run: &StoredRun,
    staging: &mut Staging,
    mask: &Mask,
    report: &mut BugReport,
) -> Result<StoredRun, Failure> {
    let mut is_exact = true;
    for name in FILES {
        let Some(text) = read(&run.folder.path().join(name))? else { continue };
        let plain = name.trim_end_matches(".gz");
        let masked = if name == "plan.json" && !mask.options.is_empty() {
            let mut plan = serde_json::from_slice(text.as_bytes()).map_err(unreadable)?;
            hide_options(&mut plan, mask);
            format!("{:#}\n", mask.json(plan))
        } else if extension(plain.as_ref()) == "jsonl" {
            text.split_inclusive('\n').map(|line| masked_json(line, mask)).collect()
        } else {
            masked_json(&text, mask)
        };
        is_exact &= plain == name && masked == text;
        staging.write(&format!("run/{plain}"), masked.as_bytes())?;
    }
    // With other content, its digests would report damage.
    if let Some(bundle) = run.bundle()?.filter(|_| is_exact) {
        staging.write(&format!("run/{BUNDLE_FILE}"), json!(bundle).to_string().as_bytes())?;
    }
    logs::copy(run, staging, mask, report)?;
    staging.write("run/run.json", description(&run.trial, mask).to_string().as_bytes())?;
    let (folder, mut trial) = find_run(&staging.path, &staging.path.join("run").to_string_lossy())
        .map_err(|failure| unreadable(failure.message))?;
    // The recorded excerpts have shortened lines, which may end in a part of a secret.
    trial.logs = log_excerpts(&folder, trial.plan.nodes);
    trial.commands = vec![("repeat it, in the unpacked archive".into(), report.command.clone())];
    staging.write("run/run.json", format!("{:#}\n", json!(trial)).as_bytes())?;
    Ok(StoredRun { folder, trial })
}

pub(super) fn unreadable(error: impl Display) -> Failure {
    let message = format!("the masked copy of the run cannot be read: {error}");
    let help = "an ordinary word may count as a secret: change it, or give --include its file";
    Failure::new(Status::History, message, help)
}

fn description(trial: &Trial, mask: &Mask) -> Value {
    let mut trial = Trial { logs: Vec::new(), commands: Vec::new(), ..trial.clone() };
    for setting in &mut trial.settings {
        let option = setting.option();
        if mask.options.iter().any(|name| Some(name.as_str()) == option)
            || SiteSettings::cluster_of(&setting.name).is_some()
        {
            setting.value = Secrets::MASK.into();
        }
    }
    let mut value = json!(trial);
    hide_options(&mut value["plan"], mask);
    mask.json(value)
}

/// Replaces private options by their names, because a value may be too short to search for.
fn hide_options(plan: &mut Value, mask: &Mask) {
    for name in &mask.options {
        if let Some(value) = plan.get_mut("options").and_then(|options| options.get_mut(name)) {
            *value = Secrets::MASK.into();
        }
    }
}

fn masked_json(text: &str, mask: &Mask) -> String {
    let masked = mask.text(text);
    if masked == text {
        return masked;
    }
    serde_json::from_slice(text.as_bytes()).map_or(masked, |it| format!("{}\n", mask.json(it)))
}

/// Text of a file, unpacked; `None` if the run lacks it.
fn read(path: &Path) -> Result<Option<String>, Failure> {
    let failed = |why: &dyn Display| {
        let message = format!("cannot read {}: {why}", path.display());
        Failure::new(Status::History, message, "restore the file that the run wrote")
    };
    match path.symlink_metadata() {
        Err(_) => return Ok(None),
        Ok(file) if !file.is_file() => return Err(failed(&"it is no ordinary file")),
        Ok(_) => {}
    }
    let file = File::open(path).map_err(|error| failed(&error))?;
    let reader: Box<dyn Read> =
        if extension(path) == "gz" { Box::new(MultiGzDecoder::new(file)) } else { Box::new(file) };
    let mut bytes = Vec::new();
    reader.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(|error| failed(&error))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        let message = format!("{} holds more than {} MiB", path.display(), FILE_BYTES_MAX >> 20);
        return Err(usage(message, "make a smaller run first, with `tribunal shrink`"));
    }
    Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
}
