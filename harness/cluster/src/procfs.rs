//! Information about processes from `/proc`, on Linux.

use std::os::unix::fs::DirEntryExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

/// Longest wait for a process to complete an `exec`.
const EXEC_TIMEOUT: Duration = Duration::from_secs(1);

/// A process id with the start time of the process. Unlike the id alone, this pair is not reused
/// within a boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Identity {
    /// Process id.
    pub pid: u32,
    /// Start time, in clock ticks since the machine booted.
    pub start_time: u64,
}

impl Identity {
    /// Process that has this id now, if there is one.
    pub fn of(pid: u32) -> Option<Identity> {
        Some(Identity { pid, start_time: Stat::read(pid)?.start_time })
    }

    /// Whether this process still runs. A zombie does not.
    pub fn is_running(self) -> bool {
        Stat::read(self.pid)
            .is_some_and(|stat| stat.start_time == self.start_time && !stat.has_ended())
    }
}

/// Fields of `/proc/<pid>/stat` that this crate uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stat {
    /// State letter: `R`, `S`, `D`, `T`, `Z`, …
    pub(crate) state: char,
    /// Id of the parent.
    pub parent: u32,
    /// Id of the process group.
    pub(crate) group: u32,
    pub(crate) start_time: u64,
}

impl Stat {
    /// Fields of a process; `None` if there is no such process.
    pub fn read(pid: u32) -> Option<Stat> {
        Stat::parse(&stat_text(pid)?)
    }

    fn parse(text: &str) -> Option<Stat> {
        let mut fields = stat_fields(text)?;
        let state = fields.next()?.chars().next()?;
        // proc_pid_stat(5): state, parent and group are fields 3 to 5, the start time is 22.
        let parent = fields.next()?.parse().ok()?;
        let group = fields.next()?.parse().ok()?;
        let start_time = fields.nth(16)?.parse().ok()?;
        Some(Stat { state, parent, group, start_time })
    }

    /// Whether the process is a zombie.
    pub const fn has_ended(self) -> bool {
        matches!(self.state, 'Z' | 'X')
    }

    /// Whether a signal or a tracer has stopped the process.
    pub const fn is_stopped(self) -> bool {
        matches!(self.state, 'T' | 't')
    }
}

fn stat_text(pid: u32) -> Option<String> {
    let bytes = std::fs::read(format!("/proc/{pid}/stat")).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// Fields from the third on. They follow the last closing parenthesis, because the process name may
/// contain parentheses.
fn stat_fields(text: &str) -> Option<impl Iterator<Item = &str>> {
    Some(text.rsplit_once(')')?.1.split_ascii_whitespace())
}

/// Id of the machine's current boot, if it has one.
pub(crate) fn boot_id() -> Option<String> {
    let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(id.trim().to_owned())
}

/// PID namespace of this process, such as `pid:[4026531836]`; empty if it is unknown.
pub(crate) fn namespace() -> String {
    let link = std::fs::read_link("/proc/self/ns/pid").unwrap_or_default();
    link.to_string_lossy().into_owned()
}

/// Variable in the environment that a process was started with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Variable {
    Value(String),
    Absent,
    /// The environment is empty or belongs to another user, or the process has ended.
    Unreadable,
}

pub(crate) fn variable(pid: u32, name: &str) -> Variable {
    let bytes = environment(pid).unwrap_or_default();
    if bytes.is_empty() {
        return Variable::Unreadable;
    }
    let prefix = format!("{name}=");
    bytes
        .split(|byte| *byte == 0)
        .find_map(|entry| entry.strip_prefix(prefix.as_bytes()))
        .map_or(Variable::Absent, |value| {
            Variable::Value(String::from_utf8_lossy(value).into_owned())
        })
}

/// Environment of a process. During an `exec` the kernel gives nothing or a part of it, so this
/// reads again for up to [`EXEC_TIMEOUT`].
#[expect(clippy::disallowed_methods, reason = "no event tells the end of an `exec`")]
fn environment(pid: u32) -> Option<Vec<u8>> {
    let deadline = Instant::now() + EXEC_TIMEOUT;
    loop {
        let bytes = std::fs::read(format!("/proc/{pid}/environ")).ok()?;
        let is_whole = match Image::of(pid) {
            Some(Image::Loaded { environment_bytes }) => bytes.len() as u64 == environment_bytes,
            // Some sandboxes give no addresses for any process.
            Some(Image::Loading) => Image::of(std::process::id()) == Some(Image::Loading),
            None => true,
        };
        if is_whole || Instant::now() >= deadline {
            return Some(bytes);
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// State of the program in the memory of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Image {
    Loading,
    Loaded { environment_bytes: u64 },
}

impl Image {
    /// `None` for a thread of the kernel, a process that has ended, and hidden addresses.
    fn of(pid: u32) -> Option<Image> {
        Image::parse(&stat_text(pid)?)
    }

    fn parse(text: &str) -> Option<Image> {
        let field = |number: usize| stat_fields(text)?.nth(number - 3)?.parse::<u64>().ok();
        // proc_pid_stat(5). `exec` sets the start of the code after the ends of the environment.
        let (memory, code, start, end) = (field(23)?, field(26)?, field(50)?, field(51)?);
        match code {
            _ if memory == 0 => None,
            0 => Some(Image::Loading),
            // The reader may not trace the process, but new kernels can still give it `environ`.
            1 => None,
            _ => Some(Image::Loaded { environment_bytes: end.saturating_sub(start) }),
        }
    }
}

/// Command name of a process, for messages.
pub fn name(pid: u32) -> String {
    let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    name.trim().to_owned()
}

/// Whether a process is the tracer of a node. A pause spares it, because a traced process stops
/// only when its tracer delivers the signal.
pub fn is_tracer(pid: u32) -> bool {
    name(pid) == tribunal_tracer::TRACER_NAME
}

/// Id of each process, with the inode of its folder. A later process with that id gets another.
pub(crate) fn folders() -> impl Iterator<Item = (u32, u64)> {
    let entries = std::fs::read_dir(PathBuf::from("/proc")).into_iter().flatten().flatten();
    entries.filter_map(|entry| Some((entry.file_name().to_str()?.parse().ok()?, entry.ino())))
}

/// Ids of all processes, in ascending order.
pub fn every_pid() -> Vec<u32> {
    let mut pids: Vec<u32> = folders().map(|(pid, _)| pid).collect();
    pids.sort();
    pids
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_name_may_contain_parentheses() {
        let text = "42 (a) b (c)) S 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 4711 20";
        assert_eq!(
            Stat::parse(text),
            Some(Stat { state: 'S', parent: 1, group: 2, start_time: 4711 })
        );
        assert_eq!(Stat::parse("42 (a) S 1 2"), None);
        assert_eq!(Stat::parse(""), None);
    }

    #[test]
    fn a_variable_is_read_while_the_process_calls_exec() {
        let mut command = std::process::Command::new("env");
        command.args(["env"; 100]).args(["sleep", "60"]).env("THE_MARK", "kept");
        let mut child = command.spawn().unwrap();
        let (pid, kept) = (child.id(), Variable::Value("kept".into()));
        let runs = || Stat::read(pid).is_some_and(|stat| !stat.has_ended());
        let readings = std::iter::from_fn(|| {
            (name(pid) != "sleep" && runs()).then(|| variable(pid, "THE_MARK"))
        });
        // Until its first `exec`, the child has the environment of this process.
        let wrong = readings.skip_while(|it| *it == Variable::Absent).find(|it| *it != kept);
        let last = variable(pid, "THE_MARK");
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!((wrong, last), (None, kept));
    }

    #[test]
    fn hidden_addresses_give_no_size_of_the_environment() {
        let image = |code, ends| {
            let (before, between) = ("0 ".repeat(20), "0 ".repeat(23));
            Image::parse(&format!("7 (a) {before}4096 0 0 {code} {between}{ends} 0"))
        };
        assert_eq!(image(8192, "100 130"), Some(Image::Loaded { environment_bytes: 30 }));
        assert_eq!(image(1, "0 0"), None);
    }

    #[test]
    fn this_process_is_running_and_listed() {
        let me = Identity::of(std::process::id()).unwrap();
        assert!(me.is_running());
        assert!(!Identity { start_time: me.start_time + 1, ..me }.is_running());
        assert!(every_pid().contains(&me.pid));
        assert!(boot_id().is_some_and(|id| id.len() == 36));
    }
}
