//! Outline of a campaign that runs on other machines.

use std::path::Path;

use super::CampaignSettings;
use super::file::CampaignFile;
use crate::failure::Failure;
use crate::one_run::context::Context;

/// Campaign file whose combinations the shards determine.
pub(crate) struct Outline(CampaignFile);

impl Outline {
    /// Reads the file, and warns of seeds that no night replaces.
    pub(crate) fn read(context: &Context, path: &Path) -> Result<Outline, Failure> {
        let file = CampaignFile::read(path)?;
        for seed in file.matrix.iter().filter_map(|entry| entry.settings.get("seed")) {
            context.say(format!(
                "warning: {}:{}: this matrix has a seed of its own, which every night repeats",
                file.path.display(),
                seed.line
            ));
        }
        Ok(Outline(file))
    }

    pub(crate) fn name(&self) -> &str {
        &self.0.name
    }

    /// All names under a key such as `systems`.
    pub(crate) fn named(&self, key: &'static str) -> Vec<&str> {
        let mut names = Vec::new();
        for entry in &self.0.matrix {
            let listed = entry.dimensions.get(key).or(self.0.defaults.dimensions.get(key));
            names.extend(listed.into_iter().flatten().map(String::as_str));
        }
        names
    }

    /// Checks the combinations. Programs, variables and the paths `elsewhere` may be missing here.
    pub(crate) fn check(
        &self,
        context: &Context,
        settings: &CampaignSettings,
        elsewhere: &[&str],
    ) -> Result<(), Failure> {
        let Err(failure) = self.0.combinations(settings) else { return Ok(()) };
        let mut marks = ["needs the program", "is not set"].iter().chain(elsewhere);
        if !marks.any(|mark| failure.message.contains(mark)) {
            return Err(failure);
        }
        context.say(format!("warning: the file cannot be checked here: {}", failure.message));
        Ok(())
    }
}
