//! TCP connections through an agent.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, copy, split};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::Session;
use crate::channel::Stream;
use crate::protocol::{Service, receive};

/// Time for which one direction of a connection may outlast the other.
const HALF_CLOSED_TIMEOUT: Duration = Duration::from_secs(10);

/// Connects from the agent's machine.
pub(crate) async fn dial(session: &Session, address: SocketAddr) -> io::Result<Stream> {
    let mut stream = session.open(&Service::Dial(address));
    match receive(&mut stream).await {
        Ok(0) => Ok(stream),
        Ok(error) => Err(io::Error::from_raw_os_error(error)),
        Err(_) => Err(io::ErrorKind::HostUnreachable.into()),
    }
}

/// As [`dial`], for callers that need a socket.
pub(super) async fn connect(session: Session, address: SocketAddr) -> io::Result<TcpStream> {
    let stream = dial(&session, address).await?;
    let listener = TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).await?;
    let theirs = TcpStream::connect(listener.local_addr()?).await?;
    let (ours, caller) = listener.accept().await?;
    if caller != theirs.local_addr()? {
        return Err(io::Error::other("another program has connected to the relay"));
    }
    tokio::spawn(forward(ours, stream));
    Ok(theirs)
}

/// Copies bytes in both directions.
pub(crate) async fn forward(mut socket: TcpStream, stream: Stream) {
    let _ = socket.set_nodelay(true);
    let ((mut from_socket, mut to_socket), (mut from, mut to)) = (socket.split(), split(stream));
    let (ahead, back) = (pass(&mut from_socket, &mut to), pass(&mut from, &mut to_socket));
    tokio::pin!(ahead, back);
    let rest = tokio::select! {
        () = &mut ahead => back,
        () = &mut back => ahead,
    };
    let _ = timeout(HALF_CLOSED_TIMEOUT, rest).await;
}

async fn pass(from: &mut (dyn AsyncRead + Send + Unpin), to: &mut (dyn AsyncWrite + Send + Unpin)) {
    let _ = copy(from, to).await;
    let _ = to.shutdown().await;
}
