//! Run in the simulator, with conditions and configurations that no option gives.

use std::collections::BTreeMap;
use std::time::Duration;

use tribunal_checkers::Budget;
use tribunal_engine::{Run, RunSummary};
use tribunal_history::{Object, Promise, Schedule, Verdict};
use tribunal_nodes::Config;
use tribunal_runner::Test;
use tribunal_sim::{Conditions, NoWatch, SimOptions, Simulated, simulate};

/// Parameters of a run.
#[derive(Clone, Debug)]
pub(crate) struct Trial {
    pub(crate) system: &'static str,
    pub(crate) seed: u64,
    pub(crate) nodes: u16,
    pub(crate) workload: &'static str,
    pub(crate) nemesis: &'static str,
    pub(crate) bug: Option<&'static str>,
    pub(crate) rate: u64,
    pub(crate) secs: u64,
    pub(crate) conditions: Conditions,
    pub(crate) config: fn(&mut Config),
    /// Replaces the generated schedule.
    pub(crate) schedule: Option<Schedule>,
}

impl Trial {
    pub(crate) fn new(seed: u64) -> Trial {
        Trial {
            system: "raft",
            seed,
            nodes: 5,
            workload: "register",
            nemesis: "partition,kill",
            bug: None,
            rate: 200,
            secs: 20,
            conditions: Conditions::LOCAL,
            config: |_| {},
            schedule: None,
        }
    }
}

/// Result of a run.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) simulated: Simulated,
    pub(crate) summary: RunSummary,
    pub(crate) verdict: Verdict,
    pub(crate) findings: Vec<String>,
}

/// Asserts that the run has no violation and no harness error, and that no gate of its summary
/// failed.
pub(crate) fn assert_clean(trial: &Trial, outcome: &Outcome) {
    let Outcome { simulated, summary, verdict, findings } = outcome;
    assert_eq!(simulated.problem, None, "{trial:?}");
    assert_eq!(simulated.violation, None, "{trial:?}");
    assert_eq!(summary.harness_error, None, "{trial:?}");
    assert_eq!(*verdict, Verdict::Valid, "{trial:?}: {findings:?}");
    let failed: Vec<_> = summary.gates.iter().filter(|gate| gate.passed == Some(false)).collect();
    assert!(failed.is_empty(), "{trial:?}: {failed:?} {:#?}", simulated.record.faults);
}

pub(crate) fn run(trial: &Trial) -> Outcome {
    let (mut run, options) = prepare(trial);
    let simulated = simulate(options, &mut run, &mut NoWatch).expect("a known core");
    let workload = tribunal_workloads::find(trial.workload).expect("a known workload");
    // Only `judged` knows the promises for objects that are not linearizable.
    let checkers = match workload.object {
        Object::LeasedLock | Object::Jobs => Vec::new(),
        object if object.is_eventual() && object != Object::Leader => Vec::new(),
        _ => workload.checkers(&[Promise::Linearizable]),
    };
    let findings: Vec<_> = checkers
        .iter()
        .flat_map(|checker| checker.check(&simulated.record, &Budget::DEFAULT))
        .collect();
    let verdict = findings.iter().map(|finding| finding.verdict).collect();
    let findings = findings.iter().map(|finding| finding.summary.clone()).collect();
    Outcome { summary: run.summary(), simulated, verdict, findings }
}

/// Judges a run by the system's claim, as a batch does.
pub(crate) fn judged(trial: &Trial, outcome: &Outcome) -> tribunal_history::Trial {
    test(trial).prepare().unwrap().judge(&outcome.summary, &outcome.simulated)
}

/// Conditions of a simulated network with these options, which are written as on the command line.
pub(crate) fn network(options: &[&str]) -> Conditions {
    let split = |option: &&str| {
        let (name, value) = option.split_once('=').expect("name=value");
        (name.to_owned(), value.to_owned())
    };
    Conditions::read(&options.iter().map(split).collect::<BTreeMap<_, _>>()).expect("valid options")
}

pub(crate) fn prepare(trial: &Trial) -> (Run, SimOptions) {
    let (run, mut options) = test(trial).prepare().unwrap().simulation();
    (trial.config)(&mut options.config);
    (run, SimOptions { conditions: trial.conditions, ..options })
}

fn test(trial: &Trial) -> Test {
    let mut config = Config::new(Vec::new());
    (trial.config)(&mut config);
    let mut test = Test::new(trial.system)
        .cluster("sim")
        .workload(trial.workload)
        .nemesis(trial.nemesis)
        .nodes(trial.nodes)
        .rate(trial.rate)
        .time_limit(Duration::from_secs(trial.secs))
        .seed(trial.seed)
        // The schedule depends on these options. With datagrams it has every packet fault.
        .set("option", "transport=datagram")
        .set("option", format!("membership={:?}", config.membership).to_lowercase());
    if let Some(bug) = trial.bug {
        test = test.set("bug", bug);
    }
    match &trial.schedule {
        Some(schedule) => test.schedule(schedule.clone()),
        None => test,
    }
}
