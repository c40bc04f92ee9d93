//! Single rules and limits.

use tribunal_history::FileSystem;

use super::*;
use crate::failure::Failure;
use crate::volume::durability::{JOURNAL_RECORDS_MAX, LOG_BYTES_MAX};

#[test]
fn a_cut_lists_its_losses_largest_first() {
    let (mut rig, mut volume) = Rig::new(CrashModel::Ext4);
    let log = create(&mut volume, "log", b"old");
    volume.advance(Duration::from_secs(1));
    volume.sync(log, &SyncScope::ALL).unwrap();
    volume.write(log, 3, b"12").unwrap();
    volume.rename(entry(&volume, "log"), entry(&volume, "moved")).unwrap();
    create(&mut volume, "new", b"12345");
    volume.advance(Duration::from_secs(3));
    let loss = |file: &str, bytes, change: &str, last_sync| Discarded {
        file: file.into(),
        bytes,
        change: Some(change.into()),
        last_sync,
    };
    let moved = loss("moved", 2, "rename from log", Some(Duration::from_secs(2)));
    assert_eq!(rig.lose(volume), [loss("new", 5, "creation", None), moved]);
}

#[test]
fn old_changes_are_durable_except_under_posix() {
    use CrashModel::{Ext4, Posix};
    for (model, age, length) in
        [(Ext4, 4, None), (Ext4, 6, Some(0)), (Ext4, 31, Some(3)), (Posix, 31, None)]
    {
        let (mut rig, mut volume) = Rig::new(model);
        create(&mut volume, "f", b"new");
        volume.advance(Duration::from_secs(age));
        rig.lose(volume);
        assert_eq!(rig.read("f").map(|it| it.len()), length, "{model}, {age} s");
    }
}

#[test]
fn under_names_a_sync_stores_only_the_path_of_its_own_file() {
    use CrashModel::{Ext4, Names};
    for (model, syncs_folder, keeps_other) in
        [(Ext4, false, true), (Names, false, false), (Names, true, true)]
    {
        let (mut rig, mut volume) = Rig::new(model);
        let folder = volume.create(entry(&volume, "d"), DIRECTORY, "".as_ref()).unwrap();
        create(&mut volume, "d/other", b"");
        let file = create(&mut volume, "d/f", b"new");
        volume.sync(file, &SyncScope::ALL).unwrap();
        if syncs_folder {
            volume.sync(folder, &SyncScope::ALL).unwrap();
        }
        rig.lose(volume);
        assert_eq!(rig.read("d/f"), Some(b"new".to_vec()), "{model}");
        assert_eq!(rig.read("d/other").is_some(), keeps_other, "{model}");
    }
}

#[test]
fn posix_needs_a_sync_of_each_directory() {
    for count in 1..=3 {
        let (mut rig, mut volume) = Rig::new(CrashModel::Posix);
        let directory = volume.create(entry(&volume, "d"), DIRECTORY, "".as_ref()).unwrap();
        for ino in &[create(&mut volume, "d/f", b"new"), directory, ROOT][..count] {
            volume.sync(*ino, &SyncScope::ALL).unwrap();
        }
        rig.lose(volume);
        assert_eq!(rig.read("d/f"), (count == 3).then(|| b"new".to_vec()));
    }
}

#[test]
fn a_retried_sync_writes_only_pages_that_changed_again() {
    let cases: [(_, &[u8], &[u8]); 3] = [
        (FileSystem::Ext4, b"", b"old\0\0\0"),
        (FileSystem::Xfs, b"", b"old"),
        (FileSystem::Xfs, b"!", b"oldnew!"),
    ];
    for (file_system, later, expected) in cases {
        let (mut rig, mut volume) = Rig::new(CrashModel::Ext4);
        let ino = create(&mut volume, "f", b"old");
        volume.sync(ino, &SyncScope::ALL).unwrap();
        volume.write(ino, 3, b"new").unwrap();
        volume.fail_sync(ino, &SyncScope::ALL, file_system).unwrap();
        volume.write(ino, 6, later).unwrap();
        volume.sync(ino, &SyncScope::ALL).unwrap();
        assert_eq!(volume.read(ino, 0, 6).unwrap(), b"oldnew");
        rig.lose(volume);
        assert_eq!(rig.read("f").unwrap(), expected);
    }
}

#[test]
fn full_logs_make_the_oldest_changes_durable() {
    let (mut rig, mut volume) = Rig::new(CrashModel::Posix);
    let ino = create(&mut volume, "0", b"");
    for byte in 0..160 {
        volume.write(ino, 0, &vec![byte; 1 << 20]).unwrap();
        assert!(volume.log_bytes <= LOG_BYTES_MAX);
    }
    for name in 0..=JOURNAL_RECORDS_MAX {
        let [from, to] = [name, name + 1].map(|it| entry(&volume, it.to_string()));
        volume.rename(from, to).unwrap();
    }
    rig.lose(volume);
    let content = rig.read(&(JOURNAL_RECORDS_MAX / 2 + 1).to_string()).unwrap();
    assert!((32..159).contains(&content[0]));
}

#[test]
fn only_stored_data_counts_towards_the_limit() {
    let (_rig, mut volume) = Rig::new(CrashModel::Ext4);
    volume.options.bytes_max = 3 * 4096;
    let ino = create(&mut volume, "f", &[1; 3 * 4096]);
    volume.resize(ino, 1 << 30).unwrap();
    volume.write(ino, 5000, b"again").unwrap();
    assert!(matches!(volume.write(ino, 1 << 20, b"x"), Err(Failure::Limit(_))));
    volume.punch_hole(ino, 4096..8192).unwrap();
    volume.write(ino, 1 << 20, b"x").unwrap();
    volume.remove(entry(&volume, "f")).unwrap();
    create(&mut volume, "g", &[1; 3 * 4096]);
}

#[test]
fn symbolic_links_in_the_backing_tree_are_not_followed() {
    let ((rig, mut volume), outside) = (Rig::new(CrashModel::Ext4), scratch());
    volume.create(entry(&volume, "d"), DIRECTORY, "".as_ref()).unwrap();
    fs::remove_dir(rig.folder.path().join("d")).unwrap();
    std::os::unix::fs::symlink(outside.path(), rig.folder.path().join("d")).unwrap();
    let created = volume.create(entry(&volume, "d/f"), FILE, "".as_ref());
    assert!(matches!(created, Err(Failure::Backing(_))));
    drop(volume);
    fs::File::create_new(outside.path().join("f")).unwrap();
    assert_eq!(rig.load().names, 1);
}

#[test]
fn the_tree_of_a_killed_controller_can_be_used() {
    let (rig, mut volume) = Rig::new(CrashModel::Ext4);
    create(&mut volume, "f", b"new");
    std::mem::forget(volume);
    assert_eq!(rig.read("f").unwrap(), b"new");
    assert_eq!(rig.load().names, 1);
}

#[test]
fn a_sync_of_everything_stores_the_pages_of_a_failed_one() {
    let (mut rig, mut volume) = Rig::new(CrashModel::Ext4);
    let ino = create(&mut volume, "f", b"new");
    volume.fail_sync(ino, &SyncScope::ALL, FileSystem::Xfs).unwrap();
    volume.sync_all();
    rig.lose(volume);
    assert_eq!(rig.read("f").unwrap(), b"new");
}
