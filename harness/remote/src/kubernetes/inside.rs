//! First processes of Tribunal's containers. They need no shell.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::time::Duration;

use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, timeout};
use tribunal_cluster::THIS_PROGRAM;
use tribunal_cluster::launching::every_pid;
use tribunal_docker::program_files;

/// Hidden command of `tribunal` that calls [`run_in_pod`].
pub const POD_COMMAND: &str = "in-pod";
/// First argument of a loader. A static `tribunal` is its own loader, because a pod's command is
/// fixed before the kind of program is known.
pub const LOADER_FLAG: &str = "--library-path";
/// Volume of a new pod with a copy of Tribunal and its shared objects.
pub(super) const COPY: &str = "/.tribunal";

/// Time limit for the controller to start an agent.
const AGENT_TIMEOUT: Duration = Duration::from_secs(90);
const LOOK_INTERVAL: Duration = Duration::from_millis(200);

/// `copy` fills the volume with Tribunal. `wait` keeps the container until its agent has ended.
///
/// # Errors
/// If the action is unknown or fails, or this is no pod.
pub fn run_in_pod(action: &str) -> io::Result<()> {
    std::env::var_os("KUBERNETES_SERVICE_HOST").ok_or(io::Error::other("this is no pod"))?;
    match action {
        "copy" => copy(),
        "wait" => {
            tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(wait())
        }
        _ => Err(io::ErrorKind::InvalidInput.into()),
    }
}

/// Command that starts the copy, whatever the C library of the image.
pub(super) fn copied_command() -> Vec<String> {
    vec![format!("{COPY}/loader"), LOADER_FLAG.into(), COPY.into(), format!("{COPY}/tribunal")]
}

fn copy() -> io::Result<()> {
    let folder = Path::new(COPY);
    for (name, content) in program_files(THIS_PROGRAM.as_ref()).map_err(io::Error::other)? {
        std::fs::write(folder.join(&name), content)?;
        std::fs::set_permissions(folder.join(name), Permissions::from_mode(0o755))?;
    }
    let loader = folder.join("loader");
    if loader.exists() { Ok(()) } else { symlink("tribunal", loader) }
}

async fn wait() -> io::Result<()> {
    let (mut terminate, began) = (signal(SignalKind::terminate())?, Instant::now());
    let (own_group, mut agent) = (std::fs::read("/proc/self/cgroup")?, None);
    // The containers of a pod may see each other's processes.
    let is_agent = |pid: &u32| {
        let read = |file| std::fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
        read("cmdline").ends_with(b"\0agent\0--stdio\0") && read("cgroup") == own_group
    };
    while timeout(LOOK_INTERVAL, terminate.recv()).await.is_err() {
        // As process 1, this one inherits all orphans.
        while waitpid(None, Some(WaitPidFlag::WNOHANG)).is_ok_and(|it| it != WaitStatus::StillAlive)
        {
        }
        match agent {
            Some(pid) if is_agent(&pid) => {}
            None if began.elapsed() < AGENT_TIMEOUT => {
                agent = every_pid().into_iter().find(is_agent);
            }
            _ => {
                // The end of the container would kill an agent that is just exiting with 0.
                tokio::time::sleep(LOOK_INTERVAL).await;
                break;
            }
        }
    }
    Ok(())
}
