use tribunal_history::{Function, NodeId, Operation, Value};

use super::jobs::{Counts, Report};
use super::*;
use crate::Refusal;

/// One job with two parts, of which the workers 1 and 2 run the attempts 1 and 2.
fn begun() -> Jobs {
    let mut jobs = Jobs::new(&Config::new(Vec::new()));
    let submit =
        Operation::new(Function::Add, 1, Value::pair(Value::text("a b a"), Value::text("b")));
    assert_eq!([jobs.apply(&submit), jobs.apply(&submit)], [Ok(None), Err(Refusal::Rejected)]);
    take(&mut jobs, 1, 1);
    take(&mut jobs, 2, 2);
    jobs
}

fn take(jobs: &mut Jobs, position: u64, worker: u16) {
    jobs.report(position, Report::Take((NodeId(worker), 0)));
}

fn commit(jobs: &mut Jobs, attempt: u64, task: usize) {
    let output = jobs.execute(&(Value::Int(1), task));
    jobs.report(99, Report::Commit(attempt, output));
}

fn read(jobs: &Jobs, function: Function) -> Result<String, Refusal> {
    jobs.read(&Operation::new(function, 1, Value::Nil)).map(|result| result.unwrap().to_string())
}

#[test]
fn the_reduce_task_runs_after_all_map_tasks() {
    let jobs = &mut begun();
    commit(jobs, 1, 0);
    assert_eq!(read(jobs, Function::Read).unwrap(), r#"[[0] [["a" 2] ["b" 1]] [[1 2]]]"#);
    assert_eq!((jobs.next_task(), read(jobs, Function::Poll)), (None, Err(Refusal::Rejected)));
    commit(jobs, 2, 1);
    take(jobs, 3, 1);
    commit(jobs, 3, 2);
    assert_eq!(read(jobs, Function::Poll).unwrap(), r#"[[0 1 2] [["a" 2] ["b" 2]] []]"#);
}

#[test]
fn a_slow_task_gets_one_backup_and_is_committed_once() {
    let jobs = &mut begun();
    for position in [3, 4] {
        assert_eq!(jobs.next_task(), None);
        jobs.report(position, Report::Progress(2, Counts::from([("b".into(), 1)])));
    }
    take(jobs, 5, 3);
    take(jobs, 6, 4);
    assert_eq!(read(jobs, Function::Read).unwrap(), "[[] [] [[0 1] [1 2] [1 3]]]");
    commit(jobs, 5, 1);
    commit(jobs, 2, 1);
    assert_eq!(read(jobs, Function::Read).unwrap(), r#"[[1] [["b" 1]] [[0 1]]]"#);
}

#[test]
fn a_task_runs_again_when_its_unrenewed_lease_ends() {
    let jobs = &mut begun();
    jobs.report(3, Report::Progress(1, Counts::new()));
    jobs.report(4, Report::Expire(1, 1));
    assert_eq!(jobs.next_task(), None);
    jobs.report(5, Report::Expire(1, 3));
    assert_eq!(jobs.next_task(), Some(((Value::Int(1), 0), false)));
}
