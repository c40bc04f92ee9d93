//! Agent of the lock service: the leader ends leases and lock delays.

use tribunal_history::Nanos;

use super::bugs::{LEASE_OF_THE_LOG, RENEWS_ALONE, WALL_TTL};
use super::table::Expiry;
use super::{LEASE_ENDED, LockCall, LockTable};
use crate::machine::encode;
use crate::service::{LeaseTimers, Outbox, Passed};
use crate::{ClientId, Config, EventContext, Request, RequestBody, Response};

/// Timers of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Agent {
    timers: LeaseTimers,
    /// Whether the node led at the last tick.
    has_led: bool,
    renews_alone: bool,
    wall_ttl: bool,
    lease_of_the_log: bool,
}

impl Agent {
    pub(crate) fn new(config: &Config) -> Agent {
        Agent {
            timers: LeaseTimers::default(),
            has_led: false,
            renews_alone: config.bugs.has(RENEWS_ALONE.name),
            wall_ttl: config.bugs.has(WALL_TTL.name),
            lease_of_the_log: config.bugs.has(LEASE_OF_THE_LOG.name),
        }
    }

    pub(crate) fn tick(
        &mut self,
        at: EventContext,
        (table, leads): (&LockTable, bool),
        outbox: &mut Outbox,
    ) {
        let mut leases = if leads { table.leases() } else { Vec::new() };
        if !std::mem::replace(&mut self.has_led, leads) && self.lease_of_the_log {
            leases.iter_mut().for_each(|lease| lease.lasts = Nanos::ZERO);
        }
        let now = if self.wall_ttl { at.wall } else { at.monotonic };
        for lease in self.timers.due(now, &leases) {
            let expiry: Expiry = (lease.id, lease.version);
            outbox.requests.push((0, RequestBody::Internal(encode(&expiry))));
            outbox.marks.push(LEASE_ENDED);
        }
    }

    /// Passes every request to the log. With the planted bug `lock.renews_alone` it also answers.
    pub(crate) fn on_request(
        &self,
        table: &LockTable,
        (client, request): (ClientId, Request),
        outbox: &mut Outbox,
    ) -> Passed {
        if self.renews_alone
            && let RequestBody::Command { operation, .. } = &request.body
            && let Some(LockCall::KeepAlive { session }) = LockCall::of(operation)
            && let Some(status) = table.status(session)
        {
            outbox.replies.push((client, request.id, Response::Done(Some(status))));
            outbox.requests.push((0, request.body));
            return None;
        }
        Some(request)
    }
}
