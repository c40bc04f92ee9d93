//! Size of a failing plan.

use std::collections::BTreeSet;

use tribunal_history::Plan;

/// Describes the change from one plan to a smaller one. Both have a script, or neither.
pub(super) fn change(before: &Plan, after: &Plan) -> String {
    let pairs = figures(before).into_iter().zip(figures(after));
    let mut parts: Vec<String> =
        pairs.map(|((name, before), (_, after))| format!("{name} {before} → {after}")).collect();
    parts.extend(after.script.as_ref().map(|script| match script.weather.as_deref() {
        None => "random delays kept".to_owned(),
        Some([]) => "no random delays".to_owned(),
        Some(spans) => format!("random delays in {} spans", spans.len()),
    }));
    parts.join("   ")
}

fn figures(plan: &Plan) -> Vec<(&'static str, String)> {
    let faults = ("faults", plan.schedule.faults.len().to_string());
    let load = ("load", plan.time_limit.to_string());
    let Some(script) = &plan.script else {
        let keys = plan.options.get("keys").map_or("default", String::as_str).to_owned();
        return vec![faults, ("clients", plan.concurrency.to_string()), ("keys", keys), load];
    };
    let processes: BTreeSet<_> = script.operations.iter().map(|it| it.process).collect();
    vec![
        ("operations", script.operations.len().to_string()),
        faults,
        ("processes", processes.len().to_string()),
        ("nodes", plan.nodes.to_string()),
        ("options", plan.options.len().to_string()),
        load,
    ]
}
