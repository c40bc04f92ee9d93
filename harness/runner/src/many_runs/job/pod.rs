//! The pod of `tribunal job run`. Its main process supervises the run. The user's machine reads and
//! writes files in the working folder, by short calls that it can repeat; each renews a lease.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_history::Status;

use super::template::{filled, yaml};
use super::{archive, failed, sleep};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;

/// Archive of the user's files, and the folder for them.
pub(super) const INPUT: &str = "input";
pub(super) const FILES: &str = "files";
/// Exists when the input is whole.
pub(super) const START: &str = "start";
/// Has a byte for each interrupt.
pub(super) const INTERRUPTS: &str = "interrupts";
/// Standard error of the run.
pub(super) const PROGRESS: &str = "progress";
/// Archive of the next three, which exists when the run has ended.
pub(super) const RESULT: &str = "result";
pub(super) const STORE: &str = "store";
/// Standard output of the run.
pub(super) const OUTPUT: &str = "output";
/// Exit code of the run, a space, and the reason if something else than the user ended it early.
pub(super) const EXIT: &str = "exit";
/// Exists when the user's machine needs the pod no more.
pub(super) const RELEASED: &str = "released";
const LEASE: &str = "lease";

/// First byte of an answer of [`get`]: the run has ended, and the file has no more.
pub(super) const AT_END: u8 = b'.';
/// First byte of every other answer.
pub(super) const MORE: u8 = b'+';
pub(super) const CHUNK_BYTES: usize = 4 << 20;

/// Silence after which the run is interrupted, which heals its faults.
const LEASE_TIMEOUT: Duration = Duration::from_secs(15);
/// Silence after which the pod ends.
pub(super) const ABANDON_TIMEOUT: Duration = Duration::from_secs(120);
/// Longer than the time within which a run takes two signals for one.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// Number of intervals for which [`get`] waits for the end of the run.
const GET_INTERVALS: u32 = 6;

/// The pod's own cluster and account, under the name by which the user reached it.
const KUBECONFIG: &str = "apiVersion: v1
kind: Config
contexts: [{ name: @context@, context: { cluster: own, user: own } }]
clusters: [{ name: own, cluster: { server: @server@, certificate-authority: @account@/ca.crt } }]
users: [{ name: own, user: { tokenFile: @account@/token } }]
";

fn exists(name: &str) -> bool {
    Path::new(name).exists()
}

fn renew() -> io::Result<()> {
    fs::write(LEASE, "")
}

/// Time of the last call from the user's machine.
struct Lease(Instant);

impl Lease {
    /// Waits for one interval, and returns the length of the silence.
    fn wait(&mut self) -> io::Result<Duration> {
        sleep(POLL_INTERVAL);
        if fs::remove_file(LEASE).is_ok() {
            self.0 = Instant::now();
        }
        let silence = Some(self.0.elapsed()).filter(|it| *it < ABANDON_TIMEOUT);
        silence.ok_or_else(|| io::Error::other("`tribunal job run` has gone"))
    }
}

/// Runs `tribunal` with these words when its files have come, and offers the result.
///
/// # Errors
/// If the working folder cannot be used, or the user's machine stays silent.
pub fn supervise(context: &Context, words: &[String]) -> Result<(), Failure> {
    let (terminations, mut lease) = (context.count_interrupts()?, Lease(Instant::now()));
    let mut steps = || {
        while !exists(START) {
            if terminations.is_interrupted() {
                return Ok(());
            }
            lease.wait()?;
        }
        archive::unpack(INPUT.as_ref(), FILES.as_ref())?;
        fs::write(EXIT, run(words, &terminations, &mut lease)?)?;
        let mut files = vec![EXIT.into(), OUTPUT.into()];
        let is_wanted = |path: &Path| !path.is_symlink() && archive::can_name(path);
        archive::list(STORE.as_ref(), &is_wanted, &mut files)?;
        archive::pack("".as_ref(), &files, &mut File::create("packing")?)?;
        fs::rename("packing", RESULT)?;
        while !(exists(RELEASED) && terminations.is_interrupted()) {
            lease.wait()?;
        }
        io::Result::Ok(())
    };
    steps().map_err(|error| Failure::new(Status::Harness, error.to_string(), ""))
}

/// Returns the content of [`EXIT`].
fn run(words: &[String], terminations: &InterruptCounter, lease: &mut Lease) -> io::Result<String> {
    let here = std::env::current_dir()?;
    fs::write("kubeconfig", kubeconfig(words))?;
    let mut command = Command::new(std::env::current_exe()?);
    command.env("KUBECONFIG", here.join("kubeconfig")).env("KUBECACHEDIR", here.join("cache"));
    command.stdin(Stdio::null()).stdout(File::create(OUTPUT)?).stderr(File::create(PROGRESS)?);
    let (mut child, mut sent, mut reason) = (command.args(words).spawn()?, 0, "");
    loop {
        let silence = lease.wait()?;
        if let Some(status) = child.try_wait()? {
            return Ok(match status.code() {
                Some(code) => format!("{code} {reason}"),
                None if sent > 0 => format!("{} {reason}", Status::Interrupted.code()),
                None => format!("{} its process ended with {status}", Status::Harness.code()),
            });
        }
        if terminations.is_interrupted() {
            reason = "its pod was evicted or deleted, or reached --deadline";
        } else if silence > LEASE_TIMEOUT {
            reason = "its pod lost the connection to this machine";
        }
        let asked = fs::metadata(INTERRUPTS).map_or(0, |it| it.len());
        if sent < asked.max(u64::from(!reason.is_empty())) {
            kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGTERM)?;
            sent += 1;
        }
    }
}

fn kubeconfig(words: &[String]) -> String {
    let context = words.iter().find_map(|word| word.strip_prefix("--context="));
    let service = |part| std::env::var(format!("KUBERNETES_SERVICE_{part}")).unwrap_or_default();
    let (host, port) = (service("HOST"), service("PORT"));
    let host = if host.contains(':') { format!("[{host}]") } else { host };
    let values = [
        ("context", yaml(context.unwrap_or_default())),
        ("server", yaml(&format!("https://{host}:{port}"))),
        ("account", "/var/run/secrets/kubernetes.io/serviceaccount".into()),
    ];
    filled(KUBECONFIG, &values)
}

/// Writes `length` bytes of `from` into a file at `offset`.
///
/// # Errors
/// If fewer come, or the file cannot be written.
pub fn put(file: &Path, offset: u64, length: u64, from: &mut dyn Read) -> Result<(), Failure> {
    let mut bytes = vec![0; length.min(CHUNK_BYTES as u64) as usize];
    let mut steps = || {
        renew()?;
        from.read_exact(&mut bytes)?;
        let file = File::options().write(true).create(true).truncate(false).open(file)?;
        file.write_all_at(&bytes, offset)
    };
    steps().map_err(|error| failed(file, &error))
}

/// Writes a mark, and a chunk of a file from `offset` on. Waits a moment while the run lasts.
///
/// # Errors
/// If the file cannot be read, or `to` cannot be written.
pub fn get(file: &Path, offset: u64, to: &mut dyn Write) -> Result<(), Failure> {
    let mut steps = || {
        for _ in (0..GET_INTERVALS).take_while(|_| !exists(RESULT)) {
            renew()?;
            sleep(POLL_INTERVAL);
        }
        renew()?;
        let (has_ended, mut bytes) = (exists(RESULT), vec![MORE]);
        if file.exists() {
            let mut file = File::open(file)?;
            file.seek(SeekFrom::Start(offset))?;
            file.take(CHUNK_BYTES as u64).read_to_end(&mut bytes)?;
        }
        to.write_all(if has_ended && bytes.len() == 1 { &[AT_END] } else { &bytes })?;
        to.flush()
    };
    steps().map_err(|error| failed(file, &error))
}
