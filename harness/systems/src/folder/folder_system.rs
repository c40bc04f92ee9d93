//! System that a folder describes, as the harness sees it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tribunal_cluster::commands::Moment;
use tribunal_cluster::launching::SYSTEM_COPY;
use tribunal_cluster::{Control, ExistingNodes, NodeSpec, SpecFn, SystemImage, SystemPorts};
use tribunal_history::{Claim, Digest, Nanos, NodeId, Object, Plan, TestFile, UserMix};

use super::claim::Level;
use super::description::{Client, Description};
use super::example_context::example_context;
use super::new_keys::NewKeys;
use super::node_spec::{node_spec, secrets};
use super::steps::Step;
use super::template::{Template, Values};
use super::test_commands::CommandCallers;
use super::workloads::{WorkloadCommands, WorkloadPrograms};
use super::{FILES_MAX, copied_files, groups};
use crate::foreign::{Callers, Foreign, usual_nemesis};
use crate::json_client::{ClientProgram, JsonCallers, role_source};

/// Path in a container to the copy of the system's folder, if `system.toml` specifies an image.
const HERE_IN_CONTAINER: &str = "/system";

/// System that a folder describes.
#[derive(Clone, Debug)]
pub struct FolderSystem {
    pub(super) described: Arc<Description>,
    /// Absolute path of the folder.
    pub(super) here: PathBuf,
    /// Digest of the folder's files; `None` for a system that is part of this program.
    digest: Option<Digest>,
}

impl FolderSystem {
    pub(super) fn new(
        described: Description,
        here: PathBuf,
        digest: Option<Digest>,
    ) -> FolderSystem {
        FolderSystem { described: Arc::new(described), here, digest }
    }

    /// Inputs of a run of this plan that the plan has no place for.
    pub fn test_file(&self, plan: &Plan) -> TestFile {
        let mut test = TestFile::default();
        test.groups = groups::stored(&self.described.groups, plan.nodes);
        let levels = self.levels(plan);
        test.claimed = levels.iter().map(|it| (it.among(&levels), it.own.clone())).collect();
        test.terms.is_strict = levels.iter().any(|it| it.is_strict);
        let mut listed = levels.iter().flat_map(|it| &it.own);
        test.terms.minority_of =
            listed.any(|name| name == TestFile::POWER_OF_MINORITY).then_some(plan.nodes);
        test
    }

    /// Patterns of files outside the data directory that are no data.
    #[doc(hidden)]
    pub fn not_data(&self) -> &[String] {
        &self.described.not_data
    }

    /// Whether the system's runs share nothing; `None` if the folder does not say.
    #[doc(hidden)]
    pub fn allows_parallel_runs(&self) -> Option<bool> {
        self.described.parallel
    }

    /// Whether the folder says which numbers of nodes the system supports.
    #[doc(hidden)]
    pub fn states_nodes(&self) -> bool {
        self.described.states_nodes
    }

    /// Levels of the claim that apply to a plan.
    fn levels(&self, plan: &Plan) -> Vec<&Level> {
        let values = self.option_values(plan);
        let holds = |level: &&Level| {
            level.is_about(&plan.workload) && level.options.iter().all(|it| values.contains(it))
        };
        self.described.claim.iter().filter(holds).collect()
    }

    /// Absolute path of the folder.
    #[doc(hidden)]
    pub fn path(&self) -> &std::path::Path {
        &self.here
    }

    /// Programs of the plan's workload; `None` if it has none.
    pub fn workload_programs(&self, plan: &Plan) -> Option<WorkloadPrograms> {
        let commands = self.load_commands(plan);
        if !commands.is_empty() {
            return Some(WorkloadPrograms {
                has_own_object: true,
                commands,
                omitted_commands: self.omitted_commands(plan),
                ..WorkloadPrograms::default()
            });
        }
        let commands = self.workload_commands(&plan.workload)?;
        let fill = |text: &Template| self.fill_for_client(text, plan, true);
        Some(commands.programs(&fill, &self.here, &secrets(&self.described)))
    }

    fn workload_commands(&self, workload: &str) -> Option<&WorkloadCommands> {
        self.described.workload_commands.iter().find(|it| it.name == workload)
    }

    /// Value of each option: from the plan or, if the plan does not set it, the default.
    pub(super) fn option_values(&self, plan: &Plan) -> Vec<(String, String)> {
        let value = |(name, default): &(String, String)| {
            (name.clone(), plan.options.get(name).unwrap_or(default).clone())
        };
        self.described.options.iter().map(value).collect()
    }

    /// Whether the nodes run in containers whose image the system names.
    pub(super) fn uses_image(&self, plan: &Plan) -> bool {
        plan.cluster == "docker" && self.described.groups.iter().all(|it| it.image.is_some())
    }

    /// Whether the programs of the nodes are in an image or on other machines.
    #[doc(hidden)]
    pub fn runs_elsewhere(&self, plan: &Plan) -> bool {
        self.uses_image(plan) || self.is_remote(plan)
    }

    /// Whether agents on other machines start the nodes.
    fn is_remote(&self, plan: &Plan) -> bool {
        matches!(&*plan.cluster, "ssh" | "kubernetes") && !self.described.processes.is_empty()
    }

    /// Files that the machines of the nodes need, each with its path from the parent of the copy.
    ///
    /// # Errors
    /// Returns the reason if there are too many.
    pub fn uploads(&self, plan: &Plan) -> Result<Vec<(PathBuf, PathBuf)>, String> {
        if !self.is_remote(plan) || self.digest.is_none() || !self.needs_folder(true) {
            return Ok(Vec::new());
        }
        let mut files = self.copied_to(SYSTEM_COPY.as_ref());
        // Systems share scripts with their neighbours.
        for text in self.uses_of_folder(true) {
            let Some(name) = text.trim_start_matches('/').strip_prefix("../") else { continue };
            let file = (self.here.with_file_name(name), PathBuf::from(name));
            let is_plain = name.split('/').all(|part| !part.is_empty() && !part.starts_with('.'));
            let is_free = !file.1.starts_with("data") && !file.1.starts_with(SYSTEM_COPY);
            if is_plain && is_free && file.0.is_file() && !files.contains(&file) {
                files.push(file);
            }
        }
        match files.len() < FILES_MAX {
            true => Ok(files),
            false => Err(format!("{} has 1,000 files or more", self.here.display())),
        }
    }

    /// An image, with the files of the folder if the nodes need them.
    pub(super) fn image_named(&self, name: String) -> SystemImage {
        let files = self.nodes_need_folder().then(|| self.copied_to(HERE_IN_CONTAINER.as_ref()));
        SystemImage { name, files: files.unwrap_or_default() }
    }

    /// Files of the folder, each with its path in a copy.
    fn copied_to(&self, copy: &Path) -> Vec<(PathBuf, PathBuf)> {
        let target = |source: PathBuf| {
            let inner = source.strip_prefix(&self.here).unwrap_or(&source).to_path_buf();
            (source, copy.join(inner))
        };
        copied_files(&self.here).into_iter().map(target).collect()
    }

    /// Folder of `system.toml`, as the nodes see it.
    pub(super) fn folder_seen_by_nodes(&self, plan: &Plan) -> PathBuf {
        if self.is_remote(plan) {
            return SYSTEM_COPY.into();
        }
        if self.uses_image(plan) { HERE_IN_CONTAINER.into() } else { self.here.clone() }
    }

    /// Whether the nodes read files of the folder, or run a program there.
    fn nodes_need_folder(&self) -> bool {
        // Without an image, commands run outside.
        self.needs_folder(self.described.groups.iter().any(|group| group.image.is_some()))
    }

    fn needs_folder(&self, with_commands: bool) -> bool {
        !self.uses_of_folder(with_commands).is_empty()
    }

    /// Relative programs of the nodes, and the text after each of their `{here}`.
    fn uses_of_folder(&self, with_commands: bool) -> Vec<&str> {
        let Description { processes, files, lists, .. } = &*self.described;
        let commands: Vec<_> =
            self.described.commands().filter(|it| with_commands && !it.is_outside).collect();
        let programs = processes.iter().map(|process| &process.program);
        let programs = programs.chain(commands.iter().map(|it| &it.program));
        let args = processes.iter().flat_map(|process| &process.args);
        let args = args.chain(commands.iter().flat_map(|it| it.texts()));
        let env = processes.iter().flat_map(|process| &process.env).map(|(_, text)| text);
        let texts = files.iter().map(|file| &file.text);
        let parts = lists.values().flat_map(|list| std::iter::once(&list.each).chain(&list.mine));
        let all = programs.clone().chain(args).chain(env).chain(texts).chain(parts);
        let is_relative = |name: &&str| name.contains('/') && !name.starts_with('/');
        let relative = programs.filter_map(Template::as_text).filter(is_relative);
        all.flat_map(Template::after_here).chain(relative).collect()
    }

    /// Whether the client is a program of the user, and not built in.
    pub fn has_client_program(&self) -> bool {
        matches!(self.described.client, Client::Program { .. })
    }

    /// Text for a program that belongs to no node.
    pub(super) fn fill_for_client(
        &self,
        text: &Template,
        plan: &Plan,
        with_environment: bool,
    ) -> String {
        let context = example_context(&self.described.ports, plan.nodes);
        let options = self.option_values(plan);
        let values = Values {
            here: &self.here,
            context: &context,
            node: NodeId(1),
            lists: &BTreeMap::new(),
            groups: &self.described.groups,
            options: &options,
            with_environment,
        };
        text.fill(&values)
    }

    /// Program of the clients; `None` if the client is built in. `with_environment` replaces
    /// environment variables by their values, which may be secret.
    pub(super) fn client_program(
        &self,
        plan: &Plan,
        with_environment: bool,
    ) -> Option<ClientProgram> {
        let Client::Program { program, args, env, setup, .. } = &self.described.client else {
            return None;
        };
        let fill = |text: &Template| self.fill_for_client(text, plan, with_environment);
        Some(ClientProgram {
            program: fill(program),
            args: args.iter().map(fill).collect(),
            env: env.iter().map(|(name, text)| (name.clone(), fill(text))).collect(),
            folder: self.here.clone(),
            workload: plan.workload.clone(),
            options: self.option_values(plan),
            has_own_object: self
                .workload_commands(&plan.workload)
                .is_some_and(|it| it.has_own_object),
            clients: plan.concurrency,
            operation_timeout: plan.operation_timeout,
            has_setup: *setup,
            secrets: secrets(&self.described),
        })
    }
}

impl Foreign for FolderSystem {
    fn folder(&self) -> Option<&FolderSystem> {
        Some(self)
    }

    fn spec(&self, plan: &Plan) -> Box<SpecFn> {
        let described = Arc::clone(&self.described);
        let (here, is_elsewhere) = (self.folder_seen_by_nodes(plan), self.runs_elsewhere(plan));
        let options = self.option_values(plan);
        let control = match &self.described.client {
            Client::Builtin(client) => Control::Roles(client.role_source(self.login(plan))),
            Client::Program { roles: true, .. } => {
                let program = self.client_program(plan, true);
                program.map_or(Control::None, |program| Control::Roles(role_source(program)))
            }
            Client::None | Client::Program { roles: false, .. } => Control::None,
        };
        let in_container = plan.cluster == "docker";
        Box::new(move |context| {
            let values = Values {
                here: &here,
                context,
                node: context.node,
                lists: &described.lists,
                groups: &described.groups,
                options: &options,
                with_environment: true,
            };
            NodeSpec {
                control: groups::control(&control, &values, in_container),
                ..node_spec(&described, &values, is_elsewhere)
            }
        })
    }

    fn callers(&self, plan: &Plan, object: Object) -> Arc<dyn Callers> {
        if !self.load_commands(plan).is_empty() {
            return Arc::new(CommandCallers::default());
        }
        let callers: Arc<dyn Callers> =
            match (&self.described.client, self.client_program(plan, true)) {
                (Client::Builtin(client), _) => {
                    client.callers(object, &self.option_values(plan), self.login(plan))
                }
                (_, Some(program)) => Arc::new(JsonCallers::new(program)),
                (Client::None, None) => Arc::new(CommandCallers::default()),
                (Client::Program { .. }, None) => unreachable!("this client is a program"),
            };
        if self.described.has_new_keys() { Arc::new(NewKeys::of(callers)) } else { callers }
    }

    fn claim(&self) -> Claim {
        Claim { rungs: self.described.claim.iter().map(|it| it.level.clone()).collect() }
    }

    fn claim_about(&self, workload: &str) -> Claim {
        let levels = self.described.claim.iter().filter(|level| level.is_about(workload));
        Claim { rungs: levels.map(|it| it.level.clone()).collect() }
    }

    fn claim_of(&self, plan: &Plan) -> Claim {
        let levels = self.levels(plan);
        Claim { rungs: levels.iter().map(|it| it.among(&levels)).collect() }
    }

    fn ports(&self) -> Option<SystemPorts> {
        self.described.existing.is_empty().then(|| self.described.ports.clone())
    }

    fn existing(&self) -> Option<ExistingNodes> {
        let existing = &self.described.existing;
        (!existing.is_empty()).then(|| existing.clone())
    }

    fn default_nemesis(&self, nodes: u16) -> &'static str {
        let commands = || self.described.existing.iter().map(|(_, commands)| commands);
        if self.described.is_in_pods && nodes > 1 {
            // Few pods allow kills.
            "partition"
        } else if self.described.existing.is_empty() {
            usual_nemesis(nodes)
        } else if commands().any(|it| it.kill.is_some()) {
            "kill"
        } else if commands().any(|it| it.pause.is_some()) {
            "pause"
        } else {
            "none"
        }
    }

    fn image(&self) -> Option<SystemImage> {
        self.described.image.clone().map(|name| self.image_named(name))
    }

    fn start_timeout(&self) -> Nanos {
        self.described.start_timeout
    }

    fn times(&self) -> crate::SystemTimes {
        self.described.times
    }

    fn prepares_clients(&self) -> bool {
        true
    }

    fn fatal_texts(&self) -> &[String] {
        &self.described.fatal
    }

    fn options(&self) -> &[(String, String)] {
        &self.described.options
    }

    fn workloads(&self) -> Option<&[String]> {
        Some(&self.described.workloads)
    }

    fn own_workloads(&self) -> &[(String, UserMix)] {
        &self.described.own_workloads
    }

    fn digest(&self) -> Option<Digest> {
        self.digest
    }

    fn default_cluster(&self) -> Option<&str> {
        self.described.cluster.as_deref()
    }

    fn tells_roles(&self) -> bool {
        !matches!(self.described.client, Client::None | Client::Program { roles: false, .. })
    }

    fn reaches_private_networks(&self) -> bool {
        true
    }

    fn not_in_containers(&self) -> Option<&'static str> {
        if !self.described.existing.is_empty() {
            return Some("somebody else started its nodes");
        }
        let prepares = |it: &Step| it.moment == Moment::BeforeStart && !it.command.is_outside;
        if self.described.steps.iter().any(prepares) && self.described.groups[0].image.is_none() {
            return Some("its steps before the start need an `image` with their programs");
        }
        if self.described.processes.len() > self.described.groups.len() {
            return Some("its nodes have several processes, and a container runs one");
        }
        let client = &self.described.ports.client;
        let mut serving = self.described.groups.iter().filter(|it| it.serves);
        if serving.any(|it| it.role_port.is_some() && it.role_port != it.port(client)) {
            return Some(
                "a group that serves has a `role-port` other than the port of its clients",
            );
        }
        let images = self.described.groups.iter().filter(|it| it.image.is_some()).count();
        if (1..self.described.groups.len()).contains(&images) {
            return Some("only some of its groups have an `image`");
        }
        if !self.nodes_need_folder() {
            return None;
        }
        if images == 0 {
            return Some("system.toml names no image (see `tribunal help own-system`, Containers)");
        }
        let is_large = copied_files(&self.here).len() >= FILES_MAX;
        is_large.then_some("its folder has 1,000 files or more, and each container gets a copy")
    }

    fn missing_program(&self, plan: &Plan) -> Option<String> {
        // A plan does not say which own faults a run will draw.
        let all: Vec<&str> = self.described.faults.iter().map(|it| &*it.own.name).collect();
        self.missing_program_with(plan, &all)
    }

    fn commands(&self, plan: &Plan) -> Vec<String> {
        self.command_lines(plan)
    }
}

#[cfg(test)]
mod tests;
