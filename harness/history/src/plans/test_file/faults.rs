//! Aims of a run's faults, and the faults that its claim lists by name.
//!
//! Claims know only families, and all own faults have the same. So a level has this family only
//! with respect to some faults: if it lists all own faults among them. The same goes for a
//! level that lists kinds of disk faults, or power cuts of a minority, in the place of their family.

use crate::anomalies::LATE_WRITE;
use crate::properties::STRICTLY_LINEARIZABLE;
use crate::{
    Claim, ClaimLevel, DiskFault, FaultAim, FaultFamily, FaultId, FaultRecord, PlannedFault,
    PlannedKind, Promise, TestFile,
};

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

    /// Whether a level of the claim lists kinds of disk faults.
    #[doc(hidden)]
    pub fn claims_disk_kinds(&self) -> bool {
        self.claimed.iter().any(|(_, listed)| has_disk_kind(listed))
    }

    /// Whether a level of the claim lists a kind of fault in the place of its family.
    #[doc(hidden)]
    pub fn claims_kinds(&self) -> bool {
        self.claims_disk_kinds() || self.terms.minority_of.is_some()
    }

    /// Whether a name that a level lists is an own fault, and no kind of a family.
    #[doc(hidden)]
    pub fn is_own_name(name: &str) -> bool {
        !DiskFault::KINDS.contains(&name)
            && ![TestFile::POWER_OF_MINORITY, TestFile::POWER_OF_MAJORITY].contains(&name)
    }

    /// Names for [`TestFile::claim_under`] of a run with these planned faults.
    #[doc(hidden)]
    pub fn planned_names(&self, faults: &[PlannedFault]) -> Vec<&str> {
        let power = self.plans_cut_of_majority(faults).then_some(TestFile::POWER_OF_MAJORITY);
        [self.own_faults(), self.disk_kinds(&mut faults.iter()), Vec::from_iter(power)].concat()
    }

    /// Names for [`TestFile::claim_under`] of those among these faults that had an effect.
    #[doc(hidden)]
    pub fn effective_names<'a>(
        &self,
        faults: impl Iterator<Item = &'a FaultRecord> + Clone,
    ) -> Vec<&str> {
        let own = self.effective_own_faults(&mut faults.clone());
        let struck: Vec<_> = faults.filter(|it| it.is_effective()).collect();
        let is_many = self.terms.minority_of.is_some() && self.had_cut_of_majority(&struck);
        let power = Vec::from_iter(is_many.then_some(TestFile::POWER_OF_MAJORITY));
        [own, self.disk_kinds(&mut struck.iter().map(|it| &it.planned)), power].concat()
    }

    /// Kinds of these disk faults, each once; none unless the claim tells them apart.
    fn disk_kinds(&self, faults: &mut dyn Iterator<Item = &PlannedFault>) -> Vec<&'static str> {
        if !self.claims_disk_kinds() {
            return Vec::new();
        }
        let kinds = faults.filter_map(|fault| match fault.kind {
            PlannedKind::Disk(fault) => fault.kind_name(),
            _ => None,
        });
        kinds.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
    }

    /// The claim for a run with these own faults, and kinds of disk faults such as `disk:rot`.
    pub fn claim_under(&self, mut claim: Claim, own: &[&str]) -> Claim {
        if self.claimed.is_empty() {
            return claim;
        }
        let spares_majority = !own.contains(&TestFile::POWER_OF_MAJORITY);
        let (kinds, own) = kinds_and_own(own);
        // In a run without own faults, their family stands for built-in ones.
        let by_own = !(self.claims_kinds() && own.is_empty() && self.own_faults().is_empty());
        let open = [
            by_own.then_some(FaultAim::OWN_FAMILY),
            self.claims_disk_kinds().then_some(FaultFamily::Disk),
            self.terms.minority_of.map(|_| FaultFamily::Power),
        ];
        let fixed_part = |level: &ClaimLevel| {
            let mut level = level.clone();
            level.faults.retain(|family| !open.contains(&Some(*family)));
            level
        };
        let covered = |(stated, listed): &(ClaimLevel, Vec<String>)| {
            let has_all = |names: &[&str]| names.iter().all(|it| listed.iter().any(|l| l == it));
            let has_kinds = has_disk_kind(listed) && has_all(&kinds);
            let has_cuts = spares_majority && has_all(&[TestFile::POWER_OF_MINORITY]);
            let has = |family| stated.faults.contains(&family);
            [
                has_all(&own),
                has_kinds || has(FaultFamily::Disk),
                has_cuts || has(FaultFamily::Power),
            ]
        };
        for level in &mut claim.rungs {
            *level = fixed_part(level);
            // One stated level must cover all sorts of names.
            let alike = self.claimed.iter().filter(|(stated, _)| fixed_part(stated) == *level);
            let best = alike.map(covered).max().unwrap_or_default();
            level.faults.extend(open.into_iter().zip(best).filter(|it| it.1).filter_map(|it| it.0));
        }
        claim
    }

    /// Text of each level of a claim, with the names of own faults.
    pub fn describe_claim(&self, claim: &Claim) -> Vec<String> {
        let describe = |level: &ClaimLevel, own: &[String]| {
            let text = match (&level.faults[..], own) {
                (_, []) => level.describe(),
                ([], _) => format!("{} under {}", level.promise, own.join(", ")),
                _ => format!("{}, {}", level.describe(), own.join(", ")),
            };
            if self.is_strict(level) { format!("strictly-{text}") } else { text }
        };
        match self.claimed.is_empty() {
            true => claim.rungs.iter().map(|level| describe(level, &[])).collect(),
            false => self.claimed.iter().map(|(level, own)| describe(level, own)).collect(),
        }
    }

    /// Whether the level promises strict linearizability.
    #[doc(hidden)]
    pub fn is_strict(&self, level: &ClaimLevel) -> bool {
        self.terms.is_strict
            && level.promise == Promise::Linearizable
            && !level.permits(STRICTLY_LINEARIZABLE, LATE_WRITE)
    }

    /// Names of families, with those of own faults and kinds of disk faults in their places.
    pub fn fault_names(families: &[FaultFamily], own: &[&str]) -> String {
        let is_of_many = own.contains(&TestFile::POWER_OF_MAJORITY);
        let (kinds, own) = kinds_and_own(own);
        let name = |family: &FaultFamily| match *family {
            FaultAim::OWN_FAMILY if !own.is_empty() => own.join(", "),
            FaultFamily::Disk if !kinds.is_empty() => kinds.join(", "),
            FaultFamily::Power if is_of_many => TestFile::POWER_OF_MAJORITY.to_owned(),
            family => family.to_string(),
        };
        families.iter().map(name).collect::<Vec<_>>().join(", ")
    }
}

fn kinds_and_own<'a>(names: &[&'a str]) -> (Vec<&'a str>, Vec<&'a str>) {
    let kinds = names.iter().copied().filter(|name| DiskFault::KINDS.contains(name));
    (kinds.collect(), names.iter().copied().filter(|name| TestFile::is_own_name(name)).collect())
}

fn has_disk_kind(listed: &[String]) -> bool {
    listed.iter().any(|name| DiskFault::KINDS.contains(&name.as_str()))
}

fn own_names<'a>(aims: &mut dyn Iterator<Item = &'a FaultAim>) -> Vec<&'a str> {
    let names: std::collections::BTreeSet<&str> =
        aims.filter_map(|aim| aim.own.as_deref()).collect();
    names.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FaultFamily::{Disk, Kill};

    fn stating(levels: &[(&[FaultFamily], &[&str])]) -> (TestFile, Claim) {
        let mut test = TestFile::default();
        for (families, names) in levels {
            let level = ClaimLevel::new(families.to_vec(), Promise::Linearizable);
            test.claimed.push((level, names.iter().map(|it| (*it).to_owned()).collect()));
        }
        let rungs = test.claimed.iter().map(|it| it.0.clone()).collect();
        (test, Claim { rungs })
    }

    #[test]
    fn a_level_covers_only_the_disk_faults_that_it_lists() {
        let (test, claim) = stating(&[(&[Kill], &["disk:no-space"]), (&[Disk], &[])]);
        let rotten = test.claim_under(claim, &["disk:no-space", "disk:rot"]);
        assert_eq!([&rotten.rungs[0].faults[..], &rotten.rungs[1].faults[..]], [[Kill], [Disk]]);
        let earlier = test.claim_under(rotten, &["disk:no-space"]);
        assert_eq!(earlier.rungs[0].faults, [Kill, Disk]);
        assert_eq!(test.describe_claim(&earlier)[0], "linearizable under kill, disk:no-space");
    }

    #[test]
    fn the_names_of_two_levels_do_not_add_up() {
        let (test, claim) = stating(&[(&[], &["disk:slow"]), (&[], &["backup"])]);
        let both = test.claim_under(claim, &["backup", "disk:slow"]);
        assert!(both.rungs.iter().all(|level| level.faults.len() == 1));
    }
}
