//! Programs written for Maelstrom: nodes that exchange messages as lines of JSON on standard input
//! and output. docs/maelstrom.md describes them for users.

mod callers;
mod command;
mod introduction;
mod kafka;
mod request;
mod services;
mod topology;
mod workload;

use std::collections::BTreeMap;
use std::sync::Arc;

use tribunal_cluster::{
    Control, MessageLatency, MessageNetwork, NodeContext, NodeSpec, PROTOCOL_ERROR, Probe, SpecFn,
};
use tribunal_history::{
    Claim, ClaimLevel, Digest, FaultFamily, Nanos, NodeId, Object, Plan, PlannedFault, Promise,
    UserMix,
};
use tribunal_nodes::NodeCount;

use self::callers::MaelstromCallers;
use self::command::NodeCommand;
pub use self::command::maelstrom_words;
use self::topology::Topology;
use self::workload::{MaelstromWorkload, WORKLOADS};
use crate::System;
use crate::folder::FolderError;
use crate::foreign::{Callers, Foreign};

/// Beginning of a value of `--system` that names a program written for Maelstrom.
const PREFIX: &str = "maelstrom:";

/// Name of the system in plans and reports.
pub const MAELSTROM: &str = "maelstrom";

/// Time limit for starting the nodes. Interpreters and virtual machines start slowly.
const START_TIMEOUT: Nanos = Nanos::from_secs(30);

/// The command line in a value of `--system`, if it names a program for Maelstrom.
pub fn maelstrom_command(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX)
}

/// Value of `--system` for a program.
pub fn maelstrom_name(command: &str) -> String {
    format!("{PREFIX}{command}")
}

/// Option that says whose rules conduct a run: `tribunal` or `maelstrom`.
const RULES_OPTION: &str = "rules";

/// Whether a plan asks for Maelstrom's rules for faults and final reads.
#[doc(hidden)]
pub fn has_maelstrom_rules(plan: &Plan) -> bool {
    plan.system == MAELSTROM && plan.options.get(RULES_OPTION).is_some_and(|it| it == MAELSTROM)
}

/// Names of the workloads for programs written for Maelstrom.
pub fn maelstrom_workloads() -> Vec<&'static str> {
    WORKLOADS.iter().map(|workload| workload.name).collect()
}

/// System whose nodes run this program, for one workload.
///
/// The result lives until the program ends, like the built-in systems.
///
/// # Errors
/// If the program does not exist or cannot be executed, or no workload has this name.
pub fn load_maelstrom(command: &str, workload: &str) -> Result<&'static System, FolderError> {
    let command = NodeCommand::parse(command)?;
    let found = WORKLOADS.iter().find(|known| known.name == workload);
    let workload = found.ok_or_else(|| FolderError {
        path: workload.into(),
        line: None,
        message: "there is no such workload for Maelstrom's protocol".into(),
        help: format!("choose one of: {}", maelstrom_workloads().join(", ")),
    })?;
    let mut options = vec![(topology::OPTION.to_owned(), Topology::DEFAULT.to_owned())];
    options.extend(MessageLatency::OPTIONS.map(|(name, value)| (name.into(), value.into())));
    options.push((RULES_OPTION.to_owned(), "tribunal".to_owned()));
    let system = MaelstromSystem {
        command,
        workload,
        own_workloads: vec![(workload.name.to_owned(), workload.mix())],
        fatal_texts: vec![PROTOCOL_ERROR.to_owned()],
        options,
    };
    Ok(Box::leak(Box::new(System::foreign(
        (MAELSTROM, "a program that speaks Maelstrom's protocol"),
        NodeCount { min: 1, max: 64, default: 5 },
        Object::ALL,
        Box::leak(Box::new(system)),
    ))))
}

/// Claim with this promise under every fault: the user chooses those that the program should
/// survive.
fn claim(promise: Promise, object: Object) -> Claim {
    let mut claim = Claim::one(FaultFamily::ALL.to_vec(), promise);
    // Checkers of sets and counters judge the end, but no read may return what nobody wrote.
    if promise == Promise::NothingLost && object != Object::Log {
        claim.rungs.push(ClaimLevel::new(FaultFamily::ALL.to_vec(), Promise::NothingInvented));
    }
    claim
}

/// Name of a node in messages. Maelstrom counts from 0.
fn name_of(node: NodeId) -> String {
    format!("n{}", node.slot())
}

const NETWORK: MessageNetwork = MessageNetwork { name: name_of, services: services::all };

#[derive(Debug)]
struct MaelstromSystem {
    command: NodeCommand,
    workload: &'static MaelstromWorkload,
    own_workloads: Vec<(String, UserMix)>,
    fatal_texts: Vec<String>,
    options: Vec<(String, String)>,
}

impl Foreign for MaelstromSystem {
    fn spec(&self, plan: &Plan) -> Box<SpecFn> {
        let NodeCommand { program, args, .. } = self.command.clone();
        let topology = plan.options.get(topology::OPTION).map_or(Topology::DEFAULT, String::as_str);
        let topology = Topology::find(topology).unwrap_or_default();
        let has_topology = self.workload.name == "broadcast";
        let next_ids: Vec<_> = (0..plan.nodes).map(|_| Arc::new(1.into())).collect();
        Box::new(move |context: &NodeContext| {
            let next_id = next_ids.get(context.node.slot()).cloned().unwrap_or_default();
            let neighbours = has_topology.then(|| topology.message(context.nodes));
            NodeSpec {
                program: program.clone(),
                args: args.clone(),
                env: Vec::new(),
                files: Vec::new(),
                ready: Probe::Question(introduction::question(context, neighbours, next_id)),
                host_exits: Vec::new(),
                control: Control::None,
                companions: Vec::new(),
                has_children: true,
                secrets: Vec::new(),
            }
        })
    }

    fn callers(&self, plan: &Plan, _object: Object) -> Arc<dyn Callers> {
        Arc::new(MaelstromCallers::new(self.workload, plan.nodes))
    }

    fn claim(&self) -> Claim {
        claim(self.workload.promise, self.workload.object)
    }

    fn claim_of(&self, plan: &Plan) -> Claim {
        // For callers without the runner, which also knows lists and levels that are no promise.
        let chosen = plan.options.get("consistency-model").and_then(|name| name.parse().ok());
        let chosen = chosen.filter(|_| self.workload.promise == Promise::StrictSerializable);
        claim(chosen.unwrap_or(self.workload.promise), self.workload.object)
    }

    fn messages(&self) -> Option<MessageNetwork> {
        Some(NETWORK)
    }

    fn start_timeout(&self) -> Nanos {
        START_TIMEOUT
    }

    fn fatal_texts(&self) -> &[String] {
        &self.fatal_texts
    }

    fn options(&self) -> &[(String, String)] {
        &self.options
    }

    fn refuses_option(&self, name: &str, value: &str) -> Option<String> {
        if let Err(reason) = MessageLatency::default().with(name, value) {
            return Some(reason);
        }
        if name == RULES_OPTION && !["tribunal", MAELSTROM].contains(&value) {
            return Some("it is tribunal or maelstrom".to_owned());
        }
        let is_wrong = name == topology::OPTION && Topology::find(value).is_none();
        is_wrong.then(|| "it is grid, line, tree, tree2, tree3, tree4 or total".to_owned())
    }

    fn workloads(&self) -> Option<&[String]> {
        // The system serves only the workload that it defines itself.
        Some(&[])
    }

    fn own_workloads(&self) -> &[(String, UserMix)] {
        &self.own_workloads
    }

    fn digest(&self) -> Option<Digest> {
        Some(self.command.digest)
    }

    fn not_in_containers(&self) -> Option<&'static str> {
        Some("a node of Maelstrom's protocol has no network of its own")
    }

    fn default_nemesis(&self, nodes: u16) -> &'static str {
        // Few programs written for Maelstrom store their state on disk, so a kill would lose it.
        if nodes == 1 { "none" } else { "partition" }
    }

    fn used_programs(&self, _: &Plan) -> Vec<String> {
        vec![self.command.program.display().to_string()]
    }

    fn commands(&self, plan: &Plan) -> Vec<String> {
        let line = self.command.line();
        NodeId::all(plan.nodes)
            .map(|node| format!("{node}  {line}   ({} in messages)", name_of(node)))
            .collect()
    }

    fn refuses(&self, fault: &PlannedFault) -> Option<&'static str> {
        match fault.family {
            FaultFamily::Clock => Some("its nodes use the clocks of this machine"),
            FaultFamily::Power => Some("its nodes write to the disk of this machine"),
            FaultFamily::Membership => Some("its list of nodes does not change"),
            _ => None,
        }
    }
}

/// Neighbours of each node, by name.
type Neighbours = BTreeMap<String, Vec<String>>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_and_workloads_are_checked() {
        let error = load_maelstrom("./no-such-program", "echo").unwrap_err();
        assert!(error.message.contains("no such file"), "{error}");
        let error = load_maelstrom("true", "txn").unwrap_err();
        assert!(error.help.contains("broadcast, g-set"), "{error:?}");
        let system = load_maelstrom("true", "echo").unwrap();
        assert_eq!((system.name, system.nodes.default), (MAELSTROM, 5));
        assert!(system.programs().unwrap().messages().is_some());
    }
}
