//! Syncs of the nodes, and the calls that send and read the network's messages.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

use nix::errno::Errno;
use nix::unistd::Pid;
use tribunal_cluster::Secrets;
use tribunal_history::{Exchanges, FileSync, Nanos};

use super::arguments::name_of_descriptor;
use crate::Reply;
use crate::ids::{HostId, Time};
use crate::network::Sends;
use crate::payload::shortened;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::calls::name_of;

/// Number of syncs that are kept.
const SYNCS_MAX: usize = 2_000;

pub(super) struct Traffic {
    span: RangeInclusive<Time>,
    secrets: Secrets,
    /// Syncs with their threads.
    syncs: VecDeque<(Pid, FileSync)>,
    /// Latest send of each thread whose call has not returned.
    sending: BTreeMap<Pid, u64>,
    /// Send that each client's process has read last.
    read: BTreeMap<Pid, u64>,
    /// Send after which a client has written its result, which the controller reads next.
    told: Option<u64>,
}

impl Traffic {
    pub(super) fn begin(
        world: &mut World,
        span: &RangeInclusive<Nanos>,
        mask: &Secrets,
    ) -> Traffic {
        let span = world.origin.world_time(*span.start())..=world.origin.world_time(*span.end());
        world.network.tap.sends = Some(Sends::new(span.clone(), mask.clone()));
        let (syncs, sending, read, told) = Default::default();
        Traffic { span, secrets: mask.clone(), syncs, sending, read, told }
    }

    pub(super) fn is_over(&self, now: Time) -> bool {
        now > *self.span.end()
    }

    pub(super) fn note_call(&mut self, world: &World, call: &Call) {
        let Some(node) = call.host.node() else { return };
        if !(call.is_first && is_sync(call) && self.span.contains(&world.now)) {
            return;
        }
        // A hold before the call lets it begin twice.
        if self.syncs.iter().rfind(|it| it.0 == call.thread).is_some_and(|it| it.1.ended.is_none())
        {
            return;
        }
        let mut label = name_of(call.number);
        if matches!(call.number, libc::SYS_fsync | libc::SYS_fdatasync)
            && let Some(file) = name_of_descriptor(world, call, call.int(0))
        {
            label = shortened(&format!("{label} {}", self.secrets.mask(&file)));
        }
        if self.syncs.len() == SYNCS_MAX {
            self.syncs.pop_front();
        }
        let began = world.origin.history_time(world.now);
        let sync = FileSync { node, began, ended: None, label, error: None };
        self.syncs.push_back((call.thread, sync));
    }

    pub(super) fn note_send(
        &mut self,
        world: &mut World,
        call: &Call,
        to: HostId,
        data: &[u8],
    ) -> Option<()> {
        let socket = world.socket_of(call, call.int(0))?;
        self.sending.insert(call.thread, world.network.tap_send(socket, to, data)?);
        Some(())
    }

    pub(super) fn note_result(&mut self, world: &mut World, call: &Call, result: Option<i64>) {
        let sending = self.sending.remove(&call.thread);
        if call.host == HostId::CONTROLLER {
            self.follow_reply(world, call, result);
        } else if let Some(sent) = sending.and_then(|it| world.network.tapped_send(it)) {
            sent.call = Some(world.trace.calls);
        } else if is_sync(call)
            && let Some((_, sync)) = self.syncs.iter_mut().rfind(|it| it.0 == call.thread)
        {
            sync.ended.get_or_insert(world.origin.history_time(world.now));
            let errno = result.filter(|it| *it < 0).map(|it| Errno::from_raw(-it as i32));
            sync.error = errno.map(|it| format!("{it:?}"));
        }
    }

    /// Follows a reply to the controller, whose time is then that of the operation's completion.
    fn follow_reply(&mut self, world: &mut World, call: &Call, result: Option<i64>) {
        let is_controller = world.thread(call.thread).is_controller;
        let mut reported = self.told.take_if(|_| is_controller);
        match call.number {
            libc::SYS_read | libc::SYS_readv | libc::SYS_recvfrom | libc::SYS_recvmsg => {
                let socket = world.socket_of(call, call.int(0)).filter(|_| result > Some(0));
                let read = socket.and_then(|it| world.network.last_read_send(it));
                match is_controller {
                    true => reported = read.or(reported),
                    false => self.read.extend(read.map(|it| (call.process, it))),
                }
            }
            libc::SYS_write | libc::SYS_writev if call.int(0) == 1 && !is_controller => {
                // A result may take several writes, of which the last counts.
                self.told = self.read.get(&call.process).copied();
            }
            _ => {}
        }
        if let Some(sent) = reported.and_then(|it| world.network.tapped_send(it)) {
            sent.reported = Some(world.now);
        }
    }

    pub(super) fn finish(self, world: &mut World) -> (Exchanges, Vec<Reply>) {
        let (messages, replies) = world.network.take_sends(world.now, world.origin);
        (Exchanges { messages, syncs: self.syncs.into_iter().map(|it| it.1).collect() }, replies)
    }
}

fn is_sync(call: &Call) -> bool {
    match call.number {
        libc::SYS_fsync | libc::SYS_fdatasync | libc::SYS_sync | libc::SYS_syncfs => true,
        libc::SYS_msync => call.int(2) & libc::MS_SYNC != 0,
        _ => false,
    }
}
