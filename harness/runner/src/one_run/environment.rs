//! Properties and limits of the machine, and the wall clock.

mod memory;

pub(crate) use memory::{free_memory_bytes, memory_bytes};

use std::io::Read;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::SystemTime;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tribunal_cluster::{ProcessLimit, process_limit};
use tribunal_history::{Environment, Plan, Status};

use crate::failure::Failure;
use crate::one_run::clusters;

/// Threads that a command may start besides one for each processor: runtimes, signal handling and
/// blocking tasks.
const EXTRA_THREADS: usize = 12;
/// Threads of a node's process, including one in reserve.
const NODE_THREADS: usize = 3;
/// File descriptors that a command with a runtime needs for signals, locks and its results.
const COMMAND_FILES: u64 = 32;
/// File descriptors that tribunal needs for each client.
const FILES_OF_CLIENT: u64 = 8;
/// Panic messages of libraries that could not start a thread: tokio, rayon, stateright, and the
/// standard library.
const NO_THREAD_MESSAGES: [&str; 4] = [
    "OS can't spawn worker thread",
    "The global thread pool has not been initialized",
    "Failed to spawn a thread",
    "failed to spawn thread",
];

/// Wall-clock time as RFC 3339 in UTC. A run reads the wall clock only here.
#[expect(clippy::disallowed_methods, reason = "the one wall time of a run, in run.json")]
pub(crate) fn wall_clock() -> String {
    humantime::format_rfc3339_seconds(SystemTime::now()).to_string()
}

/// Wall-clock time for comparison with the modification times of files.
#[expect(clippy::disallowed_methods, reason = "modification times of files are in wall time")]
pub(crate) fn now() -> SystemTime {
    SystemTime::now()
}

/// Secret with which the controller identifies itself to nodes or agents: 128 random bits from the
/// kernel.
///
/// # Errors
/// If the kernel's random device cannot be read.
pub(crate) fn token() -> Result<String, Failure> {
    Ok(format!("{:016x}{:016x}", random_bits()?, random_bits()?))
}

/// Returns 64 random bits from the kernel, for secrets and random seeds.
///
/// # Errors
/// If the kernel's random device cannot be read.
pub(crate) fn random_bits() -> Result<u64, Failure> {
    let mut bytes = [0; 8];
    std::fs::File::open("/dev/urandom")
        .and_then(|mut device| device.read_exact(&mut bytes))
        .map_err(|error| {
            Failure::new(
                Status::Environment,
                format!("cannot read /dev/urandom: {error}"),
                "give a seed with --seed, and check that /dev is mounted",
            )
        })?;
    Ok(u64::from_le_bytes(bytes))
}

/// Properties of the machine and the program, for the report.
pub(crate) fn describe(plan: &Plan) -> Environment {
    let read = |path: &str| {
        std::fs::read_to_string(path).map(|text| text.trim().to_owned()).unwrap_or_default()
    };
    let cpus = std::thread::available_parallelism().map_or(0, usize::from);
    let memory = memory::of_machine(Path::new("/")).map(|bytes| format!("{} kB", bytes >> 10));
    let facts = [
        ("tribunal", env!("CARGO_PKG_VERSION").to_owned()),
        ("cluster", plan.cluster.clone()),
        ("kernel", read("/proc/sys/kernel/osrelease")),
        ("processors", cpus.to_string()),
        ("memory", memory.unwrap_or_default()),
        ("clock source", read("/sys/devices/system/clocksource/clocksource0/current_clocksource")),
        ("load at the start", read("/proc/loadavg")),
    ];
    let facts = facts.map(|(name, value)| (name.to_owned(), value));
    Environment { facts: facts.into_iter().filter(|(_, value)| !value.is_empty()).collect() }
}

/// Creates the store's folder and checks the free space.
///
/// # Errors
/// If the folder cannot be created or has less than `bytes` free.
pub(crate) fn require_room(store: &Path, bytes: u64) -> Result<(), Failure> {
    let help = "choose another folder with --store";
    let fail = |reason: String| {
        Failure::new(Status::Environment, format!("store {}: {reason}", store.display()), help)
    };
    std::fs::create_dir_all(store).map_err(|error| fail(format!("cannot make it: {error}")))?;
    match tribunal_cluster::room(store) {
        Some(room) if room < bytes => {
            Err(fail(format!("{} MiB free, {} MiB needed", room >> 20, bytes >> 20)))
        }
        _ => Ok(()),
    }
}

/// Checks that a run's sockets and files stay within the limit of open files, and that its
/// processes can be started. Raises the soft limit of open files if necessary; nodes inherit this
/// limit.
///
/// # Errors
/// If a limit is too low. Without this check, refused connections or failed starts would look like
/// faults of the system under test.
pub(crate) fn require_files(plan: &Plan) -> Result<(), Failure> {
    if clusters::find(&plan.cluster).is_some_and(|cluster| cluster.starts_processes) {
        try_threads(threads() + usize::from(plan.nodes) * NODE_THREADS)?;
    }
    require_descriptors("the run", files_needed(plan), &|hard| fitting_flags(plan, hard))
}

/// Checks that a command can open the files that it needs besides those of its runs.
///
/// # Errors
/// If the hard limit is too low. Tokio would panic when it installs its signal handlers.
pub fn require_command_files() -> Result<(), Failure> {
    require_descriptors("the command", COMMAND_FILES, &|_| None)
}

/// Whether this many files can be open. Raises the soft limit if necessary.
pub(crate) fn allow_files(needed: u64) -> bool {
    require_descriptors("the runs", needed, &|_| None).is_ok()
}

/// Raises the soft limit of open files to `needed`. `fitting` gives flags that a hard limit allows.
fn require_descriptors(
    user: &str,
    needed: u64,
    fitting: &dyn Fn(u64) -> Option<String>,
) -> Result<(), Failure> {
    let raised = match getrlimit(Resource::RLIMIT_NOFILE) {
        Ok((soft, _)) if soft >= needed => return Ok(()),
        Ok((_, hard)) if hard >= needed => setrlimit(Resource::RLIMIT_NOFILE, needed, hard),
        Ok((_, hard)) => {
            let fits = fitting(hard).map(|flags| format!("{flags} fits; or "));
            return Err(Failure::new(
                Status::Environment,
                format!("{user} may open {needed} files and sockets, but the limit is {hard}"),
                format!(
                    "{}raise the hard limit of this shell as root: prlimit --pid $$ \
                     --nofile={needed}:{needed}",
                    fits.unwrap_or_default()
                ),
            ));
        }
        Err(error) => Err(error),
    };
    raised.map_err(|error| {
        Failure::new(
            Status::Environment,
            format!("cannot raise the limit of open files to {needed}: {error}"),
            format!("raise it first: ulimit -n {needed}"),
        )
    })
}

/// Largest number of file descriptors that tribunal has open in a run, rounded up. Each node needs
/// files and pipes. Each directed link needs a listening socket and both ends of a connection,
/// twice during a reconnect. Each client needs its socket and both ends in the proxy, twice while
/// an old connection closes.
pub fn files_needed(plan: &Plan) -> u64 {
    files_of(plan.nodes.into(), plan.concurrency.into())
}

const fn files_of(nodes: u64, clients: u64) -> u64 {
    64 + nodes * 24 + nodes * nodes * 6 + clients * FILES_OF_CLIENT
}

/// Flags of a run like `plan` that opens at most `files` files: as many nodes as possible, then as
/// many clients as possible. `None` if even one node with one client needs more files.
pub fn fitting_flags(plan: &Plan, files: u64) -> Option<String> {
    (1..=u64::from(plan.nodes)).rev().find_map(|nodes| {
        let clients = files.checked_sub(files_of(nodes, 0))? / FILES_OF_CLIENT;
        let clients = clients.min(plan.concurrency.into());
        // Every node needs a client, if the plan has enough of them.
        let is_enough = clients >= nodes.min(plan.concurrency.into());
        is_enough.then(|| format!("--nodes {nodes} --concurrency {clients}"))
    })
}

/// Checks that a command can start the threads that it needs.
///
/// # Errors
/// If the kernel refuses a thread; the error names the limit.
pub fn require_threads() -> Result<(), Failure> {
    try_threads(threads())
}

fn threads() -> usize {
    EXTRA_THREADS + processors()
}

/// Number of processors that this process may use.
pub(crate) fn processors() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}

/// Starts `count` threads that exist at the same time and then end. Only this attempt shows whether
/// all limits allow them. It takes about 20 µs for each thread.
fn try_threads(count: usize) -> Result<(), Failure> {
    let barrier = Mutex::new(());
    let wait = || drop(barrier.lock().unwrap_or_else(PoisonError::into_inner));
    let started = thread::scope(|scope| {
        let closed = barrier.lock().unwrap_or_else(PoisonError::into_inner);
        let start = |_: &usize| thread::Builder::new().spawn_scoped(scope, wait).is_ok();
        let started = (0..count).take_while(start).count();
        drop(closed);
        started
    });
    if started == count { Ok(()) } else { Err(no_threads(count)) }
}

/// Failure for `count` threads or processes that the kernel refused, with the limit that caused it.
pub fn no_threads(count: usize) -> Failure {
    let ProcessLimit { what, remedy } = process_limit(count as u64);
    let message = match count {
        1 => format!("no more threads can be started: {what}"),
        _ => format!("{count} threads and processes are needed: {what}"),
    };
    Failure::new(Status::Environment, message, remedy)
}

/// Whether a panic message means that a library could not start a thread.
pub fn lacks_threads(words: &str) -> bool {
    NO_THREAD_MESSAGES.iter().any(|known| words.starts_with(known))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::one_run::context::Context;
    use crate::one_run::settings::Settings;

    #[test]
    fn suggested_flags_fit_the_limit_of_open_files() {
        let args = Settings { seed: Some(1), ..Settings::default() };
        let plan =
            crate::one_run::plan::prepare(&args, &Context::new("store".as_ref())).unwrap().plan;
        let needed = files_needed(&plan);
        let all = format!("--nodes {} --concurrency {}", plan.nodes, plan.concurrency);
        assert_eq!(fitting_flags(&plan, needed), Some(all));
        assert_eq!(fitting_flags(&plan, 64), None);
        for files in 102..needed {
            let flags = fitting_flags(&plan, files).unwrap();
            let numbers: Vec<u64> = flags.split(' ').filter_map(|it| it.parse().ok()).collect();
            assert!(files_of(numbers[0], numbers[1]) <= files, "{files}: {flags}");
            assert!(numbers[1] >= 1, "{files}: {flags}");
        }
    }

    #[test]
    fn panics_about_missing_threads_are_recognized() {
        assert!(try_threads(3).is_ok());
        let refused = std::io::Error::from(std::io::ErrorKind::WouldBlock);
        assert!(lacks_threads(&format!("OS can't spawn worker thread: {refused}")));
        assert!(!lacks_threads("index out of bounds"));
        assert_eq!(no_threads(5).status, Status::Environment);
    }
}
