//! Kills and pauses of another container in the agent's pod.
//!
//! A thread stops the processes as their tracer. Unlike SIGSTOP, that ends with the thread, so no
//! pause outlasts the agent. It also stops each new process, because the kubelet restarts a killed
//! container before the fault is over.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use nix::sys::ptrace::{self, Options};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;
use tokio::io::AsyncReadExt;
use tokio::sync::oneshot;
use tribunal_cluster::launching::{Stat, every_pid, process_name};

use crate::channel::Stream;
use crate::protocol::send;

const LOOK_INTERVAL: Duration = Duration::from_millis(20);
/// Time limit for all threads to stop or end.
const STOP_TIMEOUT: Duration = Duration::from_secs(4);

/// Holds the container until the stream ends.
pub(super) async fn serve(folder: String, kills: bool, mut stream: Stream) {
    let ((answer, answered), (release, released)) = (oneshot::channel(), mpsc::channel::<()>());
    let tracer = std::thread::Builder::new().spawn(move || {
        let goes_on = || released.recv_timeout(LOOK_INTERVAL) == Err(RecvTimeoutError::Timeout);
        let mut hold = Hold { processes: &|| processes_of(&folder), threads: Vec::new() };
        let _ = answer.send(hold.begin(kills, &goes_on));
        while goes_on() {
            let _ = hold.stop_all();
        }
    });
    let answer = answered.await.unwrap_or_else(|_| Err("cannot start a thread".into()));
    if send(&mut stream, &answer).await.is_ok() && answer.is_ok() {
        let _ = stream.read_u8().await;
    }
    drop(release);
    // The thread waits for nothing else, so this is brief.
    let _ = tracer.map(std::thread::JoinHandle::join);
}

/// Processes of the container for which the kubelet has this folder. The kubelet mounts a file of
/// it in each start of the container. The control group adds processes with another root.
fn processes_of(folder: &str) -> Vec<u32> {
    let read = |pid: u32, file| std::fs::read_to_string(format!("/proc/{pid}/{file}")).ok();
    let mut all = every_pid();
    // To stop the runtime while it starts a process would block the kubelet.
    all.retain(|pid| !["runc:", "crun"].iter().any(|it| process_name(*pid).starts_with(it)));
    let first =
        all.iter().find(|pid| read(**pid, "mountinfo").is_some_and(|it| it.contains(folder)));
    let group = first.and_then(|pid| read(*pid, "cgroup"));
    let is_other = group.is_some() && group != read(std::process::id(), "cgroup");
    all.retain(|pid| is_other && lives(*pid) && read(*pid, "cgroup") == group);
    all
}

fn lives(id: u32) -> bool {
    Stat::read(id).is_some_and(|stat| !stat.has_ended())
}

/// Threads that the current thread traces.
struct Hold<'a> {
    processes: &'a dyn Fn() -> Vec<u32>,
    threads: Vec<u32>,
}

impl Hold<'_> {
    /// Returns the number of processes when all have stopped or ended. `goes_on` lets time pass.
    fn begin(&mut self, kills: bool, goes_on: &dyn Fn() -> bool) -> Result<u64, String> {
        let began = Instant::now();
        let is_late = || !goes_on() || began.elapsed() > STOP_TIMEOUT;
        // Also before a kill, so that no process reacts to the end of another.
        while let Err(reason) = self.stop_all() {
            if is_late() {
                return Err(reason);
            }
        }
        let processes = (self.processes)();
        for pid in processes.iter().filter(|_| kills) {
            kill(Pid::from_raw(*pid as i32), Signal::SIGKILL).map_err(|it| it.to_string())?;
        }
        while kills && self.threads.iter().any(|id| lives(*id)) {
            if is_late() {
                return Err("its processes do not end".into());
            }
        }
        Ok(processes.len() as u64)
    }

    /// Stops all threads. Fails unless all had stopped before, because only then none can be new.
    fn stop_all(&mut self) -> Result<(), String> {
        // A parent learns of an end only after the tracer.
        self.threads.retain(|id| {
            let flags = WaitPidFlag::WNOHANG | WaitPidFlag::__WALL;
            lives(*id) || waitpid(Pid::from_raw(*id as i32), Some(flags)).is_ok()
        });
        let runs = |id: &u32| Stat::read(*id).is_some_and(|it| !it.is_stopped() && !it.has_ended());
        let running = || "its processes do not stop".to_owned();
        let mut failure = self.threads.iter().any(runs).then(running);
        for pid in (self.processes)() {
            for entry in
                std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten()
            {
                let id = entry.file_name().to_str().and_then(|it| it.parse().ok());
                let Some(id) = id.filter(|id| !self.threads.contains(id)) else { continue };
                let thread = Pid::from_raw(id as i32);
                let seized = ptrace::seize(thread, Options::empty());
                self.threads.extend(seized.is_ok().then_some(id));
                failure = Some(match seized.and_then(|()| ptrace::interrupt(thread)) {
                    Ok(()) => running(),
                    Err(error) => format!("cannot trace process {pid}: {error}"),
                });
            }
        }
        failure.map_or(Ok(()), Err)
    }
}
