//! Held calls, and the steps of a cut.

use std::fs;

use tribunal_disk::SYNC_NAME;
use tribunal_history::{CrashPoint, DiskFault, FaultId, Nanos};

use crate::rig::{Rig, errno, wait_until};

#[test]
fn a_held_sync_and_those_behind_it_have_no_effect() {
    let Some(rig) = Rig::new() else { return };
    // This fault only counts the syncs that arrive.
    rig.disk.set_faults(&[(FaultId(1), DiskFault::Slow { by: Nanos::ZERO })]);
    rig.disk.hold_at(CrashPoint::Sync, 2);
    let first = rig.spawn("mkdir d; printf a > d/f; sync d/f; printf b >> d/f; exec sync d/f");
    wait_until(|| rig.disk.held().as_deref() == Some("sync of d/f"));
    let second = rig.spawn("printf $(cat d/f) > g; exec sync g");
    wait_until(|| rig.disk.delivered(FaultId(1)) == 3);
    assert_eq!(rig.run("cat g"), "ab");
    rig.disk.hold_syncs();
    let mut children = [first, second];
    children.iter_mut().for_each(|child| child.kill().unwrap());
    rig.disk.release();
    wait_until(|| children.iter_mut().all(|child| child.try_wait().unwrap().is_some()));
    rig.restart(true);
    assert_eq!((rig.run("sync .; ls; cat d/f").as_str(), rig.disk.held()), ("d\na", None));
}

#[test]
fn held_calls_complete_when_disarmed() {
    for point in [CrashPoint::Write, CrashPoint::Sync] {
        let Some(rig) = Rig::new() else { return };
        rig.disk.hold_at(point, 1);
        let mut child = rig.spawn("printf a > f; sync f");
        wait_until(|| rig.disk.held() == Some(format!("{point} of f")));
        assert_eq!(rig.run("printf b > g; cat ../backing/f g"), "ab");
        assert!(child.try_wait().unwrap().is_none());
        rig.disk.disarm();
        wait_until(|| child.try_wait().unwrap().is_some());
        assert!(child.wait().unwrap().success());
        rig.restart(true);
        assert_eq!(rig.run("cat f"), "a");
    }
}

#[test]
fn the_special_name_syncs_everything_until_syncs_are_held() {
    let Some(rig) = Rig::new() else { return };
    let append_and_sync = || {
        rig.run("printf a >> f");
        errno(fs::metadata(rig.path(SYNC_NAME)))
    };
    assert_eq!([append_and_sync(), append_and_sync()], [libc::ENOENT; 2]);
    rig.disk.hold_syncs();
    assert_eq!(append_and_sync(), libc::EIO);
    rig.restart(true);
    assert_eq!(rig.run("cat f"), "aa");
}
