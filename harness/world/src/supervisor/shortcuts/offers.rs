//! Answers that stay true for as long as one thread runs without a stop.

use nix::unistd::Pid;

use super::layout::{
    AREA, BUDGET, BUDGET_MAX, LOG, OFFERS, OFFERS_MAX, RECEIVED, RECEIVED_MAX, offer, service,
};
use super::{Shortcuts, set_words};
use crate::HostId;
use crate::network::SocketId;
use crate::supervisor::World;
use crate::supervisor::files::{FileId, Kind};
use crate::sys::shortcut;

/// Descriptors that a thread has used last, or for which it has got events, newest first.
#[derive(Clone, Copy, Default)]
pub(in crate::supervisor) struct RecentFiles([Option<i32>; OFFERS_MAX]);

impl RecentFiles {
    pub(in crate::supervisor) fn add(&mut self, fd: i32) {
        let place = self.0.iter().position(|it| *it == Some(fd)).unwrap_or(OFFERS_MAX - 1);
        self.0[..=place].rotate_right(1);
        self.0[0] = Some(fd);
    }
}

/// Offset of the received bytes of the offer at this position.
pub(super) const fn received_at(position: usize) -> u64 {
    RECEIVED + position as u64 * RECEIVED_MAX
}

impl World {
    /// Makes the offers to the thread that runs next.
    pub(in crate::supervisor) fn offer_shortcuts(&mut self, id: Pid) {
        let thread = self.thread(id);
        let (process, host, recent) = (thread.process, thread.host, thread.recent_files);
        if std::mem::take(&mut self.shortcuts.must_wait)
            || !self.process(process).patches.are_made()
        {
            return;
        }
        let (budget, cost) = self.free_calls(id);
        let budget = u64::from(budget).min(BUDGET_MAX);
        if budget == 0 {
            return;
        }
        self.follow_network();
        let mut offered = [None; OFFERS_MAX];
        let mut count = 0;
        for fd in recent.0.into_iter().flatten() {
            let file = self.process(process).descriptors.get(&fd).copied();
            // Two descriptors of one socket would each get its bytes.
            let Some(file) = file.filter(|_| !offered.contains(&file)) else { continue };
            let (services, unread, room) = self.offer_for(host, file, count);
            let data = AREA + received_at(count);
            set_words(
                OFFERS + count as u64 * offer::SIZE,
                [fd as u64, services, data, unread, room],
            );
            (offered[count], count) = (Some(file), count + 1);
        }
        set_words(OFFERS + count as u64 * offer::SIZE, [u64::MAX]);
        set_words(
            BUDGET,
            [budget, cost as u64, self.futexes.summary.salt(process).unwrap_or(0), AREA + LOG],
        );
        self.shortcuts = Shortcuts { budget, cost, next: LOG, ..Shortcuts::default() };
    }

    /// Services for a file, and for a socket the numbers of bytes to read and to write.
    fn offer_for(&mut self, host: HostId, file: FileId, position: usize) -> (u64, u64, u64) {
        let services = match self.file(file).kind {
            Kind::Socket(socket) => return self.offer_for_socket(host, (file, socket), position),
            Kind::Regular { .. } => {
                let is_watched = self.has_disk(host) || self.awaits_hold(host);
                service::READ | service::CLOSE | if is_watched { 0 } else { service::WRITE }
            }
            Kind::Stream { .. } => match self.is_file_blocking(file) {
                true => 0,
                false => service::READ | service::WRITE,
            },
            Kind::Epoll(ref epoll) if epoll.has_only_real_events() => {
                service::POLL | service::IS_LOCAL
            }
            Kind::Text { .. } | Kind::Random => service::CLOSE,
            _ => 0,
        };
        (services, 0, 0)
    }

    fn offer_for_socket(
        &mut self,
        host: HostId,
        (file, socket): (FileId, SocketId),
        position: usize,
    ) -> (u64, u64, u64) {
        let Some(flow) = self.network.steady_flow(socket) else { return (0, 0, 0) };
        let ((first, second), mut services) = (flow.unread, 0);
        let (unread, room, peer) =
            ((first.len() + second.len()) as u64, flow.room as u64, flow.peer);
        if unread <= RECEIVED_MAX {
            shortcut::write(received_at(position), first);
            shortcut::write(received_at(position) + first.len() as u64, second);
            let runs_dry = if self.is_file_blocking(file) { 0 } else { service::RUNS_DRY };
            services = service::RECEIVE | runs_dry;
        }
        // A debugger stops at the answer to a client.
        let is_answer = peer == HostId::CONTROLLER;
        if !is_answer && !self.awaits_hold(host) && self.is_quiet_send(host, peer) {
            services |= service::SEND;
        }
        (services | if peer == host { service::IS_LOCAL } else { 0 }, unread, room)
    }
}
