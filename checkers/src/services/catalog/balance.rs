//! The checker `balance`: no balancer keeps choosing an instance that refuses.

use std::collections::BTreeMap;

use tribunal_history::anomalies::BLACK_HOLE;
use tribunal_history::properties::BALANCE;
use tribunal_history::{Function, NodeId};

use super::answers::{Answer, Request, answers};
use crate::accounting::key_calls::KeyCalls;
use crate::accounting::key_result::{KeyResult, KeyViolation};
use crate::accounting::key_totals::Account;
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;
use crate::count::plural;

/// Number of refusals in a row that makes a black hole. The workload's weights allow at most three
/// requests in a row for one list.
const REFUSALS_MAX: usize = 8;
/// Numbers of balancers, and of instances for each, that the details list.
const BALANCERS_MAX: usize = 8;
const INSTANCES_MAX: usize = 12;

/// Checks that no node sends [`REFUSALS_MAX`] requests one after the other to an instance that
/// refuses them, while it lists others. Consistent hashing may, because keys choose for it. The
/// details compare the balancers. O(n log n).
pub(super) struct Balance;

/// Requests of one balancer on all nodes.
#[derive(Default)]
struct Tally {
    requests: u64,
    unserved: u64,
    /// Requests to each instance.
    shares: BTreeMap<i64, u64>,
}

impl Account for Balance {
    const NAME: &'static str = BALANCE;
    const OBJECT: &'static str = "a balancer";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "no balancer keeps choosing an instance that refuses"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let mut requests = BTreeMap::new();
        for (position, answer) in answers(key_calls)? {
            if let Answer::Requested(request) = answer {
                requests.insert(position, request);
            }
        }
        let result = match black_hole(key_calls, &requests) {
            Some(violation) => KeyResult::invalid(violation, Vec::new()),
            None => KeyResult::valid(Vec::new()),
        };
        Ok(result.with(lines(&requests), 0))
    }
}

fn black_hole(
    key_calls: KeyCalls<'_>,
    requests: &BTreeMap<usize, Request<'_>>,
) -> Option<KeyViolation> {
    let mut streaks: BTreeMap<(Option<NodeId>, _), Vec<usize>> = BTreeMap::new();
    for (position, call) in key_calls.calls.iter().enumerate() {
        if call.function != Function::Get {
            continue;
        }
        let streak = streaks.entry((call.node, call.argument)).or_default();
        let counts = |it: &&Request<'_>| {
            it.outcome == "refused" && it.listed > 1 && it.balancer != "consistent-hashing"
        };
        let Some(request) = requests.get(&position).filter(counts) else {
            streak.clear();
            continue;
        };
        let continues = |last: &usize| {
            requests[last].instance == request.instance
                && key_calls.calls[*last].completed < call.invoked
        };
        if !streak.last().is_some_and(continues) {
            streak.clear();
        }
        streak.push(position);
        if streak.len() == REFUSALS_MAX {
            let proof = Proof::new(key_calls, position, streak.iter().copied());
            let Request { instance, balancer, .. } = request;
            let argument = vec![
                format!(
                    "instance {instance} refused each of these requests, and others were listed"
                ),
                format!("{} went to it nevertheless", proof.name(position)),
            ];
            let headline = format!(
                "by {balancer} sent {REFUSALS_MAX} requests in a row to instance {instance}, which refused them"
            );
            return Some(proof.violation(
                (BLACK_HOLE, format!("instance {instance}")),
                headline,
                argument,
            ));
        }
    }
    None
}

fn lines(requests: &BTreeMap<usize, Request<'_>>) -> Vec<String> {
    let mut tallies: BTreeMap<&str, Tally> = BTreeMap::new();
    for request in requests.values() {
        let tally = tallies.entry(request.balancer).or_default();
        tally.requests += 1;
        tally.unserved += u64::from(request.outcome != "served");
        *tally.shares.entry(request.instance).or_default() += 1;
    }
    let line = |(balancer, tally): (&&str, &Tally)| {
        let shares = tally.shares.iter().take(INSTANCES_MAX);
        let shares: Vec<_> =
            shares.map(|(instance, count)| format!("{instance}: {count}")).collect();
        let rest = if tally.shares.len() > INSTANCES_MAX { ", …" } else { "" };
        let (all, unserved) = (plural(tally.requests, "request"), tally.unserved);
        format!("{balancer}: {all}, {unserved} not served; by instance {}{rest}", shares.join(", "))
    };
    tallies.iter().take(BALANCERS_MAX).map(line).collect()
}
