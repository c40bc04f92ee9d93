//! Exploration of Raft: correct nodes within small bounds, violations of planted bugs, and the
//! reports of stopped searches.

use std::collections::BTreeSet;

use tribunal_explore::{
    Bounds, Ended, Limits, Replayed, Search, Setup, Start, Step, Stop, Trail, Walks, messages,
    replay, search, walk,
};
use tribunal_history::Seed;
use tribunal_nodes::Membership;

const UNLIMITED: Limits = Limits { states: u64::MAX, depth: None };

fn setup(bounds: &str) -> Setup {
    Setup { bounds: Bounds::DEFAULT.with(bounds).unwrap(), ..Setup::new() }
}

fn planted(bug: &str, bounds: &str) -> Setup {
    setup(bounds).with_bug(bug).unwrap()
}

fn explored(setup: Setup, limits: Limits) -> Search {
    search(setup, limits, |_| None).unwrap()
}

fn found(search: Search) -> Trail {
    match search.ended {
        Ended::Found(trail) => *trail,
        other => panic!("{other:?}, {} states", search.states),
    }
}

/// Asserts that the message list contains exactly the delivered messages of the run.
fn assert_lists_messages(trail: &Trail) {
    let messages = messages(trail).unwrap();
    assert_eq!(messages.until.0, trail.steps.len() as u64);
    assert!(messages.messages.is_sorted_by_key(|message| message.sent));
    let came: BTreeSet<_> = messages
        .messages
        .iter()
        .filter(|message| message.fate.came())
        .inspect(|message| assert!(Some(message.sent) < message.ended))
        .map(|message| (message.ended.unwrap().0, message.from.unwrap(), message.to.unwrap()))
        .collect();
    let delivered = (1..).zip(&trail.steps).filter_map(|(number, view)| match view.step {
        Step::Deliver { from, to, .. } => Some((number, from, to)),
        _ => None,
    });
    assert_eq!(came, delivered.collect());
}

/// Asserts that the run has the same violation after it was stored and read.
fn assert_replays(trail: &Trail) {
    let text = serde_json::to_string(trail).unwrap();
    let read: Trail = serde_json::from_str(&text).unwrap();
    assert_eq!(read, *trail);
    assert_eq!(replay(&read), Ok(Replayed::Same));
    assert_lists_messages(&read);
}

#[test]
fn a_single_node_is_exhausted() {
    let one = Setup { nodes: 1, ..setup("terms=3,commands=2,crashes=2,timeouts=3") };
    let search = explored(one, UNLIMITED);
    assert_eq!(search.ended, Ended::Exhausted);
    assert!(search.states > 100, "{}", search.states);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_election_of_three_nodes_is_exhausted_repeatably() {
    let search = || explored(setup("terms=1,crashes=1,timeouts=2"), UNLIMITED);
    let (one, other) = (search(), search());
    assert_eq!(one.ended, Ended::Exhausted);
    assert_eq!(one, other);
    assert_eq!(one.visited, one.states, "every state was visited");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_unsaved_vote_leads_to_two_leaders() {
    let bounds = "terms=1,crashes=1,timeouts=2";
    let search = explored(planted("vote.no_persist", bounds), UNLIMITED);
    let trail = found(search);
    assert_eq!(trail.broken.property, "election safety", "{}", trail.broken);
    assert_replays(&trail);
    // No shorter run has a violation: a search with one step less finds none.
    let depth = Some(trail.steps.len() as u32 - 1);
    let nearer = explored(planted("vote.no_persist", bounds), Limits { depth, ..UNLIMITED });
    assert_eq!(nearer.ended, Ended::Stopped(Stop::Depth));
    let depth = Some(trail.steps.len() as u32);
    let there = explored(planted("vote.no_persist", bounds), Limits { depth, ..UNLIMITED });
    assert_eq!(found(there), trail);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_messages_before_the_sync_lead_to_two_leaders() {
    let trail =
        found(explored(planted("wal.ack_before_fsync", "terms=1,crashes=1,timeouts=2"), UNLIMITED));
    assert_eq!(trail.broken.property, "election safety", "{}", trail.broken);
    assert_replays(&trail);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_committing_by_count_breaks_safety_from_figure_8() {
    let from =
        |setup: Setup| Setup { start: Start::Figure8, bounds: Start::Figure8.bounds(), ..setup };
    let bug = from(Setup::new()).with_bug("commit.prior_term_by_count").unwrap();
    let trail = found(explored(bug, UNLIMITED));
    let properties = ["leader completeness", "state machine safety"];
    assert!(properties.contains(&trail.broken.property.as_str()), "{}", trail.broken);
    assert_eq!(trail.start[0].log, [1, 1, 3]);
    assert_eq!(trail.start[2].log, [1, 2]);
    assert_replays(&trail);
    assert_eq!(explored(from(Setup::new()), UNLIMITED).ended, Ended::Exhausted);
}

#[test]
fn walks_with_equal_seeds_find_the_same_bug() {
    let bug = planted("vote.no_persist", "terms=2,crashes=2,timeouts=4");
    let walks = Walks { count: 20_000, steps: 100, seed: Seed(1) };
    let (one, other) =
        (walk(bug.clone(), walks, |_| None).unwrap(), walk(bug, walks, |_| None).unwrap());
    assert_eq!(one, other);
    let (_, trail) = one.found.expect("a run that breaks something");
    assert_eq!(trail.broken.property, "election safety");
    assert!(trail.steps.len() < 40, "{} steps", trail.steps.len());
    assert_replays(&trail);
}

#[test]
fn walks_without_a_violation_report_their_number() {
    let walks = Walks { count: 50, steps: 60, seed: Seed(1) };
    let walked = walk(setup(""), walks, |_| None).unwrap();
    assert_eq!((walked.found.is_some(), walked.walks, walked.stopped), (false, 50, None));
    let walked = walk(setup(""), walks, |walks| (walks == 7).then_some(Stop::Time)).unwrap();
    assert_eq!((walked.walks, walked.stopped), (7, Some(Stop::Time)));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_search_reports_the_limit_that_stopped_it() {
    let whole = explored(setup("terms=1,crashes=0,timeouts=2"), UNLIMITED);
    assert_eq!(whole.ended, Ended::Exhausted);
    let bounds = || setup("terms=1,crashes=0,timeouts=2");
    // Exactly the number of states, and one less.
    for (states, ended) in [
        (whole.states, Ended::Exhausted),
        (whole.states - 1, Ended::Stopped(Stop::States)),
        (1, Ended::Stopped(Stop::States)),
    ] {
        let search = explored(bounds(), Limits { states, ..UNLIMITED });
        assert_eq!((search.ended, search.visited), (ended, states));
    }
    // Exactly the maximum depth, and one less.
    let deepest = whole.complete_depth as u32;
    for (depth, ended) in [
        (deepest, Ended::Exhausted),
        (deepest - 1, Ended::Stopped(Stop::Depth)),
        (0, Ended::Stopped(Stop::Depth)),
    ] {
        let search = explored(bounds(), Limits { depth: Some(depth), ..UNLIMITED });
        assert_eq!(search.ended, ended, "{depth} of {deepest}");
        assert_eq!(search.complete_depth, u64::from(depth));
    }
    // The watcher stops the search.
    for stop in [Stop::Time, Stop::Memory, Stop::Interrupted] {
        let search =
            search(bounds(), UNLIMITED, move |progress| (progress.visited > 2_000).then_some(stop));
        let search = search.unwrap();
        assert_eq!(search.ended, Ended::Stopped(stop));
        assert!(search.visited < whole.visited && search.complete_depth < whole.complete_depth);
    }
}

#[test]
fn replay_reports_the_step_that_diverges() {
    let trail =
        found(explored(planted("vote.no_persist", "terms=1,crashes=1,timeouts=2"), UNLIMITED));
    let mut without = trail.clone();
    without.bugs = Setup::new().bugs;
    assert!(matches!(replay(&without), Ok(Replayed::Diverged { .. } | Replayed::Other(_))));
    let mut gap = trail.clone();
    gap.steps.remove(0);
    assert!(matches!(replay(&gap), Ok(Replayed::Diverged { step: 1, .. })));
    let mut short = trail.clone();
    short.steps.pop();
    assert_eq!(replay(&short), Ok(Replayed::Other(None)));
    let mut long = trail.clone();
    long.steps.push(trail.steps[0].clone());
    let step = long.steps.len();
    assert!(matches!(replay(&long), Ok(Replayed::Diverged { step: at, .. }) if at == step));
    let version = Trail { tribunal_exploration: 0, ..trail.clone() };
    assert!(replay(&version).is_err());
    let system = Trail { system: "zab".into(), ..trail };
    assert!(replay(&system).is_err());
}

/// Converts commands to the form of the first release.
fn in_first_form(value: &mut serde_json::Value) {
    if let Some(fields) = value.as_object_mut() {
        if let Some(mut operation) = fields.remove("operation") {
            assert_eq!(operation.as_object_mut().unwrap().remove("f").unwrap(), "put");
            fields.insert("command".into(), serde_json::json!({ "Put": operation }));
        }
        fields.values_mut().for_each(in_first_form);
    } else if let Some(items) = value.as_array_mut() {
        items.iter_mut().for_each(in_first_form);
    }
}

#[test]
fn a_run_with_commands_of_the_first_release_is_replayed() {
    let setup = Setup { start: Start::Figure8, bounds: Start::Figure8.bounds(), ..Setup::new() };
    let trail = found(explored(setup.with_bug("commit.prior_term_by_count").unwrap(), UNLIMITED));
    let mut stored = serde_json::to_value(&trail).unwrap();
    in_first_form(&mut stored);
    assert!(stored.to_string().contains(r#""command":{"Put":"#));
    let read: Trail = serde_json::from_value(stored).unwrap();
    assert_eq!(read, trail);
    assert_eq!(replay(&read), Ok(Replayed::Same));
}

#[test]
fn invalid_setups_are_refused() {
    let refused = |setup: Setup| search(setup, UNLIMITED, |_| None).unwrap_err().to_string();
    assert!(refused(Setup { nodes: 0, ..Setup::new() }).contains("nodes"));
    assert!(refused(Setup { nodes: 6, ..Setup::new() }).contains("nodes"));
    assert!(refused(Setup { nodes: 5, start: Start::Figure8, ..Setup::new() }).contains("three"));
    assert!(refused(planted("read.local_leader", "")).contains("not explored"));
    assert!(Setup::new().with_bug("no.such").is_err());
}

/// Two leaders are each asked to remove a server, in a cluster of four that starts healthy.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_early_change_of_members_loses_a_committed_entry() {
    let start = Start::Elected;
    let bounds = start.bounds().with("terms=3,timeouts=2,removals=2,prompt=1").unwrap();
    let setup = Setup { nodes: 4, start, membership: Membership::Single, bounds, ..Setup::new() };
    let trail = found(explored(setup.with_bug("members.before_noop").unwrap(), UNLIMITED));
    assert_eq!(trail.broken.to_string().split(':').next(), Some("leader completeness"));
    assert_replays(&trail);
}

#[test]
fn correct_changes_of_members_are_exhausted() {
    let start = Start::Elected;
    let bounds = start.bounds().with("removals=2,prompt=1").unwrap();
    let setup = Setup { start, membership: Membership::Single, bounds, ..Setup::new() };
    assert_eq!(explored(setup, UNLIMITED).ended, Ended::Exhausted);
}

#[test]
fn prompt_runs_are_fewer_and_replay_without_the_bound() {
    let states = |bounds| {
        let bounds = Start::Fresh.bounds().with(bounds).unwrap();
        explored(Setup { bounds, ..Setup::new() }, UNLIMITED).states
    };
    assert!(states("crashes=0,prompt=1") * 10 < states("crashes=0"));
    let start = Start::Figure8;
    let setup = Setup { start, bounds: start.bounds().with("prompt=1").unwrap(), ..Setup::new() };
    let setup = setup.with_bug("commit.prior_term_by_count").unwrap();
    let mut trail = found(explored(setup, UNLIMITED));
    trail.bounds.prompt = 0;
    assert_replays(&trail);
}
