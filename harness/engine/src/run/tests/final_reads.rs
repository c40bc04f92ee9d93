//! Time for the final reads of a run with many keys, or with a silent node.

use tribunal_cluster::{Command, DriverEvent};
use tribunal_history::{Check, Function, Nanos, NodeId, Operation, Outcome, Plan, Value};
use tribunal_workloads::{Generator, LastWrites};

use super::scripted_cluster::{drive, drive_timed, silent};
use crate::example_run::{options, plan};
use crate::{Fitting, Run, RunOptions};

/// Generator without a load, which has this many keys to read in the end.
struct Keys(i64);

impl Generator for Keys {
    fn next(&mut self, _: u32, _: NodeId) -> Option<Operation> {
        None
    }

    fn completed(&mut self, _: u32, _: &Operation, _: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        (0..self.0).map(|key| Operation::new(Function::Read, key, Value::Nil)).collect()
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Read, 0, Value::Nil)
    }
}

fn slow(command: &Command) -> Option<(Nanos, DriverEvent)> {
    let Command::Invoke { id, .. } = command else { return silent(command) };
    Some((
        Nanos::from_millis(50),
        DriverEvent::Completed { id: *id, outcome: Outcome::Ok(Value::Nil) },
    ))
}

#[test]
fn only_a_live_run_with_thousands_of_keys_gets_more_time() {
    for (keys, is_live, reads_all) in
        [(3_000, true, true), (3_000, false, false), (900, true, false)]
    {
        let second = Nanos::from_secs(1);
        let plan =
            Plan { concurrency: 10, time_limit: second, recovery_limit: second, ..plan("none") };
        let run = Run::new(RunOptions { generator: Box::new(Keys(keys)), ..options(plan) });
        let run = if is_live { run.fitted(Fitting::default()) } else { run };
        let gates = drive(run, slow, None).0.summary().gates;
        let gate = gates.iter().find(|gate| gate.name == Check::FINAL_READS).unwrap();
        assert_eq!(gate.passed, Some(reads_all), "{keys} keys: {}", gate.figure);
    }
}

#[test]
fn a_silent_node_leaves_the_others_time_for_their_copies() {
    let second = Nanos::from_secs(1);
    let plan = Plan { time_limit: second, recovery_limit: second, ..plan("none") };
    let (others, generator) = (usize::from(plan.nodes) - 1, LastWrites::new(Box::new(Keys(5))));
    let run = Run::new(RunOptions { generator: Box::new(generator), ..options(plan) });
    let mut readers = std::collections::BTreeSet::new();
    let mut cluster = |_, command: &Command| match command {
        Command::Invoke { node: NodeId(2), .. } => None,
        Command::Invoke { node, operation, .. } => {
            readers.extend((operation.key == Value::Int(4)).then_some(*node));
            slow(command)
        }
        _ => silent(command),
    };
    drive_timed(run.fitted(Fitting::default()), &mut cluster, None);
    assert_eq!(readers.len(), others);
}
