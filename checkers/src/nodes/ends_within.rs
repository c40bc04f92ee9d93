//! The checker `ends-within`: clients do not wait for a key longer than a time limit.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::properties::ENDS_WITHIN;
use tribunal_history::{
    Call, Completion, Cost, ErrorClass, Finding, History, Nanos, NodeId, Record, ValueId, Verdict,
};

use crate::accounting::key_calls::show;
use crate::accounting::key_totals::by_key;
use crate::checker::plain_finding;
use crate::count::plural;
use crate::nodes::outages::{Outages, Span};
use crate::{Budget, Checker};

/// Maximum number of blocked keys in the details.
const LISTED_MAX: usize = 20;

/// Longest pause of the clients that still counts as waiting, after an attempt without an answer.
const PAUSE_MAX: Nanos = Nanos::from_secs(1);

/// Errors which say that the client got no service, whatever the operation. They do not count as
/// answers.
const UNAVAILABLE_ERRORS: [ErrorClass; 9] = [
    ErrorClass::Timeout,
    ErrorClass::ConnectionLost,
    ErrorClass::Protocol,
    ErrorClass::RunEnded,
    ErrorClass::ConnectionRefused,
    ErrorClass::NoHello,
    ErrorClass::NoLeader,
    ErrorClass::UnknownSession,
    ErrorClass::Overloaded,
];

/// Checker for *termination*: no key is *blocked*. A key is blocked if clients waited for it longer
/// than the limit in all, and no operation on it was answered in the meantime.
///
/// An operation is answered if it ends `ok`, or with a `fail` that concerns the operation itself.
/// Errors such as a refused connection or an overloaded node are no answers. Time in which the
/// called node may be unable to answer does not count: it did not run, a fault affected it or its
/// links, or faults left no majority of nodes connected. Nor does the rest of an attempt that such
/// a time overlaps, because the transport may repeat a lost request late.
///
/// *Unknown* if no operation was answered. O(n log n + n · d / limit) for n operations in a run
/// that lasts d.
#[derive(Clone, Copy, Debug)]
pub struct EndsWithin {
    limit: Nanos,
}

/// Key for which clients waited too long.
struct Blocked {
    key: ValueId,
    /// Time of the last answer before the wait; for the first wait, time of the first invocation.
    from: Nanos,
    /// Time at which the clients had waited as long as the limit allows.
    at: Nanos,
    /// Time that the clients waited in all.
    waited: Nanos,
}

impl EndsWithin {
    /// Checker with this limit for the time that clients wait for a key.
    pub const fn new(limit: Nanos) -> EndsWithin {
        EndsWithin { limit }
    }

    /// Longest wait for the key of `calls`; `None` if no wait exceeds the limit.
    fn blocked(
        self,
        calls: &[Call],
        history: &History,
        end: Nanos,
        impaired: &BTreeMap<Option<NodeId>, Vec<Span>>,
    ) -> Option<Blocked> {
        let first = calls.first()?;
        let mut answers: Vec<Nanos> = calls
            .iter()
            .filter(|call| is_answered(call, history))
            .filter_map(|call| call.completed_at)
            .collect();
        answers.sort_unstable();
        answers.push(end);
        let mut longest: Option<Blocked> = None;
        let mut from = first.invoked_at;
        for until in answers {
            let span = Span { from, until };
            if until.since(from) > self.limit {
                let waits = waits((calls, history), end, span, impaired);
                let waited =
                    waits.iter().fold(Nanos::ZERO, |sum, it| sum + it.until.since(it.from));
                let longer = longest.as_ref().is_none_or(|longest| waited > longest.waited);
                if waited > self.limit && longer {
                    let at = self.exceeded_at(&waits);
                    longest = Some(Blocked { key: first.key, from, at, waited });
                }
            }
            from = from.max(until);
        }
        longest
    }

    fn exceeded_at(self, waits: &[Span]) -> Nanos {
        let mut left = self.limit;
        for wait in waits {
            let length = wait.until.since(wait.from);
            if length > left {
                return wait.from + left;
            }
            left = left.since(length);
        }
        waits.last().map_or(Nanos::ZERO, |wait| wait.until)
    }
}

impl Checker for EndsWithin {
    fn name(&self) -> &'static str {
        ENDS_WITHIN
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["blocked"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let history = &record.history;
        let outages = Outages::of(record);
        let mut calls = history.calls();
        let cost = Cost { operations: calls.len() as u64, ..Cost::default() };
        let nodes: BTreeSet<Option<NodeId>> = calls.iter().map(|call| call.node).collect();
        let impaired: BTreeMap<Option<NodeId>, Vec<Span>> =
            nodes.into_iter().map(|node| (node, outages.impaired(node))).collect();
        let is_served = calls.iter().any(|call| is_answered(call, history));
        if !is_served {
            let summary = "could not be judged: no operation was answered".to_owned();
            return vec![plain_finding(self.name(), Verdict::Unknown, summary, cost)];
        }
        let groups = by_key(&mut calls, history.values());
        let cost = Cost { keys: groups.len() as u64, ..cost };
        let mut blocked = Vec::new();
        let mut from = 0;
        for (_, to) in groups {
            if (budget.stop)() {
                let summary = "could not be judged: the check was stopped".to_owned();
                return vec![plain_finding(self.name(), Verdict::Unknown, summary, cost)];
            }
            blocked.extend(self.blocked(&calls[from..to], history, outages.end, &impaired));
            from = to;
        }
        blocked.sort_by_key(|blocked| blocked.at);
        let Some(first) = blocked.first() else {
            let summary = format!("clients waited for no key longer than {}", self.limit);
            return vec![plain_finding(self.name(), Verdict::Valid, summary, cost)];
        };
        let name = |key: ValueId| match key.is_nil() {
            true => "the object".to_owned(),
            false => format!("key {}", show(history.values(), key)),
        };
        let describe = |Blocked { key, from, waited, .. }: &Blocked| {
            format!(
                "{} was blocked: after {from}, clients waited {waited} for an answer",
                name(*key)
            )
        };
        let mut details: Vec<String> =
            blocked.iter().skip(1).take(LISTED_MAX).map(describe).collect();
        if blocked.len() > LISTED_MAX + 1 {
            let more = (blocked.len() - LISTED_MAX - 1) as u64;
            details.push(format!("and {}", plural(more, "more key")));
        }
        details.push(
            "not counted: time in which a fault affected the called node or left no majority \
             connected"
                .to_owned(),
        );
        vec![Finding {
            anomaly: "blocked".to_owned(),
            subject: name(first.key),
            details,
            at: Some(first.at),
            ..plain_finding(
                self.name(),
                Verdict::Invalid,
                format!("{}; the limit is {}", describe(first), self.limit),
                cost,
            )
        }]
    }
}

/// Whether the system answered the operation.
fn is_answered(call: &Call, history: &History) -> bool {
    match call.completion {
        Completion::Ok(_) => true,
        Completion::Info => false,
        Completion::Fail => {
            let event = history.events().get(call.completed as usize);
            let error = event.and_then(|event| history.values().text(event.error));
            !error.is_some_and(|error| {
                UNAVAILABLE_ERRORS.iter().any(|refusal| refusal.as_str() == error)
            })
        }
    }
}

/// Times within `span` in which a client waited for a node that was able to answer, in order and
/// without overlaps. `calls` are sorted by invocation.
fn waits(
    (calls, history): (&[Call], &History),
    end: Nanos,
    span: Span,
    impaired: &BTreeMap<Option<NodeId>, Vec<Span>>,
) -> Vec<Span> {
    let mut waits = Vec::new();
    for call in calls.iter().take_while(|call| call.invoked_at < span.until) {
        let ended = call.completed_at.unwrap_or(end);
        let next = calls.partition_point(|other| other.invoked_at < ended);
        let next = calls.get(next).map_or(Nanos::MAX, |next| next.invoked_at);
        let tries_again = !is_answered(call, history) && next.since(ended) <= PAUSE_MAX;
        let until = if tries_again { next } else { ended };
        let attempt = Span { from: call.invoked_at, until };
        let impaired = impaired.get(&call.node).map_or(&[][..], Vec::as_slice);
        let disturbed = impaired.iter().filter_map(|it| it.overlap(attempt)).map(|it| it.from);
        let until = disturbed.min().unwrap_or(until);
        waits.extend((Span { until, ..attempt }).overlap(span));
    }
    waits.sort_unstable();
    let mut apart: Vec<Span> = Vec::with_capacity(waits.len());
    for Span { from, until } in waits {
        let from = apart.last().map_or(from, |last| from.max(last.until));
        if from < until {
            apart.push(Span { from, until });
        }
    }
    apart
}

#[cfg(test)]
mod tests {
    use tribunal_history::{
        At, Event, EventKind, Fault, FaultFamily, FaultId, FaultKind, FaultRecord, Function,
        Injection, NodeEvent, NodeState, PlannedFault, PlannedKind, ProcessId, Targets, Value,
    };

    use super::*;

    /// Operation on a key at a node: its times in milliseconds, its outcome and its error.
    type Operation = (i64, u16, [u64; 2], EventKind, &'static str);

    fn history(operations: &[Operation]) -> History {
        let mut history = History::new();
        let mut events = Vec::new();
        for (number, (key, node, times, kind, error)) in operations.iter().enumerate() {
            let key = history.values_mut().intern(&Value::Int(*key));
            let error = match *error {
                "" => ValueId::NIL,
                error => history.values_mut().intern_text(error),
            };
            for (millis, kind, error) in
                [(times[0], EventKind::Invoke, ValueId::NIL), (times[1], *kind, error)]
            {
                events.push(Event {
                    time: Nanos::from_millis(millis),
                    process: ProcessId(number as u32),
                    node: Some(NodeId(*node)),
                    kind,
                    function: Function::Read,
                    key,
                    value: ValueId::NIL,
                    error,
                });
            }
        }
        events.sort_by_key(|event| event.time);
        for event in events {
            history.push(event).unwrap();
        }
        history
    }

    fn judge(operations: &[Operation], change: impl Fn(&mut Record)) -> Finding {
        let mut record = Record { history: history(operations), ..Record::default() };
        change(&mut record);
        let checker = EndsWithin::new(Nanos::from_secs(5));
        checker.check(&record, &Budget::DEFAULT).remove(0)
    }

    /// A client that asks for the key again after each timeout, for 8 seconds, and then succeeds.
    fn repeated_timeouts(node: u16) -> Vec<Operation> {
        let mut operations = vec![(1, node, [0, 10], EventKind::Ok, "")];
        for second in 0..8 {
            let times = [100 + second * 1_000, 1_050 + second * 1_000];
            operations.push((1, node, times, EventKind::Info, "timeout"));
        }
        operations.push((1, node, [8_100, 8_200], EventKind::Ok, ""));
        operations
    }

    #[test]
    fn repeated_timeouts_block_a_key() {
        let found = judge(&repeated_timeouts(1), |_| {});
        assert_eq!((found.verdict, &*found.anomaly), (Verdict::Invalid, "blocked"));
        assert_eq!(
            found.summary,
            "key 1 was blocked: after 10.0 ms, clients waited 8.10 s for an answer; the limit is \
             5.00 s"
        );
        assert_eq!(found.at, Some(Nanos::from_millis(5_100)));
    }

    #[test]
    fn time_without_the_only_node_of_another_group_does_not_count() {
        for (last, verdict) in [(2, Verdict::Valid), (4, Verdict::Invalid)] {
            let found = judge(&repeated_timeouts(1), |record| {
                let mut test = record.test().clone();
                test.groups
                    .push(tribunal_history::Group::new("db", (2..=last).map(NodeId).collect()));
                record.set_test(test);
                let (time, node, state) = (Nanos(1), NodeId(2), NodeState::Down);
                let down = NodeEvent::State { time, node, state, asked: true, detail: "".into() };
                record.node_events.push(down);
            });
            assert_eq!(found.verdict, verdict);
        }
    }

    #[test]
    fn an_answer_to_any_client_ends_the_wait() {
        let mut operations = repeated_timeouts(1);
        operations.push((1, 2, [4_000, 4_100], EventKind::Fail, "rejected"));
        assert_eq!(judge(&operations, |_| {}).verdict, Verdict::Valid);
        *operations.last_mut().unwrap() = (1, 2, [4_000, 4_100], EventKind::Fail, "no-leader");
        assert_eq!(judge(&operations, |_| {}).verdict, Verdict::Invalid, "a refusal is no answer");
        *operations.last_mut().unwrap() = (2, 2, [4_000, 4_100], EventKind::Ok, "");
        assert_eq!(judge(&operations, |_| {}).verdict, Verdict::Invalid, "another key");
    }

    #[test]
    fn a_key_that_nobody_asks_for_is_not_blocked() {
        let served = |second: u64| (1, 1, [second * 1_000, second * 1_000 + 5], EventKind::Ok, "");
        assert_eq!(judge(&[served(0), served(60)], |_| {}).verdict, Verdict::Valid);
        let lost = (1, 1, [0, 6_000], EventKind::Info, "timeout");
        assert_eq!(judge(&[lost], |_| {}).verdict, Verdict::Unknown);
    }

    fn fault(nodes: &[u16], survivable: bool) -> FaultRecord {
        let nodes: Vec<NodeId> = nodes.iter().copied().map(NodeId).collect();
        let planned = PlannedFault {
            id: FaultId(1),
            family: FaultFamily::Kill,
            kind: PlannedKind::Kill,
            targets: Targets::Nodes(nodes.clone()),
            at: At::Time(Nanos::from_secs(1)),
            lasts: None,
        };
        let resolved =
            Some(Fault { id: FaultId(1), kind: FaultKind::Kill, links: Vec::new(), nodes });
        FaultRecord {
            resolved,
            begun: Some(Nanos::from_secs(1)),
            healed: Some(Nanos::from_secs(6)),
            injection: Some(Injection::Installed(String::new())),
            survivable,
            ..FaultRecord::planned(planned)
        }
    }

    #[test]
    fn a_slow_node_excuses_no_other() {
        for (slow, verdict) in [(1, Verdict::Valid), (2, Verdict::Invalid)] {
            let found = judge(&repeated_timeouts(1), |record| {
                let mut test = record.test().clone();
                test.faults.entry(FaultId(1)).or_default().speed = Some(10);
                record.set_test(test);
                record.faults = vec![fault(&[slow], true)];
                let apart = Outages::of(record).between(NodeId(1), NodeId(3));
                assert_eq!(apart.is_empty(), slow == 2);
            });
            assert_eq!(found.verdict, verdict);
        }
    }

    #[test]
    fn time_in_which_the_node_cannot_answer_does_not_count() {
        let verdict = |fault: FaultRecord| {
            judge(&repeated_timeouts(1), |record| record.faults = vec![fault.clone()]).verdict
        };
        assert_eq!(verdict(fault(&[1], true)), Verdict::Valid);
        assert_eq!(verdict(fault(&[2, 3], false)), Verdict::Valid, "no majority is left");
        assert_eq!(verdict(fault(&[2], true)), Verdict::Invalid, "the others must go on");
        let down = |record: &mut Record| {
            let state = |second, state| NodeEvent::State {
                time: Nanos::from_secs(second),
                node: NodeId(1),
                state,
                asked: true,
                detail: String::new(),
            };
            record.node_events = vec![state(1, NodeState::Down), state(6, NodeState::Running)];
        };
        assert_eq!(judge(&repeated_timeouts(1), down).verdict, Verdict::Valid);
    }
}
