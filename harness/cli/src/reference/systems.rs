//! Page of the built-in systems, with their claims and options.

use std::collections::BTreeSet;

use tribunal_history::{ClaimLevel, FaultLimit};
use tribunal_nodes::{COMMON, CoreInfo, NodeCount, NodeOption};
use tribunal_runner::unstable::served_by;
use tribunal_systems::{SYSTEMS, System};

use super::{grouped, names, prose, sentence};

pub(super) fn page() -> String {
    let mut text: String = SYSTEMS.iter().map(section).collect();
    let cores: Vec<_> = SYSTEMS.iter().filter_map(System::core).collect();
    let all =
        cores.iter().flat_map(|core| core.all_options().map(|it| (option(core, it), core.name)));
    text += "\n## Options\n";
    for (systems, items) in grouped(grouped(all).into_iter().map(|(item, systems)| (systems, item)))
    {
        let is_common = systems.len() == cores.len();
        let systems = if is_common { "all of Tribunal's own nodes".into() } else { names(systems) };
        text += &format!("\nFor {systems}:\n\n{}", items.concat());
    }
    text
}

fn section(system: &System) -> String {
    let NodeCount { min, max, default } = system.nodes;
    let nodes =
        if min == max { min.to_string() } else { format!("{min} to {max}, by default {default}") };
    let mut text =
        format!("\n## `{}`\n\n- About: {}\n- Nodes: {nodes}\n", system.name, prose(system.about));
    let workloads: Vec<_> = served_by(system).iter().map(|it| it.name).collect();
    text += &format!("- Workloads: {}\n", names(&workloads));
    if let Some(core) = system.core() {
        let options = core.options.iter().chain(COMMON).map(|it| it.name);
        text += &format!("- [Options](#options): {}\n", names(options));
    }
    if let Some(options @ [_, ..]) = system.programs().map(|it| it.options()) {
        let options = options.iter().map(|(name, value)| format!("{name}={value}"));
        text += &format!("- Options, with their defaults: {}\n", names(options));
    }
    let claim = |name| system.claim_about(name).rungs.iter().map(level).collect::<String>();
    for (claim, covered) in grouped(workloads.iter().map(|name| (claim(name), *name))) {
        let scope =
            if covered == workloads { String::new() } else { format!(" for {}", names(covered)) };
        text += &format!("\nIts claim{scope}:\n\n{claim}");
    }
    text
}

fn level(level: &ClaimLevel) -> String {
    let mut text = match &level.faults[..] {
        [] => format!("- `{}` without faults.", level.promise),
        faults => format!("- `{}` under {}.", level.promise, names(faults)),
    };
    text.extend(level.limits.iter().map(|limit| match limit {
        FaultLimit::ClockPpm(ppm) => format!(" Clocks may only drift, by at most {ppm} ppm."),
        FaultLimit::CrashesForGood => " Crashed nodes must stay down.".to_owned(),
        FaultLimit::SparesLeader => " Faults must spare the leader.".to_owned(),
    }));
    let allowed = names(level.allows.iter().chain(&level.by_design));
    if !allowed.is_empty() {
        text += &format!(" It allows {allowed}.");
    }
    text + "\n"
}

fn option(core: &CoreInfo, option: &NodeOption) -> String {
    let mut values = match option.words {
        [] => format!("{} to {}", option.min, option.max),
        words => names(words),
    };
    if let Some(value) = default(core, option) {
        let word = option.words.get(value as usize).map_or(value.to_string(), |it| names([it]));
        values += &format!("; default {word}");
    }
    format!("- `{}` ({values}): {}\n", option.name, sentence(option.about))
}

/// The only value that leaves the default configuration unchanged. An option has no getter, so this
/// tries small numbers, and the configuration's numbers in the units that options use.
fn default(core: &CoreInfo, option: &NodeOption) -> Option<u32> {
    let config = core.config(Vec::new());
    let json = serde_json::to_string(&config).expect("JSON");
    let numbers =
        json.split(|it: char| !it.is_ascii_digit()).filter_map(|it| it.parse::<u64>().ok());
    let scaled =
        numbers.flat_map(|it| [1, 1_000, 1 << 10, 1_000_000, 1 << 20].map(|unit| it / unit));
    let mut values: BTreeSet<u32> =
        scaled.filter_map(|it| it.try_into().ok()).chain(0..16).collect();
    values.retain(|value| (option.min..=option.max).contains(value));
    values.retain(|value| {
        let mut changed = config.clone();
        (option.set)(&mut changed, *value);
        changed == config
    });
    values.first().copied().filter(|_| values.len() == 1)
}
