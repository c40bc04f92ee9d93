//! The hub: a process that owns the namespaces of a run, and creates sockets in them.

pub(crate) mod devices;
pub(crate) mod host_names;
pub(crate) mod idle_networks;
pub(crate) mod networks;

use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::Duration;

use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::set_name;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_history::NodeId;
use tribunal_netfault::Subnet;
use tribunal_netfault::agent::{self, AgentOptions};

use crate::protocol::{AGENT_PORT, HubAnswer, HubPlan};
use crate::refusal::{Refusal, Step};
use crate::unsafe_calls::{fork, reap};
use crate::{channel, init};
use networks::{Networks, enter, own_namespace};

/// Time after which an agent without a controller ends. It is long, because agents die with the
/// hub anyway.
const AGENT_PATIENCE: Duration = Duration::from_secs(3_600);

/// Runs the hub until the controller closes the channel or an agent ends. The process must have no
/// other threads.
///
/// # Errors
/// If standard input is no channel to a controller. All other errors go to the controller.
pub fn run_hub() -> io::Result<()> {
    let channel = channel::from_standard_input()?;
    let _ = set_name(c"tribunal-hub");
    let mut hub = Hub { channel, agents: Vec::new() };
    if let Err(refusal) = hub.run() {
        // The controller may have ended.
        let _ = channel::send(&hub.channel, &HubAnswer::Err(refusal.explain()), &[]);
    }
    for agent in &hub.agents {
        let _ = kill(*agent, Signal::SIGKILL);
    }
    while reap(-1, 0).is_some() {}
    Ok(())
}

struct Hub {
    channel: OwnedFd,
    /// Agents that are not reaped yet.
    agents: Vec<Pid>,
}

impl Hub {
    fn run(&mut self) -> Result<(), Refusal> {
        let broken = Step::Other("run the hub of the namespaces").failed::<io::Error>();
        unshare(CloneFlags::CLONE_NEWUSER).map_err(Step::Namespace("user").failed())?;
        self.answer(&[]).map_err(&broken)?;
        let (plan, _) = channel::receive::<HubPlan>(&self.channel).map_err(&broken)?;
        let subnet = Subnet::at(plan.subnet);
        host_names::mount_file(&|of_machine| host_names::text(subnet, plan.nodes, of_machine))?;
        init::try_isolation()?;
        let networks = Networks::create(&plan)?;
        for (node, network) in NodeId::all(plan.nodes).zip(&networks.nodes) {
            enter(network)?;
            let (listen, token) =
                ((subnet.node(node), AGENT_PORT).into(), plan.agent_token.clone());
            let started = start_agent(&AgentOptions { listen, token, patience: AGENT_PATIENCE });
            self.agents.push(started.map_err(Step::Other("start an agent").failed())?);
        }
        let (user, mounts) = (own_namespace("user")?, own_namespace("mnt")?);
        let (ended, _alive) = io::pipe().map_err(&broken)?;
        let shared = [user.as_fd(), mounts.as_fd(), networks.clients.as_fd(), ended.as_fd()];
        self.answer(&shared).map_err(&broken)?;
        networks.nodes.iter().try_for_each(|it| self.answer(&[it.as_fd()])).map_err(&broken)?;
        self.serve(&networks).map_err(broken)
    }

    fn serve(&mut self, networks: &Networks) -> io::Result<()> {
        let children = channel::child_signals()?;
        loop {
            let [is_asked, _] = channel::readable([self.channel.as_fd(), children.as_fd()])?;
            if children.read_signal()?.is_some()
                && let Some((ended, _)) = reap(-1, libc::WNOHANG)
            {
                self.agents.retain(|agent| agent.as_raw() != ended.cast_signed());
                return Ok(());
            }
            if is_asked {
                let sockets = networks.sockets(channel::receive(&self.channel)?.0)?;
                self.answer(&sockets.iter().map(AsFd::as_fd).collect::<Vec<_>>())?;
            }
        }
    }

    fn answer(&self, files: &[BorrowedFd<'_>]) -> io::Result<()> {
        channel::send(&self.channel, &HubAnswer::Ok(()), files)
    }
}

/// Starts an agent in the current network namespace.
fn start_agent(options: &AgentOptions) -> io::Result<Pid> {
    let hub = Pid::this();
    fork(&mut || {
        // If the hub died just after the fork, no signal comes.
        if Pid::parent() != hub {
            return 1;
        }
        let _ = set_name(c"tribunal-agent");
        i32::from(agent::run_on_this_thread(options.clone()).is_err())
    })
}
