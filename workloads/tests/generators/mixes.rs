//! Properties of the operation mixes over long runs.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_checkers::Budget;
use tribunal_history::{
    ErrorClass, Function, History, Nanos, NodeId, Object, Operation, Outcome, ProcessId, Promise,
    Random, Record, Seed, Value, Verdict,
};
use tribunal_nodes::machine::{State, asked_by};
use tribunal_workloads::{Generator, GeneratorOptions, WORKLOADS, Workload, find};

use crate::stand_in::StandIn;

/// Number of nodes over which the threads are spread.
const NODES: usize = 3;

/// Correct object: each operation takes effect at once, in the order of the `apply` calls.
struct CorrectObject {
    state: State,
    applied: u64,
}

impl CorrectObject {
    fn new(object: Object) -> CorrectObject {
        CorrectObject { state: State::of(object), applied: 0 }
    }

    fn apply(&mut self, client: u64, operation: &Operation) -> Outcome {
        self.applied += 1;
        let answer = self.state.apply(self.applied, &asked_by(client, operation));
        match answer {
            Err(_) if operation.function == Function::Transfer => {
                Outcome::Fail(ErrorClass::Rejected)
            }
            answer => Outcome::Ok(answer.unwrap().unwrap_or_else(|| operation.value.clone())),
        }
    }
}

/// Function that performs an operation of a client.
type System = Box<dyn FnMut(u64, &Operation) -> Outcome>;

/// An object in its first state: a correct one, or a stand-in if the object needs nodes.
fn system(workload: &Workload) -> System {
    let object = workload.object;
    if needs_nodes(object) || workload.extends_its_object() {
        let mut stand_in = StandIn::new(object);
        return Box::new(move |client, operation| stand_in.apply(client, operation));
    }
    let mut correct = CorrectObject::new(object);
    Box::new(move |client, operation| correct.apply(client, operation))
}

/// Threads that invoke and complete in random order, so that operations overlap.
struct Load {
    generator: Box<dyn Generator>,
    random: Random,
    system: System,
    /// Time of the last step of a thread. Each step takes a millisecond.
    now: Nanos,
    /// Open operation of each thread, with its outcome once the operation has taken effect.
    outstanding: Vec<Option<(Operation, Option<Outcome>)>>,
    history: History,
    done: Vec<(Operation, Outcome)>,
}

impl Load {
    fn new(workload: &Workload, threads: u32, seed: u64) -> Load {
        let options = GeneratorOptions::new(Seed(seed), threads);
        Load {
            generator: (workload.generator)(&options),
            random: Seed(seed).child("test").random(),
            system: system(workload),
            now: Nanos::ZERO,
            outstanding: vec![None; threads as usize],
            history: History::new(),
            done: Vec::new(),
        }
    }

    fn run(&mut self, operations: usize) {
        while self.done.len() < operations {
            let thread = self.random.below(self.outstanding.len() as u64) as usize;
            self.now = Nanos::from_millis(self.now.as_millis() + 1);
            let (process, now) = (ProcessId(thread as u32), self.now);
            self.generator.advance(now);
            match self.outstanding[thread].take() {
                None => {
                    let node = NodeId(1 + (thread % NODES) as u16);
                    let next = self.generator.next(thread as u32, node);
                    let Some(operation) = next else { continue };
                    self.history.invoke(now, process, None, &operation).unwrap();
                    self.outstanding[thread] = Some((operation, None));
                }
                Some((operation, None)) => {
                    let outcome = (self.system)(thread as u64, &operation);
                    self.outstanding[thread] = Some((operation, Some(outcome)));
                }
                Some((operation, Some(outcome))) => {
                    self.history.complete(now, process, &outcome).unwrap();
                    self.generator.completed(thread as u32, &operation, &outcome);
                    self.done.push((operation, outcome));
                }
            }
        }
    }

    fn keys(&self) -> BTreeMap<Value, usize> {
        let mut keys = BTreeMap::new();
        for (operation, _) in &self.done {
            *keys.entry(operation.key.clone()).or_default() += 1;
        }
        keys
    }
}

fn register(threads: u32, seed: u64) -> Load {
    Load::new(find("register").unwrap(), threads, seed)
}

/// Value that an operation writes into its object.
fn written(operation: &Operation, object: Object) -> Option<Value> {
    match operation.function {
        Function::Cas => operation.value.as_pair().map(|(_expected, new)| new.clone()),
        Function::Add if object == Object::Counter => None,
        Function::Write | Function::Put | Function::Append => Some(operation.value.clone()),
        Function::Enqueue | Function::Add | Function::Send => Some(operation.value.clone()),
        _ => None,
    }
}

/// Whether no single state machine implements the object.
fn needs_nodes(object: Object) -> bool {
    use Object::{Catalog, Jobs, Leader, LeasedLock, ShardedBank};
    object.is_eventual() || [Leader, ShardedBank, LeasedLock, Catalog, Jobs].contains(&object)
}

/// Workloads on objects that one state machine implements.
fn replicated() -> impl Iterator<Item = &'static Workload> {
    WORKLOADS.iter().filter(|it| !needs_nodes(it.object) && !it.extends_its_object())
}

/// Operations of a workload in the order of their completions.
fn operations_of(name: &str, threads: u32) -> Vec<Operation> {
    let mut load = Load::new(find(name).unwrap(), threads, 1);
    load.run(5_000);
    load.done.into_iter().map(|(operation, _)| operation).collect()
}

/// Workloads whose operations each have one key.
fn on_single_keys() -> impl Iterator<Item = &'static Workload> {
    replicated().filter(|it| it.functions != [Function::Txn] && it.object != Object::Bank)
}

/// Name and key of each step of a transaction.
fn steps(operation: &Operation) -> Vec<(String, Value)> {
    let Value::List(steps) = &operation.value else { panic!("{operation}") };
    let parts = |step: &Value| match step {
        Value::List(parts) => (parts[0].to_string(), parts[1].clone()),
        _ => panic!("{operation}"),
    };
    steps.iter().map(parts).collect()
}

#[test]
fn final_transactions_read_every_written_key() {
    for workload in replicated().filter(|workload| workload.functions == [Function::Txn]) {
        let mut load = Load::new(workload, 1, 5);
        load.run(2_000);
        let all = load.done.iter().flat_map(|(operation, _)| steps(operation));
        let written: BTreeSet<_> = all.filter(|it| it.0 != "\"r\"").map(|it| it.1).collect();
        let finals = load.generator.final_reads();
        let read: Vec<_> = finals.iter().flat_map(steps).map(|(_, key)| key).collect();
        assert!(written.len() > 20 && read.iter().eq(&written), "{}", workload.name);
    }
}

#[test]
fn options_shape_transactions() {
    let read = |options: &[(&str, &str)]| {
        let options = options.iter().map(|(name, it)| ((*name).into(), (*it).into())).collect();
        GeneratorOptions::read(Seed(1), 10, &options)
    };
    let first_key_share = |distribution| {
        let lengths = [("min-txn-length", "5"), ("max-writes-per-key", "10000")];
        let options = read(&[lengths[0], lengths[1], ("key-dist", distribution)]).unwrap();
        let mut generator = (find("list-append").unwrap().generator)(&options);
        let all: Vec<_> =
            (0..2_000).flat_map(|_| steps(&generator.next(0, NodeId(1)).unwrap())).collect();
        assert_eq!(all.len(), 10_000);
        all.iter().filter(|(_, key)| *key == Value::Int(0)).count() / 100
    };
    assert!((15..=18).contains(&first_key_share("uniform")), "one of six keys");
    assert!((48..=52).contains(&first_key_share("exponential")));
    assert!((39..=42).contains(&first_key_share("zipf")));
    assert!(read(&[("min-txn-length", "5"), ("max-txn-length", "4")]).is_err());
    assert!(read(&[("key-dist", "normal")]).is_err());
}

#[test]
fn every_written_value_is_written_once() {
    for workload in on_single_keys() {
        let mut load = Load::new(workload, 7, 1);
        load.run(50_000);
        let mut known = BTreeSet::new();
        for (operation, _) in &load.done {
            if let Some(value) = written(operation, workload.object) {
                assert!(known.insert(value), "{operation} in {}", workload.name);
            }
        }
        let writes_none = matches!(workload.object, Object::Counter | Object::Lock | Object::Ids);
        assert!(writes_none || known.len() > 20_000, "{}: {}", workload.name, known.len());
    }
}

#[test]
fn functions_occur_in_their_shares() {
    let share = |workload: &Workload, function| {
        let mut load = Load::new(workload, 10, 2);
        load.run(20_000);
        let of = load.done.iter().filter(|(operation, _)| operation.function == function).count();
        of * 100 / load.done.len()
    };
    let (register, append) = (find("register").unwrap(), find("kv-append").unwrap());
    assert!((48..=52).contains(&share(register, Function::Read)));
    assert!((23..=30).contains(&share(register, Function::Write)));
    assert!((20..=26).contains(&share(register, Function::Cas)));
    assert!((43..=47).contains(&share(append, Function::Get)));
    assert!((48..=52).contains(&share(append, Function::Append)));
    assert!((4..=6).contains(&share(append, Function::Put)));
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_workloads_use_exactly_the_functions_that_they_name() {
    for workload in WORKLOADS {
        let mut load = Load::new(workload, 10, 2);
        load.run(20_000);
        let mut used: BTreeSet<_> = load.done.iter().map(|(it, _)| it.function).collect();
        assert!(workload.required.iter().all(|it| used.contains(it)), "{}", workload.name);
        // Only the final reads wait for a job.
        if workload.object == Object::Jobs {
            used.extend(load.generator.final_reads().iter().map(|read| read.function));
        }
        // A constant cannot list functions without a variant.
        used.retain(|function| !matches!(function, Function::Other(_)));
        assert_eq!(used, workload.functions.iter().copied().collect(), "{}", workload.name);
    }
}

#[test]
fn elements_instances_and_jobs_are_never_repeated() {
    type Identity = fn(&Operation) -> Value;
    let value: Identity = |operation| operation.value.clone();
    let instance: Identity = |operation| match &operation.value {
        Value::List(parts) => parts[0].clone(),
        other => panic!("{other}"),
    };
    for (name, function, identity) in [
        ("g-set", Function::Add, value),
        ("or-set", Function::Add, value),
        ("broadcast", Function::Add, value),
        ("lww-register", Function::Write, value),
        ("discovery", Function::Add, instance),
        ("word-count", Function::Add, |operation| operation.key.clone()),
    ] {
        let operations = operations_of(name, 7);
        let made: Vec<_> =
            operations.iter().filter(|it| it.function == function).map(identity).collect();
        assert!(made.len() > NODES, "{name}: {}", made.len());
        assert_eq!(made.iter().collect::<BTreeSet<_>>().len(), made.len(), "{name}");
    }
}

#[test]
fn only_the_pn_counter_is_lowered() {
    let amounts = |name| -> BTreeSet<Value> {
        let adds = operations_of(name, 7).into_iter().filter(|it| it.function == Function::Add);
        adds.map(|add| add.value).collect()
    };
    assert_eq!(amounts("g-counter"), BTreeSet::from([Value::Int(1)]));
    assert_eq!(amounts("pn-counter"), (-5..=5).map(Value::Int).collect());
}

#[test]
fn each_shard_leaves_and_joins_in_turn() {
    let mut left = BTreeSet::new();
    for operation in operations_of("rebalance", NODES as u32) {
        match operation.function {
            Function::Remove => assert!(left.insert(operation.value), "a shard left twice"),
            Function::Add => assert!(left.remove(&operation.value), "a member joined"),
            _ => {}
        }
    }
}

#[test]
fn files_are_written_only_under_exclusive_locks() {
    let mut held = None;
    for operation in operations_of("leased-lock", 1) {
        match operation.function {
            Function::Acquire => assert_eq!(held.replace((operation.key, operation.value)), None),
            Function::Write => assert_eq!(held, Some((operation.key, Value::text("exclusive")))),
            Function::Release => assert_eq!(held.take().map(|(key, _)| key), Some(operation.key)),
            _ => assert!(held.is_some(), "{operation} without a lock"),
        }
    }
}

#[test]
fn many_cas_take_effect_and_many_are_refused() {
    for threads in [2, 5, 10, 30] {
        let mut load = register(threads, 3);
        load.run(20_000);
        let cas = load.done.iter().filter(|(operation, _)| operation.function == Function::Cas);
        let (mut applied, mut refused) = (0, 0);
        for (operation, outcome) in cas {
            let Outcome::Ok(result) = outcome else { panic!("{outcome:?}") };
            let took = result.as_pair().unwrap().0 == operation.value.as_pair().unwrap().0;
            *(if took { &mut applied } else { &mut refused }) += 1;
        }
        let share = applied * 100 / (applied + refused);
        assert!((25..=85).contains(&share), "{share} % of cas took effect with {threads} threads");
        assert!(applied + refused > 3_000);
    }
}

#[test]
fn keys_are_replaced_at_their_limits() {
    let mut load = register(10, 4);
    load.run(40_000);
    let slots = 6;
    let keys = load.keys();
    let was_replaced = |key: i64| keys.contains_key(&Value::Int(key + slots));
    for (key, uses) in &keys {
        let Value::Int(key) = *key else { panic!("{key}") };
        // A use counts when the operation is invoked, and ten operations may be open at the end.
        let range = if key % 2 == 0 { 1_990..=2_000 } else { 50..=100 };
        assert!(*uses <= *range.end(), "{key}: {uses}");
        assert!(!was_replaced(key) || range.contains(uses), "{key}: {uses}");
    }
    let long = keys.keys().filter(|key| matches!(key, Value::Int(key) if key % 2 == 0)).count();
    assert!((8..=14).contains(&long), "{long} long-lived keys");
    assert!((220..=280).contains(&(keys.len() - long)), "{} short-lived", keys.len() - long);
    let short: BTreeSet<_> = keys.values().filter(|uses| **uses <= 100).collect();
    assert!(short.len() > 20, "short keys have many lengths");
}

#[test]
fn final_reads_cover_exactly_the_used_keys() {
    for workload in on_single_keys() {
        for operations in [0, 1, 10, 20_000] {
            let mut load = Load::new(workload, 10, 5);
            load.run(operations);
            let mut used: BTreeSet<_> = load.keys().into_keys().collect();
            let open = load.outstanding.iter().flatten();
            used.extend(open.map(|(operation, _)| operation.key.clone()));
            let reads = load.generator.final_reads();
            assert!(reads.iter().all(|read| read.value.is_nil()));
            let read: BTreeSet<_> = reads.iter().map(|read| read.key.clone()).collect();
            assert_eq!(read.len(), reads.len());
            assert_eq!(read, used, "{} after {operations}", workload.name);
            // Each decision needs a key of its own.
            let uses = if workload.name == "consensus" { 8 } else { 100 };
            assert!(reads.len() <= 20 + operations / uses, "{}: {}", workload.name, reads.len());
        }
    }
}

#[test]
fn appended_text_stays_small() {
    let mut load = Load::new(find("kv-append").unwrap(), 10, 6);
    load.run(100_000);
    let results = load.done.iter().filter_map(|(operation, outcome)| match outcome {
        Outcome::Ok(Value::Text(text)) if operation.function == Function::Get => Some(text.len()),
        _ => None,
    });
    let longest = results.max().unwrap();
    assert!((200..1_200).contains(&longest), "{longest}");
}

#[test]
fn equal_seeds_give_equal_operations() {
    for workload in WORKLOADS {
        let operations = |seed| {
            let mut load = Load::new(workload, 5, seed);
            // Only the generator may differ, not the order of the threads.
            load.random = Seed(0).random();
            load.run(5_000);
            load.done
        };
        assert!(operations(7) == operations(7), "{}", workload.name);
        let has_no_choice = matches!(workload.functions, [Function::Read | Function::Generate]);
        assert!(has_no_choice || operations(7) != operations(8), "{}", workload.name);
    }
}

#[test]
fn a_correct_object_is_valid_and_a_forgetful_one_invalid() {
    for workload in replicated() {
        let mut load = Load::new(workload, 8, 9);
        load.run(4_000);
        let verdict = |history: &History| -> Verdict {
            let record = Record { history: history.clone(), ..Record::default() };
            let checkers = workload.checkers(&[Promise::Linearizable]);
            assert!(!checkers.is_empty());
            let budget = Budget::default();
            let findings = checkers.iter().flat_map(|checker| checker.check(&record, &budget));
            findings.map(|finding| finding.verdict).collect()
        };
        assert_eq!(verdict(&load.history), Verdict::Valid, "{}", workload.name);
        if workload.object == Object::Bank {
            // A bank that forgets all transfers still has the right total.
            continue;
        }
        load.system = system(workload);
        load.run(8_000);
        assert_eq!(verdict(&load.history), Verdict::Invalid, "{}", workload.name);
    }
}

#[test]
fn some_watchers_wait_for_a_far_revision_after_a_timeout() {
    let waiting = |outcome: Outcome| {
        let mut generator = (find("watch").unwrap().generator)(&GeneratorOptions::new(Seed(1), 4));
        let far = Operation::new(Function::Poll, Value::Nil, Value::Int(1_000_000_000));
        [0, 1, 2, 3].map(|thread| {
            generator.completed(thread, &Operation::new(Function::Put, 0, Value::Int(1)), &outcome);
            let later = std::iter::from_fn(|| generator.next(thread, NodeId(1)));
            let polls = later.take(1_000).take_while(|it| *it == far).count();
            assert!(polls < 1_000, "the wait ends");
            polls > 0
        })
    };
    assert_eq!(waiting(Outcome::Info(ErrorClass::Timeout)), [false, false, true, true]);
    assert_eq!(waiting(Outcome::Info(ErrorClass::ConnectionLost)), [false; 4]);
}

#[test]
fn a_watcher_resumes_and_the_last_poll_reaches_every_change() {
    let mut generator = (find("watch").unwrap().generator)(&GeneratorOptions::new(Seed(1), 1));
    let poll = |from| Operation::new(Function::Poll, Value::Nil, Value::Int(from));
    let events = |last| Value::List([Value::List([last, 0, 1].map(Value::Int).into())].into());
    generator.completed(0, &poll(1), &Outcome::Ok(events(70)));
    let mut later = std::iter::from_fn(|| generator.next(0, NodeId(1)));
    assert_eq!(later.find(|it| it.function == Function::Poll), Some(poll(71)));
    let put = Operation::new(Function::Put, 0, Value::Int(5));
    generator.completed(0, &put, &Outcome::Ok(Value::pair(Value::Int(5), Value::Int(90))));
    assert_eq!(generator.next_part(&poll(1), &events(89)), Some(poll(90)));
    assert_eq!(generator.next_part(&poll(90), &Value::List([].into())), Some(poll(90)));
    assert_eq!(generator.next_part(&poll(90), &events(90)), None);
    let compacted = |oldest| Value::pair(Value::text("compacted"), Value::Int(oldest));
    assert_eq!(generator.next_part(&poll(1), &compacted(80)), Some(poll(80)));
    assert_eq!(generator.next_part(&poll(1), &compacted(90)), None);
    generator.completed(0, &poll(71), &Outcome::Ok(compacted(80)));
    let mut later = std::iter::from_fn(|| generator.next(0, NodeId(1)));
    assert_eq!(later.find(|it| it.function == Function::Poll), Some(poll(80)));
}

#[test]
fn final_transactions_are_no_longer_than_those_of_the_load() {
    for length in [1, 3] {
        let given = [("max-txn-length".to_owned(), length.to_string())].into();
        let options = GeneratorOptions::read(Seed(1), 10, &given).unwrap();
        let mut generator = (find("list-append").unwrap().generator)(&options);
        (0..500).for_each(|turn| drop(generator.next(turn % 10, NodeId(1))));
        let lengths =
            generator.final_reads().into_iter().map(|it| it.value.as_array().unwrap().len());
        assert_eq!(lengths.max(), Some(length));
    }
}
