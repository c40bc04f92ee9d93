//! Choice of the next thread, and the jumps of time.

use std::collections::{BTreeSet, VecDeque};

use nix::unistd::Pid;
use tribunal_history::{Random, Seed};

use super::World;
use super::calls::name_of;
use super::timers::TimerId;
use crate::ids::{SECOND, Time};
use crate::sys::own_signals;

/// Number of threads that the message about a stuck world names.
const NAMED_THREADS_MAX: usize = 8;

/// Thing that waits for a time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sleeper {
    Timer(TimerId),
    /// Signal of a timer, which had to wait for another of its number.
    Signal(TimerId),
    Thread(Pid),
    Hold(Pid),
}

pub(super) struct Scheduler {
    pub(super) random: Random,
    pub(super) agenda: BTreeSet<(Time, Sleeper)>,
    /// Ready threads that run first, and in this order.
    pub(super) urgent: VecDeque<Pid>,
    /// Ready threads among which the seed chooses.
    ready: Vec<Pid>,
    /// Threads that wait in the kernel for the other end of a FIFO.
    pub(super) in_kernel: Vec<Pid>,
    /// Threads that may wait for the lock of a file.
    pub(super) lock_waiters: BTreeSet<Pid>,
    /// Threads that wait in a loop for a change of their memory.
    pub(super) spinners: BTreeSet<Pid>,
    /// Number of calls before the next one at which a thread loses the processor, once it is drawn.
    pub(super) calls_left: Option<u32>,
    /// Whether the running thread loses the processor after its current call.
    pub(super) ends_turn: bool,
    /// Time for which it then stands still, if any.
    pub(super) rest: Option<Time>,
}

impl Scheduler {
    pub(super) fn new(seed: Seed) -> Scheduler {
        Scheduler {
            random: seed.random(),
            agenda: BTreeSet::new(),
            urgent: VecDeque::new(),
            ready: Vec::new(),
            in_kernel: Vec::new(),
            lock_waiters: BTreeSet::new(),
            spinners: BTreeSet::new(),
            calls_left: None,
            ends_turn: false,
            rest: None,
        }
    }

    fn choose(&mut self) -> Option<Pid> {
        self.urgent.pop_front().or_else(|| match self.ready.len() {
            0 | 1 => self.ready.pop(),
            count => Some(self.ready.swap_remove(self.random.below(count as u64) as usize)),
        })
    }
}

impl World {
    /// Runs threads until the first process ends or the world fails.
    pub(super) fn run(&mut self, limit: Time) {
        let mut had_turn = false;
        while self.ending.status.is_none() && self.may_go_on() {
            if let Some(signal) = own_signals::take_interrupt() {
                self.send_signal(self.first, signal);
            }
            self.watch_time();
            self.catch_up();
            // Only a turn changes real files, and most rounds just move a packet.
            if std::mem::take(&mut had_turn) {
                self.collect_fifo_openers();
                self.collect_kernel_events();
            }
            if self.now > limit {
                return self.fail(format!("the run has not ended in {} virtual s", limit / SECOND));
            } else if let Some(thread) = self.next_thread() {
                self.take_turn(thread);
                had_turn = true;
            } else if let Some(next) = self.next_event() {
                self.now = self.now.max(next.min(limit.saturating_add(1)));
            } else {
                return self.fail(format!("the world is stuck: {}", self.describe_waits()));
            }
        }
    }

    /// Checks the limit of real time.
    pub(super) fn may_go_on(&mut self) -> bool {
        if own_signals::real_time() > self.real_limit {
            let (real, reached) = (self.real_limit.as_secs(), self.now / SECOND);
            self.fail(format!("the programs have needed {real} s for {reached} virtual s"));
        }
        self.ending.failure.is_none()
    }

    fn next_event(&self) -> Option<Time> {
        let alarm = self.scheduler.agenda.first().map(|it| it.0);
        alarm.into_iter().chain(self.network.next_event()).min()
    }

    /// Lets everything happen that is due.
    pub(super) fn catch_up(&mut self) {
        self.follow_branches();
        while let Some(&(_, sleeper)) = self.scheduler.agenda.first().filter(|it| it.0 <= self.now)
        {
            self.scheduler.agenda.pop_first();
            match sleeper {
                Sleeper::Timer(timer) => self.expire(timer),
                Sleeper::Signal(timer) => self.send_waiting_signal(timer),
                Sleeper::Hold(thread) => self.end_hold(thread),
                Sleeper::Thread(thread) => {
                    self.thread(thread).alarm = None;
                    self.wake(thread);
                }
            }
        }
        self.follow_network();
    }

    /// Delivers the packets that are due, and wakes those who wait for them.
    pub(super) fn follow_network(&mut self) {
        self.network.advance(self.now);
        for (socket, events) in self.network.take_changes() {
            self.notify_socket(socket, events);
        }
    }

    fn next_thread(&mut self) -> Option<Pid> {
        loop {
            let id = self.scheduler.choose()?;
            let Some(thread) = self.threads.get_mut(&id) else { continue };
            thread.is_queued = false;
            if thread.is_ready && self.may_run(id) {
                self.thread(id).is_ready = false;
                return Some(id);
            }
        }
    }

    pub(super) fn may_run(&self, id: Pid) -> bool {
        self.threads.get(&id).is_some_and(|thread| {
            let process = &self.processes[&thread.process];
            let is_held = thread.is_held || self.holds.keeps(id);
            !(is_held || thread.absence.is_some() || process.is_paused || process.is_stopped)
        })
    }

    /// Makes a thread ready. If it waits in a call, the handler decides whether it goes on.
    pub(super) fn wake(&mut self, id: Pid) {
        let Some(thread) = self.threads.get_mut(&id) else { return };
        thread.is_ready = true;
        if std::mem::replace(&mut thread.is_queued, true) {
            return;
        }
        if thread.is_controller {
            self.scheduler.urgent.push_back(id);
        } else {
            self.scheduler.ready.push(id);
        }
    }

    /// Replaces the time at which a thread is woken.
    pub(super) fn set_alarm(&mut self, id: Pid, alarm: Option<Time>) {
        let old = std::mem::replace(&mut self.thread(id).alarm, alarm);
        if let Some(old) = old {
            self.scheduler.agenda.remove(&(old, Sleeper::Thread(id)));
        }
        self.scheduler.agenda.extend(alarm.map(|it| (it, Sleeper::Thread(id))));
    }

    /// Keeps a thread from running until [`World::release`], even if its call has returned.
    pub(super) fn hold(&mut self, id: Pid) {
        if let Some(thread) = self.threads.get_mut(&id) {
            thread.is_held = true;
        }
    }

    pub(super) fn release(&mut self, id: Pid) {
        if let Some(thread) = self.threads.get_mut(&id) {
            thread.is_held = false;
            self.wake(id);
        }
    }

    fn describe_waits(&self) -> String {
        let waits = self.threads.iter().take(NAMED_THREADS_MAX).map(|(id, thread)| {
            let place = match thread.spin {
                Some(_) => "a loop".to_owned(),
                None => name_of(thread.registers.orig_rax as i64),
            };
            format!("{} waits in {place}", self.describe(*id))
        });
        waits.collect::<Vec<_>>().join(", ")
    }
}
