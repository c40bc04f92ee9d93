//! Read leases (thesis §6.4.1): while a majority votes for no other node, the leader answers reads
//! without asking the followers.
//!
//! A node that heard a leader votes for no other node within the shortest election timeout, also
//! after a restart or in a later term. The leader counts from the time at which it *asked*, so that
//! a slow answer never extends its lease. The lease is a third of the timeout: even if the leader's
//! clock runs at half speed and the followers' clocks at one and a half, the lease ends before the
//! followers vote again.

use std::collections::VecDeque;

use tribunal_history::{Claim, ClaimLevel, FaultLimit, Nanos, Promise};

use super::Raft;
use super::progress::Progress;
use super::role_state::RoleState;
use crate::{Config, EventContext, Invariant, NodeOption, info};

/// A lease lasts for the shortest election timeout divided by this number.
const LEASE_DIVISOR: u64 = 3;

/// Largest error of a clock's rate that a lease survives, in parts per million.
const CLOCK_PPM_MAX: u32 = 500_000;

/// Names that the checkers give to a stale read of a register, a queue, a set and a counter.
const STALE_READS: [&str; 6] = [
    "stale read",
    "not linearizable",
    "out of order",
    "empty while not",
    "lost element",
    "count too low",
];

/// Option that selects how a leader confirms its leadership before it reads.
pub(super) const READS: NodeOption = NodeOption::words(
    "reads",
    "how a leader confirms that it may read: it asks a majority, or has a lease",
    &["ask", "lease"],
    |config, word| config.has_leases = word == 1,
);

/// Lease of a leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Lease {
    /// Rounds of heartbeats that no majority has confirmed, each with the time at which it began.
    asked: VecDeque<(u64, Nanos)>,
    /// End of the lease.
    until: Nanos,
}

impl Lease {
    /// Records the start of a round, and forgets rounds that can no longer extend the lease.
    fn ask(&mut self, round: u64, now: Nanos, length: Nanos) {
        while self.asked.front().is_some_and(|(_, began)| *began + length < now) {
            self.asked.pop_front();
        }
        if self.asked.back().is_none_or(|(last, _)| *last < round) {
            self.asked.push_back((round, now));
        }
    }

    /// Forgets the rounds up to `round`, which a majority has confirmed. Returns the time at which
    /// the newest of them began.
    fn confirm(&mut self, round: u64) -> Option<Nanos> {
        let mut newest = None;
        while let Some((asked, began)) = self.asked.front().copied()
            && asked <= round
        {
            self.asked.pop_front();
            newest = Some(began);
        }
        newest
    }
}

impl Raft {
    /// Records that this leader sends heartbeats now, if leaders have leases.
    pub(super) fn ask_for_lease(&mut self, at: EventContext) {
        if !self.config.has_leases {
            return;
        }
        let (now, length) = (self.lease_clock(at), self.lease_length());
        if let RoleState::Leader(leadership) = &mut self.role_state {
            leadership.lease.ask(leadership.round, now, length);
        }
    }

    /// Updates the lease of a leader after answers of followers.
    pub(super) fn extend_lease(&mut self, at: EventContext) {
        if !self.config.has_leases {
            return;
        }
        let (now, length) = (self.lease_clock(at), self.lease_length());
        let RoleState::Leader(leadership) = &self.role_state else { return };
        let confirmed = self.reached_by_supporters(leadership.round, |progress| progress.round);
        if let RoleState::Leader(leadership) = &mut self.role_state
            && let Some(asked) = leadership.lease.confirm(confirmed)
        {
            // The planted bug `lease.from_answer`: a late answer gives a whole lease.
            let began = if self.planted.lease_from_answer { now } else { asked };
            leadership.lease.until = leadership.lease.until.max(began + length);
        }
    }

    /// Highest number reached by a majority of the nodes whose answers let this node go on leading.
    /// These are the voters; with the planted bug `lease.counts_learners` a learner can stand in
    /// for one.
    pub(super) fn reached_by_supporters(&self, own: u64, of: impl Fn(&Progress) -> u64) -> u64 {
        match &self.role_state {
            RoleState::Leader(leadership) if self.planted.lease_counts_learners => {
                let mut reached: Vec<u64> =
                    leadership.peers.values().map(of).chain([own]).collect();
                reached.sort_by_key(|it| std::cmp::Reverse(*it));
                reached.get(self.members.current().voters.len() / 2).copied().unwrap_or(0)
            }
            _ => self.reached_by_majority(own, of),
        }
    }

    /// Whether this node may read now without asking: it leads with a lease, and has applied all
    /// entries that were committed before its term.
    pub(super) fn has_lease(&self, at: EventContext) -> bool {
        let RoleState::Leader(leadership) = &self.role_state else { return false };
        self.config.has_leases
            && self.lease_clock(at) < leadership.lease.until
            && self.committed() >= leadership.first
    }

    /// Promises to vote for no candidate for the shortest election timeout, because the node has
    /// heard a leader, or may have heard one before it restarted.
    pub(super) fn promise_no_vote(&mut self, at: EventContext) {
        if self.config.has_leases {
            self.no_vote_before = at.monotonic + self.config.election_min;
        }
    }

    /// Whether the node has promised a leader not to vote now.
    pub(super) fn has_promised_no_vote(&self, at: EventContext) -> bool {
        at.monotonic < self.no_vote_before
    }

    fn lease_clock(&self, at: EventContext) -> Nanos {
        // The planted bug `lease.wall_clock`: a clock that is set back extends the lease.
        if self.planted.lease_wall_clock { at.wall } else { at.monotonic }
    }

    fn lease_length(&self) -> Nanos {
        // The planted bug `lease.too_long`: followers may elect another leader during the lease.
        if self.planted.long_lease {
            return self.config.election_max.times(2);
        }
        Nanos(self.config.election_min.0 / LEASE_DIVISOR)
    }
}

/// Claim of Raft. With leases, reads may be stale if a clock jumps, stops, or has a rate error
/// above [`CLOCK_PPM_MAX`].
pub(super) fn claim(config: &Config) -> Claim {
    let mut claim = info::linearizable(config);
    if config.has_leases {
        let faults = claim.rungs[0].faults.clone();
        let mut with_other_clocks = ClaimLevel::new(faults, Promise::NothingInvented);
        with_other_clocks.allows = STALE_READS.map(str::to_owned).into();
        with_other_clocks.allows.push(Invariant::LeaseSafety.as_str().to_owned());
        claim.rungs[0].limits = vec![FaultLimit::ClockPpm(CLOCK_PPM_MAX)];
        claim.rungs.insert(1, with_other_clocks);
    }
    claim
}
