//! Facts about threads that the supervisor reads from `/proc`.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::unistd::Pid;

use super::memory::Memory;
use crate::layout::split_temporary;

/// Text of a file with lines such as `PPid: 7`; empty if its thread has ended.
pub(super) struct Fields(String);

impl Fields {
    pub(super) fn read(id: Pid, name: &str) -> Fields {
        let mut bytes = [0; 4096];
        let read = File::open(format!("/proc/{id}/{name}")).and_then(|mut it| it.read(&mut bytes));
        Fields(String::from_utf8_lossy(&bytes[..read.unwrap_or(0)]).into_owned())
    }

    /// Value after a name such as `"\nPPid:"`.
    pub(super) fn number(&self, name: &str, radix: u32) -> Option<u64> {
        let (_, rest) = self.0.split_once(name)?;
        u64::from_str_radix(rest.split_whitespace().next()?, radix).ok()
    }

    /// Rest of the line after a name.
    pub(super) fn text(&self, name: &str) -> Option<&str> {
        Some(self.0.split_once(name)?.1.lines().next()?.trim())
    }

    pub(super) fn process(&self, name: &str) -> Option<Pid> {
        self.number(name, 10).map(|it| Pid::from_raw(it as i32))
    }
}

/// Real state of a thread.
pub(super) struct Activity {
    pub(super) is_running: bool,
    pub(super) is_asleep: bool,
    pub(super) is_zombie: bool,
    /// Processor time so far.
    pub(super) used: Duration,
}

impl Activity {
    pub(super) fn of(id: Pid) -> Option<Activity> {
        let text = Fields::read(id, &format!("task/{id}/stat")).0;
        let fields: Vec<_> = text.rsplit_once(") ")?.1.split(' ').collect();
        let hundredths: u64 = fields.get(11..13)?.iter().flat_map(|it| it.parse::<u64>()).sum();
        Some(Activity {
            is_running: fields[0] == "R",
            is_asleep: matches!(fields[0], "S" | "D"),
            is_zombie: fields[0] == "Z",
            used: Duration::from_millis(10 * hundredths),
        })
    }
}

/// Path by which the supervisor reaches the file that a thread names in a call like `openat`.
pub(super) fn path_at(id: Pid, folder: i32, text_at: u64) -> nix::Result<PathBuf> {
    let path = if text_at == 0 { PathBuf::new() } else { Memory(id).path(text_at)? };
    if let Some(descriptor) = own_descriptor(&path) {
        return Ok(PathBuf::from(format!("/proc/{id}/fd")).join(descriptor));
    }
    if split_temporary(&path).is_some() {
        return Ok(
            Path::new(&format!("/proc/{id}/root")).join(path.iter().skip(1).collect::<PathBuf>())
        );
    }
    let base = PathBuf::from(match folder {
        libc::AT_FDCWD => format!("/proc/{id}/cwd"),
        _ => format!("/proc/{id}/fd/{folder}"),
    });
    Ok(if path.as_os_str().is_empty() { base } else { base.join(path) })
}

/// Number in a path such as `/dev/fd/3`, which would otherwise name a descriptor of the supervisor.
fn own_descriptor(path: &Path) -> Option<&Path> {
    match path.to_str()? {
        "/dev/stdin" => Some(Path::new("0")),
        "/dev/stdout" => Some(Path::new("1")),
        "/dev/stderr" => Some(Path::new("2")),
        _ => ["/dev/fd", "/proc/self/fd"].iter().find_map(|it| path.strip_prefix(it).ok()),
    }
}

/// Device, inode and offset of an address, if it lies in shared memory.
pub(super) fn shared_place(id: Pid, address: u64) -> Option<[u64; 3]> {
    let maps = fs::read(format!("/proc/{id}/maps")).ok()?;
    let hex = |text: &str| u64::from_str_radix(text, 16).ok();
    String::from_utf8_lossy(&maps).lines().find_map(|line| {
        let mut fields = line.split(' ');
        let (start, end) = fields.next()?.split_once('-')?;
        fields.next().filter(|access| access.ends_with('s'))?;
        let range = Some(hex(start)?..hex(end)?).filter(|it| it.contains(&address))?;
        let offset = hex(fields.next()?)? + (address - range.start);
        Some([hex(&fields.next()?.replace(':', ""))?, fields.next()?.parse().ok()?, offset])
    })
}
