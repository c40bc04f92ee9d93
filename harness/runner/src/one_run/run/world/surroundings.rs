//! Properties of this process and machine that reach the programs in a world.

use std::collections::BTreeMap;
use std::fs;

use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit};
use nix::unistd::geteuid;
use tribunal_world::base_environment;

/// Limits of which a world inherits the hard value, each with its flag of `ulimit`.
const HARD_LIMITS: [(Resource, &str); 2] =
    [(Resource::RLIMIT_NOFILE, "-Hn"), (Resource::RLIMIT_STACK, "-Hs")];
/// The same for the soft value.
const SOFT_LIMITS: [(Resource, &str); 5] = [
    (Resource::RLIMIT_AS, "-v"),
    (Resource::RLIMIT_DATA, "-d"),
    (Resource::RLIMIT_FSIZE, "-f"),
    (Resource::RLIMIT_MEMLOCK, "-l"),
    (Resource::RLIMIT_NPROC, "-u"),
];

/// Values by their names in a sentence. Variables that a folder names may be secret, and are left
/// out.
pub(super) fn current() -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    for (name, value) in base_environment() {
        all.insert(format!("the variable {}", name.display()), value.display().to_string());
    }
    let hard = HARD_LIMITS.map(|(limit, flag)| (flag, getrlimit(limit).unwrap_or_default().1));
    let soft = SOFT_LIMITS.map(|(limit, flag)| (flag, getrlimit(limit).unwrap_or_default().0));
    for (flag, value) in hard.into_iter().chain(soft).filter(|it| it.1 != RLIM_INFINITY) {
        all.insert(format!("`ulimit {flag}`"), value.to_string());
    }
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let processors = read("/proc/cpuinfo");
    let model = processors.lines().find_map(|it| it.strip_prefix("model name")?.split_once(": "));
    all.extend(model.map(|(_, name)| ("the processor".into(), name.into())));
    all.insert("the kernel".into(), read("/proc/sys/kernel/osrelease").trim().into());
    all.insert("the user".into(), geteuid().to_string());
    all
}
