//! Namespaces, files and names of a world. `docs/design/virtual-world.md` describes them.
//!
//! The *keeper* creates the namespaces, and forks the supervisor as the first process of the pid
//! namespace. The keeper ends with its channel to the outside, the supervisor with the keeper, and
//! all other processes with the supervisor.

mod entry;
pub(crate) mod folders;
pub(crate) mod hosts;
mod keeper;
mod listed_processors;
mod names;
pub(crate) mod node_data;
mod processor;

use std::time::Duration;

pub use keeper::run_world;
use serde::{Deserialize, Serialize};

use crate::Ending;

/// Name of the hidden subcommand that calls [`run_world`].
pub const WORLD_COMMAND: &str = "world";

/// Real time after its limit in which a supervisor must have copied the data, and ended.
pub(crate) const END_MARGIN: Duration = Duration::from_secs(120);

/// Message of the keeper or the supervisor to the outside.
#[derive(Serialize, Deserialize)]
pub(crate) enum Report {
    /// The first one asks for id maps and options. The second says that the world is isolated.
    Ready,
    Ended(Box<Ending>),
    /// Cause and remedy.
    Refused((String, String)),
    Failed(String),
}

/// Message to the keeper after the options.
#[derive(Serialize, Deserialize)]
pub(crate) struct Interrupt;
