//! Choice of the file of known findings.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use clap::{ArgMatches, Args};
use tribunal_history::known::{Sighting, is_known};
use tribunal_runner::unstable::{KnownFindings, find_run};

use super::{Action, KnownArgs};
use crate::args::{Cli, Command};
use crate::exit::{Failure, usage};
use crate::project;

const FILE_NAME: &str = "known-findings.toml";

/// Flags that choose the file, and its content.
#[derive(Debug, Args)]
pub(crate) struct KnownFile {
    /// Violations that fail no run, or `none` [default: known-findings.toml]
    #[arg(long, global = true, value_name = "FILE", display_order = 903)]
    known_findings: Option<PathBuf>,
    /// Content of that file in Base64, for the pod of a job.
    #[arg(long, global = true, hide = true)]
    carried_findings: Option<String>,
    #[arg(skip)]
    project: Option<PathBuf>,
    #[arg(skip)]
    loaded: OnceLock<Arc<KnownFindings>>,
}

impl KnownFile {
    /// Notes `--project`, whichever subcommand has it.
    pub(crate) fn follow_project(&mut self, matches: &ArgMatches) {
        let mut levels = std::iter::successors(Some(matches), |it| Some(it.subcommand()?.1));
        self.project = levels.find_map(|it| it.try_get_one::<PathBuf>("project").ok()?.cloned());
    }

    /// Path of the file, which may not exist yet; `None` if the user wants none.
    pub(crate) fn path(&self) -> Option<PathBuf> {
        if let Some(named) = &self.known_findings {
            return (named != Path::new("none")).then(|| named.clone());
        }
        let project = self.project.clone().or_else(project::nearest);
        let beside = project.map(|file| file.with_file_name(FILE_NAME));
        let places: Vec<PathBuf> = beside.into_iter().chain([FILE_NAME.into()]).collect();
        places.iter().find(|path| path.exists()).or(places.first()).cloned()
    }

    pub(crate) fn loaded(&self) -> Arc<KnownFindings> {
        self.loaded.get().cloned().unwrap_or_default()
    }
}

/// Reads the file, if the command uses it.
///
/// # Errors
/// If it has an error, was named and is missing, or any user could have put it there.
pub(crate) fn load(cli: &Cli) -> Result<(), Failure> {
    if !is_used(cli) {
        return Ok(());
    }
    let is_named = cli.known.known_findings.is_some();
    let creates = matches!(cli.command, Command::Known(KnownArgs { action: Action::Add { .. } }));
    let known = match (&cli.known.carried_findings, cli.known.path()) {
        (Some(text), _) => KnownFindings::carried(text, &cli.store)?,
        (None, None) => KnownFindings::ignored(),
        (None, Some(path)) if !path.exists() && (creates || !is_named) => return Ok(()),
        (None, Some(path)) => {
            if !is_named && project::is_of_stranger(&path, nix::unistd::geteuid().as_raw()) {
                let path = path.display();
                return Err(usage(
                    format!(
                        "{path} belongs to another user, in a folder in which everybody may write"
                    ),
                    format!(
                        "if you trust it, give --known-findings {path}; else give --known-findings none"
                    ),
                ));
            }
            KnownFindings::read(&path, &cli.store)?
        }
    };
    cli.known.loaded.get_or_init(|| Arc::new(known));
    Ok(())
}

fn is_used(cli: &Cli) -> bool {
    // Without the file, the repetitions of such a run may show only its known violation.
    let is_mixed = |run: &String| {
        find_run(&cli.store, run).is_ok_and(|(_, trial)| {
            Sighting::of_trial(&trial).any(|it| it.note.is_some())
                && !trial.forbidden_violations().all(is_known)
        })
    };
    match &cli.command {
        Command::Run(_)
        | Command::Hunt(_)
        | Command::Maelstrom(_)
        | Command::Campaign(_)
        | Command::Job(_)
        | Command::Merge(_)
        | Command::Index(_)
        | Command::Known(_) => true,
        Command::Shrink(args) => is_mixed(&args.run),
        Command::Replay(args) => args.runs.iter().any(is_mixed),
        _ => false,
    }
}
