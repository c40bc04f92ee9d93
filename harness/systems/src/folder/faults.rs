//! Names that faults of a folder's system may use.

use tribunal_history::{FaultNames, Plan};

use super::{FolderSystem, groups};

impl FolderSystem {
    /// Own faults, groups and processes of a run of this plan.
    pub fn fault_names(&self, plan: &Plan) -> FaultNames {
        let (described, mut names) = (&self.described, FaultNames::default());
        let members = groups::members(&described.groups, plan.nodes);
        for (position, group) in described.groups.iter().enumerate().filter(|(_, it)| it.harmed) {
            names.groups.push((group.name.clone(), members[position].len() as u16, Vec::new()));
        }
        names
    }
}
