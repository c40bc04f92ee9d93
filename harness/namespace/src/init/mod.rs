//! The init of a node: the first process of its pid namespace. When it ends, the kernel kills all
//! others.
//!
//! A process cannot enter a pid namespace itself. So the controller's child forks the init, and
//! only waits for it.

mod commands;
mod isolation;
mod processes;

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::process::Child;

use nix::sched::{CloneFlags, setns};
use nix::sys::prctl::set_name;
use nix::sys::signal::{SigSet, SigmaskHow, Signal, raise};
use tribunal_cluster::launching::ProcessSpec;

use crate::channel;
use crate::protocol::{HUB_ENDED, InitPlan, Report, Request};
pub(crate) use isolation::try_isolation;
use processes::Processes;

/// Runs a node until it ends or the controller closes the channel. The process must have no other
/// threads.
///
/// # Errors
/// If standard input is no channel to a controller. All other errors go to the controller.
pub fn run_init() -> io::Result<()> {
    let channel = channel::from_standard_input()?;
    let _ = set_name(c"tribunal-node");
    if let Err(error) = start_init(&channel) {
        report_end(&channel, Err(error));
    }
    Ok(())
}

fn report_end(channel: &OwnedFd, end: io::Result<(String, i32)>) {
    // The controller may have ended.
    let _ = channel::send(channel, &Report::Ended(end.map_err(|it| it.to_string())), &[]);
}

fn start_init(channel: &OwnedFd) -> io::Result<()> {
    let (plan, files) = channel::receive::<InitPlan>(channel)?;
    let [namespaces @ .., hub_ended] = channel::exactly::<4>(files)?;
    namespaces.iter().try_for_each(|it| setns(it, CloneFlags::empty()))?;
    let status = isolation::run_first_process(&mut || {
        let _ = set_name(c"tribunal-init");
        let mut processes = Processes::of_this_namespace();
        let end = start(&plan, channel, &mut processes)
            .and_then(|()| supervise(&plan, channel, &hub_ended, &mut processes));
        processes.kill();
        report_end(channel, end);
        0
    })?;
    match status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("the init of its namespaces ended ({status})"))),
    }
}

fn start(plan: &InitPlan, channel: &OwnedFd, processes: &mut Processes) -> io::Result<()> {
    isolation::isolate(plan)?;
    if let Some((folder, data)) = &plan.disk {
        tribunal_disk::mount(folder, data)
            .map_err(|it| io::Error::other(format!("{}; {}", it.what, it.remedy)))?;
    }
    (0..plan.processes.len()).try_for_each(|it| start_program(plan, it, channel, processes))
}

/// Starts a child that does not inherit the blocked SIGCHLD of the init.
fn spawn(spec: &ProcessSpec) -> io::Result<Child> {
    let mask = SigSet::from(Signal::SIGCHLD).thread_swap_mask(SigmaskHow::SIG_UNBLOCK)?;
    let child = spec.command().spawn();
    mask.thread_set_mask()?;
    // A signal that came meanwhile is lost.
    raise(Signal::SIGCHLD)?;
    child
}

fn start_program(
    plan: &InitPlan,
    position: usize,
    channel: &OwnedFd,
    processes: &mut Processes,
) -> io::Result<()> {
    let spec = plan.processes.get(position).ok_or(io::ErrorKind::NotFound)?;
    let [stdout, stderr] = processes.start(position, spec)?;
    channel::send(channel, &Report::Started, &[stdout.as_fd(), stderr.as_fd()])
}

/// Handles requests until the node ends. Returns the name and status of the process that ended it.
fn supervise(
    plan: &InitPlan,
    channel: &OwnedFd,
    hub_ended: &OwnedFd,
    processes: &mut Processes,
) -> io::Result<(String, i32)> {
    let children = channel::child_signals()?;
    loop {
        let files = [channel.as_fd(), hub_ended.as_fd(), children.as_fd()];
        let [is_asked, has_hub_ended, _] = channel::readable(files)?;
        if has_hub_ended {
            return Err(io::Error::other(HUB_ENDED));
        }
        if children.read_signal()?.is_some()
            && let Some(end) = processes.reap_ended()
        {
            return Ok(end);
        }
        if !is_asked {
            continue;
        }
        let (request, files) = channel::receive(channel)?;
        match request {
            Request::Run(id, spec) => {
                let [reports] = channel::exactly(files)?;
                processes.commands.start(id, &spec, reports);
            }
            Request::Cancel(id) => processes.commands.cancel(id),
            Request::SetStopped(stopped) => {
                channel::send(channel, &Report::Signalled(processes.set_stopped(stopped)), &[])?;
            }
            Request::SignalProgram(position, signal) => {
                processes.signal_program(position, signal.try_into()?)?;
                channel::send(channel, &Report::Signalled(processes.confirmed()), &[])?;
            }
            Request::ConfirmSignal => {
                channel::send(channel, &Report::Signalled(processes.confirmed()), &[])?;
            }
            Request::RestartProgram(position) => start_program(plan, position, channel, processes)?,
            Request::Kill => {
                processes.kill();
                // Answer first: a process may wait in a call that the controller holds.
                channel::send(channel, &Report::Signalled(None), &[])?;
                return Ok(processes.reap_killed());
            }
        }
    }
}
