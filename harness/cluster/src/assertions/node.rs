//! Files of the programs and commands of one node.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use tribunal_history::NodeId;

use super::{AssertionFile, Assertions, FILE_NAME, Variables, Writer, own_variable, variables};
use crate::commands::NodeCommand;
use crate::{NodeSpec, Secrets};

/// Path at which a container has the folder of its node.
pub const MOUNT_POINT: &str = "/.tribunal-assertions";

/// Way in which nodes reach files of the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeAccess {
    /// By the same paths.
    Direct,
    /// Through a mount, which the launcher makes with [`NodeAssertions::mount`].
    Mounted,
    /// Not at all.
    None,
}

/// Files of the assertions of one node. Cheap to clone.
#[derive(Clone)]
pub struct NodeAssertions {
    all: Assertions,
    node: NodeId,
    is_read: Arc<AtomicBool>,
    /// Id of the user of its container.
    user: Arc<OnceLock<u32>>,
}

impl NodeAssertions {
    pub(super) fn new(all: Assertions, node: NodeId) -> NodeAssertions {
        let made =
            NodeAssertions { all, node, is_read: Arc::new(true.into()), user: Arc::default() };
        if made.access() == NodeAccess::None {
            made.give_up("Tribunal does not start the nodes on this machine");
        }
        made
    }

    /// Records that the node cannot reach its files.
    pub fn give_up(&self, reason: &str) {
        self.is_read.store(false, Ordering::Relaxed);
        self.all.reader().tally.unread_nodes.get_or_insert_with(|| reason.to_owned());
    }

    /// Folder for [`MOUNT_POINT`], and the variables to add to `env` of the container's program.
    pub fn mount(&self, env: &[(String, String)]) -> (PathBuf, Variables) {
        // If this fails, the engine refuses the mount.
        let _ = self.all.make_folder(&self.folder());
        let added = variables(&Path::new(MOUNT_POINT).join(program_folder(0)));
        (self.folder(), if own_variable(env).is_none() { added.into() } else { Vec::new() })
    }

    /// Gives a new file to each program of the next start.
    pub(crate) fn give_to_programs(&self, spec: &mut NodeSpec) {
        let others = spec.companions.iter_mut().map(|it| &mut it.env);
        for (position, env) in std::iter::once(&mut spec.env).chain(others).enumerate() {
            let folder = self.folder().join(program_folder(position));
            if self.create(&folder, self.node.to_string(), &spec.secrets, env)
                && self.access() == NodeAccess::Direct
            {
                env.extend(variables(&folder));
            }
            self.all.reader().note_running(|it| it == folder, true);
        }
    }

    /// Notes that the node's programs have ended, which closes their files.
    pub(crate) fn note_end(&self) {
        self.all.reader().note_running(|it| it.starts_with(self.folder()), false);
    }

    /// Gives the node's files to the user with this id, if the controller may. The SDK for C++
    /// writes only to a file that its user owns.
    pub fn give_to_user(&self, user: u32) {
        self.user.get_or_init(|| user);
        self.change_owner(&self.folder().join(program_folder(0)));
    }

    fn change_owner(&self, folder: &Path) {
        if let Some(user) = self.user.get() {
            // If this fails, the results say that nothing has arrived.
            let _ = std::os::unix::fs::lchown(folder.join(FILE_NAME), Some(*user), None);
        }
    }

    /// Notes that Tribunal has killed the node, perhaps within a line.
    pub(crate) fn note_kill(&self) {
        self.all.reader().note_kill(|it| it.starts_with(self.folder()));
    }

    /// Gives a new file to one killed program that starts again with its old variables.
    pub(crate) fn renew(&self, position: usize) {
        let folder = self.folder().join(program_folder(position));
        self.all.reader().note_kill(|it| it == folder);
        let writer = self.all.reader().close(&folder);
        if let Some(writer) = writer {
            self.all.create(&folder, writer, &[]);
        }
    }

    /// Gives a file to a command, wherever it runs.
    pub(crate) fn give_to_command(&self, command: &mut NodeCommand) -> AssertionFile {
        let NodeCommand { name, secrets, env, outside, .. } = command;
        if outside.is_some() {
            return self.all.outside(name, secrets, env);
        }
        let number = self.all.next_name();
        let folder = self.folder().join(&number);
        if self.create(&folder, format!("{name} on {}", self.node), secrets, env) {
            env.extend(match self.access() {
                NodeAccess::Mounted => variables(&Path::new(MOUNT_POINT).join(number)),
                _ => variables(&folder),
            });
        }
        AssertionFile { assertions: self.all.clone(), folder, is_killed: true }
    }

    fn create(&self, folder: &Path, name: String, secrets: &[String], env: &Variables) -> bool {
        let writer = Writer { name, node: Some(self.node), secrets: Secrets::new(secrets) };
        let is_created =
            self.is_read.load(Ordering::Relaxed) && self.all.create(folder, writer, env);
        self.change_owner(folder);
        is_created
    }

    fn access(&self) -> NodeAccess {
        self.all.0.options.access
    }

    fn folder(&self) -> PathBuf {
        self.all.root().join(self.node.to_string())
    }
}

/// The path stays for all starts, because the variables of a container cannot change.
fn program_folder(position: usize) -> String {
    format!("program-{position}")
}
