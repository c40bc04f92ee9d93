//! One listening socket of the proxy.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet, spawn_blocking};
use tokio::time::sleep;

use super::LinkGate;
use super::connection::Connection;

/// Delay after a failed `accept`, for example when no file descriptors are left.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(10);

/// Options of a proxy.
pub struct ProxyOptions {
    /// Loopback address to listen on. The system chooses the port.
    pub listen: IpAddr,
    /// Address to which the proxy forwards connections.
    pub upstream: SocketAddr,
    /// Gate for the bytes that the dialling side sends.
    pub ahead: Arc<LinkGate>,
    /// Gate for the bytes that the dialling side receives.
    pub back: Arc<LinkGate>,
    /// Maximum number of simultaneous connections. Further ones are reset and counted.
    pub connections_max: usize,
}

/// Link gates of one connection, one for each direction.
#[derive(Clone)]
pub(crate) struct Gates {
    /// Gate for the bytes that the dialling side sends.
    pub(crate) ahead: Arc<LinkGate>,
    /// Gate for the bytes that the dialling side receives.
    pub(crate) back: Arc<LinkGate>,
}

/// Finds the gates of a connection by its caller. Used if all callers dial the same address.
pub(crate) trait FindGates: Send + Sync {
    /// Gates for the connection from `caller` to `called`, the address of the proxy. `None` if the
    /// caller is unknown; the connection is then reset. Blocks the thread.
    fn gates(&self, caller: SocketAddr, called: SocketAddr) -> Option<Gates>;
}

/// Gates of the connections that a proxy accepts.
#[derive(Clone)]
enum Route {
    /// All connections belong to one link.
    Link(Gates),
    /// The caller determines the link.
    Caller(Arc<dyn FindGates>),
}

/// A listening socket and the connections accepted on it. All of them close when this value is
/// dropped.
pub struct Proxy {
    address: SocketAddr,
    accepting: JoinHandle<()>,
}

impl Proxy {
    /// Starts to listen and to forward connections, on the current runtime.
    ///
    /// # Errors
    /// If the socket cannot listen.
    pub async fn open(options: ProxyOptions) -> io::Result<Proxy> {
        Proxy::on(TcpListener::bind((options.listen, 0)).await?, options)
    }

    /// As [`Proxy::open`], on a socket that listens already.
    #[doc(hidden)]
    pub fn on(listener: TcpListener, options: ProxyOptions) -> io::Result<Proxy> {
        let ProxyOptions { upstream, ahead, back, connections_max, .. } = options;
        let route = Route::Link(Gates { ahead, back });
        Proxy::forward_all(listener, Forwarding { upstream, route, connections_max })
    }

    /// Forwards the connections of `listener`, whose callers determine the links.
    ///
    /// # Errors
    /// If the socket cannot be used.
    pub(crate) fn shared(
        listener: std::net::TcpListener,
        upstream: SocketAddr,
        callers: Arc<dyn FindGates>,
        connections_max: usize,
    ) -> io::Result<Proxy> {
        listener.set_nonblocking(true)?;
        let route = Route::Caller(callers);
        let forwarding = Forwarding { upstream, route, connections_max };
        Proxy::forward_all(TcpListener::from_std(listener)?, forwarding)
    }

    fn forward_all(listener: TcpListener, forwarding: Forwarding) -> io::Result<Proxy> {
        let address = listener.local_addr()?;
        Ok(Proxy { address, accepting: tokio::spawn(accept(listener, forwarding)) })
    }

    /// Address to dial.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Stops listening, closes all connections, and waits until both are done.
    pub async fn close(mut self) {
        self.accepting.abort();
        // The result is always the error of an aborted task.
        let _ = (&mut self.accepting).await;
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

/// Address to which a proxy forwards connections, their link gates, and the maximum number of
/// simultaneous connections.
struct Forwarding {
    upstream: SocketAddr,
    route: Route,
    connections_max: usize,
}

async fn accept(listener: TcpListener, forwarding: Forwarding) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((near, _)) => forward_connection(near, &forwarding, &mut connections),
                Err(_) => sleep(ACCEPT_RETRY_DELAY).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

fn forward_connection(near: TcpStream, forwarding: &Forwarding, connections: &mut JoinSet<()>) {
    if connections.len() >= forwarding.connections_max {
        if let Route::Link(gates) = &forwarding.route {
            gates.ahead.cells.over_limit.add(1);
        }
        let _ = near.set_zero_linger();
        return;
    }
    // Small messages must not wait for acknowledgements. If the option fails, they are only late.
    let _ = near.set_nodelay(true);
    let (upstream, route) = (forwarding.upstream, forwarding.route.clone());
    connections.spawn(async move {
        match gates_of(&near, route).await {
            Some(Gates { ahead, back }) => Connection { near, upstream, ahead, back }.run().await,
            None => drop(near.set_zero_linger()),
        }
    });
}

async fn gates_of(near: &TcpStream, route: Route) -> Option<Gates> {
    let callers = match route {
        Route::Link(gates) => return Some(gates),
        Route::Caller(callers) => callers,
    };
    let (caller, called) = (near.peer_addr().ok()?, near.local_addr().ok()?);
    spawn_blocking(move || callers.gates(caller, called)).await.ok().flatten()
}
