//! The checkers `listings` and `health`: dead instances leave the list, and living ones stay.

use std::collections::BTreeMap;

use tribunal_history::anomalies::{BLACK_HOLE, DEAD_INSTANCE_LISTED, LIVING_INSTANCE_REMOVED};
use tribunal_history::properties::{HEALTH, LISTINGS};
use tribunal_history::{Finding, Function, Nanos, NodeId, Record};

use super::answers::{Answer, answers};
use super::balance::Balance;
use crate::accounting::key_calls::KeyCalls;
use crate::accounting::key_result::{KeyResult, KeyViolation};
use crate::accounting::key_totals::{Account, check};
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;
use crate::nodes::outages::{Outages, timer_restarts};
use crate::{Budget, Checker};

/// Age up to which nodes call their lists current.
const CURRENT_AGE_MAX: Nanos = Nanos::from_millis(300);

/// Checks that no read lists an instance, and no node with a current list sends it a request, later
/// than `limit` after its death. An instance dies by `delete`, or with its node.
///
/// If a leader was elected or a majority returned since the death, and not longer ago than the
/// limit, the anomaly is the milder *listed after failover*. Further findings say whether living
/// instances stayed listed, and how requests were balanced.
/// O(n log n + instances × (reads + crashes)).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Listings {
    pub limit: Nanos,
}

/// Instance whose registration ended `ok`.
#[derive(Clone, Copy)]
struct Life {
    registered: usize,
    /// Time by which it was certainly dead, and the `delete` if it did not die with its node.
    death: Option<(Nanos, Option<usize>)>,
    /// Time until which it certainly ran and nobody had asked to deregister it.
    sure_until: Nanos,
}

/// Check of dead instances in one record.
struct DeadInstances<'a> {
    limit: Nanos,
    outages: &'a Outages<'a>,
    /// Times at which the timers of the leader may have begun again, in order.
    restarts: Vec<Nanos>,
}

/// Check of living instances in one record.
struct LivingInstances<'a> {
    outages: &'a Outages<'a>,
}

impl Checker for Listings {
    fn name(&self) -> &'static str {
        DeadInstances::NAME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![DEAD_INSTANCE_LISTED, "listed after failover", LIVING_INSTANCE_REMOVED, BLACK_HOLE]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let outages = &Outages::of(record);
        let restarts = timer_restarts(record);
        let mut findings =
            check(&DeadInstances { limit: self.limit, outages, restarts }, record, budget);
        findings.extend(check(&LivingInstances { outages }, record, budget));
        findings.extend(check(&Balance, record, budget));
        findings
    }
}

/// Lives of the instances by id.
fn lives(
    key_calls: KeyCalls<'_>,
    answers: &[(usize, Answer<'_>)],
    outages: &Outages<'_>,
) -> BTreeMap<i64, Life> {
    let (calls, mut lives) = (key_calls.calls, BTreeMap::<i64, Life>::new());
    for &(position, ref answer) in answers {
        let (call, ended) = (&calls[position], calls[position].completed_at.unwrap_or_default());
        match *answer {
            Answer::Registered { instance, .. } => {
                let crashes = call.node.map_or(&[][..], |node| outages.crashes(node));
                let first_crash = |after| crashes.iter().map(|it| it.from).find(|at| *at >= after);
                let death = first_crash(ended).map(|at| (at, None));
                let sure_until = first_crash(call.invoked_at).unwrap_or(Nanos::MAX);
                lives.insert(instance, Life { registered: position, death, sure_until });
            }
            Answer::Killed { instance } => {
                let is_its = |life: &&mut Life| {
                    let registered = &calls[life.registered];
                    registered.node == call.node && registered.completed < call.invoked
                };
                if let Some(life) = lives.get_mut(&instance).filter(is_its) {
                    life.death = life.death.into_iter().chain([(ended, Some(position))]).min();
                }
            }
            _ => {}
        }
    }
    lives
}

impl Account for DeadInstances<'_> {
    const NAME: &'static str = LISTINGS;
    const OBJECT: &'static str = "discovery";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "no dead instance is listed longer than the limit"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let answers = answers(key_calls)?;
        let lives = lives(key_calls, &answers, self.outages);
        // Whether it is the graver anomaly, time since the death, the call, and the instance.
        let mut worst: Option<(bool, Nanos, usize, i64)> = None;
        let (mut longest, mut requests) = (Nanos::ZERO, 0);
        for &(position, ref answer) in &answers {
            let call = &key_calls.calls[position];
            // A list was right at some time after `seen`; `None` if it is known to be old.
            let (instances, seen) = match answer {
                Answer::Listed { instances, .. } => (&instances[..], Some(call.invoked_at)),
                Answer::Requested(it) => (
                    std::slice::from_ref(&it.instance),
                    it.is_current.then(|| call.invoked_at.since(CURRENT_AGE_MAX)),
                ),
                _ => continue,
            };
            for instance in instances {
                let Some((died, _)) = lives.get(instance).and_then(|life| life.death) else {
                    continue;
                };
                requests += u64::from(call.function == Function::Get && call.invoked_at > died);
                let listed = seen.map_or(Nanos::ZERO, |seen| seen.since(died));
                longest = longest.max(listed);
                if listed > self.limit {
                    let since_restart =
                        self.last_restart(call.completed_at).map(|at| (died + listed).since(at));
                    let is_grave = since_restart.is_none_or(|since| since > self.limit);
                    worst = worst.max(Some((is_grave, listed, position, *instance)));
                }
            }
        }
        let deaths = lives.values().filter(|life| life.death.is_some()).count() as u64;
        let figures = vec![
            ("instances", lives.len() as u64),
            ("deaths", deaths),
            ("requests to dead instances", requests),
        ];
        let result = match worst {
            Some(worst) => {
                KeyResult::invalid(self.violation(key_calls, &lives[&worst.3], worst), figures)
            }
            None => KeyResult::valid(figures),
        };
        let line = format!("longest listing after a death: {longest}; the limit is {}", self.limit);
        Ok(result.with(vec![line], 0))
    }
}

impl DeadInstances<'_> {
    fn last_restart(&self, until: Option<Nanos>) -> Option<Nanos> {
        self.restarts[..self.restarts.partition_point(|at| Some(*at) <= until)].last().copied()
    }

    fn violation(
        &self,
        key_calls: KeyCalls<'_>,
        life: &Life,
        (is_grave, listed, position, instance): (bool, Nanos, usize, i64),
    ) -> KeyViolation {
        let (died, killed_by) = life.death.unwrap_or_default();
        let proof = Proof::new(key_calls, position, killed_by.into_iter().chain([life.registered]));
        let cause = killed_by
            .map_or("its node crashed".to_owned(), |it| format!("{} killed it", proof.name(it)));
        let mut argument = vec![format!(
            "{} started instance {instance}, and {cause} at {died}",
            proof.name(life.registered)
        )];
        let mut headline = format!(
            "listed instance {instance} for {listed} after its death; the limit is {}",
            self.limit
        );
        if let Some(at) =
            self.last_restart(key_calls.calls[position].completed_at).filter(|_| !is_grave)
        {
            argument.push(format!("a leader took over at {at}, and began every TTL again"));
            headline.push_str(", but a new leader began the TTL again");
        }
        argument.push(format!(
            "{} still has the instance {listed} after its death",
            proof.name(position)
        ));
        let anomaly = if is_grave { DEAD_INSTANCE_LISTED } else { "listed after failover" };
        proof.violation((anomaly, format!("instance {instance}")), headline, argument)
    }
}

impl Account for LivingInstances<'_> {
    const NAME: &'static str = HEALTH;
    const OBJECT: &'static str = "discovery";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "every living instance is listed"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let (calls, answers) = (key_calls.calls, answers(key_calls)?);
        let mut lives = lives(key_calls, &answers, self.outages);
        // Last `add` of each node, and the time until which one of its calls may still take effect.
        let mut hosts: BTreeMap<Option<NodeId>, (Option<i64>, Nanos)> = BTreeMap::new();
        for call in calls {
            let mut ends = |instance: Option<i64>| {
                if let Some(life) = instance.and_then(|instance| lives.get_mut(&instance)) {
                    life.sure_until = life.sure_until.min(call.invoked_at);
                }
            };
            if matches!(call.function, Function::Remove | Function::Delete) {
                ends(key_calls.int(call.argument));
            } else if call.function == Function::Add {
                let (last, busy_until) = hosts.entry(call.node).or_default();
                let instance = super::answers::id_of(key_calls, call.argument);
                ends(std::mem::replace(last, instance));
                // An earlier registration that is still open can replace this one.
                ends(instance.filter(|_| call.invoked_at < *busy_until));
                let is_open = call.completed == u32::MAX;
                *busy_until = if is_open {
                    Nanos::MAX
                } else {
                    call.completed_at.unwrap_or_default().max(*busy_until)
                };
            }
        }
        for &(position, ref answer) in &answers {
            let (Answer::Listed { instances, .. }, read) = (answer, &calls[position]) else {
                continue;
            };
            let is_missing = |(instance, life): &(&i64, &Life)| {
                calls[life.registered].completed < read.invoked
                    && read.completed_at < Some(life.sure_until)
                    && !instances.contains(instance)
            };
            if let Some((instance, life)) = lives.iter().find(is_missing) {
                let proof = Proof::new(key_calls, position, [life.registered]);
                let argument = vec![
                    format!(
                        "{} registered instance {instance}, and nothing has ended it",
                        proof.name(life.registered)
                    ),
                    format!("{} does not list it", proof.name(position)),
                ];
                let what = (LIVING_INSTANCE_REMOVED, format!("instance {instance}"));
                let headline = format!("did not list instance {instance}, which was alive");
                return Ok(KeyResult::invalid(
                    proof.violation(what, headline, argument),
                    Vec::new(),
                ));
            }
        }
        Ok(KeyResult::valid(Vec::new()))
    }
}
