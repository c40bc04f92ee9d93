//! The init of a node: the first process of its pid namespace. When it ends, the kernel kills all
//! others.
//!
//! A process cannot enter a pid namespace itself. So the controller's child forks the init, and
//! only waits for it. Where a guest may have no namespaces, as in a pod, both are subreapers, and
//! kill all their descendants themselves.

mod boot;
mod commands;
pub(crate) mod isolation;
mod members;
mod processes;
pub(crate) mod shared_memory;

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::process::Child;

use nix::sched::{CloneFlags, setns};
use nix::sys::prctl::set_name;
use nix::sys::signal::{SigSet, SigmaskHow, Signal, raise};
use tribunal_cluster::launching::ProcessSpec;

use crate::protocol::{BootPlan, BootRole, Ender, HUB_ENDED, InitPlan, Report, Request};
use crate::{NodeUser, channel};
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

fn report_end(channel: &OwnedFd, end: io::Result<(Ender, i32)>) {
    // The controller may have ended.
    let _ = channel::send(channel, &Report::Ended(end.map_err(|it| it.to_string())), &[]);
}

fn start_init(channel: &OwnedFd) -> io::Result<()> {
    let (plan, files) = channel::receive::<InitPlan>(channel)?;
    let mut hub_ended = None;
    if !files.is_empty() {
        let [namespaces @ .., pipe] = channel::exactly::<4>(files)?;
        namespaces.iter().try_for_each(|it| setns(it, CloneFlags::empty()))?;
        hub_ended = Some(pipe);
    }
    let is_guest = hub_ended.is_none();
    let is_isolated = !is_guest || try_isolation().is_ok();
    if !is_isolated && plan.boot.is_some() {
        return Err(io::Error::other(
            "its machine refuses the pid and mount namespaces that a disk needs; \
             see `tribunal help troubleshooting`",
        ));
    }
    match &plan.boot {
        Some(BootPlan { folder, role: BootRole::Owner(named), .. }) => {
            return boot::keep(folder, named, channel);
        }
        Some(BootPlan { role: BootRole::User(keeper), .. }) => boot::enter(*keeper)?,
        None => {}
    }
    let mut init = || {
        let _ = set_name(c"tribunal-init");
        let mut processes = Processes::new(is_guest.then(NodeUser::of_agent));
        let isolated = if is_isolated { isolation::isolate(&plan, is_guest) } else { Ok(()) };
        let end = isolated
            .map_err(io::Error::from)
            .and_then(|()| start(&plan, channel, &mut processes))
            .and_then(|()| supervise(&plan, channel, hub_ended.as_ref(), &mut processes));
        members::kill_all();
        report_end(channel, end);
        0
    };
    let status = match is_isolated {
        true => isolation::run_first_process(&mut init)?,
        false => isolation::run_subreaper(&mut init)?,
    };
    match status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("the init of its namespaces ended ({status})"))),
    }
}

fn start(plan: &InitPlan, channel: &OwnedFd, processes: &mut Processes) -> io::Result<()> {
    if let Some((folder, data)) = &plan.disk {
        tribunal_disk::mount(folder, data)
            .map_err(|it| io::Error::other(format!("{}; {}", it.what, it.remedy)))?;
    }
    (0..plan.processes.len()).try_for_each(|it| start_program(plan, it, channel, processes))
}

/// Starts a child that does not inherit the blocked SIGCHLD of the init.
fn spawn(spec: &ProcessSpec, user: Option<&NodeUser>) -> io::Result<Child> {
    let mut command = spec.command();
    user.iter().for_each(|user| user.restrict(&mut command));
    let mask = SigSet::from(Signal::SIGCHLD).thread_swap_mask(SigmaskHow::SIG_UNBLOCK)?;
    let child = command.spawn();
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
    hub_ended: Option<&OwnedFd>,
    processes: &mut Processes,
) -> io::Result<(Ender, i32)> {
    let children = channel::child_signals()?;
    loop {
        let files = [channel.as_fd(), hub_ended.unwrap_or(channel).as_fd(), children.as_fd()];
        let [is_asked, has_hub_ended, _] = channel::readable(files)?;
        if has_hub_ended && hub_ended.is_some() {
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
                processes.commands.start(id, &spec, processes.user.as_ref(), reports);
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
                members::kill_all();
                // Answer first: a process may wait in a call that the controller holds.
                channel::send(channel, &Report::Signalled(None), &[])?;
                return Ok(processes.reap_killed());
            }
        }
    }
}
