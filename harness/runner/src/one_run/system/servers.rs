//! A caller's servers: the command of each node, and a client.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fmt;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use tribunal_cluster::{Control, NodeContext, NodeSpec, Probe, RoleSource, SpecFn, SystemPorts};
use tribunal_history::{Claim, FaultId, Nanos, Object, Plan, PlannedFault, Role};
use tribunal_systems::{Callers, Clients, Failover, Foreign, SystemTimes};

use super::client::{AnyClient, Client, ClientError, Connect, OwnCallers};
use super::usual_claim;
use crate::one_run::system::SystemUnderTest;

/// System whose nodes are programs, with a client in Rust. It has three nodes and claims
/// linearizability, unless the test says otherwise.
#[derive(Clone)]
#[must_use]
pub struct Servers {
    name: &'static str,
    command: Arc<dyn Fn(&NodeContext) -> Command + Send + Sync>,
    connect: Arc<Connect>,
    claim: Claim,
    ports: Option<SystemPorts>,
    control: Control,
    start_timeout: Nanos,
    times: SystemTimes,
}

impl Servers {
    /// Servers that `command` starts, at first and after each kill. Only the program, the arguments
    /// and the added variables of the command count; a node works in its data directory.
    ///
    /// A node must listen on the addresses of its context, and dial its peers at theirs, or
    /// partitions miss it. It is ready when its port for clients accepts connections. `connect`
    /// opens a client; if that fails, the operation ends `fail`.
    pub fn new<C, F>(
        name: &'static str,
        command: impl Fn(&NodeContext) -> Command + Send + Sync + 'static,
        connect: impl Fn(SocketAddr) -> F + Send + Sync + 'static,
    ) -> Servers
    where
        C: Client,
        F: Future<Output = Result<C, ClientError>> + Send + 'static,
    {
        Servers {
            name,
            command: Arc::new(command),
            connect: Arc::new(move |address| {
                let connecting = connect(address);
                Box::pin(async { Ok(Box::new(connecting.await?) as Box<dyn AnyClient>) })
            }),
            claim: usual_claim(),
            ports: None,
            control: Control::None,
            start_timeout: Nanos::from_secs(15),
            times: SystemTimes::default(),
        }
    }

    /// Sets what the servers promise, and under which faults.
    pub fn claim(self, claim: Claim) -> Servers {
        Servers { claim, ..self }
    }

    /// Gives every node these named ports, for servers that announce one address to all peers.
    /// `addresses.ports` of a node's context has them for all nodes, the one for clients first.
    pub fn ports(self, client: (&str, u16), others: &[(&str, u16)]) -> Servers {
        let all = std::iter::once(&client).chain(others);
        let numbers: Vec<_> = all.map(|(name, number)| ((*name).to_owned(), *number)).collect();
        Servers { ports: Some(SystemPorts { numbers, client: client.0.to_owned() }), ..self }
    }

    /// Sets how a node is asked for its role and term, which faults on the leader need. `ask` gets
    /// the node's address for clients, and returns `None` if the node does not answer.
    pub fn roles<F>(self, ask: impl Fn(SocketAddr) -> F + Send + Sync + 'static) -> Servers
    where
        F: Future<Output = Option<(Role, u64)>> + Send + 'static,
    {
        let source = RoleSource(Arc::new(move |address| Box::pin(ask(address))));
        Servers { control: Control::Roles(source), ..self }
    }

    /// States after what time other nodes serve in place of a lost one; `None` if they never do.
    /// By default a run measures it.
    pub fn failover(mut self, time: Option<Duration>) -> Servers {
        self.times.failover = time.map_or(Failover::Never, |time| Failover::After(time.into()));
        self
    }

    /// Sets the time within which a node must be ready; 15 s by default.
    pub fn start_timeout(self, timeout: Duration) -> Servers {
        Servers { start_timeout: timeout.into(), ..self }
    }
}

impl fmt::Debug for Servers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Servers").field("name", &self.name).finish_non_exhaustive()
    }
}

impl SystemUnderTest for Servers {
    fn name(&self) -> &'static str {
        self.name
    }

    fn claim_about(&self, _workload: &str) -> Claim {
        self.claim.clone()
    }

    fn clients(&self, plan: &Plan, object: Object) -> Clients {
        Clients::Calls(self.callers(plan, object))
    }

    fn refused(&self, plan: &Plan) -> BTreeMap<FaultId, String> {
        let refused = |fault: &PlannedFault| Some((fault.id, self.refuses(fault)?.to_owned()));
        let mut all = BTreeMap::new();
        all.extend(plan.schedule.faults.iter().filter_map(refused));
        all
    }

    fn programs(&self) -> Option<&dyn Foreign> {
        Some(self)
    }
}

impl Foreign for Servers {
    fn tells_roles(&self) -> bool {
        matches!(self.control, Control::Roles(_))
    }

    fn spec(&self, _plan: &Plan) -> Box<SpecFn> {
        let (command, control) = (Arc::clone(&self.command), self.control.clone());
        Box::new(move |context| node_spec(&command(context), control.clone()))
    }

    fn callers(&self, _plan: &Plan, _object: Object) -> Arc<dyn Callers> {
        Arc::new(OwnCallers::new(Arc::clone(&self.connect)))
    }

    fn claim(&self) -> Claim {
        self.claim.clone()
    }

    fn ports(&self) -> Option<SystemPorts> {
        self.ports.clone()
    }

    fn start_timeout(&self) -> Nanos {
        self.start_timeout
    }

    fn times(&self) -> SystemTimes {
        self.times
    }

    fn prepares_clients(&self) -> bool {
        true
    }
}

fn node_spec(command: &Command, control: Control) -> NodeSpec {
    let text = |text: &OsStr| text.to_string_lossy().into_owned();
    let name = text(command.get_program());
    // The node works in another folder than the test.
    let path = if name.contains('/') {
        std::path::absolute(&name).ok()
    } else {
        tribunal_systems::in_path(&name)
    };
    let variables = command.get_envs().filter_map(|(name, value)| Some((text(name), text(value?))));
    NodeSpec {
        program: path.unwrap_or_else(|| name.into()),
        args: command.get_args().map(text).collect(),
        env: variables.collect(),
        files: Vec::new(),
        ready: Probe::ClientPort,
        host_exits: Vec::new(),
        control,
        companions: Vec::new(),
        has_children: true,
        secrets: Vec::new(),
    }
}
