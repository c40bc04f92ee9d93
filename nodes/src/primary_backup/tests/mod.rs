//! Tests of the rules of primary-backup replication.

mod cluster;
mod election;
mod random_runs;

use tribunal_history::{BugSet, CoverageMark, Value};

use self::cluster::{Cluster, MANAGER, N2, N3, N4, config};
use super::{AllCopies, BACKUP_PROMOTED, INFO, Message, View};
use crate::primary_backup_async::OneCopy;
use crate::raft::Position;
use crate::{Config, Refusal, ReplicatedLog as _, Response};

const DONE: Response = Response::Done(None);

fn read_result(number: i64) -> Response {
    Response::Done(Some(Value::Int(number)))
}

#[test]
fn a_change_is_acknowledged_once_all_backups_have_it() {
    let mut cluster = Cluster::<AllCopies>::new(config());
    assert!(cluster.core(N2).leads());
    let session = cluster.open_session(N3);
    cluster.cut.insert(N4);
    let put = cluster.put(N2, session, 1);
    let get = cluster.get(N2);
    cluster.heartbeats(2);
    assert_eq!((cluster.reply(N2, put), cluster.reply(N2, get)), (None, None));
    cluster.cut.clear();
    cluster.heartbeats(2);
    assert_eq!(cluster.reply(N2, put), Some(&DONE));
    // The read came before the acknowledgement, so it may miss the change. A later read must see
    // it.
    assert!(matches!(cluster.reply(N2, get), Some(Response::Done(_))));
    let later = cluster.get(N3);
    assert_eq!(cluster.reply(N3, later), Some(&read_result(1)));
    assert_eq!(cluster.core(N4).view().number, 1, "nobody was suspected");
}

#[test]
fn a_late_request_to_join_does_not_stop_a_backup() {
    let mut cluster = Cluster::<AllCopies>::new(Config { compact_entries: 4, ..config() });
    let session = cluster.open_session(N2);
    for sequence in 1..=10 {
        cluster.put(N2, session, sequence);
    }
    cluster.heartbeats(1);
    // The primary has compacted this position, so it answers with a snapshot.
    let empty = Position::default();
    cluster.send(N4, N2, Message::Join { view: 1, applied: empty, received: None, last: empty });
    assert!(cluster.marks.contains(&CoverageMark::SnapshotSent));
    let put = cluster.put(N2, session, 11);
    cluster.heartbeats(2);
    assert_eq!(cluster.reply(N2, put), Some(&DONE));
}

#[test]
fn only_the_manager_removes_a_silent_backup() {
    let mut cluster = Cluster::<AllCopies>::new(config());
    let session = cluster.open_session(N2);
    cluster.cut.extend([MANAGER, N4]);
    let put = cluster.put(N2, session, 1);
    cluster.heartbeats(20);
    assert_eq!(cluster.reply(N2, put), None, "the primary goes on alone");
    cluster.cut.remove(&MANAGER);
    cluster.heartbeats(10);
    assert_eq!(cluster.reply(N2, put), Some(&DONE));
    assert_eq!(cluster.core(N2).view().backups, [N3]);
    cluster.cut.clear();
    cluster.heartbeats(3);
    assert_eq!(cluster.core(N2).view().backups, [N3, N4], "it does not return");
    assert_eq!(cluster.core(N4).machine(), cluster.core(N2).machine());
}

#[test]
fn a_ready_backup_replaces_a_silent_primary() {
    let mut cluster = Cluster::<AllCopies>::new(config());
    let session = cluster.open_session(N2);
    cluster.put(N2, session, 1);
    cluster.cut.insert(N2);
    let (lost, read) = (cluster.put(N2, session, 2), cluster.get(N2));
    cluster.heartbeats(10);
    assert!(cluster.core(N2).leads() && cluster.core(N3).leads());
    let get = cluster.get(N4);
    assert_eq!(cluster.reply(N4, get), Some(&read_result(1)));
    assert_eq!((cluster.reply(N2, lost), cluster.reply(N2, read)), (None, None));
    cluster.cut.clear();
    cluster.heartbeats(3);
    assert!(!cluster.core(N2).leads());
    assert_eq!(cluster.reply(N2, lost), Some(&Response::Unknown));
    assert_eq!(cluster.reply(N2, read), Some(&Response::Refused(Refusal::NoLeader)));
}

#[test]
fn a_server_that_is_not_ready_is_never_promoted() {
    let promoted = |bugs| {
        let mut cluster = Cluster::<AllCopies>::new(Config { bugs, ..config() });
        let session = cluster.open_session(N2);
        cluster.kill(N4);
        cluster.heartbeats(10);
        cluster.put(N2, session, 1);
        cluster.kill(N2);
        cluster.kill(N3);
        cluster.start(N4);
        cluster.heartbeats(10);
        cluster.core(N4).leads()
    };
    assert!(!promoted(BugSet::default()));
    assert!(promoted(BugSet::new(["pb.no_ready"], INFO.bugs).unwrap()));
}

#[test]
fn a_restarted_primary_needs_a_new_view() {
    let mut cluster = Cluster::<AllCopies>::new(config());
    let session = cluster.open_session(N2);
    cluster.put(N2, session, 1);
    cluster.cut.insert(MANAGER);
    cluster.kill(N2);
    cluster.start(N2);
    cluster.heartbeats(2);
    assert!(!cluster.core(N2).leads());
    cluster.cut.clear();
    cluster.heartbeats(2);
    assert!(cluster.core(N2).leads());
    assert_eq!(cluster.core(N2).view(), &View { number: 2, primary: N2, backups: vec![N3, N4] });
    let get = cluster.get(N3);
    assert_eq!(cluster.reply(N3, get), Some(&read_result(1)));
}

#[test]
fn a_backup_accepts_only_updates_of_its_own_view() {
    let mut cluster = Cluster::<AllCopies>::new(config());
    let session = cluster.open_session(N2);
    cluster.put(N2, session, 1);
    let last = cluster.core(N4).last_index();
    for view in [0, 2] {
        let after = Position::default();
        let message = Message::Update { view, after, entries: vec![], committed: 99, start: 99 };
        cluster.send(N2, N4, message);
    }
    let core = cluster.core(N4);
    assert_eq!((core.last_index(), core.view().number), (last, 1));
    assert!(core.committed() <= last);
}

#[test]
fn a_restarted_backup_keeps_acknowledged_changes() {
    let lost_by_restart = |bugs| {
        let mut cluster = Cluster::<AllCopies>::new(Config { bugs, ..config() });
        let session = cluster.open_session(N2);
        cluster.put(N2, session, 1);
        let last = cluster.core(N3).last_index();
        cluster.cut.insert(N3);
        cluster.kill(N3);
        cluster.start(N3);
        last - cluster.core(N3).last_index()
    };
    assert_eq!(lost_by_restart(BugSet::default()), 0);
    let bugs = BugSet::new(["pb.truncate_to_hw"], INFO.bugs).unwrap();
    assert_eq!(lost_by_restart(bugs), 1);
}

#[test]
fn a_paused_manager_suspects_no_server() {
    let mut cluster = Cluster::<AllCopies>::new(config());
    cluster.now += 60_000;
    cluster.heartbeats(3);
    assert_eq!(cluster.core(N3).view().number, 1);
}

#[test]
fn an_asynchronous_primary_loses_changes_that_only_it_had() {
    let mut cluster = Cluster::<OneCopy>::new(Config { chunk_bytes: 16, ..config() });
    let session = cluster.open_session(N2);
    cluster.put(N2, session, 1);
    cluster.cut.insert(N2);
    let (put, get) = (cluster.put(N2, session, 2), cluster.get(N2));
    assert_eq!(cluster.reply(N2, put), Some(&DONE));
    assert_eq!(cluster.reply(N2, get), Some(&read_result(2)));
    cluster.heartbeats(10);
    let get = cluster.get(N3);
    assert_eq!(cluster.reply(N3, get), Some(&read_result(1)));
    cluster.put(N3, session, 3);
    cluster.cut.clear();
    cluster.heartbeats(4);
    assert!(cluster.marks.contains(&BACKUP_PROMOTED));
    assert!(cluster.marks.contains(&CoverageMark::SnapshotInstalled));
    let mut without_answers = cluster.core(N3).machine().clone();
    without_answers.forget_answers();
    assert_eq!(cluster.core(N2).machine(), &without_answers);
}

#[test]
fn a_server_far_behind_gets_a_snapshot() {
    let config = Config { compact_entries: 8, chunk_bytes: 16, batch_entries: 3, ..config() };
    let mut cluster = Cluster::<AllCopies>::new(config);
    let session = cluster.open_session(N2);
    cluster.kill(N4);
    cluster.heartbeats(10);
    for number in 1..=50 {
        let put = cluster.put(N3, session, number);
        assert_eq!(cluster.reply(N3, put), Some(&DONE));
    }
    cluster.start(N4);
    cluster.heartbeats(3);
    assert!(cluster.marks.contains(&CoverageMark::SnapshotInstalled));
    assert_eq!(cluster.core(N4).machine(), cluster.core(N2).machine());
    cluster.kill(N4);
    cluster.start(N4);
    assert!(cluster.core(N4).committed() >= 48);
}
