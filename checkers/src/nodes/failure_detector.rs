//! The checker `failure-detector`: measures how soon nodes suspect crashed servers, and how often
//! they suspect running servers.

mod monitoring;

use tribunal_history::anomalies::WRONG_SUSPICIONS;
use tribunal_history::properties::FAILURE_DETECTOR;
use tribunal_history::{Cost, Finding, Nanos, NodeId, Record, Verdict};

use crate::checker::plain_finding;
use crate::nodes::outages::{Outages, Span, length, outside};
use crate::{Budget, Checker};
use monitoring::{Monitoring, monitorings};

/// Maximum number of wrong suspicions in the details.
const LISTED_MAX: usize = 20;

/// Number of wrong suspicions that are allowed to an accrual detector in addition to those that φ
/// predicts. The prediction assumes normally distributed intervals between heartbeats, which is
/// only roughly true.
const EXTRA_MISTAKES: u64 = 3;

/// Checker for the two properties of failure detectors (Chandra and Toueg 1996), from the opinions
/// that nodes report ([`tribunal_history::Suspicion`]).
///
/// - *Completeness*: crashed servers are suspected. A crash that lasts longer than a limit and is
///   not suspected is a violation, unless the monitoring node stopped in the meantime.
/// - *Accuracy*: running servers are not suspected. A suspicion is *wrong* if, in the two seconds
///   before it, both nodes were running and no fault cut the links between them. Wrong suspicions
///   are only counted, because a timeout promises nothing about them. An accrual detector promises
///   at most one in 10^φ heartbeats. If it has clearly more while no fault of any kind is in force,
///   this is a violation.
///
/// The verdict is unknown if no node reported an opinion, or if there was neither a crash nor a
/// time in which a suspicion would have been wrong. O(events · faults).
#[derive(Clone, Copy, Debug)]
pub struct FailureDetector {
    notice_limit: Nanos,
    promise: Option<Promise>,
}

/// Parameters of an accrual detector, which determine how many wrong suspicions it may have.
#[derive(Clone, Copy, Debug)]
struct Promise {
    phi: u32,
    heartbeat: Nanos,
}

impl FailureDetector {
    /// Checker that requires suspicion of every crash that lasts longer than `notice_limit`.
    pub const fn new(notice_limit: Nanos) -> FailureDetector {
        FailureDetector { notice_limit, promise: None }
    }

    /// Also requires the accuracy that an accrual detector promises with the threshold `phi` and
    /// this interval between heartbeats.
    #[must_use]
    pub const fn with_phi(self, phi: u32, heartbeat: Nanos) -> FailureDetector {
        FailureDetector { promise: Some(Promise { phi, heartbeat }), ..self }
    }
}

/// Crashes of servers while another node monitored them.
#[derive(Debug, Default)]
struct Completeness {
    /// Time until the suspicion of each crashed server that was trusted before.
    delays: Vec<Nanos>,
    /// Number of servers that were already suspected when they crashed.
    suspected_before: u64,
    /// Number of crashes that may go without a suspicion: the server was down too briefly, or the
    /// monitoring node stopped meanwhile.
    unjudged: u64,
    missed: Vec<Missed>,
}

/// Crash that a running node did not suspect.
#[derive(Debug)]
struct Missed {
    monitor: NodeId,
    server: NodeId,
    during: Span,
}

/// Suspicions of servers that were running and connected.
#[derive(Debug, Default)]
struct Accuracy {
    mistakes: Vec<Mistake>,
    /// Time in which a suspicion would have been wrong, summed over all monitored servers.
    observed: Nanos,
}

/// Wrong suspicion.
#[derive(Clone, Copy, Debug)]
struct Mistake {
    monitor: NodeId,
    server: NodeId,
    at: Nanos,
}

impl Checker for FailureDetector {
    fn name(&self) -> &'static str {
        FAILURE_DETECTOR
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["missed crash", WRONG_SUSPICIONS]
    }

    fn check(&self, record: &Record, _budget: &Budget<'_>) -> Vec<Finding> {
        let outages = Outages::of(record);
        let monitorings = monitorings(record, outages.end);
        if monitorings.is_empty() {
            let summary = "could not be judged: no node reported whom it suspects".to_owned();
            return vec![self.finding(Verdict::Unknown, summary, Vec::new())];
        }
        let completeness = self.completeness(&monitorings, &outages);
        let apart = |it: &Monitoring| outages.between(it.monitor, it.server);
        let accuracy = Accuracy::of(&monitorings, apart);
        let faults = outages.faults();
        let calm = Accuracy::of(&monitorings, |it| [apart(it), faults.clone()].concat());
        let figures = vec![completeness.text(), accuracy.text()];
        let details = [figures.clone(), completeness.remarks(), accuracy.listed()].concat();
        if let Some(Missed { monitor, server, during }) = completeness.missed.first() {
            let lasted = during.until.since(during.from);
            let summary =
                format!("{monitor} did not suspect {server}, which was down for {lasted}");
            return vec![Finding {
                anomaly: "missed crash".to_owned(),
                subject: server.to_string(),
                at: Some(during.from + self.notice_limit),
                ..self.finding(Verdict::Invalid, summary, details)
            }];
        }
        if let Some((summary, first)) = self.broken_promise(&calm) {
            return vec![Finding {
                anomaly: WRONG_SUSPICIONS.to_owned(),
                subject: first.server.to_string(),
                at: Some(first.at),
                ..self.finding(Verdict::Invalid, summary, details)
            }];
        }
        if completeness.suspected() == 0 && accuracy.observed == Nanos::ZERO {
            let summary = "could not be judged: no server crashed, and none was running and \
                           connected for long enough";
            return vec![self.finding(Verdict::Unknown, summary.to_owned(), details)];
        }
        vec![self.finding(Verdict::Valid, figures.join("; "), details)]
    }
}

impl FailureDetector {
    fn completeness(&self, monitorings: &[Monitoring], outages: &Outages) -> Completeness {
        let mut completeness = Completeness::default();
        for monitoring in monitorings {
            for crash in outages.crashes(monitoring.server) {
                let Some(during) = crash.overlap(monitoring.during) else { continue };
                let is_disturbed = || {
                    let stops = outages.stops(monitoring.monitor);
                    stops.iter().any(|stop| stop.overlap(during).is_some())
                };
                if monitoring.suspects_at(during.from) {
                    completeness.suspected_before += 1;
                } else if let Some(at) = monitoring.suspicions().find(|at| during.contains(*at)) {
                    completeness.delays.push(at.since(during.from));
                } else if during.until.since(during.from) <= self.notice_limit || is_disturbed() {
                    completeness.unjudged += 1;
                } else {
                    let Monitoring { monitor, server, .. } = *monitoring;
                    completeness.missed.push(Missed { monitor, server, during });
                }
            }
        }
        completeness.delays.sort_unstable();
        completeness
    }

    /// Description of a broken promise, and the first wrong suspicion; `None` if the detector keeps
    /// its promise. `calm` contains only suspicions while no fault was in force.
    fn broken_promise(&self, calm: &Accuracy) -> Option<(String, Mistake)> {
        let Promise { phi, heartbeat } = self.promise?;
        let heartbeats = calm.observed.0 / heartbeat.0.max(1);
        let predicted = heartbeats / 10_u64.saturating_pow(phi);
        let count = calm.mistakes.len() as u64;
        let first = calm.mistakes.iter().min_by_key(|mistake| mistake.at)?;
        let summary = format!(
            "{count} wrong suspicions in {} without a fault; φ = {phi} predicts {predicted}",
            calm.observed
        );
        (count > predicted + EXTRA_MISTAKES).then_some((summary, *first))
    }

    fn finding(&self, verdict: Verdict, summary: String, details: Vec<String>) -> Finding {
        Finding { details, ..plain_finding(self.name(), verdict, summary, Cost::default()) }
    }
}

impl Completeness {
    fn suspected(&self) -> u64 {
        self.delays.len() as u64 + self.suspected_before
    }

    /// Text such as `4 of 4 crashes suspected, after 510 ms (median) and at most 592 ms`.
    fn text(&self) -> String {
        let (suspected, missed) = (self.suspected(), self.missed.len() as u64);
        if suspected + missed == 0 {
            return "no crash to judge".to_owned();
        }
        let times = match (self.delays.get(self.delays.len() / 2), self.delays.last()) {
            (Some(median), Some(last)) => format!(", after {median} (median) and at most {last}"),
            _ => String::new(),
        };
        format!("{suspected} of {} crashes suspected{times}", suspected + missed)
    }

    fn remarks(&self) -> Vec<String> {
        let remark = |count, text| (count > 0).then(|| format!("{count} {text}"));
        let before = "of the crashed servers had been suspected before";
        let unjudged = "further crashes were too short, or the monitoring node stopped as well";
        let remarks = [remark(self.suspected_before, before), remark(self.unjudged, unjudged)];
        remarks.into_iter().flatten().collect()
    }
}

impl Accuracy {
    /// Collects the suspicions outside the spans that `excused` returns.
    fn of(monitorings: &[Monitoring], excused: impl Fn(&Monitoring) -> Vec<Span>) -> Accuracy {
        let mut accuracy = Accuracy::default();
        for monitoring in monitorings {
            let spans = outside(monitoring.during, excused(monitoring));
            accuracy.observed = accuracy.observed + length(&spans);
            let wrong =
                monitoring.suspicions().filter(|at| spans.iter().any(|it| it.contains(*at)));
            let Monitoring { monitor, server, .. } = *monitoring;
            accuracy.mistakes.extend(wrong.map(|at| Mistake { monitor, server, at }));
        }
        accuracy
    }

    /// Text such as `2 wrong suspicions in 43.1 s, 167 an hour`.
    fn text(&self) -> String {
        let (count, observed) = (self.mistakes.len() as u64, self.observed);
        if observed == Nanos::ZERO {
            return "no time to judge wrong suspicions".to_owned();
        }
        let hour = u128::from(Nanos::from_secs(3_600).0);
        let rate = u128::from(count) * hour / u128::from(observed.0);
        match count {
            0 => format!("no wrong suspicion in {observed}"),
            1 => format!("1 wrong suspicion in {observed}, {rate} an hour"),
            _ => format!("{count} wrong suspicions in {observed}, {rate} an hour"),
        }
    }

    fn listed(&self) -> Vec<String> {
        let line = |Mistake { monitor, server, at }: &Mistake| {
            let millis = at.as_millis();
            let (seconds, millis) = (millis / 1_000, millis % 1_000);
            format!("{monitor} suspected {server} at {seconds}.{millis:03} s, wrongly")
        };
        let mut lines: Vec<String> = self.mistakes.iter().take(LISTED_MAX).map(line).collect();
        if self.mistakes.len() > LISTED_MAX {
            lines.push(format!("and {} more times", self.mistakes.len() - LISTED_MAX));
        }
        lines
    }
}

#[cfg(test)]
mod tests;
