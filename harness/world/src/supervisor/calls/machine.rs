//! Calls that ask about the machine, or for random bytes. Every host has one processor and 4 GiB.

use std::num::NonZeroU8;

use nix::errno::Errno;
use nix::unistd::Pid;
use tribunal_tracer::Clock;

use crate::ids::SECOND;
use crate::layout::PROCESSORS;
use crate::supervisor::World;
use crate::supervisor::call::{Call, DONE, Handled, Outcome};
use crate::supervisor::memory::Buffers;

pub(super) const MEMORY: u64 = 4 << 30;
/// Number of random bytes that one call gets.
const RANDOM_MAX: usize = 32 << 20;
/// Size of each text in a `utsname`; the second is the host's name.
const NAME_SIZE: usize = 65;
/// Result of `getpriority` for a process that is not niced.
const USUAL_PRIORITY: i64 = 20;

impl World {
    pub(in crate::supervisor) fn random_bytes(&mut self, process: Pid, count: usize) -> Vec<u8> {
        let random = &mut self.process(process).random;
        std::iter::repeat_with(|| random.bits().to_le_bytes()).flatten().take(count).collect()
    }

    pub(super) fn getrandom(&mut self, call: &Call) -> Handled {
        if call.args[2] as u32 & !(libc::GRND_NONBLOCK | libc::GRND_RANDOM | libc::GRND_INSECURE)
            != 0
        {
            return Err(Errno::EINVAL);
        }
        self.fill_with_random(call, &Buffers::one(call.args[0], call.args[1] as usize))
    }

    pub(super) fn fill_with_random(&mut self, call: &Call, buffers: &Buffers) -> Handled {
        let bytes = self.random_bytes(call.process, buffers.len().min(RANDOM_MAX));
        call.memory.scatter(buffers, 0, &bytes)?;
        Ok(Outcome::Return(bytes.len() as i64))
    }

    pub(super) fn uname(&mut self, call: &Call) -> Handled {
        self.execute_unchanged(call)?;
        let mut name = call.host.to_string().into_bytes();
        name.resize(NAME_SIZE, 0);
        call.memory.write_bytes(call.args[0] + NAME_SIZE as u64, &name).and(DONE)
    }

    pub(super) fn sysinfo(&mut self, call: &Call) -> Handled {
        let uptime = (self.node_time(call.host, Clock::Monotonic) / SECOND) as u64;
        let (free, processes, unit) = (MEMORY / 2, 1, 1);
        let info = [uptime, 0, 0, 0, MEMORY, free, 0, 0, 0, 0, processes, 0, 0, unit];
        call.memory.write_words(call.args[0], &info).and(DONE)
    }

    /// Number of processors that the caller sees. Its threads still run one at a time.
    pub(super) fn processors_of(&self, call: &Call) -> u32 {
        if self.has_processors && call.host.node().is_some() { PROCESSORS } else { 1 }
    }

    /// The seed schedules the threads, so wishes change only what these calls answer.
    pub(super) fn scheduling(&mut self, call: &Call) -> Handled {
        let all = (1_u8 << self.processors_of(call)) - 1;
        let named = Some(Pid::from_raw(call.int(0))).filter(|it| self.threads.contains_key(it));
        let named = named.unwrap_or(call.thread);
        match call.number {
            libc::SYS_getcpu => {
                let values = [self.thread(call.thread).processor().into(), 0];
                let mut results = call.args.iter().zip(values).filter(|(at, _)| **at != 0);
                results.try_for_each(|(at, value)| call.memory.write_int(*at, value)).and(DONE)
            }
            libc::SYS_sched_setaffinity if all > 1 => {
                let mask = call.memory.bytes(call.args[2], 1)?[0] & all;
                self.thread(named).affinity = Some(NonZeroU8::new(mask).ok_or(Errno::EINVAL)?);
                DONE
            }
            libc::SYS_sched_getaffinity if call.int(1) < 8 => Err(Errno::EINVAL),
            libc::SYS_sched_getaffinity => {
                let mask = self.thread(named).affinity.map_or(all, NonZeroU8::get);
                call.memory.write_words(call.args[2], &[mask.into()]).map(|()| Outcome::Return(8))
            }
            libc::SYS_getpriority => Ok(Outcome::Return(USUAL_PRIORITY)),
            _ => DONE,
        }
    }
}
