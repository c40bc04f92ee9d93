//! Makes a plan of settings, a stored plan, the swarm and defaults, and records the origin of each
//! value.

mod aimed_load;
mod all_nemeses;
pub(crate) mod batch_flags;
mod code_view;
pub(crate) mod consistency_model;
mod failure_detectors;
mod fault_times;
mod files;
mod folder_commands;
mod machines;
mod needed_system;
mod numbers;
mod obligations;
mod observable;
mod options;
mod pods;
mod prepared_test;
mod purpose;
pub(crate) mod recorded;
mod recovery;
pub(crate) mod regression_file;
mod run_options;
mod schedule;
mod sites;
mod skipped_faults;
mod swarm;
mod system;
pub(crate) mod timetable;
mod triggers;
mod world_timing;

pub(crate) use code_view::CodeView;
pub use consistency_model::isolation_levels;
pub(crate) use files::{read_plan_text, with_absolute_paths};
pub(crate) use machines::CRASH_MODEL;
pub use needed_system::NeededSystem;
pub(crate) use numbers::whole_number;
pub use prepared_test::PreparedTest;
pub(crate) use prepared_test::seed_of_run;
pub(crate) use purpose::Purpose;
pub(crate) use recovery::progress_bound;
pub(crate) use run_options::run_options;
pub(crate) use schedule::{aimed_spec, fix_faults};
pub use schedule::{spec, spec_for_any_folder};
pub(crate) use swarm::DrawnSettings;
pub(crate) use system::is_jepsens_workload;
pub use system::served_by;
pub(crate) use system::{load, workloads_of};

use tribunal_engine::Fitting;
use tribunal_history::anomalies::STALE_READ;
use tribunal_history::{BugSet, Plan, RunPlan, Seed, Setting};
use tribunal_systems::Foreign;
use tribunal_workloads::GeneratorOptions;

use crate::failure::{Failure, usage};
use crate::one_run::clusters::kubernetes::system_in_pods;
use crate::one_run::clusters::{ClusterKind, SIM};
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::settings::keys::default_of;
use crate::one_run::settings::threshold::Threshold;
use crate::one_run::settings::{Settings, SiteSettings};
use crate::one_run::system::SystemUnderTest;
use crate::spelling;

/// Sources of a run's settings, and the settings determined so far, each with its origin.
struct SettingSources<'a> {
    settings: &'a Settings,
    /// Stored plan that the run repeats.
    base: Option<RunPlan>,
    /// Values drawn by `--swarm`.
    drawn: Option<DrawnSettings>,
    decided: Vec<Setting>,
    context: &'a Context,
}

impl SettingSources<'_> {
    /// Settings of the stored plan.
    fn stored(&self) -> Option<&Plan> {
        self.base.as_ref().map(|base| &base.settings)
    }

    /// Value from the flag, the stored plan, the swarm or the default, in this order.
    fn value(
        &mut self,
        name: &str,
        flag: Option<String>,
        base: impl Fn(&Plan) -> String,
        default: impl FnOnce() -> String,
    ) -> String {
        let (value, origin) = match (flag, &self.base) {
            (Some(value), _) => (value, "flag"),
            (None, Some(plan)) => (base(&plan.settings), "plan"),
            (None, None) => match self.drawn.as_ref().and_then(|drawn| drawn.setting(name)) {
                Some(drawn) => (drawn.to_owned(), "seed"),
                None => (default(), "default"),
            },
        };
        let origin = origin.into();
        self.decided.push(Setting { name: name.into(), value: value.clone(), origin });
        value
    }
}

/// Determines the plan of a run.
///
/// # Errors
/// If a name is unknown, a number is out of range, a file cannot be read, or the system does not
/// support the workload.
pub fn prepare(settings: &Settings, context: &Context) -> Result<PreparedTest, Failure> {
    let read = |name| files::read_plan(&context.store, name, settings);
    prepare_from(settings, settings.plan.as_deref().map(read).transpose()?, context)
}

/// Determines the plan of a run that repeats `base`; flags take precedence.
///
/// # Errors
/// As [`prepare`].
pub(crate) fn prepare_from(
    settings: &Settings,
    base: Option<RunPlan>,
    context: &Context,
) -> Result<PreparedTest, Failure> {
    if settings.swarm && base.is_some() {
        return Err(usage("--swarm and --plan exclude each other", "leave one of them out"));
    }
    let mut sources = SettingSources { settings, base, drawn: None, decided: Vec::new(), context };
    let (shared, workload) = system::system_and_workload(&mut sources)?;
    let cluster = cluster(&mut sources, &*shared)?;
    let sites = sites::sites(&mut sources, cluster.name)?;
    let shared = system_in_pods(shared, &sites, workload.object)?;
    let system = &*shared;
    if cluster.has_hosts() {
        sites.ssh_hosts(&system.programs().and_then(Foreign::existing).unwrap_or_default())?;
    }
    let seed = seed(&mut sources)?;
    sources.drawn =
        settings.swarm.then(|| DrawnSettings::new(seed, system, workload.name, cluster.name));
    let mut plan = numbers::numbers(&mut sources, system, seed, sites::node_count(&sites))?;
    if let Some(drawn) = &mut sources.drawn {
        drawn.fit_to(plan.nodes);
    }
    plan.cluster = cluster.name.into();
    plan.system = system.name().into();
    plan.system_digest = system.programs().and_then(Foreign::digest);
    plan.workload = workload.name.into();
    plan.mix = system::own_mix(context, system, workload.name);
    plan.options = options::options(&mut sources, system, &plan.cluster)?;
    plan.bugs = bugs(&mut sources, system)?;
    recovery::raise_limit(&mut sources, &mut plan, system);
    folder_commands::fit(&mut sources, &mut plan, system.folder())?;
    plan.strict_claim = strict_claim(&mut sources);
    plan.script = sources.stored().and_then(|base| base.script.clone());
    require_nodes(&plan)?;
    GeneratorOptions::read(plan.seed, plan.concurrency, &plan.options)
        .map_err(|error| usage(error.to_string(), "see `tribunal list workloads`"))?;
    let (stop_on_violation, verify) = (settings.stop_on_violation, verify(settings, &cluster)?);
    let thresholds = Threshold::parse_all(&settings.threshold)?;
    let knows_stale_reads =
        context.known.of_system(&plan.system).any(|it| it.anomaly == STALE_READ);
    let mut prepared = PreparedTest {
        plan,
        settings: Vec::new(),
        system: shared,
        workload,
        cluster,
        sites,
        context: context.clone(),
        ignores_project: context.has_project
            && settings.origins.is_empty()
            && settings.plan.is_none(),
        stop_on_violation,
        judges_prefixes: true,
        window: numbers::window(settings)?,
        compresses: settings.compress,
        timetable: None,
        verify,
        leaders: Vec::new(),
        thresholds,
        shares_gates: false,
        is_blind: false,
        is_checked_briefly: false,
        purpose: Purpose::Single,
        knows_stale_reads,
        code_view: None,
        may_have_new_programs: false,
        fitting: Fitting::default(),
    };
    prepared.check_pods()?;
    prepared.chosen_promise()?;
    prepared.refuse_unjudged_removals()?;
    add_faults(&mut sources, &mut prepared)?;
    prepared.check_triggers()?;
    world_timing::add(&sources, &mut prepared)?;
    prepared.settings = sources.decided;
    prepared.settings.extend(prepared.thresholds.iter().map(Threshold::setting));
    settings.origins.restate(&mut prepared.settings);
    let is_used = |cluster| cluster == prepared.cluster.name;
    prepared.settings.retain(|it| SiteSettings::cluster_of(&it.name).is_none_or(is_used));
    prepared.fitting.test.own = prepared.judges().parts;
    prepared.refuse_unjudged_strictness()?;
    prepared.fitting.has_unwatched_files = prepared.has_unwatched_files(prepared.machines()?);
    Ok(prepared)
}

fn verify(settings: &Settings, cluster: &ClusterKind) -> Result<bool, Failure> {
    if settings.verify && !cluster.abilities().repeats_exactly && !cluster.is_virtual() {
        return Err(usage(
            format!("--verify compares simulations, but cluster '{}' is real", cluster.name),
            "use --cluster sim or --cluster virtual, or leave --verify out",
        ));
    }
    Ok(settings.verify)
}

fn add_faults(sources: &mut SettingSources<'_>, test: &mut PreparedTest) -> Result<(), Failure> {
    let nemesis = match &sources.settings.nemesis {
        Some(text) if text == all_nemeses::ALL => Some(all_nemeses::expand(sources, test)),
        other => other.clone(),
    };
    let mut fitting =
        schedule::schedule(sources, nemesis, &mut test.plan, &*test.system, &test.cluster)?;
    // Own faults find their levels of the claim by these copies.
    test.replace_level(&mut fitting.test.claimed.iter_mut().map(|(level, _)| level));
    test.fitting = fitting;
    Ok(())
}

fn cluster(
    sources: &mut SettingSources<'_>,
    system: &dyn SystemUnderTest,
) -> Result<ClusterKind, Failure> {
    let name = sources.settings.cluster.clone();
    let default = if system.is_only_simulated() { SIM.into() } else { default_of("cluster") };
    let default = system.programs().and_then(Foreign::default_cluster).unwrap_or(&default);
    let name = sources.value("cluster", name, |plan| plan.cluster.clone(), || default.into());
    let own = sources.context.own.cluster.clone().filter(|own| own.name == name);
    let cluster = own.map_or_else(|| ClusterKind::named(&name), Ok)?;
    if let Some((reason, help)) = cluster.refuses(system) {
        return Err(usage(reason, help));
    }
    if cluster.is_virtual() && !sources.context.own.is_empty() {
        let message = "a system or workload written in Rust cannot run in a virtual world, which \
                       has only the program tribunal";
        return Err(usage(message, "use --cluster namespace, or describe the system in a folder"));
    }
    Ok(cluster)
}

fn seed(sources: &mut SettingSources<'_>) -> Result<Seed, Failure> {
    let flag = sources.settings.seed.map(|seed| seed.to_string());
    if let Some(plan) = sources.stored().filter(|_| flag.is_none()) {
        let seed = plan.seed;
        sources.value("seed", None, |_| seed.to_string(), String::new);
        return Ok(seed);
    }
    // At most eight digits, which are easy to copy by hand.
    let draw = || environment::random_bits().map(|bits| bits % 100_000_000);
    let seed = sources.settings.seed.map_or_else(draw, Ok)?;
    sources.value("seed", flag, |plan| plan.seed.to_string(), || seed.to_string());
    Ok(Seed(seed))
}

fn bugs(sources: &mut SettingSources<'_>, system: &dyn SystemUnderTest) -> Result<BugSet, Failure> {
    let flags = &sources.settings.bug;
    if *flags == ["none"] {
        sources.value("bug", Some("none".into()), |_| String::new(), String::new);
        return Ok(BugSet::default());
    }
    let stored = sources.stored().map(|plan| plan.bugs.names().to_vec());
    let names = if flags.is_empty() { stored.unwrap_or_default() } else { flags.clone() };
    let known: Vec<_> = system.bugs().iter().map(|bug| bug.name).collect();
    let set = BugSet::new(names.iter().map(String::as_str), system.bugs())
        .map_err(|error| spelling::unknown("bug", &error.0, &known))?;
    if !set.is_empty() {
        let value = set.names().join(",");
        let origin = if flags.is_empty() { "plan" } else { "flag" }.into();
        sources.decided.push(Setting { name: "bug".into(), value, origin });
    }
    Ok(set)
}

fn strict_claim(sources: &mut SettingSources<'_>) -> bool {
    let is_stored = sources.stored().is_some_and(|base| base.strict_claim);
    let is_flag = sources.settings.strict_claim;
    if is_flag || is_stored {
        let origin = if is_flag { "flag" } else { "plan" }.into();
        sources.decided.push(Setting { name: "strict-claim".into(), value: "true".into(), origin });
    }
    is_flag || is_stored
}

/// Refuses recorded operations on nodes that the cluster does not have.
fn require_nodes(plan: &Plan) -> Result<(), Failure> {
    let operations = plan.script.iter().flat_map(|script| &script.operations);
    let last = operations.map(|operation| operation.node.0).max().unwrap_or(0);
    if last <= plan.nodes {
        return Ok(());
    }
    Err(usage(
        format!("the plan has operations for n{last}, but --nodes is {}", plan.nodes),
        "leave --nodes out, or change the operations in the plan",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::one_run::settings::keys;

    #[test]
    fn the_help_names_the_defaults_that_other_crates_decide() {
        let plan = prepare(&Settings::default(), &Context::new("store".as_ref())).unwrap().plan;
        let window = tribunal_engine::Window::OPERATIONS.to_string();
        for (name, value) in
            [("nodes", plan.nodes.to_string()), ("nemesis", plan.nemesis), ("window", window)]
        {
            let help = keys::named(name).unwrap().full_help();
            assert!(help.ends_with(&format!("[default: {value}]")), "{help}");
        }
    }
}
