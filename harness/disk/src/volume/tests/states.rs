//! States that cuts keep in part, and what lasts across kills and cuts.

use std::collections::BTreeSet;

use super::*;
use crate::MissingSync;

/// Makes the same changes of a synced file of two pages before each of 12 cuts of one disk.
fn cuts(model: CrashModel, seed: u64, change: fn(&mut Volume, Ino)) -> Vec<(Vec<u8>, Cut)> {
    let (mut past, mut random) = (PastCuts::default(), Seed(seed).random());
    let cuts = (0..12).map(|_| {
        let (rig, mut volume) = Rig::new(model);
        let ino = create(&mut volume, "f", &[1; 5000]);
        volume.sync_all();
        change(&mut volume, ino);
        let cut = volume.cut(Duration::ZERO, &mut past, &mut random).unwrap();
        (rig.read("f").unwrap(), cut)
    });
    cuts.collect()
}

#[test]
fn a_header_soon_survives_without_its_data() {
    for seed in 0..20 {
        let cuts = cuts(CrashModel::Ext4, seed, |volume, ino| {
            volume.write(ino, 4096, b"data").unwrap();
            volume.write(ino, 0, b"h").unwrap();
        });
        let (_, cut) = cuts.iter().find(|(it, _)| (it[0], it[4096]) == (b'h', 1)).unwrap();
        let (lost, kept) = ("write to f at 4096..4100".into(), "write to f at 0..1".into());
        assert_eq!(cut.missing_sync, Some(MissingSync { lost, kept }));
        assert_eq!(cut.survivors, ["write to f at 0..1"]);
        assert_eq!(cut.state, "write to the start of f without the earlier write to f");
    }
}

#[test]
fn a_truncation_soon_survives_without_its_rewrite() {
    for seed in 0..20 {
        let cuts = cuts(CrashModel::Ext4, seed, |volume, ino| {
            volume.resize(ino, 0).unwrap();
            volume.write(ino, 0, b"new").unwrap();
        });
        let contents = BTreeSet::from_iter(cuts.into_iter().map(|(content, _)| content));
        assert!(contents.contains(&Vec::new()));
        assert!(contents.is_subset(&[vec![], b"new".into(), vec![1; 5000]].into()));
    }
}

#[test]
fn appends_get_gaps_only_under_scatter() {
    for model in [CrashModel::Ext4, CrashModel::Scatter] {
        let append = |volume: &mut Volume, ino| {
            (0..4).for_each(|it| volume.write(ino, 5000 + it * 3000, &[2; 3000]).unwrap());
        };
        let mut all = (0..20).flat_map(|seed| cuts(model, seed, append));
        assert_eq!(all.any(|(content, _)| content.contains(&0)), model == CrashModel::Scatter);
    }
}

#[test]
fn a_sent_page_needs_a_flush_and_a_new_one_a_commit() {
    for (syncs, expected) in [(0, (1, 4096)), (1, (2, 4096)), (2, (2, 8192))] {
        let (mut rig, mut volume) = Rig::new(CrashModel::Ext4);
        let [ino, clean] = ["f", "clean"].map(|name| create(&mut volume, name, &[1; 4096]));
        volume.sync_all();
        volume.write(ino, 0, &[2; 8192]).unwrap();
        volume.send(ino, &(0..8192)).unwrap();
        [clean, ROOT][..syncs].iter().for_each(|it| volume.sync(*it, &SyncScope::ALL).unwrap());
        rig.lose(volume);
        let found = rig.read("f").unwrap();
        assert_eq!((found[0], found.len()), expected);
    }
}

#[test]
fn a_sync_commits_nothing_for_a_change_that_is_old() {
    let (mut rig, mut volume) = Rig::new(CrashModel::Ext4);
    let old = create(&mut volume, "old", b"");
    volume.advance(Duration::from_secs(6));
    create(&mut volume, "new", b"");
    volume.sync(old, &SyncScope::ALL).unwrap();
    rig.lose(volume);
    assert_eq!((rig.read("old"), rig.read("new")), (Some(Vec::new()), None));
}

#[test]
fn inode_numbers_stay_and_are_not_used_again() {
    let (mut rig, mut volume) = Rig::new(CrashModel::Ext4);
    let before = ["z", "a"].map(|name| create(&mut volume, name, b""));
    volume.sync_all();
    let lost = create(&mut volume, "lost", b"");
    rig.lose(volume);
    let mut volume = rig.load();
    assert_eq!(["z", "a"].map(|name| find(&mut volume, name)), before);
    assert!(create(&mut volume, "new", b"") > lost);
}

#[test]
fn a_cut_says_if_a_file_now_ends_in_zeros() {
    let append = |volume: &mut Volume, ino| volume.write(ino, 5000, &[2; 9000]).unwrap();
    let all: Vec<_> = (0..20).flat_map(|seed| cuts(CrashModel::Scatter, seed, append)).collect();
    for (content, cut) in &all {
        let changes = cut.discarded.iter().filter_map(|it| it.change.as_deref());
        assert_eq!(changes.eq([Discarded::ZEROS_AT_END]), content.last() == Some(&0), "{cut:?}");
    }
    assert!(all.iter().any(|it| it.0.last() == Some(&0)));
}
