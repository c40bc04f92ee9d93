//! Aims of a run's faults, and own faults in its claim.
//!
//! Claims know only families, and all own faults have the same. So a level has this family only
//! with respect to some faults: if it lists all own faults among them.

use crate::{Claim, ClaimLevel, FaultAim, FaultFamily, FaultId, FaultRecord, TestFile};

impl TestFile {
    /// Aim of a planned fault.
    pub fn aim(&self, id: FaultId) -> &FaultAim {
        self.faults.get(&id).unwrap_or(FaultAim::NONE)
    }

    /// Names of the planned own faults, each once.
    pub fn own_faults(&self) -> Vec<&str> {
        own_names(&mut self.faults.values())
    }

    /// Names of the own faults among these that had an effect, each once.
    pub fn effective_own_faults(
        &self,
        faults: &mut dyn Iterator<Item = &FaultRecord>,
    ) -> Vec<&str> {
        own_names(&mut faults.filter(|it| it.is_effective()).map(|it| self.aim(it.planned.id)))
    }

    /// The claim for a run with these own faults.
    pub fn claim_under(&self, mut claim: Claim, own: &[&str]) -> Claim {
        for level in claim.rungs.iter_mut().filter(|_| !self.claimed.is_empty()) {
            level.faults.retain(|family| *family != FaultAim::OWN_FAMILY);
            let has_all =
                |listed: &[String]| own.iter().all(|name| listed.iter().any(|it| it == name));
            if self.claimed.iter().any(|(stated, listed)| stated == level && has_all(listed)) {
                level.faults.push(FaultAim::OWN_FAMILY);
            }
        }
        claim
    }

    /// Text of each level of a claim, with the names of own faults.
    pub fn describe_claim(&self, claim: &Claim) -> Vec<String> {
        if self.claimed.is_empty() {
            return claim.rungs.iter().map(ClaimLevel::describe).collect::<Vec<_>>();
        }
        let describe =
            |(level, own): &(ClaimLevel, Vec<String>)| match (&level.faults[..], &own[..]) {
                (_, []) => level.describe(),
                ([], _) => format!("{} under {}", level.promise, own.join(", ")),
                _ => format!("{}, {}", level.describe(), own.join(", ")),
            };
        self.claimed.iter().map(describe).collect()
    }

    /// Names of families, with those of own faults in the place of theirs.
    pub fn fault_names(families: &[FaultFamily], own: &[&str]) -> String {
        let name = |family: &FaultFamily| match *family {
            FaultAim::OWN_FAMILY if !own.is_empty() => own.join(", "),
            family => family.to_string(),
        };
        families.iter().map(name).collect::<Vec<_>>().join(", ")
    }
}

fn own_names<'a>(aims: &mut dyn Iterator<Item = &'a FaultAim>) -> Vec<&'a str> {
    let names: std::collections::BTreeSet<&str> =
        aims.filter_map(|aim| aim.own.as_deref()).collect();
    names.into_iter().collect()
}
