//! Promises and elections.

use tribunal_history::CoverageMark;

use super::bench::{Bench, N1, N2, N3, config, put};
use crate::multi_paxos::core::ELECTION;
use crate::multi_paxos::{Ballot, GAP_FILLED, Message, Record, SlotValue, VOTE_TAKEN_OVER, Vote};
use crate::{Config, Core, Event, Recovered};

fn vote(ballot: u64, number: i64) -> Vote {
    Vote { ballot: Ballot(ballot), value: put(number) }
}

/// Values proposed to n3, with their slots.
fn proposals(bench: &mut Bench) -> Vec<(u64, SlotValue)> {
    let values = |message| match message {
        Message::Accept { values, .. } => values,
        _ => Vec::new(),
    };
    bench.take(N3).into_iter().flat_map(values).collect()
}

#[test]
fn a_promise_is_sent_only_when_it_is_durable() {
    let mut bench = Bench::new(&config());
    let ballot = Ballot(1_002);
    bench.deliver(N2, Message::Prepare { ballot, from: 1 });
    assert_eq!(bench.take(N2), []);
    bench.sync();
    assert_eq!(bench.take(N2), [Message::Promise { ballot, from: 1, votes: vec![], next: None }]);
    assert_eq!(bench.restart().core.promised(), ballot);
}

#[test]
fn a_node_takes_no_part_in_a_lower_ballot() {
    let mut bench = Bench::new(&config());
    let (lower, promised) = (Ballot(1_002), Ballot(2_003));
    bench.deliver(N3, Message::Prepare { ballot: promised, from: 1 });
    bench.sync();
    bench.deliver(N2, Message::Prepare { ballot: lower, from: 1 });
    bench.deliver(N2, Message::Accept { ballot: lower, values: vec![(1, put(1))], chosen: 0 });
    assert_eq!(bench.take(N2), [Message::Refuse { promised }, Message::Refuse { promised }]);
    assert!(bench.core.votes.is_empty());
}

#[test]
fn a_restarted_candidate_never_uses_its_ballot_again() {
    let mut bench = Bench::new(&config());
    let first = bench.campaign();
    let mut again = bench.restart();
    assert!(again.campaign() > first);
}

#[test]
fn a_candidate_counts_its_own_promise_only_when_it_is_durable() {
    let mut bench = Bench::new(&Config::new(vec![N1]));
    bench.event(Event::Timer(ELECTION));
    assert!(!crate::ReplicatedLog::leads(&bench.core));
    bench.sync();
    assert!(crate::ReplicatedLog::leads(&bench.core));
}

#[test]
fn a_new_leader_proposes_the_newest_votes_and_fills_gaps() {
    let mut bench = Bench::new(&config());
    let values = vec![(1, put(1)), (4, put(4))];
    bench.deliver(N3, Message::Accept { ballot: Ballot(1_003), values, chosen: 0 });
    bench.elect(vec![(1, vote(2_002, 10)), (2, vote(1_002, 2)), (4, vote(1_002, 40))]);
    let nothing = SlotValue::default();
    assert_eq!(proposals(&mut bench), [(1, put(10)), (2, put(2)), (3, nothing), (4, put(4))]);
    assert!(bench.has_mark(VOTE_TAKEN_OVER) && bench.has_mark(GAP_FILLED));
}

#[test]
fn a_promise_in_pages_counts_after_the_last_page() {
    let mut bench = Bench::new(&config());
    let ballot = bench.campaign();
    bench.take(N2);
    let first = vec![(1, vote(1_002, 1))];
    bench.deliver(N2, Message::Promise { ballot, from: 1, votes: first, next: Some(2) });
    assert_eq!(bench.take(N2), [Message::Prepare { ballot, from: 2 }]);
    assert!(!crate::ReplicatedLog::leads(&bench.core));
    let last = vec![(2, vote(1_002, 2))];
    bench.deliver(N2, Message::Promise { ballot, from: 2, votes: last, next: None });
    assert_eq!(proposals(&mut bench), [(1, put(1)), (2, put(2))]);
    let mut acceptor = Bench::new(&Config { batch_bytes: 1, ..config() });
    let values = vec![(1, put(1)), (3, put(3))];
    acceptor.deliver(N2, Message::Accept { ballot: Ballot(1_002), values, chosen: 0 });
    acceptor.now += 1_000;
    acceptor.deliver(N3, Message::Prepare { ballot: Ballot(2_003), from: 1 });
    acceptor.sync();
    let votes = vec![(1, vote(1_002, 1))];
    let page = Message::Promise { ballot: Ballot(2_003), from: 1, votes, next: Some(3) };
    assert_eq!(acceptor.take(N3), [page]);
}

#[test]
fn a_promise_has_64_votes_however_small_batches_are() {
    let mut acceptor = Bench::new(&Config { batch_entries: 1, ..config() });
    let values = (1..=70).map(|slot| (slot, put(1))).collect();
    acceptor.deliver(N2, Message::Accept { ballot: Ballot(1_002), values, chosen: 0 });
    acceptor.now += 1_000;
    acceptor.deliver(N3, Message::Prepare { ballot: Ballot(2_003), from: 1 });
    acceptor.sync();
    let votes = (1..=64).map(|slot| (slot, vote(1_002, 1))).collect();
    let part = Message::Promise { ballot: Ballot(2_003), from: 1, votes, next: Some(65) };
    assert_eq!(acceptor.take(N3), [part]);
}

#[test]
fn a_node_with_a_live_leader_promises_no_other_ballot() {
    let mut bench = Bench::new(&config());
    bench.deliver(N2, Message::Heartbeat { ballot: Ballot(1_002), round: 0, chosen: 0 });
    bench.sync();
    bench.take(N2);
    bench.deliver(N3, Message::PreVote { ballot: Ballot(2_003), from: 1 });
    bench.deliver(N3, Message::Prepare { ballot: Ballot(2_003), from: 1 });
    let refused =
        Message::PreVoteReply { ballot: Ballot(2_003), granted: false, promised: Ballot(1_002) };
    assert_eq!(bench.take(N3), [refused]);
    assert_eq!(bench.core.promised(), Ballot(1_002));
}

#[test]
fn a_refused_pre_vote_starts_no_election() {
    let mut bench = Bench::new(&config());
    bench.event(Event::Timer(ELECTION));
    let ballot = Ballot(1_001);
    let refused = Message::PreVoteReply { ballot, granted: false, promised: Ballot(0) };
    bench.deliver(N2, refused);
    assert!(bench.has_mark(CoverageMark::PreVoteRefused));
    // The reply contains a higher ballot, so the next attempt uses a ballot above it.
    bench.deliver(N3, Message::PreVoteReply { ballot, granted: false, promised: Ballot(7_002) });
    assert_eq!(bench.core.promised(), Ballot(7_002));
}

#[test]
fn contradictions_on_disk_are_refused() {
    let recover = |records| {
        let disk = Recovered { records, ..Recovered::default() };
        crate::multi_paxos::MultiPaxos::recover(&config(), N1, disk).unwrap_err().to_string()
    };
    let reason = recover(vec![Record::Promise(Ballot(2_001)), Record::Promise(Ballot(1_001))]);
    assert!(reason.contains("a promise of ballot 1001 on disk after one of 2001"), "{reason}");
    let reason = recover(vec![Record::Vote { slot: 3, vote: vote(1_002, 1) }]);
    assert!(reason.contains("a vote for slot 3 in ballot 1002"), "{reason}");
}
