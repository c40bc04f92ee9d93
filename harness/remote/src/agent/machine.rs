//! Clocks and disk on the agent's machine.

use std::io;
use std::sync::Arc;

use nix::sys::stat::{Mode, SFlag, makedev, mknod};
use tokio::io::AsyncWriteExt;
use tribunal_cluster::launching::{LocalMachine, MachinePlace, Order};
use tribunal_cluster::{MachineOptions, this_program};

use super::run_folder::{RunFolder, answer, as_user};
use crate::channel::Stream;
use crate::nodes::wall_nanos;
use crate::protocol::{receive, send};

pub(super) async fn tell_time(mut stream: Stream) {
    let _ = stream.write_i64(wall_nanos()).await;
}

/// Keeps the node's tracer and disk until the stream ends. All calls on a mount fail then.
pub(super) async fn serve(options: String, mut stream: Stream) {
    let (_folder, machine) = match open(&options).await {
        Ok(opened) => opened,
        Err(error) => return answer(&mut stream, Err(error)).await,
    };
    answer(&mut stream, Ok(())).await;
    while let Ok(order) = receive::<Order>(&mut stream).await {
        let own = Arc::clone(&machine);
        let Ok(done) = as_user(move || Ok(own.carry_out(&order))).await else { break };
        let _ = send(&mut stream, &(done, machine.state())).await;
    }
    // The disk's thread may be busy, and other services must heal meanwhile.
    let _ = as_user(move || Ok(Arc::into_inner(machine).map(drop))).await;
}

fn may_mount() -> bool {
    const SYS_ADMIN: u64 = 1 << 21;
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let set = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    set.and_then(|it| u64::from_str_radix(it.trim(), 16).ok()).is_some_and(|it| it & SYS_ADMIN != 0)
}

async fn open(options: &str) -> io::Result<(Arc<RunFolder>, Arc<LocalMachine>)> {
    let options = MachineOptions::from_text(options).ok_or(io::ErrorKind::InvalidInput)?;
    if options.has_optional_disk() && !may_mount() {
        // The controller asks again without the disk. At the node's start that would be too late.
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    if options.has_disk() {
        if std::env::var_os("KUBERNETES_SERVICE_HOST").is_some() {
            // A pod has a `/dev` of its own, usually without this device. The probe tells the rest.
            let _ =
                mknod("/dev/fuse", SFlag::S_IFCHR, Mode::S_IRUSR | Mode::S_IWUSR, makedev(10, 229));
        }
        tribunal_disk::probe_device().map_err(io::Error::other)?;
    }
    as_user(move || {
        let folder = RunFolder::current()?;
        // With only the user's id for files, the trial could be traced only with SYS_PTRACE.
        let mut trial = this_program();
        tribunal_namespace::NodeUser::of_agent().restrict(&mut trial);
        tribunal_tracer::probe_in(&folder.path, trial)
            .map_err(|it| io::Error::other(format!("{}; {}", it.what, it.remedy)))?;
        let machine = LocalMachine::open(&options, &folder.path, folder.node);
        Ok((folder, Arc::new(machine.map_err(io::Error::other)?)))
    })
    .await
}
