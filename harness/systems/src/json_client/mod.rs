//! Clients in any language: a program that gets operations as lines of JSON on standard input and
//! answers on standard output. `docs/reference/protocols.md` describes the messages.

mod callers;
mod child;
mod message;
mod own_program;
pub(crate) mod python_module;
mod roles;

use std::path::PathBuf;

use tribunal_history::Nanos;

pub(crate) use callers::JsonCallers;
pub use own_program::{OwnProgram, RunningProgram};
pub(crate) use roles::role_source;

/// Program of the clients, with the settings that it needs.
#[derive(Clone, Debug)]
pub(crate) struct ClientProgram {
    pub(crate) program: String,
    pub(crate) args: Vec<String>,
    pub(crate) env: Vec<(String, String)>,
    /// Folder in which the program works.
    pub(crate) folder: PathBuf,
    pub(crate) workload: String,
    pub(crate) options: Vec<(String, String)>,
    /// Number of clients at the same time.
    pub(crate) clients: u32,
    pub(crate) operation_timeout: Nanos,
    /// Whether one client prepares the system before the load.
    pub(crate) has_setup: bool,
    /// Whether results are any JSON, because the object is the user's.
    pub(crate) has_own_object: bool,
    /// Texts in the output of the program that must not be stored.
    pub(crate) secrets: Vec<String>,
}

impl ClientProgram {
    fn options(&self) -> message::Options<'_> {
        self.options.iter().map(|(name, value)| (&**name, &**value)).collect()
    }
}
