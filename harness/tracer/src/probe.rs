//! Trial of the tracer on this machine. The launcher executes itself under a false clock, so no
//! other program is needed.

use std::io::{ErrorKind, Read};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, fs};

use crate::shared::clock::SECOND;
use crate::{Clock, Control, Needs, Refusal, launch};

/// Name of the program that asks `launch` for the trial.
pub(crate) const PROGRAM: &str = ":probe";
/// Variable that marks the second, traced execution.
const TRACED: &str = "TRIBUNAL_PROBE_TRACED";
/// File with the time that the launcher read, or with the two lines of its refusal.
const ANSWER: &str = "answer";
const JUMP: i64 = 86_400 * SECOND;
const TIMEOUT: Duration = Duration::from_secs(20);
const OUTPUT_BYTES_MAX: u64 = 2048;

/// Runs `tribunal` with the further arguments `launch FOLDER -- …`, and checks that a jump of the
/// clock reaches it. Blocks for some milliseconds, and gives up after 20 s of silence.
///
/// # Errors
/// If the machine does not allow tracing, or the command does not call [`launch`](fn@launch).
pub fn probe(tribunal: Command) -> Result<(), Refusal> {
    probe_in(&env::temp_dir(), tribunal)
}

/// As [`probe`], with its temporary files in `parent`.
///
/// # Errors
/// As [`probe`].
pub fn probe_in(parent: &Path, tribunal: Command) -> Result<(), Refusal> {
    let template = parent.join("tribunal-probe-").into_os_string();
    let folder = nix::unistd::mkdtemp(&*[template, "X".repeat(6).into()].join("".as_ref()));
    let folder = folder.map_err(|error| unusable_folder(parent, error.into()))?;
    let result = try_in(&folder, tribunal);
    let _ = fs::remove_dir_all(folder);
    result
}

fn unusable_folder(folder: &Path, error: std::io::Error) -> Refusal {
    let what = format!("cannot create a file in {}: {error}", folder.display());
    Refusal::new(what, "set TMPDIR to a writable folder")
}

fn try_in(folder: &Path, mut tribunal: Command) -> Result<(), Refusal> {
    let needs = Needs { clocks: true, timeouts: true, syncs: true, sends: true };
    let control = Control::create(folder, needs).map_err(|error| unusable_folder(folder, error))?;
    control.jump(Clock::Wall, JUMP);
    tribunal.arg("launch").arg(folder).args(["--", PROGRAM]).env_remove(TRACED);
    let ending = run(tribunal).map_err(Refusal::of_start)?;
    let answer = fs::read_to_string(folder.join(ANSWER)).unwrap_or_default();
    if let Some((what, remedy)) = answer.rsplit_once('\n') {
        return Err(Refusal::new(what, remedy));
    }
    let what = match answer.parse::<i64>() {
        Ok(time) if time > Clock::Wall.host_now() + JUMP / 2 => return Ok(()),
        Ok(_) => "a traced program kept the host's clocks".to_owned(),
        Err(_) => format!("the trial of the tracer failed ({})", ending.trim()),
    };
    Err(Refusal::new(
        what,
        "run Tribunal outside sandboxes that restrict ptrace, seccomp or mprotect",
    ))
}

/// Runs the launcher until it and its tracer have ended. Describes the end.
fn run(mut command: Command) -> std::io::Result<String> {
    let (ours, theirs) = UnixStream::pair()?;
    ours.set_read_timeout(Some(TIMEOUT))?;
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(OwnedFd::from(theirs));
    let mut child = command.spawn()?;
    drop(command);
    let mut output = Vec::new();
    let read = ours.take(OUTPUT_BYTES_MAX).read_to_end(&mut output);
    let _ = child.kill();
    let status = child.wait().map_or_else(|it| it.to_string(), |it| it.to_string());
    Ok(match read {
        Err(error) if error.kind() == ErrorKind::WouldBlock => format!("no answer in {TIMEOUT:?}"),
        _ => format!("{status} {}", String::from_utf8_lossy(&output)),
    })
}

/// Plays the launcher's part.
pub(crate) fn answer(folder: &Path) -> Refusal {
    if env::var_os(TRACED).is_some() {
        let _ = fs::write(folder.join(ANSWER), Clock::Wall.host_now().to_string());
        std::process::exit(0);
    }
    let mut again = Command::new("/proc/self/exe");
    again.args(crate::loader_arguments());
    let refusal = launch::execute(folder, again.args(env::args_os().skip(1)).env(TRACED, "1"));
    let _ = fs::write(folder.join(ANSWER), format!("{}\n{}", refusal.what, refusal.remedy));
    refusal
}
