//! *Site runs*: a world repeats a run up to a site, the node crashes there, and the run goes on in
//! a way that shows the damage.
//!
//! Another node leaves, so that the rest must rely on the one that crashed; or the final reads come
//! before a client can overwrite the damage; or more commands follow, and then a restart of all
//! nodes. At a sync, the kill may also come just before the call, with a power cut right after the
//! next start. That takes what the node has read but never synced.

use tribunal_history::{FaultFamily, FaultSpec, Nanos, NodeId, Place, Random, Targets};

use super::maintenance;
use super::plain_faults::{absence, client_cut, crash, leave_unsynced, only};
use super::times::Times;
use crate::failure::Failure;
use crate::many_runs::hunt::search::candidate::{LOAD, SITE_LOAD};
use crate::many_runs::hunt::search::sequences::{Sequences, is_movable};
use crate::many_runs::hunt::search::sites::Visit;
use crate::many_runs::hunt::search::variation::keep_until;
use crate::many_runs::hunt::search::{Candidate, Search};

/// Number of runs before the first site run, and of later runs of which the last is one. Site runs
/// cost about half of what others do.
const FIRST: u64 = 10;
const PERIOD: u64 = 3;
/// Time for a few commands and operations.
const WHILE: Nanos = Nanos::from_secs(2);

/// Run to repeat, and the moment of the crash.
pub(crate) struct SiteTurn(Candidate, Visit);

impl Search {
    /// `None` unless a site run follows this number of runs.
    pub(crate) fn site_turn(&mut self, made: u64) -> Option<Box<SiteTurn>> {
        let can_crash = ["kill", "power"].iter().any(|name| self.menu.has(name));
        (can_crash && made >= FIRST && made % PERIOD == FIRST % PERIOD).then_some(())?;
        // Most bugs of recovery lie where files are replaced.
        let prefers_files = !(made / PERIOD).is_multiple_of(4);
        // A second crash at a site finds less than a first.
        let may_repeat = (made / PERIOD).is_multiple_of(3);
        (may_repeat || self.memory.sites.has_untried()).then_some(())?;
        let (candidate, visit) = self.memory.sites.take(prefers_files)?;
        Some(Box::new(SiteTurn(candidate, visit)))
    }
}

pub(in crate::many_runs::hunt::search) fn draw_site(
    search: &Search,
    SiteTurn(parent, visit): &SiteTurn,
    random: &mut Random,
) -> Result<Candidate, Failure> {
    let mut candidate = Candidate { is_varied: true, origin: None, ..parent.clone() };
    candidate.set(LOAD, &SITE_LOAD);
    let times = search.memory.times.typical(search.usual.fitting.times);
    let test = search.without_faults(&candidate)?;
    let mut source = Sequences::new(search, &test, &candidate, random);
    // The run's level of the claim may cover no crash. It is then simply varied.
    let Some(crash) = crash(&candidate, &mut source) else {
        return Ok(search.vary(0, source.random)?.unwrap_or(candidate));
    };
    keep_until(&mut candidate, visit.time);
    let crash = FaultSpec { place: Some(Place::Node), ..crash };
    if let Some((from, call)) = &visit.call
        && crash.family() == FaultFamily::Kill
        && source.has_item("power")
        && source.random.chance(1, 2)
    {
        let kill = FaultSpec { on: Some(call.clone()), ..crash };
        let down = leave_unsynced(&mut candidate, (None, *from), kill, &mut source).1;
        candidate.load = visit.time + down + times.restart.times(3) + times.failover + WHILE;
        return Ok(candidate);
    }
    let on = Some(visit.trigger.clone());
    candidate.steps.follow(None, visit.from, FaultSpec { on, ..crash });
    go_on(&mut candidate, visit, times, &mut source);
    Ok(candidate)
}

/// Adds the faults after the crash, and sets the length of the load.
fn go_on(candidate: &mut Candidate, visit: &Visit, times: Times, source: &mut Sequences<'_>) {
    let present = present_besides(visit, candidate, source);
    let failover = if source.test.plan.nodes > 1 { times.failover } else { Nanos::ZERO };
    let (now, outage) = (visit.time + Nanos::from_millis(3), times.restart + failover);
    for step in candidate.steps.0.iter_mut().filter(|it| it.began <= now && is_movable(&it.fault)) {
        let most = now.since(step.began) + source.around(failover);
        step.fault.lasts = step.fault.lasts.map(|lasts| lasts.min(most));
    }
    let served = now + outage + WHILE;
    candidate.load = match (source.random.below(4), source.random.pick(&present).copied()) {
        // A node with the right data leaves, so the others must rely on the one that has crashed.
        (0 | 1, Some(other)) => {
            let lasts = outage + failover.times(2) + WHILE;
            if let Some(away) = absence(only(other), lasts, source) {
                candidate.steps.follow(None, now, away);
            }
            now + lasts + failover
        }
        // The final reads come before any client can overwrite the damage.
        (0 | 2, _) => {
            if let Some(cut) = client_cut(outage, source) {
                candidate.steps.follow(None, now, cut);
            }
            now + outage.max(Nanos::from_millis(100))
        }
        _ => {
            maintenance::add(candidate, now + outage..served, (0, times), source);
            maintenance::restart(candidate, served, source);
            served + outage + Nanos(WHILE.0 / 2)
        }
    };
}

/// Other nodes that no fault names at the time of a visit.
fn present_besides(visit: &Visit, candidate: &Candidate, source: &Sequences<'_>) -> Vec<NodeId> {
    let is_named = |node: &NodeId| {
        candidate.steps.iter().any(|step| {
            let end = step.began + step.fault.lasts.unwrap_or(candidate.load);
            (step.began..end).contains(&visit.time)
                && matches!(&step.fault.targets, Targets::Nodes(named) if named.contains(node))
        })
    };
    source.harmed_nodes().into_iter().filter(|it| *it != visit.node && !is_named(it)).collect()
}
