//! Emulated files in an epoll. Its real files stay in the kernel's epoll.

use std::collections::{BTreeMap, VecDeque};

use libc::{EPOLLERR, EPOLLET, EPOLLHUP, EPOLLONESHOT, POLLIN};
use nix::errno::Errno;
use nix::unistd::Pid;

use super::World;
use super::files::{FileId, Kind};
use crate::sys::descriptors;

/// Longest chain of epolls that contain each other, as in Linux.
const NESTING_MAX: u32 = 5;

/// File in an epoll, with the descriptor by which it was added.
pub(super) type EpollKey = (FileId, i32);

struct Interest {
    events: i32,
    data: u64,
    is_queued: bool,
}

#[derive(Default)]
pub(super) struct Epoll {
    interests: BTreeMap<EpollKey, Interest>,
    /// Files that may be ready.
    queue: VecDeque<EpollKey>,
    pub(super) has_real_files: bool,
    /// Whether the real files come first next time, so that neither kind starves.
    prefers_real_files: bool,
}

impl Epoll {
    /// Whether no emulated file can be ready, so that the kernel knows all events.
    pub(super) fn has_only_real_events(&self) -> bool {
        self.queue.is_empty()
    }
}

impl World {
    pub(super) fn epoll(&mut self, id: FileId) -> Result<&mut Epoll, Errno> {
        match &mut self.file(id).kind {
            Kind::Epoll(epoll) => Ok(epoll),
            _ => Err(Errno::EINVAL),
        }
    }

    pub(super) fn add_interest(&mut self, id: FileId, key: EpollKey) -> Result<(), Errno> {
        if self.epoll(id)?.interests.contains_key(&key) {
            return Err(Errno::EEXIST);
        } else if self.would_loop(id, key.0, NESTING_MAX) {
            return Err(if id == key.0 { Errno::EINVAL } else { Errno::ELOOP });
        }
        self.epoll(id)?.interests.insert(key, Interest { events: 0, data: 0, is_queued: false });
        self.file(key.0).epolls.push((id, key));
        Ok(())
    }

    fn would_loop(&mut self, id: FileId, added: FileId, depth: u32) -> bool {
        let outer = self.file(id).epolls.clone();
        id == added || depth == 0 || outer.iter().any(|it| self.would_loop(it.0, added, depth - 1))
    }

    pub(super) fn change_interest(
        &mut self,
        id: FileId,
        key: EpollKey,
        (events, data): (i32, u64),
        thread: Pid,
    ) -> Result<(), Errno> {
        let interest = self.epoll(id)?.interests.get_mut(&key).ok_or(Errno::ENOENT)?;
        (interest.events, interest.data) = (events | EPOLLERR | EPOLLHUP, data);
        let events = self.readiness(key.0, thread);
        self.notify_epoll(id, key, events);
        Ok(())
    }

    pub(super) fn remove_interest(&mut self, id: FileId, key: EpollKey) -> Result<(), Errno> {
        let epoll = self.epoll(id)?;
        if epoll.interests.remove(&key).ok_or(Errno::ENOENT)?.is_queued {
            epoll.queue.retain(|it| *it != key);
        }
        self.file(key.0).epolls.retain(|it| *it != (id, key));
        Ok(())
    }

    /// Removes the interests in a file that is closed, and its own.
    pub(super) fn leave_epolls(&mut self, id: FileId) {
        let mut interests = self.file(id).epolls.clone();
        if let Ok(epoll) = self.epoll(id) {
            interests.extend(epoll.interests.keys().map(|key| (id, *key)));
        }
        for (epoll, key) in interests {
            let _ = self.remove_interest(epoll, key);
        }
    }

    pub(super) fn notify_epoll(&mut self, id: FileId, key: EpollKey, events: i16) {
        let Ok(epoll) = self.epoll(id) else { return };
        let Some(interest) = epoll.interests.get_mut(&key) else { return };
        if interest.events as i16 & events != 0 {
            if !std::mem::replace(&mut interest.is_queued, true) {
                epoll.queue.push_back(key);
            }
            self.notify(id, POLLIN);
        }
    }

    pub(super) fn has_epoll_events(&mut self, id: FileId, thread: Pid) -> bool {
        let Ok(epoll) = self.epoll(id) else { return false };
        let queued = epoll.queue.iter().map(|key| (key.0, epoll.interests[key].events as i16));
        let queued: Vec<_> = queued.collect();
        queued.into_iter().any(|(file, wanted)| self.readiness(file, thread) & wanted != 0)
            || self.file(id).copy().is_ok_and(|it| descriptors::readiness(it) != 0)
    }

    /// Takes at most `most` events, with their data.
    pub(super) fn take_epoll_events(
        &mut self,
        id: FileId,
        most: usize,
        thread: Pid,
    ) -> Result<Vec<(u32, u64)>, Errno> {
        let Epoll { has_real_files, prefers_real_files, .. } = *self.epoll(id)?;
        let mut events = Vec::new();
        for is_real in [prefers_real_files, !prefers_real_files] {
            if !is_real {
                self.take_emulated_events(id, most, thread, &mut events)?;
            } else if has_real_files {
                events.extend(descriptors::take_events(self.file(id).copy()?, most - events.len()));
            }
            if events.len() == most {
                self.epoll(id)?.prefers_real_files = !is_real;
                break;
            }
        }
        Ok(events)
    }

    fn take_emulated_events(
        &mut self,
        id: FileId,
        most: usize,
        thread: Pid,
        events: &mut Vec<(u32, u64)>,
    ) -> Result<(), Errno> {
        for _ in 0..self.epoll(id)?.queue.len() {
            let Some(key) = self.epoll(id)?.queue.pop_front() else { break };
            let ready = self.readiness(key.0, thread) as u16;
            let epoll = self.epoll(id)?;
            let Some(interest) = epoll.interests.get_mut(&key) else { continue };
            let ready = u32::from(ready) & interest.events as u32;
            interest.is_queued = ready != 0 && interest.events & (EPOLLET | EPOLLONESHOT) == 0;
            epoll.queue.extend(interest.is_queued.then_some(key));
            if ready != 0 {
                events.push((ready, interest.data));
                if interest.events & EPOLLONESHOT != 0 {
                    interest.events = 0;
                }
                self.thread(thread).recent_files.add(key.1);
            }
            if events.len() == most {
                break;
            }
        }
        Ok(())
    }
}
