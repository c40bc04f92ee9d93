//! Beginning and end of the load, between which the holds of a plan act.

use std::io;

use crate::protocol::Request;

/// Tells the supervisor that the load has begun or ended.
///
/// # Errors
/// If this process is no controller of a world.
pub fn set_load(is_running: bool) -> io::Result<()> {
    Request::SetLoad(is_running).ask()
}
