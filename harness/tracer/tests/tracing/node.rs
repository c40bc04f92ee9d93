//! Node under test, and its processes.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
pub(crate) use tribunal_sampling::skip;
use tribunal_tracer::{Clock, Control, Needs};

pub(crate) const SECOND: i64 = 1_000_000_000;
pub(crate) const HOUR: i64 = 3600 * SECOND;
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
pub(crate) const ALL: Needs = Needs { clocks: true, timeouts: true, syncs: true, sends: true };
pub(crate) const SYNCS: Needs = Needs { clocks: false, timeouts: false, syncs: true, sends: false };

pub(crate) fn now(id: i64) -> i64 {
    let time = nix::time::ClockId::from_raw(id as i32).now().unwrap();
    time.tv_sec() * SECOND + time.tv_nsec()
}

pub(crate) fn test_program() -> PathBuf {
    std::env::current_exe().unwrap()
}

#[track_caller]
pub(crate) fn until(mut condition: impl FnMut() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < TIMEOUT, "the condition stayed false");
        std::thread::park_timeout(Duration::from_millis(1));
    }
}

/// Whether tracers may copy descriptors. Containers often forbid it.
pub(crate) fn may_copy_descriptors() -> bool {
    // SAFETY: the arguments are numbers.
    let result =
        nix::errno::Errno::result(unsafe { libc::syscall(libc::SYS_pidfd_getfd, -1, 0, 0) });
    result == Err(nix::errno::Errno::EBADF)
}

/// Value of a line of `/proc/PID/status`; empty if the process is gone.
pub(crate) fn status(pid: i32, name: &str) -> String {
    let text = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    text.lines().find_map(|it| it.strip_prefix(name)).unwrap_or_default().trim().to_owned()
}

pub(crate) struct Node {
    pub(crate) control: Control,
    pub(crate) folder: tempfile::TempDir,
}

impl Node {
    /// `None` if the machine forbids tracing.
    pub(crate) fn new(needs: Needs) -> Option<Self> {
        if let Err(refusal) = tribunal_tracer::probe(Command::new(test_program())) {
            assert!(refusal.what.starts_with("ptrace failed"), "{refusal}");
            skip(&refusal.what);
            return None;
        }
        let folder = tempfile::tempdir().unwrap();
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o700)).unwrap();
        Some(Self { control: Control::create(folder.path(), needs).unwrap(), folder })
    }

    /// Command that still lacks the program.
    pub(crate) fn launcher(&self) -> Command {
        let mut command = Command::new(test_program());
        command.arg("launch").arg(self.folder.path()).arg("--").current_dir(&self.folder);
        command
    }

    pub(crate) fn start(&self) -> Process {
        Process::start(self.launcher())
    }

    pub(crate) fn jump_both(&self, by_ns: i64) {
        self.control.jump(Clock::Wall, by_ns);
        self.control.jump(Clock::Monotonic, by_ns);
    }

    pub(crate) fn has_gap(&self, text: &str) -> bool {
        self.control.gaps().iter().any(|it| it.what.contains(text) && it.concerns_clocks)
    }
}

pub(crate) struct Process {
    pub(crate) child: Child,
    stream: BufReader<UnixStream>,
}

impl Process {
    pub(crate) fn start(mut launcher: Command) -> Self {
        let (ours, theirs) = UnixStream::pair().unwrap();
        ours.set_read_timeout(Some(TIMEOUT)).unwrap();
        let theirs = OwnedFd::from(theirs);
        launcher.arg(test_program()).arg(crate::program::FLAG);
        let child = launcher.stdin(theirs.try_clone().unwrap()).stdout(theirs).spawn().unwrap();
        drop(launcher);
        let mut process = Self { child, stream: BufReader::new(ours) };
        process.ping();
        process
    }

    pub(crate) fn pid(&self) -> i32 {
        self.child.id() as i32
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.pid()), signal).unwrap();
    }

    pub(crate) fn tell(&mut self, command: &str) {
        self.stream.get_mut().write_all(format!("{command}\n").as_bytes()).unwrap();
    }

    #[track_caller]
    pub(crate) fn answer(&mut self) -> i64 {
        let mut line = String::new();
        self.stream.read_line(&mut line).unwrap();
        line.trim().parse().unwrap()
    }

    #[track_caller]
    pub(crate) fn ask(&mut self, command: &str) -> i64 {
        self.tell(command);
        self.answer()
    }

    /// Checks that the main thread runs under its first id, and that no other answer came first.
    #[track_caller]
    pub(crate) fn ping(&mut self) {
        assert_eq!(self.ask(&format!("call {}", libc::SYS_getpid)), i64::from(self.pid()));
    }

    /// Gives a command, and waits until it blocks.
    pub(crate) fn begin(&mut self, command: &str) {
        self.tell(command);
        until(|| {
            let call = fs::read_to_string(format!("/proc/{}/syscall", self.pid())).unwrap();
            let is_in_command =
                !["0 0x0 ", "1 0x1 ", "running"].iter().any(|it| call.starts_with(it));
            is_in_command && status(self.pid(), "State:").starts_with('S')
        });
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
