//! `tribunal doctor`: reports the features that this machine supports, and the effect of each
//! missing one.

mod docker;
mod hosts;
mod pods;
mod system;
mod unmodified;

pub(crate) use system::DoctorArgs;

use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;

use nix::sys::resource::{Resource, getrlimit};
use serde::Serialize;
use tribunal_nemesis::{NEMESES, SupportedOn};
use tribunal_runner::unstable::{Context, Settings, environment, prepare};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Limit of open files that suffices except for large clusters or many clients.
const FILES_MIN: u64 = 1_024;
/// Free disk space that suffices for long runs, in bytes.
const ROOM_MIN: u64 = 512 << 20;

/// Result of examining one feature.
#[derive(Serialize)]
struct Finding {
    name: &'static str,
    /// Whether the feature is available.
    ok: bool,
    /// Whether every run needs the feature.
    required: bool,
    found: String,
    cost: &'static str,
    remedy: &'static str,
}

/// Runs `tribunal doctor`.
pub(crate) fn command(cli: &Cli, args: &DoctorArgs) -> Result<Exit, Failure> {
    if args.system.is_some() {
        return system::command(cli, args);
    }
    let sites = args.sites.settings().sites;
    if args.cluster.as_deref().map_or(sites.has_any("kubernetes"), |it| it == "kubernetes") {
        let findings = crate::clean::runtime()?.block_on(pods::findings(&sites))?;
        return Ok(hosts::print(cli, &findings));
    }
    if args.cluster.as_deref().is_some_and(|it| it != "ssh") {
        let message = "without --system, only the clusters 'ssh' and 'kubernetes' can be examined";
        return Err(Failure::new(Exit::Usage, message, "add --system FOLDER"));
    }
    if args.cluster.is_some() || sites.has_any("ssh") {
        return hosts::command(cli, &sites);
    }
    let mut findings = vec![
        loopback(),
        proc_file_system(),
        pidfds(),
        other_users(),
        open_files(&cli.store)?,
        threads(),
        processors(),
        memory(),
        store(&cli.store),
        locks(&cli.store),
        browser(),
    ];
    let is_unusable = findings.iter().any(|finding| finding.required && !finding.ok);
    let (of_docker, docker) = docker::findings();
    let (of_unmodified, unmodified) = unmodified::findings();
    findings.extend(of_unmodified.into_iter().chain(of_docker));
    if cli.format == Format::Json {
        output::json(&findings);
    } else {
        print(&findings, is_unusable, &format!("{unmodified}\n{docker}"));
    }
    Ok(if is_unusable { Exit::Environment } else { Exit::Valid })
}

fn print(findings: &[Finding], is_unusable: bool, other_clusters: &str) {
    for finding in findings {
        let mark = match (finding.ok, finding.required) {
            (true, _) => "✓",
            (false, true) => "✗",
            (false, false) => "!",
        };
        output::line(format!("{mark} {:20} {}", finding.name, finding.found));
        if !finding.ok {
            output::line(format!("    cost    {}", finding.cost));
            output::line(format!("    remedy  {}", finding.remedy));
        }
    }
    output::line("");
    output::line(if is_unusable {
        "the process cluster cannot run here"
    } else {
        "the process cluster can run here: partition, client, kill, pause, clock, power, packet \
         (delay and bandwidth)"
    });
    output::line(other_clusters);
    output::line(format!("--cluster sim can run here: all of these, and also {}", simulated()));
}

/// Nemeses that only the simulator supports, by their names for `--nemesis`.
fn simulated() -> String {
    let alone = NEMESES.iter().filter(|nemesis| nemesis.reach() == SupportedOn::Simulated);
    let names: Vec<_> = alone.map(|nemesis| nemesis.name).collect();
    names.join(", ")
}

/// Checks that sockets can listen on any loopback address, because each node has its own address.
fn loopback() -> Finding {
    let address = Ipv4Addr::new(127, 83, 201, 7);
    let bound = TcpListener::bind((address, 0));
    Finding {
        name: "loopback addresses",
        ok: bound.is_ok(),
        required: true,
        found: match &bound {
            Ok(_) => "127.0.0.0/8 accepts listeners".into(),
            Err(error) => format!("cannot listen on {address}: {error}"),
        },
        cost: "no process cluster: each node needs its own loopback address",
        remedy: "configure the whole loopback network: ip addr add 127.0.0.1/8 dev lo",
    }
}

fn proc_file_system() -> Finding {
    let ok = Path::new("/proc/self/stat").is_file() && Path::new("/proc/self/environ").is_file();
    let kernel = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    Finding {
        name: "/proc",
        ok,
        required: true,
        found: if ok { format!("Linux {}", kernel.trim()) } else { "not mounted".into() },
        cost: "`tribunal clean` could not identify the nodes of a killed run",
        remedy: "mount it: mount -t proc proc /proc",
    }
}

fn pidfds() -> Finding {
    let lack = tribunal_cluster::probe_pidfds().err();
    Finding {
        name: "pidfds",
        ok: lack.is_none(),
        required: true,
        found: lack.map_or_else(|| "available".into(), |error| format!("pidfd_open: {error}")),
        cost: "no process cluster: it watches its nodes through pidfds",
        remedy: "use Linux 5.3 or newer; in a container, allow pidfd_open and pidfd_send_signal",
    }
}

/// Checks that root can see the sockets of other users. The proxies find the sender of a connection
/// by them, and only the servers that root starts can change their user.
fn other_users() -> Finding {
    const CAP_SYS_PTRACE: u32 = 19;
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let capabilities = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    let capabilities = capabilities.and_then(|it| u64::from_str_radix(it.trim(), 16).ok());
    let is_root = nix::unistd::geteuid().is_root();
    let ok = !is_root || capabilities.is_none_or(|all| all & (1 << CAP_SYS_PTRACE) != 0);
    Finding {
        name: "sockets of servers",
        ok,
        required: false,
        found: if ok { "visible" } else { "not those of other users: no CAP_SYS_PTRACE" }.into(),
        cost: "no faults of links for servers that change their user, such as PostgreSQL",
        remedy: "docker run --cap-add SYS_PTRACE, or run tribunal as the user of the servers",
    }
}

/// Compares the limit of open files with the need of a run without flags.
///
/// # Errors
/// If the default flags do not give a valid plan, which is a bug.
fn open_files(store: &Path) -> Result<Finding, Failure> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap_or((0, 0));
    let usual =
        prepare(&Settings { seed: Some(0), ..Settings::default() }, &Context::new(store))?.plan;
    let needed = environment::files_needed(&usual);
    let mut found = format!("{soft}; runs raise it as needed, up to {hard}");
    if hard < needed {
        let fits = environment::fitting_flags(&usual, hard);
        let fits = fits.map_or_else(|| "no run fits".into(), |flags| format!("{flags} fits"));
        found += &format!("; a run without flags needs {needed}, {fits}");
    }
    Ok(Finding {
        name: "open files",
        ok: hard >= FILES_MIN.max(needed),
        required: false,
        found,
        cost: "runs that need more open files are refused (exit code 69)",
        remedy: "use fewer --nodes and --concurrency, or raise the hard limit of this shell as \
                 root: prlimit --pid $$ --nofile=4096:4096 (a service: LimitNOFILE=, a container: \
                 --ulimit nofile=)",
    })
}

/// Checks that threads can be started. Processes count against the same limits.
fn threads() -> Finding {
    let lack = environment::require_threads().err();
    Finding {
        name: "processes, threads",
        ok: lack.is_none(),
        required: true,
        found: lack.map_or_else(|| "enough can be started".into(), |lack| lack.message),
        cost: "neither runs nor checks are possible",
        remedy: "end other programs, or raise the limit: ulimit -u, pids.max of the control group",
    }
}

fn processors() -> Finding {
    let count = std::thread::available_parallelism().map_or(1, usize::from);
    Finding {
        name: "processors",
        ok: count >= 2,
        required: false,
        found: count.to_string(),
        cost: "nodes delay each other, which causes unnecessary elections",
        remedy: "run fewer nodes and a lower --rate",
    }
}

fn memory() -> Finding {
    let text = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let kib: u64 = text
        .lines()
        .find_map(|line| line.strip_prefix("MemAvailable:"))
        .and_then(|rest| rest.trim().strip_suffix(" kB")?.trim().parse().ok())
        .unwrap_or(0);
    Finding {
        name: "memory",
        ok: kib >= 1 << 20,
        required: false,
        found: format!("{} MiB available", kib >> 10),
        cost: "hard histories end unknown: the checkers may use 1 GiB",
        remedy: "close other programs, or expect unknown for long histories of contended keys",
    }
}

fn store(store: &Path) -> Finding {
    let made = std::fs::create_dir_all(store);
    let room = tribunal_cluster::room(store);
    Finding {
        name: "store",
        ok: made.is_ok() && room.is_none_or(|room| room >= ROOM_MIN),
        required: made.is_err(),
        found: match (&made, room) {
            (Err(error), _) => format!("{}: {error}", store.display()),
            (Ok(()), Some(room)) => format!("{}, {} MiB free", store.display(), room >> 20),
            (Ok(()), None) => store.display().to_string(),
        },
        cost: "runs cannot be recorded",
        remedy: "choose another folder with --store",
    }
}

/// Checks that files in the store can be locked, because a run locks its ledger until it ends.
fn locks(store: &Path) -> Finding {
    let path = store.join(format!(".doctor-{}", std::process::id()));
    let locked = std::fs::File::create(&path).and_then(|file| Ok(file.try_lock()?));
    // The file may not exist, so ignore errors.
    let _ = std::fs::remove_file(&path);
    Finding {
        name: "file locks",
        ok: locked.is_ok(),
        required: true,
        found: match &locked {
            Ok(()) => "work in the store".into(),
            Err(error) => format!("do not work in the store: {error}"),
        },
        cost: "`tribunal clean` could not distinguish running runs from killed ones",
        remedy: "put the store on a local file system with --store",
    }
}

fn browser() -> Finding {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).any(|folder| folder.join("xdg-open").is_file());
    Finding {
        name: "browser",
        ok: found,
        required: false,
        found: if found { "xdg-open" } else { "no xdg-open" }.into(),
        cost: "--open does nothing",
        remedy: "open the report's file URL yourself; it needs no network",
    }
}
