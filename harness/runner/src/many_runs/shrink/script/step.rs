//! Single steps that simplify a plan beyond removing groups of items.

use tribunal_history::{
    At, FaultSpec, Link, LinkEnd, Nanos, NodeId, PlannedKind, RunPlan, ScriptedOperation, Targets,
};

/// Shortest duration of a fault and shortest gap that the steps produce.
const DURATION_MIN: Nanos = Nanos::from_millis(20);
/// Smallest number of nodes that the steps leave. A smaller cluster has no majority without all of
/// its nodes.
const NODES_MIN: u16 = 3;
/// Options that must be changed together, because the election timeout must be longer than the
/// heartbeat interval.
const TIMEOUTS: [&str; 2] = ["heartbeat-ms", "election-ms"];
/// Largest number of faults among which pairs are merged.
const MERGED_MAX: usize = 24;

/// Step that simplifies a plan. Numbers are positions in the plan's lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ScriptStep {
    /// Remove a fault.
    WithoutFault(usize),
    /// Merge two faults of the same kind. The result affects the nodes or links of both, from the
    /// earlier start to the later end.
    Merged(usize, usize),
    /// Remove an operation.
    WithoutOperation(usize),
    /// Remove a node or link from the targets of a fault.
    WithoutTarget(usize, usize),
    /// Halve the duration of a fault.
    ShorterFault(usize),
    /// Replace a fault by a simpler kind.
    SimplerKind(usize, PlannedKind),
    /// Remove a node and renumber the later nodes.
    WithoutNode(NodeId),
    /// Reset these options to their defaults.
    WithoutOptions(Vec<String>),
    /// Use the usual durations of messages, syncs and starts in the whole run.
    WithoutRandomDelays,
    /// Shorten a gap without events: move everything after `from` earlier by `by`.
    ShorterGap { from: Nanos, by: Nanos },
}

impl ScriptStep {
    /// The plan after this step, with the same seed.
    pub(super) fn of(&self, plan: &RunPlan) -> RunPlan {
        let mut plan = plan.clone();
        let faults = &mut plan.faults;
        match self {
            ScriptStep::WithoutFault(number) => drop(faults.remove(*number)),
            ScriptStep::Merged(first, second) => {
                let second = faults.remove(*second);
                merge(&mut faults[*first], &second);
            }
            ScriptStep::WithoutOperation(number) => {
                if let Some(script) = &mut plan.settings.script {
                    script.operations.remove(*number);
                }
            }
            ScriptStep::WithoutTarget(fault, target) => match &mut faults[*fault].targets {
                Targets::Nodes(nodes) => drop(nodes.remove(*target)),
                Targets::Links(links) => drop(links.remove(*target)),
                _ => {}
            },
            ScriptStep::ShorterFault(number) => {
                let fault = &mut faults[*number];
                fault.lasts = fault.lasts.map(|lasts| Nanos(lasts.0 / 2).max(DURATION_MIN));
            }
            ScriptStep::SimplerKind(number, kind) => faults[*number].effect = (*kind).into(),
            ScriptStep::WithoutNode(node) => remove_node(&mut plan, *node),
            ScriptStep::WithoutOptions(names) => {
                plan.settings.options.retain(|name, _| !names.contains(name))
            }
            ScriptStep::WithoutRandomDelays => {
                if let Some(script) = &mut plan.settings.script {
                    script.weather = Some(Vec::new());
                }
            }
            ScriptStep::ShorterGap { from, by } => shorten_gap(&mut plan, *from, *by),
        }
        plan
    }
}

/// Steps that remove one fault, the last fault first.
pub(super) fn fewer_faults(plan: &RunPlan) -> Vec<ScriptStep> {
    (0..plan.faults.len()).rev().map(ScriptStep::WithoutFault).collect()
}

/// Steps that merge two faults of the same kind. Partitions match regardless of the shape that
/// selected their links.
pub(super) fn merged_faults(plan: &RunPlan) -> Vec<ScriptStep> {
    let faults = &plan.faults;
    let count = faults.len().min(MERGED_MAX);
    let pairs = (0..count).flat_map(|one| (one + 1..count).map(move |other| (one, other)));
    let alike = |(one, other): &(usize, usize)| {
        let (one, other) = (&faults[*one], &faults[*other]);
        let nodes = |fault: &FaultSpec| matches!(fault.targets, Targets::Nodes(_));
        let links = |fault: &FaultSpec| matches!(fault.targets, Targets::Links(_));
        one.kind().installed() == other.kind().installed()
            && (nodes(one) && nodes(other) || links(one) && links(other))
    };
    pairs.filter(alike).map(|(one, other)| ScriptStep::Merged(one, other)).collect()
}

/// Steps that remove one operation, the last operation first.
pub(super) fn fewer_operations(plan: &RunPlan) -> Vec<ScriptStep> {
    let count = plan.settings.script.as_ref().map_or(0, |script| script.operations.len());
    (0..count).rev().map(ScriptStep::WithoutOperation).collect()
}

/// Steps that remove one target from a fault with several targets.
pub(super) fn fewer_targets(plan: &RunPlan) -> Vec<ScriptStep> {
    let of = |(number, fault): (usize, &FaultSpec)| {
        let count = match &fault.targets {
            Targets::Nodes(nodes) => nodes.len(),
            Targets::Links(links) => links.len(),
            _ => 0,
        };
        let count = if count > 1 { count } else { 0 };
        (0..count).rev().map(move |target| ScriptStep::WithoutTarget(number, target))
    };
    plan.faults.iter().enumerate().flat_map(of).collect()
}

/// Steps that halve the duration of one fault.
pub(super) fn shorter_faults(plan: &RunPlan) -> Vec<ScriptStep> {
    let faults = plan.faults.iter().enumerate();
    let long = faults.filter(|(_, fault)| fault.lasts.is_some_and(|lasts| lasts > DURATION_MIN));
    long.map(|(number, _)| ScriptStep::ShorterFault(number)).collect()
}

/// Steps that replace one fault of nodes by a simpler kind, such as a kill.
pub(super) fn simpler_kinds(plan: &RunPlan) -> Vec<ScriptStep> {
    let of = |(number, fault): (usize, &FaultSpec)| {
        let kinds: &[PlannedKind] = match fault.kind() {
            PlannedKind::Power => &[PlannedKind::Kill],
            PlannedKind::CrashAt { .. } | PlannedKind::Disk(_) => {
                &[PlannedKind::Kill, PlannedKind::Power]
            }
            PlannedKind::Suspend => &[PlannedKind::Pause],
            _ => &[],
        };
        kinds.iter().map(move |kind| ScriptStep::SimplerKind(number, *kind))
    };
    plan.faults.iter().enumerate().flat_map(of).collect()
}

/// Steps that remove one node, the last node first.
pub(super) fn fewer_nodes(plan: &RunPlan) -> Vec<ScriptStep> {
    let nodes = if plan.settings.nodes > NODES_MIN { plan.settings.nodes } else { 0 };
    NodeId::all(nodes).collect::<Vec<_>>().into_iter().rev().map(ScriptStep::WithoutNode).collect()
}

/// Steps that reset all options, then single options. The options for timeouts are reset together.
pub(super) fn fewer_options(plan: &RunPlan) -> Vec<ScriptStep> {
    let names: Vec<String> = plan.settings.options.keys().cloned().collect();
    let is_of_timeouts = |name: &String| TIMEOUTS.contains(&name.as_str());
    let (timeouts, others): (Vec<_>, Vec<_>) = names.iter().cloned().partition(is_of_timeouts);
    let mut groups = vec![names, timeouts];
    groups.extend(others.into_iter().map(|name| vec![name]));
    groups.dedup();
    groups.retain(|names| !names.is_empty());
    groups.into_iter().map(ScriptStep::WithoutOptions).collect()
}

/// The step [`ScriptStep::WithoutRandomDelays`], unless the plan already has no random durations.
pub(super) fn without_random_delays(plan: &RunPlan) -> Vec<ScriptStep> {
    let weather = plan.settings.script.as_ref().and_then(|script| script.weather.as_ref());
    if weather.is_some_and(Vec::is_empty) {
        Vec::new()
    } else {
        vec![ScriptStep::WithoutRandomDelays]
    }
}

/// Steps that halve one gap between events, the longest gap first.
pub(super) fn shorter_gaps(plan: &RunPlan) -> Vec<ScriptStep> {
    let mut times: Vec<Nanos> = vec![Nanos::ZERO];
    times.extend(
        plan.settings.script.iter().flat_map(|it| &it.operations).map(|operation| operation.at),
    );
    times.extend(plan.faults.iter().flat_map(|fault| [fault.start(), fault.end()]).flatten());
    times.sort();
    let mut found: Vec<(Nanos, Nanos)> = times
        .windows(2)
        .filter(|pair| pair[1] - pair[0] > DURATION_MIN.times(2))
        .map(|pair| (Nanos((pair[1] - pair[0]).0 / 2), pair[0]))
        .collect();
    found.sort_by(|one, other| other.cmp(one));
    found.into_iter().map(|(by, from)| ScriptStep::ShorterGap { from, by }).collect()
}

fn merge(fault: &mut FaultSpec, other: &FaultSpec) {
    match (&mut fault.targets, &other.targets) {
        (Targets::Nodes(nodes), Targets::Nodes(more)) => {
            nodes.extend(more);
            nodes.sort();
            nodes.dedup();
        }
        (Targets::Links(links), Targets::Links(more)) => {
            links.extend(more);
            links.sort();
            links.dedup();
        }
        _ => {}
    }
    let Some(first) = fault.start().min(other.start()) else { return };
    let last = fault.end().max(other.end()).unwrap_or(first);
    (fault.at, fault.lasts) = (At::Time(first), Some(last - first));
}

/// Removes a node with the operations and faults that concern only this node, and renumbers the
/// later nodes.
fn remove_node(plan: &mut RunPlan, gone: NodeId) {
    plan.settings.nodes -= 1;
    let moved = |node: NodeId| if node > gone { NodeId(node.0 - 1) } else { node };
    let end = |end: LinkEnd| match end {
        LinkEnd::Harness => end,
        LinkEnd::Node(node) => LinkEnd::Node(moved(node)),
    };
    if let Some(script) = &mut plan.settings.script {
        script.operations.retain(|operation| operation.node != gone);
        let renumber = |it: &mut ScriptedOperation| it.node = moved(it.node);
        script.operations.iter_mut().for_each(renumber);
    }
    plan.faults.retain_mut(|fault| match &mut fault.targets {
        Targets::Nodes(nodes) => {
            nodes.retain(|node| *node != gone);
            nodes.iter_mut().for_each(|node| *node = moved(*node));
            !nodes.is_empty()
        }
        Targets::Links(links) => {
            links.retain(|link| !link.touches(gone));
            let renumber =
                |link: &mut Link| *link = Link { from: end(link.from), to: end(link.to) };
            links.iter_mut().for_each(renumber);
            !links.is_empty()
        }
        _ => true,
    });
}

/// Moves everything after `from` earlier by `by`.
fn shorten_gap(plan: &mut RunPlan, from: Nanos, by: Nanos) {
    let moved = |at: Nanos| if at > from { (at.since(by)).max(from) } else { at };
    for operation in plan.settings.script.iter_mut().flat_map(|script| &mut script.operations) {
        operation.at = moved(operation.at);
    }
    for fault in &mut plan.faults {
        if let At::Time(at) = fault.at {
            let end = fault.lasts.map(|lasts| moved(at + lasts));
            fault.at = At::Time(moved(at));
            fault.lasts = end.map(|end| end.since(moved(at)).max(Nanos(1)));
        }
    }
    plan.settings.time_limit = plan.settings.time_limit.since(by).max(Nanos::from_millis(10));
}

#[cfg(test)]
mod tests {
    use tribunal_history::{
        BugSet, Direction, FaultId, Function, LinkHeal, Operation, PartitionShape, Plan, ProcessId,
        Schedule, Script, Seed, TestFile, Value,
    };
    use tribunal_nemesis::validate;

    use super::*;

    fn fault(id: u32, kind: PlannedKind, targets: Targets, at: u64, lasts: u64) -> FaultSpec {
        let fault = FaultSpec { id: FaultId(id), ..FaultSpec::new(kind, targets) };
        fault.timed(Nanos::from_millis(at), Some(Nanos::from_millis(lasts)))
    }

    fn plan() -> RunPlan {
        let nodes = |numbers: &[u16]| Targets::Nodes(numbers.iter().copied().map(NodeId).collect());
        let cut = PlannedKind::Partition {
            shape: PartitionShape::OneWay(Direction::Inbound),
            at_heal: LinkHeal::Deliver,
        };
        let links = vec![Link::between(NodeId(5), NodeId(2)), Link::requests(NodeId(4))];
        let faults = vec![
            fault(1, PlannedKind::Power, nodes(&[2, 5]), 100, 900),
            fault(4, PlannedKind::Power, nodes(&[3]), 700, 100),
            fault(7, cut, Targets::Links(links), 3_000, 100),
        ];
        let operation = |at, process, node| ScriptedOperation {
            at: Nanos::from_millis(at),
            process: ProcessId(process),
            node: NodeId(node),
            operation: Operation::new(Function::Read, 1, Value::Nil),
        };
        let operations = vec![operation(5, 0, 1), operation(2_900, 1, 5), operation(2_950, 2, 2)];
        let options = ["delay", "heartbeat-ms", "election-ms"];
        let settings = Plan {
            tribunal_plan: Plan::VERSION,
            system: "raft".into(),
            options: options.map(|name| (name.to_owned(), "1".to_owned())).into(),
            bugs: BugSet::default(),
            workload: "register".into(),
            nemesis: "power".into(),
            cluster: "sim".into(),
            nodes: 5,
            concurrency: 3,
            rate: 10,
            time_limit: Nanos::from_secs(4),
            operation_timeout: Nanos::from_secs(1),
            recovery_limit: Nanos::from_secs(1),
            seed: Seed(1),
            schedule: Schedule::default(),
            system_digest: None,
            mix: None,
            strict_claim: false,
            script: Some(Script { operations, weather: None }),
        };
        RunPlan { faults, ..RunPlan::from_released(settings, TestFile::default()) }
    }

    /// Number that every step must reduce, so that shrinking terminates.
    fn weight(plan: &RunPlan) -> u64 {
        let of_fault = |fault: &FaultSpec| {
            let targets = match &fault.targets {
                Targets::Nodes(nodes) => nodes.len(),
                Targets::Links(links) => links.len(),
                _ => 0,
            };
            let kind = if fault.kind() == PlannedKind::Kill { 0 } else { 1 };
            10_000 + 100 * targets as u64 + kind + fault.lasts.unwrap().as_millis() / 100
        };
        let script = plan.settings.script.as_ref().unwrap();
        plan.faults.iter().map(of_fault).sum::<u64>()
            + 10 * script.operations.len() as u64
            + 1_000 * u64::from(plan.settings.nodes)
            + plan.settings.options.len() as u64
            + u64::from(script.weather.is_none())
            + plan.settings.time_limit.as_millis()
    }

    #[test]
    fn every_step_gives_a_smaller_and_valid_plan() {
        let plan = plan();
        validate(&plan.to_released().0.schedule, plan.settings.nodes).unwrap();
        let lists: [fn(&RunPlan) -> Vec<ScriptStep>; 10] = [
            fewer_faults,
            merged_faults,
            fewer_operations,
            fewer_nodes,
            fewer_targets,
            without_random_delays,
            fewer_options,
            simpler_kinds,
            shorter_faults,
            shorter_gaps,
        ];
        let counts = lists.map(|list| list(&plan).len());
        assert_eq!(counts, [3, 1, 3, 5, 4, 1, 3, 2, 3, 8], "{:#?}", lists.map(|list| list(&plan)));
        for step in lists.iter().flat_map(|list| list(&plan)) {
            let less = step.of(&plan);
            validate(&less.to_released().0.schedule, less.settings.nodes)
                .unwrap_or_else(|error| panic!("{step:?}: {error}"));
            assert!(weight(&less) < weight(&plan), "{step:?}");
            let mut nodes =
                less.settings.script.iter().flat_map(|it| &it.operations).map(|it| it.node.0);
            assert!(nodes.all(|node| node <= less.settings.nodes), "{step:?}");
        }
    }

    #[test]
    fn faults_are_merged_and_nodes_renumbered() {
        let plan = ScriptStep::Merged(0, 1).of(&plan());
        let merged = &plan.faults[0];
        assert_eq!(merged.targets, Targets::Nodes([2, 3, 5].map(NodeId).to_vec()));
        let millis = Nanos::from_millis;
        assert_eq!((merged.at, merged.lasts), (At::Time(millis(100)), Some(millis(900))));
        let plan = ScriptStep::WithoutNode(NodeId(2)).of(&plan);
        assert_eq!(plan.faults[0].targets, Targets::Nodes([2, 4].map(NodeId).to_vec()));
        let links = Targets::Links(vec![Link::requests(NodeId(3))]);
        assert_eq!(plan.faults[1].targets, links);
        let nodes: Vec<_> =
            plan.settings.script.unwrap().operations.iter().map(|it| it.node.0).collect();
        assert_eq!(nodes, [1, 4]);
    }

    #[test]
    fn shortening_a_gap_moves_later_events_earlier() {
        let plan = plan();
        let (from, by) = (Nanos::from_millis(1_000), Nanos::from_millis(950));
        assert_eq!(shorter_gaps(&plan)[0], ScriptStep::ShorterGap { from, by });
        let sooner = ScriptStep::ShorterGap { from, by }.of(&plan);
        let at = |plan: &RunPlan| match plan.faults[2].at {
            At::Time(at) => at.as_millis(),
            _ => 0,
        };
        assert_eq!(
            (at(&plan), at(&sooner), sooner.settings.time_limit.as_millis()),
            (3_000, 2_050, 3_050)
        );
        assert_eq!(sooner.faults[0], plan.faults[0]);
    }
}
