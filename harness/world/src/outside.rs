//! Start and end of a world, as the process that wants it sees them.

mod environment;
mod inside_command;
mod named_entries;
mod options;
mod probe;
mod running_world;
mod visit;

pub use environment::base_environment;
pub use inside_command::{INSIDE_COMMAND, run_inside};
pub use named_entries::named_entries;
pub use options::WorldOptions;
pub use probe::{hides_random_numbers, probe};
pub(crate) use running_world::broken;
pub use running_world::{Interrupter, RunningWorld};
pub use visit::{VISIT_COMMAND, run_visit};
