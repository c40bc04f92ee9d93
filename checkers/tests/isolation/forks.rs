//! Lists that disagree, at the forms of read uncommitted.

use std::fmt::Write as _;

use tribunal_checkers::{Budget, Checker, IsolationLevel};
use tribunal_history::{Seed, Verdict};

use crate::isolation::against_oracle::compare_samples;
use crate::isolation::golden::log;
use crate::isolation::oracle::{LEVELS, Promises, Rule};
use crate::isolation::store::{End, Step, Txn};
use crate::isolation::{checker, finding, findings, level, record};

const UNCOMMITTED: IsolationLevel = IsolationLevel::READ_UNCOMMITTED;

/// Up to six writers on four keys, and reads whose lists lack some elements or swap them. One
/// writer may repeat the appends of a failed one.
fn forked_sample(number: u64) -> Vec<Txn> {
    let mut random = Seed(1).child_at("forks", number).random();
    let (count, mut txns) = (random.between(3, 6), Vec::new());
    let (mut lists, mut has_retry) = (vec![Vec::new(); 4], false);
    for txn in 0..count {
        let mut steps = Vec::new();
        let failed = txns.iter().position(|it: &Txn| it.end == End::Fail).filter(|_| !has_retry);
        if let Some(failed) = failed.filter(|it| *it as u64 + 3 <= txn) {
            (steps, has_retry) = (txns[failed].steps.clone(), true);
        }
        for _ in steps.len() as u64..random.between(1, 2) {
            let key = random.below(4);
            let list = &mut lists[key as usize];
            list.push(list.len() as i64 + 1);
            steps.push(Step::Write(key, list.len() as i64));
        }
        if let Some(&Step::Write(key, _)) = steps.last().filter(|_| random.chance(1, 4)) {
            let mut list = lists[key as usize].clone();
            list.retain(|_| !random.chance(1, 4));
            steps.push(Step::Read(key, list));
        }
        let end = [End::Fail, End::Info].get(random.below(12) as usize).copied().unwrap_or(End::Ok);
        // A transaction overlaps the next two.
        let process = if end == End::Info { 10 + txn } else { txn % 3 } as u32;
        txns.push(Txn { process, invoked: 2 * txn, completed: 2 * txn + 5, steps, end });
    }
    let mut steps = Vec::new();
    for _ in 0..random.between(3, 9) {
        let key = random.below(4);
        let mut list = lists[key as usize].clone();
        list.retain(|_| !random.chance(1, 4));
        if random.chance(1, 4) {
            random.shuffle(&mut list);
        }
        steps.push(Step::Read(key, list));
    }
    txns.push(Txn { process: 9, invoked: 100, completed: 101, steps, end: End::Ok });
    txns
}

fn compare(count: u64) {
    let levels: Vec<_> = LEVELS.into_iter().filter(|it| it.1 == Rule::Uncommitted).collect();
    let samples = (0..count).map(forked_sample);
    compare_samples(("list-append with forks", true), samples, &levels, Promises::None);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_lists_that_disagree_agree_with_the_oracle() {
    compare(2_000);
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_lists_that_disagree_agree_with_the_oracle() {
    compare(500_000);
}

#[test]
fn a_dirty_read_of_a_failed_append_hides_no_cycle() {
    let script = "0 fail [append 1 9]\n1 ok [r 1 [9]]\nthen\n\
                  0 ok [append 1 1] [append 2 1]\n1 ok [append 1 2] [append 2 2]\n\
                  2 ok [r 1 [1 2]] [r 2 [2 1]]\n";
    assert_eq!(finding(checker(true, UNCOMMITTED), &record(&log(script))).anomaly, "G0");
}

#[test]
fn a_dirty_read_of_a_failed_attempt_does_not_order_its_retry() {
    let script = "0 fail [append 1 1]\n1 ok [r 1 [1]]\nthen\n0 ok [append 1 2]\nthen\n\
                  0 ok [append 1 1]\n";
    let checker = checker(true, level("strong-read-uncommitted"));
    let verdict = |rest: &str| finding(checker, &record(&log(&(script.to_owned() + rest)))).verdict;
    assert_eq!(verdict(""), Verdict::Valid);
    assert_eq!(verdict("then\n1 ok [r 1 [2 1]]\n"), Verdict::Valid);
    // The retry still comes after the elements before it.
    assert_eq!(verdict("then\n0 ok [append 1 3]\n1 ok [r 1 [2 3 1]]\n"), Verdict::Invalid);
}

#[test]
fn own_appends_on_an_old_snapshot_are_ordered_at_their_commit() {
    let script = "0 ok [append 1 1] [append 2 1] [r 2 [1]]\nthen\n\
                  1 ok [append 1 2] [append 2 2] [r 1 [2]]\nthen\n";
    let checker = checker(true, level("strong-read-uncommitted"));
    let verdict = |rest: &str| finding(checker, &record(&log(&(script.to_owned() + rest)))).verdict;
    assert_eq!(verdict(""), Verdict::Valid);
    assert_eq!(verdict("2 ok [r 1 [1 2]] [r 2 [1 2]]\n"), Verdict::Valid);
    assert_eq!(verdict("2 ok [r 1 [2]]\n"), Verdict::Invalid);
}

#[test]
fn a_stronger_level_reports_the_fork_instead_of_its_cycle() {
    let script = "0 ok [append 1 1] [append 2 1]\n1 ok [append 1 2] [append 2 2]\n\
                  2 ok [r 1 [1 2]] [r 2 [1 2]]\n3 ok [r 1 [2]]\n";
    let found = findings(checker(true, IsolationLevel::READ_COMMITTED), &record(&log(script)));
    assert_eq!(found.iter().map(|it| &it.anomaly).collect::<Vec<_>>(), ["incompatible-order"]);
    let refuted = "refuted, with all stronger levels: read-uncommitted";
    assert!(found[0].details.iter().any(|line| line == refuted), "{:?}", found[0].details);
}

/// Transactions in a row. Each two neighbours share a key, which is read in both orders. With
/// `is_ring`, the last one is a neighbour of the first, but the longest lists have no cycle.
fn neighbours(count: u32, is_ring: bool) -> String {
    let mut script = String::new();
    for txn in 0..count {
        let next = if is_ring { (txn + 1) % count } else { txn + 1 };
        writeln!(script, "{txn} ok [append {txn} 1] [append {next} 2]").unwrap();
        let (first, second) = if txn % 2 == 0 { (1, 2) } else { (2, 1) };
        if txn > 0 || is_ring {
            let reader = count + txn;
            writeln!(script, "{reader} ok [r {txn} [{first} {second}]] [r {txn} [{second}]]")
                .unwrap();
        }
    }
    log(&script)
}

#[test]
fn many_forks_need_no_search_of_every_combination() {
    let found = finding(checker(true, UNCOMMITTED), &record(&neighbours(200, false)));
    assert_eq!(found.verdict, Verdict::Valid, "{}", found.summary);
    let found = finding(checker(true, UNCOMMITTED), &record(&neighbours(200, true)));
    assert_eq!((&found.anomaly[..], found.witness.map(|it| it.core >= 200)), ("G0", Some(true)));
}

#[test]
fn an_unfinished_search_of_forks_gives_unknown() {
    let budget = Budget { states: 1, ..Budget::DEFAULT };
    let found = checker(true, UNCOMMITTED).check(&record(&neighbours(200, false)), &budget);
    assert_eq!(found[0].verdict, Verdict::Unknown, "{}", found[0].summary);
}
