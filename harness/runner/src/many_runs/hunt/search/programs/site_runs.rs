//! *Site runs*: a world repeats a run up to a site, the node crashes there, and the run goes on in
//! a way that shows the damage.

use tribunal_history::{
    Action, FaultFamily, FaultSpec, HeldCall, Hold, HoldSide, Nanos, NodeId, Place, Random, Targets,
};

use super::maintenance;
use super::plain_faults::{absence, client_cut, crash, only, power_cut};
use super::times::Times;
use crate::failure::Failure;
use crate::many_runs::hunt::search::candidate::{LOAD, SITE_LOAD};
use crate::many_runs::hunt::search::sequences::{Sequences, is_movable};
use crate::many_runs::hunt::search::sites::Visit;
use crate::many_runs::hunt::search::variation::keep_until;
use crate::many_runs::hunt::search::{Candidate, Search};

/// Number of runs before the first site run, and of later runs of which the last is one. Site runs
/// cost about a third of what others do.
const FIRST: u64 = 10;
const PERIOD: u64 = 2;
/// Time for a few commands and operations.
const WHILE: Nanos = Nanos::from_secs(2);

/// Time after which a file system has committed its journal by itself.
const COMMIT_WAIT: Nanos = Nanos::from_secs(6);

/// Run to repeat, and the moment of the crash.
pub(crate) struct SiteTurn(Candidate, Visit);

impl Search {
    /// `None` unless a site run follows this number of runs.
    pub(crate) fn site_turn(&mut self, made: u64) -> Option<Box<SiteTurn>> {
        let can_crash = ["kill", "power"].iter().any(|name| self.menu.has(name));
        (can_crash && made >= FIRST && made % PERIOD == FIRST % PERIOD).then_some(())?;
        // Most bugs of recovery lie where files are replaced.
        let prefers_files = !(made / PERIOD).is_multiple_of(4);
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
    if visit.trigger.event == Action::Syncs
        && crash.family() == FaultFamily::Kill
        && let Some(power) = power_cut(only(visit.node), &source)
        && source.random.chance(2, 3)
    {
        leave_unsynced(&mut candidate, visit, [crash, power], times, &mut source);
        return Ok(candidate);
    }
    let on = Some(visit.trigger.clone());
    let crash = FaultSpec { on, place: Some(Place::Node), ..crash };
    candidate.steps.follow(None, visit.from, crash);
    go_on(&mut candidate, visit, times, &mut source);
    Ok(candidate)
}

/// Kills the node before its sync, and cuts the power after its next start. That start reads data
/// which the cut can still take.
fn leave_unsynced(
    candidate: &mut Candidate,
    visit: &Visit,
    [kill, power]: [FaultSpec; 2],
    times: Times,
    source: &mut Sequences<'_>,
) {
    // The site's time is that of the sync's end.
    let delay = source.test.plan.options.get("sync-delay-ms").and_then(|it| it.parse().ok());
    let called = visit.time.since(Nanos::from_millis(delay.unwrap_or(0)));
    candidate.timing.holds.push(Hold {
        at: candidate.load_began + called.since(Nanos::from_millis(1)),
        node: Some(visit.node),
        call: HeldCall::Sync,
        nth: 1,
        side: HoldSide::Before,
        duration: Hold::BRIEF_MAX,
    });
    let now = called + Nanos::from_millis(3);
    let down =
        if source.random.chance(1, 2) { COMMIT_WAIT } else { kill.lasts.unwrap_or_default() };
    let kill = FaultSpec { targets: only(visit.node), lasts: Some(down), ..kill };
    let cut_at = now + down + times.restart + source.around(times.restart);
    candidate.steps.follow(None, now, kill);
    candidate.steps.follow(None, cut_at, power);
    candidate.load = cut_at + times.restart + times.failover + WHILE;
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
