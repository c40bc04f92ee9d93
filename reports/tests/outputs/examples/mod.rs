//! A page of each kind, rendered from runs that are created in code.

use tribunal_history::{
    Check, Message, MessageFate, Messages, Nanos, NodeId, Plan, Record, RunLine, Seed, Trial,
    Verdict,
};
use tribunal_reports::{
    Batch, BatchRun, Ending, Gap, Passed, Steps, render_batch_html, render_html, render_steps_html,
    run_line,
};

use crate::synthetic;

/// Every kind of page, with its name.
pub(crate) fn pages() -> Vec<(&'static str, String)> {
    let page = |(trial, record): (Trial, Record)| render_html(&trial, &record);
    vec![
        ("demo", page(synthetic::demo())),
        ("valid", page(synthetic::valid(20, 200))),
        ("unknown", page(synthetic::unknown())),
        ("harness-error", page(synthetic::harness_error())),
        ("invariant", page(synthetic::invariant())),
        ("check", page(checked())),
        ("hostile", page(hostile())),
        ("steps", render_steps_html(&steps())),
        ("batch", render_batch_html(&swarm())),
        ("index", render_batch_html(&index())),
    ]
}

/// A history that does not come from a run, as `check --report` describes it.
fn checked() -> (Trial, Record) {
    let (invalid, record) = synthetic::invalid(20, 200);
    let (mut trial, _) = synthetic::empty();
    trial.run_id = "/home/somebody/histories/2026-11-20/register-with-five-nodes.edn".into();
    trial.state = tribunal_history::RunState::Finished;
    trial.verdict = Verdict::Invalid;
    trial.findings = invalid.findings;
    trial.plan = Plan {
        system: "unknown".into(),
        workload: "history".into(),
        nemesis: "none".into(),
        cluster: "none".into(),
        nodes: 0,
        concurrency: 0,
        rate: 0,
        time_limit: Nanos::ZERO,
        seed: Seed(0),
        schedule: tribunal_history::Schedule::default(),
        ..trial.plan
    };
    (trial, Record { history: record.history, ..Record::default() })
}

/// A run whose system returns markup and very long words.
fn hostile() -> (Trial, Record) {
    let (mut trial, mut record) = synthetic::invariant();
    let bad = format!("<img src=x onerror=alert(1)><script>alert(2)</script>{}", "x".repeat(300));
    trial.run_id = bad.clone();
    (trial.plan.workload, trial.plan.system) = (bad.clone(), bad.clone());
    for check in trial.gates.iter_mut().chain(&mut trial.health) {
        (check.name, check.figure) = (bad.clone(), bad.clone());
    }
    for finding in &mut trial.findings {
        (finding.summary, finding.subject) = (bad.clone(), bad.clone());
    }
    for (name, value) in trial.environment.facts.iter_mut().chain(&mut trial.commands) {
        (*name, *value) = (bad.clone(), bad.clone());
    }
    for message in record.messages.iter_mut().flat_map(|noted| &mut noted.messages) {
        message.label = bad.clone();
    }
    (trial, record)
}

/// Two leaders in one term, found by exploring every run of three nodes.
fn steps() -> Steps {
    let happened = [
        (1, 1, "times out"),
        (4, 2, "times out"),
        (9, 3, "restarts, 2 lost"),
        (13, 2, "syncs"),
        (16, 2, "takes command 1"),
    ];
    let message = |sent: u64, ended: Option<u64>, from, to, label: &str, fate| Message {
        from: Some(NodeId(from)),
        to: Some(NodeId(to)),
        sent: Nanos(sent),
        ended: ended.map(Nanos),
        label: label.to_owned(),
        term: Some(1),
        fate,
    };
    let (came, open) = (MessageFate::Came, MessageFate::UnderWay);
    let messages = vec![
        message(1, Some(6), 1, 3, "vote?", came),
        message(1, None, 1, 2, "vote?", open),
        message(4, Some(11), 2, 3, "vote?", came),
        message(4, None, 2, 1, "vote?", open),
        message(6, Some(8), 3, 1, "vote: yes", came),
        message(11, Some(17), 3, 2, "vote: yes", came),
    ];
    let row = |step: u64| {
        format!(
            "{step:>4}  n{} takes a step              1F t1 [..]   2C t1 [..]   3F t1 [..]\n",
            step % 3 + 1
        )
    };
    Steps {
        title: "election safety is violated: n1 and n2 both lead in term 1".into(),
        lines: vec![
            "raft, 3 nodes, planted: raft.forget_vote; at most 2 timeouts, 1 crash, 1 command"
                .into(),
            "Again: tribunal explore --replay store/explored/raft-election-safety.json".into(),
        ],
        nodes: 3,
        messages: Messages { until: Nanos(17), left_out: 0, messages },
        happened: happened.map(|(at, node, words)| (Nanos(at), NodeId(node), words.into())).into(),
        led: (8..=17).map(|at| (Nanos(at), NodeId(1))).chain([(Nanos(17), NodeId(2))]).collect(),
        table: (1..=17).map(row).collect(),
    }
}

/// Summary of a run with this seed under this nemesis.
pub(crate) fn line(run: &(Trial, Record), seed: u64, nemesis: &str) -> RunLine {
    let (mut trial, record) = run.clone();
    trial.plan.seed = Seed(seed);
    trial.plan.nemesis = nemesis.into();
    trial.run_id = format!("2026-11-20T02-14-{:02}Z-{seed}", seed % 60);
    let exit = match trial.verdict {
        _ if trial.harness_error.is_some() => 3,
        Verdict::Valid => 0,
        Verdict::Invalid => 1,
        Verdict::Unknown => 2,
    };
    let ending = Ending {
        exit,
        duration: Nanos::from_millis(31_204 + seed),
        batch: Some("2026-11-20T02-14-07Z-1-x400".into()),
        repeat: format!(
            "tribunal run --cluster sim --system raft --workload register --nodes 5 \
             --nemesis {nemesis} --time-limit 5s --bug read.local_leader --seed {seed}"
        ),
        report: (exit != 0).then(|| format!("runs/2026-{seed}/report-register-{seed}.html")),
        version: "0.1.0".into(),
    };
    run_line(&trial, &record, ending)
}

pub(crate) fn kept(line: RunLine) -> BatchRun {
    let report = line.report.as_ref().map(|report| format!("../../{report}"));
    BatchRun { line, report }
}

/// 400 simulated runs, each with its own faults. 22 of them show the same bug.
pub(crate) fn swarm() -> Batch {
    const NEMESES: [&str; 7] = [
        "clock,kill,partition",
        "isolate-leader",
        "kill",
        "membership,packet,partition,pause,power-majority",
        "partition",
        "partition,power",
        "pause",
    ];
    let invalid = synthetic::invalid(3, 40);
    let drawn = |place: u64| NEMESES[place as usize % NEMESES.len()];
    let mut runs: Vec<BatchRun> =
        (0..22).map(|place| kept(line(&invalid, 11 + place * 17, drawn(place)))).collect();
    // Only a limited number of folders are kept.
    runs.iter_mut().skip(12).for_each(|run| run.report = None);
    runs.push(kept(line(&synthetic::harness_error(), 200, "kill")));
    let row = |name: &str, passed, figure: &str, remedy: &str| Check {
        name: name.into(),
        passed: Some(passed),
        figure: figure.into(),
        remedy: remedy.into(),
        shared: false,
    };
    Batch {
        title: "register × drawn from each seed (sim), planted: read.local_leader, seeds 1–400"
            .into(),
        runs,
        passed: Passed {
            runs: 377,
            operations: 150_800,
            faults: 2_262,
            took: Nanos::from_secs(41),
        },
        coverage: vec![
            row("a leader was cut off from the majority", true, "311 of 400 runs", ""),
            row(
                "a snapshot was installed",
                false,
                "0 of 400 runs",
                "give more time with --time-limit",
            ),
        ],
        gap: None,
        notes: vec!["the folders of 10 runs were removed: --keep-failures 12".into()],
        ..Batch::default()
    }
}

/// A page for several stores, one of which has no runs.
fn index() -> Batch {
    let (valid, unknown) = (synthetic::valid(3, 40), synthetic::unknown());
    let cells = ["partition,kill", "isolate-leader", "pause,clock"];
    let valid = cells.iter().flat_map(|nemesis| (1..=20).map(|seed| line(&valid, seed, nemesis)));
    let mut runs: Vec<BatchRun> = valid.map(kept).collect();
    runs.push(kept(line(&synthetic::invalid(3, 40), 21, "isolate-leader")));
    runs.extend((22..25).map(|seed| kept(line(&unknown, seed, "pause,clock"))));
    let words = "1 of 4 stores has no runs.jsonl: stores/store-3".to_owned();
    Batch {
        title: "nightly 311".into(),
        runs,
        gap: Some(Gap { words, is_failure: false }),
        notes: vec!["stores/store-1: 1 run has a folder but no log line, probably killed".into()],
        ..Batch::default()
    }
}
