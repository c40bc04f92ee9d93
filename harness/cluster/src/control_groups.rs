//! Control groups of this process, in which the kernel counts and limits resources.

use std::path::{Path, PathBuf};

/// Mount point of the control groups.
const MOUNT: &str = "/sys/fs/cgroup";

/// Folders of this process's control groups that may contain files of `controller` (`pids`,
/// `memory`): the process's own group first, then its ancestors.
pub(crate) fn folders(controller: &str) -> Vec<PathBuf> {
    let groups = std::fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    folders_in(&groups, controller, Path::new(MOUNT))
}

/// Parses `/proc/self/cgroup`. As cgroups(7) describes, a line is `0::/path` in version 2 and
/// `number:controllers:/path` in version 1, where each controller has its own mount.
fn folders_in(groups: &str, controller: &str, mount: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for line in groups.lines() {
        let mut fields = line.splitn(3, ':');
        let (Some(_), Some(controllers), Some(path)) =
            (fields.next(), fields.next(), fields.next())
        else {
            continue;
        };
        let root = match controllers {
            "" => mount.to_owned(),
            some if some.split(',').any(|one| one == controller) => mount.join(controller),
            _ => continue,
        };
        // The path of a group outside this process's cgroup namespace begins with `/..`. The
        // resulting folder has no controller files, so callers skip it.
        let own = root.components().chain(Path::new(path.trim_start_matches('/')).components());
        let own: PathBuf = own.collect();
        let above = own.ancestors().take_while(|folder| folder.starts_with(&root));
        found.extend(above.map(Path::to_path_buf));
    }
    found
}

/// Number after `name` in a file with lines of the form `name number`.
pub(crate) fn counter(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.trim().parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_of_both_versions_are_found_with_their_ancestors() {
        let of = |groups, controller| -> Vec<String> {
            let found = folders_in(groups, controller, Path::new("/m"));
            found.iter().map(|folder| folder.display().to_string()).collect()
        };
        assert_eq!(of("0::/a/b\n", "pids"), ["/m/a/b", "/m/a", "/m"]);
        assert_eq!(of("0::/\n", "pids"), ["/m"]);
        let old = "4:memory:/x\n3:cpu,pids:/y\nnonsense\n";
        assert_eq!(of(old, "pids"), ["/m/pids/y", "/m/pids"]);
        assert_eq!(of(old, "memory"), ["/m/memory/x", "/m/memory"]);
    }

    #[test]
    fn a_counter_is_found_by_its_whole_name() {
        let text = "oom 3\noom_kill 2\noom_group_kill 1\n";
        assert_eq!(counter(text, "oom_kill"), Some(2));
        assert_eq!(counter(text, "oom"), Some(3));
        assert_eq!(counter(text, "max"), None);
    }
}
