//! List of one node's system calls, including those that the filter leaves to the kernel.

use std::collections::{BTreeMap, VecDeque};

use nix::sys::ptrace;
use nix::unistd::Pid;
use tribunal_cluster::Secrets;
use tribunal_history::{Nanos, NodeId};

use super::arguments::{Describer, name_of_signal};
use crate::ListedCall;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::calls::name_of;
use crate::supervisor::memory::Memory;

/// Number of calls that are kept.
const CALLS_MAX: usize = 100_000;
/// `PTRACE_EVENTMSG_SYSCALL_ENTRY`.
const ENTRY: libc::c_long = 1;

pub(super) struct Listing {
    node: NodeId,
    from: Nanos,
    describer: Describer,
    /// Calls that have not returned, by their threads.
    open: BTreeMap<Pid, (Call, ListedCall)>,
    kept: VecDeque<ListedCall>,
    left_out: u64,
}

impl Listing {
    pub(super) fn new(node: NodeId, from: Nanos, secrets: &Secrets) -> Listing {
        let (open, kept, left_out) = Default::default();
        Listing { node, from, describer: Describer::new(secrets), open, kept, left_out }
    }

    pub(super) fn covers(&self, world: &World, id: Pid) -> bool {
        let thread = world.threads.get(&id).filter(|it| !it.is_controller);
        thread.is_some_and(|it| it.host.node() == Some(self.node))
            && world.origin.history_time(world.now) >= self.from
    }

    pub(super) fn note_call(&mut self, world: &World, call: &Call) {
        if self.covers(world, call.thread) && !self.open.contains_key(&call.thread) {
            let arguments = self.describer.arguments(world, call);
            let listed = begun(world, call.thread, name_of(call.number), arguments);
            self.open.insert(call.thread, (*call, listed));
        }
    }

    /// Without a result, the kernel executes the call next.
    pub(super) fn note_result(&mut self, world: &World, id: Pid, result: Option<i64>) {
        self.open.entry(id).and_modify(|(_, listed)| listed.number = Some(world.trace.calls));
        if result.is_some() {
            self.close(world, id, result);
        }
    }

    pub(super) fn note_signal(&mut self, world: &World, id: Pid, signal: i32) {
        if signal != 0 {
            let listed = begun(world, id, "signal".into(), vec![name_of_signal(signal)]);
            self.keep(ListedCall { result: Some("delivered".into()), ..listed });
        }
    }

    pub(super) fn note_edge(&mut self, world: &World, id: Pid) {
        let (Ok(it), Some(thread)) = (ptrace::getregs(id), world.threads.get(&id)) else { return };
        if ptrace::getevent(id) != Ok(ENTRY) {
            return self.close(world, id, Some(it.rax as i64));
        }
        self.close(world, id, None);
        let call = Call {
            thread: id,
            process: thread.process,
            host: thread.host,
            number: it.orig_rax as i64,
            args: [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9],
            is_first: true,
            memory: Memory(id),
        };
        self.note_call(world, &call);
        if matches!(call.number, libc::SYS_exit | libc::SYS_exit_group) {
            self.close_ended(world);
        }
    }

    /// Keeps the calls of ended threads from piling up.
    fn close_ended(&mut self, world: &World) {
        let ended = self.open.keys().copied().filter(|id| !world.threads.contains_key(id));
        ended.collect::<Vec<_>>().into_iter().for_each(|id| self.close(world, id, None));
    }

    fn close(&mut self, world: &World, id: Pid, result: Option<i64>) {
        let Some((call, mut listed)) = self.open.remove(&id) else { return };
        if let Some(result) = result {
            let now = world.origin.history_time(world.now);
            (listed.took, listed.time) = (call.is_first.then(|| now.since(listed.time)), now);
            self.describer.add_outputs(&call, result, &mut listed.arguments);
            listed.result = Some(self.describer.result(world, &call, result));
        }
        self.keep(listed);
    }

    fn keep(&mut self, listed: ListedCall) {
        if self.kept.len() == CALLS_MAX {
            self.kept.pop_front();
            self.left_out += 1;
        }
        self.kept.push_back(listed);
    }

    /// Returns the calls in order of time, and the number of earlier ones.
    pub(super) fn finish(self) -> (Vec<ListedCall>, u64) {
        let mut calls = Vec::from(self.kept);
        calls.extend(self.open.into_values().map(|it| it.1));
        calls.sort_by_key(|it| it.time);
        (calls, self.left_out)
    }
}

fn begun(world: &World, id: Pid, name: String, arguments: Vec<String>) -> ListedCall {
    let (time, thread) = (world.origin.history_time(world.now), id.as_raw());
    ListedCall { time, took: None, number: None, thread, name, arguments, result: None }
}
