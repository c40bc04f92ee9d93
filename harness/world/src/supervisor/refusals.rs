//! Refused calls, and whether one may be the reason why a process has failed.

use std::collections::BTreeMap;

use nix::unistd::Pid;

use super::World;
use crate::ids::{HostId, SECOND, Time};
use crate::{Gap, GapKind};

/// Time after a refusal in which the failure of a process may be its consequence.
const GIVING_UP: Time = SECOND;
/// Number of different refusals that are kept for one process. Further ones replace the oldest.
const KEPT_MAX: usize = 100;
/// Sizes of the two rings for which libuv, and so Node.js, asks when it creates a loop.
pub(super) const LIBUV_RING_SIZES: [i32; 2] = [64, 256];

/// Meaning of a refusal to the program.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    /// A common runtime asks for the feature at every start, and does without it.
    Routine,
    /// The kernel seems to lack the feature. A program that needs it gives up at the first answer.
    Final,
    /// The error looks as if it could pass, so a program may try many times before it gives up.
    Passing,
}

/// Refusals of one thing to one process.
pub(super) struct Refused {
    kind: Refusal,
    /// Command line, by which a later process is known as the same program.
    program: Vec<u8>,
    /// Time of the last refusal that could tell the process something new.
    time: Time,
    /// Number of such refusals.
    tries: u64,
}

/// Facts about refusals that outlast a process.
#[derive(Default)]
pub(super) struct Refusals {
    /// Thing that the current call was refused.
    current: Option<(String, Refusal)>,
    /// Largest number of tries that a process has survived, by host, program and thing.
    survived: BTreeMap<(HostId, Vec<u8>, String), u64>,
    /// Beginning of the load, at which the nodes were ready.
    pub(super) load_began: Option<Time>,
}

impl World {
    /// Notes that the current call fails, because the world lacks something.
    pub(super) fn note_refusal(&mut self, host: HostId, kind: Refusal, what: impl Into<String>) {
        let what = what.into();
        let is_routine = kind == Refusal::Routine;
        self.add_gap(Gap { is_routine, ..self.new_gap(host, GapKind::Refused, what.clone()) });
        if !is_routine {
            self.refusals.current = Some((what, kind));
        }
    }

    /// Whether a process is still in its first moments.
    pub(super) fn is_starting(&mut self, id: Pid) -> bool {
        self.now < self.process(id).started + GIVING_UP
    }

    /// Gives the refusal of the current call, if it had one, to the process that made the call.
    pub(super) fn keep_refusal(&mut self, id: Pid) {
        let Some((what, kind)) = self.refusals.current.take() else { return };
        let time = self.now;
        let all = &mut self.process(id).refused;
        if let Some(earlier) = all.get_mut(&what) {
            if kind == Refusal::Passing {
                earlier.time = time;
                earlier.tries += 1;
            }
            return;
        }
        if all.len() >= KEPT_MAX
            && let Some((oldest, _)) = all.iter().min_by_key(|(_, it)| it.time)
        {
            all.remove(&oldest.clone());
        }
        let program = std::fs::read(format!("/proc/{id}/cmdline")).unwrap_or_default();
        all.insert(what, Refused { kind, program, time, tries: 1 });
    }

    /// Notes which refusals a process has survived, and which may explain its failure. `status` is
    /// its raw status.
    pub(super) fn settle_refusals(
        &mut self,
        host: HostId,
        all: BTreeMap<String, Refused>,
        status: i32,
    ) {
        let was_killed = status == libc::SIGKILL;
        for (what, Refused { kind, program, time, tries }) in all {
            // A fault may kill a node soon after its start, but the node did get ready.
            let got_ready = was_killed
                && kind == Refusal::Final
                && self.refusals.load_began.is_some_and(|began| time < began);
            let has_survived = status == 0 || self.now >= time + GIVING_UP || got_ready;
            let key = (host, program, what);
            let survived = self.refusals.survived.get(&key).copied().unwrap_or(0);
            if has_survived {
                self.refusals.survived.insert(key, survived.max(tries));
            } else if !was_killed && tries > survived {
                let what = format!("a process that failed soon after {}", key.2);
                let first = self.origin.history_time(time);
                let gap = self.new_gap(host, GapKind::Inexact, what);
                self.add_gap(Gap { first, is_failure: true, ..gap });
            }
        }
    }
}
