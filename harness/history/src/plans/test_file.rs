//! Inputs of a run that its plan has no place for.

mod faults;
mod power;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{ClaimLevel, FaultAim, FaultId, Group, NodeId, Topology, WorldTiming};

/// Content of `test.json`, which a run has unless all fields are empty. It holds names and numbers,
/// never a command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TestFile {
    /// Groups of nodes; empty if the system names none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<Group>,
    /// Aims of the planned faults that have one.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub faults: BTreeMap<FaultId, FaultAim>,
    /// Levels of the claim, each with the own faults and the kinds of faults that it lists, such as
    /// `disk:rot`; empty if the run has no own fault, and no level lists such a kind.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub claimed: Vec<(ClaimLevel, Vec<String>)>,
    /// Terms of the claim that its levels have no place for.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "ClaimTerms::is_empty")]
    pub terms: ClaimTerms,
    /// Parts of the workload that only its user has.
    #[serde(skip_serializing_if = "OwnParts::is_empty")]
    pub own: OwnParts,
    /// Lines that the drawn arguments of own faults came to in this run.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub chosen: BTreeMap<FaultId, String>,
    /// Branches and holds of a virtual run.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "WorldTiming::is_empty")]
    pub timing: WorldTiming,
}

/// Terms of a claim besides its levels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClaimTerms {
    /// Whether `linearizable` stands for strict linearizability. Levels that promise less then
    /// allow a late write.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_strict: bool,
    /// Size of the cluster, if a level lets only a minority lose power.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub minority_of: Option<u16>,
}

impl ClaimTerms {
    fn is_empty(&self) -> bool {
        *self == ClaimTerms::default()
    }
}

/// Parts of a workload that a stored run lacks, because they are programs or code of its user.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct OwnParts {
    /// The object is none of Tribunal's.
    pub object: bool,
    /// A model of the user judges linearizability.
    pub model: bool,
    /// A checker of the user judges the history.
    pub checker: bool,
    /// The operations are runs of test commands, of which only the exit statuses are judged.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub commands: bool,
}

impl OwnParts {
    /// Whether Tribunal can judge the history alone.
    pub fn is_empty(&self) -> bool {
        *self == OwnParts::default()
    }
}

impl TestFile {
    /// Name of the file in a run's folder.
    pub const NAME: &str = "test.json";

    /// Whether there is nothing to store.
    pub fn is_empty(&self) -> bool {
        *self == TestFile::default()
    }

    /// Groups of a cluster with this number of nodes; one group if the file does not describe it.
    pub fn topology(&self, nodes: u16) -> Topology {
        Topology::stated(&self.groups, nodes)
    }

    /// Name of a node's group.
    pub fn group_name(&self, node: NodeId) -> Option<&str> {
        self.groups.iter().find(|group| group.nodes.contains(&node)).map(|group| &*group.name)
    }

    /// The groups in one line, such as `app n1-n2, db n3`; `None` without groups.
    pub fn groups_line(&self) -> Option<String> {
        let words = |group: &Group| match &group.nodes[..] {
            [first, .., last] => format!("{} {first}-{last}", group.name),
            [only] => format!("{} {only}", group.name),
            [] => group.name.clone(),
        };
        let all: Vec<String> = self.groups.iter().map(words).collect();
        (!all.is_empty()).then(|| all.join(", "))
    }
}
