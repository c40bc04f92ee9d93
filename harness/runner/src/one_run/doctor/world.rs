//! Rows that say whether a system suits a virtual world.

use tribunal_history::{GateKind, Trial};

use super::{Judged, Row};

pub(super) fn rows(trial: &Trial) -> [Row; 3] {
    let row = |name, result, found: &str| {
        let remedy = "see `tribunal help virtual`, or use --cluster namespace";
        let remedy = if result == Judged::Ok { "" } else { remedy };
        Row { name, result, found: found.to_owned(), remedy }
    };
    let mut checks = trial.health.iter().chain(&trial.gates);
    let is_inexact =
        checks.any(|it| matches!(it.kind(), GateKind::CallsFollowed | GateKind::Holds));
    let gaps = trial.health_row(GateKind::WorldGaps).map_or("no gaps", |it| &it.figure);
    let held = trial.health_row(GateKind::Holds).map(|it| format!("; it held {}", it.figure));
    let gaps = &format!("{gaps}{}", held.unwrap_or_default());
    let repeated = trial.health_row(GateKind::RepeatsExactly);
    let repeats = match repeated.and_then(|it| it.passed) {
        Some(true) => Judged::Ok,
        Some(false) => Judged::Wrong,
        None => Judged::Unknown,
    };
    let usage = trial.health_row(GateKind::ProcessorUse).map_or("not measured", |it| &it.figure);
    [
        row("runs in virtual time", if is_inexact { Judged::Unknown } else { Judged::Ok }, gaps),
        row("repeats exactly", repeats, repeated.map_or("not tried", |it| &it.figure)),
        row("real processor time", Judged::Ok, usage),
    ]
}
