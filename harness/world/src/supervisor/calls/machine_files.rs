//! Texts for the files of `/proc` and `/sys` whose real contents differ between runs.

use std::fs::File;
use std::io::Read;

use nix::unistd::Pid;
use tribunal_history::Random;
use tribunal_tracer::Clock;

use super::machine::MEMORY;
use super::time::CLOCK_TICK;
use crate::ids::SECOND;
use crate::supervisor::World;
use crate::supervisor::call::Call;

/// Number of bytes that are read of a real file.
const TEXT_MAX: u64 = 1 << 20;
/// Pages that every process seems to have mapped, and to have in memory.
const PAGES: (u64, u64) = (65_536, 8_192);

impl World {
    /// Text to show for a file; `None` if the program may read the real one.
    pub(in crate::supervisor) fn machine_file(
        &mut self,
        call: &Call,
        path: &str,
    ) -> Option<String> {
        let processors = self.processors_of(call);
        if let Some(name) = path.strip_prefix("/sys/") {
            return device_file(name, path, processors);
        }
        let now = self.node_time(call.host, Clock::Monotonic);
        let (uptime, ticks) = (now / SECOND, now % SECOND / CLOCK_TICK);
        let booted =
            (self.clocks.origin(Clock::Wall) - self.clocks.origin(Clock::Monotonic)) / SECOND;
        Some(match path.strip_prefix("/proc/")? {
            "stat" => {
                let times = format!("1 0 1 {uptime}00 0 0 0 0 0 0");
                let each = (0..processors).map(|it| format!("cpu{it} {times}\n"));
                let each = each.collect::<Vec<_>>().concat();
                format!("cpu  {times}\n{each}ctxt 1\nbtime {booted}\nprocesses 1\n")
            }
            "uptime" => format!("{uptime}.{ticks:02} {uptime}.{ticks:02}\n"),
            "loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            "meminfo" => replace_fields(&read(path)?, |name| match name {
                "MemTotal" | "CommitLimit" => Some(format!("{} kB", MEMORY >> 10)),
                "MemFree" | "MemAvailable" => Some(format!("{} kB", MEMORY >> 11)),
                _ => (!name.starts_with("Huge")).then(|| "0 kB".to_owned()),
            }),
            "cpuinfo" => {
                let real = read(path)?;
                let first = real.split("\n\n").next()?;
                (0..processors).map(|number| processor_info(first, number)).collect()
            }
            "diskstats" | "locks" | "cgroups" => String::new(),
            "vmstat" | "interrupts" | "softirqs" | "schedstat" | "zoneinfo" | "sys/fs/file-nr"
            | "pressure/cpu" | "pressure/io" | "pressure/memory" => without_counts(&read(path)?),
            "sys/kernel/hostname" => format!("{}\n", call.host),
            "sys/kernel/random/uuid" => uuid(&mut self.process(call.process).random),
            "sys/kernel/random/boot_id" => {
                let host = self.branches.first_seed.child_at("host", call.host.0.into());
                uuid(&mut host.child_at("boot", self.census(call.host).boots).random())
            }
            other => match other.rsplit_once("/net/") {
                // The real list has only its heading.
                Some((_, name)) => {
                    let rows = self.socket_rows(call.host, name)?;
                    read(path)? + &rows
                }
                None => return self.process_file(path, processors),
            },
        })
    }

    fn process_file(&mut self, path: &str, processors: u32) -> Option<String> {
        let mut parts = path.rsplit('/');
        let (name, id) = (parts.next()?, Pid::from_raw(parts.next()?.parse().ok()?));
        let process = self.threads.get(&id).map(|it| &self.processes[&it.process]);
        // In truth each is stopped by the supervisor.
        let state = process.zip(self.threads.get(&id)).map(|(process, thread)| match thread.call {
            _ if process.is_paused || process.is_stopped => "T (stopped)",
            Some(call) if !call.is_first && call.number != libc::SYS_sched_yield => "S (sleeping)",
            _ => "R (running)",
        });
        let busy = self.threads.get(&id).map_or(0, |thread| match path.contains("/task/") {
            true => thread.busy,
            false => self.busy_time(thread.process),
        });
        let started = (self.clocks.origin(Clock::Monotonic) + process.map_or(0, |it| it.started))
            / CLOCK_TICK;
        let (mapped, resident) = PAGES;
        Some(match name {
            "stat" => {
                let text = read(path)?;
                let (name, fields) = text.trim_end().rsplit_once(") ")?;
                let [busy, started, mapped, resident] =
                    [(busy / CLOCK_TICK) as u64, started as u64, mapped << 12, resident]
                        .map(|it| it.to_string());
                // The numbers are those of the manual page proc_pid_stat(5).
                let fields = (3..).zip(fields.split(' ')).map(|(number, real)| match number {
                    3 => state.map_or(real, |it| &it[..1]),
                    4..=6 | 20 | 25..=28 | 38 | 45.. if id.as_raw() != 1 => real,
                    14 => &busy,
                    22 => &started,
                    23 => &mapped,
                    24 => &resident,
                    _ => "0",
                });
                format!("{name}) {}\n", fields.collect::<Vec<_>>().join(" "))
            }
            "statm" => format!("{mapped} {resident} 0 0 0 {resident} 0\n"),
            "status" => replace_fields(&read(path)?, |name| match name {
                "State" => state.map(str::to_owned),
                "VmPeak" | "VmSize" => Some(format!("{} kB", mapped * 4)),
                "VmHWM" | "VmRSS" | "RssAnon" => Some(format!("{} kB", resident * 4)),
                "Cpus_allowed" => Some(format!("{:x}", (1 << processors) - 1)),
                "Cpus_allowed_list" => Some(numbers_of(processors)),
                "SigQ" => Some("0/1024".to_owned()),
                "TracerPid" | "FDSize" => Some("0".to_owned()),
                _ if name.ends_with("ctxt_switches") => Some("0".to_owned()),
                _ => (name.starts_with("Vm") || name.starts_with("Rss")).then(|| "0 kB".to_owned()),
            }),
            "io" | "sched" | "schedstat" | "oom_score" => without_counts(&read(path)?),
            "smaps" | "smaps_rollup" | "numa_maps" => String::new(),
            "cgroup" => "0::/\n".to_owned(),
            "mounts" => "world / tmpfs rw 0 0\n".to_owned(),
            "mountinfo" => "1 1 0:1 / / rw - tmpfs world rw\n".to_owned(),
            _ => return None,
        })
    }
}

/// Entry of `/proc/cpuinfo` for the processor with this number.
fn processor_info(real: &str, number: u32) -> String {
    let value_of = |name: &str| match name {
        "cpu MHz" | "bogomips" => Some("2000.00".to_owned()),
        "processor" | "core id" if number > 0 => Some(number.to_string()),
        _ => None,
    };
    replace_fields(real, value_of) + "\n"
}

/// Numbers of this many processors, as the kernel lists them.
fn numbers_of(processors: u32) -> String {
    if processors == 1 { "0".to_owned() } else { format!("0-{}", processors - 1) }
}

fn device_file(name: &str, path: &str, processors: u32) -> Option<String> {
    if matches!(name.strip_prefix("devices/system/cpu/"), Some("online" | "possible" | "present")) {
        return Some(numbers_of(processors) + "\n");
    }
    // Runtimes use fewer processors if the real machine has a quota.
    if processors > 1 && name.starts_with("fs/cgroup/") {
        match name.rsplit('/').next()? {
            "cpu.max" => return Some("max 100000\n".to_owned()),
            "cpu.cfs_quota_us" => return Some("-1\n".to_owned()),
            _ => {}
        }
    }
    let counters = ["stat", ".current", ".pressure", ".events", "usage", "usage_in_bytes", "_freq"];
    counters
        .iter()
        .find(|it| name.ends_with(**it))
        .and_then(|_| read(path))
        .map(|it| without_counts(&it))
}

fn read(path: &str) -> Option<String> {
    // These files tell no size, so `fs::read` would begin with many tiny reads.
    let mut bytes = Vec::with_capacity(4096);
    File::open(path).ok()?.take(TEXT_MAX).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// Replaces values in lines of the form `name: value`.
fn replace_fields(text: &str, value_of: impl Fn(&str) -> Option<String>) -> String {
    let replaced = |line: &str| {
        let (name, _) = line.split_once(':')?;
        Some(format!("{name}:\t{}\n", value_of(name.trim())?))
    };
    text.lines().map(|line| replaced(line).unwrap_or_else(|| format!("{line}\n"))).collect()
}

/// Replaces each number by 0.
fn without_counts(text: &str) -> String {
    let word = |word: &str| match word.split_once('=') {
        Some((name, _)) => format!("{name}=0"),
        None if word.parse::<f64>().is_ok() => "0".to_owned(),
        None => word.to_owned(),
    };
    text.lines()
        .map(|it| it.split_whitespace().map(word).collect::<Vec<_>>().join(" ") + "\n")
        .collect()
}

fn uuid(random: &mut Random) -> String {
    let [a, b, c, d, e] = [32, 16, 12, 12, 48].map(|bits| random.below(1 << bits));
    format!("{a:08x}-{b:04x}-4{c:03x}-8{d:03x}-{e:012x}\n")
}
