//! Gaps of a world in the report, and the doubt that they cast on violations.

use std::collections::BTreeMap;

use tribunal_engine::{Excuse, ExcuseCause, RunFolder, RunOutput, ViolationClass, log_matches};
use tribunal_history::{GateKind, Nanos, NodeEvent, NodeId, NodeState, Record};
use tribunal_world::{Gap, GapKind, HostId};

/// Largest number of gaps of one kind that a row names.
const NAMED_MAX: usize = 8;
/// Time after a refusal or a failure in which a program reports it.
const REPORTING_TIME: Nanos = Nanos::from_secs(1);

pub(super) fn note(gaps: &[Gap], folder: &RunFolder, output: &mut RunOutput) {
    let gaps = &[gaps, &before_fatal_lines(gaps, folder)].concat();
    let leftovers = listed(gaps, GapKind::Leftover, "left by an earlier run with this seed");
    let expired = listed(gaps, GapKind::Expired, "not valid at the world's date");
    let remedy = match (&leftovers, &expired) {
        (Some(_), _) => "remove these files, and keep the nodes' files in {data}",
        (_, Some(_)) => "make the certificate last a day, and name it in an option",
        _ => "test this system in real time, with --cluster namespace",
    };
    let inexact =
        joined([leftovers, expired, listed(gaps, GapKind::Inexact, "may differ from Linux")]);
    let kinds = [
        inexact.clone(),
        listed(gaps, GapKind::Shared, "shared by nodes"),
        listed(gaps, GapKind::Unrepeatable, "may not repeat"),
        listed(gaps, GapKind::Refused, "refused"),
    ];
    if let Some(all) = joined(kinds) {
        output.health.push(GateKind::WorldGaps.row(all));
    }
    if let Some(figure) = inexact {
        output.health.push(GateKind::CallsFollowed.check(false, figure, remedy));
        let inexact = gaps.iter().filter(|gap| gap.kind == GapKind::Inexact);
        let excuses = inexact
            .flat_map(|gap| [for_hangs(gap, output), for_crashes(gap, output), for_commands(gap)]);
        let excuses = excuses.chain(gaps.iter().map(for_wrong_file));
        // Without the file, the row alone casts doubt on every violation.
        let noted = folder.note_inexact_calls(excuses.flatten().collect());
        output.harness_errors.extend(noted.err().map(|it| it.to_string()));
    }
}

fn joined(texts: impl IntoIterator<Item = Option<String>>) -> Option<String> {
    texts.into_iter().flatten().reduce(|all, next| all + "; " + &next)
}

/// Excuse for all that a program does after it has read another run's data, or an expired
/// certificate.
fn for_wrong_file(gap: &Gap) -> Option<Excuse> {
    let excuse = || Excuse::lasting(ExcuseCause::Gap, gap.first, ViolationClass::ALL);
    matches!(gap.kind, GapKind::Leftover | GapKind::Expired).then(excuse)
}

/// Gaps for the refusals after which a node soon logged a fatal line. The world sees only the end
/// of a whole process, but one thread can fail alone.
fn before_fatal_lines(gaps: &[Gap], folder: &RunFolder) -> Vec<Gap> {
    let refusals: Vec<&Gap> =
        gaps.iter().filter(|gap| gap.kind == GapKind::Refused && !gap.is_routine).collect();
    if refusals.is_empty() {
        return Vec::new();
    }
    let texts = folder.trial().ok().and_then(|trial| trial.fatal_texts);
    let lines = log_matches(folder, texts.as_deref());
    let lines: Vec<_> = lines.iter().map(|it| (it.node, folder.time_and_next_line(it).0)).collect();
    let is_followed = |gap: &&Gap| {
        let soon = gap.first..=gap.first + REPORTING_TIME;
        let mut own = lines.iter().filter(|(node, _)| HostId(node.0) == gap.host);
        own.any(|(_, time)| time.is_some_and(|it| soon.contains(&it)))
    };
    let as_inexact = |gap: &Gap| Gap {
        kind: GapKind::Inexact,
        what: format!("a fatal line soon after {}", gap.what),
        last: gap.first,
        ..gap.clone()
    };
    refusals.into_iter().filter(is_followed).map(as_inexact).collect()
}

/// Excuse for a test command or a check, which may be the process that has failed, or its parent.
fn for_commands(gap: &Gap) -> Option<Excuse> {
    let excuse = Excuse::lasting(ExcuseCause::Gap, gap.first, &[ViolationClass::FailedCommand]);
    gap.is_failure.then_some(Excuse { until: Some(gap.last + REPORTING_TIME), ..excuse })
}

/// Excuse for the whole system, which one program that hangs can block. `None` for a gap after the
/// final reads, as in a step.
fn for_hangs(gap: &Gap, output: &RunOutput) -> Option<Excuse> {
    let ended = output.summary.phases.last().and_then(|span| span.ended);
    let excuse = Excuse::lasting(ExcuseCause::Gap, gap.first, ViolationClass::OF_HANGS);
    ended.is_none_or(|ended| gap.first <= ended).then_some(excuse)
}

/// Excuse for the node of the gap, which may give up. `None` for a gap of the clients alone.
fn for_crashes(gap: &Gap, output: &RunOutput) -> Option<Excuse> {
    let excuse = Excuse::lasting(ExcuseCause::Gap, gap.first, &[ViolationClass::Crash]);
    match gap.host {
        _ if gap.is_shared => Some(excuse),
        HostId::CONTROLLER => None,
        HostId(number) => {
            let node = NodeId(number);
            // A node that outlives its failed process has done without it.
            let until = match gap.is_failure {
                true => Some(gap.last + REPORTING_TIME),
                false => served_after_restart(&output.record, node, gap.last),
            };
            Some(Excuse { node: Some(node), until, ..excuse })
        }
    }
}

/// Time at which a node that went down after `since` was running again and answered a client. The
/// processes that ran until `since` are then gone, and new ones work without them.
fn served_after_restart(record: &Record, wanted: NodeId, since: Nanos) -> Option<Nanos> {
    let entered = |wanted_state, since| {
        record.node_events.iter().find_map(|event| match *event {
            NodeEvent::State { node, state, time, .. } => {
                (node == wanted && state == wanted_state && time >= since).then_some(time)
            }
            NodeEvent::Note { .. } => None,
        })
    };
    let down = entered(NodeState::Down, since)?;
    let running = entered(NodeState::Running, down)?;
    let calls = record.history.calls();
    let later = calls.iter().filter(|it| it.node == Some(wanted) && it.invoked_at >= running);
    later.filter(|call| call.result().is_some()).filter_map(|call| call.completed_at).min()
}

/// Text such as `refused: io_uring_setup (n1, n2)`; `None` without such gaps.
fn listed(gaps: &[Gap], kind: GapKind, heading: &str) -> Option<String> {
    let mut hosts: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for gap in gaps.iter().filter(|gap| gap.kind == kind) {
        hosts.entry(&gap.what).or_default().push(match gap.host {
            HostId::CONTROLLER => "clients".to_owned(),
            HostId(number) => format!("n{number}"),
        });
    }
    let named = hosts.iter().map(|(what, hosts)| format!("{what} ({})", hosts.join(", ")));
    let mut texts: Vec<String> = named.take(NAMED_MAX).collect();
    if hosts.len() > NAMED_MAX {
        texts.push(format!("and {} more", hosts.len() - NAMED_MAX));
    }
    (!texts.is_empty()).then(|| format!("{heading}: {}", texts.join(", ")))
}
