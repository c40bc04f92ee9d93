//! Judges a copy of the record so far, at growing intervals.

use tribunal_checkers::{Alarm, Budget, Checker};
use tribunal_history::properties::Property;
use tribunal_history::{
    ClaimLevel, Event, FaultRecord, Finding, Nanos, NodeEvent, NodeState, Promise, Record, Value,
    ValueId, Verdict,
};

use super::Obligations;
use crate::judge::allowance::{Allowance, allowed_by, permits};
use crate::judge::lasting::{is_settled, lasting_anomalies};

/// Shortest time between two judgements.
const INTERVAL_MIN: Nanos = Nanos::from_secs(1);
/// Maximum number of states for each key in one judgement.
const STATES_MAX: u64 = 200_000;
/// Maximum memory of one judgement, in bytes.
const BYTES_MAX: u64 = 256 << 20;
/// Length of the history from which a checker is judged although it has a monitor of its own,
/// because that monitor stops watching long keys.
const LONG_HISTORY_EVENTS: usize = 20_000;

/// Addition to the record.
pub(super) enum Addition {
    /// Event of the history, with its key, value and error.
    Event(Event, [Value; 3]),
    Fault(Box<FaultRecord>),
    Node(NodeEvent),
}

/// Alarm with the name of its checker.
pub(super) type NamedAlarm = (&'static str, Alarm);

/// Copy of the record, and the checkers that can judge it before its end.
pub(super) struct PrefixJudge {
    obligations: Obligations,
    /// Scope of each checker of the obligations.
    scopes: Vec<Scope>,
    record: Record,
    /// Time of the next judgement.
    due: Nanos,
}

/// Part of a checker's work that is done during the run.
struct Scope {
    /// Anomalies that raise an alarm.
    anomalies: Vec<&'static str>,
    has_monitor: bool,
}

impl PrefixJudge {
    pub(super) fn new(obligations: Obligations, has_unique_values: bool) -> PrefixJudge {
        let scope = |(promise, checker): &(Option<Promise>, Box<dyn Checker>)| {
            let (promise, name) = (*promise, checker.name());
            let forbids = |anomaly: &str| forbids(&obligations, promise, name, anomaly);
            let forbids_all = checker.anomalies().into_iter().all(forbids);
            let mut anomalies = lasting_anomalies(&**checker, has_unique_values);
            anomalies.retain(|it| {
                (promise.is_some() || Property::of(name).judges_nodes)
                    && (forbids_all || forbids(it) && Property::of(name).never_hides(it))
            });
            let is_binding = obligations.is_binding(promise, &**checker);
            Scope { anomalies, has_monitor: is_binding && checker.monitor().is_some() }
        };
        let scopes: Vec<_> = obligations.checkers.iter().map(scope).collect();
        let mut record = Record::default();
        record.set_test(obligations.test.clone());
        PrefixJudge { obligations, scopes, record, due: INTERVAL_MIN }
    }

    /// Checkers that raise no alarm, neither here nor by a monitor of their own.
    pub(super) fn left_to_the_end(&self) -> Vec<&'static str> {
        let all = self.obligations.checkers.iter().zip(&self.scopes);
        let left = all.filter(|(_, scope)| scope.anomalies.is_empty() && !scope.has_monitor);
        left.map(|((_, checker), _)| checker.name()).collect()
    }

    pub(super) fn add(&mut self, addition: Addition) {
        let Record { history, faults, node_events, .. } = &mut self.record;
        match addition {
            Addition::Event(event, values) => {
                let [key, value, error] = values.map(|it| history.values_mut().intern(&it));
                let added = history.push(Event { key, value, error, ..event });
                added.expect("invariant: the run's history has accepted the same events");
            }
            Addition::Fault(fault) => {
                match faults.binary_search_by_key(&fault.planned.id, |it| it.planned.id) {
                    Ok(place) => faults[place] = *fault,
                    Err(place) => faults.insert(place, *fault),
                }
            }
            Addition::Node(event) => {
                if matches!(event, NodeEvent::State { state: NodeState::Down, asked: false, .. }) {
                    self.due = Nanos::ZERO;
                }
                node_events.push(event);
            }
        }
    }

    /// Judges the record if its duration has grown by half, or a node has crashed. At a steady rate
    /// all judgements together cost about three times as much as the last one.
    pub(super) fn judge_if_due(&mut self, stop: &(dyn Fn() -> bool + Sync)) -> Option<NamedAlarm> {
        let events = self.record.history.events();
        let (began, now) = (events.first()?.time, events.last()?.time);
        if now < self.due {
            return None;
        }
        self.due = now + Nanos(now.since(began).0 / 2).max(INTERVAL_MIN);
        let budget = Budget { states: STATES_MAX, bytes: BYTES_MAX, stop };
        let Obligations { checkers, claim, is_planted, .. } = &self.obligations;
        for ((promise, checker), scope) in checkers.iter().zip(&self.scopes) {
            let is_watched = scope.has_monitor && events.len() < LONG_HISTORY_EVENTS;
            if is_watched || scope.anomalies.is_empty() {
                continue;
            }
            let name = checker.name();
            let is_alarm = |it: &Finding| {
                it.verdict == Verdict::Invalid
                    && scope.anomalies.contains(&it.anomaly.as_str())
                    && is_settled(it, &self.record.faults, now)
                    && allowed_by(claim, &self.record, (*promise, it), *is_planted, None).is_none()
            };
            if let Some(found) = checker.check(&self.record, &budget).into_iter().find(is_alarm) {
                let (event, why) = (events.len() as u32 - 1, found.summary);
                return Some((name, Alarm { event, key: ValueId::NIL, why }));
            }
        }
        None
    }
}

/// Whether the claim forbids an anomaly of this checker even after all planned faults.
fn forbids(of: &Obligations, promise: Option<Promise>, checker: &str, anomaly: &str) -> bool {
    let permits = |level: &ClaimLevel| permits(level, of.is_planted, checker, anomaly);
    match Allowance::of(&of.claim, promise, &of.faults) {
        Allowance::Outside => !of.claim.rungs.iter().any(permits),
        Allowance::Listed(levels) => levels.allowing(permits).is_none(),
        Allowance::NotPromised(_) => false,
    }
}
