//! The checkers `exclusive` and `fenced`, for locks whose holders have sessions with leases.
//!
//! `acquire` and `poll` renew the session and return `[state session lease-ms detail]`. If the state
//! is `granted`, the detail is the fencing token. `write` returns the content of the lock's file,
//! which is one more than its client last saw there.

use std::collections::BTreeMap;

use tribunal_history::anomalies::TOKEN_WENT_BACK;
use tribunal_history::properties::{EXCLUSIVE, FENCED};
use tribunal_history::{Call, Finding, Function, Nanos, ProcessId, Record, ValueId};

use crate::accounting::key_calls::KeyCalls;
use crate::accounting::key_result::{KeyResult, KeyViolation};
use crate::accounting::key_totals::{Account, check};
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;
use crate::{Budget, Checker};

/// Checks that no two sessions hold a lock in conflicting modes at the same time.
///
/// A hold begins when its `acquire` ends. It ends when the client asks to release the lock or for
/// another mode, or when the lease ends, counted from the invocation of its last confirmed renewal.
/// O(n log n).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exclusive;

/// Checks that fencing tokens only grow, and that no two writes to a file have the same content,
/// which means that one update is lost. O(n log n).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fenced;

/// Time in which a client may rely on a lock.
#[derive(Clone, Copy)]
struct Hold {
    /// Position of the `acquire`.
    acquired: usize,
    key: ValueId,
    session: i64,
    token: i64,
    is_shared: bool,
    from: Nanos,
    until: Nanos,
    /// Position of the release, or of the last renewal if the lease ended first.
    ended_by: usize,
}

/// Holds in order of their beginning, and the hold under which each write was made.
struct Holds {
    all: Vec<Hold>,
    writes: Vec<(usize, Option<usize>)>,
}

impl Hold {
    fn conflicts_with(&self, other: &Hold) -> bool {
        self.session != other.session && !(self.is_shared && other.is_shared)
    }
}

impl Holds {
    fn of(key_calls: KeyCalls<'_>) -> Result<Holds, UnknownReason> {
        let (mut all, mut writes) = (Vec::<Hold>::new(), Vec::new());
        let mut open: BTreeMap<(ProcessId, ValueId), usize> = BTreeMap::new();
        // End of each session's lease, and the renewal that it rests on.
        let mut leases: BTreeMap<i64, (Nanos, usize)> = BTreeMap::new();
        for (position, call) in key_calls.calls.iter().enumerate() {
            let place = (call.process, call.key);
            match call.function {
                Function::Write => writes.push((position, open.get(&place).copied())),
                Function::Acquire | Function::Release => {
                    if let Some(hold) = open.remove(&place) {
                        (all[hold].until, all[hold].ended_by) = (call.invoked_at, position);
                    }
                }
                Function::Poll | Function::Read => {}
                _ => return Err(key_calls.unsupported(call, "leased lock").into()),
            }
            let Some((session, lease, token)) = renewal(key_calls, call)? else { continue };
            leases.insert(session, (call.invoked_at + lease, position));
            if let Some(token) = token {
                open.insert(place, all.len());
                all.push(Hold {
                    acquired: position,
                    key: call.key,
                    session,
                    token,
                    is_shared: key_calls.values().text(call.argument) == Some("shared"),
                    from: call.completed_at.unwrap_or_default(),
                    until: Nanos::MAX,
                    ended_by: position,
                });
            }
        }
        for hold in &mut all {
            // A session that was renewed had never ended, so only its last renewal matters.
            if let Some(&(until, by)) = leases.get(&hold.session).filter(|it| it.0 < hold.until) {
                (hold.until, hold.ended_by) = (until, by);
            }
        }
        Ok(Holds { all, writes })
    }

    /// Holds in the order in which their `acquire` ended.
    fn in_order(&self, key_calls: KeyCalls<'_>) -> Vec<&Hold> {
        let mut all: Vec<&Hold> = self.all.iter().collect();
        all.sort_by_key(|hold| key_calls.calls[hold.acquired].completed);
        all
    }
}

/// Session and lease that a call renewed, and the token if it was granted a lock.
fn renewal(
    key_calls: KeyCalls<'_>,
    call: &Call,
) -> Result<Option<(i64, Nanos, Option<i64>)>, UnknownReason> {
    let values = key_calls.values();
    let Some(parts) = call.result().and_then(|result| values.list(result)) else { return Ok(None) };
    let read = || {
        let &[state, session, millis, detail] = parts else { return None };
        let millis = u32::try_from(key_calls.int(millis)?).ok()?;
        let is_granted = values.text(state)? == "granted";
        let token = if is_granted { Some(key_calls.int(detail)?) } else { None };
        Some((key_calls.int(session)?, Nanos::from_millis(millis.into()), token))
    };
    let wanted = "[state session lease-ms detail]";
    Ok(Some(read().ok_or_else(|| key_calls.bad_result(call, wanted))?))
}

impl Checker for Exclusive {
    fn name(&self) -> &'static str {
        Exclusive::NAME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["two holders"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }
}

impl Account for Exclusive {
    const NAME: &'static str = EXCLUSIVE;
    const OBJECT: &'static str = "the lock service";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "no two clients hold a lock while their leases last"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let holds = Holds::of(key_calls)?;
        let count =
            |is: &dyn Fn(&Hold) -> bool| holds.all.iter().filter(|it| is(it)).count() as u64;
        let says_jeopardy = |it: ValueId| key_calls.values().text(it) == Some("jeopardy");
        let in_jeopardy =
            key_calls.calls.iter().filter_map(Call::result).filter(|it| says_jeopardy(*it));
        let figures = vec![
            ("holds", holds.all.len() as u64),
            ("shared", count(&|hold| hold.is_shared)),
            (
                "ended by their lease",
                count(&|it| it.until != key_calls.calls[it.ended_by].invoked_at),
            ),
            ("keep-alives in jeopardy", in_jeopardy.count() as u64),
        ];
        let mut current: BTreeMap<ValueId, Vec<&Hold>> = BTreeMap::new();
        for hold in holds.in_order(key_calls).into_iter().filter(|hold| hold.from < hold.until) {
            let others = current.entry(hold.key).or_default();
            others.retain(|other| other.until > hold.from);
            if let Some(other) = others.iter().find(|other| other.conflicts_with(hold)) {
                return Ok(KeyResult::invalid(two_holders(key_calls, other, hold), figures));
            }
            others.push(hold);
        }
        Ok(match holds.all.is_empty() {
            true => KeyResult::unknown("no lock was granted", figures),
            false => KeyResult::valid(figures),
        })
    }
}

fn two_holders(key_calls: KeyCalls<'_>, first: &Hold, second: &Hold) -> KeyViolation {
    let proof = Proof::new(key_calls, second.acquired, [first.acquired, first.ended_by]);
    let [one, end, other] =
        [first.acquired, first.ended_by, second.acquired].map(|it| proof.name(it));
    let lock = format!("lock {}", key_calls.show(first.key));
    let reason = match first.until == key_calls.calls[first.ended_by].invoked_at {
        true => format!("its lease lasted until it gave the lock up in {end}"),
        false => format!("the lease that {end} confirmed lasted until then"),
    };
    // The overlap in the headline must follow from these times.
    let [from, first_end, second_end] = [second.from, first.until, second.until]
        .map(|at| format!("{:.3} s", at.to_duration().as_secs_f64()));
    let argument = vec![
        format!("{one} holds {lock} until {first_end}: {reason}"),
        format!("{other} was granted the same lock at {from}, and holds it until {second_end}"),
    ];
    let both = first.until.min(second.until).since(second.from);
    let headline = format!("let two clients hold {lock} for {both}, although both leases lasted");
    proof.violation(("two holders", lock), headline, argument)
}

impl Checker for Fenced {
    fn name(&self) -> &'static str {
        Fenced::NAME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![TOKEN_WENT_BACK, "lost update"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }
}

impl Account for Fenced {
    const NAME: &'static str = FENCED;
    const OBJECT: &'static str = "the lock service";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "tokens only grow, and no update under a lock is lost"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let holds = Holds::of(key_calls)?;
        let (mut accepted, mut late, mut refused, mut lost) = (0, 0, 0, 0);
        let (mut contents, mut first_lost) = (BTreeMap::new(), None);
        for &(position, hold) in &holds.writes {
            let (call, hold) = (&key_calls.calls[position], hold.map(|it| &holds.all[it]));
            let Some(result) = call.result() else { continue };
            let Some(content) = key_calls.int(result) else {
                refused += 1;
                continue;
            };
            accepted += 1;
            late += u64::from(hold.is_some_and(|hold| call.invoked_at > hold.until));
            if let Some(earlier) = contents.insert((call.key, content), (position, hold)) {
                lost += 1;
                first_lost.get_or_insert((content, [earlier, (position, hold)]));
            }
        }
        let figures = vec![
            ("writes accepted", accepted),
            ("of these after the end of the lease", late),
            ("refused for a stale token", refused),
            ("updates lost", lost),
        ];
        let lost = || first_lost.map(|(content, both)| lost_update(key_calls, content, both));
        Ok(match token_went_back(key_calls, &holds).or_else(lost) {
            Some(violation) => KeyResult::invalid(violation, figures),
            None if accepted == 0 => KeyResult::unknown("no write was accepted", figures),
            None => KeyResult::valid(figures),
        })
    }
}

/// First grant whose token is too low for one that had ended before it was asked for. Holds that
/// share a lock may have the same token.
fn token_went_back(key_calls: KeyCalls<'_>, holds: &Holds) -> Option<KeyViolation> {
    let mut ended = holds.in_order(key_calls).into_iter().peekable();
    let mut highest: BTreeMap<ValueId, &Hold> = BTreeMap::new();
    for hold in &holds.all {
        let asked = key_calls.calls[hold.acquired].invoked;
        while let Some(it) = ended.next_if(|it| key_calls.calls[it.acquired].completed < asked) {
            let known = highest.entry(it.key).or_insert(it);
            *known = if it.token > known.token { it } else { known };
        }
        let Some(earlier) = highest.get(&hold.key) else { continue };
        if hold.token < earlier.token || hold.token == earlier.token && hold.conflicts_with(earlier)
        {
            let proof = Proof::new(key_calls, hold.acquired, [earlier.acquired]);
            let (one, other) = (proof.name(earlier.acquired), proof.name(hold.acquired));
            let (lock, old, new) =
                (format!("lock {}", key_calls.show(hold.key)), earlier.token, hold.token);
            let argument = vec![
                format!("{one} got token {old} before {other} began"),
                format!("{other} got token {new}, which is not higher"),
            ];
            let headline = format!("gave token {new} for {lock} after token {old}");
            return Some(proof.violation((TOKEN_WENT_BACK, lock), headline, argument));
        }
    }
    None
}

fn lost_update(
    key_calls: KeyCalls<'_>,
    content: i64,
    both: [(usize, Option<&Hold>); 2],
) -> KeyViolation {
    let calls = key_calls.calls;
    let read_before = |write: usize| {
        let is_own = |it: &Call| (it.process, it.key) == (calls[write].process, calls[write].key);
        calls[..write]
            .iter()
            .rposition(|it| is_own(it) && it.result().and_then(|it| key_calls.int(it)).is_some())
    };
    let involved = |(write, hold): (usize, Option<&Hold>)| {
        [Some(write), read_before(write), hold.map(|it| it.acquired)]
    };
    let proof = Proof::new(key_calls, both[1].0, both.into_iter().flat_map(involved).flatten());
    let file = format!("file {}", key_calls.show(calls[both[0].0].key));
    let mut argument = Vec::new();
    for (write, hold) in both {
        let Some(hold) = hold.filter(|hold| calls[write].completed_at > Some(hold.until)) else {
            continue;
        };
        let (lock, write, token) = (proof.name(hold.acquired), proof.name(write), hold.token);
        argument.push(format!(
            "the lease of {lock} ended at {}, but the store accepted {write} with its old token {token}",
            hold.until
        ));
    }
    let [one, other] = both.map(|(write, _)| proof.name(write));
    argument
        .push(format!("{one} and {other} each added one to the same content and wrote {content}"));
    let headline = format!("lost an update of {file}: two clients wrote {content}");
    proof.violation(("lost update", file), headline, argument)
}

#[cfg(test)]
mod tests;
