//! Agent of the scheduler: every node runs tasks, and the leader ends the leases of silent ones.

use tribunal_history::{Nanos, NodeId, Seed};

use super::jobs::{Jobs, Report};
use super::{BACKUP_BEGUN, LEASE, WORKER_SILENT};
use crate::machine::encode;
use crate::service::{LeaseTimers, Outbox};
use crate::{EventContext, RequestBody};

/// Shortest and longest time of a task in milliseconds, and of one on a straggler.
const WORK_MILLIS: (u64, u64) = (25, 250);
const STRAGGLER_MILLIS: (u64, u64) = (800, 2_500);
/// One in this many attempts is a straggler.
const STRAGGLER_SHARE: u64 = 12;
/// Time between two reports of a worker: renewals, or repetitions of a request or a commit.
const REPORT_INTERVAL: Nanos = Nanos(LEASE.0 / 4);

/// Worker of one node. It learns its task from the node's copy of the state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Worker {
    me: NodeId,
    /// Number of this process, drawn at the first tick.
    process: Option<u64>,
    /// Attempt that this worker runs, and the time at which its work is done.
    running: Option<(u64, Nanos)>,
    next_report: Nanos,
    timers: LeaseTimers,
}

impl Worker {
    pub(crate) fn new(me: NodeId) -> Worker {
        Worker {
            me,
            process: None,
            running: None,
            next_report: Nanos::ZERO,
            timers: LeaseTimers::default(),
        }
    }

    pub(crate) fn tick(
        &mut self,
        at: EventContext,
        (jobs, leads): (&Jobs, bool),
        outbox: &mut Outbox,
    ) {
        let now = at.monotonic;
        let mut reports = Vec::new();
        // Followers time the leases too, or none would end while leaders change within each lease.
        for lease in self.timers.due(now, &jobs.leases()).into_iter().filter(|_| leads) {
            reports.push(Report::Expire(lease.id, lease.version));
            outbox.marks.push(WORKER_SILENT);
        }
        let worker = (self.me, *self.process.get_or_insert(at.entropy));
        let own = jobs.attempts.iter().find(|(_, attempt)| attempt.worker == worker);
        if own.map(|(id, _)| *id) != self.running.map(|(id, _)| id) {
            self.running = own.map(|(id, _)| (*id, now + work_time(at.entropy)));
            self.next_report =
                self.running.map_or(now, |(_, done)| done.min(now + REPORT_INTERVAL));
            outbox.marks.extend(own.filter(|(_, it)| it.is_backup).map(|_| BACKUP_BEGUN));
        }
        if now >= self.next_report {
            let report = match own.zip(self.running) {
                Some(((_, it), (id, done))) if now >= done => {
                    Some(Report::Commit(id, jobs.execute(&it.task)))
                }
                Some(((_, it), (id, _))) => Some(Report::Progress(id, jobs.execute(&it.task))),
                None => jobs.next_task().map(|_| Report::Take(worker)),
            };
            if let Some(report) = report {
                let done = self.running.map(|(_, done)| done).filter(|done| *done > now);
                self.next_report = done.unwrap_or(Nanos::MAX).min(now + REPORT_INTERVAL);
                reports.push(report);
            }
        }
        outbox.requests.extend(reports.iter().map(|it| (0, RequestBody::Internal(encode(it)))));
    }
}

/// Time that an attempt takes. Counting is quick, so the worker waits as if its input were large.
fn work_time(entropy: u64) -> Nanos {
    let mut random = Seed(entropy).random();
    let (least, most) =
        if random.chance(1, STRAGGLER_SHARE) { STRAGGLER_MILLIS } else { WORK_MILLIS };
    Nanos::from_millis(random.between(least, most))
}
