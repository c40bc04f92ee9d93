//! Controller's side of the cluster. It stays outside the namespaces.

mod boots;
mod commands;
mod hub_inits;
mod hub_process;
pub(crate) mod id_maps;
mod init_host;
mod launcher;
mod namespace_host;
mod network;
mod running_node;
mod unix_watch;

use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use tribunal_cluster::{ClusterError, RUN_VARIABLE, program_command};

pub use init_host::{InitHost, InitParent};
pub use launcher::InitLauncher;
pub use namespace_host::{ClientRoute, NamespaceHost, NamespaceOptions, namespace_cluster};
pub use network::probe;

/// Command of a hub or init. `mark` names the run, so that `clean` finds the process.
pub(crate) fn own_command(
    program: &Path,
    name: &str,
    channel: OwnedFd,
    mark: Option<&str>,
) -> Command {
    let mut command = program_command(program);
    command.arg(name).envs(mark.map(|mark| (RUN_VARIABLE, mark)));
    // Use a separate process group: Ctrl-C in the terminal then reaches only the controller.
    command.stdin(channel).stdout(Stdio::null()).process_group(0);
    remove_web_proxies(&mut command);
    command
}

/// Keeps a command from inheriting the machine's web proxies, which no namespace can reach.
pub(crate) fn remove_web_proxies(command: &mut Command) {
    for name in ["http_proxy", "https_proxy", "all_proxy"] {
        for name in [name.to_owned(), name.to_uppercase()] {
            if command.get_envs().all(|(set, _)| *set != *name) {
                command.env_remove(name);
            }
        }
    }
}

fn environment((what, remedy): (String, String)) -> ClusterError {
    ClusterError::Environment { what, remedy }
}

/// Error of a set-up that the machine did not refuse.
fn broken(reason: &dyn std::fmt::Display) -> ClusterError {
    environment((format!("cannot set up the namespaces: {reason}"), "see `tribunal doctor`".into()))
}
