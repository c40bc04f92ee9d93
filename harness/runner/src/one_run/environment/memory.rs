//! Memory that this process may use.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Memory of the machine in bytes, or the limit of this container, job or service if that is lower;
/// `None` if neither is known.
pub(crate) fn memory_bytes() -> Option<u64> {
    static BYTES: OnceLock<Option<u64>> = OnceLock::new();
    *BYTES.get_or_init(|| lowest_limit(Path::new("/")))
}

/// Memory in bytes of the machine whose files are below `root`.
pub(super) fn of_machine(root: &Path) -> Option<u64> {
    number(&root.join("proc/meminfo"), "MemTotal:").map(|kibibytes| kibibytes << 10)
}

/// Memory in bytes that further processes can take now.
pub(crate) fn free_memory_bytes() -> Option<u64> {
    least_free(Path::new("/"))
}

fn lowest_limit(root: &Path) -> Option<u64> {
    limited_groups(root).into_iter().map(|(_, limit)| limit).chain(of_machine(root)).min()
}

fn least_free(root: &Path) -> Option<u64> {
    let available = number(&root.join("proc/meminfo"), "MemAvailable:").map(|it| it << 10);
    // A group's total usage includes cached files, which the kernel gives up.
    let free = |(folder, limit): (PathBuf, u64)| {
        let labels = ["anon ", "total_rss ", "shmem "].into_iter();
        limit.saturating_sub(labels.filter_map(|it| number(&folder.join("memory.stat"), it)).sum())
    };
    limited_groups(root).into_iter().map(free).chain(available).min()
}

/// Folder and limit of every control group above the process. A container sees only some of them.
fn limited_groups(root: &Path) -> Vec<(PathBuf, u64)> {
    let mut limits = Vec::new();
    let groups = std::fs::read_to_string(root.join("proc/self/cgroup")).unwrap_or_default();
    for line in groups.lines() {
        let Some((controllers, own)) = line.split_once(":/") else { continue };
        let (mount, file) = match controllers.split_once(':') {
            Some((_, "")) => ("sys/fs/cgroup", "memory.max"),
            Some((_, "memory")) => ("sys/fs/cgroup/memory", "memory.limit_in_bytes"),
            _ => continue,
        };
        for group in Path::new(own).ancestors() {
            let folder = root.join(mount).join(group);
            limits.extend(number(&folder.join(file), "").map(|limit| (folder, limit)));
        }
    }
    limits
}

fn number(file: &Path, label: &str) -> Option<u64> {
    let text = std::fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(groups: &str, files: &[(&str, &str)]) -> Option<u64> {
        lowest_limit(machine(groups, files).path())
    }

    fn machine(groups: &str, files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = root.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        write("proc/meminfo", "MemTotal:    8 kB\nMemFree:    1 kB\nMemAvailable:  2 kB\n");
        write("proc/self/cgroup", groups);
        files.iter().for_each(|(name, text)| write(&format!("sys/fs/cgroup/{name}"), text));
        root
    }

    #[test]
    fn cached_files_count_as_free_memory() {
        let files = [("memory.max", "500\n"), ("memory.stat", "anon 100\nfile 390\n")];
        assert_eq!(least_free(machine("0::/\n", &files).path()), Some(400));
        assert_eq!(least_free(machine("0::/\n", &[]).path()), Some(2_048));
    }

    #[test]
    fn the_lowest_limit_above_the_process_counts() {
        let files = [("job/memory.max", "500\n"), ("job/step/memory.max", "max\n")];
        assert_eq!(limit("0::/job/step\n", &files), Some(500));
        assert_eq!(limit("0::/other\n", &files), Some(8_192));
        let files = [("memory/job/memory.limit_in_bytes", "600\n")];
        assert_eq!(limit("5:cpu:/\n4:memory:/job\n0::/\n", &files), Some(600));
    }

    #[test]
    fn a_container_has_its_limit_at_the_root() {
        assert_eq!(limit("0::/\n", &[("memory.max", "500\n")]), Some(500));
        let files = [("memory/memory.limit_in_bytes", "600\n")];
        assert_eq!(limit("4:memory:/docker/a1\n", &files), Some(600));
    }
}
