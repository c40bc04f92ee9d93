//! `tribunal run --dry-run`: prints a plan and does not run it.

use tribunal_history::{At, FaultAim, Group, PlanFile, PlannedFault, jsonl};
use tribunal_runner::unstable::{Settings, prepare_first, prepare_run};

use crate::args::{Cli, Format};
use crate::exit::Failure;
use crate::{clean, output};

/// Number of operations that a dry run prints.
const DRY_OPERATIONS: usize = 20;

/// Prints the plan and the first operations, with the answers of a correct system.
pub(crate) fn dry_run(cli: &Cli, settings: &Settings) -> Result<(), Failure> {
    let prepared = match settings.batch.runs {
        Some(_) => prepare_first(&cli.context(), settings).inspect(|_| {
            output::progress("plan of the first run; the other runs differ in their seeds");
        })?,
        None => prepare_run(&cli.context(), settings)?.0,
    };
    let (skipped, planned) = (prepared.skipped_faults(), prepared.plan.schedule.faults.len());
    if let Some(reason) = skipped.values().next() {
        let share = match skipped.len() {
            count if count == planned => "none of the faults can".to_owned(),
            count => format!("{count} of {planned} faults cannot"),
        };
        output::progress(format!(
            "warning: {share} be installed here: {reason}; choose another --nemesis or --cluster"
        ));
    }
    let pods = clean::runtime()?.block_on(prepared.pods())?;
    if cli.format == Format::Json {
        pods.iter().for_each(output::progress);
        output::json(&PlanFile { plan: &prepared.plan, test: prepared.test() });
        return Ok(());
    }
    for setting in &prepared.settings {
        output::line(format!("{:18} {:20} ({})", setting.name, setting.value, setting.origin));
    }
    if !pods.is_empty() {
        output::line(format!("\npods\n  {}", pods.join("\n  ")));
    }
    if !prepared.test().groups.is_empty() {
        output::line("\ngroups");
    }
    for group in &prepared.test().groups {
        output::line(format!("  {}", group_words(group)));
    }
    output::line(format!("\nschedule, {planned} faults"));
    for fault in &prepared.plan.schedule.faults {
        output::line(format!("  {}", planned_words(fault, prepared.test().aim(fault.id))));
        if let Some(reason) = skipped.get(&fault.id) {
            output::line(format!("      will be skipped: {reason}"));
        }
    }
    let commands = prepared.commands();
    if !commands.is_empty() {
        output::line("\ncommands, with example addresses");
    }
    for command in commands {
        output::line(format!("  {command}"));
    }
    let history = &prepared.first_operations(DRY_OPERATIONS)?;
    output::line(match history.has_own_object() {
        true => "\nfirst events against a system that does not have the object",
        false => "\nfirst events against a correct system",
    });
    for position in 0..history.len() as u32 {
        let mut line = Vec::new();
        jsonl::write_event(history, position, &mut line);
        output::line(format!("  {}", String::from_utf8_lossy(&line).trim_end()));
    }
    Ok(())
}

/// Description of a group, such as `db  n3 n4 n5: needs 2 of 3`.
fn group_words(group: &Group) -> String {
    let nodes: Vec<String> = group.nodes.iter().map(ToString::to_string).collect();
    let serves = if group.serves { ", serves clients" } else { "" };
    let harmed = if group.harmed { "" } else { ", never harmed" };
    let (name, needs, all) = (&group.name, group.quorum(), nodes.len());
    format!("{name:16} {}: needs {needs} of {all}{serves}{harmed}", nodes.join(" "))
}

/// Description of a planned fault.
fn planned_words(fault: &PlannedFault, aim: &FaultAim) -> String {
    let at = match fault.at {
        At::Time(time) if aim.on.is_some() => format!("from {time}"),
        At::Time(time) => format!("at {time}"),
        At::After { fault, delay } => format!("{delay} after #{fault}"),
        At::Mark { mark } => format!("when {mark}"),
    };
    let lasts = fault.lasts.map(|lasts| format!(" for {lasts}")).unwrap_or_default();
    let (what, targets) = (aim.describe(fault), aim.targets(fault));
    format!("#{} {at}{lasts}: {what} on {targets}{}", fault.id, aim.events())
}
