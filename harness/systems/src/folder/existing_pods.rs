//! A folder's system in Kubernetes pods that run already.

use std::sync::Arc;

use tribunal_cluster::commands::{CommandFn, NodeCommand};
use tribunal_cluster::own_faults::{FaultRecipe, NodeFate};
use tribunal_history::{FaultFamily, Nanos, Object, OwnFault, PlannedKind, Targets};

use super::description::Client;
use super::file::SystemFile;
use super::{FolderSystem, groups};

/// The kubelet waits up to five minutes before it starts a container again.
const RESTART_TIME: Nanos = Nanos::from_secs(330);

impl SystemFile {
    /// Whether the file is for nodes that run already, at addresses or in pods.
    pub(super) fn starts_no_nodes(&self) -> bool {
        let is_for_pods = self.cluster.as_ref().is_some_and(|it| it.get_ref() == "kubernetes");
        !self.existing.is_empty()
            || is_for_pods && self.processes.is_none() && self.groups.is_empty()
    }
}

impl FolderSystem {
    /// Name of the own fault that every system has in such pods.
    pub const DELETE_POD: &str = "delete-pod";

    /// This system in pods that run already, for a workload on this object.
    ///
    /// # Errors
    /// Returns the reason why it cannot run there, and the remedy.
    pub fn in_existing_pods(&self, object: Object) -> Result<FolderSystem, [&'static str; 2]> {
        let mut system = self.clone();
        let described = Arc::make_mut(&mut system.described);
        if groups::are_named(&described.groups) {
            return Err(["it has groups", "describe the pods of one StatefulSet"]);
        }
        // Steps, own faults and `setup` of such a folder expect nodes that are new.
        let starts_nodes = !std::mem::take(&mut described.processes).is_empty();
        if starts_nodes {
            described.steps.clear();
            described.faults.clear();
        }
        if described.faults.iter().any(|fault| fault.own.name == Self::DELETE_POD) {
            return Err(["the name of its fault 'delete-pod' is taken", "rename it"]);
        }
        if let Client::Program { setup, new_keys, .. } = described.client
            && (starts_nodes || !setup)
            && (object == Object::Bank || !new_keys)
        {
            return Err([
                "values of an earlier run would look like violations",
                "write `new-keys = true` in [client] (not for `bank`), or delete them in `setup` \
                 of a folder without [[process]]",
            ]);
        }
        if matches!(described.client, Client::Builtin(_)) && object == Object::Echo {
            return Err(["a watch would show the keys of earlier runs", "choose another workload"]);
        }
        described.files.clear();
        described.start_timeout = described.start_timeout + RESTART_TIME;
        described.is_in_pods = true;
        for level in &mut described.claim {
            let survives_kills = level.level.faults.contains(&FaultFamily::Kill);
            level.own.extend(survives_kills.then(|| Self::DELETE_POD.into()));
        }
        Ok(system)
    }

    /// Whether the folder neither starts nor names its nodes.
    pub fn needs_existing_pods(&self) -> bool {
        self.described.processes.is_empty() && self.described.existing.is_empty()
    }

    /// The fault [`Self::DELETE_POD`]. The cluster itself carries out its two commands.
    pub(super) fn pod_deletion(&self) -> Option<(OwnFault, FaultRecipe)> {
        let command = |part: &str, program: &str| -> Option<CommandFn> {
            let mut command = NodeCommand::default();
            command.name = format!("{part} of '{}'", Self::DELETE_POD);
            (command.program, command.within) = (program.into(), RESTART_TIME.to_duration());
            Some(Arc::new(move |_| command.clone()))
        };
        let mut recipe = self.described.is_in_pods.then(FaultRecipe::default)?;
        (recipe.name, recipe.fate) = (Self::DELETE_POD.into(), NodeFate::Leaves);
        (recipe.start, recipe.heal) = (command("start", "delete"), command("heal", "wait"));
        recipe.start_timeout = self.described.start_timeout.to_duration();
        Some((OwnFault::new(recipe.name.clone(), Targets::One, PlannedKind::Leave), recipe))
    }
}
