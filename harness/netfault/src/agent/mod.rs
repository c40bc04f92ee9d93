//! Agent inside a node's network namespace, which cuts links and applies packet faults there.
//!
//! The agent needs CAP_NET_ADMIN for cuts, breaks and routes, CAP_NET_RAW to forward packets, and
//! `/dev/net/tun`. It reports missing permissions in its [`Abilities`]. It calls no other program.

pub(crate) mod breaks;
mod cuts;
pub(crate) mod link_message;
pub(crate) mod namespace;
mod netlink;
mod packets;
mod routes;
pub(crate) mod scope;
mod server;
pub(crate) mod silence;

use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::{SigHandler, Signal, signal};
use thiserror::Error;
use tokio::net::TcpListener;
use tokio::signal::unix::SignalKind;
use tokio::sync::{Mutex, watch};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use crate::agent_client::{AgentClient, AgentClientError};
use crate::protocol::{Abilities, Wanted};
use namespace::Namespace;
use server::{ControllerPresence, Server};

pub use packets::{Fate, fate};

/// Time limit for healing all faults.
const HEAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Options of an agent.
#[derive(Clone)]
pub struct AgentOptions {
    /// Address to listen on.
    pub listen: SocketAddr,
    /// Token of the run, which every controller must send first.
    pub token: String,
    /// Time after which an agent without a controller ends. It counts from the agent's start and
    /// from the moment when the last controller disconnected.
    pub patience: Duration,
}

/// Reason why an agent ended or did not heal.
#[derive(Debug, Error)]
pub enum AgentError {
    /// The agent cannot listen on its address.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// Requested address.
        address: SocketAddr,
        /// Underlying error.
        source: io::Error,
    },
    /// The agent cannot set its handling of a signal.
    #[error("cannot watch for signals: {0}")]
    Signals(io::Error),
    /// A task or thread of the agent failed, which is a bug in this program.
    #[error("a part of the agent failed: {0}")]
    Broken(String),
    /// No controller was connected for this time, so the agent ended.
    #[error("no controller for {0:?}: the run is over or its controller is gone")]
    Abandoned(Duration),
    /// A fault could not be healed.
    #[error("cannot heal: {0}")]
    Heal(String),
}

/// Runs an agent until SIGTERM, then heals everything. Prints `ready` on standard output when the
/// agent listens.
///
/// As the first process of a PID namespace, it also reaps orphans.
///
/// # Errors
/// If the agent cannot listen, if no controller is connected for `patience`, or if it cannot heal
/// at the end.
pub async fn run(options: AgentOptions) -> Result<(), AgentError> {
    let mut termination =
        tokio::signal::unix::signal(SignalKind::terminate()).map_err(AgentError::Signals)?;
    if std::process::id() == 1 {
        reap_orphans()?;
    }
    let address = options.listen;
    let listen = |source| AgentError::Listen { address, source };
    let listener = TcpListener::bind(address).await.map_err(listen)?;
    let port = listener.local_addr().map_err(listen)?.port();
    let namespace = spawn_blocking(move || Namespace::open(port)).await;
    let namespace = namespace.map_err(|error| AgentError::Broken(error.to_string()))?;
    let abilities = namespace.abilities();
    let namespace = Arc::new(Mutex::new(namespace));
    let (presence_sender, presence) = watch::channel(ControllerPresence::begin(Instant::now()));
    let server = Server {
        token: options.token,
        abilities,
        namespace: Arc::clone(&namespace),
        presence: presence_sender,
    };
    print_ready();
    let end = tokio::select! {
        _ = termination.recv() => Ok(()),
        () = server::abandoned(presence, options.patience) => {
            Err(AgentError::Abandoned(options.patience))
        }
        () = Arc::new(server).serve(listener) => Ok(()),
    };
    let healed = close(namespace).await;
    end.and(healed)
}

/// As [`run`], for a process without a runtime.
#[doc(hidden)]
pub fn run_on_this_thread(options: AgentOptions) -> Result<(), AgentError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| AgentError::Broken(error.to_string()))?;
    let ended = runtime.block_on(run(options));
    // Dropping the runtime would wait for blocked threads, possibly forever.
    runtime.shutdown_background();
    ended
}

/// Tests which faults an agent can apply in this network namespace. A running agent keeps its own.
///
/// # Errors
/// If a thread of the agent fails.
pub async fn probe() -> Result<Abilities, AgentError> {
    let asked = spawn_blocking(|| Namespace::probe().abilities()).await;
    asked.map_err(|error| AgentError::Broken(error.to_string()))
}

/// Heals all faults of an agent in this network namespace: asks the running agent to heal them, or
/// removes the leftovers of an agent that has ended. Idempotent.
///
/// # Errors
/// If the agent refuses or does not answer in time, or the leftovers cannot be removed.
pub async fn heal(options: AgentOptions) -> Result<(), AgentError> {
    let mut address = options.listen;
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    if tokio::net::TcpStream::connect(address).await.is_err() {
        return remove_leftovers().await;
    }
    let by = Instant::now() + HEAL_TIMEOUT;
    let failed = |error: AgentClientError| AgentError::Heal(error.to_string());
    let (client, _) = AgentClient::connect(address, options.token, by).await.map_err(failed)?;
    client.set(Wanted::default(), Vec::new(), by).await.map_err(failed)?;
    client.silence(Vec::new(), by).await.map_err(failed)
}

/// Removes the nftables table with the cuts, which outlasts its agent before Linux 5.12. The kernel
/// removed the agent's devices and routes when the agent ended.
async fn remove_leftovers() -> Result<(), AgentError> {
    let removed = spawn_blocking(cuts::remove_leftovers).await;
    match removed {
        Ok(removed) => removed.map_err(AgentError::Heal),
        Err(error) => Err(AgentError::Broken(error.to_string())),
    }
}

async fn close(namespace: Arc<Mutex<Namespace>>) -> Result<(), AgentError> {
    let closed = async {
        let mut namespace = namespace.lock_owned().await;
        spawn_blocking(move || namespace.close()).await
    };
    match tokio::time::timeout(HEAL_TIMEOUT, closed).await {
        Ok(Ok(closed)) => closed.map_err(AgentError::Heal),
        Ok(Err(error)) => Err(AgentError::Broken(error.to_string())),
        Err(_) => Err(AgentError::Heal(format!("not done after {HEAL_TIMEOUT:?}"))),
    }
}

/// Ignores errors, because standard output may be closed.
fn print_ready() {
    let mut stdout = io::stdout();
    let _ = stdout.write_all(b"ready\n").and_then(|()| stdout.flush());
}

/// Makes the kernel reap children, by ignoring SIGCHLD.
fn reap_orphans() -> Result<(), AgentError> {
    // SAFETY: this sets no handler, and no child process exists yet.
    let set = unsafe { signal(Signal::SIGCHLD, SigHandler::SigIgn) };
    set.map(drop).map_err(|errno| AgentError::Signals(errno.into()))
}
