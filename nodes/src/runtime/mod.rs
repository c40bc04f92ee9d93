//! A node as a process: the driver of a core with real sockets, a real disk and a real clock.
//!
//! One thread runs the core and all connections. It never waits for the disk or for a socket while
//! the core has events to handle. A second thread runs the store: it receives batches of writes and
//! reports when they are durable. Messages that depend on a write wait for it in the
//! [`DurabilityGate`].
//!
//! - Peers: a node sends to a peer only on the connection that it opened itself, and never answers
//!   on a connection of a peer. So each link carries messages in one direction. Queues are bounded;
//!   further messages are dropped.
//! - Clients: the node sends a [`Hello`] first; then [`Request`]s and [`Answer`]s follow.
//! - Controller: JSON lines as in [`tribunal_history::admin`], only if the node has a token.
//!
//! A failed write or sync stops the node as a crash would, so cores need not handle disk errors.
//!
//! [`DurabilityGate`]: crate::DurabilityGate
//! [`Hello`]: crate::Hello
//! [`Request`]: crate::Request
//! [`Answer`]: crate::Answer

mod accept;
mod admin;
mod clients;
mod driver;
mod error;
mod framing;
mod identity;
mod inbox;
mod log;
mod notes;
mod options;
mod peer_in;
mod peer_out;
mod start;
mod store_thread;
mod timers;

pub use error::NodeError;
pub use options::NodeOptions;
pub use start::{run, run_core};

#[cfg(test)]
mod tests;
