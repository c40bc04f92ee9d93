//! Workload `leased-lock`: clients update files under locks, and some sleep past their leases.

use tribunal_history::{Function, Nanos, NodeId, Operation, Outcome, Random, Value};

use crate::key_slots::UNUSED_KEY;
use crate::{Generator, GeneratorOptions};

/// One in this many holds is shared, and only reads.
const SHARED_SHARE: u64 = 4;
/// After one in this many steps the client sleeps for one to two leases, without keep-alives.
const SLEEP_SHARE: u64 = 40;
/// After one in this many steps a holder stays awake for up to two leases, or until it is told that
/// its lock is wanted and half of this time is over.
const LINGER_SHARE: u64 = 20;
/// Keep-alives in one lease.
const KEEP_ALIVES_PER_LEASE: u64 = 4;

/// Each thread acquires a lock, reads its file, writes the next number, and releases the lock.
#[derive(Clone, Debug)]
pub struct LeasedLockHolders {
    threads: Vec<Thread>,
    keys: u32,
    now: Nanos,
}

#[derive(Clone, Debug)]
struct Thread {
    random: Random,
    /// Next step of the current hold; `None` between two holds.
    step: Option<Function>,
    key: i64,
    is_shared: bool,
    /// Length of the lease, as the service last said it.
    lease: Nanos,
    /// Time of the last call that renews the session.
    renewed: Nanos,
    /// Whether the last keep-alive was not confirmed. The client then makes no other call.
    is_in_doubt: bool,
    asleep_until: Nanos,
    /// Whether the client has slept since its last call, and does not know it.
    has_slept: bool,
    /// Earliest and latest time of the next step, while the client keeps its session alive.
    lingers: (Nanos, Nanos),
}

impl LeasedLockHolders {
    /// A generator with these options.
    pub fn new(options: &GeneratorOptions) -> LeasedLockHolders {
        let thread = |index| Thread {
            random: options.random_of(index),
            step: None,
            key: 0,
            is_shared: false,
            lease: Nanos::ZERO,
            renewed: Nanos::ZERO,
            is_in_doubt: false,
            asleep_until: Nanos::ZERO,
            has_slept: false,
            lingers: (Nanos::ZERO, Nanos::ZERO),
        };
        let threads: Vec<_> = (0..options.concurrency).map(thread).collect();
        LeasedLockHolders { threads, keys: options.active_keys(), now: Nanos::ZERO }
    }
}

impl Thread {
    fn keep_alive(&mut self, now: Nanos) -> Operation {
        self.renewed = now;
        Operation::new(Function::Poll, Value::Nil, Value::Nil)
    }

    /// Sets the next step, before which the client may sleep or linger.
    fn continue_with(&mut self, step: Function, now: Nanos) {
        self.step = Some(step);
        let lease = self.lease.0.max(1);
        if self.random.chance(1, SLEEP_SHARE) {
            self.asleep_until = now + Nanos(lease + self.random.below(lease));
            self.has_slept = true;
        } else if step != Function::Acquire && self.random.chance(1, LINGER_SHARE) {
            let half = Nanos(self.random.below(lease));
            self.lingers = (now + half, now + half.times(2));
        }
    }

    /// Handles `[state session lease-ms detail]`.
    fn renewed(&mut self, state: &str, detail: &Value, now: Nanos) {
        self.is_in_doubt = false;
        let has_event = |name| {
            let event = Value::pair(Value::text(name), Value::Int(self.key));
            matches!(detail, Value::List(events) if events.contains(&event))
        };
        match state {
            "granted" => self.continue_with(Function::Read, now),
            "waiting" => {
                self.continue_with(Function::Acquire, now);
                self.lingers = (now, now + Nanos(self.lease.0 / KEEP_ALIVES_PER_LEASE));
            }
            _ if has_event(if self.step == Some(Function::Acquire) {
                "held"
            } else {
                "wanted"
            }) =>
            {
                self.lingers.1 = self.lingers.0;
            }
            _ => {}
        }
    }
}

impl Generator for LeasedLockHolders {
    fn advance(&mut self, now: Nanos) {
        self.now = now;
    }

    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let (now, thread) = (self.now, self.threads.get_mut(thread as usize)?);
        if now < thread.asleep_until {
            return None;
        }
        let is_due = now.since(thread.renewed).0 >= thread.lease.0 / KEEP_ALIVES_PER_LEASE;
        let step = match thread.step {
            Some(step) if std::mem::take(&mut thread.has_slept) => step,
            // A waiter asks for events until the lock is held.
            Some(Function::Acquire) if now < thread.lingers.1 => {
                return Some(thread.keep_alive(now));
            }
            Some(Function::Acquire) => Function::Acquire,
            Some(_) if is_due || thread.is_in_doubt => return Some(thread.keep_alive(now)),
            Some(_) if now < thread.lingers.1 => return None,
            Some(step) => step,
            None => {
                thread.key = thread.random.below(self.keys.into()) as i64;
                thread.is_shared = thread.random.chance(1, SHARED_SHARE);
                thread.lingers = (now, now);
                *thread.step.insert(Function::Acquire)
            }
        };
        let mut argument = Value::Nil;
        if step == Function::Acquire {
            thread.renewed = now;
            argument = Value::text(if thread.is_shared { "shared" } else { "exclusive" });
        }
        Some(Operation::new(step, thread.key, argument))
    }

    fn completed(&mut self, thread: u32, operation: &Operation, outcome: &Outcome) {
        let (now, Some(thread)) = (self.now, self.threads.get_mut(thread as usize)) else { return };
        let result = match outcome {
            Outcome::Ok(result) => result,
            // A new process has no session.
            Outcome::Info(_) => return (thread.step, thread.is_in_doubt) = (None, false),
            Outcome::Fail(_) => return thread.is_in_doubt = true,
        };
        match (operation.function, result) {
            (_, Value::List(parts)) => {
                if let [Value::Text(state), _session, Value::Int(millis), detail] = &parts[..] {
                    thread.lease = Nanos::from_millis(millis.unsigned_abs());
                    thread.renewed(state, detail, now);
                }
            }
            (_, Value::Text(text)) if &**text == "expired" => thread.step = None,
            (Function::Poll, _) => thread.is_in_doubt = true,
            (Function::Read, Value::Int(_)) if !thread.is_shared => {
                thread.continue_with(Function::Write, now);
            }
            (Function::Read | Function::Write, _) => thread.continue_with(Function::Release, now),
            _ => thread.step = None,
        }
    }

    /// The files are judged by the writes, so they need no final reads.
    fn final_reads(&self) -> Vec<Operation> {
        Vec::new()
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Release, UNUSED_KEY, Value::Nil)
    }
}
