//! Memory that this process may use.

use std::path::Path;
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

/// The limit of every control group above the process counts. A container sees only some of them.
fn lowest_limit(root: &Path) -> Option<u64> {
    let mut limits = vec![of_machine(root)];
    let groups = std::fs::read_to_string(root.join("proc/self/cgroup")).unwrap_or_default();
    for line in groups.lines() {
        let Some((controllers, own)) = line.split_once(":/") else { continue };
        let (mount, file) = match controllers.split_once(':') {
            Some((_, "")) => ("sys/fs/cgroup", "memory.max"),
            Some((_, "memory")) => ("sys/fs/cgroup/memory", "memory.limit_in_bytes"),
            _ => continue,
        };
        for group in Path::new(own).ancestors() {
            limits.push(number(&root.join(mount).join(group).join(file), ""));
        }
    }
    limits.into_iter().flatten().min()
}

fn number(file: &Path, label: &str) -> Option<u64> {
    let text = std::fs::read_to_string(file).ok()?;
    text.strip_prefix(label)?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(groups: &str, files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = root.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        write("proc/meminfo", "MemTotal:    8 kB\nMemFree:    1 kB\n");
        write("proc/self/cgroup", groups);
        files.iter().for_each(|(name, text)| write(&format!("sys/fs/cgroup/{name}"), text));
        lowest_limit(root.path())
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
