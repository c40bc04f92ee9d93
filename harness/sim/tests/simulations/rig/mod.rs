//! Complete run in the simulator: plan, interpreter, nodes and checkers.

use std::collections::BTreeMap;

use tribunal_checkers::Budget;
use tribunal_engine::{JudgeContext, Run, RunJudgement, RunOptions, RunSummary, SetUp, judge};
use tribunal_history::{
    BugSet, FaultProfile, Nanos, NodeId, Object, Plan, Promise, Schedule, Seed, Verdict,
};
use tribunal_nemesis::{ChangingMembers, GenerateOptions, Medium, Spec, generate};
use tribunal_nodes::{Config, Membership};
use tribunal_sim::{Conditions, NoWatch, SimOptions, Simulated, simulate};
use tribunal_systems::Clients;
use tribunal_workloads::GeneratorOptions;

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

/// Judges a run by the system's claim, as `tribunal run` does.
pub(crate) fn judged(trial: &Trial, outcome: &Outcome) -> RunJudgement {
    let record = &outcome.simulated.record;
    let claim = tribunal_systems::find(trial.system).expect("a known system").claim();
    let effective = FaultProfile::recorded(&record.faults);
    let workload = tribunal_workloads::find(trial.workload).expect("a known workload");
    let checkers = workload.checkers(&claim.promises(&effective));
    let planted = trial.bug.is_some();
    let context = JudgeContext { claim: &claim, effective: &effective, planted };
    judge(record, &checkers, &Budget::DEFAULT, context, Vec::new())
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
    let plan = plan(trial);
    let system = tribunal_systems::find(trial.system).expect("a known system");
    let workload = tribunal_workloads::find(trial.workload).expect("a known workload");
    let generator = GeneratorOptions::read(plan.seed, plan.concurrency, &plan.options).unwrap();
    let Clients::Frames(client) = system.clients(&plan, workload.object) else {
        panic!("it has nodes")
    };
    let mut config =
        system.core().expect("it has a core").config(NodeId::all(plan.nodes).collect());
    config.bugs = plan.bugs.clone();
    config.object = workload.object;
    (trial.config)(&mut config);
    let options = SimOptions {
        core: trial.system,
        config,
        client,
        seed: plan.seed,
        conditions: trial.conditions,
        random_spans: None,
        wall_start: Nanos::from_secs(1_767_225_600),
        limit: Nanos::from_secs(3_600),
        window: None,
        message_log_options: None,
        withheld: None,
    };
    let run = Run::new(RunOptions {
        plan,
        object: workload.object,
        must_agree: workload.object.is_eventual(),
        generator: (workload.generator)(&generator),
        start_nodes: true,
        set_up: SetUp::default(),
        required: workload.required.to_vec(),
        unsupported: BTreeMap::new(),
        leaders: Vec::new(),
    });
    (run, options)
}

fn plan(trial: &Trial) -> Plan {
    let time_limit = Nanos::from_secs(trial.secs);
    let spec: Spec = trial.nemesis.parse().expect("a known nemesis");
    let mut config = Config::new(NodeId::all(trial.nodes).collect());
    (trial.config)(&mut config);
    let first = config.first_members().len() as u16;
    let members = (config.membership != Membership::Fixed)
        .then_some(ChangingMembers { first, joiners: trial.nodes - first });
    let options =
        GenerateOptions { medium: Medium::Packets, members, ..GenerateOptions::default() };
    Plan {
        tribunal_plan: Plan::VERSION,
        system: trial.system.into(),
        options: BTreeMap::new(),
        bugs: BugSet::new(trial.bug, tribunal_systems::find(trial.system).unwrap().bugs())
            .expect("a known bug"),
        workload: trial.workload.into(),
        nemesis: trial.nemesis.into(),
        cluster: "sim".into(),
        nodes: trial.nodes,
        concurrency: 10,
        rate: trial.rate,
        time_limit,
        operation_timeout: Nanos::from_secs(1),
        recovery_limit: Nanos::from_secs(30),
        seed: Seed(trial.seed),
        schedule: trial
            .schedule
            .clone()
            .unwrap_or_else(|| generate(&spec, Seed(trial.seed), time_limit, &options)),
        system_digest: None,
        mix: None,
        strict_claim: false,
        script: None,
    }
}
