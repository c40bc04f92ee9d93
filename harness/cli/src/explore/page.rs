//! HTML page of a counterexample.

use std::path::Path;

use tribunal_explore::{Step, Trail, messages};
use tribunal_history::Nanos;
use tribunal_reports::{Steps, render_steps_html};
use tribunal_runner::unstable::quoted;

use super::summary;
use crate::output;

/// Renders the counterexample in `file` as a page.
pub(super) fn page(trail: &Trail, file: &Path) -> String {
    let again = quoted(&file.display().to_string());
    let steps = || (1..).map(Nanos).zip(&trail.steps);
    let labels =
        steps().filter_map(|(at, entry)| Some((at, entry.step.node(), step_label(&entry.step)?)));
    let leads = |(at, entry)| {
        let entry: &tribunal_explore::StepView = entry;
        entry.nodes.iter().filter(|view| view.leads).map(move |view| (at, view.node))
    };
    let mut lines: Vec<String> =
        summary::subject(&trail.setup()).lines().map(str::to_owned).collect();
    lines.push(format!("Again: {} explore --replay {again}", output::program()));
    render_steps_html(&Steps {
        title: summary::violation(trail),
        lines,
        nodes: trail.nodes,
        messages: messages(trail).unwrap_or_default(),
        happened: labels.collect(),
        led: steps().flat_map(leads).collect(),
        table: summary::table(trail),
    })
}

/// Text that the page shows after the node's name for a step, such as `syncs`; `None` for the
/// delivery of a message.
fn step_label(step: &Step) -> Option<String> {
    Some(match step {
        Step::Deliver { .. } => return None,
        Step::ElectionTimeout { .. } => "times out".to_owned(),
        Step::Heartbeat { .. } => "heartbeat is due".to_owned(),
        Step::Command { number, .. } => format!("takes command {number}"),
        Step::Sync { .. } => "syncs".to_owned(),
        Step::Remove { node, .. } => format!("remove {node}"),
        Step::Crash { lost: 0, .. } => "restarts".to_owned(),
        Step::Crash { lost, .. } => format!("restarts, {lost} lost"),
    })
}
