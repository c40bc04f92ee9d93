//! System and workload of a run: built-in ones by name, or those that a folder describes.

use std::path::Path;
use std::sync::Arc;

use tribunal_history::{Digest, UserMix};
use tribunal_systems::{
    FolderError, Foreign, MAELSTROM, SYSTEMS, System, is_folder, load_maelstrom, maelstrom_command,
    maelstrom_name, maelstrom_workloads,
};
use tribunal_workloads::{WORKLOADS, Workload, user_workload};

use super::SettingSources;
use crate::failure::{Failure, usage};
use crate::one_run::context::Context;
use crate::one_run::plan::failure_detectors::has_detectors;
use crate::one_run::settings::keys::default_of;
use crate::one_run::system::SystemUnderTest;
use crate::one_run::workload::can_judge;
use crate::one_run::workload::of_generator;
use crate::spelling;

/// Advice for errors in `[[workload]]`.
const WORKLOAD_HELP: &str = "see `tribunal help own-system` and `tribunal list models`";

/// Workloads that some systems serve in a form of their own, each with the name of that form.
const OWN_FORMS: [(&str, &str); 5] = [
    ("lock", "leased-lock"),
    ("register", "lww-register"),
    ("counter", "g-counter"),
    ("set", "g-set"),
    ("failure-detector", "member-failures"),
];

/// Jepsen's names of workloads, each with ours and with Maelstrom's.
const JEPSENS_NAMES: [(&str, [&str; 2]); 2] =
    [("append", ["list-append", "txn-list-append"]), ("wr", ["rw-register", "txn-rw-register"])];

/// Whether this is Jepsen's name of a built-in workload.
pub(crate) fn is_jepsens_workload(name: &str) -> bool {
    JEPSENS_NAMES.iter().any(|(theirs, _)| *theirs == name)
}

/// Name of the workload that `name` means for a system with these workloads.
fn meant(name: &str, served: &[&str]) -> String {
    match JEPSENS_NAMES.iter().find(|it| it.0 == name && !served.contains(&name)) {
        Some((_, [_, maelstroms])) if served.contains(maelstroms) => (*maelstroms).to_owned(),
        Some((_, [ours, _])) => (*ours).to_owned(),
        None => name.to_owned(),
    }
}

/// Determines the system and the workload.
///
/// # Errors
/// As [`system`], or if the system cannot serve the workload.
pub(super) fn system_and_workload(
    sources: &mut SettingSources<'_>,
) -> Result<(Arc<dyn SystemUnderTest>, Workload), Failure> {
    let system = system(sources)?;
    let workload = workload(sources, &*system)?;
    Ok((system, workload))
}

fn workload(
    sources: &mut SettingSources<'_>,
    system: &dyn SystemUnderTest,
) -> Result<Workload, Failure> {
    let own = own_workloads(system)?;
    let served: Vec<&'static Workload> = own.into_iter().chain(served(system)).collect();
    let name = sources.settings.workload.clone();
    let usual = default_of("workload");
    let preferred = served.iter().find(|workload| workload.name == usual);
    let first_object = system.core().and_then(|core| core.objects.first());
    let typical = served.iter().find(|workload| Some(&workload.object) == first_object);
    let default =
        preferred.or(typical).or(served.first()).map_or(usual.as_str(), |workload| workload.name);
    let name = sources.value("workload", name, |plan| plan.workload.clone(), || default.into());
    if let Some(own) = sources.context.own.workload.as_ref().filter(|own| own.info.name == name) {
        return own.for_system(system);
    }
    let names: Vec<_> = served.iter().map(|workload| workload.name).collect();
    let name = meant(&name, &names);
    let is_named = |it: &str| it == name || OWN_FORMS.contains(&(name.as_str(), it));
    if let Some(workload) = served.iter().find(|workload| is_named(workload.name)) {
        return Ok(**workload);
    }
    if tribunal_workloads::find(&name).is_none() {
        let built_in = WORKLOADS.iter().map(|workload| workload.name);
        let own = names.into_iter().filter(|name| tribunal_workloads::find(name).is_none());
        let known: Vec<_> = built_in.chain(own).collect();
        return Err(spelling::unknown("workload", &name, &known));
    }
    Err(usage(
        format!("system '{}' cannot serve workload '{name}'", system.name()),
        format!("it can serve: {}", names.join(", ")),
    ))
}

/// All workloads that a system can serve.
///
/// # Errors
/// If its folder defines an invalid one.
pub(crate) fn workloads_of(system: &dyn SystemUnderTest) -> Result<Vec<Workload>, Failure> {
    Ok(own_workloads(system)?.into_iter().chain(served(system)).copied().collect())
}

/// Determines the system.
///
/// # Errors
/// If the name is unknown, the folder has an error, or a stored plan needs the folder again.
fn system(sources: &mut SettingSources<'_>) -> Result<Arc<dyn SystemUnderTest>, Failure> {
    let program = sources.settings.maelstrom.as_deref().map(maelstrom_name);
    let flag = program.or_else(|| sources.settings.system.clone());
    let stored = sources.stored().and_then(|plan| plan.system_digest);
    if let (None, Some(_), Some(plan)) = (&flag, stored, sources.stored()) {
        if plan.system == MAELSTROM {
            let message = "the plan is for a program that speaks Maelstrom's protocol";
            return Err(usage(message, "give the program again with --maelstrom PROGRAM"));
        }
        let message = format!("the plan is for system '{}', which a folder describes", plan.system);
        return Err(usage(message, "give its folder again with --system FOLDER"));
    }
    let name = sources.value("system", flag, |plan| plan.system.clone(), || default_of("system"));
    match sources.context.own.system.clone().filter(|own| own.name() == name) {
        Some(own) if own.registered().is_none() && own.claim_about("").rungs.is_empty() => Err(
            usage(format!("system '{name}' claims nothing"), "give its claim at least one level"),
        ),
        Some(own) => Ok(own),
        None => Ok(Arc::new(*named(sources, &name, stored)?)),
    }
}

/// System with this name, folder or program. `stored` is its digest in the plan that is repeated.
fn named(
    sources: &SettingSources<'_>,
    name: &str,
    stored: Option<Digest>,
) -> Result<&'static System, Failure> {
    if let Some(command) = maelstrom_command(name) {
        return maelstrom(sources, command, stored);
    }
    if !is_folder(name) {
        let names: Vec<_> = SYSTEMS.iter().map(|system| system.name).collect();
        return tribunal_systems::find(name).ok_or_else(|| {
            let failure = spelling::unknown("system", name, &names);
            match Path::new(&name).join("system.toml").is_file() {
                true => usage(failure.message, format!("for the folder, write --system ./{name}")),
                false => failure,
            }
        });
    }
    let system = load(name)?;
    warn_of_changes(sources.context, name, system, stored);
    Ok(system)
}

/// System whose nodes run a program that speaks Maelstrom's protocol.
///
/// # Errors
/// If the workload is not given, or has another protocol, or the program cannot be executed.
fn maelstrom(
    sources: &SettingSources<'_>,
    command: &str,
    stored: Option<Digest>,
) -> Result<&'static System, Failure> {
    let names = maelstrom_workloads();
    let workload = sources.settings.workload.as_deref().map(|name| meant(name, &names));
    let workload = workload.or_else(|| sources.stored().map(|plan| plan.workload.clone()));
    let Some(workload) = workload else {
        let message = "--maelstrom needs a workload, which says what the program does";
        return Err(usage(message, format!("add --workload with one of: {}", names.join(", "))));
    };
    if !names.contains(&workload.as_str()) {
        return Err(spelling::unknown("workload for Maelstrom's protocol", &workload, &names));
    }
    let system = load_maelstrom(command, &workload)
        .map_err(|error| usage(format!("--maelstrom {error}"), error.help))?;
    warn_of_changes(sources.context, command, system, stored);
    Ok(system)
}

/// Warns if a system differs from the one for which a stored plan was made.
fn warn_of_changes(
    context: &Context,
    name: &str,
    system: &dyn SystemUnderTest,
    stored: Option<Digest>,
) {
    let digest = system.programs().and_then(Foreign::digest);
    if stored.is_some() && stored != digest {
        context.say(format!("warning: {name} has changed since the plan was made"));
    }
}

/// Reads the system that a folder describes.
///
/// # Errors
/// If the folder has an error.
pub(crate) fn load(folder: &str) -> Result<&'static System, Failure> {
    if let Some((parent, _)) = folder.rsplit_once('/').filter(|_| Path::new(folder).is_file()) {
        let message = format!("{folder} is a file, but a system is a folder");
        return Err(usage(message, format!("name the folder of system.toml, as {parent}/")));
    }
    let failed = |error: FolderError| usage(error.to_string(), error.help);
    let system = tribunal_systems::load(Path::new(folder)).map_err(failed)?;
    let known: Vec<_> = WORKLOADS.iter().map(|workload| workload.name).collect();
    let named = system.programs().and_then(Foreign::workloads).unwrap_or_default();
    for name in named {
        if !known.contains(&name.as_str()) {
            let failure = spelling::unknown("workload", name, &known);
            let message = format!("{folder}/system.toml: {}", failure.message);
            return Err(Failure { message, ..failure });
        }
        if !served(system).any(|workload| workload.name == name) {
            let message = format!(
                "{folder}/system.toml: no checker decides whether workload '{name}' keeps the claim"
            );
            return Err(usage(
                message,
                "choose other promises in [[claim]]; see `tribunal help claims`",
            ));
        }
    }
    Ok(system)
}

/// Workloads that the system's folder defines.
///
/// # Errors
/// If a definition is invalid, or no checker can judge the workload.
fn own_workloads(system: &dyn SystemUnderTest) -> Result<Vec<&'static Workload>, Failure> {
    let mixes = system.programs().map(Foreign::own_workloads).unwrap_or_default();
    let workload = |(name, mix): &(String, UserMix)| {
        let failed = |reason: String| {
            usage(format!("workload '{name}' of system.toml: {reason}"), WORKLOAD_HELP)
        };
        let workload = match mix.functions.is_empty() {
            true => of_generator(name, mix).map(|workload| &*Box::leak(Box::new(workload))),
            false => user_workload(name, mix),
        };
        let workload = workload.map_err(|error| failed(error.to_string()))?;
        match can_judge(system, workload) {
            true => Ok(workload),
            false => Err(failed("no checker decides whether it keeps the claim".into())),
        }
    };
    mixes.iter().map(workload).collect()
}

/// Definition of the workload with this name; `None` for a built-in one.
pub(super) fn own_mix(
    context: &Context,
    system: &dyn SystemUnderTest,
    name: &str,
) -> Option<UserMix> {
    if let Some(own) = context.own.workload.as_ref().filter(|own| own.info.name == name) {
        return Some(own.mix());
    }
    let mixes = system.programs().map(Foreign::own_workloads).unwrap_or_default();
    mixes.iter().find(|(own, _)| own == name).map(|(_, mix)| mix.clone())
}

/// Workloads that a system supports and for whose promises there are checkers.
pub fn served_by(system: &System) -> Vec<&'static Workload> {
    served(system).collect()
}

fn served(system: &dyn SystemUnderTest) -> impl Iterator<Item = &'static Workload> {
    let named = system.programs().and_then(Foreign::workloads);
    WORKLOADS.iter().filter(move |workload| {
        if named.is_some_and(|names| !names.iter().any(|name| name == workload.name)) {
            return false;
        }
        let has_operations = match workload.extends_its_object() {
            true => named.is_some() && system.serves(workload.object, &[]),
            false => system.serves(workload.object, workload.functions),
        };
        has_operations
            && can_judge(system, workload)
            && (has_detectors(system) || !workload.judges_detectors())
    })
}
