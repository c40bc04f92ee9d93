//! Containers that a system describes for its nodes.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use crate::SystemImage;

/// Capabilities of a container with [`ContainerSettings`]. Entry points need them to hand their
/// data to another user, and to become that user. `docker run` gives all of these, and more.
pub const CAPABILITIES: [&str; 9] = [
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "FSETID",
    "KILL",
    "NET_BIND_SERVICE",
    "SETGID",
    "SETPCAP",
    "SETUID",
];

/// Value of a limit of memory or processes that does not limit.
pub const NO_LIMIT: i64 = 0;

/// Command that only a cluster of containers can run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContainerTask {
    /// The health check of the node's image.
    HealthCheck,
    /// A job, in a container of its own.
    Job {
        /// Position among the jobs, whose containers are listed after those of the nodes.
        index: usize,
        /// Whether it starts again after a failure.
        retries: bool,
    },
}

/// Container of one node or job.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct NodeContainer {
    /// Image of the node; `None` if one is made from its program.
    pub image: Option<SystemImage>,
    /// `None` if the image only supplies programs, which run without privileges.
    pub settings: Option<ContainerSettings>,
    /// Port at which the harness reaches the node, instead of the port for clients.
    pub port: Option<u16>,
    /// Whether it needs the folder `{shared}`.
    pub has_shared_folder: bool,
}

/// Settings of a container that runs its image as `docker run` would. If the node's program is
/// empty, the entry point of the image runs. Not `Debug`, because `texts` may be secret.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct ContainerSettings {
    /// User, instead of that of the image.
    pub user: Option<String>,
    /// Working directory, instead of that of the image.
    pub workdir: Option<String>,
    /// Host name, instead of the node's name.
    pub hostname: Option<String>,
    /// Further names by which all nodes find this one.
    pub hosts: Vec<String>,
    /// Folders that are new for each run and outlast kills.
    pub volumes: Vec<String>,
    /// Folders in memory, which are empty at each start.
    pub tmpfs: Vec<String>,
    /// Paths in the container, each with the file or folder of this machine that is copied there.
    pub copies: Vec<(String, PathBuf)>,
    /// Paths in the container, each with its content.
    pub texts: Vec<(String, String)>,
    /// Limit of memory, in bytes.
    pub memory: Option<i64>,
    /// Limit of processor time, in billionths of a processor.
    pub nano_cpus: Option<i64>,
    /// Limit of processes and threads.
    pub pids: Option<i64>,
    /// Size of `/dev/shm`, in bytes.
    pub shm: Option<i64>,
    /// Soft and hard resource limits, by name.
    pub ulimits: Vec<(String, [i64; 2])>,
    /// Paths in the container, each with the name of a volume that others may have too. Disk
    /// faults reach it only if the path is also in `volumes`.
    pub shared: Vec<(String, String)>,
    /// Named ports of the node.
    pub ports: Vec<u16>,
    /// Ports of the clients' `localhost`, each with the port of the node to which it leads.
    pub published: Vec<(u16, u16)>,
    /// Whether client programs must know the host names of all containers.
    pub client_hosts: bool,
    /// Address that stands for this container in the commands and files of all.
    pub address: Option<Ipv4Addr>,
    /// Further entries of its own hosts file.
    pub extra_hosts: Vec<(String, String)>,
    /// Kernel parameters of its network.
    pub sysctls: Vec<(String, String)>,
    /// Whether the entry point runs without the command of the image.
    pub drops_command: bool,
    /// Whether the image must have a health check.
    pub needs_health_check: bool,
}

/// Whether a hosts file can have this name.
pub fn is_host_name(name: &str) -> bool {
    (1..=253).contains(&name.len())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

/// Reads the value of a limit. The error says which values are possible.
pub type ParseLimit = fn(&str) -> Result<i64, &'static str>;

/// [`ParseLimit`] for bytes of memory.
pub fn parse_memory(text: &str) -> Result<i64, &'static str> {
    memory(text).ok_or("give 16MiB to 1TiB, such as 256MiB or 2GiB")
}

/// [`ParseLimit`] for processors; returns billionths.
pub fn parse_cpus(text: &str) -> Result<i64, &'static str> {
    cpus(text).ok_or("give 0.05 to 256 processors, such as 0.5")
}

/// [`ParseLimit`] for processes and threads.
pub fn parse_pids(text: &str) -> Result<i64, &'static str> {
    text.parse().ok().filter(|pids| (16..=100_000).contains(pids)).ok_or("give 16 to 100000")
}

fn memory(text: &str) -> Option<i64> {
    let units = [("KiB", 10), ("MiB", 20), ("GiB", 30), ("TiB", 40)];
    let (number, shift) = units
        .iter()
        .find_map(|(unit, shift)| Some((text.strip_suffix(unit)?, *shift)))
        .unwrap_or((text, 0));
    let bytes = number.trim().parse::<i64>().ok()?.checked_mul(1_i64 << shift)?;
    ((16 << 20)..=(1 << 40)).contains(&bytes).then_some(bytes)
}

fn cpus(text: &str) -> Option<i64> {
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let is_number = |text: &str| text.chars().all(|c| c.is_ascii_digit());
    if whole.is_empty() || part.len() > 9 || !is_number(whole) || !is_number(part) {
        return None;
    }
    let nanos: i64 = format!("{part:0<9}").parse().ok()?;
    let cpus = whole.parse::<i64>().ok()?.checked_mul(1_000_000_000)?.checked_add(nanos)?;
    (50_000_000..=256_000_000_000).contains(&cpus).then_some(cpus)
}
