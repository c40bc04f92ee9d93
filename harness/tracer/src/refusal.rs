//! Reasons for which a program cannot be traced, with their remedies.

use std::fmt::{self, Display};
use std::fs;

use nix::errno::Errno;

/// Reason for which a program cannot be started under a tracer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// Cause, as a clause.
    pub what: String,
    /// Advice for the user. Tribunal never applies it.
    pub remedy: String,
}

impl Refusal {
    pub(crate) fn new(what: impl Into<String>, remedy: &str) -> Self {
        Self { what: what.into(), remedy: remedy.to_owned() }
    }

    pub(crate) fn of_start(error: impl Display) -> Self {
        let remedy = "check the limits on processes, open files and memory (`ulimit -a`)";
        Self::new(format!("the tracer did not start: {error}"), remedy)
    }

    /// Explains why a tracer could not attach to this process.
    pub(crate) fn of_attach(error: Errno) -> Self {
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        Self::diagnose(
            error,
            &read("/proc/self/status"),
            &read("/proc/sys/kernel/yama/ptrace_scope"),
        )
    }

    fn diagnose(error: Errno, status: &str, scope: &str) -> Self {
        let has = |name| field(status, name).is_some_and(|it| it != "0");
        let (cause, remedy) = match scope.trim() {
            _ if has("TracerPid:") => {
                ("the process is already traced", "run Tribunal without strace or a debugger")
            }
            "2" => {
                ("kernel.yama.ptrace_scope is 2", "run `sudo sysctl -w kernel.yama.ptrace_scope=1`")
            }
            "3" => (
                "kernel.yama.ptrace_scope is 3",
                "set kernel.yama.ptrace_scope=1 in /etc/sysctl.d, and restart the machine",
            ),
            _ if has("Seccomp:") => (
                "a seccomp filter is active",
                "allow ptrace in the container or service, as with `docker run --cap-add SYS_PTRACE`",
            ),
            _ => (
                "a security module or an emulator may forbid it",
                "allow ptrace for Tribunal in AppArmor or SELinux, and use no emulator",
            ),
        };
        Self::new(format!("ptrace failed with {error:?}: {cause}"), remedy)
    }
}

impl Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}; {}", self.what, self.remedy)
    }
}

impl std::error::Error for Refusal {}

/// Value of the line that begins with `name` in a file of `/proc`.
pub(crate) fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_attach_names_its_cause() {
        for (status, scope, expected) in [
            ("TracerPid:\t7\nSeccomp:\t2", "2\n", "already traced"),
            ("TracerPid:\t0\nSeccomp:\t2", "2\n", "sysctl -w"),
            ("", "3\n", "restart the machine"),
            ("Seccomp:\t2", "1\n", "seccomp"),
            ("Seccomp:\t0", "", "AppArmor"),
        ] {
            let text = Refusal::diagnose(Errno::EPERM, status, scope).to_string();
            assert!(text.contains(expected), "{text}");
        }
    }
}
