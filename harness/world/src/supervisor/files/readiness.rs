//! Readiness of files, and the waking of those who wait for it.

use libc::{POLLERR, POLLHUP, POLLIN, POLLOUT, POLLRDNORM, POLLWRNORM};
use nix::sys::epoll::{EpollEvent, EpollFlags};
use nix::unistd::Pid;

use super::{FileId, Files, Kind};
use crate::network::SocketId;
use crate::supervisor::World;
use crate::sys::descriptors;

impl Files {
    pub(in crate::supervisor) fn unwatch(&mut self, id: FileId, thread: Pid) {
        if let Some(file) = self.all.get_mut(&id) {
            file.waiters.retain(|it| it.0 != thread);
        }
    }
}

impl World {
    /// Events of `poll` that are true for `thread` now.
    pub(in crate::supervisor) fn readiness(&mut self, id: FileId, thread: Pid) -> i16 {
        let file = self.file(id);
        let is_readable = match file.kind {
            Kind::Plain | Kind::Regular { .. } | Kind::Random | Kind::Text { .. } => {
                return POLLIN | POLLRDNORM | POLLOUT | POLLWRNORM;
            }
            Kind::Stream { .. } => return file.copy().map_or(0, descriptors::readiness),
            Kind::Socket(socket) => return self.network.readiness(socket),
            Kind::Timer(timer) => {
                let timer = self.timer(timer);
                timer.expirations > 0 || timer.saw_jump == Some(true)
            }
            Kind::Signals(set) => self.signals_of(thread).pending & set != 0,
            Kind::Epoll(_) => self.has_epoll_events(id, thread),
        };
        if is_readable { POLLIN } else { 0 }
    }

    /// Wakes `thread` at these events, until its call ends.
    pub(in crate::supervisor) fn watch(&mut self, thread: Pid, id: FileId, events: i16) {
        let (file, events) = (self.file(id), events | POLLERR | POLLHUP);
        if file.waiters.contains(&(thread, events)) {
            return;
        }
        file.waiters.push((thread, events));
        if let Kind::Stream { .. } = file.kind {
            self.ask_kernel_for(id, events);
        }
        self.thread(thread).wait.watched.push(id);
    }

    /// Makes the kernel report these events of a real file from now on.
    pub(in crate::supervisor) fn ask_kernel_for(&mut self, id: FileId, events: i16) {
        let Some(file) = self.files.all.get_mut(&id) else { return };
        let old = file.reported;
        file.reported |= events;
        let Some(copy) = file.copy.as_ref().filter(|_| file.reported != old) else { return };
        let flags = EpollFlags::from_bits_truncate((file.reported as u16).into());
        let mut event = EpollEvent::new(flags | EpollFlags::EPOLLET, id.0);
        let epoll = &self.files.kernel_events;
        let asked = if old == 0 { epoll.add(copy, event) } else { epoll.modify(copy, &mut event) };
        if let Err(errno) = asked {
            self.fail(format!("cannot watch a program's file: {errno}"));
        }
    }

    pub(in crate::supervisor) fn collect_kernel_events(&mut self) {
        const BATCH: usize = 64;
        loop {
            let events = descriptors::take_events(&self.files.kernel_events.0, BATCH);
            for (events, id) in &events {
                self.notify(FileId(*id), *events as i16);
            }
            if events.len() < BATCH {
                return;
            }
        }
    }

    /// Tells threads and epolls that events have happened to a file.
    pub(in crate::supervisor) fn notify(&mut self, id: FileId, events: i16) {
        for index in 0..self.file(id).waiters.len() {
            let (thread, wanted) = self.file(id).waiters[index];
            if wanted & events != 0 {
                self.wake(thread);
            }
        }
        for index in 0..self.file(id).epolls.len() {
            let (epoll, key) = self.file(id).epolls[index];
            self.notify_epoll(epoll, key, events);
        }
    }

    pub(in crate::supervisor) fn notify_socket(&mut self, socket: SocketId, events: i16) {
        // A connection has no file before `accept` and after `close`.
        if let Some(&file) = self.files.sockets.get(&socket) {
            self.notify(file, events);
        }
    }

    pub(in crate::supervisor) fn notify_signal_files(&mut self, process: Pid) {
        let files = self.processes[&process].descriptors.values().copied();
        let files = files.filter(|it| matches!(self.files.all[it].kind, Kind::Signals(_)));
        for file in files.collect::<Vec<_>>() {
            self.notify(file, POLLIN);
        }
    }
}
