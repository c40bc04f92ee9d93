//! Folders of `/sys` for processors that the nodes see, and that the machine lacks.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use super::folders::{bind, mount_memory};
use crate::layout::PROCESSORS;

const FOLDER: &str = "/sys/devices/system/cpu";
const BYTES_MAX: u64 = 1 << 20;

/// Shows the folder of the first processor in the place of each missing one.
pub(super) fn complete() -> io::Result<()> {
    let folder = Path::new(FOLDER);
    let names = (0..PROCESSORS).map(|it| PathBuf::from(format!("cpu{it}")));
    let missing: Vec<_> = names.filter(|it| !folder.join(it).exists()).collect();
    if missing.is_empty() || !folder.join("cpu0").exists() {
        return Ok(());
    }
    let covered = File::open(folder)?;
    let real = PathBuf::from(format!("/proc/self/fd/{}", covered.as_raw_fd()));
    let entries = fs::read_dir(folder)?.map(|it| Ok(PathBuf::from(it?.file_name())));
    let mut entries: Vec<_> = entries.collect::<io::Result<_>>()?;
    entries.sort();
    mount_memory(folder, BYTES_MAX)?;
    let added = missing.iter().map(|it| (Path::new("cpu0"), it));
    for (source, name) in entries.iter().map(|it| (it.as_path(), it)).chain(added) {
        let (source, target) = (real.join(source), folder.join(name));
        if source.is_dir() { fs::create_dir(&target) } else { fs::write(&target, "") }?;
        bind(&source, &target)?;
    }
    Ok(())
}
