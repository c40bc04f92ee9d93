//! Pages of a store: filters, paging, the comparison, the figures of trends, hostile texts.

use tribunal_history::known::Sighting;
use tribunal_history::{Nanos, RunFigures, RunLine, RunState};
use tribunal_reports::Style;
use tribunal_reports::store_pages::{
    Activity, Catalog, ComparedRun, ListedBatch, ListedRun, Query, RunFiles, Site, Subject,
    render_batches, render_comparison, render_run, render_runs, render_trends, run_table,
};

use crate::example_store::{batch, line, nightly, run};
use crate::markup;
use crate::synthetic;

fn valid() -> RunLine {
    line(&synthetic::valid(20, 50))
}

fn invalid() -> RunLine {
    line(&synthetic::invalid(20, 50))
}

fn query(text: &str) -> Query {
    Query::parse(text).expect("a query")
}

fn trends(catalog: &Catalog) -> String {
    render_trends(catalog, &Query::default(), Site::Served)
}

#[track_caller]
fn shows(page: &str, text: &str) {
    let content = page.split("<main>").nth(1).expect("content");
    assert!(content.contains(text), "no '{text}' in\n{content}");
}

#[test]
fn a_filter_selects_by_every_condition() {
    let runs = [
        run(&valid(), (1, 1), |line| line.system = "paxos".into()),
        run(&invalid(), (1, 2), |line| line.bugs = vec!["read.local_leader".into()]),
        run(&valid(), (2, 3), |line| line.nemesis = "power:all,kill".into()),
        run(&valid(), (2, 4), |line| (line.workload, line.cluster) = ("queue".into(), "x".into())),
        run(&valid(), (2, 5), |line| line.batch = Some("2026-11-01T23-59-00Z-5-x9".into())),
        ListedRun { activity: Activity::Killed, ..run(&valid(), (3, 6), |_| {}) },
    ];
    for (text, seeds) in [
        ("", &[1, 2, 3, 4, 5, 6][..]),
        ("system=paxos", &[1]),
        ("system=pax", &[]),
        ("workload=queue", &[4]),
        ("cluster=x", &[4]),
        ("nemesis=power", &[3]),
        ("nemesis=kill,power:all", &[3]),
        ("nemesis=power,partition", &[]),
        ("bug=read.local_leader", &[2]),
        ("bug=none&verdict=valid", &[1, 3, 4, 5]),
        ("verdict=killed", &[6]),
        ("anomaly=linearizable/stale-read", &[2]),
        ("anomaly=Stale+read", &[2]),
        ("anomaly=linearizable", &[2]),
        ("anomaly=stale", &[]),
        ("night=2026-11-01", &[1, 2, 5]),
        ("batch=2026-11-01T23-59-00Z-5-x9", &[5]),
        ("search=STALE+local_", &[2]),
        ("search=11-02+-queue", &[3, 5]),
    ] {
        let filter = query(text).filter;
        let accepted = runs.iter().filter(|run| filter.accepts(run));
        assert_eq!(accepted.map(|run| run.line.seed.0).collect::<Vec<_>>(), seeds, "{text}");
    }
}

#[test]
fn pages_of_a_list_have_every_run_once() {
    let line = valid();
    let runs = (0..250).map(|seed| run(&line, (1, seed), |_| {})).collect();
    let catalog = Catalog { runs, ..Catalog::default() };
    let page = |text: &str| render_runs(&catalog, &query(text), Site::Served);
    let seeds = |page: String| -> Vec<u64> {
        let rests = page.split("<small>seed ").skip(1);
        rests.map(|rest| rest.split('<').next().unwrap().parse().unwrap()).collect()
    };
    let all = ["", "page=2", "page=3"].map(page).map(seeds).concat();
    assert_eq!(all, (0..250).rev().collect::<Vec<_>>());
    assert_eq!(seeds(page("page=18446744073709551615")), seeds(page("page=3")));
    shows(&page("verdict=valid&page=2"), "101–200 of 250");
    shows(&page("verdict=valid&page=2"), "page=3\" rel=\"next\"");
    assert!(!page("page=3").contains("rel=\"next\""));
}

#[test]
fn a_page_reloads_without_scripts_only_during_runs() {
    let mut catalog = nightly();
    let reloads = |catalog: &Catalog, site| {
        render_runs(catalog, &Query::default(), site).contains("http-equiv=\"refresh\"")
    };
    assert!(reloads(&catalog, Site::Served) && !reloads(&catalog, Site::Files));
    catalog.runs.retain(|run| run.activity != Activity::Running);
    assert!(reloads(&catalog, Site::Served), "a batch is running");
    catalog.batches.pop();
    assert!(!reloads(&catalog, Site::Served));
}

#[test]
fn files_link_only_to_files() {
    let catalog = nightly();
    for render in [render_runs, render_batches, render_trends] {
        let page = render(&catalog, &Query::default(), Site::Files);
        for tag in markup::tags(&page) {
            assert_ne!(tag.name, "form");
            for (_, href) in tag.attributes.iter().filter(|(name, _)| name == "href") {
                assert!(
                    href == "#content" || href.ends_with(".html") && !href.starts_with('/'),
                    "{href}"
                );
            }
        }
    }
}

#[test]
fn a_campaign_has_the_worst_status_of_its_combinations() {
    let mut catalog = nightly();
    let row = |catalog: &Catalog| {
        let page = render_batches(catalog, &Query::default(), Site::Served);
        page.split("id=\"campaign-list\"")
            .nth(1)
            .unwrap()
            .split("</table>")
            .next()
            .unwrap()
            .to_owned()
    };
    assert!(row(&catalog).contains("INVALID") && row(&catalog).contains("3 of 3 combinations"));
    catalog.runs.clear();
    assert!(row(&catalog).contains("✓ VALID"));
    catalog.campaigns[0].combinations.push("campaigns/bugs/not-begun/".into());
    assert!(row(&catalog).contains("UNKNOWN") && row(&catalog).contains("3 of 4 combinations"));
}

#[test]
fn a_comparison_marks_only_the_differences() {
    let line = RunLine { ok: 1_000, time_limit: Nanos::from_secs(10), ..valid() };
    let a = run(&line, (1, 1), |_| {});
    let b = run(&line, (1, 1), |line| (line.nodes, line.ok) = (line.nodes + 2, 500));
    // The facts of a single `run.json` are no differences.
    let trial = synthetic::valid(20, 50).0;
    let sides =
        [ComparedRun { run: &a, trial: Some(&trial) }, ComparedRun { run: &b, trial: None }];
    let page = render_comparison(&Catalog::default(), sides);
    let marked = page.split("≠</span>").skip(1).map(|rest| rest.split('<').next().unwrap());
    assert_eq!(marked.collect::<Vec<_>>(), ["nodes", "operations ok", "throughput"]);
    shows(&page, "The settings differ in nodes.");
    shows(&page, "<td>100 ok/s</td><td>50 ok/s <span class=\"change\">−50 %</span>");
}

#[test]
fn the_pass_rate_counts_only_complete_runs_without_bugs() {
    let (valid, invalid) = (valid(), invalid());
    let runs = vec![
        run(&valid, (1, 1), |_| {}),
        run(&invalid, (1, 2), |_| {}),
        run(&valid, (1, 3), |line| line.missed_thresholds = vec!["p99 < 1ms".into()]),
        run(&invalid, (1, 4), |line| line.bugs = vec!["a".into()]),
        run(&invalid, (1, 5), |line| line.shrunk_from = Some("b".into())),
        run(&valid, (1, 6), |line| line.state = RunState::Interrupted),
        ListedRun { activity: Activity::Running, ..run(&valid, (1, 7), |_| {}) },
    ];
    let batches = vec![batch(1, Subject::of(&valid), (7, 1))];
    let mut catalog = Catalog { runs, batches, ..Catalog::default() };
    shows(&trends(&catalog), "2026-11-01: 8 of 10 runs passed, 1 of 1 planted bug found");
    shows(&trends(&catalog), "2026-11-01: 80 % of 10 runs");
    catalog.batches[0].passed.runs = 1_000_000;
    shows(&trends(&catalog), "99.9 % of 1,000,003 runs");
}

#[test]
fn throughput_is_measured_or_derived_and_has_a_change() {
    let line = RunLine { ok: 2_000, time_limit: Nanos::from_secs(20), ..valid() };
    let measured = |seed, throughput| {
        let recovery = Some(Nanos::from_secs(seed));
        let figures =
            RunFigures { throughput: Some(throughput), recovery, ..RunFigures::default() };
        run(&line, (2, seed), |line| line.figures = Some(figures))
    };
    let runs = vec![run(&line, (1, 1), |_| {}), measured(2, 40), measured(3, 900), measured(7, 50)];
    let page = trends(&Catalog { runs, ..Catalog::default() });
    shows(&page, "2026-11-01: 100 ok/s in 1 run");
    shows(&page, "2026-11-02: 50 ok/s in 3 runs, −50 %");
    shows(&page, "2026-11-02: 3.00 s in 3 runs");
}

#[test]
fn the_time_to_find_a_bug_ends_at_the_first_violation() {
    let planted = |line: RunLine| RunLine { bugs: vec!["a".into()], ..line };
    let (valid, invalid) = (planted(valid()), planted(invalid()));
    // The batch of the second night went on after its 25th run, which has seed 124.
    let batches =
        vec![batch(2, Subject::of(&valid), (98, 40)), batch(3, Subject::of(&valid), (500, 70))];
    let in_batch = |seed| run(&invalid, (2, seed), |line| line.batch = Some(batches[0].id.clone()));
    let singles = [(&valid, 1), (&invalid, 2), (&invalid, 3)];
    let mut runs = singles.map(|(line, seed)| run(line, (1, seed), |_| {})).to_vec();
    runs.extend([in_batch(124), in_batch(170)]);
    let page = trends(&Catalog { runs, batches, ..Catalog::default() });
    shows(&page, "2026-11-01: found in 48.0 s and 2 runs");
    shows(&page, "2026-11-02: found in 10.0 s and 25 runs");
    shows(&page, "2026-11-03: not found in 70.0 s and 500 runs");
    shows(&page, "<h1>2026-11-03: 0 of 1 planted bug found");
}

#[test]
fn trends_have_only_the_newest_nights() {
    let line = valid();
    let of_year =
        |year| run(&line, (1, 1), |line| line.started = format!("{year}-01-01T00:00:00Z"));
    let page = trends(&Catalog { runs: (2000..2070).map(of_year).collect(), ..Catalog::default() });
    shows(&page, "The last 60 of 70 nights");
    assert!(page.contains("2010-01-01") && !page.contains("2009-01-01"));
    shows(&trends(&Catalog::default()), "No run has ended");
}

#[test]
fn hostile_texts_and_huge_numbers_stay_text() {
    let bad = || format!("\"'><img src=x>\u{1b}\u{202e}é{}", "</script>".repeat(3));
    let mut catalog = nightly();
    (catalog.title, catalog.notes) = (bad(), vec![bad()]);
    let poison = |line: &mut RunLine| {
        (line.run_id, line.system, line.workload, line.nemesis) = (bad(), bad(), bad(), bad());
        (line.cluster, line.sentence, line.repeat, line.version) = (bad(), bad(), bad(), bad());
        (line.batch, line.words, line.missed_thresholds) = (Some(bad()), vec![bad()], vec![bad()]);
        for point in &mut line.points {
            (point.name, point.kind, point.words) = (bad(), bad(), bad());
        }
        (line.ok, line.fail, line.duration) = (u64::MAX, u64::MAX, Nanos::MAX);
    };
    for (line, bugs) in [(valid(), vec![]), (invalid(), vec![bad()]), (valid(), vec![])] {
        let run = run(&RunLine { bugs, ..line }, (21, 1), poison);
        let mut batch = batch(21, Subject::of(&run.line), (u64::MAX, u64::MAX));
        (batch.place, batch.missing) = (bad(), bad());
        catalog.batches.extend([batch.clone(), ListedBatch { id: bad(), ..batch }]);
        catalog.runs.push(ListedRun { place: bad(), report: Some(bad()), ..run });
    }
    (catalog.campaigns[0].name, catalog.campaigns[0].pages) = (bad(), vec![bad()]);
    let mut searched = Query { runs: vec![bad()], ..Query::default() };
    (searched.filter.search, searched.filter.system) = (bad(), bad());
    let run = &catalog.runs[catalog.runs.len() - 2];
    let files = RunFiles { trial: None, sizes: vec![(bad(), 1)] };
    let mut pages = vec![
        render_run(&catalog, run, &files),
        render_comparison(&catalog, [ComparedRun { run, trial: None }; 2]),
    ];
    for render in [render_runs, render_batches, render_trends] {
        pages.extend([&Query::default(), &searched].map(|it| render(&catalog, it, Site::Served)));
    }
    for page in &pages {
        let names: Vec<String> = markup::tags(page).into_iter().map(|tag| tag.name).collect();
        assert!(!names.contains(&"img".to_owned()));
        assert_eq!(page.matches("</script>").count(), 1);
    }
    pages.extend(run_table(&[run], &bad(), Style::PLAIN));
    assert!(pages.iter().all(|page| !page.contains(['\u{1b}', '\u{202e}'])));
}

#[test]
fn findings_are_listed_once_and_the_new_ones_first() {
    let of =
        |system: &'static str, day| run(&invalid(), (day, day), |it| it.system = system.into());
    let mut known = of("known-one", 9);
    let sighting = Sighting { title: "title".into(), note: Some(String::new()) };
    std::sync::Arc::make_mut(&mut known.line).points.push(sighting.into_point());
    let runs =
        vec![of("older", 1), of("newer", 2), of("older", 3), run(&valid(), (4, 4), |_| {}), known];
    let page =
        render_runs(&Catalog { runs, ..Catalog::default() }, &Query::default(), Site::Served);
    let list = page.split("<ul class=\"store-findings\">").nth(1).unwrap();
    let rows: Vec<&str> = list.split("</ul>").next().unwrap().split("<li>").skip(1).collect();
    let expected = [["✗ newer", "1 run<"], ["✗ older", "2 runs<"], ["known known-one", "1 run<"]];
    assert_eq!(rows.len(), expected.len());
    for (row, texts) in rows.iter().zip(expected) {
        assert!(texts.iter().all(|it| row.contains(it)), "{row}");
    }
}
