//! Flags that choose the project file and its profile.

use std::path::PathBuf;

use clap::Args;

/// Flags of `run` and `campaign` for the project file.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ProjectArgs {
    /// Profile of the project file [default: default]
    #[arg(long, value_name = "NAME")]
    pub profile: Option<String>,
    /// Project file [default: tribunal.toml in this folder or above]
    #[arg(long, value_name = "FILE")]
    pub project: Option<PathBuf>,
    /// Read no project file
    #[arg(long, conflicts_with_all = ["profile", "project"])]
    pub no_project: bool,
    /// Ignore keys of the project file, comma-separated, as runs,swarm
    #[arg(long, value_name = "KEYS", value_delimiter = ',')]
    pub unset: Vec<String>,
}

impl ProjectArgs {
    /// Whether a flag names the file or a profile.
    pub(super) const fn is_named(&self) -> bool {
        self.profile.is_some() || self.project.is_some()
    }
}
