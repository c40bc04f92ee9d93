//! The user's files that go into a pod.

use std::path::{Path, PathBuf};

use super::{archive, failed};
use crate::failure::{Failure, usage};
use crate::input::read_text;

/// These paths, and the neighbours that their `system.toml` names as `{here}/../NAME`. All are
/// absolute.
pub(crate) fn with_neighbours(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut all = Vec::new();
    for path in paths {
        let path = real(path)?;
        let description = read_text(&path.join("system.toml"), 1 << 20).unwrap_or_default();
        for rest in description.split("{here}/../").skip(1) {
            let mut neighbour = path.clone();
            for name in rest.split(['/', '"', '\'', ' ', ':', '\n']) {
                neighbour.pop();
                if name != ".." {
                    neighbour.push(name);
                    break;
                }
            }
            all.extend(neighbour.exists().then_some(neighbour));
        }
        all.push(path);
    }
    all.sort();
    all.dedup();
    Ok(all)
}

/// Absolute path without links.
pub(crate) fn real(path: &Path) -> Result<PathBuf, Failure> {
    let missing =
        |error| usage(format!("cannot read {}: {error}", path.display()), "check the path");
    path.canonicalize().map_err(missing)
}

/// Archive of `paths`, which lie below `base`. Leaves out the store, and hidden files in folders,
/// which often have secrets.
pub(super) fn packed(
    base: &Path,
    paths: &[PathBuf],
    store: &Path,
    (bytes_max, remedy): (u64, &str),
) -> Result<Vec<u8>, Failure> {
    let store = store.canonicalize().unwrap_or_default();
    let is_wanted = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with('.') && name != "__pycache__" && path != store
    };
    let mut files = Vec::new();
    for path in paths {
        archive::list(path, &is_wanted, &mut files).map_err(|error| failed(path, &error))?;
    }
    files.sort();
    files.dedup();
    let mut total = 0;
    for file in &files {
        // The line of a file counts too.
        total += file.metadata().map_or(0, |it| it.len()) + file.as_os_str().len() as u64 + 20;
        if total > bytes_max {
            let (file, limit) = (file.display(), bytes_max / 1_000_000);
            return Err(usage(format!("with {file}, the job's files exceed {limit} MB"), remedy));
        }
    }
    let mut bytes = Vec::new();
    archive::pack(base, &files, &mut bytes).map_err(|error| failed(base, &error))?;
    Ok(bytes)
}
