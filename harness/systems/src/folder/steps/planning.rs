//! Steps and order of start for the nodes of one run.

use tribunal_cluster::NodeContext;
use tribunal_cluster::commands::{Moment, Step, Steps};
use tribunal_history::{NodeId, Plan};

use crate::FolderSystem;
use crate::folder::command::Command;
use crate::folder::description::Ready;
use crate::folder::example_context::example_context;
use crate::folder::file::On;
use crate::folder::groups::members;
use crate::folder::shared;
use crate::program::command_line;

impl FolderSystem {
    /// Steps of a run; `None` if it has none, and all nodes start at once.
    pub fn steps(&self, plan: &Plan) -> Option<Steps> {
        let (groups, steps) = (&self.described.groups, self.steps_of_nodes(plan, true));
        let tests = self.tests(plan, true);
        if steps.is_empty()
            && tests.is_empty()
            && self.described.uses_of_shared() == 0
            && self.described.order.is_plain()
        {
            return None;
        }
        let mut stages = self.described.order.stages.clone();
        for (stage, nodes) in stages.iter_mut().zip(members(groups, plan.nodes)) {
            stage.nodes = nodes;
        }
        Some(Steps {
            steps,
            stages,
            tests,
            shared_files: shared::files(),
            start_timeout: self.described.start_timeout.to_duration(),
        })
    }

    /// Names of the `check` steps for the other nodes of a group that has only one.
    pub(in crate::folder) fn checks_without_node(&self, plan: &Plan) -> Vec<String> {
        let members = members(&self.described.groups, plan.nodes);
        let checks = self.described.steps.iter().filter(|it| matches!(it.moment, Moment::Check(_)));
        let idle = checks.filter(|it| it.on == On::Others && members[it.group].len() == 1);
        idle.map(|it| it.name.clone()).collect()
    }

    fn steps_of_nodes(&self, plan: &Plan, with_environment: bool) -> Vec<Step> {
        let (members, mut steps) = (members(&self.described.groups, plan.nodes), Vec::new());
        let mut add = |name: &str, nodes: &[NodeId], moment, command: Command| {
            let command = self.command_fn(plan, command, with_environment);
            let command = shared::with_modules(command, self.runs_elsewhere(plan));
            for &node in nodes {
                steps.push(Step { name: name.into(), node, moment, command: command.clone() });
            }
        };
        for process in &self.described.processes {
            if let Ready::Command(command) = &process.ready {
                let command = Command { env: process.env.clone(), ..command.clone() };
                add("ready", &members[process.group], Moment::Probe, command);
            }
        }
        for (index, job) in self.described.jobs.iter().enumerate() {
            let moment = Moment::Ready(self.described.order.of_job(index));
            add(&job.name, &[NodeId(1)], moment, job.command.clone());
        }
        for step in &self.described.steps {
            let all = &members[step.group][..];
            let nodes = match step.on {
                On::All => all,
                On::First => &all[..1],
                On::Others => &all[1..],
            };
            add(&step.name, nodes, step.moment, step.command.clone());
        }
        steps
    }

    /// The order of start and the steps, with example addresses and without secrets.
    pub(in crate::folder) fn step_lines(&self, plan: &Plan) -> Vec<String> {
        let (groups, mut lines) = (&self.described.groups, self.described.order.lines());
        let context = example_context(&self.described.ports, plan.nodes);
        for Step { name, node, moment, command } in self.steps_of_nodes(plan, false) {
            let when = match moment {
                Moment::Probe => name,
                Moment::AfterStart => format!("step {name}, after each start"),
                Moment::BeforeStart => format!("step {name}, before the start"),
                Moment::Ready(stage) if stage > groups.len() => {
                    let job = command(&context);
                    let program = job.program.to_str().filter(|it| !it.is_empty());
                    let line = command_line(program.unwrap_or("ENTRYPOINT"), &job.args);
                    lines.push(format!("job {name}  {line}"));
                    continue;
                }
                Moment::Ready(stage) => {
                    let group = groups.get(stage).map_or("the cluster", |group| &group.name);
                    format!("step {name}, when {group} is ready")
                }
                Moment::Healed => format!("step {name}, after the last heal"),
                Moment::Check(_) => format!("step {name}, a check"),
                Moment::AfterRun => format!("step {name}, after the run"),
            };
            let command = command(&NodeContext { node, ..context.clone() });
            let place = if command.outside.is_some() { ", outside" } else { "" };
            let line = command_line(&command.program.to_string_lossy(), &command.args);
            lines.push(format!("{node}  {when}{place}: {line}"));
        }
        lines
    }
}
