//! Predicate reads, inserts and deletes: a table with weak isolation, and a brute-force oracle that
//! runs the statements on snapshots.

mod forms;
mod long;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use tribunal_history::{Finding, Random, Seed, Verdict};
use tribunal_sampling::sample;

use crate::isolation::store::End;
use crate::isolation::{checker, findings, level, record};
use crate::oracle_report::report_counts;

type Table = BTreeMap<u64, u64>;

#[derive(Clone, Copy, Debug)]
enum Statement {
    /// Reads the rows from one key up to another, and only even values if the flag is set.
    Select(u64, u64, bool),
    Write(u64, u64),
    Delete(u64),
}

#[derive(Clone, Debug)]
struct Txn {
    statements: Vec<Statement>,
    /// Rows that each statement read or deleted.
    results: Vec<Vec<(u64, u64)>>,
    end: End,
    invoked: usize,
    completed: usize,
}

/// Changes of a transaction; `None` is a delete.
type Changes = BTreeMap<u64, Option<u64>>;

fn applied(table: &Table, changes: &Changes) -> Table {
    let mut table = table.clone();
    for (key, value) in changes {
        match value {
            Some(value) => table.insert(*key, *value),
            None => table.remove(key),
        };
    }
    table
}

fn execute(statement: Statement, snapshot: &Table, changes: &mut Changes) -> Vec<(u64, u64)> {
    let rows = applied(snapshot, changes).into_iter();
    match statement {
        Statement::Select(low, high, is_even) => rows
            .filter(|(key, it)| (low..high).contains(key) && (!is_even || it % 2 == 0))
            .collect(),
        Statement::Write(key, value) => {
            changes.insert(key, Some(value));
            Vec::new()
        }
        Statement::Delete(key) => {
            let rows: Vec<_> = rows.filter(|row| row.0 == key).collect();
            changes.extend(rows.iter().map(|_| (key, None)));
            rows
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Isolation {
    /// Each statement reads the table as it is then.
    Statements,
    /// A transaction reads a snapshot, and fails if another one wrote one of its keys since.
    Snapshots,
    /// As `Snapshots`, but it fails after any other change.
    Serial,
}

/// Runs `count` transactions of three clients. Keys move on after `lasting` transactions.
fn run(isolation: Isolation, (count, lasting): (usize, usize), random: &mut Random) -> Vec<Txn> {
    let (mut txns, mut table) = (Vec::<Txn>::new(), Table::new());
    let (mut written_at, mut values) = (BTreeMap::<u64, usize>::new(), 0);
    let mut open: [Option<(usize, Table, Changes)>; 3] = Default::default();
    for now in 0.. {
        if txns.len() == count && open.iter().all(Option::is_none) {
            break;
        }
        let client = &mut open[random.below(3) as usize];
        let Some((number, snapshot, changes)) = client else {
            let first = 3 * (txns.len() / lasting) as u64;
            let length = random.between(1, 3);
            let statement = |_| {
                values += 2;
                let key = first + random.below(3);
                match random.below(7) {
                    0..3 => Statement::Select(first, key + 1, random.chance(1, 2)),
                    3..6 => Statement::Write(key, values + random.below(2)),
                    _ => Statement::Delete(key),
                }
            };
            let statements = (0..length).map(statement).collect();
            if txns.len() < count {
                *client = Some((txns.len(), table.clone(), Changes::new()));
                let (results, end) = (Vec::new(), End::Ok);
                txns.push(Txn { statements, results, end, invoked: now, completed: now });
            }
            continue;
        };
        let txn = &mut txns[*number];
        if let Some(&statement) = txn.statements.get(txn.results.len()) {
            let seen = if isolation == Isolation::Statements { &table } else { &*snapshot };
            txn.results.push(execute(statement, seen, changes));
            continue;
        }
        let conflicts = written_at.iter().any(|(key, at)| match isolation {
            Isolation::Statements => false,
            Isolation::Snapshots => *at > txn.invoked && changes.contains_key(key),
            Isolation::Serial => *at > txn.invoked && !changes.is_empty(),
        });
        if !conflicts {
            table = applied(&table, changes);
            written_at.extend(changes.keys().map(|key| (*key, now)));
        }
        let end = if conflicts { End::Fail } else { End::Ok };
        (txn.end, txn.completed) = (if random.chance(1, 12) { End::Info } else { end }, now);
        *client = None;
    }
    txns
}

fn log(txns: &[Txn]) -> String {
    let mut events = Vec::new();
    for (process, txn) in txns.iter().enumerate() {
        let steps = |results: &[Vec<(u64, u64)>]| {
            let mut text = String::new();
            for (place, statement) in txn.statements.iter().enumerate() {
                let rows = results.get(place).map_or(&[][..], |rows| rows);
                let listed: String = rows.iter().map(|(key, it)| format!("[{key} {it}]")).collect();
                let deleted = rows.first().map_or("nil".to_owned(), |row| row.1.to_string());
                match *statement {
                    Statement::Select(low, high, is_even) => {
                        let even = if is_even { "[mod 2 0]" } else { "true" };
                        write!(text, "[rp [and [keys {low} {high}] {even}] [{listed}]]")
                    }
                    Statement::Write(key, value) => write!(text, "[w {key} {value}]"),
                    Statement::Delete(key) => write!(text, "[delete {key} {deleted}]"),
                }
                .unwrap();
            }
            text
        };
        let end = format!("{:?}", txn.end).to_lowercase();
        let results = if txn.end == End::Ok { &txn.results[..] } else { &[] };
        events.push((txn.invoked, format!("{process} :invoke :txn [{}]\n", steps(&[]))));
        events.push((txn.completed, format!("{process} :{end} :txn [{}]\n", steps(results))));
    }
    events.sort();
    events.into_iter().map(|(_, line)| line).collect()
}

/// Rules of a level: whether snapshots may be old, whether two concurrent transactions may write
/// one key, and whether a snapshot has all transactions that ended before.
const LEVELS: [(&str, [bool; 3]); 5] = [
    ("prefix", [true, true, false]),
    ("snapshot-isolation", [true, false, false]),
    ("strong-snapshot-isolation", [true, false, true]),
    ("serializable", [false, false, false]),
    ("strict-serializable", [false, false, true]),
];

/// Whether the transactions that are `left` can follow `order`, in which each has its changes and
/// the table after them.
fn extends<'a>(
    order: &mut Vec<(&'a Txn, Changes, Table)>,
    left: &[&'a Txn],
    rules: [bool; 3],
) -> bool {
    let [has_old_snapshots, allows_conflicts, has_real_time] = rules;
    if left.iter().all(|txn| txn.end != End::Ok) {
        return true;
    }
    let table_after =
        |order: &[(_, _, Table)]| order.last().map_or(Table::new(), |it| it.2.clone());
    for (next, &txn) in left.iter().enumerate().filter(|(_, txn)| txn.end != End::Fail) {
        let rest = [&left[..next], &left[next + 1..]].concat();
        let precedes = |it: &Txn| has_real_time && it.end == End::Ok && it.completed < txn.invoked;
        // A delete with unknown outcome removes the row that it finds. Without a row it may still
        // count as a write, as one does whose answer names no value.
        let guesses = if txn.end == End::Info { 1 << txn.statements.len() } else { 1 };
        let oldest = if has_old_snapshots { 0 } else { order.len() };
        // Later transactions depend only on the changes, which many snapshots and guesses share.
        let mut tried = BTreeSet::new();
        for (seen, guess) in
            (oldest..=order.len()).flat_map(|it| (0..guesses).map(move |g| (it, g)))
        {
            let (snapshot, mut changes) = (table_after(&order[..seen]), Changes::new());
            let mut is_right = true;
            for (place, statement) in txn.statements.iter().enumerate() {
                match (txn.end, *statement) {
                    (End::Info, Statement::Delete(key)) if guess >> place & 1 == 1 => {
                        changes.insert(key, None);
                    }
                    _ => {
                        let rows = execute(*statement, &snapshot, &mut changes);
                        is_right &= txn.end == End::Info || rows == txn.results[place];
                    }
                }
            }
            let is_hidden = |(other, its, _): &(&Txn, Changes, Table)| {
                let conflicts = its.keys().any(|key| changes.contains_key(key));
                !precedes(other) && (allows_conflicts || !conflicts)
            };
            if is_right
                && order[seen..].iter().all(is_hidden)
                && !rest.iter().any(|it| precedes(it))
                && tried.insert(changes.clone())
            {
                let table = applied(&table_after(order), &changes);
                order.push((txn, changes, table));
                if extends(order, &rest, rules) {
                    return true;
                }
                order.pop();
            }
        }
    }
    false
}

fn judged(txns: &[Txn], name: &str) -> Vec<Finding> {
    findings(checker(false, level(name)), &record(&log(txns)))
}

/// Gives the transactions times that suggest another order.
fn swap_times(txns: &mut [Txn], random: &mut Random) {
    for one in 1..txns.len() {
        let other = random.below(one as u64 + 1) as usize;
        let [first, second] = [one, other].map(|it| (txns[it].invoked, txns[it].completed));
        (txns[one].invoked, txns[one].completed) = second;
        (txns[other].invoked, txns[other].completed) = first;
    }
}

/// Lets some writers crash with a further delete, which the table has not applied.
fn crash_with_deletes(txns: &mut [Txn], random: &mut Random) {
    for txn in txns {
        if txn.statements.iter().any(|it| matches!(it, Statement::Write(..))) && random.chance(1, 2)
        {
            let place = random.below(txn.statements.len() as u64 + 1) as usize;
            txn.statements.insert(place, Statement::Delete(random.below(3)));
            txn.end = End::Info;
        }
    }
}

/// A few transactions of a weak table.
fn of_weak_table(number: u64) -> Vec<Txn> {
    let random = &mut Seed(number).random();
    let isolation = [Isolation::Statements, Isolation::Snapshots][number as usize % 2];
    let mut txns = run(isolation, (random.between(2, 5) as usize, 9), random);
    if number % 4 >= 2 {
        crash_with_deletes(&mut txns, random);
    }
    // A result loses a row.
    let chosen = random.below(2 * txns.len() as u64) as usize;
    txns.get_mut(chosen).and_then(|txn| txn.results.iter_mut().find_map(Vec::pop));
    txns
}

/// Transactions that read the even values of an old table, or of two, and then write. A missing
/// row has many explanations, and the times say little about them.
fn with_many_choices(number: u64) -> Vec<Txn> {
    let random = &mut Seed(number).random();
    let (mut txns, mut tables) = (Vec::new(), vec![Table::new()]);
    for place in 0..6_usize {
        let mut old = || &tables[place.saturating_sub(random.below(5) as usize / 3)];
        let snapshot: Table =
            old().range(..1).chain(old().range(1..)).map(|(k, v)| (*k, *v)).collect();
        let mut statements = vec![Statement::Select(0, 3, true)];
        for key in 0..3 {
            match random.below(8) {
                0..3 => statements.push(Statement::Write(key, 2 * place as u64 + random.below(2))),
                3 => statements.push(Statement::Delete(key)),
                _ => {}
            }
        }
        let mut changes = Changes::new();
        let results = statements.iter().map(|it| execute(*it, &snapshot, &mut changes)).collect();
        tables.push(applied(&tables[place], &changes));
        let end = if place as u64 == number % 12 { End::Info } else { End::Ok };
        let (invoked, completed) = (2 * place, 2 * (place + random.below(5) as usize) + 1);
        txns.push(Txn { statements, results, end, invoked, completed });
    }
    if random.chance(1, 2) {
        swap_times(&mut txns, random);
    }
    txns
}

/// Returns the number of violations that depend on a choice of versions.
fn compare(title: &str, count: u64, history: fn(u64) -> Vec<Txn>) -> u64 {
    let (mut counts, mut with_cases) = ([[0; 2]; LEVELS.len()], 0);
    for number in 0..count {
        let txns = history(number);
        for ((name, rules), counts) in LEVELS.into_iter().zip(&mut counts) {
            let is_legal = extends(&mut Vec::new(), &txns.iter().collect::<Vec<_>>(), rules);
            let expected = match is_legal {
                false => Verdict::Invalid,
                true if txns.iter().any(|txn| txn.end == End::Ok) => Verdict::Valid,
                true => Verdict::Unknown,
            };
            let found = &judged(&txns, name)[0];
            assert_eq!(found.verdict, expected, "{name}, {number}: {found:#?}\n{}", log(&txns));
            with_cases += u64::from(has_cases(found));
            counts[0] += u64::from(expected == Verdict::Valid);
            counts[1] += u64::from(expected == Verdict::Invalid);
        }
    }
    for ((name, _), [valid, invalid]) in LEVELS.into_iter().zip(counts) {
        report_counts(&format!("{title}, {name}"), count, valid, invalid);
        assert!(valid > count / 4 && invalid > count / 50, "{name}: {valid} and {invalid}");
    }
    with_cases
}

fn has_cases(finding: &Finding) -> bool {
    finding.details.iter().any(|line| line.contains("cases has a violation"))
}

#[test]
fn predicates_agree_with_the_oracle() {
    compare("predicates", sample(2_000), of_weak_table);
}

#[test]
fn choices_of_versions_agree_with_the_oracle() {
    let with_cases = compare("choices of versions", 100, with_many_choices);
    assert!(with_cases > 25, "{with_cases}");
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_predicates_agree_with_the_oracle() {
    compare("predicates", 300_000, of_weak_table);
    compare("choices of versions", 10_000, with_many_choices);
}

#[test]
fn long_histories_have_the_anomalies_of_their_table() {
    let anomalies = |isolation, name| -> Vec<String> {
        let found = judged(&run(isolation, (400, 4), &mut Seed(1).random()), name);
        assert_ne!(found[0].verdict, Verdict::Unknown, "{name}: {found:#?}");
        found.into_iter().map(|it| it.anomaly).filter(|it| !it.is_empty()).collect()
    };
    assert!(anomalies(Isolation::Serial, "strict-serializable").is_empty());
    assert!(anomalies(Isolation::Snapshots, "strong-snapshot-isolation").is_empty());
    assert!(anomalies(Isolation::Snapshots, "serializable").contains(&"G2".to_owned()));
    assert!(anomalies(Isolation::Statements, "read-committed").is_empty());
    assert!(anomalies(Isolation::Statements, "read-atomic").contains(&"PMP".to_owned()));
}

#[test]
fn unknown_predicates_and_results_do_not_fit() {
    for (steps, result, wanted) in [
        ("[rp [like 3] nil]", "[rp [like 3] []]", "a predicate true"),
        ("[rp [mod 0 0] nil]", "[rp [mod 0 0] []]", "a predicate true"),
        ("[rp true nil]", "[rp true [1 2]]", "lists of rows"),
        ("[insert 1 2]", "[insert 1 3]", "its steps"),
        ("[insert 1 nil]", "[insert 1 nil]", "steps [\"rp\""),
    ] {
        let log = format!("0 :invoke :txn [{steps}]\n0 :ok :txn [{result}]\n");
        let found = findings(checker(false, level("serializable")), &record(&log)).remove(0);
        assert!(found.misfit.is_some() && found.summary.contains(wanted), "{}", found.summary);
    }
}

#[test]
fn a_cycle_of_single_keys_hides_none_of_predicates() {
    let script = "0 ok [r 1 nil] [w 2 1]\n1 ok [r 2 nil] [w 1 1]\n\
        2 ok [rp [keys 5 7] []] [insert 5 1]\n3 ok [rp [keys 5 7] []] [insert 6 1]\n";
    let history = record(&crate::isolation::golden::log(script));
    let found = findings(checker(false, level("serializable")), &history);
    assert_eq!(found.iter().map(|it| &it.anomaly[..]).collect::<Vec<_>>(), ["G2-item", "G2"]);
}

#[test]
fn a_transaction_sees_its_delete_before_it_writes_again() {
    let script = "0 ok [insert 1 5]\n1 ok [delete 1 5] [r 1 nil] [insert 1 6]\n";
    let history = record(&crate::isolation::golden::log(script));
    let found = findings(checker(false, level("serializable")), &history);
    assert_eq!(found[0].verdict, Verdict::Valid, "{found:#?}");
}

#[test]
fn a_crashed_delete_commits_with_its_transaction() {
    for (rows, name, verdict) in [
        ("[3 7] [4 8]", "strict-serializable", Verdict::Invalid),
        ("[3 7] [4 8]", "strong-snapshot-isolation", Verdict::Invalid),
        ("[3 7] [4 8]", "serializable", Verdict::Valid),
        ("[3 7]", "strict-serializable", Verdict::Valid),
        ("[4 8]", "strict-serializable", Verdict::Valid),
    ] {
        let log = format!(
            "0 :invoke :txn [[insert 3 7]]\n0 :ok :txn [[insert 3 7]]\n\
             1 :invoke :txn [[insert 4 8] [delete 3 nil]]\n\
             2 :invoke :txn [[rp true nil]]\n2 :ok :txn [[rp true [{rows}]]]\n"
        );
        let found = findings(checker(false, level(name)), &record(&log));
        assert_eq!(found[0].verdict, verdict, "{rows}, {name}: {found:#?}");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_correct_tables_with_crashes_are_valid_at_all_their_levels() {
    for seed in 0..40 {
        let txns = run(Isolation::Snapshots, (200, 6), &mut Seed(seed).random());
        for name in ["read-atomic", "causal", "prefix", "strong-snapshot-isolation"] {
            let found = judged(&txns, name);
            assert_eq!(found[0].verdict, Verdict::Valid, "{seed}, {name}: {found:#?}");
        }
    }
}
