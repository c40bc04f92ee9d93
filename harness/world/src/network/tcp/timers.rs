//! Timers of a connection, with Linux's defaults: retransmission, probes and keepalive.

use nix::errno::Errno;

use crate::ids::{MILLISECOND, SECOND, Time};
use crate::network::options::{
    KEEP_ALIVE, KEEP_COUNT, KEEP_IDLE, KEEP_INTERVAL, SYN_COUNT, USER_TIMEOUT,
};
use crate::network::packet::{Echo, Kind};
use crate::network::{Effects, Protocol, Socket, State};

const TIMEOUT_MIN: Time = 200 * MILLISECOND;
const TIMEOUT_MAX: Time = 120 * SECOND;
const HANDSHAKE_TIMEOUT: Time = SECOND;
/// Wait for a tail loss probe, beyond two round trips.
const TAIL_PROBE_MARGIN: Time = 2 * MILLISECOND;
/// Repetitions of a SYN before its timeout doubles: `tcp_syn_linear_timeouts`.
const LINEAR_RETRIES: u32 = 4;
// `tcp_synack_retries`, `tcp_retries2`, and the effective `tcp_orphan_retries`.
const SYN_ACK_RETRIES: u32 = 5;
const DATA_RETRIES: u32 = 15;
const ORPHAN_RETRIES: u32 = 8;

#[derive(Default)]
pub(in crate::network) struct Timers {
    /// Time at which the connection ends in any case.
    pub(in crate::network) end_at: Option<Time>,
    retry_at: Option<Time>,
    /// Timeouts since the last progress.
    pub(super) retries: u32,
    /// Time of the first of them, or of the first SYN.
    stalled_since: Option<Time>,
    has_probed_tail: bool,
    /// Smoothed round trip and its variation (RFC 6298, section 2).
    pub(super) round_trip: Time,
    variation: Time,
    pub(super) heard_at: Time,
    /// Probes since `heard_at`, and the time of the last one.
    probes: u32,
    probed_at: Time,
}

fn backed_off(timeout: Time, doublings: u32) -> Time {
    timeout.saturating_mul(1 << doublings.min(DATA_RETRIES)).min(TIMEOUT_MAX)
}

/// Time that `retries` repetitions and their timeouts take.
fn patience(timeout: Time, retries: u32) -> Time {
    (0..=retries).map(|doublings| backed_off(timeout, doublings)).sum()
}

impl Timers {
    pub(super) fn timeout(&self) -> Time {
        backed_off(self.round_trip + TIMEOUT_MIN.max(4 * self.variation), self.retries)
    }

    pub(super) fn note_progress(&mut self) {
        (self.retry_at, self.stalled_since) = (None, None);
        (self.retries, self.has_probed_tail) = (0, false);
    }

    pub(super) fn note_segment(&mut self, now: Time, echo: Option<&Echo>) {
        (self.heard_at, self.probes) = (now, 0);
        let Some(sample) = echo.map(|it| now - it.sent_at) else { return };
        if self.round_trip == 0 {
            (self.round_trip, self.variation) = (sample, sample / 2);
        } else {
            self.variation += ((sample - self.round_trip).abs() - self.variation) / 4;
            self.round_trip += (sample - self.round_trip) / 8;
        }
    }
}

impl Socket {
    /// Next time at which the socket acts by itself.
    pub(in crate::network) fn deadline(&self) -> Option<Time> {
        let timers = &self.tcp.timers;
        timers.end_at.or(timers.retry_at).or_else(|| self.keepalive_at())
    }

    pub(in crate::network) fn on_timer(&mut self, effects: &mut Effects) {
        self.timer = None;
        if self.deadline().is_none_or(|at| at > effects.now) {
            return;
        }
        if self.tcp.has_lost_reply {
            self.abort(effects, Errno::ECONNRESET);
        } else if self.tcp.timers.end_at.is_some() {
            self.finish(effects, None);
        } else if self.tcp.timers.retry_at.take().is_none() {
            self.keep_alive(effects);
        } else if self.has_timed_out(effects.now) {
            self.finish(effects, Some(Errno::ETIMEDOUT));
        } else {
            self.retry(effects);
        }
    }

    pub(super) fn await_handshake(&mut self, now: Time) {
        let linear = if self.state == State::SynSent { LINEAR_RETRIES } else { 0 };
        self.tcp.timers.stalled_since.get_or_insert(now);
        let doublings = self.tcp.timers.retries.saturating_sub(linear);
        self.retry_by(now + backed_off(HANDSHAKE_TIMEOUT, doublings));
    }

    pub(super) fn await_acknowledgement(&mut self, now: Time) {
        let (sender, timers) = (&self.tcp.sender, &self.tcp.timers);
        if sender.unacknowledged() == 0 {
            return;
        }
        let mut wait = timers.timeout();
        if sender.segments_in_flight() > 1 && !timers.has_probed_tail {
            wait = wait.min(2 * timers.round_trip + TAIL_PROBE_MARGIN);
        }
        self.retry_by(now + wait);
    }

    fn retry_by(&mut self, at: Time) {
        let timers = &self.tcp.timers;
        let limit = timers.stalled_since.and_then(|since| Some(since + self.user_timeout()?));
        self.tcp.timers.retry_at = [Some(at), timers.retry_at, limit].into_iter().flatten().min();
    }

    fn user_timeout(&self) -> Option<Time> {
        let timeout = self.options.number(USER_TIMEOUT) * MILLISECOND;
        (timeout > 0 && self.state != State::SynReceived).then_some(timeout)
    }

    fn has_timed_out(&self, now: Time) -> bool {
        let Some(since) = self.tcp.timers.stalled_since else { return false };
        let limit = match (self.user_timeout(), self.state) {
            (Some(limit), _) => limit,
            (_, State::SynSent) => {
                patience(HANDSHAKE_TIMEOUT, self.options.number(SYN_COUNT) as u32)
            }
            (_, State::SynReceived) => patience(HANDSHAKE_TIMEOUT, SYN_ACK_RETRIES),
            _ if self.is_orphan => patience(TIMEOUT_MIN, ORPHAN_RETRIES),
            // A peer may keep its window closed as long as it answers.
            _ if self.tcp.sender.segments_in_flight() == 0 => {
                return self.tcp.timers.probes >= DATA_RETRIES;
            }
            _ => patience(TIMEOUT_MIN, DATA_RETRIES),
        };
        now - since >= limit
    }

    fn retry(&mut self, effects: &mut Effects) {
        let has_flight = self.tcp.sender.segments_in_flight() > 0;
        let timers = &mut self.tcp.timers;
        if has_flight && !std::mem::replace(&mut timers.has_probed_tail, true) {
            self.probe_tail(effects);
            return self.await_acknowledgement(effects.now);
        }
        timers.retries += 1;
        timers.stalled_since.get_or_insert(effects.now);
        if matches!(self.state, State::SynSent | State::SynReceived) {
            let kind = if self.state == State::SynSent { Kind::Syn } else { Kind::SynAck };
            self.signal(effects, kind, None);
            self.await_handshake(effects.now);
        } else if has_flight {
            self.tcp.sender.rewind();
            self.transmit(effects);
        } else {
            self.probe(effects);
            self.await_acknowledgement(effects.now);
        }
    }

    fn probe(&mut self, effects: &mut Effects) {
        self.tcp.timers.probes += 1;
        self.tcp.timers.probed_at = effects.now;
        self.signal(effects, Kind::Probe, None);
    }

    fn keepalive_at(&self) -> Option<Time> {
        let Timers { heard_at, probes, probed_at, .. } = self.tcp.timers;
        let is_open = matches!(self.state, State::Established | State::CloseWait | State::FinWait2);
        let (since, wait) =
            if probes == 0 { (heard_at, KEEP_IDLE) } else { (probed_at, KEEP_INTERVAL) };
        (is_open && self.protocol == Protocol::Tcp && self.options.is_on(KEEP_ALIVE))
            .then(|| since + self.options.number(wait) * SECOND)
    }

    fn keep_alive(&mut self, effects: &mut Effects) {
        let Timers { heard_at, probes, .. } = self.tcp.timers;
        let is_dead = match self.user_timeout() {
            Some(limit) => probes > 0 && effects.now - heard_at >= limit,
            None => i64::from(probes) >= self.options.number(KEEP_COUNT),
        };
        if is_dead { self.abort(effects, Errno::ETIMEDOUT) } else { self.probe(effects) }
    }
}
