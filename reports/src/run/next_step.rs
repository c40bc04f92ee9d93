//! The one step that a result suggests to its reader.

use tribunal_history::{CommandKind, GateKind, RunState, Setting, Trial, Verdict};

use crate::run::gate_words::failed_gates;
use crate::run::headline::{excused_crash, is_own_error};
use crate::run::rows::SENTENCE_MAX;
use crate::run::status::RunStatus;
use crate::text::clean;

/// Maximum length of a command, in characters.
const COMMAND_MAX: usize = 2_000;

/// A command, or advice in words where no command helps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextStep {
    /// The command or the advice, safe for every output.
    pub text: String,
    /// Whether a shell can execute the text.
    pub is_command: bool,
}

impl NextStep {
    fn command(text: &str) -> NextStep {
        NextStep { text: clean(text, COMMAND_MAX), is_command: true }
    }

    fn advice(text: &str) -> NextStep {
        NextStep { text: clean(text, 3 * SENTENCE_MAX), is_command: false }
    }
}

/// Next step after a run. It never only prints the same result again.
pub fn next_step(trial: &Trial) -> NextStep {
    let stored = |kind| trial.command(kind).map(NextStep::command);
    let repeat = || trial.commands.first().map(|it| NextStep::command(&it.1));
    let is_cut_short = matches!(trial.state, RunState::Interrupted | RunState::Running);
    let step = match RunStatus::of(trial) {
        RunStatus::HarnessError => Some(after_error(trial)),
        _ if is_cut_short => stored(CommandKind::RunPlan).or_else(repeat),
        _ if trial.plan.script.is_some() || trial.shrink_summary().is_some() => repeat(),
        // Without faults, a live run has little that could be removed.
        RunStatus::Invalid if trial.plan.schedule.faults.is_empty() && !is_exact(trial) => {
            stored(CommandKind::Logs).or_else(repeat)
        }
        RunStatus::Invalid => stored(CommandKind::Shrink).or_else(repeat),
        RunStatus::Unknown => after_doubt(trial),
        RunStatus::Valid if trial.plan.cluster == "sim" && !trial.expected.is_empty() => {
            stored(CommandKind::Shrink)
        }
        RunStatus::Valid if trial.thresholds.iter().any(|it| it.has_failed()) => None,
        RunStatus::Valid => stored(CommandKind::Hunt),
    };
    step.unwrap_or_else(|| NextStep::advice("read the timeline in the report"))
}

fn is_exact(trial: &Trial) -> bool {
    trial.plan.cluster == "sim" || super::world::is_virtual(trial)
}

fn after_error(trial: &Trial) -> NextStep {
    if let Some(row) = trial.health_row(GateKind::ErrorRemedy) {
        return NextStep::advice(&row.figure);
    }
    let system = trial.settings.iter().find(|it| it.name == "system");
    let folder = system.map(|it| it.value.as_str()).filter(|it| Setting::is_folder(it));
    // With findings, the nodes have started, and a crash would be a violation.
    let has_ended =
        trial.findings.is_empty() && trial.exits.iter().any(|it| !it.asked && !it.is_loss());
    let is_lost = trial.exits.iter().any(|it| it.is_loss());
    match (folder, trial.command(CommandKind::Doctor)) {
        _ if is_own_error(trial) && super::world::is_virtual(trial) => {
            NextStep::command("tribunal help virtual")
        }
        (_, Some(doctor)) if is_lost || is_own_error(trial) => NextStep::command(doctor),
        _ if is_own_error(trial) => NextStep::command("tribunal doctor"),
        (Some(folder), _) if has_ended => NextStep::advice(&format!(
            "correct how {}/system.toml starts the node",
            folder.trim_end_matches('/')
        )),
        (Some(folder), _) => NextStep::advice(&format!("correct what the error names in {folder}")),
        (None, _) if has_ended => NextStep::advice("check the node's program and its options"),
        (None, doctor) => NextStep::command(doctor.unwrap_or("tribunal help troubleshooting")),
    }
}

fn after_doubt(trial: &Trial) -> Option<NextStep> {
    let gates = failed_gates(trial);
    let is_doubted = gates.first().is_some_and(|it| it.kind().doubts_violations());
    if excused_crash(trial).is_some() && !is_doubted {
        return trial.command(CommandKind::Logs).map(NextStep::command);
    }
    if let Some(gate) = gates.iter().find(|it| !it.remedy.is_empty()) {
        return Some(NextStep::advice(&gate.remedy));
    }
    if trial.findings.iter().any(|it| it.verdict == Verdict::Unknown && it.misfit.is_some()) {
        return Some(NextStep::advice(
            "correct this answer of the client; `tribunal help clients` has its form",
        ));
    }
    let check = trial.command(CommandKind::Check).filter(|_| ran_out(trial))?;
    Some(NextStep::command(&format!("{check} --time-limit 10m")))
}

/// Whether a checker reached its limit of time or memory.
fn ran_out(trial: &Trial) -> bool {
    let mut unknown = trial.findings.iter().filter(|it| it.verdict == Verdict::Unknown);
    let of_assertions = GateKind::Assertions.to_string();
    unknown.any(|it| !it.is_defect() && it.misfit.is_none() && it.checker != of_assertions)
}
