//! The replay refuses every order of a history that lacks the level, and wrong sources.

use tribunal_history::ValueId;
use tribunal_history::reading::{ReadOptions, read};

use super::*;
use crate::Budget;
use crate::isolation::reads::Reads;
use crate::isolation::transactions::Datatype;

/// All orders of these transactions.
fn orders(txns: &[u32]) -> Vec<Vec<u32>> {
    let starting_with = |first: &u32| {
        let rest: Vec<u32> = txns.iter().copied().filter(|txn| txn != first).collect();
        orders(&rest).into_iter().map(|order| [&[*first], &order[..]].concat()).collect::<Vec<_>>()
    };
    if txns.is_empty() { vec![Vec::new()] } else { txns.iter().flat_map(starting_with).collect() }
}

/// Whether the replay accepts some order and some snapshots. Transactions run one after the other,
/// each in a process of its own. `lie` changes the sources.
fn is_accepted(level: &str, promises: &str, txns: &[&str], lie: fn(&mut [u32])) -> bool {
    let event = |(process, steps): (usize, &&str)| {
        format!("{process} :invoke :txn [{steps}]\n{process} :ok :txn [{steps}]\n")
    };
    let log: String = txns.iter().enumerate().map(event).collect();
    let history = read(log.as_bytes(), &ReadOptions::default()).unwrap().history;
    let datatype = if log.contains("append") { Datatype::List } else { Datatype::Register };
    let all = Transactions::read(&history, history.calls(), datatype, ValueId::NIL).unwrap();
    let mut seen = Reads::of(&all).unwrap().source;
    lie(&mut seen);
    let rules = (IsolationLevel::named(level).unwrap(), Inference::named(promises).unwrap());
    let budget = Budget::DEFAULT;
    let (meter, count) = (Meter::new(&budget), all.len());
    orders(&(0..count).collect::<Vec<_>>()).into_iter().any(|commits| {
        (0..count.pow(count)).any(|digits| {
            let snapshots = (0..count).map(|txn| digits / count.pow(txn) % count).collect();
            let execution = Execution { commits: commits.clone(), snapshots, seen: &seen };
            replay(&all, rules, &execution, &meter).is_ok()
        })
    })
}

#[test]
fn each_level_refuses_what_the_next_weaker_one_accepts() {
    let both = "[append 1 1] [append 2 1]";
    let lost: &[&str] = &["[r 1 nil] [w 1 1]", "[r 1 nil] [w 1 2]"];
    let fork: &[&str] = &["[w 1 1]", "[w 2 1]", "[r 1 1] [r 2 nil]", "[r 1 nil] [r 2 1]"];
    let indirect: &[&str] = &["[w 1 1]", "[r 1 1] [w 2 1]", "[r 2 1] [r 1 nil]"];
    let cases: [(&str, &str, &[&str]); 19] = [
        ("prefix", "cursor-stability", lost),
        ("causal", "update-atomic", lost),
        ("read-committed", "consistent-view", lost),
        ("cursor-stability", "monotonic-atomic-view", &[both, "[r 1 [1]] [r 2 []]"]),
        ("monotonic-atomic-view", "read-atomic", &[both, "[r 2 []] [r 1 [1]]"]),
        ("update-atomic", "consistent-view", indirect),
        ("consistent-view", "parallel-snapshot-isolation", &["[w 1 1] [r 1 nil]"]),
        ("parallel-snapshot-isolation", "prefix", fork),
        (
            "cursor-stability",
            "update-atomic",
            &["[w 1 1] [w 2 1] [r 3 nil]", "[w 1 2] [w 3 1] [r 2 nil]"],
        ),
        ("read-uncommitted", "read-committed", &["[w 1 1] [w 1 2]", "[r 1 1]"]),
        ("read-uncommitted", "read-committed", &["[append 1 1] [r 1 [1 2]]", "[append 1 2]"]),
        ("read-uncommitted", "read-committed", &["[r 1 [1]] [append 1 1]"]),
        ("repeatable-read", "read-atomic", &["[w 1 1] [r 1 nil]"]),
        ("read-committed", "read-atomic", &[both, "[append 1 2]", "[r 1 [1 2]] [r 2 []]"]),
        ("read-atomic", "causal", &["[w 1 1]", "[r 1 1] [w 2 1]", "[r 2 1] [r 1 nil]"]),
        ("causal", "snapshot-isolation", &["[r 1 nil] [w 1 1]", "[r 1 nil] [w 1 2]"]),
        ("snapshot-isolation", "serializable", &["[r 1 nil] [w 2 1]", "[r 2 nil] [w 1 1]"]),
        ("serializable", "strong-snapshot-isolation", &["[w 1 1]", "[r 1 nil]"]),
        ("serializable", "strong-read-uncommitted", &["[append 1 1]", "[append 1 2]", "[r 1 [2]]"]),
    ];
    for (weaker, stronger, txns) in cases {
        assert!(is_accepted(weaker, "initial-state", txns, |_| {}), "{weaker}: {txns:?}");
        assert!(!is_accepted(stronger, "initial-state", txns, |_| {}), "{stronger}: {txns:?}");
    }
}

#[test]
fn a_broken_promise_about_keys_is_refused() {
    let txns = ["[w 1 1]", "[w 1 2]", "[r 1 1]"];
    assert!(is_accepted("serializable", "sequential-keys", &txns, |_| {}));
    assert!(!is_accepted("serializable", "linearizable-keys", &txns, |_| {}));
}

#[test]
fn a_wrong_or_dropped_source_is_refused() {
    for txns in [["[w 1 1]", "[r 1 1]"], ["[append 1 1]", "[r 1 [1]]"]] {
        assert!(is_accepted("read-committed", "initial-state", &txns, |_| {}));
        assert!(!is_accepted("read-committed", "initial-state", &txns, |seen| seen[1] = INITIAL));
        assert!(!is_accepted("read-committed", "initial-state", &txns, |seen| seen[1] = NONE));
    }
}

#[test]
fn an_invented_element_is_refused() {
    for list in ["[r 1 [2]]", "[r 1 [1 1]]"] {
        assert!(!is_accepted("read-uncommitted", "initial-state", &["[append 1 1]", list], |_| {}));
    }
}
