//! Styles of live runs: clients and faults that together provoke one class of bugs.

use tribunal_history::{Nanos, Random};

use super::shapes::Shape::{
    self, AtEvent, Crash, Failover, Lag, Nested, Operator, Relay, Single, Stall, Successor, Unseen,
};
use super::times::Times;
use crate::many_runs::hunt::search::{Candidate, one_of};

pub(super) struct Style {
    pub(super) clients: Clients,
    pub(super) faults: Faults,
    /// Runs out of four with a slow network, which keeps nodes longer between two steps.
    pub(super) slow_of_four: u64,
    /// Whether every second run has the smallest cluster, where no copy hides a node's mistake.
    pub(super) suits_fewest_nodes: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Faults {
    None,
    /// Those of `--nemesis`. They wait for a failover, however long it takes.
    Fitted,
    Sequences(&'static [Shape]),
    Storms,
    /// Commands of the operator, half of them with a crash.
    Maintenance,
    Absence,
}

/// Values from which a load is drawn.
pub(super) struct Clients {
    counts: &'static [u32],
    rate: &'static str,
    keys: &'static [u32],
    writes_per_key: &'static [u32],
    /// Whether operations outlast a sequence of faults, so that retries below the client end.
    are_patient: bool,
}

const USUAL: Clients = Clients {
    counts: &[5, 10],
    rate: "100",
    keys: &[2, 6, 16],
    writes_per_key: &[8, 32, 128],
    are_patient: false,
};

/// Clients that find lost data. With many keys, a later write seldom hides the loss.
pub(super) const STORAGE: Clients = Clients { rate: "200", keys: &[16, 32], ..USUAL };

pub(super) const MIXED: Style = Style {
    clients: USUAL,
    faults: Faults::Sequences(&[Single, Nested, Relay, Successor, AtEvent, AtEvent, Operator]),
    slow_of_four: 1,
    suits_fewest_nodes: false,
};

/// `FITTED` is first, because the others need the time of a failover.
pub(super) const STYLES: [Style; 7] = [FITTED, RACES, FAILOVERS, CRASHES, UNSEEN, STALLS, MIXED];

pub(super) const FITTED: Style = Style { faults: Faults::Fitted, ..MIXED };

/// Races between clients, also in the creation of keys.
pub(super) const RACES: Style = Style {
    clients: Clients {
        counts: &[10, 20],
        rate: "max",
        keys: &[3, 6],
        writes_per_key: &[2, 4, 8],
        // Under full load, clients that give up and start again would overload the machine.
        are_patient: true,
    },
    faults: Faults::None,
    suits_fewest_nodes: true,
    ..MIXED
};

/// Stale answers around a change of leader.
pub(super) const FAILOVERS: Style = Style {
    clients: Clients { counts: &[15, 24], rate: "200", keys: &[1, 2], ..USUAL },
    faults: Faults::Sequences(&[Failover, Failover, Successor]),
    slow_of_four: 3,
    ..MIXED
};

/// Lost data.
pub(super) const CRASHES: Style = Style {
    clients: STORAGE,
    faults: Faults::Sequences(&[Crash, Crash, Crash, Relay]),
    slow_of_four: 0,
    suits_fewest_nodes: true,
};

/// Clients wait through a whole fault, so a server may give them a wrong outcome afterwards.
pub(super) const UNSEEN: Style = Style {
    clients: Clients { counts: &[30], rate: "200", keys: &[32, 128], are_patient: true, ..USUAL },
    faults: Faults::Sequences(&[Unseen, Unseen, Nested]),
    slow_of_four: 3,
    ..MIXED
};

/// Requests and answers that arrive after others have taken over the same keys.
pub(super) const STALLS: Style = Style {
    clients: Clients {
        counts: &[12, 18],
        keys: &[2, 4],
        writes_per_key: &[1_024],
        are_patient: true,
        ..USUAL
    },
    faults: Faults::Sequences(&[Stall]),
    slow_of_four: 2,
    ..MIXED
};

/// Only for worlds. Keys last long, so that a node with a wrong copy is still asked for it.
pub(super) const STORM: Style = Style {
    clients: Clients { counts: &[3, 6, 9], keys: &[1, 2, 6], writes_per_key: &[128], ..USUAL },
    faults: Faults::Storms,
    ..MIXED
};

/// Only for worlds, as are the next two. No copy hides what a single node has lost.
pub(super) const MAINTENANCE: Style = Style {
    clients: Clients { counts: &[3, 5], ..USUAL },
    faults: Faults::Maintenance,
    suits_fewest_nodes: true,
    ..MIXED
};

/// Keys soon rest, so that a copy which has missed a write stays wrong.
pub(super) const ABSENCES: Style = Style {
    clients: Clients { counts: &[5, 6], writes_per_key: &[4, 8, 32], ..USUAL },
    faults: Faults::Absence,
    ..MIXED
};

/// Answers that rest on old messages.
pub(super) const LAGS: Style =
    Style { faults: Faults::Sequences(&[Lag]), slow_of_four: 0, ..FAILOVERS };

impl Clients {
    /// Lowers their number, because a world pays for the start of each. Patient clients must be
    /// many, as most of them wait.
    pub(super) fn make_few(&self, candidate: &mut Candidate, random: &mut Random) {
        if !self.are_patient {
            candidate.set("concurrency", &one_of(random, self.counts).min(9));
        }
    }

    pub(super) fn draw(&self, candidate: &mut Candidate, times: &Times, random: &mut Random) {
        candidate.set("concurrency", &one_of(random, self.counts));
        candidate.set("rate", &self.rate);
        let timeout = match self.are_patient {
            true => (times.failover + times.restart).times(5).max(times.stall().times(2)),
            false => one_of(random, &[Nanos::from_secs(1), times.failover.times(2)]),
        };
        candidate.set("operation-timeout", &format!("{}s", timeout.as_millis().div_ceil(1_000)));
        let keys = one_of(random, self.keys);
        candidate.set_option("keys", &keys);
        // The usual distribution leaves all but a few keys idle.
        candidate.set_option("key-dist", &if keys > 8 { "uniform" } else { "exponential" });
        candidate.set_option("max-writes-per-key", &one_of(random, self.writes_per_key));
    }
}
