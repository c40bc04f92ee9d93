use std::collections::BTreeMap;

use tribunal_history::{
    Claim, ErrorClass, FaultProfile, NodeId, Operation, Outcome, ProcessId, Promise, Random,
    Record, Seed, Value, Verdict,
};
use tribunal_workloads::{Generator, GeneratorOptions, TransactionPattern, Transactions};

use super::*;
use crate::judge::Obligations;

const CLIENTS: u32 = 3;
const WRITES_PER_KEY: u32 = 4;
const TRANSACTIONS: u64 = 150;
/// Twenty transactions.
const WINDOW: u64 = 80;
const STRICT: &str = "strict-serializable";
const LEVELS: [&str; 5] =
    [STRICT, "serializable", "snapshot-isolation", "causal", "read-committed"];

/// Mistake of the store, which it makes once.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Defect {
    None,
    StaleRead,
    /// A transaction takes effect although it failed.
    Aborted,
    /// A transaction of unknown outcome makes only its first step.
    Torn,
    /// The load reads the first key again, and finds it empty.
    KeyReturns,
    /// Only the final reads show the following ones.
    Lost,
    Swapped,
    Invented,
}

/// Run of the real workload against lists in memory. Some transactions fail or get no answer.
struct Run {
    history: History,
    lists: BTreeMap<Value, Vec<Value>>,
    random: Random,
    reports_commits: bool,
}

impl Run {
    fn now(&self) -> Nanos {
        Nanos(self.history.len() as u64)
    }

    fn apply(&mut self, operation: &Operation, defect: Defect) -> Value {
        let Value::List(steps) = &operation.value else { panic!("no transaction") };
        let commit = Value::pair(Value::text("commit"), Value::Int(self.now().0 as i64));
        let commit = self.reports_commits.then_some(commit);
        let apply = |step: &Value| {
            let Value::List(parts) = step else { panic!("no step") };
            let list = self.lists.entry(parts[1].clone()).or_default();
            if !parts[2].is_nil() {
                list.push(parts[2].clone());
                return step.clone();
            }
            let is_stale = matches!(defect, Defect::StaleRead | Defect::KeyReturns);
            let seen = if is_stale { &[] } else { &list[..] };
            Value::List([parts[0].clone(), parts[1].clone(), Value::List(seen.into())].into())
        };
        let count = if defect == Defect::Torn { 1 } else { steps.len() };
        Value::List(steps[..count].iter().map(apply).chain(commit).collect())
    }

    fn end(&mut self, (process, operation): &(ProcessId, Operation), defect: Defect) {
        let (fail, info) = (Outcome::Fail(ErrorClass::Timeout), Outcome::Info(ErrorClass::Timeout));
        let outcome = match self.random.below(40) {
            0 => fail,
            1 => info,
            drawn => match (self.apply(operation, defect), defect, drawn) {
                (_, Defect::Aborted, _) => fail,
                (_, Defect::Torn, _) | (_, _, 2) => info,
                (result, ..) => Outcome::Ok(result),
            },
        };
        self.history.complete(self.now(), *process, &outcome).unwrap();
    }

    fn read(&mut self, operation: &Operation, defect: Defect) {
        let (process, outcome) = (ProcessId(100_000), Outcome::Ok(self.apply(operation, defect)));
        self.history.invoke(self.now(), process, None, operation).unwrap();
        self.history.complete(self.now(), process, &outcome).unwrap();
    }

    fn damage(&mut self, defect: Defect, key: u64) {
        let list = self.lists.entry(Value::Int(key as i64)).or_default();
        match (defect, &mut list[..]) {
            (Defect::Lost, _) => drop(list.pop()),
            (Defect::Swapped, [.., one, other]) => std::mem::swap(one, other),
            (Defect::Invented, _) => list.push(Value::Int(99)),
            _ => {}
        }
    }
}

/// Record with a defect near the transaction `at`, and the end of its load.
fn recorded(seed: u64, length: u64, (defect, at): (Defect, u64)) -> (Record, Nanos) {
    let mut options = GeneratorOptions::new(Seed(seed), CLIENTS);
    options.transactions.writes_per_key = WRITES_PER_KEY;
    let mut workload = Transactions::new(TransactionPattern::ListAppend, &options);
    let mut run = Run {
        history: History::new(),
        lists: BTreeMap::new(),
        random: Seed(seed).random(),
        reports_commits: seed % 3 == 1,
    };
    run.read(&workload.probe(), Defect::None);
    let mut open = BTreeMap::new();
    for number in 0..length {
        let client = run.random.below(CLIENTS.into()) as u32;
        let mut now = if number == at { defect } else { Defect::None };
        if now == Defect::KeyReturns {
            workload.final_reads().iter().take(1).for_each(|it| run.read(it, defect));
            now = Defect::None;
        }
        open.get(&client).into_iter().for_each(|it| run.end(it, now));
        let mut processes = (0..length as u32).map(|turn| ProcessId(client + turn * CLIENTS));
        let process = processes.find(|it| !run.history.is_retired(*it)).unwrap();
        let operation = workload.next(client, NodeId(1)).unwrap();
        run.history.invoke(run.now(), process, None, &operation).unwrap();
        open.insert(client, (process, operation));
    }
    let until = run.now();
    open.values().for_each(|it| run.end(it, Defect::None));
    run.damage(defect, at / 3);
    workload.final_reads().iter().for_each(|it| run.read(it, Defect::None));
    (Record { history: run.history, ..Record::default() }, until)
}

fn obligations(level: &str) -> Obligations {
    let promise: Promise = serde_json::from_value(level.into()).unwrap();
    let (claim, workload) =
        (Claim::one(Vec::new(), promise), tribunal_workloads::find("list-append"));
    Obligations::new(claim, workload.unwrap(), FaultProfile::default(), Nanos::ZERO)
}

fn verdict(record: &Record, level: &str) -> Verdict {
    obligations(level).check(record, &Budget::DEFAULT).findings[0].verdict
}

fn in_parts((whole, until): &(Record, Nanos), level: &str, bytes: u64) -> Read {
    let store = tempfile::tempdir().unwrap();
    let folder = RunFolder::create(store.path(), "run").unwrap();
    folder.write_record(whole).unwrap();
    let window = Window::of_lists(obligations(level), WINDOW, *until, WRITES_PER_KEY).unwrap();
    folder.judged_lists(window, (*until, *until), &Budget { bytes, ..Budget::DEFAULT })
}

/// Plants each defect at places all over a run, so also on both sides of its cuts.
fn compare_with_whole_runs(count: u64) {
    use Defect::{Aborted, Invented, KeyReturns, Lost, StaleRead, Swapped, Torn};
    for defect in [StaleRead, Aborted, Torn, KeyReturns, Lost, Swapped, Invented] {
        let (mut invalid, mut shorter) = (0, 0);
        for (seed, level) in (0..count).zip(LEVELS.iter().cycle()) {
            let run = recorded(seed, TRANSACTIONS, (defect, seed * 37 % TRANSACTIONS));
            let (rest, _) = in_parts(&run, level, 1 << 30).unwrap();
            let expected = verdict(&run.0, level);
            assert_eq!(verdict(&rest, level), expected, "{defect:?}, seed {seed}, {level}");
            assert_eq!(rest.history.operations(), run.0.history.operations());
            invalid += u64::from(expected == Verdict::Invalid);
            shorter += u64::from(rest.history.dropped().is_some());
        }
        assert!(invalid > 0 && (shorter > count / 2 || defect == KeyReturns), "{defect:?}");
    }
}

#[test]
fn lists_keep_their_verdicts_in_parts() {
    compare_with_whole_runs(20);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_many_lists_keep_their_verdicts_in_parts() {
    compare_with_whole_runs(150);
}

#[test]
fn little_of_a_correct_run_on_lists_stays() {
    let (rest, _) = in_parts(&recorded(1, 2_000, (Defect::None, 0)), STRICT, 200_000).unwrap();
    assert!(rest.history.dropped().unwrap().operations() > 1_900);
    assert_eq!(verdict(&rest, STRICT), Verdict::Valid);
}

#[test]
fn lists_beyond_the_memory_are_refuted_but_not_proven() {
    let run = recorded(1, 2_000, (Defect::Lost, 60));
    let (some_keys, _) = in_parts(&run, STRICT, 200_000).unwrap();
    assert!(some_keys.history.len() < run.0.history.len() / 4);
    assert_eq!(verdict(&some_keys, STRICT), Verdict::Invalid);
    assert!(in_parts(&run, "read-committed", 200_000).unwrap_err().lacks_memory());
}
