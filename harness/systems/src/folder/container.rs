//! `[group.container]`: nodes that run their image as `docker run` would.

mod network;

use std::collections::BTreeMap;
use std::io::Read;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Component, Path, PathBuf};

use serde::Deserialize;
use tribunal_cluster::container::{
    ContainerSettings, ContainerTask, NO_LIMIT, NodeContainer, ParseLimit, is_host_name,
    parse_cpus, parse_memory, parse_pids,
};
use tribunal_history::{Nanos, NodeId, Plan};

use super::FolderSystem;
use super::description::{Description, Place, Reader, Ready};
use super::example_context::example_context;
use super::file::{OptionValue, Text};
use super::problem::FolderError;
use super::spanned::Spanned;
use super::template::{Placeholder, Template, Values};

/// Default time limit for a start. Images often set up a database at their first.
pub(super) const START_TIMEOUT: Nanos = Nanos::from_secs(120);

/// Number of bytes of a secret file that are masked.
const SECRET_BYTES_MAX: u64 = 64 << 10;

/// Settings of a group's containers. A system with this table needs `--cluster docker`.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct ContainerTable {
    /// User of the processes. The default is the image's user.
    user: Option<String>,
    /// Working directory. The default is the image's directory.
    workdir: Option<Text>,
    /// Host name. The default is the node's name.
    hostname: Option<Text>,
    /// Further names by which nodes and jobs find the node. If several nodes share a name, most
    /// programs use the first.
    hosts: Vec<Text>,
    /// With `true` in any table, client programs and outside commands know the host names of all
    /// containers. They then run in a user namespace, without `sudo`. `published` implies it.
    #[serde(rename = "client-hosts")]
    client_hosts: bool,
    /// Further entries of this container's `/etc/hosts`, such as `{ mail = "127.0.0.1" }`.
    #[serde(rename = "extra-hosts")]
    extra_hosts: BTreeMap<String, Spanned<IpAddr>>,
    /// Fixed address by which commands, variables and copied text files name this container. Each
    /// run replaces it there by the real one.
    address: Option<Spanned<Ipv4Addr>>,
    /// For ports of the clients' `localhost`, the port of the first node to which each leads, such
    /// as `{ 29092 = 9092 }`. Client programs then reach only published and named ports.
    pub(super) published: BTreeMap<String, Spanned<u16>>,
    /// Kernel parameters that begin with `net.`.
    sysctls: BTreeMap<String, Spanned<OptionValue>>,
    /// With `false`, an entry point without `args` does not get the command of the image.
    #[serde(rename = "image-command")]
    image_command: Option<bool>,
    /// For each path in the container, the name of a volume. All nodes and jobs that give this name
    /// see the same files. It is new for each run.
    shared: BTreeMap<String, Text>,
    /// Folders that begin each run with the image's content. Power cuts and disk faults act on
    /// them, and on the volumes that the image declares.
    volumes: Vec<Text>,
    /// Folders in memory, which are empty at each start.
    tmpfs: Vec<Text>,
    /// For each path in the container, a file or folder to copy there with its owner and mode,
    /// relative to `system.toml`. At most 64 MiB for a node. The originals never change.
    copy: BTreeMap<String, Text>,
    /// Works like `copy`, and Tribunal also masks the content in what it records.
    secrets: BTreeMap<String, Text>,
    /// For each path in the container, its content. Here and in host names you can use `{node}`,
    /// `{index}`, `{group…}`, `{option.…}` and `{env.…}`.
    texts: BTreeMap<String, Text>,
    /// Memory limit, such as `"2GiB"` or `"unlimited"`, unless `--option container-memory` is
    /// given. The default is 1 GiB.
    memory: Option<Spanned<OptionValue>>,
    /// Processor limit, such as `"0.5"`, unless `--option container-cpus` is given.
    cpus: Option<Spanned<OptionValue>>,
    /// Limit of processes and threads, or `"unlimited"`, unless `--option container-pids` is
    /// given. The default is 512.
    pids: Option<Spanned<OptionValue>>,
    /// Size of `/dev/shm`, such as `"256MiB"`.
    shm: Option<Spanned<OptionValue>>,
    /// Soft and hard resource limits by name, such as `{ nofile = [1024, 4096] }`.
    ulimits: BTreeMap<String, Spanned<Vec<i64>>>,
}

/// Checked content of the table.
#[derive(Clone)]
pub(super) struct Container {
    /// Settings that are the same for all nodes and runs.
    fixed: ContainerSettings,
    hostname: Option<Template>,
    hosts: Vec<Template>,
    texts: Vec<(String, Template)>,
    /// Contents of the secret files.
    pub(super) secrets: Vec<String>,
}

impl std::fmt::Debug for Container {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Container")
    }
}

impl Reader<'_> {
    pub(super) fn group_container(
        &self,
        table: &Spanned<ContainerTable>,
    ) -> Result<Container, FolderError> {
        if self.names.groups[self.group].image.is_none() {
            return Err(self.error(
                table.span(),
                "the container has no image",
                "add `image` to its group",
            ));
        }
        if let Some(address) = &table.get_ref().address
            && self.names.groups[self.group].nodes.max > 1
        {
            let help = "write a [[group]] for each node, and join them with `part-of`";
            return Err(self.error(address.span(), "several nodes cannot have one address", help));
        }
        self.container(table.get_ref())
    }

    pub(super) fn container(&self, table: &ContainerTable) -> Result<Container, FolderError> {
        let mut fixed = self.limits(table)?;
        self.add_network(table, &mut fixed)?;
        fixed.drops_command = table.image_command == Some(false);
        for (path, name) in &table.shared {
            fixed.shared.push((self.inner_path(path, name, &[])?, self.volume_name(name)?));
        }
        let path = |text: &Text| self.inner_path(text.get_ref(), text, &[]);
        fixed.user.clone_from(&table.user);
        fixed.workdir = table.workdir.as_ref().map(path).transpose()?;
        fixed.volumes = table.volumes.iter().map(path).collect::<Result<Vec<_>, _>>()?;
        fixed.tmpfs = table.tmpfs.iter().map(path).collect::<Result<Vec<_>, _>>()?;
        for (target, source) in table.copy.iter().chain(&table.secrets) {
            fixed
                .copies
                .push((self.inner_path(target, source, &fixed.tmpfs)?, self.outer_path(source)?));
        }
        let mut texts = Vec::new();
        for (target, text) in &table.texts {
            texts.push((self.inner_path(target, text, &fixed.tmpfs)?, self.early_text(text)?));
        }
        Ok(Container {
            fixed,
            hostname: table.hostname.as_ref().map(|it| self.host(it)).transpose()?,
            hosts: table.hosts.iter().map(|it| self.host(it)).collect::<Result<Vec<_>, _>>()?,
            texts,
            secrets: table
                .secrets
                .values()
                .map(|it| self.secret(it))
                .collect::<Result<Vec<_>, _>>()?,
        })
    }

    fn volume_name(&self, name: &Text) -> Result<String, FolderError> {
        let text = name.get_ref();
        if is_host_name(text) && !text.trim_matches('.').is_empty() {
            return Ok(text.clone());
        }
        let help = "use letters, digits, '-', '_' and '.'";
        Err(self.error(name.span(), format!("'{text}' is no name of a volume"), help))
    }

    fn limits(&self, table: &ContainerTable) -> Result<ContainerSettings, FolderError> {
        let limit = |value: &Option<Spanned<OptionValue>>, parse: ParseLimit| {
            let Some(value) = value else { return Ok(None) };
            let refuse = |help| self.error(value.span(), "this limit is not possible", help);
            parse(&value.get_ref().to_text()).map(Some).map_err(refuse)
        };
        let liftable = |value: &Option<Spanned<OptionValue>>, parse: ParseLimit| match value {
            Some(it) if it.get_ref().to_text() == "unlimited" => Ok(Some(NO_LIMIT)),
            _ => limit(value, parse),
        };
        let mut settings = ContainerSettings::default();
        settings.memory = liftable(&table.memory, parse_memory)?;
        settings.nano_cpus = limit(&table.cpus, parse_cpus)?;
        settings.pids = liftable(&table.pids, parse_pids)?;
        settings.shm = limit(&table.shm, parse_memory)?;
        for (name, limit) in &table.ulimits {
            let [soft, hard] = limit.get_ref()[..] else {
                return Err(self.error(
                    limit.span(),
                    "a ulimit has two numbers",
                    "write [SOFT, HARD]",
                ));
            };
            settings.ulimits.push((name.clone(), [soft, hard]));
        }
        Ok(settings)
    }

    /// Path in the container that none of the folders in `tmpfs` hides.
    fn inner_path(&self, path: &str, at: &Text, tmpfs: &[String]) -> Result<String, FolderError> {
        if !path.starts_with('/')
            || Path::new(path).components().any(|it| it == Component::ParentDir)
        {
            let message = format!("'{path}' is no path in a container");
            return Err(self.error(at.span(), message, "begin it with '/', and leave out '..'"));
        }
        if let Some(folder) = tmpfs.iter().find(|it| Path::new(path).starts_with(it)) {
            let message = format!("the tmpfs at {folder} would hide {path}");
            return Err(self.error(at.span(), message, "remove this folder from `tmpfs`"));
        }
        Ok(path.into())
    }

    /// Path on this machine, from one that is relative to the system's folder.
    fn outer_path(&self, path: &Text) -> Result<PathBuf, FolderError> {
        let found = self.source.path.with_file_name("").join(path.get_ref()).canonicalize();
        found.map_err(|error| self.unreadable(path, &error))
    }

    fn secret(&self, path: &Text) -> Result<String, FolderError> {
        let (source, mut bytes) = (self.outer_path(path)?, Vec::new());
        if !source.is_file() {
            return Err(self.unreadable(path, &std::io::Error::other("it is not a file")));
        }
        let read = std::fs::File::open(source)
            .and_then(|it| it.take(SECRET_BYTES_MAX).read_to_end(&mut bytes));
        read.map_err(|error| self.unreadable(path, &error))?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    fn unreadable(&self, path: &Text, error: &std::io::Error) -> FolderError {
        let message = format!("cannot read {}: {error}", path.get_ref());
        self.error(path.span(), message, "give an absolute path, or one from the system's folder")
    }

    /// Text that is filled before the nodes have addresses.
    fn early_text(&self, text: &Text) -> Result<Template, FolderError> {
        use Placeholder::{Environment, Group, GroupIndex, GroupNodes, Index, Node, Option};
        let template = self.template(text, Place::Node)?;
        let is_known = |it: &Placeholder| {
            matches!(
                it,
                Node | Index | Group | GroupIndex | GroupNodes | Environment(_) | Option(_)
            )
        };
        if !template.placeholders().all(is_known) {
            let message =
                "only {node}, {index}, {group…}, {env.…} and {option.…} have a value here";
            return Err(self.error(text.span(), message, "use host names, or a [[group.file]]"));
        }
        Ok(template)
    }

    fn host(&self, text: &Text) -> Result<Template, FolderError> {
        if !is_host_name(&text.get_ref().replace(['{', '}'], "")) {
            let message = format!("'{}' is no host name", text.get_ref());
            return Err(self.error(text.span(), message, "use letters, digits, '-', '_' and '.'"));
        }
        self.early_text(text)
    }
}

impl FolderSystem {
    /// Whether a group has `[group.container]`, so that the system runs in containers only.
    pub fn needs_containers(&self) -> bool {
        self.described.groups.iter().any(|group| group.container.is_some())
    }

    /// Container of each node, and then of each job.
    pub fn containers(&self, plan: &Plan) -> Vec<NodeContainer> {
        let context = example_context(&self.described.ports, plan.nodes);
        let options = self.option_values(plan);
        let described = &*self.described;
        let first = Values {
            here: &self.here,
            context: &context,
            node: NodeId(1),
            lists: &described.lists,
            groups: &described.groups,
            options: &options,
            with_environment: true,
        };
        let of_node = |node| {
            let values = Values { node, ..first };
            let (group, mut made) = (&values.groups[values.group()], NodeContainer::default());
            made.image = group.image.clone().map(|name| self.image_named(name));
            made.port =
                if group.serves { group.port(&described.ports.client) } else { group.role_port };
            made.settings = group.container.as_ref().map(|it| it.settings(&values, plan));
            made.settings.iter_mut().for_each(|it| described.add_group_settings(&values, it));
            made
        };
        let jobs = described.jobs.iter().map(|job| {
            let mut made = NodeContainer::default();
            made.image = Some(self.image_named(job.image.clone()));
            made.settings = Some(job.container.settings(&first, plan));
            made
        });
        let mut all: Vec<_> = NodeId::all(plan.nodes).map(of_node).chain(jobs).collect();
        let is_needed = self.nodes_use_shared();
        all.iter_mut().for_each(|it| it.has_shared_folder = is_needed);
        all
    }
}

impl Description {
    /// Containers of all groups and jobs.
    pub(super) fn containers(&self) -> impl Iterator<Item = &Container> {
        let groups = self.groups.iter().filter_map(|group| group.container.as_ref());
        groups.chain(self.jobs.iter().map(|job| &job.container))
    }

    /// Adds the settings of a node that follow from other tables.
    fn add_group_settings(&self, values: &Values<'_>, settings: &mut ContainerSettings) {
        let group = values.group();
        settings.ports = self.groups[group].ports.iter().map(|it| it.1).collect();
        settings.published.retain(|_| values.index_in_group() == 1);
        let check = Some(ContainerTask::HealthCheck);
        let is_check = |ready: &Ready| matches!(ready, Ready::Command(it) if it.task == check);
        settings.needs_health_check =
            self.processes.iter().any(|it| it.group == group && is_check(&it.ready));
        let own = settings.shared.iter().filter(|(_, name)| self.is_last_user(group, name));
        settings.volumes.extend(own.map(|(path, _)| path.clone()));
    }

    /// Whether a group has one node, and nothing else uses a shared volume after its start.
    fn is_last_user(&self, group: usize, volume: &str) -> bool {
        let uses = |it: &Container| it.fixed.shared.iter().filter(|it| it.1 == volume).count();
        let has_ended = |job| self.order.stages[group].after.contains(&self.order.of_job(job));
        let ended = self.jobs.iter().enumerate().filter(|(index, _)| has_ended(*index));
        let earlier: usize = ended.map(|(_, job)| uses(&job.container)).sum();
        self.groups[group].nodes.max == 1
            && self.containers().map(uses).sum::<usize>() == earlier + 1
    }
}

impl Container {
    /// All texts with placeholders.
    pub(super) fn templates(&self) -> impl Iterator<Item = &Template> {
        self.texts.iter().map(|(_, text)| text).chain(&self.hosts).chain(&self.hostname)
    }

    fn settings(&self, values: &Values<'_>, plan: &Plan) -> ContainerSettings {
        let mut settings = self.fixed.clone();
        settings.hostname = self.hostname.as_ref().map(|it| it.fill(values));
        settings.hosts = self.hosts.iter().map(|it| it.fill(values)).collect();
        settings.texts =
            self.texts.iter().map(|(path, it)| (path.clone(), it.fill(values))).collect();
        // The user's options come before the folder's limits.
        settings.memory.take_if(|_| plan.options.contains_key("container-memory"));
        settings.nano_cpus.take_if(|_| plan.options.contains_key("container-cpus"));
        settings.pids.take_if(|_| plan.options.contains_key("container-pids"));
        settings
    }
}
