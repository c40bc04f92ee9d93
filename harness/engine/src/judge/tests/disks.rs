//! Faults that miss the data, and nodes that do not start after disk errors.

use std::time::{Duration, Instant};

use tribunal_cluster::{DiskUse, FailedStart};
use tribunal_history::FaultFamily::{self, Disk, Kill, Pause, Power};
use tribunal_history::{
    At, DiskFault, Fault, FaultId, FaultRecord, FileSystem, Group, Injection, Nanos, NodeId,
    PlannedFault, PlannedKind, Record, Targets, TestFile, Verdict,
};

use crate::judge::{data_gate, failed_start, spared_data_gate};

/// Fault of one node between two seconds of the run.
fn fault(family: FaultFamily, kind: PlannedKind, node: u16, span: [u64; 2]) -> FaultRecord {
    let (id, at, nodes) = (FaultId(1), At::Time(Nanos::ZERO), vec![NodeId(node)]);
    let [begun, healed] = span.map(|it| Some(Nanos::from_secs(it)));
    let planned = PlannedFault { id, family, kind, targets: Targets::One, at, lasts: None };
    FaultRecord {
        resolved: Some(Fault { id, kind: kind.installed(), links: Vec::new(), nodes }),
        injection: Some(Injection::Installed(String::new())),
        installed: begun,
        begun,
        healed,
        ..FaultRecord::planned(planned)
    }
}

fn cut_of_n1() -> Record {
    Record { faults: vec![fault(Power, PlannedKind::Power, 1, [1, 2])], ..Record::default() }
}

#[test]
fn only_a_whole_group_beside_data_may_write_nothing() {
    let fails = |record: &Record, written: [bool; 2]| {
        let disks = written.map(|has_written| DiskUse { has_written, ..DiskUse::default() });
        data_gate(record, &disks, &[], "/run".as_ref()).is_some()
    };
    let (mut record, mut test) = (cut_of_n1(), TestFile::default());
    assert!(fails(&record, [false, true]) && !fails(&record, [true, false]));
    test.groups = vec![Group::new("proxy", vec![NodeId(1)]), Group::new("db", vec![NodeId(2)])];
    record.set_test(test);
    assert!(!fails(&record, [false, true]) && fails(&record, [false, false]));
    record.faults = vec![fault(Kill, PlannedKind::Kill, 1, [1, 2])];
    assert!(!fails(&record, [false, false]));
}

#[test]
fn data_elsewhere_is_named_unless_a_pattern_matches() {
    let data_elsewhere = vec!["/run/n1/stats.db".to_owned()];
    let disks = [DiskUse { has_written: true, data_elsewhere, ..DiskUse::default() }];
    let gate = |pattern: &str| data_gate(&cut_of_n1(), &disks, &[pattern.into()], "/run".as_ref());
    for pattern in ["stats.db", "**.db", "*.db", "n*/stats.*", "/run/*", "/run/n1/stats.db", "*"] {
        assert!(gate(pattern).is_none(), "{pattern}");
    }
    for pattern in ["db", "stats", "/stats.db", "/run", "n2/*", "stats.d?", "[s]tats.db"] {
        assert_eq!(gate(pattern).unwrap().figure, "data outside {data}: n1/stats.db of n1");
    }
}

#[test]
#[allow(clippy::disallowed_methods, reason = "only differences of this instant count")]
fn only_damage_excuses_a_failed_start() {
    let origin = Instant::now();
    let [began, ended] = [5, 6].map(|it| origin + Duration::from_secs(it));
    let start = FailedStart { began, ended, status: String::new(), last_lines: String::new() };
    let disks = [DiskUse { failed_start: Some(start), ..DiskUse::default() }, DiskUse::default()];
    let of_disk = |kind, node, span| fault(Disk, PlannedKind::Disk(kind), node, span);
    let sync = DiskFault::SyncError { file_system: FileSystem::Ext4, again: false, skip: 0 };
    for (other, verdict) in [
        (fault(Pause, PlannedKind::Pause, 2, [1, 2]), Some(Verdict::Invalid)),
        (fault(Pause, PlannedKind::Pause, 2, [1, 9]), Some(Verdict::Unknown)),
        (of_disk(DiskFault::BitRot { bits: 1 }, 1, [1, 2]), None),
        (of_disk(sync, 1, [1, 2]), None),
        (of_disk(sync, 2, [1, 2]), Some(Verdict::Invalid)),
        (of_disk(sync, 1, [8, 9]), Some(Verdict::Invalid)),
    ] {
        let faults = vec![of_disk(DiskFault::NoSpace { room: 0 }, 1, [3, 7]), other.clone()];
        let found = failed_start(&Record { faults, ..Record::default() }, &disks, origin);
        assert_eq!(found.map(|it| it.verdict), verdict, "{other:?}");
    }
}

#[test]
fn a_long_path_is_named_by_a_pattern_for_its_end() {
    let data_elsewhere = vec![format!("/{}/state", "é".repeat(200))];
    let disks = [DiskUse { has_written: true, data_elsewhere, ..DiskUse::default() }];
    let gate = |patterns: &[String]| data_gate(&cut_of_n1(), &disks, patterns, "/run".as_ref());
    let pattern = format!("*{}/state", "é".repeat(74));
    assert_eq!(gate(&[]).unwrap().figure, format!("data outside {{data}}: {pattern} of n1"));
    assert!(gate(&[pattern]).is_none());
}

#[test]
fn cuts_of_proxies_alone_are_no_evidence() {
    for (written, harmed, fails) in [
        ([false, true], true, true),
        ([true, true], true, true),
        ([true, false], true, false),
        ([false, true], false, false),
    ] {
        let (mut record, mut test) = (cut_of_n1(), TestFile::default());
        test.groups = vec![Group::new("proxy", vec![NodeId(1)]), Group::new("db", vec![NodeId(2)])];
        test.groups[1].harmed = harmed;
        record.set_test(test);
        let disks = written.map(|has_written| DiskUse { has_written, ..DiskUse::default() });
        assert_eq!(spared_data_gate(&record, &disks).is_some(), fails);
        record.faults.extend([1, 2].map(|node| fault(Disk, PlannedKind::Power, node, [3, 4])));
        assert_eq!(spared_data_gate(&record, &disks).is_some(), fails, "another family");
        record.faults.push(fault(Power, PlannedKind::Power, 2, [5, 6]));
        assert!(spared_data_gate(&record, &disks).is_none());
    }
}
