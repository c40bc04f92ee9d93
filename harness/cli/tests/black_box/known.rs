//! Known findings: their file, and the commands that read it.

mod damage;
mod defects;

use std::fs;
use std::path::PathBuf;

use crate::support::{Ended, Tribunal};

const FILE: &str = "known-findings.toml";
/// Simulation in which most seeds have stale reads.
const STALE: &str = "--cluster sim --nodes 3 --concurrency 9 --rate 200 --time-limit 8s \
                     --bug read.local_leader --nemesis isolate-leader";
const ENTRY: &str = "[[finding]]\nnote = 'ticket 7'\nsystem = 'raft'\n\
                     property = 'linearizable'\nanomaly = 'stale read'\n";

/// The program in a folder of its own.
struct Project(Tribunal);

impl Project {
    fn new() -> Project {
        Project(Tribunal::new())
    }

    fn knowing(text: &str) -> Project {
        let project = Project::new();
        project.0.file(FILE, text);
        project
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.store().with_file_name(name)
    }

    fn call(&self, line: &str) -> Ended {
        let words: Vec<&str> = line.split_whitespace().collect();
        Ended::of(self.0.command(&words).current_dir(self.path(".")))
    }

    fn stale(&self, line: &str) -> Ended {
        self.call(&format!("{line} {STALE}"))
    }

    /// Text of the first file that matches.
    fn read(&self, pattern: &str) -> String {
        let mut paths = glob::glob(self.path(pattern).to_str().unwrap()).unwrap();
        fs::read_to_string(paths.next().expect(pattern).unwrap()).unwrap()
    }

    #[track_caller]
    fn has_green_junit(&self, folder: &str) {
        let xml = self.read(&format!("{folder}/junit.xml"));
        assert!(xml.contains("<skipped") && xml.contains("ticket 7"), "{xml}");
        for suite in xml.split("<testsuite ").skip(1) {
            let count = suite.matches("<skipped").count();
            assert!(suite.contains(&format!(" skipped=\"{count}\"")), "{suite}");
        }
        assert!(!xml.contains("<failure") && !xml.contains("<error"), "{xml}");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_added_finding_keeps_its_verdict_and_ends_with_0() {
    let project = Project::knowing("\u{feff}# ours\r\n# too");
    project.stale("run --seed 3").exits(1).prints("New finding: raft, linearizable: stale read");
    project.call("known add latest --note <b>\"é\\").exits(0).prints("after = [\"partition\"]");
    project.call("known add latest --note again").exits(0).prints("covers this run already");
    assert!(project.read(FILE).contains("# too\r\n\r\n[[finding]]\r\n"));
    project.call("known list").exits(0).prints("<b>\"é\\");
    project.stale("run --seed 4").exits(0).prints("INVALID").prints("Known finding");
    let page = project.read("store/latest/report-*.html");
    assert!(page.contains("Known finding") && !page.contains("(<b>"));
    project.call("check latest").exits(1).prints("known findings do not change the exit code");
    project.call("replay latest").exits(0);
    project.stale("run --seed 4 --known-findings none").exits(1);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_entry_covers_only_its_system_anomaly_and_faults() {
    for other in [
        ENTRY.replace("raft", "etcd"),
        ENTRY.replace("stale read", "lost write"),
        format!("{ENTRY}needs = ['partition', 'kill']"),
        format!("{ENTRY}after = ['kill']"),
    ] {
        Project::knowing(&other).stale("run --seed 3").exits(1);
    }
    Project::knowing(&format!("{ENTRY}after = ['partition', 'kill']"))
        .stale("run --seed 3")
        .exits(0);
}

#[test]
fn a_known_finding_excuses_nothing_else_of_its_run() {
    let project = Project::knowing(ENTRY);
    project.stale("run --seed 3 --threshold throughput>100000").exits(5);
    project.stale("run --seed 3 --stop-on-violation").exits(2).prints("load after the known");
    let reason = "Beside a known finding: The gate “load after the known finding” failed";
    assert!(
        project.read("store/runs.jsonl").contains(reason),
        "{}",
        project.read("store/runs.jsonl")
    );
    project.stale("run --seed 3 --stop-on-violation --fail-on invalid").exits(0);
}

#[test]
fn a_batch_goes_on_and_lists_findings_with_their_nights() {
    let other = ENTRY.replace("stale read", "duplicate append");
    let project = Project::knowing(&format!(
        "{ENTRY}first-seen = '2020-01-02'\n{other}first-seen = '2020-03-04'"
    ));
    project
        .stale("run --seed 3 --runs 2")
        .exits(0)
        .prints("2 of 2 runs found a violation, but no new");
    project.has_green_junit("store/batches/*");
    for name in ["index.html", "summary.md", "junit.xml"] {
        let text = project.read(&format!("store/batches/*/{name}")).replace('\\', "");
        assert!(text.contains("known in 2 runs, first 2020-01-02, last "), "{text}");
        assert!(text.contains("no longer seen, first 2020-03-04, last 2020-03-04"), "{text}");
    }
    assert!(!project.call("known list").stdout.contains("last 2020-01-02"));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_campaigns_merges_and_jobs_take_known_findings_along() {
    let project = Project::knowing(ENTRY);
    let campaign = "name = 'night'\n[[matrix]]\nclusters = ['sim']\nnemeses = ['isolate-leader']\n\
                    bugs = ['read.local_leader']\nsystems = ['raft']\nnodes = 3\n\
                    concurrency = 9\nrate = 200\ntime-limit = '8s'\nruns = 2";
    project.0.file("night.toml", campaign);
    project.call("campaign night.toml --seed 3").exits(0).prints("known in 2 runs");
    project.call("job slurm night.toml").exits(0).prints("--known-findings=known-findings.toml");
    let yaml = project.call("job kubernetes night.toml --image it").exits(0).stdout;
    let flag = yaml.split('"').find(|it| it.starts_with("--carried-findings=")).unwrap();
    fs::remove_file(project.path(FILE)).unwrap();
    project.call("merge store --output merged").exits(0).prints("known in 2 runs");
    project.has_green_junit("merged");
    project.stale(&format!("run --seed 3 {flag}")).exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_hunts_and_regression_tests_go_past_a_known_finding() {
    let project = Project::new();
    let hunt = "hunt --workload register --seed 1 --runs 12 --shrink-budget 0 --continue \
                --nodes 3 --rate 100 --time-limit 6s --bug read.local_leader --nemesis isolate-leader";
    project.call(hunt).exits(1);
    project.0.file("test.json", &project.read("store/hunts/*/regressions/*"));
    project.0.file(FILE, ENTRY);
    fs::remove_dir_all(project.path("store/batches")).unwrap();
    let later = project.call(hunt).exits(0).prints("Only known findings in 12 runs");
    assert!(!later.stdout.contains("gone"), "{}", later.stdout);
    project.has_green_junit("store/batches/*");
    project.call("run --plan test.json --runs 2").exits(0).prints("had only known findings");
    project.0.file(FILE, "");
    project.call(hunt).exits(1).prints("failed again");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_finding_that_may_hide_others_needs_consent() {
    let project = Project::new();
    let hunt = "hunt --bug vote.no_log_check --workload register --nemesis partition --seed 1 \
                --runs 12 --shrink-budget 0";
    project.call(hunt).exits(1);
    project.0.file("test.json", &project.read("store/hunts/*/regressions/*"));
    project.call("known add --note open").exits(0).prints("of invariants is incomplete");
    project.call("known add --note open --may-hide-others --known-findings wide.toml").exits(0);
    project.call(hunt).exits(2).prints("may hide others");
    for line in [hunt, "run --plan test.json"] {
        project.call(&format!("{line} --fail-on invalid,harness")).exits(2);
    }
    project.call(&format!("{hunt} --known-findings wide.toml")).exits(0).prints("INVALID");
}

#[test]
fn the_file_is_found_beside_the_project_file() {
    let project = Project::new();
    fs::create_dir(project.path("ci")).unwrap();
    project.0.file("ci/tribunal.toml", "[profile.default]\nseed = 3");
    project.0.file("ci/known-findings.toml", ENTRY);
    project.stale("run --project ci/tribunal.toml").exits(0).prints("Known finding");
    project.has_green_junit("store/latest");
}

#[test]
fn the_list_warns_of_slips_and_reads_a_bare_day() {
    let entry = ENTRY.replace("stale read", "stale-read");
    let text = format!("{entry}after = ['partion', 'rotate']\nfirst-seen = 2020-01-02");
    let listed = Project::knowing(&text).call("known list").exits(0).prints("first 2020-01-02");
    let listed = listed.prints("mean 'stale read'?").prints("mean 'partition'?");
    assert!(!listed.stderr.contains("rotate"));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_nothing_is_added_to_a_list_in_brackets() {
    let project = Project::knowing("finding = []");
    project.stale("run --seed 3").exits(1);
    project.call("known add --note open").exits(64).prints("as a table [[finding]]");
}

#[test]
fn a_wrong_file_is_refused_with_its_line() {
    for (text, error) in [
        (format!("{ENTRY}need = ['kill']"), ":6: unknown field `need`"),
        (format!("{ENTRY}course = 'short'"), ":6: unknown variant `short`"),
        (format!("{ENTRY}first-seen = 'today'"), ":1: first-seen is not a day"),
        (ENTRY.replace("ticket 7", " "), ":1: the note is empty"),
        (ENTRY.replace("linearizable", "no-crash") + "message = '*'", ":1: this entry would cover"),
    ] {
        Project::knowing(&text).stale("run").exits(64).prints(&format!("{FILE}{error}"));
    }
    Project::new().stale("run --known-findings missing.toml").exits(64);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_test_in_rust_reads_known_findings() {
    use tribunal_runner::{Status, Test};
    let project = Project::knowing(ENTRY);
    let test = Test::new("raft").store(project.0.store()).seed(3);
    let flags = STALE.split("--").filter_map(|flag| flag.trim().split_once(' '));
    let test = flags.fold(test, |test, (key, value)| test.set(key, value));
    assert_eq!(test.run().unwrap().status(), Status::Invalid);
    test.known_findings(project.path(FILE)).unwrap().run().unwrap().assert_valid();
}

#[test]
fn fail_on_invalid_accepts_no_incomplete_search() {
    let project = Project::new();
    let run = "run --cluster sim --bug commit.unmatched_tail --nemesis isolate-leader --nodes 3 \
               --rate 50 --time-limit 6s --seed 3";
    project.call(run).exits(1);
    project.call("known add --note open").exits(0).prints("is incomplete");
    for batch in ["", "--runs 2"] {
        project.call(&format!("{run} {batch} --fail-on invalid,harness")).exits(2);
    }
    assert!(project.read("store/batches/*/junit.xml").contains("<error"));
    project.call(&format!("{run} --fail-on harness")).exits(0);
}
