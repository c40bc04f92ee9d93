//! Real store under disk faults: the store stops or refuses to open. Only faults outside the claim
//! can bring back an earlier state. The store never contains data that was not written.

use tribunal_nodes::WriteOp;
use tribunal_nodes::store::{RecordStore, StoreError};
use tribunal_sampling::sample;

use super::store::{AnyStore, Found, Node, StoreContent, mode, plan_crash, segment};
use super::*;

fn key(random: &mut Random) -> Seed {
    Seed(random.bits())
}

fn failure(random: &mut Random) -> SyncFailure {
    *random.pick(&[SyncFailure::Ext4, SyncFailure::Xfs, SyncFailure::Btrfs]).unwrap()
}

/// Adds a random fault that loses no durable data.
fn arm_survivable(node: &mut Node, random: &mut Random) {
    let injected = match random.below(4) {
        0 => InjectedFault::ReadError,
        1 => InjectedFault::WriteError,
        2 => InjectedFault::SyncError { failure: failure(random), again: random.chance(1, 2) },
        _ => {
            let room = node.disk.used() + random.below(20_000);
            return node.disk.set_capacity(Some(room));
        }
    };
    let skip = random.below(if injected == InjectedFault::ReadError { 2 } else { 20 });
    node.disk.arm(Failpoint {
        skip,
        times: 1 + random.below(3),
        ..Failpoint::once(injected, key(random))
    });
}

/// After a failed sync the whole machine restarts, not only the process; otherwise data would be
/// lost.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_disk_errors_stop_the_store_without_data_loss() {
    let (mut refused, mut triggered) = (0, 0);
    for seed in 0..sample(150) {
        let mut random = Seed(seed).child("errors").random();
        let mut node = Node::new(segment(&mut random), false);
        for _ in 0..100 {
            if random.chance(1, 2) {
                arm_survivable(&mut node, &mut random);
            }
            if random.chance(1, 2) {
                plan_crash(&mut node.disk, &mut random);
            }
            match node.live(&mut random, 20) {
                Found::Whole => {}
                Found::Older => unreachable!("without `keeps_earlier` an older state panics"),
                Found::Refused(StoreError::Disk(_)) => refused += 1,
                Found::Refused(error) => panic!("a disk error must not look like damage: {error}"),
            }
            triggered += node.disk.triggered_total();
            node.disk.disarm();
            node.disk.set_capacity(None);
            let cold = kinds(&node.disk).contains(&FaultKind::SyncError);
            let mode = if cold { CrashMode::Torn } else { mode(&mut random) };
            node.disk.crash(&mut random, mode);
        }
    }
    assert!(refused > sample(200) && triggered > sample(2_000), "{refused} {triggered}");
}

/// After bits flip before the last write, the store refuses to open, unless the damaged data was
/// obsolete.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_store_refuses_flipped_bits() {
    let (mut refused, mut harmless) = (0, 0);
    for seed in 0..sample(3_000) {
        let mut random = Seed(seed).child("rot").random();
        let mut node = Node::new(segment(&mut random), false);
        for _ in 0..=random.below(4) {
            assert!(matches!(node.live(&mut random, 30), Found::Whole));
            let mode = mode(&mut random);
            node.disk.crash(&mut random, mode);
        }
        let settled: Vec<_> = node
            .disk
            .files()
            .filter(|file| file.settled_len > 0)
            .map(|file| (file.name.to_owned(), file.settled_len))
            .collect();
        let Some((name, len)) = random.pick(&settled).cloned() else { continue };
        let bits = 1 + random.below(20);
        assert!(node.disk.rot(&name, 0..len, bits, &mut random) > 0);
        assert_eq!(node.disk.triggered().last().unwrap().kind, FaultKind::BitRot);
        match node.live(&mut random, 0) {
            Found::Refused(StoreError::Disk(error)) => panic!("{error}"),
            Found::Refused(_) => refused += 1,
            // The bits were in data from before a checkpoint, or the sync of an unsynced block
            // repaired them.
            Found::Whole => harmless += 1,
            Found::Older => unreachable!("without `keeps_earlier` an older state panics"),
        }
    }
    assert!(refused > sample(2_000) && harmless < sample(400), "{refused} {harmless}");
}

/// The store may return to an earlier state or refuse to open, but never shows a state that it did
/// not have before.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_faults_outside_the_claim_only_restore_earlier_states() {
    let kinds = [
        InjectedFault::LyingSync,
        InjectedFault::LostWrite,
        InjectedFault::MisdirectedWrite,
        InjectedFault::StaleRead,
    ];
    for (number, injected) in (0..).zip(kinds) {
        let (mut refused, mut older) = (0, 0);
        for seed in 0..300 {
            let mut random = Seed(seed).child_at("beyond", number).random();
            let mut node = Node::new(segment(&mut random), true);
            for _ in 0..20 {
                if random.chance(1, 3) {
                    let skip =
                        random.below(if injected == InjectedFault::StaleRead { 2 } else { 12 });
                    let failpoint = Failpoint::once(injected, key(&mut random));
                    node.disk.arm(Failpoint { skip, ..failpoint });
                }
                match node.live(&mut random, 15) {
                    Found::Whole => {}
                    Found::Older => older += 1,
                    Found::Refused(_) => {
                        refused += 1;
                        break;
                    }
                }
                let mode = mode(&mut random);
                node.disk.crash(&mut random, mode);
            }
        }
        assert!(refused > 50 && older > 0, "{injected:?} {refused} {older}");
    }
}

#[test]
fn the_store_does_not_detect_rollback_and_tail_rot() {
    let (mut rolled_back, mut cut) = (0, 0);
    for seed in 0..200 {
        let mut random = Seed(seed).child("back").random();
        let mut node = Node::new(segment(&mut random), true);
        node.live(&mut random, 20);
        let image = node.disk.image();
        for _ in 0..3 {
            node.disk.crash(&mut random, CrashMode::LoseUnsynced);
            node.live(&mut random, 20);
        }
        let mut flipped = node.clone();
        node.disk.restore(&image);
        rolled_back += u32::from(matches!(node.live(&mut random, 0), Found::Older));

        flipped.disk.crash(&mut random, CrashMode::LoseUnsynced);
        let tail = flipped.disk.files().find(|file| file.settled_len < file.durable_len);
        let Some(region) = tail.map(|file| (file.name.to_owned(), file.settled_len..file.len))
        else {
            continue;
        };
        flipped.disk.rot(&region.0, region.1, 1, &mut random);
        cut += u32::from(matches!(flipped.live(&mut random, 0), Found::Older));
    }
    assert!(rolled_back > 100 && cut > 50, "{rolled_back} {cut}");
}

/// The store's sync at opening does not help, because the unwritten blocks are marked clean.
#[test]
fn a_warm_restart_after_a_failed_sync_loses_data() {
    for (failure, survives) in
        [(SyncFailure::Ext4, false), (SyncFailure::Xfs, false), (SyncFailure::Btrfs, true)]
    {
        let mut disk = SimDisk::new();
        let (mut store, _) = RecordStore::<_, Vec<u8>>::open(&mut disk).unwrap();
        store.write(&[WriteOp::Record(b"a vote".to_vec())]).unwrap();
        let failpoint =
            Failpoint::once(InjectedFault::SyncError { failure, again: false }, Seed(1));
        store.store_mut().disk_mut().arm(failpoint);
        store.sync().unwrap_err();
        disk.crash(&mut random(0), CrashMode::Kill);
        let shown = AnyStore::open(&mut disk, None).unwrap().1;
        assert_eq!(shown.records.is_empty(), survives, "{failure:?}");
        cut_power(&mut disk);
        let left = AnyStore::open(&mut disk, None).unwrap().1;
        assert_eq!(left, StoreContent::default());
        assert_eq!(left == shown, survives, "{failure:?}");
    }
}
