//! Holds: one thread waits at a write, a sync, a send or a `function`, while the others go on.

mod functions;

use std::collections::BTreeMap;

use nix::unistd::Pid;
use tribunal_history::{HeldCall, Hold, HoldOrigin, HoldPlace, HoldSide, Nanos, NodeId};

use super::World;
use super::call::{Call, Handled, Outcome};
use super::calls::name_of;
use super::files::Kind;
use super::scheduler::Sleeper;
use crate::ids::Time;
use crate::layout::data_of;
use crate::protocol::COMMAND;
use crate::{HeldThread, HostId};

#[derive(Default)]
pub(super) struct Holds {
    /// Whether the load runs, and the plan has holds.
    are_on: bool,
    /// Holds of the plan, until the load begins.
    planned: Vec<Hold>,
    /// Holds that have not met their call. Their `nth` counts down.
    waiting: Vec<Hold>,
    functions: functions::FunctionHolds,
    /// Threads whose current call a hold has met, with the time to wait after it.
    met: BTreeMap<Pid, Option<Nanos>>,
    /// Threads that stand still, each with its position in the ending's list.
    kept: BTreeMap<Pid, usize>,
    /// For each hold of that list, its process and the time for which this had run before it.
    begun: Vec<(Pid, Nanos)>,
}

impl Holds {
    pub(super) fn new(planned: Vec<Hold>) -> Holds {
        Holds { planned, ..Holds::default() }
    }

    fn begin_load(&mut self, now: Nanos) {
        let timed = |it: Hold| Hold { at: it.time(now), from: HoldOrigin::History, ..it };
        let all = std::mem::take(&mut self.planned).into_iter().map(timed);
        let (at_functions, at_calls) = all.partition(|it| it.function().is_some());
        (self.waiting, self.functions) = (at_calls, functions::FunctionHolds::new(at_functions));
    }

    #[inline]
    pub(super) fn keeps(&self, thread: Pid) -> bool {
        self.are_on && self.kept.contains_key(&thread)
    }
}

impl World {
    /// Holds act only during the load, so that none delays a start or a recovery.
    pub(super) fn set_load(&mut self, is_running: bool) {
        if is_running {
            self.refusals.load_began = Some(self.now);
            // The nodes have got ready in spite of them.
            self.delays.clear();
            self.note_servers();
            self.holds.begin_load(self.origin.history_time(self.now));
        }
        let Holds { waiting, functions, .. } = &self.holds;
        self.holds.are_on = is_running && !(waiting.is_empty() && functions.is_empty());
        self.plan_recounts(is_running);
        while let Some((&thread, _)) = self.holds.kept.first_key_value() {
            self.end_hold(thread);
        }
    }

    /// Whether a hold counts the calls of this host now.
    pub(super) fn awaits_hold(&self, host: HostId) -> bool {
        let (now, node) = (self.origin.history_time(self.now), NodeId(host.0));
        self.holds.are_on && self.holds.waiting.iter().any(|it| counts(it, now, node))
    }

    /// Counts a call that has had no effect yet. Returns true if its thread must wait first.
    #[inline]
    pub(super) fn hold_before(&mut self, call: &Call) -> bool {
        self.holds.are_on && call.is_first && self.count_for_holds(call)
    }

    /// Takes the decision of a handler, and keeps the thread if a hold follows its call.
    #[inline]
    pub(super) fn hold_after(&mut self, call: &Call, handled: Handled) -> Handled {
        if !self.holds.are_on || handled == Ok(Outcome::Wait) {
            return handled;
        }
        let Some(duration) = self.holds.met.remove(&call.thread).flatten() else { return handled };
        self.hold_at_call(call, HoldSide::After, duration);
        match handled {
            // The thread would run on from the kernel without another stop.
            Ok(Outcome::Pass) => self.execute_unchanged(call).map(Outcome::Return),
            other => other,
        }
    }

    /// Lets a thread go on, if a hold keeps it.
    pub(super) fn end_hold(&mut self, thread: Pid) {
        let Some(position) = self.holds.kept.remove(&thread) else { return };
        // The list is gone when the end of the world kills the last processes.
        if let Some(held) = self.ending.holds.get_mut(position) {
            held.lasted = held.lasted.min(self.origin.history_time(self.now).since(held.began));
        }
        self.scheduler.agenda.retain(|it| it.1 != Sleeper::Hold(thread));
        self.wake(thread);
    }

    /// Ends the holds of a thread that is gone.
    pub(super) fn forget_holds(&mut self, thread: Pid) {
        self.holds.met.remove(&thread);
        self.end_hold(thread);
    }

    fn count_for_holds(&mut self, call: &Call) -> bool {
        let (now, node) = (self.origin.history_time(self.now), NodeId(call.host.0));
        if self.holds.met.contains_key(&call.thread) || !self.awaits_hold(call.host) {
            return false;
        }
        let Some(kind) = self.kind_for_holds(call) else { return false };
        let (mut before, mut after) = (None, None);
        self.holds.waiting.retain_mut(|hold| {
            let side = match hold.place {
                HoldPlace::Call(call, side) if call == kind && counts(hold, now, node) => side,
                _ => return true,
            };
            hold.nth = hold.nth.saturating_sub(1);
            if hold.nth == 0 {
                let longest = if side == HoldSide::Before { &mut before } else { &mut after };
                *longest = Some(hold.duration.min(Hold::DURATION_MAX)).max(*longest);
            }
            hold.nth > 0
        });
        if before.or(after).is_some() {
            self.holds.met.insert(call.thread, after);
        }
        before.inspect(|it| self.hold_at_call(call, HoldSide::Before, *it)).is_some()
    }

    fn kind_for_holds(&mut self, call: &Call) -> Option<HeldCall> {
        use libc::{
            SYS_fdatasync, SYS_fsync, SYS_msync, SYS_pwrite64, SYS_pwritev, SYS_pwritev2,
            SYS_sendmmsg, SYS_sendmsg, SYS_sendto, SYS_sync, SYS_sync_file_range, SYS_syncfs,
            SYS_write, SYS_writev,
        };
        const SYNCS: [i64; 6] =
            [SYS_fsync, SYS_fdatasync, SYS_msync, SYS_sync, SYS_syncfs, SYS_sync_file_range];
        const WRITES: [i64; 5] = [SYS_write, SYS_writev, SYS_pwrite64, SYS_pwritev, SYS_pwritev2];
        const SENDS: [i64; 3] = [SYS_sendto, SYS_sendmsg, SYS_sendmmsg];
        if call.host == HostId::CONTROLLER
            || self.thread(call.thread).is_controller
            || self.process(call.process).member.program == COMMAND
        {
            return None;
        }
        if !WRITES.contains(&call.number) && !SENDS.contains(&call.number) {
            return SYNCS.contains(&call.number).then_some(HeldCall::Sync);
        }
        // The handler begins with the same question, so this one changes nothing.
        let file = self.file_of(call, call.int(0)).ok()?;
        match self.file(file).kind {
            Kind::Socket(_) => Some(HeldCall::Send),
            Kind::Regular { .. } => {
                let path = std::fs::read_link(format!("/proc/{}/fd/{}", call.thread, call.int(0)));
                path.ok()?.starts_with(data_of(NodeId(call.host.0))).then_some(HeldCall::Write)
            }
            _ => None,
        }
    }

    fn hold_at_call(&mut self, call: &Call, side: HoldSide, duration: Nanos) {
        self.begin_hold(call.thread, format!("{side} {}", name_of(call.number)), duration);
    }

    /// Time of the world without the pauses of this process.
    fn running_time(&self, process: Pid) -> Nanos {
        Nanos((self.now - self.processes[&process].paused_for) as u64)
    }

    /// Holds that began in a process within the last second in which it could run.
    fn recent_holds(&self, process: Pid) -> impl Iterator<Item = &HeldThread> {
        let now = self.running_time(process);
        let is_recent = move |it: &(Pid, Nanos)| it.0 == process && now < it.1 + Hold::WINDOW;
        let all = self.holds.begun.iter().zip(&self.ending.holds);
        all.filter(move |(begun, _)| is_recent(begun)).map(|(_, held)| held)
    }

    fn begin_hold(&mut self, id: Pid, place: String, duration: Nanos) {
        self.holds.kept.insert(id, self.ending.holds.len());
        self.scheduler.agenda.insert((self.now + duration.0 as Time, Sleeper::Hold(id)));
        let (node, began) = (NodeId(self.thread(id).host.0), self.origin.history_time(self.now));
        let process = self.thread(id).process;
        // The judge adds up the others itself.
        let distant = self.recent_holds(process).filter(|it| it.began + Hold::WINDOW <= began);
        let before_pause = Nanos(distant.map(|it| it.lasted.0).sum());
        self.holds.begun.push((process, self.running_time(process)));
        self.ending.holds.push(HeldThread {
            node,
            thread: id.as_raw(),
            place,
            began,
            lasted: duration,
            before_pause,
            has_spinner: false,
        });
    }
}

fn counts(hold: &Hold, now: Nanos, node: NodeId) -> bool {
    hold.at <= now && hold.node.is_none_or(|it| it == node)
}
