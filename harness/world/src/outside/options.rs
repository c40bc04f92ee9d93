//! Description of a world.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tribunal_history::Seed;

use super::base_environment;
use crate::Looking;

/// Program, files and limits of a world.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WorldOptions {
    /// Seed of everything that the supervisor draws.
    pub seed: Seed,
    /// Number of nodes that get a name and a data directory.
    pub nodes: u16,
    /// Whether the nodes see several processors.
    pub has_processors: bool,
    /// First program. `None` starts `tribunal` itself, as the controller.
    pub program: Option<PathBuf>,
    /// Its arguments.
    pub args: Vec<OsString>,
    /// Its whole environment.
    pub env: Vec<(OsString, OsString)>,
    /// Folder that appears at [`RUN_FOLDER`](crate::RUN_FOLDER).
    pub run_folder: Option<PathBuf>,
    /// Whether that folder gets a copy of the nodes' data at the end.
    pub keeps_data: bool,
    /// Paths that must stay visible although the world has its own `/tmp` and similar folders. The
    /// working directory and the paths in `args` and `env` need no entry.
    pub kept: Vec<PathBuf>,
    /// Entries of the temporary folders that one node may get from another. See
    /// [`named_entries`](crate::named_entries).
    pub named_entries: BTreeSet<String>,
    /// Reading of the wall clock when the world begins, in seconds since 1970.
    pub date: u32,
    /// Virtual time after which the world fails.
    pub time_limit: Duration,
    /// Real time after which the world fails.
    pub real_limit: Duration,
    /// File to which the trace of all calls is written.
    pub trace: Option<PathBuf>,
    /// Trace with which the calls are compared.
    pub expected: Option<PathBuf>,
    /// File with the JSON of optional [`Probes`](crate::Probes). The world replaces that with its
    /// [`CodeSights`](crate::CodeSights).
    pub code_view: Option<PathBuf>,
    /// Things to watch.
    pub looking: Looking,
    /// Values that are masked in what is watched.
    pub secrets: Vec<String>,
}

impl WorldOptions {
    /// 2030-01-01 00:00 UTC.
    pub const USUAL_DATE: u32 = 1_893_456_000;

    /// World without nodes, for up to a virtual day and a real hour.
    pub fn new(seed: Seed, args: Vec<OsString>) -> WorldOptions {
        WorldOptions {
            seed,
            nodes: 0,
            program: None,
            args,
            env: base_environment(),
            run_folder: None,
            keeps_data: true,
            kept: Vec::new(),
            named_entries: BTreeSet::new(),
            date: WorldOptions::USUAL_DATE,
            has_processors: false,
            time_limit: Duration::from_secs(86_400),
            real_limit: Duration::from_secs(3_600),
            trace: None,
            expected: None,
            code_view: None,
            looking: Looking::default(),
            secrets: Vec::new(),
        }
    }
}
