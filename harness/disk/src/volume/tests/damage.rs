//! Damage and repair.

use super::*;
use crate::Damage;

const DAMAGES: [Damage; 2] = [Damage::Flip { bits: 5 }, Damage::Truncate];

/// Stores a synced log of 100 bytes in zeros, beside a larger file that was never synced.
fn with_log() -> (Rig, Vec<u8>) {
    let (mut rig, mut volume) = Rig::new(CrashModel::Ext4);
    let content = [&[7; 100][..], &[0; 100_000]].concat();
    let ino = create(&mut volume, "wal", &content);
    volume.sync(ino, &SyncScope::ALL).unwrap();
    create(&mut volume, "cache", &[1; 100_000]);
    rig.stored.store(&mut volume);
    drop(volume);
    (rig, content)
}

#[test]
fn damage_hits_synced_data_and_repair_undoes_it() {
    let (mut rig, content) = with_log();
    for seed in 0..10 {
        let lines = rig.stored.damage(DAMAGES[0], &mut Seed(seed).random()).unwrap();
        let found = rig.read("wal").unwrap();
        let flipped: u32 = found[..100].iter().map(|it| (it ^ 7).count_ones()).sum();
        assert_eq!((lines.len(), flipped), (5, 5));
        rig.stored.damage(Damage::Truncate, &mut Seed(seed).random()).unwrap();
        assert!(rig.read("wal").unwrap().len() < 100);
        assert!(rig.stored.repair().unwrap());
        assert!(rig.read("wal").unwrap() == content);
    }
}

#[test]
fn repair_follows_renames_and_spares_rewritten_bytes() {
    for (damage, rewrites) in DAMAGES.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let (mut rig, content) = with_log();
        rig.stored.damage(damage, &mut Seed(1).random()).unwrap();
        let (damaged, mut volume) = (rig.read("wal").unwrap(), rig.load());
        if rewrites {
            let ino = find(&mut volume, "wal");
            volume.write(ino, 0, &damaged).unwrap();
        }
        volume.rename(entry(&volume, "wal"), entry(&volume, "moved")).unwrap();
        rig.stored.store(&mut volume);
        drop(volume);
        assert_eq!(rig.stored.repair().unwrap(), !rewrites);
        assert!(rig.read("moved").unwrap() == if rewrites { damaged } else { content });
    }
}

#[test]
fn damage_spares_files_without_data() {
    let (mut rig, volume) = Rig::new(CrashModel::Ext4);
    drop(volume);
    fs::write(rig.folder.path().join("given"), [1; 100]).unwrap();
    let mut volume = rig.load();
    for name in ["server.pid", "server.log", "server.conf"] {
        create(&mut volume, name, b"some text\n");
    }
    create(&mut volume, "zeros", &[0; 10]);
    rig.stored.store(&mut volume);
    drop(volume);
    for damage in DAMAGES {
        assert!(rig.stored.damage(damage, &mut Seed(1).random()).unwrap().is_empty());
    }
}
