//! The first sentences about a violation, for histories that are small enough to count.

use serde_json::{from_str, from_value, json};
use tribunal_history::extent::{Course, extent};
use tribunal_history::{
    DetailKind, DiskFault, EventKindName, FaultFamily, FaultId, FaultKind, FaultProfile,
    FaultRecord, Finding, Function, Injection, LinkFault, LogMatch, Nanos, NodeEvent, NodeId,
    NodeState, Note, Operation, Outcome, PlannedKind, ProcessId, Record, Role, Trial,
    WitnessOperation,
};
use tribunal_reports::{Style, terminal};

use crate::synthetic;

/// A run whose recovery begins at 22.3 s, and whose final reads begin at 24.1 s.
struct Run(Trial, Record);

impl Run {
    /// A step is `SECOND NODE FUNCTION KEY ARGUMENT RESULT`, with `!` if the counterexample has it.
    fn new(anomaly: &str, steps: &str) -> Run {
        let (mut trial, mut record) = (synthetic::invalid(20, 1).0, Record::default());
        let finding = &mut trial.findings[0];
        let mut witness = finding.witness.take().unwrap();
        let model = witness.operations[0].clone();
        (witness.operations, witness.order, witness.refused, witness.core) = Default::default();
        for step in steps.split_terminator(';') {
            let words: Vec<&str> = step.split_whitespace().collect();
            let (at, process) = (Nanos::from_secs(words[0].parse().unwrap()), ProcessId(0));
            let node = Some(NodeId(words[1][1..].parse().unwrap()));
            let [key, value] = [3, 4].map(|it| from_str(words[it]).unwrap());
            let operation = Operation { function: Function::named(words[2]), key, value };
            let index = record.history.len() as u32;
            record.history.invoke(at, process, node, &operation).unwrap();
            let refused = Outcome::Fail(tribunal_history::ErrorClass::NoLeader);
            let outcome = from_str(words[5]).map_or(refused, Outcome::Ok);
            record.history.complete(at, process, &outcome).unwrap();
            if step.ends_with('!') {
                let (label, invoked, completed) = (operation.to_string(), at, Some(at));
                witness.operations.push(WitnessOperation {
                    index,
                    process,
                    node,
                    label,
                    invoked,
                    completed,
                    ..model
                });
                finding.at = completed;
            }
        }
        finding.anomaly = anomaly.into();
        finding.witness = Some(witness).filter(|it| !it.operations.is_empty());
        Run(trial, record)
    }

    /// Adds a fault of n1 and n2.
    fn fault(&mut self, family: FaultFamily, kind: FaultKind, span: [u64; 2]) -> &mut FaultRecord {
        let mut fault = synthetic::valid(20, 1).1.faults.remove(1);
        (fault.planned.id, fault.planned.family) =
            (FaultId(self.1.faults.len() as u32 + 1), family);
        let resolved = fault.resolved.as_mut().unwrap();
        (resolved.kind, resolved.nodes) = (kind, vec![NodeId(1), NodeId(2)]);
        [fault.installed, fault.healed] = span.map(|it| Some(Nanos::from_secs(it)));
        fault.begun = fault.installed;
        self.1.faults.push(fault);
        self.1.faults.last_mut().unwrap()
    }

    fn state(&mut self, second: u64, node: u16, state: NodeState) {
        let (time, node, detail) = (Nanos::from_secs(second), NodeId(node), String::new());
        self.1.node_events.push(NodeEvent::State { time, node, state, asked: false, detail });
    }

    fn role(&mut self, second: u64, node: u16, role: Role) {
        let (time, node) = (Nanos::from_secs(second), NodeId(node));
        self.1.node_events.push(NodeEvent::Note { time, node, note: Note::Role { role, term: 0 } });
    }

    fn measured(&self) -> (Option<u64>, Course) {
        let extent = extent(&self.0, &self.1, &self.0.findings[0]);
        (extent.operations, extent.course)
    }

    #[track_caller]
    fn tells(&self, present: &[&str], absent: &[&str]) {
        let text = terminal(&self.0, &self.1, Style::PLAIN);
        assert!(present.iter().all(|it| text.contains(it)), "{text}");
        assert!(!absent.iter().any(|it| text.contains(it)), "{text}");
    }
}

const STALE: &str = "3 n2 write 0 7 7 !; 4 n2 write 1 8 8; 9 n1 read 0 null null !;";

#[test]
fn stale_reads_are_counted_on_all_keys_until_they_end() {
    let with = |more| Run::new("stale read", &format!("{STALE}{more}"));
    assert_eq!(with("12 n1 read 0 null 7").measured(), (Some(1), Course::Passing));
    assert_eq!(with("12 n2 read 0 null 7").measured(), (Some(1), Course::NotKnown));
    assert_eq!(with("12 n1 read 1 null 8").measured(), (Some(1), Course::NotKnown));
    let lasting = with("25 n1 read 1 null null");
    assert_eq!(lasting.measured(), (Some(2), Course::Lasting));
    let told = "n1 served 2 stale reads on 2 keys from 9.000 s to 25.000 s, outdated by up to 21";
    lasting.tells(&[told, "No fault came before"], &[]);
}

#[test]
fn a_loss_names_the_node_that_acknowledged() {
    let steps = "3 n1 add 0 1 1 !; 4 n1 add 1 2 2; 5 n1 add 0 3 no; 6 n2 add 0 4 4; \
                 25 n3 read 0 null [4] !; 26 n3 read 1 null []; 27 n1 add 0 5 5";
    let run = Run::new("lost element", steps);
    assert_eq!(run.measured(), (Some(2), Course::Lasting));
    run.tells(
        &["after n1 had acknowledged “add 0 1”\n", "n1 acknowledged 2 additions on 2 keys"],
        &[],
    );
}

#[test]
fn an_element_that_shows_later_is_not_missing() {
    let steps = "3 n1 add 0 1 1 !; 5 n3 read 0 null [] !; 25 n3 read 0 null [1]";
    Run::new("lost element", steps)
        .tells(&["n3 served 1 stale read", "later reads were not stale"], &["missing"]);
}

#[test]
fn each_family_counts_only_its_wrong_operations() {
    for (anomaly, steps) in [
        ("lost element", "1 n1 enqueue 0 1 1 !; 2 n1 enqueue 0 2 2; 3 n1 drain 0 null [2] !"),
        ("taken twice", "1 n1 enqueue 0 1 1 !; 2 n1 enqueue 0 2 2; 3 n1 drain 0 null [1,1,2] !"),
        (
            "lost write",
            "1 n1 send 0 7 0 !; 2 n1 send 0 8 0; 3 n1 send 0 9 1; 4 n1 poll 0 0 [[0,8]]",
        ),
        ("duplicate", "1 n1 send 0 7 0 !; 2 n1 poll 0 0 [[0,7]]; 3 n1 poll 0 1 [[1,7]] !"),
        ("duplicate append", r#"1 n1 append 0 "a," 0 !; 2 n1 get 0 null "a,a," !"#),
        ("G-single", r#"1 n1 txn null 0 [["append",1,2]] !; 2 n1 txn null 0 [["r",1,[]]] !"#),
        ("duplicate id", "1 n1 generate 0 0 5 !; 2 n1 generate 0 0 6; 3 n1 generate 0 0 5 !"),
        ("token went back", "1 n1 acquire 0 0 5 !; 2 n1 acquire 1 0 3; 3 n1 acquire 0 0 4 !"),
        ("wrong total", "1 n1 read 0 0 [[0,2],[1,2]]; 2 n1 read 0 0 [[0,1],[1,2]] !"),
        ("progress", "1 n1 read 0 0 no; 2 n1 read 0 0 1; 23 n1 read 0 0 no; 24 n2 read 0 0 1"),
    ] {
        assert_eq!(Run::new(anomaly, steps).measured().0, Some(1), "{anomaly}");
    }
}

#[test]
fn symptoms_outside_the_counterexample_are_not_its_extent() {
    let run = Run::new("value from nowhere", &(STALE.replace('!', "") + "10 n3 read 0 null 99 !"));
    assert_eq!(run.measured(), (None, Course::NotKnown));
}

#[test]
fn a_crash_lasts_until_the_node_runs_again() {
    let mut run = Run::new("unasked exit", "");
    run.state(3, 2, NodeState::Down);
    run.tells(&["n2 exited unasked once, at 3.000 s, and did not run again"], &[]);
    run.state(4, 2, NodeState::Running);
    assert_eq!(run.measured(), (None, Course::Passing));
}

#[test]
fn two_leaders_are_told_instead_of_a_guess() {
    let mut run = Run::new("stale read", STALE);
    run.0.findings[0].details = vec![DetailKind::AppliedTwice.line("if A was repeated")];
    run.role(0, 1, Role::Leader);
    run.state(1, 1, NodeState::Down);
    run.role(2, 2, Role::Leader);
    run.state(4, 1, NodeState::Running);
    run.tells(&["guess        if A was repeated"], &["two leaders", "twice"]);
    run.role(5, 1, Role::Leader);
    run.tells(&["may have been outdated", "(last seen as leader)"], &["two leaders"]);
    run.0.plan.cluster = "sim".into();
    let told = "n1 was back by 4.000 s and reported itself leader at 5.000 s, while n2 was leader";
    run.tells(&[told, "two leaders until the run ended"], &["repeated"]);
}

#[test]
fn a_background_delay_yields_to_kills() {
    let mut run = Run::new("stale read", STALE);
    let delay = LinkFault::Packet(from_value(json!({"delay": 1_000_000})).unwrap());
    run.fault(FaultFamily::Packet, FaultKind::Link(delay), [0, 20]);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [1, 2]);
    run.tells(&["kill #2 took n1 and n2 down"], &[]);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [5, 6]);
    run.tells(
        &["\n  Kill #3 took", "kill #2 at 1.000 s also came", "not shown to be the cause"],
        &[],
    );
}

#[test]
fn a_power_cut_that_discarded_data_is_named_first() {
    let mut run = Run::new("stale read", STALE);
    for (span, lost) in [([4, 5], "12 bytes discarded: wal"), ([6, 7], "nothing discarded")] {
        let evidence = format!("n1: killed, nothing discarded; n2: killed, {lost}");
        run.fault(FaultFamily::Power, FaultKind::Power, span).injection =
            Some(Injection::Installed(evidence));
    }
    run.tells(&["fault        power #1", "(it discarded data of n2); power #2"], &[]);
}

#[test]
fn a_failed_restart_concerns_only_its_node() {
    let mut run = Run::new("stale read", STALE);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [5, 6]).healed = None;
    run.state(6, 1, NodeState::Running);
    run.tells(&["5.000–6.000 s, but n2 did not come back"], &["never healed", "node under"]);
}

#[test]
fn stale_reads_that_the_checker_allows_are_not_counted() {
    let mut run = Run::new("copies differ in the end", STALE);
    run.0.findings[0].checker = "converges".into();
    assert_eq!(run.measured(), (None, Course::Lasting));
}

#[test]
fn a_case_before_the_first_fault_is_told() {
    let steps = "3 n2 write 0 7 7 !; 4 n1 read 0 null null; 9 n1 read 0 null null !";
    let mut run = Run::new("stale read", steps);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [5, 6]);
    run.tells(&["beginning before any fault"], &[]);
}

#[test]
fn reads_of_the_recovery_are_final_if_none_follow() {
    let run = Run::new("wrong total", "1 n1 read 0 0 [[0,2]]; 23 n1 read 0 0 [[0,1]] !");
    assert_eq!(run.measured(), (Some(1), Course::Lasting));
}

#[test]
fn a_failure_to_recover_is_told_from_its_beginning() {
    let mut run = Run::new("progress", "1 n1 read 0 0 1; 7 n1 read 0 0 no; 23 n1 read 0 0 no");
    run.0.findings[0].at = Some(Nanos::from_secs(24));
    run.fault(FaultFamily::Kill, FaultKind::Kill, [5, 6]);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [15, 16]);
    run.tells(&["Kill #1 took", "n1 got 2 operations from 7.000 s"], &["#2 took"]);
}

const FORGOTTEN: &str = "3 n3 add 0 1 1 !; 6 n3 read 0 null [1] !; 12 n3 read 0 null [] !";

#[test]
fn a_pause_elsewhere_does_not_hide_a_kill() {
    let mut run = Run::new("lost element", FORGOTTEN);
    run.fault(FaultFamily::Pause, FaultKind::Pause, [2, 4])
        .resolved
        .as_mut()
        .unwrap()
        .links
        .clear();
    run.fault(FaultFamily::Kill, FaultKind::Kill, [8, 9]);
    run.tells(&["Pause #1 froze", "; kill #2 took"], &[]);
    let legal = from_value(json!([{"operation": 1, "state": "{1}"}])).unwrap();
    run.0.findings[0].witness.as_mut().unwrap().order = legal;
    run.tells(&["\n  Kill #2 took"], &["froze"]);
    run.fault(FaultFamily::Pause, FaultKind::Pause, [11, 13]);
    run.tells(&["\n  Kill #2 took", "; pause #3 froze"], &[]);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [9, 10]);
    run.tells(&["also came before the violation"], &[]);
}

#[test]
fn a_node_may_serve_before_it_is_found_ready() {
    let mut run = Run::new("stale read", STALE);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [5, 10]);
    run.state(10, 1, NodeState::Running);
    run.state(10, 2, NodeState::Running);
    run.tells(&["with a restart by 10.000 s"], &[]);
}

#[test]
fn a_story_of_a_queue_tells_both_deliveries() {
    let steps = "1 n1 enqueue 0 8 8 !; 2 n2 dequeue 0 null 8 !; 3 n3 dequeue 0 null 8 !";
    let told = ["(A), and n2 answered", "(B), and n3 answered", "n1 received 1 element"];
    Run::new("taken twice", steps).tells(&told, &[]);
}

#[test]
fn a_headline_tells_a_loss_from_a_delay() {
    let steps = "1 n1 enqueue 0 1 1 !; 2 n1 enqueue 0 2 2 !; 25 n1 drain 0 null [2] !";
    Run::new("out of order", steps).tells(&["(acknowledged elements went missing)\n"], &[]);
    let steps = format!("{FORGOTTEN}; 25 n3 read 0 null [1]");
    Run::new("lost element", &steps).tells(&["\n  Stale read on key"], &[]);
}

#[test]
fn the_losses_of_a_log_are_a_lower_bound() {
    let steps = "1 n1 send 0 7 0 !; 2 n1 send 0 8 0; 4 n1 poll 0 0 [[0,8]]";
    Run::new("lost write", steps).tells(&["at least 1 message"], &[]);
}

#[test]
fn remarks_of_the_proof_are_not_quoted_as_answers() {
    let mut run = Run::new("count too high", "1 n1 add 0 1 1 !; 2 n2 read 0 null 9 !");
    let operations = &mut run.0.findings[0].witness.as_mut().unwrap().operations;
    operations[0].label = "add 0 1 (and others like it)".into();
    operations[1].label = "read 0 → 9 (what was before it does not matter)".into();
    run.tells(&["acknowledged “add 0 1” at 1.000 s (A, one of several)", "“read 0 → 9”"], &[]);
}

#[test]
fn lasting_damage_behind_a_passing_case_is_named() {
    let steps = format!("{FORGOTTEN}; 14 n2 add 0 2 2; 25 n3 read 0 null [1]");
    Run::new("lost element", &steps).tells(&["n2 acknowledged “add 0 2” at 14.000 s, which"], &[]);
    let steps = format!("{STALE}12 n1 read 0 null 7; 25 n1 read 1 null null");
    Run::new("stale read", &steps).tells(&["counterexample: n1 answered “read 1 → nil”"], &[]);
    Run::new("stale read", &format!("{STALE}25 n1 read 0 null null")).tells(&[], &["another case"]);
}

#[test]
fn a_fatal_line_is_told_and_is_no_second_crash() {
    let mut run = Run::new("fatal log line", "");
    run.1.log_matches.push(LogMatch {
        node: NodeId(2),
        file: "log".into(),
        line: 1,
        text: "FATAL".into(),
    });
    run.tells(&["n2 logged at least 1 fatal line"], &[]);
    let finding = &mut run.0.findings[0];
    (finding.checker, finding.anomaly) = ("no-crash".into(), "unasked exit".into());
    finding.summary = "n2 exited unexpectedly, and 1 more".into();
    run.state(3, 2, NodeState::Down);
    run.tells(&["n2 exited at 3.000 s unexpectedly\n"], &["1 more"]);
}

#[test]
fn a_loss_on_one_node_names_the_nodes_without_it() {
    let with =
        |read| Run::new("lost element", &format!("{FORGOTTEN}; {read}; 25 n3 read 0 0 [] !"));
    with("20 n2 read 0 0 [1]").tells(&["but n2 still had some of them"], &[]);
    with("20 n2 read 0 0 []").tells(&[], &["still had"]);
}

#[test]
fn an_ending_is_open_until_the_stale_node_reads_again() {
    use tribunal_history::extent::Ending;
    for (last, expected) in [
        ("25 n2 read 0 null 7", (true, false)),
        ("25 n1 read 0 null 7", (false, false)),
        ("25 n1 read 0 null null", (false, true)),
    ] {
        let Run(trial, Record { history, .. }) = Run::new("stale read", &format!("{STALE}{last}"));
        let is_wrong = Ending::of(&trial, &history, &trial.findings[0]).is_wrong;
        assert_eq!((Ending::is_open(&trial, &history, &trial.findings[0]), is_wrong), expected);
    }
}

#[test]
fn all_three_power_cuts_before_a_loss_are_named() {
    let mut run = Run::new("lost element", "3 n1 add 0 1 1 !; 25 n1 read 0 null [] !");
    for at in [4, 8, 12] {
        run.fault(FaultFamily::Power, FaultKind::Power, [at, at + 1]);
    }
    run.tells(&["power #1 at 4.000 s also came before"], &[]);
}

#[test]
fn the_fault_of_an_earlier_case_is_told() {
    let with = |result| {
        let steps = format!(
            "3 n1 add 1 2 2; 9 n1 add 0 1 1 !; 25 n1 read 0 0 [] !; 26 n1 read 1 0 {result}"
        );
        let mut run = Run::new("lost element", &steps);
        run.fault(FaultFamily::Pause, FaultKind::Pause, [2, 4]);
        run.fault(FaultFamily::Pause, FaultKind::Pause, [10, 11]);
        run
    };
    with("[2]").tells(&["Pause #2 froze"], &["pause #1"]);
    with("[]").tells(&["Pause #2 froze", "pause #1 at 2.000 s"], &[]);
}

#[test]
fn a_count_that_lacks_the_counterexample_says_so() {
    let steps =
        format!("1 n2 read 5 null 1 !; 2 n1 read 5 null null !; {}", STALE.replace('!', ""));
    Run::new("stale read", &steps)
        .tells(&["Apart from the counterexample, n1 served 1"], &["In all"]);
    Run::new("stale read", STALE).tells(&["In all, n1 served 1"], &[]);
}

#[test]
fn a_cycle_is_told_by_the_edge_that_goes_back() {
    let mut run = Run::new("G-single", "1 n1 txn 0 0 [] !; 2 n1 txn 0 0 [] !; 3 n1 txn 0 0 [] !");
    let words = ["Cycle:", "A: w ──wr──> B: r", "B: w ──wr──> C: r", "C: r ──rw──> A: w"];
    run.0.findings[0].witness.as_mut().unwrap().words = words.map(String::from).into();
    run.tells(&["at 1.000 s (A), and", "at 3.000 s (C)"], &["s (B)"]);
}

#[test]
fn a_loss_after_a_kill_is_not_blamed_on_a_partition() {
    let mut run = Run::new("lost element", FORGOTTEN);
    run.fault(FaultFamily::Partition, FaultKind::Link(LinkFault::Reset), [2, 4]);
    run.tells(&["gave up consistency"], &[]);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [8, 9]);
    run.tells(&["During 1 partition the system served"], &["gave up"]);
}

#[test]
fn a_fault_before_the_counterexample_has_its_own_time() {
    let mut run = Run::new("lost element", FORGOTTEN);
    run.fault(FaultFamily::Kill, FaultKind::Kill, [1, 2]);
    run.tells(&["healed at 2.000 s"], &[]);
}

#[test]
fn a_power_cut_is_told_by_what_the_accused_node_lost() {
    let with = |evidence: &str| {
        let mut run = Run::new("stale read", "3 n1 write 0 7 7 !; 9 n2 read 0 null null !");
        run.fault(FaultFamily::Power, FaultKind::Power, [4, 5]).injection = Some(
            Injection::Installed(format!("n1: killed, 90 bytes discarded: stats; {evidence}")),
        );
        run
    };
    with("n2: killed, 3 bytes discarded: wal").tells(&["(n2: 3 bytes discarded: wal;"], &["stats"]);
    with("n2: killed, nothing discarded").tells(&["(it discarded data of n1)"], &["stats"]);
}

#[test]
fn an_aborted_read_names_the_fault_before_its_abort() {
    let mut run = Run::new("aborted read", "3 n1 send 0 7 no !; 25 n1 poll 0 0 [[0,7]] !");
    run.0.findings[0].witness.as_mut().unwrap().operations[0].outcome = EventKindName::Fail;
    run.fault(FaultFamily::Kill, FaultKind::Kill, [1, 2]);
    run.fault(FaultFamily::Pause, FaultKind::Pause, [10, 11]);
    run.tells(&["Kill #1 took"], &[]);
}

#[test]
fn the_earlier_of_a_crash_and_a_stale_read_is_told() {
    for (second, sentence) in [(5, "\n\n  n2 exited at 5.000 s"), (15, "\n\n  Stale read")] {
        let mut run = Run::new("stale read", STALE);
        run.state(second, 2, NodeState::Down);
        let (checker, anomaly) = ("no-crash".into(), "unasked exit".into());
        let (at, stale) = (Some(Nanos::from_secs(second)), run.0.findings[0].clone());
        run.0.findings.push(Finding { checker, anomaly, at, witness: None, ..stale });
        run.tells(&[sentence], &[]);
    }
}

#[test]
fn a_stale_read_hides_neither_other_keys_nor_an_outage() {
    let mut run = Run::new("stale read", STALE);
    run.0.findings[0].summary =
        "2 of 3 keys are not linearizable: key 0 showed an older state".into();
    run.0.gates.push(tribunal_history::GateKind::Recovery.check(false, "not n1", ""));
    let text = tribunal_reports::brief_terminal(&run.0, &run.1, Style::PLAIN);
    for fact in ["keys     2 of 3 keys are not linearizable\n", "also     not every node served"] {
        assert!(text.contains(fact), "{text}");
    }
}

#[test]
fn a_restart_for_read_errors_counts_although_no_read_failed() {
    let mut run = Run::new("stale read", STALE);
    let fault = run.fault(FaultFamily::Disk, FaultKind::Disk(DiskFault::ReadError), [5, 6]);
    (fault.planned.kind, fault.effective) = (PlannedKind::Disk(DiskFault::ReadError), Some(false));
    assert_eq!(FaultProfile::recorded(&run.1.faults).families, [FaultFamily::Disk]);
    run.tells(&["\n  Disk #1"], &[]);
}

#[test]
fn the_fault_during_a_lost_change_is_told_before_later_ones() {
    let mut run =
        Run::new("lost element", "3 n1 add 0 1 1 !; 9 n2 add 0 2 2 !; 12 n2 read 0 0 [2] !");
    for span in [[2, 4], [8, 10], [11, 13]] {
        run.fault(FaultFamily::Pause, FaultKind::Pause, span);
    }
    run.tells(&["\n  Pause #1 froze"], &[]);
}
