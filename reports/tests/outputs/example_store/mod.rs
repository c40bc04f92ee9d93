//! Catalogs for the tests of a store's pages.

use std::sync::Arc;

use tribunal_history::{Nanos, Record, RunFigures, RunLine, Seed, Trial};
use tribunal_reports::store_pages::{
    Activity, Catalog, ListedBatch, ListedCampaign, ListedRun, Status, Subject,
};
use tribunal_reports::{Ending, Passed, run_line};

use crate::synthetic;

/// Summary of a synthetic run, without figures.
pub(crate) fn line((trial, record): &(Trial, Record)) -> RunLine {
    let (duration, version) = (Nanos::from_secs(24), "0.1.0".into());
    let repeat = "tribunal run --nemesis partition,kill --seed 7".into();
    let line = run_line(trial, record, Ending { duration, version, repeat, ..Ending::default() });
    RunLine { figures: None, bugs: Vec::new(), nemesis: "partition,kill".into(), ..line }
}

/// Run like `line` that began on this day of November, after `change`.
pub(crate) fn run(
    line: &RunLine,
    (day, seed): (u64, u64),
    change: impl FnOnce(&mut RunLine),
) -> ListedRun {
    let started = format!("2026-11-{day:02}T02:{:02}:07Z", seed % 60);
    let run_id = format!("{}-{seed}", started.replace(':', "-"));
    let mut line = RunLine { run_id, started, seed: Seed(seed), ..line.clone() };
    change(&mut line);
    ListedRun {
        line: Arc::new(line),
        is_logged: true,
        activity: Activity::Ended,
        progress: None,
        place: String::new(),
        has_folder: true,
        report: Some("report-register.html".into()),
    }
}

/// Batch from seed 100 on, in which `passed` simulations passed in `seconds`.
pub(crate) fn batch(day: u64, subject: Subject, (passed, seconds): (u64, u64)) -> ListedBatch {
    ListedBatch {
        id: format!("2026-11-{day:02}T01-00-00Z-100-x1000"),
        place: String::new(),
        subject,
        activity: Activity::Ended,
        own_status: Status::Valid,
        asked: Some(1_000),
        recorded: 0,
        passed: Passed { runs: passed, took: Nanos::from_secs(seconds), ..Passed::default() },
        missing: String::new(),
        has_page: true,
    }
}

/// Store with 21 nights, runs of every status, batches and a campaign.
pub(crate) fn nightly() -> Catalog {
    let (valid, invalid) = (line(&synthetic::valid(20, 50)), line(&synthetic::invalid(20, 50)));
    let mut catalog = Catalog { title: "/var/lib/nightly".into(), ..Catalog::default() };
    for day in 1..=21 {
        for (seed, system) in (1..).zip(["raft", "multi-paxos", "primary-backup-elected"]) {
            let slowdown = if day > 18 && seed == 2 { 3 } else { 1 };
            catalog.runs.push(run(&valid, (day, seed), |line| {
                line.system = system.into();
                line.figures = Some(RunFigures {
                    throughput: Some((1_700 + day * seed * 37 % 200) / slowdown),
                    recovery: Some(Nanos::from_millis((300 + day * 71 % 150) * slowdown)),
                    p99: Some(Nanos::from_millis(38 * slowdown)),
                    ..RunFigures::default()
                });
            }));
        }
        catalog.batches.push(batch(day, Subject::of(&valid), (60, 9)));
        catalog.runs.extend((day % 6 == 2).then(|| run(&invalid, (day, 9), |_| {})));
        for (number, bug) in (1..).zip(["read.local_leader", "vote.no_persist", "wal.no_fsync"]) {
            let subject = Subject { bugs: vec![bug.into()], ..Subject::of(&valid) };
            let is_missed = number == 2 && day % 10 == 1;
            let passed = if is_missed { 1_000 } else { day * number * 53 % 300 + 20 };
            let place = format!("campaigns/bugs/{bug}/");
            let batch = ListedBatch { place, ..batch(day, subject, (passed, passed / 10)) };
            let found = run(&invalid, (day, 100 + passed), |line| {
                (line.batch, line.bugs) = (Some(batch.id.clone()), vec![bug.into()]);
            });
            catalog
                .runs
                .extend((!is_missed).then(|| ListedRun { place: batch.place.clone(), ..found }));
            catalog.batches.push(batch);
        }
    }
    add_last_night(&mut catalog, &valid);
    catalog.runs.sort_by(|a, b| a.line.started.cmp(&b.line.started));
    catalog
}

fn add_last_night(catalog: &mut Catalog, valid: &RunLine) {
    let last = &catalog.batches[catalog.batches.len() - 3..];
    catalog.campaigns.push(ListedCampaign {
        name: "bugs".into(),
        path: "campaigns/bugs/".into(),
        combinations: last.iter().map(|batch| batch.place.clone()).collect(),
        pages: vec!["result".into()],
    });
    catalog.runs.push(run(&line(&synthetic::unknown()), (21, 50), |_| {}));
    catalog.runs.push(run(&line(&synthetic::harness_error()), (21, 51), |_| {}));
    catalog.runs.push(run(valid, (21, 4_924_388_624_298_319_837), |line| {
        line.missed_thresholds = vec!["recovery < 5s: 7.20 s".into()];
        line.figures = Some(RunFigures::default());
    }));
    for (seed, activity) in [(52, Activity::Killed), (53, Activity::Running)] {
        let (progress, run) = (Some(Nanos::from_secs(7)), run(valid, (21, seed), |_| {}));
        catalog.runs.push(ListedRun { activity, progress, is_logged: false, report: None, ..run });
    }
    let running = batch(22, Subject::of(valid), (0, 0));
    catalog.batches.push(ListedBatch { activity: Activity::Running, recorded: 412, ..running });
}
