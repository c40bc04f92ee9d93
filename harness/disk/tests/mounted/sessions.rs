//! Beginning and end of mounts.

use std::fs;

use tribunal_disk::{Damage, Disk, DiskOptions};
use tribunal_history::{CrashPoint, Seed};

use crate::rig::{Rig, shell, wait_until};

#[test]
fn a_disk_that_was_never_mounted_has_nothing_to_lose() {
    let top = tempfile::tempdir().unwrap();
    let [backing, folder] = ["backing", "folder"].map(|it| top.path().join(it));
    let disk = Disk::open(&backing, &folder, DiskOptions::default(), Seed(1)).unwrap();
    assert_eq!(disk.settle(true).unwrap().discarded, []);
    assert!(disk.damage(Damage::Truncate).unwrap().is_empty() && disk.repair().unwrap());
    drop(disk);
    assert_eq!(fs::read_dir(folder).unwrap().count(), 0);
}

#[test]
fn files_that_others_add_between_mounts_are_durable() {
    let Some(rig) = Rig::new() else { return };
    rig.run("printf a > f; sync f");
    rig.disk.damage(Damage::Truncate).unwrap_err();
    rig.disk.settle(false).unwrap();
    fs::write(rig.path("late"), "x").unwrap_err();
    let script = "cd backing; ls -A; printf b > g; chmod 444 g";
    assert_eq!(shell(rig.top.path(), script).unwrap(), "f");
    rig.mount();
    assert_eq!(rig.restart(true), []);
    assert_eq!(rig.run("cat f g; stat -c %a g"), "ab444");
}

#[test]
fn a_mount_without_settling_keeps_the_data_and_works() {
    let Some(rig) = Rig::new() else { return };
    rig.run("printf a > f");
    rig.disk.hold_syncs();
    rig.disk.release();
    rig.mount();
    assert_eq!(rig.run("sync f; cat f"), "a");
}

#[test]
fn dropping_the_disk_ends_held_calls() {
    let Some(rig) = Rig::new() else { return };
    rig.disk.hold_at(CrashPoint::Sync, 1);
    let mut child = rig.spawn("sync . 2> /dev/null");
    wait_until(|| rig.disk.held().is_some());
    drop(rig.disk);
    wait_until(|| child.try_wait().unwrap().is_some());
    assert!(!child.wait().unwrap().success());
}

#[test]
fn a_mount_without_a_controller_is_refused() {
    let Some(rig) = Rig::new() else { return };
    let refusal = tribunal_disk::mount(rig.top.path(), &rig.at.0).unwrap_err();
    assert!(refusal.what.starts_with("cannot reach the controller"), "{refusal}");
}

#[test]
fn a_cut_loses_what_was_unsynced_at_an_earlier_kill() {
    for starts_again in [true, false] {
        let Some(rig) = Rig::new() else { return };
        rig.run("printf a > f; printf b > g; sync f g; printf lost >> f; rm g");
        rig.disk.settle(false).unwrap();
        assert_eq!(shell(rig.top.path(), "cd backing; ls -A; cat f").unwrap(), "f\nalost");
        if starts_again {
            rig.mount();
            assert_eq!(rig.run("cat *"), "alost");
        }
        rig.restart(true);
        assert_eq!(rig.run("cat *"), "ab");
    }
}

#[test]
fn a_file_that_others_rewrite_leaves_the_rest_unsynced() {
    for rewrite in ["printf given > conf", "printf given > new; mv new conf"] {
        let Some(rig) = Rig::new() else { return };
        rig.run("printf a > f; sync f; printf b 1<> f; printf own > conf");
        rig.disk.settle(false).unwrap();
        shell(&rig.top.path().join("backing"), rewrite).unwrap();
        rig.mount();
        assert_eq!(rig.run("cat conf f"), "givenb");
        rig.restart(true);
        assert_eq!(rig.run("cat conf f"), "givena");
    }
}
