//! Stop of a world for good. Its processes stay as they are, without a tracer, so that a debugger
//! can attach. Its disks go on answering.
//!
//! A thread can have only one tracer. So the supervisor cancels the stopped calls, blocks all
//! signals, stops each process with SIGSTOP, and detaches. No thread executes an instruction on the
//! way. A process cannot be handed over while it waits in `vfork` or for a FIFO, or after its main
//! thread has ended.
//!
//! At a stop in a call, a call that the supervisor carries out has taken effect, such as a send.
//! One that it leaves to the kernel has not.

use std::fs;
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use nix::sys::ptrace;
use nix::sys::signal::SigSet;
use nix::unistd::Pid;
use tribunal_namespace::isolating::send;

use super::Watch;
use crate::isolation::{Report, node_data};
use crate::payload::shortened;
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::calls::name_of;
use crate::supervisor::processes::Process;
use crate::supervisor::turn::NO_CALL;
use crate::sys::tracing;
use crate::{Ending, Standstill, StoppedProcess};

/// Real time in which all processes must have obeyed SIGSTOP.
const STOPPING_MAX: Duration = Duration::from_secs(30);

impl World {
    /// Reports to the outside, and waits for the keeper to kill the world.
    pub(super) fn stand_still(&mut self, watch: &mut Watch, call: Option<&Call>) -> ! {
        crate::sys::traps::remove();
        // A tick would interrupt the reads from a disk.
        let _ = SigSet::all().thread_block();
        let copy_errors = watch.copy_folder.as_ref().map(|folder| {
            let folder = PathBuf::from(format!("/proc/self/fd/{}", folder.as_raw_fd()));
            node_data::copy_each(watch.nodes, &|node| folder.join(node.to_string()))
        });
        let deadline = Instant::now() + STOPPING_MAX;
        let describe = |(id, process): (&Pid, &Process)| {
            let words = fs::read(format!("/proc/{id}/cmdline")).unwrap_or_default();
            let words = String::from_utf8_lossy(&words).replace('\0', " ");
            StoppedProcess {
                pid: id.as_raw(),
                node: process.member.host.node(),
                threads: process.threads.iter().map(|it| it.as_raw()).collect(),
                command: shortened(watch.secrets.mask(&words).trim_end()),
                is_paused: process.is_paused,
                is_attachable: self.let_go(*id, &process.threads, deadline).is_some(),
            }
        };
        let others = self.processes.iter().filter(|(id, _)| **id != self.first);
        watch.sights.standstill = Some(Standstill {
            supervisor: watch.outer_id,
            is_compared: self.trace.is_compared(),
            caller: call.map(|it| (it.thread.as_raw(), name_of(it.number))),
            has_run_on: self.shortcuts.are_offered(),
            processes: others.map(describe).collect(),
            copy_errors: copy_errors.unwrap_or_default(),
        });
        let report = match watch.write_sights(self) {
            Err(error) => Report::Failed(error.to_string()),
            Ok(()) => Report::Ended(Box::new(Ending {
                calls: self.trace.calls,
                digest: self.trace.digest,
                divergence: self.trace.divergence.take(),
                virtual_ns: self.now,
                ..std::mem::take(&mut self.ending)
            })),
        };
        let _ = send(&watch.channel, &report, &[]);
        loop {
            nix::unistd::pause();
        }
    }

    /// Replaces our stops of a process by that of SIGSTOP. No thread executes an instruction.
    fn let_go(&self, process: Pid, threads: &[Pid], deadline: Instant) -> Option<()> {
        // A debugger would wait for such a thread forever.
        threads.iter().all(|it| self.threads[it].absence.is_none()).then_some(())?;
        for id in threads {
            // The kernel would execute the stopped call, and put a handler's frame on the stack.
            let registers = ptrace::getregs(*id).ok()?;
            ptrace::setregs(*id, libc::user_regs_struct { orig_rax: NO_CALL, ..registers }).ok()?;
            tracing::swap_signal_mask(*id, u64::MAX);
        }
        // Once the first thread has stopped, the kernel stops each other one as it is detached.
        tracing::signal(process, threads.first().copied(), libc::SIGSTOP, None);
        for id in threads {
            ptrace::detach(*id, None).ok()?;
            let status = format!("/proc/{process}/task/{id}/status");
            while !String::from_utf8_lossy(&fs::read(&status).ok()?).contains("\nState:\tT") {
                (Instant::now() < deadline).then(std::thread::yield_now)?;
            }
        }
        Some(())
    }
}
