//! Text of an archive for the maintainers of a system.

use tribunal_history::{Record, Trial};

use crate::run::markdown::{escaped, fenced, story_markdown};
use crate::text::clean;

/// Largest number of characters in an item of a list or a cell of a table.
const ITEM_CHARS_MAX: usize = 600;

/// Facts about an archive, all as plain text.
#[derive(Debug, Default)]
pub struct BugReport {
    /// Command that repeats the failure in the unpacked folder.
    pub command: String,
    /// Sentences about the plan and its origin.
    pub plan: Vec<String>,
    /// Things that the reader must supply.
    pub supply: Vec<String>,
    /// Name, version and digest of each program.
    pub programs: Vec<[String; 3]>,
    /// Sentences about the origin of versions, digests and files.
    pub remarks: Vec<String>,
    /// Files and values that the archive lacks, each with the reason.
    pub left_out: Vec<String>,
}

impl BugReport {
    /// Renders the text as Markdown. No name or output of the system can become markup.
    pub fn markdown(&self, trial: &Trial, record: &Record) -> String {
        let story = story_markdown(trial, record);
        let story = story.trim_end();
        let row = |cells: &[String; 3]| {
            format!("| {} |\n", cells.each_ref().map(|it| plain(it)).join(" | "))
        };
        format!(
            "## A failure of {system}, found by Tribunal\n\n{story}\n\n\
             `report.html` has the timeline, `run/summary.md` the faults and checks, and `run/` \
             the history and any logs.\n\n\
             ### Repeat it\n\n\
             Opening these files executes nothing. This command, given in the unpacked folder, \
             runs the system, so first read any programs in `system/`. It ends with 1 if a run \
             fails.\n\n{command}\n{plan}\n\
             You supply:\n\n{supply}\n\
             ### Programs\n\n| Program | Version | SHA-256 |\n|---|---|---|\n{programs}\n\
             {remarks}\n### Left out\n\n{left_out}",
            system = plain(&trial.plan.system),
            story = story.trim_end(),
            command = fenced(&self.command),
            plan = list(&self.plan),
            supply = list(&self.supply),
            programs = self.programs.iter().map(row).collect::<String>(),
            remarks = list(&self.remarks),
            left_out = list(&self.left_out),
        )
    }
}

fn plain(text: &str) -> String {
    escaped(&clean(text, ITEM_CHARS_MAX))
}

fn list(items: &[String]) -> String {
    items.iter().map(|item| ["- ", &plain(item), "\n"].concat()).collect()
}
