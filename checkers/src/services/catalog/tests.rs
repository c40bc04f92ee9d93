use tribunal_history::{Nanos, NodeEvent, NodeId, NodeState, Note, Record, Role};

use super::*;
use crate::timed_history::{TimedCall, anomalies, record};
use crate::{Budget, Checker};

const ADD: TimedCall<'_> = (0, [0, 10], "add null [7,1,1]", "1");
const KILL: TimedCall<'_> = (0, [990, 1_000], "delete null 7", "7");
const READ: &str = "read null null";
const LISTED: &str = "[1,[[7,1,1]]]";

fn assert_listings(record: &Record, expected: &[&str]) {
    let findings = Listings { limit: Nanos::from_millis(1_500) }.check(record, &Budget::DEFAULT);
    assert_eq!(anomalies(&findings), expected, "{findings:#?}");
}

fn assert_order(calls: &[TimedCall<'_>], expected: &[&str]) {
    let findings = CatalogOrder.check(&record(calls), &Budget::DEFAULT);
    assert_eq!(anomalies(&findings), expected, "{findings:#?}");
}

#[test]
fn a_dead_instance_may_be_listed_up_to_the_limit() {
    let read_at = |at| record(&[ADD, KILL, (1, [at, 9_000], READ, LISTED)]);
    assert_listings(&read_at(2_500), &[]);
    assert_listings(&read_at(2_501), &["dead instance listed"]);
}

#[test]
fn a_request_counts_only_if_its_list_was_current() {
    let request = |at, result| record(&[ADD, KILL, (1, [at, 9_000], "get 1 'weighted'", result)]);
    assert_listings(&request(2_800, "[7,'refused','current',1]"), &[]);
    assert_listings(&request(2_801, "[7,'refused','current',1]"), &["dead instance listed"]);
    assert_listings(&request(8_000, "[7,'refused','old',1]"), &[]);
}

#[test]
fn a_new_leader_has_the_whole_limit_again() {
    let (node, note) = (NodeId(1), Note::Role { role: Role::Leader, term: 2 });
    let read_at = |at| {
        let (state, detail) = (NodeState::Down, String::new());
        let node_events = vec![
            NodeEvent::State { time: Nanos::from_secs(1), node, state, asked: true, detail },
            NodeEvent::Note { time: Nanos::from_secs(2), node: NodeId(2), note },
        ];
        Record { node_events, ..record(&[ADD, (1, [at, 9_000], READ, LISTED)]) }
    };
    assert_listings(&read_at(3_500), &["listed after failover"]);
    assert_listings(&read_at(3_501), &["dead instance listed"]);
}

#[test]
fn an_instance_is_listed_until_something_may_have_ended_it() {
    let missing = (1, [500, 600], READ, "[2,[]]");
    assert_listings(&record(&[ADD, missing, KILL]), &["living instance removed"]);
    for end in ["delete null 7", "remove null 7", "add null [8,1,1]"] {
        assert_listings(&record(&[ADD, missing, (2, [590, 700], end, "info")]), &[]);
    }
}

#[test]
fn eight_refusals_in_a_row_are_a_black_hole() {
    let refusals = |count: u64, operation, result| {
        let calls = (0..count).map(|number| (0, [number * 10, number * 10 + 1], operation, result));
        record(&calls.collect::<Vec<_>>())
    };
    let (fastest, refused) = ("get 1 'least-response-time'", "[7,'refused','current',2]");
    assert_listings(&refusals(7, fastest, refused), &[]);
    assert_listings(&refusals(8, fastest, refused), &["black hole"]);
    assert_listings(&refusals(9, fastest, "[7,'refused','current',1]"), &[]);
    assert_listings(&refusals(9, "get 1 'consistent-hashing'", refused), &[]);
}

#[test]
fn indices_follow_real_time() {
    assert_order(&[ADD, (1, [5, 20], READ, "[0,[]]"), (1, [30, 40], READ, LISTED)], &[]);
    assert_order(&[ADD, (1, [15, 20], READ, "[0,[]]")], &["stale read"]);
    assert_order(&[ADD, (1, [15, 20], "add null [8,2,1]", "1")], &["stale read"]);
}

#[test]
fn watches_and_lists_agree_on_every_event() {
    let watched =
        |events, list| [ADD, (1, [20, 30], "poll null 0", events), (1, [40, 50], READ, list)];
    let both = "[2,[[1,'registered',[7,1,1]],[2,'failing',[7,1,1]]]]";
    assert_order(&watched(both, "[2,[]]"), &[]);
    assert_order(&watched(both, "[2,[[7,1,1]]]"), &["wrong list"]);
    assert_order(&watched(both, "[3,[[7,1,1]]]"), &[]);
    assert_order(&watched("[2,[[2,'failing',[7,1,1]]]]", "[2,[]]"), &["lost event"]);
    assert_order(&watched("[1,[[1,'registered',[8,1,1]]]]", LISTED), &["two values"]);
    assert_order(&watched("[1,[5]]", LISTED), &["unknown"]);
}

#[test]
fn a_deregistered_instance_has_no_further_event() {
    let events = "[3,[[2,'deregistered',[7,1,1]],[3,'registered',[7,1,1]]]]";
    assert_order(&[ADD, (1, [20, 30], "poll null 1", events)], &["instance came back"]);
}

#[test]
fn a_removed_instance_is_in_no_later_list() {
    let listed = (1, [40, 50], READ, LISTED);
    assert_order(&[ADD, (0, [20, 30], "remove null 7", "1"), listed], &["wrong list"]);
    assert_order(&[ADD, (2, [1, 5], "remove null 7", "0"), listed], &[]);
}
