//! Choices for unmodified programs. A hunt has only tens of such runs.

use tribunal_history::{Nanos, Random};
use tribunal_systems::Failover;

use super::sequences::Sequences;
use super::{Candidate, Search};
use crate::failure::Failure;

/// Pace of a system that states no time for a failover.
const PACE: Nanos = Nanos::from_secs(2);

pub(super) fn draw(
    search: &Search,
    number: u64,
    random: &mut Random,
) -> Result<Candidate, Failure> {
    if random.chance(1, 4)
        && let Some(varied) = search.vary(&[], random)?
    {
        return Ok(varied);
    }
    let mut candidate = Candidate::new(random);
    if let Some(name) = search.workloads.get(number as usize % search.workloads.len().max(1)) {
        candidate.set("workload", name);
    }
    let test = search.without_faults(&candidate)?;
    candidate.pace =
        if let Failover::After(time) = test.fitting.times.failover { time } else { PACE };
    candidate.load = match search.given.time_limit {
        Some(_) => test.plan.time_limit,
        None => candidate.pace.times(12),
    };
    candidate.level = super::menu::level(&test, random);
    Sequences::new(search, &test, &candidate, random).fill(&mut candidate);
    Ok(candidate)
}
