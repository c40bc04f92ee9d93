//! Fault schedule of a plan: from a file, from a stored plan, or drawn for `--nemesis`.

use tribunal_engine::Fitting;
use tribunal_history::{
    Argument, At, FaultFamily, FaultNames, Plan, RunPlan, Schedule, Targets, TestFile, Topology,
};
use tribunal_nemesis::{
    AimError, AimedSpec, ChangingMembers, GenerateOptions, NEMESES, Spec, SpecError, validate,
};
use tribunal_systems::{has_maelstrom_rules, usual_nemesis};

use super::all_nemeses::ALL;
use super::files::read_schedule;
use super::{SettingSources, fault_times};
use crate::failure::{Failure, usage};
use crate::one_run::clusters::ClusterKind;
use crate::one_run::system::SystemUnderTest;
use crate::released::schedule_file::WrittenSchedule;
use crate::spelling;

/// Value of a plan's `nemesis` if its schedule was read from a file.
const NEMESIS_FROM_FILE: &str = "schedule";

/// Nemeses of Jepsen's tests whose names suggest nothing here, each with the closest ones.
const OF_JEPSEN: [(&str, &str); 4] = [
    ("file-corruption", "disk:rot,disk:truncate"),
    ("bitflip", "disk:rot"),
    ("truncate", "disk:truncate"),
    ("lazyfs", "power"),
];

/// Gives the plan its faults, and returns the changes that a live run may make to them.
pub(super) fn schedule(
    sources: &mut SettingSources<'_>,
    nemesis: Option<String>,
    plan: &mut Plan,
    system: &dyn SystemUnderTest,
    cluster: &ClusterKind,
) -> Result<Fitting, Failure> {
    let default = match system.programs() {
        _ if system.is_in_process() => "none",
        Some(programs) => programs.default_nemesis(plan.nodes),
        None => usual_nemesis(plan.nodes),
    };
    let given = match &sources.settings.schedule {
        Some(path) => Some(read_schedule(path, &sources.settings.pipes)?),
        None => sources.settings.faults.clone(),
    };
    let from_file = given.is_some().then(|| NEMESIS_FROM_FILE.to_owned());
    let flag = from_file.or(nemesis);
    let is_nemesis_given = flag.is_some();
    if sources.settings.overlap && plan.script.is_some() && !is_nemesis_given {
        let message = "--overlap has no effect on the recorded faults of this plan";
        return Err(usage(message, "leave --overlap out, or select new faults with --nemesis"));
    }
    let text = sources.value("nemesis", flag, |plan| plan.nemesis.clone(), || default.into());
    let kept = given.or_else(|| stored(sources, plan).filter(|_| !is_nemesis_given));
    let mut fitting = fault_times::fitting(sources, plan, system);
    let names = system.fault_names(plan);
    require_free_names(&names)?;
    if let Some(schedule) = kept {
        if fault_times::are_given(sources) {
            let message = "--fault-interval and --fault-length do not change a given schedule";
            return Err(usage(message, "leave them out, or draw faults with --nemesis"));
        }
        (plan.schedule, fitting.is_open_ended) = (schedule.read(&names, &mut fitting.test)?, false);
        draw_missing_arguments(plan, &names, &mut fitting.test);
        plan.nemesis = kept_nemesis(text, &names, &fitting.test)?;
    } else {
        let spec = aimed_spec(&text, &names)?;
        plan.nemesis = spec.to_string();
        let times = fault_times::read(sources, plan, &spec)?;
        let options = GenerateOptions {
            overlap: fitting.overlap,
            medium: (cluster.medium)(plan, system),
            interval: sources.drawn.as_ref().and_then(|drawn| drawn.interval),
            members: changing_members(plan, system, &spec)?,
        };
        let drawn = spec.draw(plan.seed, plan.time_limit, &options, times, !fitting.is_own_system);
        plan.schedule = Schedule::default();
        for (mut fault, nemesis) in drawn {
            fault.overlaps = sources.settings.overlap && may_overlap(fault.family());
            fitting.test.add_fault(plan, &fault);
            fitting.nemeses.resize(plan.schedule.faults.len(), nemesis);
        }
        // A cluster that runs already may have other users, who need its majority.
        fitting.draws_sequences = system.programs().is_some_and(|it| it.existing().is_none())
            && sources.settings.sites.selector.is_none()
            && !(fitting.overlap || fault_times::are_given(sources));
    }
    if has_maelstrom_rules(plan) {
        fault_times::follow_maelstrom(&mut fitting, plan, &sources.settings.threshold);
    }
    let needs_names = !fitting.test.own_faults().is_empty() || fitting.test.claims_kinds();
    if plan.strict_claim || !needs_names {
        fitting.test.claimed.clear();
        fitting.test.terms.minority_of = None;
    }
    if system.is_in_process() && (!plan.schedule.faults.is_empty() || plan.nemesis != "none") {
        return Err(usage(
            format!("system '{}' has no nodes for faults", system.name()),
            "use --nemesis none",
        ));
    }
    require_marks(&plan.schedule, system)?;
    validate(&plan.schedule, plan.nodes).map_err(|error| {
        usage(format!("the schedule cannot be run: {error}"), "see `tribunal help sequences`")
    })?;
    require_harmed(&plan.schedule, &fitting.test.topology(plan.nodes))?;
    Ok(fitting)
}

/// Draws the arguments that a written schedule leaves open, so that shrinking keeps them.
fn draw_missing_arguments(plan: &Plan, names: &FaultNames, test: &mut TestFile) {
    for (id, aim) in &mut test.faults {
        if aim.own.as_ref().and_then(|name| names.own(name)).is_some_and(|it| it.takes_argument) {
            aim.argument.get_or_insert(Argument::draw(plan.seed, id.0.into()));
        }
    }
}

/// Keeps another seed or time limit from drawing the plan's faults again.
pub(crate) fn fix_faults(plan: &mut RunPlan) {
    plan.settings.nemesis = if plan.faults.is_empty() { "none" } else { NEMESIS_FROM_FILE }.into();
}

/// Whether `--overlap` lets such a fault take the majority. The others might do so for good.
const fn may_overlap(family: FaultFamily) -> bool {
    !matches!(family, FaultFamily::Membership | FaultFamily::Disk | FaultFamily::DiskLoss)
}

/// Refuses faults of nodes that name a node which is never harmed.
fn require_harmed(schedule: &Schedule, topology: &Topology) -> Result<(), Failure> {
    for fault in schedule.faults.iter().filter(|fault| fault.kind.on_nodes().is_some()) {
        let Targets::Nodes(named) = &fault.targets else { continue };
        let mut groups = named.iter().filter_map(|node| Some((node, topology.group_of(*node)?)));
        if let Some((node, group)) = groups.find(|(_, group)| !group.harmed) {
            let (id, name) = (fault.id, &group.name);
            let message = format!("fault {id} names {node}, but group '{name}' is never harmed");
            return Err(usage(message, "name another node, or remove `harmed = false`"));
        }
    }
    Ok(())
}

/// Refuses an own fault that `--nemesis` could not tell from a built-in one.
fn require_free_names(names: &FaultNames) -> Result<(), Failure> {
    let Some(taken) = NEMESES.iter().find(|it| names.own(it.name).is_some()) else { return Ok(()) };
    let message = format!("the [[fault]] '{}' has the name of a built-in nemesis", taken.name);
    Err(usage(message, "rename it in system.toml"))
}

/// Nemesis of a plan whose faults are not drawn.
fn kept_nemesis(text: String, names: &FaultNames, test: &TestFile) -> Result<String, Failure> {
    if text == NEMESIS_FROM_FILE {
        return Ok(text);
    }
    let spec = aimed_spec(&text, names)?;
    if spec.has_aims() && test.faults.is_empty() {
        let message = format!("the plan alone does not say which of its faults are '{spec}'");
        return Err(usage(message, "keep plan.json and test.json of the run in one folder"));
    }
    Ok(spec.to_string())
}

/// Refuses faults that wait for an event which the system's nodes never report.
fn require_marks(schedule: &Schedule, system: &dyn SystemUnderTest) -> Result<(), Failure> {
    let unknown = schedule.faults.iter().find_map(|fault| match fault.at {
        At::Mark { mark } if !system.marks().contains(&mark) => Some((fault.id, mark)),
        _ => None,
    });
    let Some((id, mark)) = unknown else { return Ok(()) };
    let (name, known) = (mark.name(), system.marks().iter());
    let known: Vec<&str> = known.map(|mark| mark.name()).collect();
    Err(usage(
        format!("fault {id} waits for '{name}', which system '{}' never reports", system.name()),
        if known.is_empty() {
            "set a time for the fault".into()
        } else {
            format!("it reports: {}", known.join(", "))
        },
    ))
}

/// Checks names of nemeses, separated by commas, and returns them without spaces.
///
/// # Errors
/// If a name is unknown.
pub fn spec(text: &str) -> Result<String, Failure> {
    match text.parse::<Spec>() {
        Ok(spec) => Ok(spec.to_string()),
        Err(_) if text == ALL => Ok(text.to_owned()),
        Err(error) => Err(refusal(AimError::Spec(error), &FaultNames::default())),
    }
}

/// Checks names of nemeses as far as that is possible without the folder of the system, and
/// returns them without spaces.
///
/// # Errors
/// If the list is wrong for every system.
pub fn spec_for_any_folder(text: &str) -> Result<String, Failure> {
    match text.parse::<Spec>() {
        Err(SpecError::Unknown { .. }) => {
            Ok(text.split(',').map(str::trim).collect::<Vec<_>>().join(","))
        }
        _ => spec(text),
    }
}

/// As [`spec`], for a system with these names.
///
/// # Errors
/// If a name is unknown, or a nemesis cannot have its aim.
pub(crate) fn aimed_spec(text: &str, names: &FaultNames) -> Result<AimedSpec, Failure> {
    AimedSpec::parse(text, names).map_err(|error| refusal(error, names))
}

fn refusal(error: AimError, names: &FaultNames) -> Failure {
    match error {
        AimError::Spec(SpecError::Unknown { name }) if name == ALL => {
            usage("nemesis 'all' cannot be in a list", "give it alone, or name each nemesis")
        }
        AimError::Spec(SpecError::Unknown { name })
            if name == tribunal_systems::FolderSystem::DELETE_POD =>
        {
            let help = "name them with --cluster kubernetes --selector LABEL=VALUE";
            usage(format!("nemesis '{name}' needs pods that run already"), help)
        }
        AimError::Spec(SpecError::Unknown { name }) => {
            let own = names.own.iter().map(|fault| fault.name.as_str());
            let known: Vec<_> = own.chain(NEMESES.iter().map(|nemesis| nemesis.name)).collect();
            let mut failure = spelling::unknown("nemesis", &name, &known);
            failure.is_unknown_nemesis = true;
            let has_names = names
                .groups
                .iter()
                .any(|(group, _, processes)| !group.is_empty() || !processes.is_empty());
            if has_names && name.contains(':') {
                failure.help = format!("`tribunal list nemeses` has the variants; {names}");
            }
            if let Some((_, ours)) = OF_JEPSEN.iter().find(|(theirs, _)| *theirs == name) {
                failure.help = format!("for this nemesis of Jepsen, give {ours}");
            }
            failure
        }
        AimError::Spec(other) => usage(other.to_string(), "write it as --nemesis partition,kill"),
        other => usage(other.to_string(), names.to_string()),
    }
}

/// Schedule of the stored plan, if that plan was recorded from a run, or if the settings from which
/// the schedule was drawn are unchanged.
fn stored(sources: &SettingSources<'_>, plan: &Plan) -> Option<WrittenSchedule> {
    let stored @ RunPlan { settings: base, .. } = sources.base.as_ref()?;
    let is_unchanged = !sources.settings.overlap
        && !fault_times::are_given(sources)
        && base.seed == plan.seed
        && base.time_limit == plan.time_limit;
    let is_kept = is_unchanged || base.script.is_some() || base.nemesis == NEMESIS_FROM_FILE;
    is_kept.then(|| WrittenSchedule::of(stored))
}

/// Members of the plan's cluster, if it can change them.
///
/// # Errors
/// If a nemesis needs a change that the cluster cannot make.
fn changing_members(
    plan: &Plan,
    system: &dyn SystemUnderTest,
    spec: &AimedSpec,
) -> Result<Option<ChangingMembers>, Failure> {
    let first = system.first_members(plan);
    let members = first.map(|first| ChangingMembers { first, joiners: plan.nodes - first });
    for nemesis in spec.nemeses() {
        if let Some(option) = nemesis.missing_option(members) {
            let message = format!("nemesis '{}' cannot change these members", nemesis.name);
            return Err(usage(message, format!("give {option}")));
        }
    }
    Ok(members)
}
