//! Nemeses from which a hunt draws its faults.

use tribunal_history::{
    Claim, ClaimLevel, DiskFault, FaultFamily, OwnFault, PlannedKind, Random, TestFile,
};
use tribunal_nemesis::{AimedSpec, ChangingMembers, NEMESES, NemesisInfo};

use super::sizes;
use crate::failure::Failure;
use crate::one_run::plan::{PreparedTest, aimed_spec, prepare};
use crate::one_run::settings::Settings;

/// Nemeses that the user named, or else all that the system and the cluster can take.
pub(super) struct Menu {
    items: Vec<Item>,
    is_given: bool,
}

/// One nemesis.
pub(super) struct Item {
    pub(super) name: String,
    pub(super) spec: AimedSpec,
    pub(super) info: &'static NemesisInfo,
    pub(super) is_own: bool,
    /// Whether it is an own fault during which its node goes on serving.
    pub(super) is_command: bool,
}

impl Item {
    /// Name by which claims and gates know its faults.
    pub(super) fn fault(&self) -> &str {
        if self.is_own { &self.name } else { self.info.family.as_str() }
    }
}

impl Menu {
    /// # Errors
    /// If `run` would refuse the user's nemeses.
    pub(super) fn new(given: &Settings, usual: &PreparedTest) -> Result<Menu, Failure> {
        let names = usual.system.fault_names(&usual.plan);
        let list = match given.nemesis {
            Some(_) => prepare(given, &usual.context)?.plan.nemesis,
            None => {
                let larger = sizes::instead_of_one(given, usual)
                    .map(|nodes| Settings { nodes: Some(nodes.into()), ..given.clone() });
                // Slow nodes come from the pauses of some runs.
                let built_in = NEMESES.iter().filter(|it| !it.slows_nodes()).filter(|it| {
                    // These depend on options, which each run draws.
                    let changes_members = it.missing_option(None).is_some();
                    let larger = larger.as_ref().filter(|_| !has_nodes_for(usual, it.family));
                    changes_members || is_possible(it.name, larger.unwrap_or(given), usual)
                });
                let own = names.own.iter().map(|fault| fault.name.as_str());
                let own = own.filter(|name| is_possible(name, given, usual));
                built_in.map(|it| it.name).chain(own).collect::<Vec<_>>().join(",")
            }
        };
        let mut items = Vec::new();
        for name in list.split(',') {
            let (spec, is_own) = (aimed_spec(name, &names)?, names.own(name).is_some());
            let info = spec.nemeses().next();
            let is_command = names.own(name.split(':').next().unwrap_or(name));
            let (name, is_command) = (name.to_owned(), is_command.is_some_and(self::is_command));
            items.extend(info.map(|info| Item { name, spec, info, is_own, is_command }));
        }
        Ok(Menu { items, is_given: given.nemesis.is_some() })
    }

    /// Names of the nemeses, without their targets.
    pub(super) fn names(&self) -> Vec<&str> {
        self.items.iter().filter_map(|item| item.name.split(':').next()).collect()
    }

    /// Whether the user allows this fault only in forms that stop a majority of all nodes.
    pub(super) fn never_leaves_majority(&self, fault: &str) -> bool {
        let mut forms = self.items.iter().filter(|item| item.fault() == fault).peekable();
        self.is_given
            && forms.peek().is_some()
            && forms.all(|item| item.name == item.info.name && item.info.always_stops_majority())
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.items.iter().any(|item| item.name == name)
    }

    /// Whether some level of the test's claim has such a nemesis.
    pub(super) fn offers(&self, test: &PreparedTest, is_meant: fn(&Item) -> bool) -> bool {
        let levels = test.claim().rungs;
        levels.iter().flat_map(|level| self.within(test, Some(level))).any(is_meant)
    }

    /// Whether the user has named a fault for which this test has too few nodes.
    pub(super) fn needs_more_nodes(&self, test: &PreparedTest) -> bool {
        let lacks_nodes = |it: &Item| !it.is_own && !has_nodes_for(test, it.info.family);
        self.is_given && self.items.iter().any(lacks_nodes)
    }

    /// The nemeses for a test that stays within this level of its claim.
    pub(super) fn within(&self, test: &PreparedTest, level: Option<&ClaimLevel>) -> Vec<&Item> {
        let members = members(test);
        let claimed = test.system.folder().map(|it| it.test_file(&test.plan).claimed);
        let is_claimed = |item: &Item| match level {
            Some(level) if item.is_own => claimed
                .iter()
                .flatten()
                .any(|(stated, own)| stated.promise == level.promise && own.contains(&item.name)),
            Some(level) if item.info.family == FaultFamily::Disk => covers_kinds(test, level, item),
            Some(level) if item.info.cuts_power_of_majority() => {
                let claim = Claim { rungs: vec![level.clone()] };
                let claim = test.test().claim_under(claim, &[TestFile::POWER_OF_MAJORITY]);
                claim.rungs[0].faults.contains(&FaultFamily::Power)
            }
            Some(level) => level.faults.contains(&item.info.family),
            None => false,
        };
        let fits = |item: &&Item| {
            (self.is_given || is_claimed(item))
                && (item.is_own || has_nodes_for(test, item.info.family))
                && item.info.missing_option(members).is_none()
        };
        self.items.iter().filter(fits).collect()
    }
}

/// Whether the targets of this fault go on serving.
pub(super) fn is_command(fault: &OwnFault) -> bool {
    fault.kind == PlannedKind::HandOver
}

/// Whether a level covers each kind of disk fault that this nemesis draws.
fn covers_kinds(test: &PreparedTest, level: &ClaimLevel, item: &Item) -> bool {
    let (one, all) = ([item.info.name], DiskFault::KINDS);
    let kinds = if all.contains(&item.info.name) { &one[..] } else { &all[..] };
    let claim = test.test().claim_under(Claim { rungs: vec![level.clone()] }, kinds);
    claim.rungs[0].faults.contains(&FaultFamily::Disk)
}

/// Whether a sample schedule of this nemesis has a fault that can be installed.
fn is_possible(name: &str, given: &Settings, usual: &PreparedTest) -> bool {
    let (nemesis, time_limit) = (Some(name.to_owned()), Some("30s".to_owned()));
    prepare(&Settings { nemesis, time_limit, ..given.clone() }, &usual.context)
        .is_ok_and(|test| test.skipped_faults().len() < test.plan.schedule.faults.len())
}

/// Whether the cluster is large enough for faults of this family.
pub(super) const fn has_nodes_for(test: &PreparedTest, family: FaultFamily) -> bool {
    match family {
        FaultFamily::Partition | FaultFamily::Packet => test.plan.nodes >= 2,
        FaultFamily::Membership | FaultFamily::DiskLoss => test.plan.nodes >= 3,
        _ => true,
    }
}

/// Members of the test's cluster, if it can change them.
pub(super) fn members(test: &PreparedTest) -> Option<ChangingMembers> {
    let first = test.system.first_members(&test.plan)?;
    Some(ChangingMembers { first, joiners: test.plan.nodes - first })
}

/// Draws the position of a level of the claim. Levels that allow anomalies can show fewer bugs, and
/// so can those with few faults.
pub(super) fn level(test: &PreparedTest, random: &mut Random) -> usize {
    let strict = |it: &ClaimLevel| it.allows.is_empty().then_some(1 + 3 * it.faults.len() as u64);
    let levels = test.claim().rungs;
    let weak = (levels.iter().filter_map(strict).sum::<u64>() / 8).max(2);
    let weights: Vec<u64> = levels.iter().map(|level| strict(level).unwrap_or(weak)).collect();
    weighted(random, &weights).unwrap_or(0)
}

/// Draws a position in proportion to its weight; `None` if all weights are 0.
pub(super) fn weighted(random: &mut Random, weights: &[u64]) -> Option<usize> {
    let mut left = random.below(weights.iter().sum::<u64>().max(1));
    weights.iter().position(|weight| left.checked_sub(*weight).map(|rest| left = rest).is_none())
}
