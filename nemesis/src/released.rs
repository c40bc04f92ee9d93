//! Released variants of [`AimedSpec::draw`] and [`resolve_in`], and rules of the released types.

use std::collections::BTreeSet;

use tribunal_history::{
    FaultAim, FaultFamily, Nanos, NodeId, PlannedFault, PlannedKind, Roles, Schedule, Seed,
    Topology,
};

use crate::{
    AimedSpec, FaultTimes, GenerateOptions, NemesisInfo, Resolved, Skip, Spec, resolve_in,
};

/// Generates the schedule for a seed and a load of length `load`.
///
/// Time is divided into slots of one interval. Every nemesis gets one slot per round, in a random
/// order for each round. A fault begins early in its slot and ends within the first half. Faults of
/// different nemeses therefore overlap only on request, or while a node is absent from the cluster,
/// and at least half a slot without new faults follows the last one. A template with a shorter
/// period than the slot acts several times in the first half.
///
/// The function is pure: equal arguments give equal schedules. The n-th fault of a nemesis uses a
/// child seed named after the nemesis and n. Adding another nemesis therefore changes the times of
/// faults, but not their kinds and targets.
///
/// A schedule has at most 5,000 slots (counted for all nemeses together, if they overlap) with at
/// most 20 faults each. A longer load gets longer slots. O(faults · log faults).
pub fn generate(spec: &Spec, seed: Seed, load: Nanos, options: &GenerateOptions) -> Schedule {
    generate_with(spec, seed, load, options, FaultTimes::default()).0
}

/// As [`generate`], with the user's times. Also returns the nemesis of each fault.
pub fn generate_with(
    spec: &Spec,
    seed: Seed,
    load: Nanos,
    options: &GenerateOptions,
    times: FaultTimes,
) -> (Schedule, Vec<&'static NemesisInfo>) {
    let (schedule, nemeses, _) = AimedSpec::from(spec).generate(seed, load, options, times, false);
    (schedule, nemeses)
}

/// As [`generate_with`], for unmodified programs. They get more faults of clocks, power and disks,
/// larger jumps, and changes of [both clocks](crate::is_of_both_clocks).
pub fn generate_for_programs(
    spec: &Spec,
    seed: Seed,
    load: Nanos,
    options: &GenerateOptions,
    times: FaultTimes,
) -> (Schedule, Vec<&'static NemesisInfo>) {
    let (schedule, nemeses, _) = AimedSpec::from(spec).generate(seed, load, options, times, true);
    (schedule, nemeses)
}

impl AimedSpec {
    /// As [`generate_with`] or, with `has_programs`, as [`generate_for_programs`]. Also returns the
    /// aim of each fault.
    pub fn generate(
        &self,
        seed: Seed,
        load: Nanos,
        options: &GenerateOptions,
        times: FaultTimes,
        has_programs: bool,
    ) -> (Schedule, Vec<&'static NemesisInfo>, Vec<FaultAim>) {
        let drawn = self.draw(seed, load, options, times, has_programs).into_iter();
        let (faults, nemeses, aims) = drawn
            .flat_map(|(it, nemesis)| it.to_released().map(move |(it, aim)| (it, nemesis, aim)))
            .collect();
        (Schedule::new(faults), nemeses, aims)
    }
}

/// Resolves the targets of a planned fault to nodes and links.
///
/// `roles` are the known roles, `nodes` is the size of the cluster, `down` are the nodes that other
/// faults have stopped (killed or paused), and `seed` is the seed of the run. Random choices use a
/// child seed named after the fault's id. Removing a fault from a schedule therefore does not
/// change the targets of others.
///
/// The targets *leader*, *one*, *follower* and *minority* are meant to leave a majority. They are
/// chosen among nodes that are not down, and together with the nodes that are down they form at
/// most a minority. A cluster of one or two nodes has no minority, so one node is chosen.
/// *Majority*, *all* and named nodes are used without this restriction.
///
/// # Errors
/// Returns the reason if the fault cannot be installed, or must not be installed because too few
/// nodes would remain up.
pub fn resolve(
    planned: &PlannedFault,
    roles: &Roles,
    nodes: u16,
    down: &BTreeSet<NodeId>,
    seed: Seed,
) -> Result<Resolved, Skip> {
    resolve_in(planned, roles, &Topology::uniform(nodes), None, down, seed)
}

/// Whether two faults are one of both clocks: they differ only in the clock.
pub fn is_of_both_clocks(first: &PlannedFault, second: &PlannedFault) -> bool {
    (first.at, &first.targets) == (second.at, &second.targets)
        && first.kind.of_wall_clock() == Some(second.kind)
}

/// Returns the family of a kind of fault.
pub const fn family_of(kind: &PlannedKind) -> FaultFamily {
    kind.family()
}
