//! Finds the system of a stored run on this machine.

use std::path::{Path, PathBuf};

use serde_json::json;
use tribunal_history::{Digest, Trial};
use tribunal_reports::BugReport;
use tribunal_systems::{Foreign, MAELSTROM, load_maelstrom, maelstrom_command, maelstrom_words};

use super::ArchiveSettings;
use super::mask::Mask;
use super::selection::Selection;
use super::staging::Staging;
use crate::failure::{Failure, usage};
use crate::one_run::plan::load;
use crate::one_run::store::programs::is_well_known;
use crate::one_run::system::SystemUnderTest;
use crate::text::quoted;

/// System of a run.
pub(super) struct Source {
    pub(super) place: Place,
    /// `None` for Tribunal's own nodes.
    pub(super) system: Option<&'static dyn Foreign>,
    /// Whether its files differ from those of the run.
    pub(super) is_changed: bool,
}

pub(super) enum Place {
    BuiltIn,
    Folder(PathBuf),
    /// Words of a command line, each with the file that goes into the archive for it.
    Maelstrom(Vec<(String, Option<PathBuf>)>),
}

impl Source {
    /// Takes the system that a flag names, or else the recorded one if it is unchanged. A stored
    /// run therefore cannot make the archive hold arbitrary files.
    pub(super) fn find(
        trial: &Trial,
        settings: &ArchiveSettings,
        directory: &Path,
    ) -> Result<Source, Failure> {
        let plan = &trial.plan;
        let (given, other, flag) = match plan.system == MAELSTROM {
            true => (&settings.maelstrom, &settings.system, "--maelstrom PROGRAM"),
            false => (&settings.system, &settings.maelstrom, "--system FOLDER"),
        };
        if plan.system_digest.is_none() {
            if given.is_some() || other.is_some() {
                let message = format!("the run tested the built-in system '{}'", plan.system);
                return Err(usage(message, "leave --system and --maelstrom out"));
            }
            let system = tribunal_systems::find(&plan.system).and_then(SystemUnderTest::programs);
            return Ok(Source { place: Place::BuiltIn, system, is_changed: false });
        }
        if other.is_some() {
            return Err(usage("the run tested another kind of system", format!("give {flag}")));
        }
        if let Some(name) = given {
            return Source::read(trial, name, ".".as_ref());
        }
        let name = trial.settings.iter().find(|it| it.name == "system").map_or("", |it| &it.value);
        let name = maelstrom_command(name).unwrap_or(name);
        let source = Source::read(trial, name, &Path::new(".").join(directory))
            .or_else(|failure| Source::read(trial, name, ".".as_ref()).map_err(|_| failure))
            .map_err(|failure| {
                let help = format!("give {flag} if it has moved, and set the variables of the run");
                Failure { help, ..failure }
            })?;
        if source.is_changed {
            let help = format!("restore it, or give {flag} to pack it as it is now");
            return Err(usage(format!("{name} has changed since the run"), help));
        }
        Ok(source)
    }

    fn read(trial: &Trial, name: &str, directory: &Path) -> Result<Source, Failure> {
        let (place, system) = if trial.plan.system == MAELSTROM {
            let mut words = maelstrom_words(name, directory);
            let located = words.iter_mut().enumerate().map(|(at, it)| locate(it, at, directory));
            let place = Place::Maelstrom(located.collect());
            let system = load_maelstrom(&json!(words).to_string(), &trial.plan.workload);
            (place, system.map_err(|error| usage(error.to_string(), error.help))?)
        } else {
            let folder = directory.join(name);
            let folder = folder.canonicalize().unwrap_or(folder);
            let system = load(&folder.to_string_lossy())?;
            (Place::Folder(folder), system)
        };
        if system.name != trial.plan.system {
            let (found, tested) = (system.name, &trial.plan.system);
            let message = format!("{name} describes '{found}', but the run tested '{tested}'");
            return Err(usage(message, "give --system the folder of the run"));
        }
        let system = SystemUnderTest::programs(system);
        let is_changed = system.and_then(Foreign::digest) != trial.plan.system_digest;
        Ok(Source { place, system, is_changed })
    }

    /// Flag that names the copy, with a leading blank; empty for a built-in system.
    pub(super) fn flag(&self, selection: &Selection, mask: &Mask) -> String {
        let copy = |path: &PathBuf| format!("./{}", selection.name_of(path));
        match &self.place {
            Place::BuiltIn => String::new(),
            Place::Folder(folder) => format!(" --system {}", quoted(&copy(folder))),
            Place::Maelstrom(words) => {
                let words: Vec<String> = words
                    .iter()
                    .map(|(word, file)| file.as_ref().map_or_else(|| mask.text(word), copy))
                    .collect();
                let is_plain = words.iter().all(|it| it.split_whitespace().eq([it.as_str()]));
                let line = if is_plain { words.join(" ") } else { json!(words).to_string() };
                format!(" --maelstrom {}", quoted(&line))
            }
        }
    }

    /// Digest of the copy of an unchanged folder. Tells the reader if the copy does not load.
    pub(super) fn digest_of_copy(
        &self,
        selection: &Selection,
        staging: &Staging,
        report: &mut BugReport,
    ) -> Option<Digest> {
        let Place::Folder(folder) = &self.place else { return None };
        match tribunal_systems::load(&staging.path.join(selection.name_of(folder))) {
            Ok(copy) => SystemUnderTest::programs(copy)?.digest().filter(|_| !self.is_changed),
            Err(error) => {
                let why = error.to_string().replace(&*staging.path.to_string_lossy(), ".");
                report.supply.push(format!("a repair of the folder, which does not load: {why}"));
                None
            }
        }
    }
}

/// Makes a word absolute if it names a file. Returns the reader's word, and the file to pack.
fn locate(word: &mut String, position: usize, directory: &Path) -> (String, Option<PathBuf>) {
    let given = word.clone();
    let is_path = !given.is_empty() && (position > 0 || given.contains('/'));
    let joined = std::path::absolute(directory.join(&given)).unwrap_or_default();
    let Some(path) = joined.canonicalize().ok().filter(|_| is_path) else { return (given, None) };
    *word = joined.display().to_string();
    match given.rsplit('/').next() {
        Some(name) if position == 0 && is_well_known(name) => (name.to_owned(), None),
        // Such as /tmp or /dev/null.
        _ if given.starts_with('/') && !path.is_file() => (given, None),
        _ => (given, Some(path)),
    }
}
