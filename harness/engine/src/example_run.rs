//! Plan and options of a run, for tests.

use std::collections::BTreeMap;

use tribunal_history::{BugSet, Nanos, Plan, Seed};
use tribunal_nemesis::{GenerateOptions, Spec, generate};
use tribunal_workloads::GeneratorOptions;

use crate::{RunOptions, SetUp};

/// Plan with five nodes, 20 s of load on registers, and the faults of this nemesis.
pub(crate) fn plan(nemesis: &str) -> Plan {
    let seed = Seed(42);
    let time_limit = Nanos::from_secs(20);
    let spec: Spec = nemesis.parse().unwrap();
    Plan {
        tribunal_plan: Plan::VERSION,
        system: "raft".into(),
        options: BTreeMap::new(),
        bugs: BugSet::default(),
        workload: "register".into(),
        nemesis: nemesis.into(),
        cluster: "process".into(),
        nodes: 5,
        concurrency: 10,
        rate: 200,
        time_limit,
        operation_timeout: Nanos::from_secs(1),
        recovery_limit: Nanos::from_secs(30),
        seed,
        schedule: generate(&spec, seed, time_limit, &GenerateOptions::default()),
        system_digest: None,
        mix: None,
        strict_claim: false,
        script: None,
    }
}

pub(crate) fn options(plan: Plan) -> RunOptions {
    let workload = tribunal_workloads::find("register").unwrap();
    RunOptions {
        object: workload.object,
        must_agree: workload.object == tribunal_history::Object::Leader,
        generator: (workload.generator)(&GeneratorOptions::new(plan.seed, plan.concurrency)),
        required: workload.required.to_vec(),
        start_nodes: true,
        set_up: SetUp::default(),
        unsupported: BTreeMap::new(),
        leaders: Vec::new(),
        plan,
    }
}
