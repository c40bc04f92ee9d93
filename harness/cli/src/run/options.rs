//! Options of the engine for a settled plan.

use tribunal_engine::{RunOptions, SetUp};
use tribunal_history::{Object, Promise};
use tribunal_workloads::GeneratorOptions;

use crate::plan::Settled;

/// Options of a run; `start_nodes` is false for a system without nodes.
pub(crate) fn run_options(settled: &Settled, start_nodes: bool) -> RunOptions {
    let plan = &settled.plan;
    let mut options = GeneratorOptions::read(plan.seed, plan.concurrency, &plan.options)
        .expect("invariant: settling the plan read these options");
    options.mix = plan.mix.clone();
    options.has_one_key = has_stale_reads(settled);
    options.has_stale_polls = settled.workload.object == Object::Log && is_never_exact(settled);
    RunOptions {
        plan: plan.clone(),
        object: settled.workload.object,
        must_agree: must_agree(settled),
        generator: (settled.workload.generator)(&options),
        start_nodes,
        set_up: match settled.system.programs() {
            Some(programs) => SetUp {
                start_timeout: programs.start_timeout(),
                prepare_clients: programs.prepares_clients(),
                has_fault_commands: programs.existing().is_some(),
            },
            None => SetUp::default(),
        },
        required: settled.workload.required.to_vec(),
        unsupported: settled.system.refused(plan),
        leaders: settled.leaders.clone(),
    }
}

/// Whether all nodes must give the same answer some time after the last heal. The answers can be
/// compared if the clients ask for the leader, or use a single key whose copies must converge.
fn must_agree(settled: &Settled) -> bool {
    let has_one_key = settled.plan.mix.as_ref().is_some_and(|mix| mix.operations == 0);
    let mut promises = settled.claim().rungs.into_iter().map(|rung| rung.promise);
    settled.workload.object.is_eventual()
        || has_stale_reads(settled)
        || has_one_key && promises.any(is_eventual)
}

/// Whether reads may be stale even without faults. The run then uses one key, because it waits for
/// the copies of only one key to agree, and a checker takes each node's last read of a key as
/// final.
fn has_stale_reads(settled: &Settled) -> bool {
    matches!(settled.workload.object, Object::Register | Object::Set | Object::Counter)
        && is_never_exact(settled)
}

/// Whether the strongest promise about data allows stale reads.
fn is_never_exact(settled: &Settled) -> bool {
    let mut promises = settled.claim().rungs.into_iter().map(|rung| rung.promise);
    let strongest = promises.find(|promise| !promise.is_about_time());
    strongest.is_some_and(|promise| is_eventual(promise) || promise == Promise::AtLeastOnce)
}

const fn is_eventual(promise: Promise) -> bool {
    matches!(promise, Promise::Convergent | Promise::NothingLost)
}
