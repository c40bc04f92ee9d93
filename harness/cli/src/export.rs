//! `tribunal export`: writes a run's history as EDN for other checkers, or an archive for people.

mod archive;

use std::path::{Path, PathBuf};
use std::{fs, io};

use tribunal_history::ValueId;
use tribunal_runner::unstable::{Export, change_since_run, find_run};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure, usage};
use crate::output;

/// Largest number of keys that an error lists.
const LISTED_KEYS_MAX: usize = 20;
/// Largest length of a key that is the name of its file.
const FILE_NAME_MAX: usize = 60;

/// Flags of `export`.
#[derive(Debug, clap::Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal export latest > history.edn          for Elle, or jepsen.independent
  tribunal export latest --key 3 > 3.edn        one register, for Knossos
  tribunal export latest --split keys           one file for each key
  tribunal export latest --archive bug.tar.gz   a report for the system's maintainers",
    after_help = "`tribunal help jepsen second-opinions` has the shapes of the operations.
`tribunal help reporting-bugs` says what an archive holds."
)]
pub(crate) struct ExportArgs {
    /// Folder or name of a run, or `latest`.
    #[arg(default_value = "latest")]
    run: String,
    /// Write only the operations on this key
    #[arg(long, allow_negative_numbers = true)]
    key: Option<String>,
    /// Write one file for each key into this new folder
    #[arg(long, value_name = "DIR", conflicts_with = "key")]
    split: Option<PathBuf>,
    #[command(flatten)]
    report: archive::ArchiveArgs,
}

/// Runs `tribunal export`.
pub(crate) fn command(cli: &Cli, args: &ExportArgs) -> Result<Exit, Failure> {
    if let Some(file) = &args.report.archive {
        return archive::write(cli, &args.report, &args.run, file);
    }
    if cli.format == Format::Json {
        return Err(usage("export writes only EDN", "the run's history.jsonl is JSON"));
    }
    let (folder, trial) = find_run(&cli.store, &args.run)?;
    let (record, warnings) =
        folder.record().map_err(|error| Failure::new(Exit::History, error.to_string(), ""))?;
    if let Some(change) = change_since_run(&folder) {
        output::progress(format!("warning: {change}; the export has what is left"));
    }
    warnings.iter().for_each(|warning| output::progress(format!("warning: {warning}")));
    let export = Export::new(&trial.plan, &record);
    let keys = export.keys();
    if keys.is_empty() && (args.key.is_some() || args.split.is_some()) {
        let message = "the operations of this run have no independent keys";
        return Err(usage(message, "leave --key and --split out"));
    }
    let key = args.key.as_deref().map(|name| key_named(name, &keys)).transpose()?;
    export.notes().iter().for_each(|note| output::progress(format!("note: {note}")));
    if let Some(path) = &args.split {
        split(&export, &keys, path).map_err(|error| {
            let message = format!("cannot write the folder {}: {error}", path.display());
            Failure::new(Exit::Environment, message, "give --split a new folder in an existing one")
        })?;
        output::line(format!("wrote one file for each key to {}", path.display()));
        return Ok(Exit::Valid);
    }
    if key.is_none() && keys.len() > 1 {
        output::progress("note: the run has several keys; for Knossos, give --key or --split");
    }
    export.lines(key, &mut |line| output::line(line));
    Ok(Exit::Valid)
}

fn key_named(name: &str, keys: &[(ValueId, String)]) -> Result<ValueId, Failure> {
    keys.iter().find(|(_, known)| known == name).map(|(key, _)| *key).ok_or_else(|| {
        let first: Vec<&str> = keys.iter().take(LISTED_KEYS_MAX).map(|it| &*it.1).collect();
        usage(
            format!("the run has no key '{name}'"),
            format!("its first keys: {}", first.join(", ")),
        )
    })
}

/// Writes `KEY.edn` for each key. The folder must be new, so that it mixes no two runs.
fn split(export: &Export<'_>, keys: &[(ValueId, String)], folder: &Path) -> io::Result<()> {
    fs::create_dir(folder)?;
    for (place, (key, name)) in keys.iter().enumerate() {
        let is_plain = (1..=FILE_NAME_MAX).contains(&name.len())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric());
        // The number 1 and the text "1" have the same name.
        let named = Some(folder.join(format!("{name}.edn"))).filter(|it| is_plain && !it.exists());
        let mut text = String::new();
        export.lines(Some(*key), &mut |line| text.extend([line, "\n"]));
        fs::write(named.unwrap_or_else(|| folder.join(format!("key-{place}.edn"))), text)?;
    }
    Ok(())
}
