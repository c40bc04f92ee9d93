//! Files as one stream, to and from a pod. Each has a line `KIND SIZE PATH` and its content; the
//! line `end` follows the last. There are no links, so unpacking stays inside its folder.

use std::fs::{self, File};
use std::io::{self, BufRead, Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Component, Path, PathBuf};

const FILES_MAX: usize = 1_000_000;
const LINE_BYTES_MAX: u64 = 8192;

/// Adds the plain files at or below `path` to `found`, in the order of their names. Follows the
/// links that `is_wanted` accepts, except those to a folder above them.
pub(super) fn list(
    path: &Path,
    is_wanted: &dyn Fn(&Path) -> bool,
    found: &mut Vec<PathBuf>,
) -> io::Result<()> {
    let kind = fs::metadata(path)?;
    if found.len() >= FILES_MAX {
        return Err(io::Error::other(format!("it has more than {FILES_MAX} files")));
    }
    if kind.is_file() {
        found.push(path.to_path_buf());
    } else if kind.is_dir() {
        let (mut entries, here) = (Vec::new(), path.canonicalize()?);
        for entry in fs::read_dir(path)? {
            entries.push(entry?.path());
        }
        entries.sort();
        for entry in &entries {
            if is_wanted(entry) && entry.canonicalize().is_ok_and(|it| !here.starts_with(it)) {
                list(entry, is_wanted, found)?;
            }
        }
    }
    Ok(())
}

/// Whether an archive can have a file with this path.
pub(super) fn can_name(path: &Path) -> bool {
    path.to_str().is_some_and(|text| !text.contains('\n'))
}

/// Writes these files with their paths below `base`.
pub(super) fn pack(base: &Path, files: &[PathBuf], to: &mut dyn Write) -> io::Result<()> {
    for path in files {
        let Some(name) = path.strip_prefix(base).ok().filter(|name| can_name(name)) else {
            return Err(io::Error::other(format!("the name {path:?} is not one line of text")));
        };
        let mut file = File::open(path)?;
        let about = file.metadata()?;
        let kind = if about.permissions().mode() & 0o100 == 0 { "file" } else { "program" };
        writeln!(to, "{kind} {} {}", about.len(), name.display())?;
        copy(&mut file, about.len(), to)?;
    }
    to.write_all(b"end\n")
}

/// Writes the files of an archive into `folder`. Replaces no file.
pub(super) fn unpack(archive: &Path, folder: &Path) -> io::Result<()> {
    let mut from = io::BufReader::new(File::open(archive)?);
    for _ in 0..=FILES_MAX {
        let mut line = String::new();
        (&mut from).take(LINE_BYTES_MAX).read_line(&mut line)?;
        if line == "end\n" {
            return Ok(());
        }
        let Some((mode, size, name)) = header(&line) else { break };
        let path = folder.join(name);
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        let mut file = File::options().write(true).create_new(true).mode(mode).open(path)?;
        copy(&mut from, size, &mut file)?;
    }
    Err(io::Error::other("the archive is damaged"))
}

fn header(line: &str) -> Option<(u32, u64, &Path)> {
    let (kind, rest) = line.strip_suffix('\n')?.split_once(' ')?;
    let (size, name) = rest.split_once(' ')?;
    let mode = match kind {
        "file" => 0o666,
        "program" => 0o777,
        _ => return None,
    };
    let is_inside = Path::new(name).components().all(|it| matches!(it, Component::Normal(_)));
    (is_inside && !name.is_empty()).then_some((mode, size.parse().ok()?, Path::new(name)))
}

fn copy(from: &mut dyn Read, size: u64, to: &mut dyn Write) -> io::Result<()> {
    let is_whole = io::copy(&mut from.take(size), to)? == size;
    if is_whole { Ok(()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the bytes unpack. Panics if a file appears outside the folder.
    fn unpacks(bytes: &[u8]) -> bool {
        let top = tempfile::tempdir().unwrap();
        let (archive, folder) = (top.path().join("archive"), top.path().join("folder"));
        fs::write(&archive, bytes).unwrap();
        fs::create_dir(&folder).unwrap();
        let result = unpack(&archive, &folder);
        assert_eq!(fs::read_dir(top.path()).unwrap().count(), 2);
        result.is_ok()
    }

    #[test]
    fn a_damaged_archive_stays_in_its_folder() {
        let whole = b"file 2 .a/b c\nhiprogram 0 d\nend\n";
        assert!(unpacks(whole));
        for at in 0..whole.len() {
            assert!(!unpacks(&whole[..at]), "{at}");
            for byte in *b".9 \n\0\xff" {
                let mut changed = *whole;
                changed[at] = byte;
                unpacks(&changed);
            }
        }
    }

    #[test]
    fn paths_that_lead_outside_or_repeat_are_refused() {
        for line in ["file 0 ../a\n", "file 0 a/../../b\n", "file 0 /a\n", "file 0 \n"] {
            assert_eq!(header(line), None, "{line}");
        }
        assert!(!unpacks(b"file 0 a\nfile 0 a\nend\n"));
    }
}
