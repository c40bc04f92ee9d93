//! The text files of the workspace, for tests that check how they are written.

use std::path::{Path, PathBuf};

/// Path below the root and text of each file whose name ends with `ending`, in order of their
/// paths. Leaves out hidden folders, links, build results and recorded runs.
pub(crate) fn read(ending: &str) -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("a root");
    let mut found = Vec::new();
    collect(&root, ending, &mut found);
    found.sort();
    let name =
        |path: &Path| path.strip_prefix(&root).expect("below the root").display().to_string();
    found.iter().map(|it| (name(it), std::fs::read_to_string(it).expect("readable text"))).collect()
}

fn collect(folder: &Path, ending: &str, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).expect("a folder").flatten() {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        if path.is_symlink() {
            continue;
        }
        if path.is_dir() && !name.starts_with('.') && name != "target" && name != "store" {
            collect(&path, ending, found);
        } else if name.ends_with(ending) {
            found.push(path);
        }
    }
}
