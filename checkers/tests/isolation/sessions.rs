//! Histories with many sessions and stale reads, and long ones without invocations.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use tribunal_history::reading::{ReadOptions, read_literally};
use tribunal_history::{Record, Seed, Verdict};

use crate::isolation::{checker, finding, level};

fn plume(text: &str) -> Record {
    let history =
        read_literally(text.as_bytes(), &ReadOptions::default(), &|| false).unwrap().history;
    Record { history, ..Record::default() }
}

/// Transaction that reads one key from an earlier transaction, and writes one key.
struct Txn {
    session: u64,
    source: Option<usize>,
    written: u64,
    /// Transactions that reads and sessions connect to it.
    past: BTreeSet<usize>,
}

/// Most reads return a version that no write in their past has replaced.
fn stale_transactions(seed: u64) -> Vec<Txn> {
    let (mut random, mut txns) = (Seed(seed).random(), Vec::<Txn>::new());
    for _ in 0..400 {
        let (session, key) = (random.below(90), random.below(4));
        let with_past = |txn: usize| txns[txn].past.iter().copied().chain([txn]);
        let before = txns.iter().rposition(|it| it.session == session);
        let mut past: BTreeSet<usize> = before.into_iter().flat_map(with_past).collect();
        let has_key = |txn: &usize| txns[*txn].written == key;
        let oldest = past.iter().copied().rfind(has_key).filter(|_| !random.chance(1, 25));
        let versions: Vec<usize> = (oldest.unwrap_or(0)..txns.len()).filter(has_key).collect();
        let source = random.pick(&versions).copied();
        past.extend(source.into_iter().flat_map(with_past));
        txns.push(Txn { session, source, written: random.below(4), past });
    }
    txns
}

/// The definition: some order has each transaction after its past, and each source after the other
/// writes of its key in the reader's past.
fn is_causal(txns: &[Txn]) -> bool {
    let mut earlier: Vec<_> = txns.iter().map(|txn| txn.past.clone()).collect();
    for (source, past) in txns.iter().filter_map(|txn| Some((txn.source?, &txn.past))) {
        let is_hidden = |it: &&usize| **it != source && txns[**it].written == txns[source].written;
        earlier[source].extend(past.iter().filter(is_hidden));
    }
    let mut is_placed = vec![false; txns.len()];
    while let Some(next) = (0..txns.len())
        .find(|txn| !is_placed[*txn] && earlier[*txn].iter().all(|it| is_placed[*it]))
    {
        is_placed[next] = true;
    }
    !is_placed.contains(&false)
}

#[test]
fn causal_agrees_with_its_definition_on_many_sessions() {
    let mut valid = 0;
    for seed in 0..30 {
        let (txns, mut text) = (stale_transactions(seed), String::new());
        let mut by_session: Vec<_> = txns.iter().zip(1..).collect();
        by_session.sort_by_key(|(txn, _)| txn.session);
        for (Txn { session, source, written, .. }, number) in by_session {
            if let Some(it) = *source {
                writeln!(text, "r({},{},{session},{number})", txns[it].written, it + 1).unwrap();
            }
            writeln!(text, "w({written},{number},{session},{number})").unwrap();
        }
        let expected = if is_causal(&txns) { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(
            finding(checker(false, level("causal")), &plume(&text)).verdict,
            expected,
            "{seed}"
        );
        valid += u32::from(expected == Verdict::Valid);
    }
    assert!((4..=26).contains(&valid), "{valid}");
}

const FRACTURED: &str = "w(1,1,0,1)\nw(2,1,0,1)\nw(1,2,0,2)\nw(2,2,0,2)\nr(1,2,1,3)\nr(2,1,1,3)\n";

#[test]
fn a_file_without_invocations_gets_no_level_of_real_time() {
    let found = finding(checker(false, level("causal")), &plume(FRACTURED));
    assert_eq!(found.details[2], "strongest levels that hold: strong-session-read-committed");
}

#[test]
fn a_violation_refutes_the_same_levels_in_a_long_history() {
    let filler = |number: u32| {
        format!("w({0},{number},2,{number})\nr({0},{number},3,-{number})\n", 3 + number % 500)
    };
    let long = plume(&((4..34_000).map(filler).collect::<String>() + FRACTURED));
    for name in ["strong-session-monotonic-atomic-view", "causal"] {
        let [short, long] =
            [&plume(FRACTURED), &long].map(|it| finding(checker(false, level(name)), it));
        assert_eq!((long.verdict, &long.details), (Verdict::Invalid, &short.details));
        assert!(long.cost.states < 1_000, "{:?}", long.cost);
    }
}

#[test]
fn a_part_of_a_history_shows_no_level_to_hold() {
    let mut record = plume(&format!("r(9,9,0,0)\n{FRACTURED}"));
    record.history = record.history.without(&[true]).0;
    let found = finding(checker(false, level("causal")), &record);
    assert!(found.details[2].starts_with("strongest levels that hold: not known"), "{found:#?}");
    assert!(!record.history.has_real_time());
}
