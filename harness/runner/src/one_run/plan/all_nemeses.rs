//! `--nemesis all`: one nemesis of each family that a test can take, and the system's own faults.

use tribunal_history::{ClaimLevel, DiskFault, FaultFamily, FaultSpec, Nanos, Seed};
use tribunal_nemesis::NEMESES;
use tribunal_systems::FolderSystem;

use super::{PreparedTest, SettingSources, add_faults, fault_times};
use crate::one_run::settings::Settings;

/// Value of `--nemesis`.
pub(super) const ALL: &str = "all";

/// Duration of the load of a sample schedule, for each of its nemeses.
const SAMPLE_TIME: Nanos = Nanos::from_secs(30);

/// Default duration of the load for each nemesis. With less, a system is still recovering from one
/// fault during the next, and the run proves nothing about that one.
const LOAD_TIME: Nanos = Nanos::from_secs(10);

/// Returns the names that `all` stands for in a test that has no faults yet, separated by commas.
/// Unless times are given, makes the load long enough for them.
pub(super) fn expand(sources: &mut SettingSources<'_>, test: &mut PreparedTest) -> String {
    let names = names(test);
    let least = LOAD_TIME.times(names.split(',').count() as u64);
    let is_given = sources.settings.time_limit.is_some() || fault_times::are_given(sources);
    if !is_given && sources.base.is_none() && test.plan.time_limit < least {
        fault_times::set_time_limit(sources, &mut test.plan, least);
    }
    names
}

fn names(test: &PreparedTest) -> String {
    // No protocol survives disks that lose synced data, so those faults need their names.
    let families = FaultFamily::ALL.iter().filter(|family| **family != FaultFamily::DiskLoss);
    let built_in = families.filter_map(|family| NEMESES.iter().find(|it| it.family == *family));
    let own = test.system.fault_names(&test.plan).own;
    let (mut sample, mut names) = (test.clone(), Vec::new());
    let stated = test.system.folder().map(|it| it.test_file(&test.plan)).unwrap_or_default();
    for nemesis in built_in {
        let nodes_min = match nemesis.family {
            // A majority must stay unharmed.
            FaultFamily::Membership | FaultFamily::Disk => 3,
            FaultFamily::Partition | FaultFamily::Packet => 2,
            _ => 1,
        };
        if test.plan.nodes < nodes_min {
            continue;
        }
        if nemesis.family == FaultFamily::Disk && stated.claims_disk_kinds() {
            let is_listed =
                |kind: &&str| stated.claimed.iter().flat_map(|it| &it.1).any(|it| it == kind);
            for kind in DiskFault::KINDS.into_iter().filter(is_listed) {
                add(&mut names, (kind, Some(nemesis.family)), &mut sample);
            }
        } else {
            // Some shapes need three nodes.
            let is_pair = nemesis.family == FaultFamily::Partition && test.plan.nodes == 2;
            let name = if is_pair { "partition:one" } else { nemesis.name };
            add(&mut names, (name, Some(nemesis.family)), &mut sample);
        }
    }
    for fault in own.iter().filter(|fault| fault.name != ALL) {
        add(&mut names, (&fault.name, None), &mut sample);
    }
    if names.is_empty() { "none".to_owned() } else { names.join(",") }
}

/// Adds a nemesis if its faults can be installed, and the claim covers them with the others. An own
/// fault comes without a family.
fn add<'a>(
    names: &mut Vec<&'a str>,
    (name, family): (&'a str, Option<FaultFamily>),
    sample: &mut PreparedTest,
) {
    // A plan is made without asking the cluster, and few pods that run already allow all of these.
    if sample.sites.selector.is_some()
        && ["kill", "pause", FolderSystem::DELETE_POD].contains(&name)
    {
        return;
    }
    let text = [&names[..], &[name]].concat().join(",");
    let mut sources = SettingSources {
        settings: &Settings { nemesis: Some(text), ..Settings::default() },
        base: None,
        drawn: None,
        decided: Vec::new(),
        context: &sample.context.clone(),
    };
    // All runs of a batch must get the same names.
    sample.plan.seed = Seed(0);
    sample.plan.time_limit = SAMPLE_TIME.times(names.len() as u64 + 1);
    if add_faults(&mut sources, sample).is_err() {
        return;
    }
    let (faults, skipped) = (sample.run_plan().faults, sample.skipped_faults());
    let is_new = |it: &&FaultSpec| Some(it.family()) == family || it.own_name() == Some(name);
    let covers = |level: &ClaimLevel| faults.iter().all(|it| level.faults.contains(&it.family()));
    if faults.iter().filter(is_new).any(|fault| !skipped.contains_key(&fault.id))
        && sample.claim().rungs.iter().any(covers)
    {
        names.push(name);
    }
}
