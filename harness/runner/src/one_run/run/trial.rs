//! Description of a run at its start.

use tribunal_history::{CommandKind, Environment, RunState, Trial, Verdict};

use crate::one_run::clusters;
use crate::one_run::next_steps::{hunt_flags, rust_call, site_flags, store_flag, system_flag};
use crate::one_run::plan::PreparedTest;
use crate::one_run::settings::threshold::Threshold;
use crate::text::quoted;

/// Description of a run before its start.
pub(super) fn begun(run_id: String, started: &str, prepared: &PreparedTest) -> Trial {
    Trial {
        schema_version: Trial::SCHEMA_VERSION,
        fatal_texts: prepared.system.programs().map(|it| it.fatal_texts().to_vec()),
        commands: commands(&run_id, prepared),
        run_id,
        state: RunState::Running,
        started: started.to_owned(),
        plan: prepared.plan.clone(),
        settings: prepared.settings.clone(),
        claim: prepared.claim(),
        phases: Vec::new(),
        gates: Vec::new(),
        health: Vec::new(),
        exits: Vec::new(),
        findings: Vec::new(),
        expected: Vec::new(),
        thresholds: prepared.thresholds.iter().map(Threshold::pending).collect(),
        removals: Vec::new(),
        verdict: Verdict::Unknown,
        harness_error: None,
        logs: Vec::new(),
        environment: Environment::default(),
        timings: Vec::new(),
    }
}

/// Suggested commands for the report, each with a label. They contain the program name that the
/// user typed. The first command repeats the run.
fn commands(run_id: &str, prepared: &PreparedTest) -> Vec<(String, String)> {
    let context = &prepared.context;
    let (program, store) = (&context.command, store_flag(&context.store));
    let system = system_flag(&prepared.settings);
    // Without the list, shrinking and hunts would go after the known findings.
    let known = context.known.path.as_ref();
    let known = known.map(|it| format!(" --known-findings {}", quoted(&it.display().to_string())));
    let known = known.unwrap_or_default();
    let sites = site_flags(&prepared.settings);
    let command = |label: &str, verb: &str, flags: &str| {
        (label.to_owned(), format!("{program} {verb} {run_id}{flags}{store}"))
    };
    let shrink = CommandKind::Shrink.label();
    let often = "count how often real processes fail in this way";
    let repeat = match prepared.plan.cluster.as_str() {
        // The program does not have the caller's own parts.
        _ if !context.own.is_empty() => {
            vec![("repeat it, in Rust".into(), rust_call(&prepared.plan, run_id))]
        }
        clusters::SIM => vec![
            command("repeat it, byte for byte", "replay", ""),
            command(shrink, "shrink", &known),
            command(CommandKind::RunPlan.label(), "run --plan", ""),
            command(often, "replay", " --cluster process --times 20"),
        ],
        clusters::VIRTUAL => {
            let has_messages = prepared.system.programs().is_some_and(|it| it.messages().is_some());
            let live = if has_messages { clusters::PROCESS } else { clusters::NAMESPACE };
            let look = if has_messages { "--calls n1" } else { "--until answer --debug" };
            vec![
                command("repeat it, byte for byte", "replay", &system),
                command("look inside it", "replay", &format!(" {look}{system}")),
                command(shrink, "shrink", &format!("{system}{known}")),
                command(often, "replay", &format!(" --cluster {live} --times 20{system}")),
            ]
        }
        _ => vec![
            command("repeat the plan", "run --plan", &format!("{system}{sites}")),
            command(
                "count how often it fails in this way",
                "replay",
                &format!(" --times 20{system}{sites}"),
            ),
            command(shrink, "shrink", &format!("{system}{sites}{known}")),
        ],
    };
    let programs = if prepared.test().own.is_empty() { "" } else { &system };
    let cluster = prepared.plan.cluster.as_str();
    let check = command(CommandKind::Check.label(), "check", programs);
    let logs = (cluster != clusters::SIM).then(|| command(CommandKind::Logs.label(), "logs", ""));
    let other = |kind: CommandKind, words| (kind.label().to_owned(), format!("{program} {words}"));
    let is_running = prepared.system.programs().is_some_and(|it| it.existing().is_some());
    let further = match cluster {
        clusters::SSH | clusters::KUBERNETES => {
            Some(other(CommandKind::Doctor, format!("doctor --cluster {cluster}{sites}")))
        }
        // A hunt would choose its own faults for servers that are in use.
        _ if is_running || !context.own.is_empty() => None,
        _ => hunt_flags(&prepared.settings, &prepared.plan).map(|flags| {
            // A project file that this run has ignored may not suit its system.
            let alone = if prepared.ignores_project { " --no-project" } else { "" };
            other(CommandKind::Hunt, format!("hunt{flags}{known}{alone} --budget 10m{store}"))
        }),
    };
    let others = [Some(check), Some(command("show it as text", "show", "")), logs, further];
    repeat.into_iter().chain(others.into_iter().flatten()).collect()
}
