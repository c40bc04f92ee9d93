//! Causes for which a machine refuses namespaces, and their remedies.

use std::io;

use nix::errno::Errno;

/// Failed step of the set-up.
#[derive(Debug)]
pub struct Refusal {
    step: Step,
    error: io::Error,
}

/// Step of the set-up.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    /// Creating a namespace; the name is that in `/proc/sys/user`.
    Namespace(&'static str),
    /// Creating a network device; the name is that of its kernel module.
    Device(&'static str),
    /// Mounting `/proc` in a pid namespace.
    MountProc,
    /// Any other action, as a verb with its object.
    Other(&'static str),
}

impl Step {
    /// Function that turns an error into the refusal of this step.
    pub fn failed<E: Into<io::Error>>(self) -> impl Fn(E) -> Refusal {
        move |error| Refusal { step: self, error: error.into() }
    }
}

impl Refusal {
    /// Cause and remedy on this machine.
    pub fn explain(&self) -> (String, String) {
        self.explain_with(&|file| std::fs::read_to_string(file).unwrap_or_default())
    }

    fn explain_with(&self, read: &dyn Fn(&str) -> String) -> (String, String) {
        let action = match self.step {
            Step::Namespace(kind) => format!("create a {kind} namespace"),
            Step::Device(kind) => format!("create a {kind} device"),
            Step::MountProc => "mount /proc in a pid namespace".into(),
            Step::Other(action) => action.into(),
        };
        let (cause, remedy) = self.cause(read);
        (format!("cannot {action}: {cause}"), format!("{remedy}, or use --cluster process"))
    }

    fn cause(&self, read: &dyn Fn(&str) -> String) -> (String, String) {
        let errno = Errno::from_raw(self.error.raw_os_error().unwrap_or(0));
        let is = |name: &str, value| read(&format!("/proc/sys/kernel/{name}")).trim() == value;
        let (cause, remedy) = match (self.step, errno) {
            (Step::Namespace(kind), Errno::ENOSPC | Errno::EUSERS) => {
                let limit = format!("user.max_{kind}_namespaces");
                let remedy = format!("run `sudo sysctl -w {limit}=16384`");
                return (format!("the limit {limit} is reached"), remedy);
            }
            (Step::Device(kind), Errno::EOPNOTSUPP) => {
                let remedy = format!("run `sudo modprobe {kind}`");
                return (format!("the kernel lacks the module {kind}"), remedy);
            }
            (Step::Namespace(_), Errno::EINVAL | Errno::ENOSYS) => {
                ("the kernel lacks such namespaces", "use another kernel")
            }
            (_, Errno::EAGAIN) => ("too many processes run", "raise `ulimit -u`"),
            (_, Errno::EMFILE) => ("too many files are open", "raise `ulimit -n`"),
            (_, errno) if !matches!(errno, Errno::EPERM | Errno::EACCES) => {
                return (self.error.to_string(), "see `tribunal help troubleshooting`".into());
            }
            (Step::MountProc, _) => (
                "parts of /proc are hidden, as in a container",
                "start the container with `--security-opt systempaths=unconfined`",
            ),
            (Step::Namespace("user"), _) if is("unprivileged_userns_clone", "0") => (
                "kernel.unprivileged_userns_clone is 0",
                "run `sudo sysctl -w kernel.unprivileged_userns_clone=1`",
            ),
            (Step::Namespace("user"), _) if read("/proc/self/status").contains("Seccomp:\t2") => (
                "a seccomp filter forbids it, as in a container",
                "start the container with `--security-opt seccomp=unconfined --security-opt \
                 apparmor=unconfined --security-opt systempaths=unconfined`",
            ),
            _ if is("apparmor_restrict_unprivileged_userns", "1") => (
                "AppArmor restricts user namespaces, as on Ubuntu since 24.04",
                "run `sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0`, or install \
                 the profile in `tribunal help troubleshooting`",
            ),
            _ => (
                "a security module, a container or a chroot forbids it",
                "see `tribunal help troubleshooting`",
            ),
        };
        (cause.into(), remedy.into())
    }
}

impl From<Refusal> for io::Error {
    fn from(refusal: Refusal) -> io::Error {
        let (what, remedy) = refusal.explain();
        io::Error::other(format!("{what}; {remedy}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cause_gets_its_remedy() {
        let (user, net, nothing) = (Step::Namespace("user"), Step::Namespace("net"), ("", ""));
        let apparmor = ("apparmor_restrict_unprivileged_userns", "1\n");
        for (step, errno, (file, text), expected) in [
            (net, Errno::EPERM, apparmor, "restrict_unprivileged_userns=0"),
            (net, Errno::ENOSPC, apparmor, "user.max_net_namespaces="),
            (user, Errno::EPERM, ("userns_clone", "0\n"), "unprivileged_userns_clone=1"),
            (user, Errno::EPERM, ("status", "Seccomp:\t2\n"), "seccomp=unconfined"),
            (user, Errno::EPERM, nothing, "see `tribunal help troubleshooting`"),
            (Step::MountProc, Errno::EPERM, apparmor, "systempaths=unconfined"),
            (Step::Device("veth"), Errno::EOPNOTSUPP, nothing, "modprobe veth"),
        ] {
            let read = |path: &str| if path.ends_with(file) { text } else { "" }.to_owned();
            let (what, remedy) = step.failed()(errno).explain_with(&read);
            assert!(remedy.contains(expected), "{what}; {remedy}");
        }
    }
}
