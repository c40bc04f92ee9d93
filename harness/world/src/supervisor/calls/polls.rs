//! Calls that wait for several files: `poll`, `select` and `epoll`.

use libc::{POLLERR, POLLHUP, POLLIN, POLLNVAL, POLLOUT, POLLPRI, pollfd};
use nix::errno::Errno;

use crate::ids::{MICROSECOND, MILLISECOND, Time};
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::epoll::Epoll;
use crate::supervisor::files::Kind;
use crate::supervisor::first_process::DESCRIPTORS_MAX;
use crate::supervisor::memory::time_words;
use crate::supervisor::waiting::OnSignal;

/// Events that put a descriptor into each set of `select`.
const SELECTED: [i16; 3] = [POLLIN | POLLHUP | POLLERR, POLLOUT | POLLERR, POLLPRI];

fn milliseconds(timeout: i32) -> Option<Time> {
    (timeout >= 0).then_some(Time::from(timeout) * MILLISECOND)
}

impl World {
    pub(super) fn poll(&mut self, call: &Call) -> Handled {
        let ([at, _, time_at, mask_at, ..], count) = (call.args, call.args[1] as u32);
        let is_old = call.number == libc::SYS_poll;
        let timeout =
            if is_old { milliseconds(call.int(2)) } else { call.memory.timeout(time_at)? };
        self.set_timeout(call, timeout);
        if u64::from(count) > DESCRIPTORS_MAX {
            return Err(Errno::EINVAL);
        }
        let mut bytes = call.memory.bytes(at, count as usize * size_of::<pollfd>())?;
        let entries = bytes.as_chunks().0.iter().map(|it| u64::from_le_bytes(*it));
        let entry = |it| pollfd {
            fd: it as i32,
            events: (it >> 32) as i16 | POLLERR | POLLHUP,
            revents: 0,
        };
        let mut list: Vec<_> = entries.map(entry).collect();
        let polled = self.poll_list(call, &mut list, if is_old { 0 } else { mask_at });
        if polled != Ok(Outcome::Wait) {
            for (bytes, entry) in bytes.chunks_mut(size_of::<pollfd>()).zip(list) {
                bytes[6..].copy_from_slice(&entry.revents.to_le_bytes());
            }
            call.memory.write_bytes(at, &bytes)?;
            self.report_remaining(call, if is_old { 0 } else { time_at }, 1);
        }
        polled
    }

    pub(super) fn select(&mut self, call: &Call) -> Handled {
        let [_, sets_at @ .., time_at, masks_at] = call.args;
        let is_old = call.number == libc::SYS_select;
        if is_old && time_at != 0 {
            // Only this call accepts more microseconds than a second has.
            let [seconds, micros] = call.memory.words(time_at)?.map(|it| it as Time);
            let span = seconds.saturating_mul(1_000_000).saturating_add(micros);
            let span = (span >= 0).then_some(span.saturating_mul(MICROSECOND));
            self.set_timeout(call, Some(span.ok_or(Errno::EINVAL)?));
        } else {
            self.set_timeout(call, call.memory.timeout(time_at)?);
        }
        let [mask_at] = if is_old || masks_at == 0 { [0] } else { call.memory.words(masks_at)? };
        let count =
            u64::try_from(call.int(0)).or(Err(Errno::EINVAL))?.min(DESCRIPTORS_MAX) as usize;
        let size = count.div_ceil(64) * 8;
        let mut list = Vec::new();
        let sets = || sets_at.into_iter().zip(SELECTED).filter(|(at, _)| *at != 0);
        for (at, events) in sets() {
            let set = call.memory.bytes(at, size)?;
            let members = (0..count).filter(|fd| set[fd / 8] >> (fd % 8) & 1 == 1);
            list.extend(members.map(|fd| pollfd { fd: fd as i32, events, revents: 0 }));
        }
        let polled = self.poll_list(call, &mut list, mask_at);
        if polled == Ok(Outcome::Wait) {
            return polled;
        }
        self.report_remaining(call, time_at, if is_old { MICROSECOND } else { 1 });
        if list.iter().any(|it| it.revents == POLLNVAL) {
            return Err(Errno::EBADF);
        }
        for (at, events) in sets().filter(|_| polled.is_ok()) {
            let mut set = vec![0; size];
            for entry in list.iter().filter(|it| it.events == events && it.revents != 0) {
                set[entry.fd as usize / 8] |= 1 << (entry.fd % 8);
            }
            call.memory.write_bytes(at, &set)?;
        }
        polled
    }

    fn report_remaining(&mut self, call: &Call, at: u64, unit: Time) {
        if let Some(rest) = self.remaining(call) {
            // Linux accepts a timeout in read-only memory.
            let _ = call.memory.offer_words(at, &time_words(rest, unit));
        }
    }

    fn poll_list(&mut self, call: &Call, list: &mut [pollfd], mask_at: u64) -> Handled {
        for entry in list.iter_mut().filter(|it| it.fd >= 0) {
            let file = self.file_of(call, entry.fd);
            entry.revents =
                file.map_or(POLLNVAL, |it| self.readiness(it, call.thread) & entry.events);
        }
        let ready = list.iter().filter(|it| it.revents != 0).count();
        if ready > 0 || mask_at == 0 && self.is_due(call) {
            return Ok(Outcome::Return(ready as i64));
        }
        if self.is_due(call) {
            // Unlike `epoll_pwait`, these calls let a signal in even if they do not wait.
            let waited = self.wait(call, OnSignal::FailWithMask(mask_at));
            return if waited == Ok(Outcome::Wait) { Ok(Outcome::Return(0)) } else { waited };
        }
        for entry in list.iter().filter(|it| it.fd >= 0) {
            let file = self.file_of(call, entry.fd)?;
            self.watch(call.thread, file, entry.events);
            if call.is_first {
                self.retain_file(file);
                self.thread(call.thread).wait.polled.push(file);
            }
        }
        self.wait(call, OnSignal::FailWithMask(mask_at))
    }

    pub(super) fn epoll_create(&mut self, call: &Call) -> Handled {
        let fd = self.execute_unchanged(call)?;
        let file = self.emulate_file(call, fd, Kind::Epoll(Epoll::default()))?;
        self.ask_kernel_for(file, POLLIN);
        Ok(Outcome::Return(fd))
    }

    pub(super) fn epoll_ctl(&mut self, call: &Call) -> Handled {
        let (epoll, fd) = (self.file_of(call, call.int(0))?, call.int(2));
        let Some(file) = self.known_file(call, fd).filter(|it| self.file(*it).kind.is_emulated())
        else {
            if let Ok(epoll) = self.epoll(epoll) {
                epoll.has_real_files = true;
            }
            return Ok(Outcome::Pass);
        };
        if call.int(1) == libc::EPOLL_CTL_DEL {
            return self.remove_interest(epoll, (file, fd)).and(DONE);
        }
        let mut event = [0; 16];
        call.memory.fill(call.args[3], &mut event[..size_of::<libc::epoll_event>()])?;
        let event = u128::from_le_bytes(event);
        match call.int(1) {
            libc::EPOLL_CTL_ADD => self.add_interest(epoll, (file, fd))?,
            libc::EPOLL_CTL_MOD => {}
            _ => return Err(Errno::EINVAL),
        }
        let event = (event as i32, (event >> 32) as u64);
        self.change_interest(epoll, (file, fd), event, call.thread).and(DONE)
    }

    pub(super) fn epoll_wait(&mut self, call: &Call) -> Handled {
        let most = usize::try_from(call.int(2)).ok().filter(|it| *it > 0).ok_or(Errno::EINVAL)?;
        let most = most.min(DESCRIPTORS_MAX as usize);
        let timeout = match call.number {
            libc::SYS_epoll_pwait2 => call.memory.timeout(call.args[3])?,
            _ => milliseconds(call.int(3)).map(|it| self.aligned_for_controller(call, it)),
        };
        self.set_timeout(call, timeout);
        let epoll = self.keep_open(call, call.int(0))?;
        let events = self.take_epoll_events(epoll, most, call.thread)?;
        if events.is_empty() && !self.is_due(call) {
            self.watch(call.thread, epoll, POLLIN);
            let mask_at = if call.number == libc::SYS_epoll_wait { 0 } else { call.args[4] };
            return self.wait(call, OnSignal::FailWithMask(mask_at));
        }
        let mut bytes = Vec::with_capacity(events.len() * size_of::<libc::epoll_event>());
        for (events, data) in &events {
            bytes.extend(events.to_le_bytes());
            bytes.extend(data.to_le_bytes());
        }
        call.memory.write_bytes(call.args[1], &bytes)?;
        Ok(Outcome::Return(events.len() as i64))
    }
}
