//! Turn of one thread: it runs until it waits, ends, or loses the processor at a call.

use std::ops::ControlFlow::{self, Break, Continue};

use nix::unistd::Pid;

use super::World;
use super::call::{Call, Outcome};
use super::memory::Memory;
use super::shortcuts::layout::service;
use super::stops::Stop;
use super::timing::READING_COST;
use crate::sys::{tracing, traps};
use crate::trace::{Entry, mix};

/// Result with which the kernel asks itself to restart an interrupted call.
const ERESTARTSYS: i64 = -512;
/// Number of a call that the kernel skips.
pub(super) const NO_CALL: u64 = u64::MAX;

impl World {
    pub(super) fn take_turn(&mut self, id: Pid) {
        if self.thread(id).spin.is_some() && self.still_spins(id) {
            return;
        }
        let (host, is_controller) = (self.thread(id).host, self.thread(id).is_controller);
        self.fetch_folders(host);
        self.run_calls(id);
        if !is_controller {
            self.wake_spinners();
        }
    }

    fn run_calls(&mut self, id: Pid) {
        let mut signal = 0;
        (self.scheduler.ends_turn, self.scheduler.rest) = (false, None);
        while self.ending.failure.is_none() {
            let (host, call) = (self.thread(id).host, self.thread(id).call);
            self.before_turn(host);
            if call.is_some_and(|call| self.answer(&call).is_break()) {
                return;
            }
            let flow = match self.run_to_stop(id, std::mem::take(&mut signal)) {
                Stop::Call => self.begin_call(id),
                Stop::Signal(libc::SIGSEGV) if self.emulate_instruction(id) => self.charge(id),
                Stop::Signal(number) => {
                    signal = number;
                    Continue(())
                }
                Stop::Child { is_vfork } => return self.adopt_child(id, is_vfork),
                Stop::Interrupt => return self.rest_in_loop(id),
                Stop::JobControl => return self.stop_process_of(id),
                Stop::Held(hold) => return self.hold_at_entry(id, hold),
                Stop::Fifo => return self.leave_in_kernel(id),
                Stop::Exiting | Stop::Ended(_) => return self.end_process_of(id),
                Stop::CallEdge | Stop::Exec => Continue(()),
                Stop::Lost => return,
            };
            if flow.is_break() {
                return;
            }
        }
    }

    fn run_to_stop(&mut self, id: Pid, signal: i32) -> Stop {
        self.renew_probes(id);
        self.prepare_function_holds(id);
        let thread = self.thread(id);
        thread.last_event = None;
        let (host, cost) = (thread.host, if thread.is_controller { 0 } else { READING_COST });
        let processor = thread.processor();
        self.show_clocks(host, cost);
        self.page.show_processor(processor);
        traps::renew();
        self.offer_shortcuts(id);
        let stop = self.watching_for_spin(id, |world| {
            world.resume_watched(id, signal);
            world.await_running(id)
        });
        self.note_touch();
        let (of_calls, is_undone) = self.end_shortcuts(id, matches!(stop, Stop::Signal(_)));
        let spent = self.count_readings(host, cost, of_calls);
        self.now += spent;
        self.thread(id).busy += spent;
        // The thread then goes on without the signal.
        if is_undone { Stop::CallEdge } else { stop }
    }

    fn begin_call(&mut self, id: Pid) -> ControlFlow<()> {
        let Ok(registers) = tracing::call_registers(id) else { return Continue(()) };
        let libc::user_regs_struct { rdi, rsi, rdx, r10, r8, r9, orig_rax, .. } = registers;
        let thread = self.thread(id);
        (thread.registers, thread.has_executed) = (registers, false);
        thread.call = Some(Call {
            thread: id,
            process: thread.process,
            host: thread.host,
            number: orig_rax as i64,
            args: [rdi, rsi, rdx, r10, r8, r9],
            is_first: true,
            memory: Memory(id),
        });
        let process = thread.process;
        self.process(process).calls += 1;
        self.charge(id)
    }

    /// Lets the time of a call pass, and perhaps ends the turn.
    fn charge(&mut self, id: Pid) -> ControlFlow<()> {
        let Some(rest) = self.charge_call(id) else { return Continue(()) };
        if rest == 0 {
            self.wake(id);
        } else {
            self.set_alarm(id, Some(self.now + rest));
        }
        Break(())
    }

    /// Runs the handler of a call, and carries out its decision.
    fn answer(&mut self, call: &Call) -> ControlFlow<()> {
        let id = call.thread;
        self.watch_call(call);
        self.catch_up();
        if self.hold_before(call) {
            return Break(());
        }
        if call.is_first {
            self.use_names(call);
            self.consider_patch(call);
        }
        let mut handled = self.handle(call);
        if handled == Ok(Outcome::Replaced) || !self.threads.contains_key(&id) {
            return Break(());
        }
        self.keep_refusal(call.process);
        let thread = self.thread(id);
        let needs_result = !thread.is_controller && thread.pace.needs_result(call);
        if handled == Ok(Outcome::Pass) && (thread.has_executed || needs_result) {
            handled = self.execute(call, call.number, &call.args).map(Outcome::Return);
        }
        let result = match self.hold_after(call, handled) {
            Ok(Outcome::Wait) => {
                self.begin_wait(call);
                return Break(());
            }
            Ok(Outcome::Return(value)) => Some(value),
            Ok(Outcome::Restart) => {
                // Only after a call can its number be set without executing it.
                let _ = self.execute(call, libc::SYS_getpid, &[]);
                Some(ERESTARTSYS)
            }
            Ok(Outcome::Pass | Outcome::Replaced) => None,
            Err(errno) => Some(-(errno as i64)),
        };
        self.finish_call(call, result);
        if let Some(result) = result {
            let thread = self.thread(id);
            let mut registers = libc::user_regs_struct { rax: result as u64, ..thread.registers };
            if !thread.has_executed {
                registers.orig_rax = NO_CALL;
            }
            // If the thread was killed, the next wait tells.
            let _ = tracing::set_call_registers(id, &registers);
            if self.scheduler.ends_turn || !self.may_run(id) {
                match self.scheduler.rest {
                    Some(rest) => self.set_alarm(id, Some(self.now + rest)),
                    None => self.wake(id),
                }
                return Break(());
            }
        }
        Continue(())
    }

    pub(super) fn finish_call(&mut self, call: &Call, result: Option<i64>) {
        self.end_wait(call.thread);
        let thread = self.thread(call.thread);
        thread.call = None;
        thread.pace.note_result(call, result);
        if service::of(call.number) & !(service::WAKE | service::CLOSE) != 0 {
            thread.recent_files.add(call.int(0));
        }
        if !thread.is_controller {
            let place = mix(thread.registers.rip, thread.registers.rsp) as u32;
            let (time, data) = (self.now, self.trace.take_data());
            let (host, thread, number) = (call.host, call.thread.as_raw(), call.number as u16);
            self.trace.add(Entry { time, host, thread, number, result, place, data });
        }
        self.watch_result(call, result);
    }
}
