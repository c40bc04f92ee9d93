//! Gaps of a world in the report, and the doubt that they cast on violations.

use std::collections::BTreeMap;

use tribunal_engine::{RunFolder, RunOutput};
use tribunal_history::GateKind;
use tribunal_world::{Gap, GapKind, HostId};

/// Largest number of gaps of one kind that a row names.
const NAMED_MAX: usize = 8;

pub(super) fn note(gaps: &[Gap], folder: &RunFolder, output: &mut RunOutput) {
    let inexact = listed(gaps, GapKind::Inexact, "may differ from Linux");
    let kinds = [
        inexact.clone(),
        listed(gaps, GapKind::Unrepeatable, "may not repeat"),
        listed(gaps, GapKind::Refused, "refused"),
    ];
    if let Some(all) = kinds.into_iter().flatten().reduce(|all, next| all + "; " + &next) {
        output.health.push(GateKind::WorldGaps.row(all));
    }
    if let Some(figure) = inexact {
        let remedy = "try the plan in real time, with `tribunal replay --cluster namespace`";
        output.health.push(GateKind::CallsFollowed.check(false, figure, remedy));
        // Without the file, the row alone casts doubt on every violation.
        output.harness_errors.extend(folder.note_inexact_calls().err().map(|it| it.to_string()));
    }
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
