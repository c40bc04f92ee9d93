//! Messages from connections to the driver.

use tokio::sync::{mpsc, oneshot};
use tribunal_history::{NodeId, admin};

use crate::erased::AnyMessage;
use crate::tls::Right;
use crate::{Answer, ClientId, Request};

/// Maximum number of waiting events from connections. If the inbox is full, the node stops reading
/// from connections, which slows the senders down. Timers and the disk are handled first.
pub(super) const INBOX_MAX: usize = 1_024;

/// Maximum number of waiting answers for one client. A client with more is disconnected.
pub(super) const ANSWERS_MAX: usize = 4_096;

/// Event from a connection of a peer or client.
#[derive(Debug)]
pub(super) enum Input {
    /// A message from a peer arrived.
    Peer { from: NodeId, message: AnyMessage },
    /// A client has connected; its answers are sent to `answers`.
    ClientOpened { client: ClientId, answers: mpsc::Sender<Answer> },
    /// A client with this right has sent a request.
    ClientAsks { client: ClientId, right: Right, request: Request },
    /// A client has disconnected.
    ClientClosed { client: ClientId },
}

/// Event from an admin channel.
#[derive(Debug)]
pub(super) enum AdminInput {
    /// An admin channel was opened; notes are sent to `notes`.
    Opened { notes: mpsc::Sender<admin::FromNode>, all: bool },
    /// The controller has sent a request on an open channel.
    Ask { ask: admin::Ask, reply: oneshot::Sender<admin::Reply> },
}
