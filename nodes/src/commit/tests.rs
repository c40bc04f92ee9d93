//! Tests of a shard's state machine. The simulator and the explorer test whole clusters.

use tribunal_history::{NodeId, Value};

use super::command::{Action, Command, Reply};
use super::placement::{Placement, Ring, SLOTS};
use super::transaction::{Epoch, Status, Step, Veto};
use super::*;
use crate::Config;

const KEY: Value = Value::Int(1);
const COMMIT: Action = Action::Commit { remember: true };

fn id(number: u64) -> TransactionId {
    TransactionId { coordinator: NodeId(1), incarnation: 1, number }
}

/// Shard with this number in a cluster whose first ring has only shard 0.
fn shard(number: u16) -> Shard {
    Shard::new(&Config::new(vec![NodeId(1)]), number)
}

fn prepare(shard: &mut Shard, number: u64, step: Step) -> Result<Vec<Value>, Veto> {
    let command =
        Command::Prepare { slot: 0, id: id(number), participants: vec![0], steps: vec![step] };
    match shard.apply(&command).reply {
        Some(Reply::Vote { vote, .. }) => vote,
        other => panic!("{other:?}"),
    }
}

fn act(shard: &mut Shard, number: u64, action: Action) -> Option<Status> {
    match shard.apply(&Command::Act { slot: 0, id: id(number), action }).reply? {
        Reply::Acted { standing, .. } => Some(standing.status),
        _ => None,
    }
}

#[test]
fn readers_share_a_key_and_a_writer_has_it_alone() {
    let shard = &mut shard(0);
    for number in [1, 2] {
        assert_eq!(prepare(shard, number, Step::Read(KEY)), Ok(vec![Value::Nil]));
    }
    assert_eq!(prepare(shard, 3, Step::Add(KEY, 5)), Err(Veto::Conflict));
    act(shard, 1, Action::Abort);
    act(shard, 2, COMMIT);
    assert_eq!(prepare(shard, 4, Step::Add(KEY, -101)), Err(Veto::Rejected));
    assert_eq!(prepare(shard, 5, Step::Add(KEY, 5)), Ok(Vec::new()));
    assert_eq!(prepare(shard, 6, Step::Read(KEY)), Err(Veto::Conflict));
    act(shard, 5, Action::Overdue);
    assert_eq!(prepare(shard, 7, Step::Read(KEY)), Err(Veto::Blocked));
    act(shard, 5, COMMIT);
    assert_eq!(prepare(shard, 8, Step::Read(KEY)), Ok(vec![Value::Int(105)]));
}

#[test]
fn a_late_prepare_of_an_ended_transaction_is_refused() {
    let shard = &mut shard(0);
    prepare(shard, 1, Step::Add(KEY, 5)).unwrap();
    act(shard, 1, COMMIT);
    assert_eq!(act(shard, 1, Action::Ask), Some(Status::Committed));
    act(shard, 1, Action::Forget);
    assert_eq!(act(shard, 2, Action::Ask), Some(Status::Absent));
    for number in [1, 2] {
        assert_eq!(prepare(shard, number, Step::Add(KEY, 5)), Err(Veto::Conflict));
    }
}

#[test]
fn a_question_to_the_home_makes_a_later_commit_impossible() {
    let shard = &mut shard(0);
    prepare(shard, 1, Step::Add(KEY, 5)).unwrap();
    assert_eq!([Action::Ask, COMMIT].map(|it| act(shard, 1, it)), [Some(Status::Absent); 2]);
}

#[test]
fn a_participant_obeys_only_the_newest_coordinator() {
    let (shard, backup) = (&mut shard(0), Epoch { round: 1, backup: Some(id(9)) });
    prepare(shard, 1, Step::Add(KEY, 5)).unwrap();
    act(shard, 1, Action::TakeOver(backup));
    assert_eq!(act(shard, 1, Action::PreCommit(Epoch::FIRST)), Some(Status::Prepared));
    assert_eq!(act(shard, 1, Action::PreAbort(backup)), Some(Status::PreAborted(backup)));
}

#[test]
fn a_slot_moves_with_its_prepared_transactions_and_sessions() {
    let (old, new) = (&mut shard(0), &mut shard(1));
    let opened = old.apply(&Command::OpenSession { slot: 0, id: id(1) }).reply;
    let Some(Reply::Session { session, .. }) = opened else { panic!("{opened:?}") };
    let first_command = Step::Sequence { session, sequence: 1 };
    prepare(old, 2, first_command.clone()).unwrap();
    old.apply(&Command::Export { ring: Ring { epoch: 1, members: 2 }, slots: vec![(0, 1)] });
    assert_eq!([act(old, 2, COMMIT), act(new, 2, COMMIT)], [None; 2], "nobody serves it now");
    let import = Command::Import { slot: 0, content: Box::new(old.leaving[&0].1.clone()) };
    new.apply(&import);
    assert_eq!(act(new, 2, COMMIT), Some(Status::Committed));
    new.apply(&import);
    assert_eq!(prepare(new, 3, first_command), Err(Veto::Repeated), "a repeated copy is ignored");
    old.apply(&Command::Drop { slot: 0, moves: 1 });
    assert!(old.leaving.is_empty());
}

#[test]
fn only_the_slots_of_a_leaving_shard_move_and_the_last_stays() {
    let config = Config::new(NodeId::all(5).collect());
    let mut before = Placement::of(Ring::first(&config), &config);
    for leaving in 0..4 {
        let after = Placement::of(before.ring.changed(leaving, false), &config);
        assert!(before.slots(leaving).count() > 0);
        for slot in 0..SLOTS {
            assert_eq!(before.shard(slot) != after.shard(slot), before.shard(slot) == leaving);
        }
        before = after;
    }
    assert_eq!(before.ring.changed(4, false), Ring { epoch: 4, members: 1 << 4 });
}
