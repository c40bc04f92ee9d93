//! Link faults on the agent's machine, and the checks that precede them.
//!
//! The agent adds the nftables tables `tribunal-PID` for cuts and `tribunal-PID-power` for power
//! cuts, and devices with routes for packet faults. The kernel removes all of them when the agent
//! ends, also after SIGKILL. No fault affects the control connection.
//!
//! A cut covers all addresses that the peer had at the set-up, and those of Services that lead to
//! it alone. Addresses that several nodes have, such as that of Docker's bridge, are left out.

use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener, UnixStream};
use std::time::Duration;

use nix::sys::stat::{Mode, SFlag, makedev, mknod};
use serde::Serialize;
use tokio::task::spawn_blocking;
use tribunal_netfault::{Namespace, Silence, callers};

use crate::channel::Stream;
use crate::network::question::{Counters, Question, Survey, control_connection};
use crate::protocol::{receive, send};

/// Name of the lock. An abstract socket belongs to one network namespace and ends with its process.
const LOCK: &str = "tribunal-agent";
/// Time limit for the holder of the lock to name its run.
const HOLDER_TIMEOUT: Duration = Duration::from_secs(2);
const HOLDER_BYTES_MAX: usize = 200;

#[derive(Default)]
struct State {
    /// `None` in a run without link faults, which needs no privileges.
    faults: Option<Namespace>,
    /// `None` before the first power cut.
    silence: Option<Silence>,
    listener: Option<TcpListener>,
}

/// Answers questions until the stream ends, then heals.
pub(super) async fn serve(mut stream: Stream) {
    let mut state = State::default();
    while let Ok(question) = receive(&mut stream).await {
        // A slow call of the kernel must not delay the heartbeats.
        let work = spawn_blocking(move || (state.answer(question), state));
        let Ok((answer, kept)) = work.await else { return };
        state = kept;
        if send(&mut stream, &answer).await.is_err() {
            break;
        }
    }
    if let Some(mut faults) = state.faults {
        // This sends the delayed packets. If it fails, the faults still end with their sockets.
        let _ = faults.close();
    }
}

impl State {
    fn answer(&mut self, question: Question) -> Result<String, String> {
        match question {
            Question::Survey => json(&Survey::here()?),
            Question::Lock(run) => lock(run).and_then(|()| json(&())),
            Question::Prepare(scope) => {
                make_tun_file();
                let faults = Namespace::open_as_guest(control_connection(), scope);
                json(&self.faults.insert(faults).abilities())
            }
            Question::Set(scope, wanted, breaks) => {
                let faults = self.faults()?;
                faults.set_scope(scope);
                let broken = faults.set(&wanted, &breaks)?;
                json::<Counters>(&(faults.figures()?, broken))
            }
            Question::Silence(scope, paths) => {
                let new = || Silence::of_guest(control_connection());
                self.silence.get_or_insert_with(new).set(&paths, &scope).and_then(|()| json(&()))
            }
            Question::Read => json::<Counters>(&(self.faults()?.figures()?, 0)),
            Question::Listen(address) => {
                // It accepts nothing, so its end resets the connections and leaves the port free.
                self.listener = None;
                let bound =
                    TcpListener::bind(address).and_then(|it| self.listener.insert(it).local_addr());
                json(&bound.map_err(|error| format!("cannot listen on {address}: {error}"))?.port())
            }
            Question::StopListening => {
                self.listener = None;
                json(&())
            }
            Question::Callers(port) => json(&callers(port)?),
        }
    }

    fn faults(&mut self) -> Result<&mut Namespace, String> {
        self.faults.as_mut().ok_or_else(|| "the agent is not prepared for link faults".into())
    }
}

fn json<T: Serialize>(answer: &T) -> Result<String, String> {
    serde_json::to_string(answer).map_err(|error| error.to_string())
}

/// Takes the lock for the life of this process, and names `run` to all who want it too.
fn lock(run: String) -> Result<(), String> {
    let failed = |error: io::Error| format!("cannot take the lock @{LOCK}: {error}");
    let address = SocketAddr::from_abstract_name(LOCK).map_err(failed)?;
    let listener = UnixListener::bind_addr(&address).map_err(|error| match error.kind() {
        io::ErrorKind::AddrInUse => match holder(&address) {
            Some(run) => format!("the run {run} is using it"),
            None => "another run is using it".into(),
        },
        _ => failed(error),
    })?;
    let tell = move || {
        while let Ok((mut caller, _)) = listener.accept() {
            let _ = caller.write_all(run.as_bytes());
        }
        // Keep the lock after an error.
        std::mem::forget(listener);
    };
    std::thread::Builder::new().spawn(tell).map(drop).map_err(failed)
}

fn holder(address: &SocketAddr) -> Option<String> {
    let (mut socket, mut run) = (UnixStream::connect_addr(address).ok()?, [0; HOLDER_BYTES_MAX]);
    socket.set_read_timeout(Some(HOLDER_TIMEOUT)).ok()?;
    let length = socket.read(&mut run).ok().filter(|length| *length > 0)?;
    Some(String::from_utf8_lossy(&run[..length]).replace(char::is_control, " "))
}

/// The container of a pod has its own `/dev`, without this file. The abilities report a failure.
fn make_tun_file() {
    if std::env::var_os("KUBERNETES_SERVICE_HOST").is_some() {
        let _ = std::fs::create_dir("/dev/net");
        let _ =
            mknod("/dev/net/tun", SFlag::S_IFCHR, Mode::S_IRUSR | Mode::S_IWUSR, makedev(10, 200));
    }
}
