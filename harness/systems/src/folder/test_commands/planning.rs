//! Test commands of one run.

use tribunal_cluster::NodeContext;
use tribunal_cluster::commands::{TestCommand, TestPhase};
use tribunal_history::{Function, Nanos, NodeId, Plan};

use super::{CommandTime, FolderTest};
use crate::FolderSystem;
use crate::folder::example_context::example_context;
use crate::folder::groups::members;
use crate::folder::shared::with_modules;
use crate::program::command_line;

/// Command of the load, as its generator needs it.
#[derive(Clone, Copy, Debug)]
pub struct LoadCommand {
    /// Function of its operations, which has the command's name.
    pub function: Function,
    /// Rule for repeating it, and for other commands beside it.
    pub when: CommandTime,
    /// Number of copies that may run at once.
    pub copies: u32,
    /// Time after which it is killed.
    pub within: Nanos,
}

impl FolderSystem {
    /// Commands of a run. Beside a client, these are only those before and after the load.
    fn tests_of(&self, plan: &Plan) -> Vec<&FolderTest> {
        let all = &self.described.tests;
        let is_load = all.iter().any(|it| it.workload() == Some(&plan.workload));
        let alternatives: Vec<_> = all.iter().filter(|it| it.is_alternative).collect();
        let chosen = plan.seed.child("first command").random().pick(&alternatives);
        let takes_part = |test: &&FolderTest| {
            (is_load || test.when.phase() != TestPhase::Load)
                && test.workload().is_none_or(|name| name == plan.workload)
                && (!test.is_alternative || chosen.is_some_and(|it| it.name == test.name))
        };
        all.iter().filter(takes_part).collect()
    }

    /// Sentences on the commands and checks that a run leaves out.
    #[doc(hidden)]
    pub fn omissions(&self, plan: &Plan) -> Vec<String> {
        let own = self.tests_of(plan);
        let undrawn = self.described.tests.iter().filter(|it| it.is_alternative);
        let undrawn = undrawn.filter(|test| own.iter().all(|it| it.name != test.name));
        // In a load of commands, their checker names the others.
        let has_client = self.load_commands(plan).is_empty();
        let of_other_workloads = if has_client { self.omitted_commands(plan) } else { Vec::new() };
        let omitted = [
            ("commands", of_other_workloads, "choose them with --workload"),
            ("commands", undrawn.map(|it| it.name.clone()).collect(), "other seeds draw them"),
            ("checks", self.checks_without_node(plan), "they need more --nodes"),
        ];
        let omitted = omitted.into_iter().filter(|(_, names, _)| !names.is_empty());
        let sentence = |(kind, names, advice): (_, Vec<String>, _)| {
            format!("these {kind} did not run: {}; {advice}", names.join(", "))
        };
        omitted.map(sentence).collect()
    }

    /// Names of the commands that belong to other workloads than the plan's.
    pub(in crate::folder) fn omitted_commands(&self, plan: &Plan) -> Vec<String> {
        let own = self.tests_of(plan);
        let loads = self.described.tests.iter().filter(|it| it.when.phase() == TestPhase::Load);
        let names = loads.map(|it| it.name.clone());
        names.filter(|name| own.iter().all(|it| it.name != *name)).collect()
    }

    /// Commands of the load; none if the plan's workload is a client's.
    #[doc(hidden)]
    pub fn load_commands(&self, plan: &Plan) -> Vec<LoadCommand> {
        let load = self.tests_of(plan).into_iter().filter(|it| it.when.phase() == TestPhase::Load);
        let planned = |test: &FolderTest| LoadCommand {
            function: Function::named(&test.name),
            when: test.when,
            copies: test.copies,
            within: test.command.within,
        };
        load.map(planned).collect()
    }

    pub(in crate::folder) fn tests(&self, plan: &Plan, with_environment: bool) -> Vec<TestCommand> {
        let members = members(&self.described.groups, plan.nodes);
        let serving = self.described.groups.iter().zip(&members).filter(|it| it.0.serves);
        let serving: Vec<NodeId> = serving.flat_map(|it| it.1.clone()).collect();
        let planned = |test: &FolderTest| TestCommand {
            name: test.name.clone(),
            phase: test.when.phase(),
            command: with_modules(
                self.command_fn(plan, test.command.clone(), with_environment),
                self.runs_elsewhere(plan),
            ),
            home: test.group.map(|group| members[group][0]),
            serving: serving.clone(),
            statuses: test.statuses.clone(),
            seed: plan.seed.child("commands").child(&test.name),
        };
        self.tests_of(plan).into_iter().map(planned).collect()
    }

    /// Commands of a run, with example addresses and without secrets.
    pub(in crate::folder) fn test_lines(&self, plan: &Plan) -> Vec<String> {
        let context = example_context(&self.described.ports, plan.nodes);
        let line = |test: TestCommand| {
            let node = test.home.unwrap_or(test.serving[0]);
            let command = (test.command)(&NodeContext { node, ..context.clone() });
            let when = match test.phase {
                TestPhase::Before => "before the faults",
                TestPhase::Load => "under faults",
                TestPhase::After => "after the recovery",
            };
            let place = test.home.map(|node| format!(", at {node}")).unwrap_or_default();
            let line = command_line(&command.program.to_string_lossy(), &command.args);
            format!("command {}, {when}{place}: {line}", test.name)
        };
        self.tests(plan, false).into_iter().map(line).collect()
    }
}
