//! Gates of the faults of any run: they had an effect, met operations, and were healed.

use tribunal_history::{FaultFamily, GateKind, Injection};

use super::{Gate, Remedy};
use crate::run::faults::FaultEntry;

/// Limit of characters for a reason in a gate's figure.
const REASON_CHARS_MAX: usize = 200;

/// Gate: all faults were healed. Otherwise recovery and final reads would prove nothing.
pub(super) fn healing_gate(entries: &[FaultEntry]) -> Option<Gate> {
    let lasting = |entry: &&FaultEntry| {
        entry.record.installed.is_some() && !entry.record.planned.is_departure()
    };
    let begun: Vec<_> = entries.iter().filter(lasting).collect();
    let is_healed = |entry: &&&FaultEntry| match &entry.record.healing {
        // `Skipped` means that the cluster has no such fault in force.
        Some(Injection::Installed(_) | Injection::Skipped(_)) => true,
        Some(Injection::Indeterminate(_)) | None => false,
    };
    let healed = begun.iter().filter(is_healed).count();
    let mut figure = format!("{healed} / {}", begun.len());
    let mut remedy = "see the healing of each fault in the report";
    if let Some(entry) = begun.iter().find(|entry| !is_healed(entry)) {
        let reason = entry.record.healing.as_ref().map_or("the run ended first", Injection::text);
        figure.push_str(&format!(" ({}: {})", entry.name(), brief(reason)));
        let restarts =
            matches!(entry.record.planned.family, FaultFamily::Kill | FaultFamily::Power);
        if restarts && entry.record.healing.is_some() {
            remedy = "read the node's log; if it only starts slowly, raise `within` in its `ready`";
        }
    }
    let remedy = Remedy::Specific(remedy.into());
    (!begun.is_empty()).then(|| Gate::new(GateKind::Healed, healed == begun.len(), figure, remedy))
}

/// First line of a reason, shortened to the limit. The other lines can be log output of a node.
fn brief(reason: &str) -> String {
    let line = reason.lines().next().unwrap_or_default();
    match line.char_indices().nth(REASON_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// Gates of one fault family: at least one fault had an effect, and operations ran under it.
pub(super) fn family_gates(
    (family, wanted): (FaultFamily, &str),
    entries: &[FaultEntry],
    has_commands: bool,
) -> Vec<Gate> {
    let family_entries: Vec<_> = entries.iter().filter(|entry| entry.name() == wanted).collect();
    let mut installed: Vec<_> =
        family_entries.iter().filter(|entry| entry.record.is_installed()).collect();
    let skipped = family_entries.iter().filter_map(|entry| match &entry.record.injection {
        Some(Injection::Skipped(reason)) => Some(reason.as_str()),
        _ => None,
    });
    let effective = installed.iter().filter(|entry| entry.record.is_effective()).count();
    let mut figure = format!("{} / {}", installed.len(), family_entries.len());
    if effective < installed.len() {
        figure.push_str(&format!(", {} met nothing", installed.len() - effective));
    }
    let in_vain = family_entries.iter().filter(|entry| entry.lacks_event()).count();
    if in_vain > 0 && !installed.is_empty() {
        figure.push_str(&format!(", {in_vain} waited in vain for an event"));
    }
    let mut indeterminate =
        family_entries.iter().filter_map(|entry| match &entry.record.injection {
            Some(Injection::Indeterminate(reason)) => Some(reason.as_str()),
            _ => None,
        });
    let indeterminate = indeterminate.next().filter(|_| installed.is_empty());
    if installed.is_empty()
        && let Some(reason) = indeterminate.or(skipped.into_iter().next())
    {
        figure.push_str(&format!(" ({})", brief(reason)));
    }
    let advice =
        specific_advice((family, wanted), &family_entries, has_commands, indeterminate.is_some());
    let hint =
        (advice.is_none() && !installed.is_empty() && effective == 0).then(|| {
            match installed[0].aim.own {
                Some(_) => {
                    format!("no {wanted} fault has fired; choose points that the load reaches")
                }
                None => format!("if {wanted} cannot affect this system, leave it out of --nemesis"),
            }
        });
    let remedy = advice.map_or(Remedy::RaiseTimeLimit, Remedy::Specific);
    let gate = Gate::new(GateKind::Installed(wanted.into()), effective > 0, figure, remedy)
        .with_hint(hint.as_deref());
    installed.retain(|entry| entry.record.is_effective());
    if installed.is_empty() {
        return vec![gate];
    }
    vec![gate, operations_gate(wanted, &installed)]
}

/// Advice for faults without an effect; `None` if a longer run may help. `is_unsure` says that the
/// cluster confirmed none of them.
fn specific_advice(
    (family, wanted): (FaultFamily, &str),
    family_entries: &[&FaultEntry],
    has_commands: bool,
    is_unsure: bool,
) -> Option<String> {
    let is_installed = family_entries.iter().any(|it| it.record.is_installed());
    let is_effective =
        family_entries.iter().any(|it| it.record.is_installed() && it.record.is_effective());
    // If a fault was skipped although it was due, a longer run would not help.
    let refused = family_entries.iter().any(|entry| {
        entry.record.begun.is_some()
            && matches!(entry.record.injection, Some(Injection::Skipped(_)))
    });
    let is_unsupported = !is_installed && family_entries.iter().any(|it| it.unsupported);
    let can_have_commands =
        has_commands && matches!(family, FaultFamily::Kill | FaultFamily::Pause);
    Some(if is_unsupported && can_have_commands {
        format!("give each [[node]] the commands for {wanted}, or leave it out of --nemesis")
    } else if is_unsupported {
        format!("choose another --cluster, or leave {wanted} out of --nemesis")
    } else if !is_installed
        && family_entries.iter().any(|it| it.aim.own.is_some() && it.record.resolved.is_some())
    {
        format!("read the output of the commands of {wanted} in the report")
    } else if is_unsure {
        "see faults.jsonl: the cluster did not do what it was asked in time; see `tribunal doctor`"
            .into()
    } else if family_entries.iter().any(|it| it.lacks_event()) && !is_effective {
        "check the words of `on`, cause its event with an earlier fault, or give a longer load"
            .into()
    } else if refused && family == FaultFamily::DiskLoss {
        "raise --nodes, keep the data under {data}, or leave disk-loss out of --nemesis".into()
    } else if is_installed && !is_effective && family_entries.iter().all(|it| it.aim.port.is_some())
    {
        "name a port on which the nodes talk to each other, or give a longer --fault-length".into()
    } else if refused {
        format!("raise --nodes, or leave {wanted} out of --nemesis")
    } else if !is_effective && can_have_commands && is_installed {
        format!("check the {wanted} command of each [[node]]: the nodes kept answering")
    } else {
        return None;
    })
}

/// Gate: operations ran under these faults, which had an effect.
fn operations_gate(wanted: &str, installed: &[&&FaultEntry]) -> Gate {
    let invoked: u64 = installed.iter().map(|entry| entry.invoked).sum();
    let ok: u64 = installed.iter().map(|entry| entry.ok).sum();
    // Require a successful operation only if the faults left a majority.
    let mut survivable = installed.iter().filter(|entry| entry.record.survivable).peekable();
    let answered = survivable.peek().is_none() || survivable.any(|entry| entry.ok > 0);
    let but =
        if ok > 0 && !answered { ", but none under a fault that left a majority" } else { "" };
    // More operations do not help if the fault ends before the cluster serves again.
    let remedy = if invoked == 0 { Remedy::RaiseRateOrTimeLimit } else { Remedy::RaiseTimeLimit };
    let interrupted: u64 = installed.iter().map(|entry| entry.interrupted).sum();
    let cut = if interrupted > 0 { format!("{interrupted} interrupted, ") } else { String::new() };
    let has_passed = invoked + interrupted > 0 && answered;
    let figure = format!("{cut}{invoked} invoked, {ok} ok{but}");
    Gate::new(GateKind::OperationsUnder(wanted.into()), has_passed, figure, remedy)
}
