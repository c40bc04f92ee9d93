//! Connections that the agent opens for its controller.

use std::net::SocketAddr;

use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

use crate::channel::Stream;
use crate::network::relay::forward;
use crate::protocol::send;

/// Connects, and starts to relay.
pub(super) async fn serve(address: SocketAddr, mut stream: Stream) {
    let socket = tokio::select! {
        socket = TcpStream::connect(address) => socket,
        // The controller sends nothing before the answer, so it has given up.
        _ = stream.read_u8() => return,
    };
    let error = socket.as_ref().err().map_or(0, |it| it.raw_os_error().unwrap_or(libc::EIO));
    if let (Ok(()), Ok(socket)) = (send(&mut stream, &error).await, socket) {
        // There is nothing to undo, so the agent's end does not wait for a node that never reads.
        tokio::spawn(forward(socket, stream));
    }
}
