//! Facts of a run as named rows, for the page of one run and for the comparison of two.

use tribunal_history::known::is_of_comparison;
use tribunal_history::{Check, Nanos, RATE_MAX, Trial};

use super::catalog::{ListedRun, readable_time};
use crate::batches::batch::length;
use crate::text::{clean, thousands};

/// Maximum number of facts in a group.
const FACTS_MAX: usize = 100;
/// Maximum number of lines of an explanation.
const WORDS_MAX: usize = 30;

/// Fact about a run. Its texts are safe for every output.
pub(super) struct Fact {
    pub(super) name: String,
    pub(super) text: String,
    /// Value of a measured figure, in any unit.
    pub(super) figure: Option<u64>,
}

/// Facts under one title. Their names are distinct.
pub(super) struct Group {
    pub(super) title: &'static str,
    pub(super) facts: Vec<Fact>,
}

impl Group {
    fn new(title: &'static str) -> Group {
        Group { title, facts: Vec::new() }
    }

    /// Adds a fact, unless its text is empty, its name is taken or the group is full.
    fn add(&mut self, name: &str, text: &str, figure: Option<u64>) {
        let name = clean(name, 100);
        let is_new = self.facts.len() < FACTS_MAX && self.facts.iter().all(|it| it.name != name);
        if is_new && !text.is_empty() {
            self.facts.push(Fact { name, text: clean(text, 300), figure });
        }
    }

    fn text(&mut self, name: &str, text: &str) {
        self.add(name, text, None);
    }

    fn count(&mut self, name: &str, count: u64) {
        self.add(name, &thousands(count), Some(count));
    }

    fn time(&mut self, name: &str, time: Option<Nanos>) {
        if let Some(time) = time {
            self.add(name, &length(time), Some(time.0));
        }
    }
}

/// Facts of a run in four groups. Without `trial`, only those that its summary contains.
pub(super) fn groups(run: &ListedRun, trial: Option<&Trial>) -> [Group; 4] {
    let mut environment = Group::new("Environment");
    environment.text("started (UTC)", &readable_time(&run.line.started));
    environment.text("version", &run.line.version);
    environment.text("batch", run.line.batch.as_deref().unwrap_or_default());
    for (name, value) in trial.iter().flat_map(|trial| &trial.environment.facts) {
        environment.text(name, value);
    }
    [settings(run, trial), figures(run), checks(run, trial), environment]
}

/// Explanation of the worst finding; empty if there is none.
pub(super) fn explanation(run: &ListedRun) -> String {
    let lines = run.line.words.iter().take(WORDS_MAX).map(|line| clean(line, 300));
    lines.collect::<Vec<_>>().join("\n")
}

/// Requested rate of a run: `200/s` or `max`.
pub(super) fn rate_text(rate: u64) -> String {
    if rate == RATE_MAX { "max".into() } else { format!("{}/s", thousands(rate)) }
}

fn settings(run: &ListedRun, trial: Option<&Trial>) -> Group {
    let (line, mut group) = (&run.line, Group::new("Settings"));
    group.text("system", &line.system);
    group.text("workload", &line.workload);
    group.text("nemesis", &line.nemesis);
    group.text("cluster", &line.cluster);
    group.text("bug", &if line.bugs.is_empty() { "none".into() } else { line.bugs.join(", ") });
    group.text("seed", &line.seed.to_string());
    group.text("nodes", &line.nodes.to_string());
    group.text("concurrency", &line.concurrency.to_string());
    group.text("rate", &rate_text(line.rate));
    group.text("time-limit", &length(line.time_limit));
    group.text("shrunk from", line.shrunk_from.as_deref().unwrap_or_default());
    for setting in trial.iter().flat_map(|trial| &trial.settings) {
        group.text(&setting.name, &setting.value);
    }
    group
}

fn figures(run: &ListedRun) -> Group {
    let (line, mut group) = (&run.line, Group::new("Figures"));
    if !run.is_logged {
        return group;
    }
    group.count("operations ok", line.ok);
    group.count("operations fail", line.fail);
    group.count("operations info", line.info);
    if let Some(throughput) = run.throughput() {
        group.add("throughput", &format!("{} ok/s", thousands(throughput)), Some(throughput));
    }
    let figures = line.figures.unwrap_or_default();
    if let Some(ppm) = figures.ok_ppm {
        let share = format!("{}.{} %", ppm / 10_000, ppm % 10_000 / 1_000);
        group.text("ok outside faults", &share);
    }
    group.time("median latency", figures.p50);
    group.time("p99 latency", figures.p99);
    group.time("recovery", figures.recovery);
    group.text("faults in force", &format!("{} of {}", line.faults_installed, line.faults_planned));
    group.time("duration", Some(line.duration));
    group
}

fn checks(run: &ListedRun, trial: Option<&Trial>) -> Group {
    let mut group = Group::new("Checks");
    for point in run.line.points.iter().filter(|it| !is_of_comparison(&it.kind)) {
        // The subject of a finding, such as a key, differs between runs with the same checker.
        let name = match point.kind.as_str() {
            "gate" => point.name.as_str(),
            _ => point.name.split(": ").next().unwrap_or_default(),
        };
        let words = if point.words.is_empty() { "passed" } else { &point.words };
        group.text(name, &format!("{} {words}", point.verdict.mark()));
    }
    let mut add = |kind: &str, check: &Check| {
        let text = match check.passed {
            Some(true) => "✓ passed".to_owned(),
            Some(false) => format!("✗ {}", check.figure),
            None => return,
        };
        group.text(&format!("{kind}: {}", check.name), &text);
    };
    if let Some(trial) = trial {
        trial.gates.iter().for_each(|check| add("gate", check));
        trial.thresholds.iter().for_each(|check| add("threshold", check));
    }
    group.text("missed thresholds", &run.line.missed_thresholds.join("; "));
    group
}
