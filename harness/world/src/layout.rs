//! Paths and names in a world. They are the same in every run, because programs see them.

use std::path::{Path, PathBuf};

use tribunal_cluster::launching::data_folder;
use tribunal_history::{NodeId, Seed};

use crate::HostId;

/// Number of processors of a node that has several.
pub(crate) const PROCESSORS: u32 = 4;
/// Folder with Tribunal's files and the nodes' data.
pub const ROOT: &str = "/run/tribunal";
/// Place at which the folder of the run appears.
pub const RUN_FOLDER: &str = "/run/tribunal/run";
/// Name of every run in its ledger and in the paths of its own files.
pub const RUN_ID: &str = "virtual";
/// Folder with the nodes' clocks, and the files behind their disks.
pub(crate) const MACHINES: &str = "/run/tribunal/private";
pub(crate) const CLOCK_FILE: &str = "/run/tribunal/clock";
pub(crate) const SHARED_MEMORY: &str = "/dev/shm";

/// Largest size of the data of all nodes together.
pub(crate) const DATA_BYTES_MAX: u64 = 8 << 30;

/// Folder that all hosts share. The machine's has the sockets of its services, which would answer
/// in real time.
pub(crate) const COMMON_FOLDER: &str = "/run";
/// Folders of which each host has its own.
pub(crate) const TEMPORARY_FOLDERS: [&str; 3] = ["/tmp", "/var/tmp", SHARED_MEMORY];
/// Largest size of one of them, on all hosts together.
pub(crate) const TEMPORARY_BYTES_MAX: u64 = 1 << 30;
/// Folder in which all hosts see the temporary folders of all.
const TEMPORARY: &str = "/run/tribunal/temporary";

/// Value of `{run}`. Programs see it, so only the seed may decide it.
pub(crate) fn run_id(seed: Seed) -> String {
    format!("{RUN_ID}-{:012x}", seed.child("run").0 >> 16)
}

/// File system that holds one of the [`TEMPORARY_FOLDERS`] for each host.
pub(crate) fn temporary_root(folder: &str) -> PathBuf {
    Path::new(TEMPORARY).join(folder[1..].replace('/', "-"))
}

/// Path of a host's temporary folder that is the same for all hosts.
pub(crate) fn temporary_of(host: HostId, folder: &str) -> PathBuf {
    temporary_root(folder).join(host.to_string())
}

/// Temporary folder in which a path lies, and the rest of the path.
pub(crate) fn split_temporary(path: &Path) -> Option<(&'static str, &Path)> {
    TEMPORARY_FOLDERS.into_iter().find_map(|it| Some((it, path.strip_prefix(it).ok()?)))
}

/// Path by which the supervisor reaches the file that has this absolute path on a host.
pub(crate) fn seen_from(host: HostId, path: &Path) -> PathBuf {
    let own = |(folder, rest)| temporary_of(host, folder).join::<&Path>(rest);
    split_temporary(path).map_or_else(|| path.to_owned(), own)
}

/// Data directory of a node.
pub(crate) fn data_of(node: NodeId) -> PathBuf {
    data_folder(ROOT.as_ref(), node)
}
