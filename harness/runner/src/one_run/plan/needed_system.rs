//! Folder or program that a stored plan needs. A plan has no paths, so the user names it again.

use tribunal_systems::{MAELSTROM, is_folder};

use super::{files, load};
use crate::failure::{Failure, usage};
use crate::one_run::context::Context;
use crate::one_run::settings::Settings;

/// System that a plan needs, and that the flags do not give.
pub struct NeededSystem(String);

impl NeededSystem {
    /// What this run or file needs. `None` also if it cannot be read, which its use will report.
    pub fn of(context: &Context, flags: &Settings, name: &str) -> Option<NeededSystem> {
        if flags.system.is_some() || flags.maelstrom.is_some() {
            return None;
        }
        let plan = files::read_plan(&context.store, name, flags).ok()?.settings;
        plan.system_digest.map(|_| NeededSystem(plan.system))
    }

    /// Keeps a plan from passing because a project file has replaced its system.
    ///
    /// # Errors
    /// If the settings name another system, or a folder with an error.
    pub fn refuse_another(&self, settings: &Settings) -> Result<(), Failure> {
        let given = match (&settings.maelstrom, &settings.system) {
            (Some(_), _) => MAELSTROM,
            (None, Some(folder)) if is_folder(folder) => load(folder)?.name,
            (None, Some(name)) if *name == self.0 => "a built-in system",
            (None, Some(name)) => name.as_str(),
            (None, None) => return Ok(()),
        };
        let help = match self.0.as_str() {
            needed if needed == given => return Ok(()),
            MAELSTROM => "give the program again with --maelstrom PROGRAM",
            _ => "give its folder again with --system FOLDER",
        };
        let message =
            format!("the plan is for system '{}', but the project file names {given}", self.0);
        Err(usage(message, help))
    }
}
