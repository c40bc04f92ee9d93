//! Options of the engine for a prepared plan.

use tribunal_engine::{Load, Obligations, RunOptions, SetUp};
use tribunal_history::Object;
use tribunal_systems::{Foreign, has_maelstrom_rules};
use tribunal_workloads::{GeneratorOptions, LastWrites, maelstrom_generator};

use crate::one_run::plan::PreparedTest;

/// Options of a run; `start_nodes` is false for a system without nodes.
pub(crate) fn run_options(prepared: &PreparedTest, start_nodes: bool) -> RunOptions {
    let plan = &prepared.plan;
    let mut options = GeneratorOptions::read(plan.seed, plan.concurrency, &plan.options)
        .expect("invariant: preparing the test read these options");
    options.mix = plan.mix.clone();
    let mut load =
        Obligations::load(&prepared.claim(), &prepared.judges().workload(&prepared.workload));
    // A lost write looks like a stale read unless the load lets the final reads prove it.
    load.proves_losses |= matches!(prepared.workload.object, Object::Register | Object::Map)
        && prepared.knows_stale_reads;
    // The generators for Maelstrom programs have their own way to wait.
    let has_servers = prepared.system.programs().is_some_and(|it| it.messages().is_none());
    let is_watched = has_servers && prepared.timetable.is_none();
    let keeps_keys = plan.mix.as_ref().is_some_and(|mix| mix.operations == 0)
        || prepared.own_workload().is_some()
        || load.has_one_key && options.keys == Some(1);
    // The run then reads every key on every node, instead of one until the nodes agree.
    let spreads = is_watched && !keeps_keys && load.awaits_changes;
    options.has_one_key = load.has_one_key && !(spreads && options.keys.is_some());
    let is_log = prepared.workload.object == Object::Log;
    options.has_stale_polls = load.has_stale_polls || is_log && load.proves_losses && has_servers;
    let mut generator = match prepared.own_workload() {
        Some(own) => own.generator(&options),
        None => prepared
            .system
            .programs()
            .and_then(Foreign::messages)
            .and_then(|_| maelstrom_generator(plan, &options, has_maelstrom_rules(plan)))
            .unwrap_or_else(|| (prepared.workload.generator)(&options)),
    };
    if let Some(folder) = prepared.system.folder() {
        generator.use_features(folder.broker_features(), plan.operation_timeout);
    }
    let required = [prepared.workload.required, &generator.required()].concat();
    if prepared.system.programs().is_some() {
        generator.expect_waiting();
    }
    if (load.proves_losses && !is_log || load.awaits_changes) && is_watched {
        let awaited = LastWrites::new(generator);
        generator =
            Box::new(if keeps_keys { awaited } else { awaited.with_single_keys(plan.time_limit) });
    }
    if let Some(timetable) = &prepared.timetable {
        let is_built_in = prepared.own_workload().is_none();
        generator = Box::new(super::aimed_load::AimedLoad::new(generator, timetable, is_built_in));
    }
    RunOptions {
        plan: plan.clone(),
        object: prepared.workload.object,
        must_agree: !spreads && must_agree(prepared, load),
        generator,
        start_nodes,
        set_up: match prepared.system.programs() {
            Some(programs) => SetUp {
                start_timeout: programs.start_timeout(),
                prepare_clients: programs.prepares_clients(),
                has_fault_commands: programs.existing().is_some(),
            },
            None => SetUp::default(),
        },
        required,
        unsupported: prepared.refused(),
        leaders: prepared.leaders.clone(),
    }
}

/// Whether all nodes must give the same answer some time after the last heal. The answers can be
/// compared if the clients ask for the leader, or use a single key whose copies must converge.
fn must_agree(prepared: &PreparedTest, load: Load) -> bool {
    let has_one_key = prepared.plan.mix.as_ref().is_some_and(|mix| mix.operations == 0);
    prepared.workload.object.is_eventual() || load.has_one_key || has_one_key && load.has_agreement
}
