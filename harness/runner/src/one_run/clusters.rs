//! Kinds of clusters: the built-in ones, and those that a caller brings.

pub(crate) mod kubernetes;
mod live;
mod remote;
mod ssh;
pub(crate) mod world;

pub use live::LiveParts;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use tribunal_checkers::OneAtATime;
use tribunal_cluster::Cluster;
use tribunal_docker::{LIMIT_OPTIONS, Limits};
use tribunal_history::{Nanos, Plan};
use tribunal_nemesis::Medium;
use tribunal_sim::{Conditions, SIM_OPTIONS, Transport};
use tribunal_systems::Foreign;

use crate::failure::{Failure, usage};
pub(crate) use crate::one_run::settings::{KUBERNETES, SSH, VIRTUAL};
use crate::one_run::system::SystemUnderTest;
use crate::spelling;

/// Name of the default cluster, whose nodes are processes on this machine.
pub(crate) const PROCESS: &str = "process";
/// Name of the cluster whose nodes have Linux namespaces of their own.
pub(crate) const NAMESPACE: &str = "namespace";
/// Name of the simulated cluster.
pub(crate) const SIM: &str = "sim";

/// Values of a run's options, by the names of the options.
pub(crate) type Options = BTreeMap<String, String>;

/// Kind of cluster: where the nodes run, and how faults reach them.
#[derive(Clone)]
pub struct ClusterKind {
    /// Name, as `--cluster` accepts it.
    pub name: &'static str,
    /// Description in one line.
    pub about: &'static str,
    /// Options that only this kind has.
    pub(crate) options: &'static [&'static str],
    /// Refuses invalid values of these options.
    pub(crate) check: fn(&Options) -> Result<(), Failure>,
    /// Medium of the cluster's links: streams or packets. Determines how packet faults are drawn.
    pub(crate) medium: fn(&Plan, &dyn SystemUnderTest) -> Medium,
    /// Whether the nodes are child processes of tribunal. They then count against the limits that
    /// apply to tribunal.
    pub(crate) starts_processes: bool,
    pub(crate) driver: Driver,
}

#[derive(Clone)]
pub(crate) enum Driver {
    Processes,
    Namespaces,
    Containers,
    Hosts,
    Pods,
    Simulator,
    World,
    Own(Arc<MakeCluster>),
}

/// Things that a kind of cluster can do. Batches, hunts, replays and regression tests go by these.
/// For them a virtual world is live: its runs have folders, and their repetition needs a check.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Abilities {
    /// Whether a plan always gives the same run.
    pub(crate) repeats_exactly: bool,
    /// Whether any number of runs at a time leave each other undisturbed. Others need a pool.
    pub(crate) runs_in_parallel: bool,
    /// Whether time passes only as the run computes, so that no work of the harness delays it.
    pub(crate) has_virtual_time: bool,
}

type MakeCluster = dyn Fn(LiveParts<'_>) -> Box<dyn Cluster> + Send + Sync;

/// All kinds of clusters.
pub const CLUSTERS: &[ClusterKind] = &[
    ClusterKind {
        name: PROCESS,
        about: "processes on this machine, with proxies between them; needs no root",
        options: &[],
        check: |_options| Ok(()),
        medium: |_plan, system| match system.programs().and_then(Foreign::messages) {
            Some(_) => Medium::Packets,
            None => Medium::Streams,
        },
        starts_processes: true,
        driver: Driver::Processes,
    },
    ClusterKind {
        name: NAMESPACE,
        about: "processes in Linux namespaces, each node with its own address; needs no root",
        options: &[],
        check: |_options| Ok(()),
        medium: |_plan, _system| Medium::Packets,
        starts_processes: true,
        driver: Driver::Namespaces,
    },
    ClusterKind {
        name: "docker",
        about: "containers of a Docker engine, with their own network and limits",
        options: LIMIT_OPTIONS,
        check: |options| match Limits::read(options) {
            Ok(_) => Ok(()),
            Err(error) => Err(usage(error.to_string(), "see `tribunal help docker`")),
        },
        medium: |_plan, _system| Medium::Packets,
        starts_processes: false,
        driver: Driver::Containers,
    },
    ClusterKind {
        name: SSH,
        about: "processes on the hosts of --hosts, one on each; needs root or sudo there",
        options: &[],
        check: |_options| Ok(()),
        medium: |_plan, _system| Medium::Packets,
        starts_processes: false,
        driver: Driver::Hosts,
    },
    ClusterKind {
        name: KUBERNETES,
        about: "pods in --context and --namespace: new ones, or those of --selector",
        options: &[],
        check: |_options| Ok(()),
        medium: |_plan, _system| Medium::Packets,
        starts_processes: false,
        driver: Driver::Pods,
    },
    ClusterKind {
        name: SIM,
        about: "a simulation in virtual time: fast, and the same for the same seed",
        options: SIM_OPTIONS,
        check: |options| match Conditions::read(options) {
            Ok(_) => Ok(()),
            Err(error) => Err(usage(error.to_string(), "see `tribunal help simulator`")),
        },
        medium: simulated_medium,
        starts_processes: false,
        driver: Driver::Simulator,
    },
    ClusterKind {
        name: VIRTUAL,
        about: "unmodified programs in virtual time, which a seed repeats; needs no root",
        options: &[],
        check: |_options| Ok(()),
        medium: |_plan, _system| Medium::Packets,
        starts_processes: true,
        driver: Driver::World,
    },
];

/// Names of all kinds of clusters.
pub(crate) fn names() -> Vec<&'static str> {
    CLUSTERS.iter().map(|cluster| cluster.name).collect()
}

/// Largest delay with which reports of nodes reach the record of a run in this cluster.
pub(crate) fn report_delay(cluster: &str) -> Nanos {
    if abilities(cluster).has_virtual_time { Nanos::ZERO } else { OneAtATime::LIVE_DELAY }
}

/// Abilities of the cluster that a stored plan names. A caller's own cluster has none.
pub(crate) fn abilities(name: &str) -> Abilities {
    find(name).map(ClusterKind::abilities).unwrap_or_default()
}

/// Kind of cluster with this name.
pub(crate) fn find(name: &str) -> Option<&'static ClusterKind> {
    CLUSTERS.iter().find(|cluster| cluster.name == name)
}

/// Whether the system can run in the built-in cluster with this name.
pub(crate) fn fits(cluster: &str, system: &dyn SystemUnderTest) -> bool {
    find(cluster).is_some_and(|it| it.refuses(system).is_none())
}

/// Whether the system can run in namespaces on this machine. `program` is the executable
/// `tribunal`. Takes up to a second.
pub(crate) fn has_namespaces(program: Option<&Path>, system: &dyn SystemUnderTest) -> bool {
    fits(NAMESPACE, system) && program.is_some_and(|it| tribunal_namespace::probe(it).is_ok())
}

impl ClusterKind {
    /// Kind of live cluster that `make` creates for each run, without starting it. Packet faults
    /// are drawn for links that carry streams.
    pub fn new(
        name: &'static str,
        make: impl Fn(LiveParts<'_>) -> Box<dyn Cluster> + Send + Sync + 'static,
    ) -> ClusterKind {
        ClusterKind {
            name,
            about: "",
            options: &[],
            check: |_options| Ok(()),
            medium: |_plan, _system| Medium::Streams,
            starts_processes: false,
            driver: Driver::Own(Arc::new(make)),
        }
    }

    /// Built-in kind with this name.
    ///
    /// # Errors
    /// If there is none.
    #[doc(hidden)]
    pub fn named(name: &str) -> Result<ClusterKind, Failure> {
        find(name).cloned().ok_or_else(|| spelling::unknown("cluster", name, &names()))
    }

    pub(crate) fn abilities(&self) -> Abilities {
        match self.driver {
            Driver::Simulator => {
                Abilities { repeats_exactly: true, runs_in_parallel: true, has_virtual_time: true }
            }
            _ => Abilities::default(),
        }
    }

    /// Whether the nodes are on the hosts of `--hosts`.
    pub(crate) const fn has_hosts(&self) -> bool {
        matches!(self.driver, Driver::Hosts)
    }

    /// Whether the nodes are in a virtual world.
    pub(crate) const fn is_virtual(&self) -> bool {
        matches!(self.driver, Driver::World)
    }

    /// Whether the nodes are in pods.
    pub(crate) const fn has_pods(&self) -> bool {
        matches!(self.driver, Driver::Pods)
    }

    /// Reason why a system cannot run in this cluster, with advice; `None` if it can.
    pub(crate) fn refuses(&self, system: &dyn SystemUnderTest) -> Option<(String, &'static str)> {
        let (name, system_name) = (self.name, system.name());
        if system.is_in_process() && name != PROCESS {
            let reason =
                format!("system '{system_name}' runs inside tribunal, not in cluster '{name}'");
            return Some((reason, "leave --cluster out"));
        }
        if system.is_only_simulated() {
            let reason = format!("the nodes of system '{system_name}' run only in the simulator");
            return (name != SIM).then_some((reason, "leave --cluster out"));
        }
        if name == SIM && system.core().is_none() {
            let reason = format!(
                "system '{system_name}' cannot be simulated: its programs run in real time only"
            );
            return Some((
                reason,
                "use --cluster process or --cluster docker, or try --cluster virtual",
            ));
        }
        let folder = system.programs().and_then(Foreign::folder);
        let needs_containers = folder.is_some_and(|it| it.needs_containers());
        if needs_containers && !matches!(self.driver, Driver::Containers) {
            let reason =
                format!("system '{system_name}' has [group.container], so it needs containers");
            return Some((reason, "use --cluster docker"));
        }
        let reason = system.programs().and_then(Foreign::not_in_containers);
        if let Some(reason) = reason.filter(|_| matches!(self.driver, Driver::Containers)) {
            let reason = format!("system '{system_name}' cannot run in containers: {reason}");
            return Some((
                reason,
                if needs_containers {
                    "see `tribunal help containers`"
                } else {
                    "use --cluster process"
                },
            ));
        }
        if self.has_pods() && system.programs().and_then(Foreign::existing).is_some() {
            let reason = format!("system '{system_name}' names its nodes in [[node]]");
            return Some((reason, "write [ports] instead, and name the pods with --selector"));
        }
        if (self.has_hosts() || self.has_pods())
            && system.programs().and_then(Foreign::messages).is_some()
        {
            let reason = format!(
                "the nodes of system '{system_name}' use standard input and output, not a network"
            );
            return Some((reason, "use --cluster process"));
        }
        if self.is_virtual() {
            return world::refuses(system);
        }
        let programs = system.programs().filter(|_| matches!(self.driver, Driver::Namespaces))?;
        let reason = match (programs.existing(), programs.messages()) {
            (Some(_), _) => "somebody else started its nodes",
            (_, Some(_)) => "its nodes use standard input and output, not a network",
            (None, None) => return None,
        };
        let reason = format!("system '{system_name}' cannot run in namespaces: {reason}");
        Some((reason, "use --cluster process"))
    }
}

fn simulated_medium(plan: &Plan, _system: &dyn SystemUnderTest) -> Medium {
    let conditions = Conditions::read(&plan.options);
    match conditions.is_ok_and(|conditions| conditions.transport == Transport::Datagram) {
        true => Medium::Packets,
        false => Medium::Streams,
    }
}

#[cfg(test)]
mod tests {
    use tribunal_cluster::SpecFn;
    use tribunal_history::{Claim, Object, Promise};
    use tribunal_nodes::NodeCount;
    use tribunal_systems::{Callers, System};

    use super::*;

    #[derive(Debug)]
    struct Unstarted;

    impl Foreign for Unstarted {
        fn spec(&self, _plan: &Plan) -> Box<SpecFn> {
            unreachable!("no node is started")
        }

        fn callers(&self, _plan: &Plan, _object: Object) -> Arc<dyn Callers> {
            unreachable!("no client is made")
        }

        fn claim(&self) -> Claim {
            Claim::one(Vec::new(), Promise::Linearizable)
        }
    }

    #[test]
    fn a_foreign_system_runs_live_and_is_not_simulated() {
        let nodes = NodeCount { min: 1, max: 3, default: 3 };
        let objects = &[Object::Register];
        let system = System::foreign(("other", "other programs"), nodes, objects, &Unstarted);
        let refusals = CLUSTERS.iter().filter_map(|it| Some((it.name, it.refuses(&system)?.0)));
        let reason = "system 'other' cannot be simulated: its programs run in real time only";
        assert_eq!(refusals.collect::<Vec<_>>(), [(SIM, reason.to_owned())]);
        assert!(system.core().is_none() && system.bugs().is_empty());
    }
}
