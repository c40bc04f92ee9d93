//! The CAP theorem, measured: what each side of a partition served, and how stale its reads were.
//!
//! A *side* consists of nodes that can reach each other. A cut that leaves no separate sides, such
//! as a bridge, gets one row for all nodes. The served share counts all operations alike, so a
//! system that serves only some functions on a minority may seem to give up nothing.
//!
//! *Staleness* is the time from the acknowledgement of the missed change to the start of the read.
//! For a counter it is a lower bound, because a sum does not say which adds it lacks.

use tribunal_history::extent::staleness;
use tribunal_history::{Call, FaultFamily, Nanos, NodeId, PartitionTotals, Record, Served, Trial};

use crate::faults::sides;
use crate::faults::view::{Fate, FaultView, fault_views};
use crate::figures::dropped;
use crate::text::{counted, thousands};

/// Maximum number of sides in the table.
const ROWS_MAX: usize = 16;
/// Number of operations from which a side that served none counts as unavailable.
const UNSERVED_MIN: u64 = 5;
/// Anomalies that concern time and not the data.
const ABOUT_TIME: [&str; 7] = [
    "blocked",
    "progress",
    "dead instance listed",
    "listed after failover",
    "living instance removed",
    "task held by the dead",
    "wrong suspicions",
];

/// Property that a system did not keep during partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum GivenUp {
    Availability,
    Consistency,
    Both,
    Neither,
}

/// Side of one partition, for the page.
pub(crate) struct SideRow {
    pub(crate) partition: String,
    pub(crate) side: String,
    pub(crate) served: String,
    pub(crate) stale: String,
    pub(crate) consistency: &'static str,
}

/// Measurements of one run.
#[derive(Default)]
pub(crate) struct Partitions {
    pub(crate) totals: PartitionTotals,
    pub(crate) rows: Vec<SideRow>,
    /// Number of sides that have no row.
    pub(crate) omitted: usize,
    /// First partition in which a side served nothing. Its clients wait, so totals can hide it.
    unserved: Option<String>,
    /// Whether the first violation showed outside the partitions, and after other faults.
    has_other_suspect: bool,
}

/// Totals of a run; all zero if no partition was in force. O(n log n + partitions × operations
/// during one).
pub fn partition_totals(trial: &Trial, record: &Record) -> PartitionTotals {
    Partitions::of(trial, record, &fault_views(trial, record)).totals
}

impl GivenUp {
    /// A side is unavailable if it serves less than half of the share served without faults.
    pub(crate) fn of(totals: &PartitionTotals) -> GivenUp {
        let usual = totals.outside.share().unwrap_or(1.0);
        let sides = [totals.majority, totals.minority, totals.other];
        let is_unavailable = sides.iter().filter_map(|it| it.share()).any(|it| it < usual / 2.0);
        match (is_unavailable, totals.during().stale > 0 || totals.violations > 0) {
            (true, false) => GivenUp::Availability,
            (false, true) => GivenUp::Consistency,
            (true, true) => GivenUp::Both,
            (false, false) => GivenUp::Neither,
        }
    }

    pub(crate) const fn words(self) -> &'static str {
        match self {
            GivenUp::Availability => "availability",
            GivenUp::Consistency => "consistency",
            GivenUp::Both => "availability and consistency",
            GivenUp::Neither => "nothing that was measured",
        }
    }
}

impl Partitions {
    pub(crate) fn of(trial: &Trial, record: &Record, faults: &[FaultView<'_>]) -> Partitions {
        let mut all = Partitions::default();
        let installed = || faults.iter().filter(|fault| fault.fate == Fate::Installed);
        let mut cuts =
            installed().filter(|fault| fault.family == FaultFamily::Partition).peekable();
        // Sides that could still talk did not have to give up anything.
        let is_leaky =
            trial.gates.iter().any(|it| it.kind() == tribunal_history::GateKind::Separated);
        let first = cuts.peek().and_then(|cut| cut.began).filter(|_| !is_leaky);
        let Some(first) = first else { return all };
        let calls = record.history.calls();
        let ages = match record.history.has_own_object() {
            true => vec![None; calls.len()],
            false => staleness(&calls, record.history.values()),
        };
        let about_data = trial.violations().filter(|it| !ABOUT_TIME.contains(&&*it.anomaly));
        let violated = about_data.map(|it| it.at.unwrap_or(Nanos::MAX)).min();
        all.totals.violations = violated.is_some_and(|at| at >= first).into();
        all.has_other_suspect = violated.is_some_and(|at| has_other_suspect(faults, at));
        let mut counted: Vec<(Call, u64)> = dropped::calls(&record.history).collect();
        counted.sort_by_key(|(call, _)| call.invoked_at);
        let served = |(from, until): (Nanos, Nanos), nodes: Option<&[NodeId]>| {
            let place = |time| calls.partition_point(|call| call.invoked_at < time);
            let is_there =
                |call: &Call| nodes.is_none_or(|it| call.node.is_some_and(|at| it.contains(&at)));
            let mut served = Served::default();
            for at in (place(from)..place(until)).filter(|at| is_there(&calls[*at])) {
                let is_ok = calls[at].result().is_some() && calls[at].completed_at <= Some(until);
                let age = ages[at].filter(|_| is_ok);
                let stalest = age.unwrap_or_default();
                let (ok, reads, stale) =
                    (is_ok.into(), age.is_some().into(), (stalest.0 > 0).into());
                served.add(Served { invoked: 1, ok, reads, stale, stalest });
            }
            let later = &counted[counted.partition_point(|(call, _)| call.invoked_at < from)..];
            let during = later.iter().take_while(|(call, _)| call.invoked_at < until);
            for (call, count) in during.filter(|(call, _)| is_there(call)) {
                let ok =
                    count * u64::from(call.result().is_some() && call.completed_at <= Some(until));
                // Dropped operations were linearizable, so no read among them was stale.
                let reads = if call.function.is_read() { ok } else { 0 };
                served.add(Served { invoked: *count, ok, reads, ..Served::default() });
            }
            served
        };
        let span =
            |it: &FaultView<'_>| (it.began.unwrap_or_default(), it.ended.unwrap_or(Nanos::MAX));
        let mut spans: Vec<_> = installed().map(span).chain([(Nanos::MAX, Nanos::MAX)]).collect();
        spans.sort();
        let mut calm_from = Nanos::ZERO;
        for (from, until) in spans {
            all.totals.outside.add(served((calm_from, from), None));
            calm_from = calm_from.max(until);
        }
        for cut in cuts {
            all.totals.partitions += 1;
            let links = cut.record.resolved.as_ref().map_or(&[][..], |fault| &fault.links);
            match sides::parts(links, trial.plan.nodes.min(64)) {
                Some(parts) => parts.iter().for_each(|part| {
                    all.add_side(
                        cut,
                        (Some(part), trial.plan.nodes),
                        served(span(cut), Some(part)),
                        violated,
                    );
                }),
                None => {
                    all.add_side(cut, (None, trial.plan.nodes), served(span(cut), None), violated)
                }
            }
        }
        all
    }

    fn add_side(
        &mut self,
        cut: &FaultView<'_>,
        (part, nodes): (Option<&[NodeId]>, u16),
        served: Served,
        violated: Option<Nanos>,
    ) {
        let (totals, kind) = match part {
            Some(part) if sides::is_majority(part, nodes, &cut.quorums) => {
                (&mut self.totals.majority, "majority")
            }
            Some(_) => (&mut self.totals.minority, "minority"),
            None => (&mut self.totals.other, "all nodes"),
        };
        totals.add(served);
        if served.ok == 0 && served.invoked >= UNSERVED_MIN {
            self.unserved.get_or_insert_with(|| cut.name.clone());
        }
        if self.rows.len() == ROWS_MAX {
            self.omitted += 1;
            return;
        }
        // Checkers report only the first violation, so they say nothing about later partitions.
        let consistency = match violated {
            _ if served.stale > 0 => "stale reads",
            Some(at) if cut.acts_at(at) => "violated meanwhile",
            Some(at) if Some(at) < cut.began => "not known: violated before",
            Some(_) => "not known: violated later",
            None => "held",
        };
        let names = part.into_iter().flatten().map(|node| format!(" {node}")).collect::<String>();
        self.rows.push(SideRow {
            partition: format!("{}, {}", cut.name, cut.actual),
            side: format!("{kind}{}{names}", if part.is_some() { ":" } else { "" }),
            served: format!(
                "{} of {}, {}",
                thousands(served.ok),
                thousands(served.invoked),
                percent(served)
            ),
            stale: stale_words(served),
            consistency,
        });
    }

    /// Sentence about what the system gave up; `None` if no operation began during a partition, or
    /// if the system served none, with or without faults.
    pub(crate) fn sentence(&self, with_staleness: bool) -> Option<String> {
        let totals = &self.totals;
        let during = Some(totals.during()).filter(|during| during.invoked > 0)?;
        if during.ok == 0 && totals.outside.ok == 0 {
            return None;
        }
        let stale = match (during.reads, during.stale) {
            _ if !with_staleness => String::new(),
            (0, _) => String::new(),
            // The violation may be a stale read that ended after the heal, which is not counted.
            (_, 0) if totals.violations > 0 => String::new(),
            (_, 0) => "; no read was stale".to_owned(),
            _ => format!("; stale reads: {}", stale_words(during)),
        };
        let but = |name| format!(", but nothing on a side of {name}");
        let (given_up, but) = match (GivenUp::of(totals), &self.unserved) {
            (GivenUp::Neither, Some(name)) => (GivenUp::Availability, but(name)),
            (GivenUp::Consistency, Some(name)) => (GivenUp::Both, but(name)),
            (given_up, _) => (given_up, String::new()),
        };
        let (partitions, shares) =
            (counted(totals.partitions, "partition", "partitions"), self.shares());
        if self.has_other_suspect && totals.violations > 0 && during.stale == 0 {
            return Some(format!("During {partitions} the system served {shares}{but}."));
        }
        let given_up = given_up.words();
        Some(format!(
            "During {partitions} the system gave up {given_up}: it served {shares}{but}{stale}."
        ))
    }

    /// Text such as `98 % on the majority, 1 % on the minority during 2 partitions`.
    pub(crate) fn service(&self) -> Option<String> {
        self.sentence(false)?;
        let partitions = counted(self.totals.partitions, "partition", "partitions");
        let is_hidden =
            matches!(GivenUp::of(&self.totals), GivenUp::Neither | GivenUp::Consistency);
        let unserved = self.unserved.as_ref().filter(|_| is_hidden);
        let but = unserved.map(|it| format!(", but nothing on a side of {it}"));
        Some(format!("{} during {partitions}{}", self.shares(), but.unwrap_or_default()))
    }

    fn shares(&self) -> String {
        let sides = [
            ("the majority", self.totals.majority),
            ("the minority", self.totals.minority),
            ("partly connected nodes", self.totals.other),
        ];
        let sides = sides.iter().filter(|(_, served)| served.invoked > 0);
        let shares = sides.map(|(name, it)| format!("{} on {name}", percent(*it)));
        shares.collect::<Vec<_>>().join(", ")
    }
}

fn has_other_suspect(faults: &[FaultView<'_>], at: Nanos) -> bool {
    let earlier = faults.iter().filter(|it| it.fate == Fate::Installed && it.began <= Some(at));
    let (cuts, others): (Vec<_>, Vec<_>) =
        earlier.partition(|it| it.family == FaultFamily::Partition);
    !others.is_empty() && !cuts.iter().any(|cut| cut.acts_at(at))
}

pub(crate) fn percent(served: Served) -> String {
    served.share().map_or("–".to_owned(), |share| format!("{:.0} %", share * 100.0))
}

pub(crate) fn stale_words(served: Served) -> String {
    match served {
        Served { ok: 0, .. } => "–".to_owned(),
        Served { reads: 0, .. } => "not measured".to_owned(),
        Served { stale: 0, reads, .. } => format!("0 of {}", thousands(reads)),
        Served { stale, reads, stalest, .. } => {
            format!("{} of {}, by up to {stalest}", thousands(stale), thousands(reads))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sentence(majority: Served, outside: Served, violations: bool) -> Option<String> {
        let totals = PartitionTotals {
            partitions: 1,
            majority,
            outside,
            violations: violations.into(),
            ..PartitionTotals::default()
        };
        Partitions { totals, ..Partitions::default() }.sentence(true)
    }

    #[test]
    fn a_run_with_a_violation_does_not_deny_stale_reads() {
        let served = Served { invoked: 9, ok: 9, reads: 5, ..Served::default() };
        assert!(sentence(served, served, false).unwrap().ends_with("no read was stale."));
        assert!(sentence(served, served, true).unwrap().ends_with("100 % on the majority."));
    }

    #[test]
    fn totals_do_not_hide_a_side_that_served_nothing() {
        let majority = Served { invoked: 100, ok: 80, ..Served::default() };
        let totals = PartitionTotals { partitions: 3, majority, ..PartitionTotals::default() };
        let unserved = Some("partition #2".into());
        let text = Partitions { totals, unserved, ..Partitions::default() }.sentence(true).unwrap();
        assert!(text.contains("gave up availability") && text.ends_with("side of partition #2."));
    }

    #[test]
    fn a_system_that_never_answers_has_no_sentence() {
        let silent = Served { invoked: 9, ..Served::default() };
        assert_eq!(sentence(silent, silent, false), None);
        let usual = Served { ok: 9, ..silent };
        assert!(sentence(silent, usual, false).unwrap().contains("gave up availability"));
    }
}
