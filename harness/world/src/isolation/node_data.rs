//! Copy of the nodes' data from memory to the run's folder.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};
use tribunal_cluster::launching::data_folder;
use tribunal_history::NodeId;

use crate::layout::{DATA_BYTES_MAX, RUN_FOLDER, data_of};

/// File that stands beside data that could not be copied in full.
const NOTE_FILE: &str = "data-incomplete.txt";

/// Copies the data of nodes that have ended. No verdict depends on it, so a failure leaves a note.
pub(super) fn copy_out(nodes: u16) {
    let target = |node| data_folder(RUN_FOLDER.as_ref(), node);
    for (node, error) in copy_each(nodes, &target) {
        let note = format!("The data could not be copied: {error}.\n");
        let _ = fs::write(target(node).with_file_name(NOTE_FILE), note);
    }
}

/// Copies the data of each node to its target, and returns the errors.
pub(crate) fn copy_each(nodes: u16, target: &dyn Fn(NodeId) -> PathBuf) -> Vec<(NodeId, String)> {
    // Hard links could multiply the size.
    let mut room = DATA_BYTES_MAX;
    let mut copy = |node| copy_tree(&data_of(node), &target(node), &mut room);
    NodeId::all(nodes).filter_map(|node| Some((node, copy(node).err()?.to_string()))).collect()
}

/// Copies folders, links and regular files. The longest possible path bounds the depth.
fn copy_tree(source: &Path, target: &Path, room: &mut u64) -> io::Result<()> {
    let mut folders = vec![(source.to_owned(), target.to_owned())];
    while let Some((source, target)) = folders.pop() {
        fs::create_dir_all(&target)?;
        for entry in fs::read_dir(source)? {
            let entry = entry?;
            let (from, to) = (entry.path(), target.join(entry.file_name()));
            match entry.file_type()? {
                kind if kind.is_dir() => folders.push((from, to)),
                kind if kind.is_symlink() => symlink(fs::read_link(from)?, to)?,
                kind if kind.is_file() => copy_file(&from, &to, room)?,
                _ => {}
            }
        }
    }
    Ok(())
}

/// Copies a file without its holes, because servers preallocate large logs.
fn copy_file(from: &Path, to: &Path, room: &mut u64) -> io::Result<()> {
    let mut source = File::open(from)?;
    let status = source.metadata()?;
    let mode = status.mode() & 0o777 | 0o600;
    let mut target = File::options().write(true).create_new(true).mode(mode).open(to)?;
    let mut end = 0;
    loop {
        let start = match lseek(&source, end, Whence::SeekData) {
            Err(Errno::ENXIO) => return target.set_len(status.len()),
            start => start?,
        };
        end = lseek(&source, start, Whence::SeekHole)?;
        let (position, length) = (SeekFrom::Start(start.unsigned_abs()), end.abs_diff(start));
        *room = room.checked_sub(length).ok_or(io::ErrorKind::FileTooLarge)?;
        source.seek(position).and(target.seek(position))?;
        io::copy(&mut (&source).take(length), &mut target)?;
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;

    #[test]
    fn a_copy_keeps_holes_and_links_and_is_bounded() {
        let folder = tempfile::tempdir().unwrap();
        let [source, target, other] = ["a", "b", "c"].map(|it| folder.path().join(it));
        fs::create_dir_all(source.join("wal")).unwrap();
        symlink("..", source.join("up")).unwrap();
        let log = File::create(source.join("wal/0")).unwrap();
        log.set_len(8 << 20).and_then(|()| log.write_all_at(b"entry", 2 << 20)).unwrap();
        copy_tree(&source, &target, &mut (4 << 20)).unwrap();
        assert!(fs::read(target.join("wal/0")).unwrap() == fs::read(source.join("wal/0")).unwrap());
        assert_eq!(fs::read_link(target.join("up")).unwrap(), Path::new(".."));
        assert!(copy_tree(&source, &other, &mut 4).is_err());
    }
}
