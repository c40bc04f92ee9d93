//! A caller's nodes and workloads in the simulator.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tribunal_nodes::machine::State;
use tribunal_runner::checkers::{Budget, Checker};
use tribunal_runner::history::{Cost, Finding, Record, Verdict};
use tribunal_runner::*;

/// Node without messages, which answers by a function.
struct Answering<F>(F);

impl<F: FnMut(Operation, &mut Io<()>) -> Outcome + Send + 'static> Node for Answering<F> {
    type Message = ();

    fn request(&mut self, id: u64, operation: Operation, io: &mut Io<()>) {
        let outcome = self.0(operation, io);
        io.reply(id, outcome);
    }

    fn receive(&mut self, _from: NodeId, (): (), _io: &mut Io<()>) {}
}

fn short(nodes: SimulatedNodes) -> Test {
    Test::new(nodes).nodes(1).nemesis("none").time_limit(Duration::from_secs(2)).seed(1)
}

fn answering(answer: fn(Operation, &mut Io<()>) -> Outcome) -> Test {
    short(SimulatedNodes::new("answering", move |_, _| Answering(answer)))
}

/// One node with a correct object, which it forgets at a crash unless it is durable.
fn single(object: Object, is_durable: bool) -> SimulatedNodes {
    SimulatedNodes::new("one-node", move |disk, _| {
        let mut state = State::of(object);
        for record in disk.iter().filter(|_| is_durable) {
            state.apply(0, &serde_json::from_slice(record).unwrap()).unwrap();
        }
        Answering(move |operation: Operation, io: &mut Io<()>| {
            io.write(serde_json::to_vec(&operation).unwrap());
            Outcome::Ok(state.apply(0, &operation).unwrap().unwrap_or(operation.value))
        })
    })
}

#[test]
fn a_correct_node_has_no_violation_under_any_drawn_faults() {
    let test = Test::new(single(Object::Register, true)).nodes(1).set("swarm", true).seed(1);
    let test = test.time_limit(Duration::from_secs(5)).set("fail-on", "invalid,harness");
    test.set("keep-failures", 0).runs(40).unwrap().assert_valid();
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_shrunk_failure_is_small_and_gone_after_the_fix() {
    let test = |is_durable| {
        short(single(Object::Register, is_durable)).nemesis("kill").set("time-limit", "6s")
    };
    let failed = test(false).run().unwrap();
    let small = test(false).shrink(&failed, Duration::MAX).unwrap();
    assert_eq!(small.status(), Status::Invalid);
    assert!(small.record().history.calls().len() <= 4, "{small}");
    assert_eq!(test(false).run_plan(&small).unwrap().status(), Status::Invalid);
    assert_eq!(test(true).run_plan(&small).unwrap().trial().violations().count(), 0);
    let file = small.folder().join("regression.json");
    assert_eq!(test(false).regression(&file).unwrap_err().status, Status::Invalid);
    test(true).regression(&file).unwrap();
    let differs = test(true).replay(&small).unwrap_err();
    assert!(differs.message.contains("history.jsonl"), "{differs}");
    let runs = test(false).set("shrink", true).runs(1).unwrap();
    assert!(runs.to_string().contains("shrunk") && !runs.to_string().contains("not shrunk"));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_finding_of_a_hunt_fails_again_until_it_is_fixed() {
    let store = tempfile::tempdir().unwrap();
    let hunt = |is_durable, seconds| {
        let test = Test::new(single(Object::Register, is_durable)).store(store.path()).nodes(1);
        let test = test.workload("register").nemesis("kill").rate(20).set("time-limit", "4s");
        test.set("jobs", 1).hunt(Duration::from_secs(seconds)).unwrap()
    };
    let (first, second) = (hunt(false, 60), hunt(false, 60));
    assert!(second.to_string().contains("failed again"), "{second}");
    assert_eq!((second.status(), second.regressions()), (Status::Invalid, first.regressions()));
    // A loaded machine needs a larger budget.
    let mut fixed = [1, 8, 60].into_iter().map(|seconds| hunt(true, seconds).to_string());
    let fixed = fixed.find(|text| !text.contains("undecided: ")).unwrap();
    assert!(fixed.contains("gone: ") && !fixed.contains("INVALID"), "{fixed}");
}

#[test]
#[should_panic(expected = "test.seed(1).run()")]
fn an_unknown_run_fails_the_test_and_names_its_seed() {
    let run = answering(|_, _| Outcome::Fail(ErrorClass::NoLeader)).run().unwrap();
    assert_eq!(run.status(), Status::Unknown);
    run.assert_valid();
}

#[test]
fn a_panic_of_a_node_is_a_violation() {
    let run = answering(|_, io| {
        io.send(NodeId(9), ());
        Outcome::Ok(Value::Nil)
    })
    .run()
    .unwrap();
    assert_eq!(run.status(), Status::Invalid, "{run}");
    assert!(run.to_string().contains("there is no node n9"), "{run}");
}

#[test]
fn two_leaders_of_one_term_are_a_violation() {
    let test = answering(|_, io| {
        io.role(Role::Leader, 1);
        Outcome::Fail(ErrorClass::Rejected)
    });
    assert_eq!(test.nodes(2).run().unwrap().status(), Status::Invalid);
}

#[test]
fn a_node_with_outside_state_is_reported_as_not_deterministic() {
    static CALLS: AtomicI64 = AtomicI64::new(0);
    let test = answering(|_, _| match CALLS.fetch_add(1, Ordering::Relaxed) {
        0 => Outcome::Info(ErrorClass::Timeout),
        _ => Outcome::Fail(ErrorClass::Rejected),
    });
    let run = test.clone().set("verify", true).run().unwrap();
    assert_eq!(run.status(), Status::Harness);
    assert!(run.to_string().contains("order of a hash map"), "{run}");
    CALLS.store(0, Ordering::Relaxed);
    assert_eq!(test.runs(1).unwrap_err().status, Status::Harness);
}

#[test]
fn an_empty_claim_is_refused() {
    let nodes = single(Object::Register, true).claim(Claim { rungs: Vec::new() });
    assert_eq!(short(nodes).run().unwrap_err().status, Status::Usage);
}

fn additions() -> OwnWorkload {
    OwnWorkload::new("additions", Object::Set, &[Function::Add], |draw| {
        Operation::new(Function::Add, draw.below(3), draw.unique())
    })
}

#[test]
fn final_reads_of_an_own_workload_reveal_lost_writes() {
    let status = |is_durable| {
        let test = short(single(Object::Set, is_durable)).workload(additions());
        test.nemesis("kill").set("time-limit", "6s").run().unwrap().status()
    };
    assert_eq!([status(true), status(false)], [Status::Valid, Status::Invalid]);
}

struct AtMostFive;

impl Checker for AtMostFive {
    fn name(&self) -> &'static str {
        "at-most-five"
    }

    fn check(&self, record: &Record, _budget: &Budget) -> Vec<Finding> {
        let count = record.history.calls().len();
        vec![Finding {
            checker: self.name().into(),
            verdict: if count > 5 { Verdict::Invalid } else { Verdict::Valid },
            anomaly: String::new(),
            subject: String::new(),
            summary: format!("{count} operations"),
            details: Vec::new(),
            at: None,
            misfit: None,
            witness: None,
            cost: Cost::default(),
        }]
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_own_checker_judges_and_guides_shrinking() {
    let workload = additions().checker(|| AtMostFive);
    let test = Test::new("raft").cluster("sim").workload(workload).set("time-limit", "1s").seed(1);
    let small = test.shrink(test.run().unwrap(), Duration::MAX).unwrap();
    assert_eq!((small.status(), small.record().history.calls().len()), (Status::Invalid, 6));
}

#[test]
fn a_panic_of_a_workload_is_a_harness_error() {
    let workload = OwnWorkload::new("odd", Object::Set, &[Function::Add], |_| panic!("no idea"));
    let test = short(single(Object::Set, true)).workload(workload);
    let failure = test.run().unwrap_err();
    assert_eq!(
        (failure.status, &*failure.message),
        (Status::Harness, "the test panicked: no idea")
    );
    assert_eq!(test.runs(2).unwrap().status(), Status::Harness);
}

#[derive(Default)]
struct StopsAfterThree(Mutex<Vec<Interrupt>>, Arc<Mutex<String>>);

impl Observer for StopsAfterThree {
    fn message(&self, text: &str) {
        self.1.lock().unwrap().push_str(text);
    }

    fn activity(&self, activity: Activity<'_>) {
        if matches!(activity, Activity::Simulating { position, .. } if position.number == 3) {
            self.0.lock().unwrap().iter().for_each(Interrupt::send);
        }
    }

    fn interruptible(&self, interrupt: Interrupt) -> std::io::Result<()> {
        self.0.lock().unwrap().push(interrupt);
        Ok(())
    }
}

#[test]
fn an_observer_sees_progress_and_interrupts_a_batch() {
    let observer = StopsAfterThree::default();
    let messages = Arc::clone(&observer.1);
    let runs = short(single(Object::Register, true)).observer(observer).runs(10_000).unwrap();
    assert_eq!(runs.status(), Status::Interrupted);
    assert!(messages.lock().unwrap().contains("seeds 1–10000"));
}
