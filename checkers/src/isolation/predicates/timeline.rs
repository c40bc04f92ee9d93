//! Snapshots and commits as vertices, and the edges between them that need no search.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::{Call, Completion};

use super::looks::Looks;
use super::solver::Layout;
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::level::{IsolationLevel, Order};

/// Memory in bytes that the search needs for each vertex.
const VERTEX_BYTES: u64 = 96;

/// Slacks that are tried before an unlimited one.
const SLACKS: [u32; 4] = [0, 64, 512, 4_096];

/// Time that a transaction with unknown outcome has without slack, in mean durations of the others.
const UNKNOWN_DURATIONS: u64 = 4;

/// Demand of a search on the times. The stricter it is, the fewer orders there are to try.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timing {
    /// A transaction happens between its invocation and its completion. But by this number of
    /// events an unknown outcome may be late, and a snapshot old unless the level forbids that.
    /// With [`NONE`], this demands no more than a level with real time does.
    Slack(u32),
    Free,
}

/// Vertices of the transactions that did not fail, and after them those of the *moments*, which are
/// groups of completions without an invocation between them. A transaction has two vertices only
/// if it writes and the level has snapshots.
///
/// There is also a *flag* for each transaction, which says that it commits, and one for each
/// version, which says that it is written in that case.
pub(super) struct Timeline<'a> {
    pub looks: &'a Looks<'a>,
    pub level: IsolationLevel,
    /// First vertex of each transaction, and that of the first moment.
    starts: Vec<u32>,
    /// Transaction of each vertex that is no moment.
    pub txns: Vec<u32>,
    /// For each moment, the position of its last completion among the events.
    moments: Vec<u32>,
    /// Versions that each transaction wrote.
    pub versions: Groups,
    /// For each flag, whether the history shows that it is set.
    pub is_certain: Vec<bool>,
}

impl<'a> Timeline<'a> {
    pub(super) fn of(
        looks: &'a Looks<'a>,
        level: IsolationLevel,
        meter: &Meter<'_>,
    ) -> Result<Timeline<'a>, Obstacle> {
        let (calls, written) = (&looks.derived.calls, &looks.derived.rows.versions);
        let pairs: Vec<(u32, u32)> = written.iter().map(|it| it.txn).zip(0..).collect();
        let versions = Groups::of(calls.len(), &pairs);
        let mut is_certain: Vec<bool> = calls.iter().map(|it| it.result().is_some()).collect();
        for version in looks.all.iter().filter_map(|it| written.get(it.source as usize)) {
            is_certain[version.txn as usize] = true;
        }
        // A transaction whose only write may be missing need not commit in that case.
        is_certain
            .extend(written.iter().map(|it| !it.is_unsure || versions.get(it.txn).len() == 1));
        let mut ends: Vec<u32> =
            calls.iter().filter_map(|it| it.result().map(|_| it.completed)).collect();
        ends.sort_unstable();
        let mut ends = ends.into_iter().peekable();
        let (mut starts, mut txns, mut moments) = (vec![0], Vec::new(), Vec::new());
        for (txn, call) in (0..).zip(calls) {
            if call.completion != Completion::Fail {
                let is_split = level.base.has_snapshots() && !versions.get(txn).is_empty();
                txns.extend(std::iter::repeat_n(txn, 1 + usize::from(is_split)));
                moments.extend(std::iter::from_fn(|| ends.next_if(|it| *it < call.invoked)).last());
            }
            starts.push(txns.len() as u32);
        }
        meter.reserve((txns.len() + moments.len()) as u64 * VERTEX_BYTES)?;
        Ok(Timeline { looks, level, starts, txns, moments, versions, is_certain })
    }

    pub(super) fn begin(&self, txn: u32) -> u32 {
        self.starts[txn as usize]
    }

    pub(super) fn commit(&self, txn: u32) -> u32 {
        self.starts[txn as usize + 1] - 1
    }

    pub(super) fn writer(&self, version: u32) -> u32 {
        self.looks.derived.rows.version(version).txn
    }

    /// Vertex at which a version becomes visible.
    pub(super) fn commit_of(&self, version: u32) -> u32 {
        self.commit(self.writer(version))
    }

    /// Flags that are both set if a version exists: that of its transaction, and its own.
    pub(super) fn flags_of(&self, version: u32) -> [u32; 2] {
        [self.writer(version), self.versions.len() as u32 + version]
    }

    pub(super) fn exists(&self, version: u32, flags: &[bool]) -> bool {
        let [commits, writes] = self.flags_of(version);
        flags[commits as usize] && flags[writes as usize]
    }

    /// For each flag, the first vertex at which it matters.
    pub(super) fn owners(&self) -> Vec<u32> {
        let writers = self.looks.derived.rows.versions.iter().map(|it| it.txn);
        (0..self.versions.len() as u32).chain(writers).map(|txn| self.begin(txn)).collect()
    }

    fn publishes(&self, vertex: u32) -> bool {
        let txn = self.txns[vertex as usize];
        vertex == self.commit(txn) && !self.versions.get(txn).is_empty()
    }

    /// First guess: reads happen at the invocation, and writes at the completion.
    pub(super) fn by_times(&self) -> Layout {
        let time = |(vertex, txn): (u32, &u32)| match &self.looks.derived.calls[*txn as usize] {
            call if call.result().is_some() && self.publishes(vertex) => call.completed,
            call => call.invoked,
        };
        let places = (0..).zip(&self.txns).map(time).chain(self.moments.iter().copied()).collect();
        Layout { places, flags: self.is_certain.clone() }
    }

    /// Timings with slack, the strictest first.
    pub(super) fn timings(&self) -> impl Iterator<Item = Timing> {
        let last = self.looks.derived.calls.last().map_or(0, |call| call.invoked);
        SLACKS.into_iter().filter(move |slack| *slack < last).chain([NONE]).map(Timing::Slack)
    }

    /// For each vertex of a transaction, the positions of the events between which it happens.
    pub(super) fn windows(&self, timing: Timing) -> Vec<(u32, u32)> {
        let Timing::Slack(slack) = timing else { return vec![(0, NONE); self.txns.len()] };
        let ends = self.ends(slack);
        let window = |(vertex, &txn): (u32, &u32)| {
            let age =
                if self.publishes(vertex) || self.level.needs_real_time() { 0 } else { slack };
            (self.looks.derived.calls[txn as usize].invoked.saturating_sub(age), ends[txn as usize])
        };
        (0..).zip(&self.txns).map(window).collect()
    }

    /// For each transaction, the position of the event before which it commits. Without a limit,
    /// every unknown outcome of the past could explain a row that is missing now.
    fn ends(&self, slack: u32) -> Vec<u32> {
        let (looks, calls) = (self.looks, &self.looks.derived.calls);
        let ended = || calls.iter().filter(|call| call.result().is_some());
        let total: u64 = ended().map(|call| u64::from(call.completed - call.invoked)).sum();
        let usual = UNKNOWN_DURATIONS * total / ended().count().max(1) as u64;
        let longest = slack.saturating_add(usual.try_into().unwrap_or(NONE));
        let end = |(call, is_certain): (&Call, &bool)| match is_certain {
            true => call.completed,
            false => call.invoked.saturating_add(longest),
        };
        let mut ends: Vec<u32> = calls.iter().zip(&self.is_certain).map(end).collect();
        for (reader, call) in (0..).zip(calls) {
            for writer in looks.writers_seen_by(reader) {
                ends[writer as usize] = ends[writer as usize].min(call.completed);
            }
        }
        ends
    }

    /// Edges that every schedule within these windows has.
    pub(super) fn edges(&self, windows: &[(u32, u32)]) -> Vec<(u32, u32)> {
        let (looks, first) = (self.looks, self.txns.len() as u32);
        let end = first + self.moments.len() as u32;
        let mut edges: Vec<_> = (first + 1..end).map(|moment| (moment - 1, moment)).collect();
        let next_moment = |time| first + self.moments.partition_point(|it| *it < time) as u32;
        let mut last_of_process = HashMap::<_, u32, FixedState>::default();
        for ((vertex, &txn), window) in (0..).zip(&self.txns).zip(windows) {
            let (since, until) = (next_moment(window.0), next_moment(window.1));
            edges.extend((since > first).then(|| (since - 1, vertex)));
            edges.extend((until < end).then_some((vertex, until)));
            if vertex != self.begin(txn) {
                edges.push((self.begin(txn), vertex));
                continue;
            }
            edges.extend(looks.writers_seen_by(txn).map(|writer| (self.commit(writer), vertex)));
            if self.level.order == Order::Process {
                let process = looks.derived.calls[txn as usize].process;
                edges.extend(last_of_process.get(&process).map(|last| (*last, vertex)));
                if self.is_certain[txn as usize] {
                    last_of_process.insert(process, self.commit(txn));
                }
            }
        }
        edges
    }
}
