//! Pages of exit codes, workloads and models.

use std::collections::BTreeSet;

use tribunal_checkers::{CHECKERS, IsolationLevel};
use tribunal_runner::unstable::check::flags;
use tribunal_runner::unstable::served_by;
use tribunal_systems::{SYSTEMS, System};
use tribunal_workloads::WORKLOADS;

use super::{grouped, names, sentence, table};
use crate::exit::Exit;

pub(super) fn exit_codes() -> String {
    let mut exits = Exit::PRECEDENCE.to_vec();
    let order = names(exits.iter().map(|exit| exit.code()));
    exits.sort_by_key(|exit| exit.code());
    let mut text = String::from("\n## Codes\n\n");
    for exit in exits {
        let (name, meaning) = explain(exit);
        text += &format!("- **{}, {name}.** {meaning}\n", exit.code());
    }
    text + &format!("\nIf several codes apply, the first of this list wins: {order}.\n")
}

const fn explain(exit: Exit) -> (&'static str, &'static str) {
    match exit {
        Exit::Valid => ("valid", "Every property held, and every gate passed."),
        Exit::Invalid => (
            "invalid",
            "At least one property was violated. Open the report: the violation may be rare, \
             but it is real.",
        ),
        Exit::Unknown => (
            "unknown",
            "The run proves nothing. A gate failed, a checker reached its limit, no operation \
             ended `ok`, or a part of the history is missing. Use the flag that the failed gate \
             names. A violation that [may have another cause](verdicts.md#doubts) than the system \
             also gives this code.",
        ),
        Exit::Harness => (
            "harness error",
            "Tribunal or the machine failed during set-up, recording, healing or tear-down, for \
             example because the disk was full. This says nothing about the system. Run it \
             again; if it fails again, read the logs in the run's folder `nodes/`.",
        ),
        Exit::NothingRan => ("nothing ran", "There was nothing to run."),
        Exit::Threshold => (
            "threshold missed",
            "A run or a batch missed a [threshold](project-file.md#thresholds), or its figure \
             could not be measured. The verdict does not depend on thresholds. Compare the \
             figure in the report with your limit.",
        ),
        Exit::Usage => (
            "usage",
            "A flag, a name or the [project file](project-file.md) is wrong. The message lists \
             what you can use.",
        ),
        Exit::History => (
            "unreadable history",
            "A history is damaged, has an unknown [format](history-format.md), or contains an \
             operation that the model does not support; or the files of a run were changed \
             after the run. The message gives the file, the line and the reason.",
        ),
        Exit::Environment => (
            "environment",
            "The machine does not meet a requirement, Tribunal ran out of memory, or the \
             cluster supports none of the faults. Run `tribunal doctor`.",
        ),
        Exit::Bug => (
            "bug",
            "Tribunal panicked, or a checker's answer failed its own check. Please report it.",
        ),
        Exit::Interrupted => (
            "interrupted",
            "The command received SIGINT (Ctrl-C), SIGTERM or SIGHUP. It healed all faults and \
             wrote the report, whose status is *unknown* or worse. A second signal, at least \
             250 ms later, ends a run without judging it. A virtual world that still runs a minute \
             after the first is ended too.",
        ),
        _ => panic!("explain the new exit code here"),
    }
}

pub(super) fn workloads() -> String {
    let mut text = String::new();
    for workload in WORKLOADS {
        text += &format!("\n## `{}`\n\n{}\n\n", workload.name, sentence(workload.about));
        text += &format!("- Object: `{}`\n", workload.object);
        let serves = |it: &&System| served_by(it).iter().any(|it| it.name == workload.name);
        let facts = [
            ("Functions", names(workload.functions.iter().map(|it| it.as_str()))),
            ("Must end `ok` at least once", names(workload.required.iter().map(|it| it.as_str()))),
            ("Model", names(workload.model)),
            ("Built-in systems", names(SYSTEMS.iter().filter(serves).map(|it| it.name))),
        ];
        for (title, names) in facts.iter().filter(|it| !it.1.is_empty()) {
            text += &format!("- {title}: {names}\n");
        }
    }
    text
}

pub(super) fn models() -> String {
    let mut text = String::from("\n## Models\n\n");
    for model in CHECKERS {
        text += &format!("- `{}`: {}", model.name, sentence(model.about));
        let functions = BTreeSet::from_iter(model.operations.iter().map(|form| form.function));
        if !functions.is_empty() {
            text += &format!(" Functions: {}.", names(functions));
        }
        text.push('\n');
    }
    text += "\n## Flags of models\n\n";
    let all = CHECKERS.iter().flat_map(|it| flags(it).into_iter().map(|flag| (flag, it.name)));
    for ((flag, about), models) in grouped(all) {
        text += &format!("- `{flag}`: {} For {}.\n", sentence(&about), names(models));
    }
    let titles = ["Level", "Next weaker levels", "Order that it also respects"];
    text + "\n## Isolation levels\n" + &table(&titles, IsolationLevel::with_names().map(level))
}

fn level(level: IsolationLevel) -> Vec<String> {
    let exceeds = |a: IsolationLevel, b: IsolationLevel| a.implies(b) && !b.implies(a);
    let weaker: Vec<_> = IsolationLevel::with_names().filter(|it| exceeds(level, *it)).collect();
    let next = weaker.iter().filter(|it| !weaker.iter().any(|other| exceeds(*other, **it)));
    let order = match (level.needs_real_time(), level.needs_process_order()) {
        (true, _) => "real time",
        (_, true) => "each client's order",
        _ => "",
    };
    vec![names([level.name()]), names(next.map(|it| it.name())), order.to_owned()]
}
