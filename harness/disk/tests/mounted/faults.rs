//! Injected errors and delays.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::time::Instant;

use libc::{EIO, ENOSPC};
use tribunal_history::{DiskFault, FaultId, FileSystem, Nanos};

use crate::rig::{Rig, errno};

const ID: FaultId = FaultId(1);

fn with_fault(fault: DiskFault) -> Option<(Rig, File)> {
    let rig = Rig::new()?;
    let file = File::create(rig.path("f")).unwrap();
    rig.disk.set_faults(&[(ID, fault)]);
    Some((rig, file))
}

#[test]
fn one_write_fails_even_if_the_fault_is_set_again() {
    let fault = DiskFault::WriteError { skip: 1 };
    let Some((rig, mut file)) = with_fault(fault) else { return };
    let errors = [b"a", b"b", b"c", b"d"].map(|data| {
        rig.disk.set_faults(&[(ID, fault)]);
        errno(file.write(data))
    });
    assert_eq!((errors, rig.disk.delivered(ID)), ([0, EIO, 0, 0], 1));
    rig.disk.set_faults(&[]);
    assert_eq!((rig.run("cat f").as_str(), rig.disk.errors()), ("acd", 1));
}

#[test]
fn a_retry_of_a_failed_sync_writes_nothing() {
    let fault = DiskFault::SyncError { file_system: FileSystem::Xfs, again: true, skip: 1 };
    let Some((rig, mut file)) = with_fault(fault) else { return };
    let errors = ["a", "b", "", ""]
        .map(|data| errno(write!(file, "{data}").and_then(|()| file.sync_data())));
    assert_eq!((errors, rig.disk.delivered(ID)), ([0, EIO, EIO, 0], 2));
    rig.restart(true);
    assert_eq!(rig.run("cat f"), "a");
}

#[test]
fn reads_fail_across_restarts_until_the_heal() {
    let Some((rig, mut file)) = with_fault(DiskFault::ReadError) else { return };
    file.write_all(&[1; 4096]).unwrap();
    for _ in 0..2 {
        assert_eq!(errno(fs::read(rig.path("f"))), EIO);
        rig.restart(false);
    }
    rig.disk.set_faults(&[]);
    assert_eq!(fs::read(rig.path("f")).unwrap(), [1; 4096]);
}

#[test]
fn a_full_disk_takes_the_part_that_fits_and_overwrites() {
    let Some((rig, mut file)) = with_fault(DiskFault::NoSpace { room: 3 }) else { return };
    assert_eq!(file.write(b"abcde").unwrap(), 3);
    assert_eq!(errno(file.write(b"de")), ENOSPC);
    file.write_all_at(b"A", 0).unwrap();
    assert_eq!((rig.run("cat f").as_str(), rig.disk.delivered(ID)), ("Abc", 2));
    assert!(rig.disk.gaps().iter().all(|gap| !gap.is_fatal));
}

#[test]
fn a_slow_sync_takes_longer_and_is_no_error() {
    let by = Nanos::from_millis(50);
    let Some((rig, file)) = with_fault(DiskFault::Slow { by }) else { return };
    let start = Instant::now();
    file.sync_all().unwrap();
    assert!(start.elapsed() >= by.to_duration());
    assert_eq!((rig.disk.delivered(ID), rig.disk.errors()), (1, 0));
}

#[test]
fn each_open_description_reports_a_failed_sync_once() {
    let fault = DiskFault::SyncError { file_system: FileSystem::Ext4, again: false, skip: 0 };
    let Some((rig, mut writer)) = with_fault(fault) else { return };
    let open = || File::open(rig.path("f")).unwrap();
    writer.write_all(b"a").unwrap();
    assert_eq!(errno(open().sync_data()), EIO);
    assert_eq!([&open(), &writer, &writer].map(|file| errno(file.sync_data())), [0, EIO, 0]);
}

#[test]
fn a_full_disk_takes_writes_into_reserved_space() {
    let Some(rig) = Rig::new() else { return };
    let mut file = File::create(rig.path("f")).unwrap();
    rig.run("fallocate -n -l 4096 f");
    rig.disk.set_faults(&[(ID, DiskFault::NoSpace { room: 0 })]);
    assert_eq!(file.write(&[1; 5000]).unwrap(), 4096);
    assert_eq!(errno(file.write(b"x")), ENOSPC);
}
