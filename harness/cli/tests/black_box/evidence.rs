//! Runs in which something else happens than the intended thing, which must not pass.

use std::path::PathBuf;

use serde_json::json;

use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

const TALKERS: &str = r#"
name = "talkers"
nodes = { min = 2, max = 2, default = 2 }
ports = { chat = 7000 }
options = { route = "itself" }
times = { failover = "never" }
lists.peer = { each = "{address.chat}", join = "," }
command = [{ run = ["sleep", "0.1"] }]

[[process]]
program = "python3"
args = ["-S", "{here}/talker.py", "{option.route}", "{node}", "{listen.chat}", "{peer}", "{shared}"]
ready = { line = "up" }
"#;

/// The option `files` is `{shared}/copy` if the stores replicate, and `copy` if they do not.
const PAIR: &str = r#"
name = "pair"
workloads = ["register"]
lists.stores = { group = "db", each = "{address.db}", join = " " }
client = { port = "front", program = "python3", args = ["-S", "{here}/client.py"] }

[[group]]
name = "db"
nodes = 2
votes = false
ports = { db = 7000 }
process = [{ program = "python3", args = ["-S", "{here}/pair.py", "{listen.db}", "FILES"] }]

[[group]]
name = "proxy"
votes = false
ports = { front = 7001 }
process = [{ program = "sh", args = ["-c", "exec python3 -S {here}/pair.py {listen.front} - {stores}"] }]
"#;

/// Folder with the files of a system.
struct Folder {
    tribunal: Tribunal,
    /// Its parent, for which a command has `HERE`.
    here: PathBuf,
}

impl Folder {
    fn of(system: &str) -> Option<Folder> {
        if !has_worlds() || !has_program("python3") {
            return None;
        }
        let tribunal = Tribunal::new();
        let here = tribunal.file("none", "").with_file_name("");
        std::fs::create_dir(here.join("mine")).unwrap();
        tribunal.file("mine/talker.py", include_str!("evidence/talker.py"));
        tribunal.file("mine/pair.py", include_str!("evidence/pair.py"));
        tribunal.file("mine/client.py", include_str!("identity/client.py"));
        tribunal.file("mine/system.toml", system);
        Some(Folder { tribunal, here })
    }

    /// Folder of one node that executes `script` and then idles, followed by `more`.
    fn of_script(script: &str, more: &str) -> Option<Folder> {
        Folder::of(&script_system(script, more))
    }

    fn call(&self, words: &str) -> Ended {
        let words = words.replace("HERE/", &self.here.to_string_lossy());
        self.tribunal.call(&words.split_whitespace().collect::<Vec<_>>())
    }

    fn run(&self, flags: &str) -> Ended {
        self.call(&format!("run --system HERE/mine {flags}"))
    }

    /// Runs for two seconds in a world, without faults.
    fn run_calmly(&self) -> Ended {
        self.run("--cluster virtual --seed 1 --nemesis none --time-limit 2s")
    }

    /// Runs with one fault, which is this object with an id and times.
    fn run_with(&self, mut fault: serde_json::Value, flags: &str) -> Ended {
        fault["id"] = 1.into();
        fault["at"] = "500ms".into();
        fault["lasts"] = "1s".into();
        let schedule = json!({ "tribunal_schedule": 1, "faults": [fault] });
        self.tribunal.file("schedule", &schedule.to_string());
        self.run(&format!("--schedule HERE/schedule --seed 1 --time-limit 2s {flags}"))
    }

    /// Unpacks the archive of the last run into `HERE/bug`.
    fn unpack(&self) {
        self.call("export latest --archive HERE/bug.tar.gz").exits(0);
        let mut tar = std::process::Command::new("tar");
        assert!(
            tar.args(["-xzf", "bug.tar.gz"]).current_dir(&self.here).status().unwrap().success()
        );
    }

    /// Performs the regression test of that archive on this system.
    fn retest(&self, system: &str) -> Ended {
        self.tribunal.file("mine/system.toml", system);
        self.run("--plan HERE/bug/regression.json --runs 2")
    }
}

fn script_system(script: &str, more: &str) -> String {
    format!(
        "name = 'script'\nnodes = {{ min = 1, max = 1, default = 1 }}\nports = {{ it = 7000 }}\n\
         {more}\n[[process]]\nprogram = 'sh'\nready = {{ line = 'up' }}\n\
         args = ['-c', '''{script}\necho up; exec sleep 9999''']"
    )
}

const IDLE: &str = "command = [{ run = ['sleep', '0.1'] }]";

/// Command that reports an `always` with this message and this JSON as its condition.
fn report(message: &str, condition: &str) -> String {
    let fields = format!(
        r#""message":"{message}","assert_type":"always","must_hit":true,"hit":true,"condition":{condition}"#
    );
    format!(r#"echo '{{"antithesis_assert":{{{fields}}}}}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT"#)
}

fn cut() -> serde_json::Value {
    let kind = json!({ "partition": { "shape": "one", "at_heal": "reset" } });
    json!({ "family": "partition", "kind": kind, "targets": { "nodes": ["n2"] } })
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_partition_that_leaves_a_path_open_is_no_pass() {
    let Some(folder) = Folder::of(TALKERS) else { return };
    folder.run_with(cut(), "").exits(0);
    for (route, path) in [
        ("bound", "at its bound address of port 'chat'"),
        ("other-port", "on TCP port 7001"),
        ("udp", "on UDP port 7002"),
        ("unix", "through the Unix socket"),
        ("abstract", "through the Unix socket @"),
    ] {
        let ended = folder.run_with(cut(), &format!("--option route={route}"));
        ended.exits(2).prints(path).prints("--cluster namespace, which works here");
    }
}

#[test]
fn a_unix_socket_between_nodes_is_no_pass_on_any_cluster() {
    let Some(folder) = Folder::of(TALKERS) else { return };
    folder.run_with(cut(), "--cluster virtual").exits(0);
    for (cluster, route) in [
        ("virtual", "unix"),
        ("virtual", "abstract"),
        ("namespace", "unix"),
        ("namespace", "unix-outside"),
    ] {
        let ended = folder.run_with(cut(), &format!("--cluster {cluster} --option route={route}"));
        assert!(!ended.exits(2).prints("Unix socket").stdout.contains("gave up"));
    }
    folder.run("--cluster virtual --nemesis none --time-limit 1s --option route=unix").exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_each_node_of_a_pair_is_cut_off_until_the_other_serves() {
    let flags = "--cluster virtual --nemesis partition --rate 10 --concurrency 1";
    let Some(losing) = Folder::of(&PAIR.replace("FILES", "copy")) else { return };
    for seed in 1..=3 {
        losing.run(&format!("{flags} --seed {seed}")).exits(1);
    }
    let too_short = format!("{flags} --seed 1 --fault-length 2s --time-limit 20s");
    losing.run(&too_short).exits(2).prints("never served without n1");
    let Some(correct) = Folder::of(&PAIR.replace("FILES", "{shared}/copy")) else { return };
    correct.run(&format!("{flags} --seed 1")).exits(0);
    // A slow node is not away.
    correct.run(&format!("{} --seed 1", flags.replace("partition", "pause:slow"))).exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_pair_that_is_said_to_vote_is_no_pass_without_a_failover() {
    let voting = PAIR.replace("FILES", "copy").replacen("votes = false", "", 1);
    let Some(folder) = Folder::of(&voting) else { return };
    let flags = "--cluster virtual --nemesis partition --rate 10 --concurrency 1 --seed 1";
    folder.run(flags).exits(2).prints("write votes = false");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_pair_without_other_nodes_needs_a_failover_too() {
    let flags = "--cluster virtual --nemesis partition --rate 10 --concurrency 2 --seed 1";
    let voting = TALKERS.replace("times = { failover = \"never\" }", "");
    let Some(folder) = Folder::of(&voting) else { return };
    folder.run(flags).exits(2).prints("write votes = false");
    let (keys, process) = voting.split_once("[[process]]").unwrap();
    let is_of_group = |line: &&str| line.starts_with("nodes") || line.starts_with("ports");
    let (of_group, others): (Vec<_>, Vec<_>) = keys.lines().partition(is_of_group);
    let group = format!("[[group]]\nname = 'pair'\nvotes = false\n{}", of_group.join("\n"));
    let system =
        format!("{}\nclient.port = 'chat'\n{group}\n[[group.process]]{process}", others.join("\n"));
    folder.tribunal.file("mine/system.toml", &system);
    folder.run(flags).exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_more_replicas_or_a_separate_one_need_a_failover_too() {
    let flags = "--cluster virtual --nemesis kill --rate 10 --concurrency 1 --seed 1";
    let losing = PAIR.replace("FILES", "copy");
    let Some(folder) = Folder::of(&losing.replace("nodes = 2", "nodes = 3")) else { return };
    folder.run(flags).exits(1);
    let standby = "[[group]]\nname = 'standby'\nports = { it = 1 }\n\
                   process = [{ program = 'sh', args = ['-c', 'echo up; exec sleep 999'], ready.line = 'up' }]";
    let separate = losing.replace("nodes = 2\nvotes = false", "") + standby;
    folder.tribunal.file("mine/system.toml", &separate);
    folder.run(flags).exits(2).prints("give standby and its primary one `part-of`");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_kills_of_a_proxy_are_no_evidence_for_the_stores() {
    let system = "times = { failover = 'never' }".to_owned() + &PAIR.replace("FILES", "copy");
    let Some(folder) = Folder::of(&system) else { return };
    let flags = "--cluster virtual --nemesis kill:one --rate 20 --concurrency 1 --seed 1";
    folder.run(&format!("{flags} --time-limit 4s")).exits(2).prints("none met a node with state");
    folder.run(flags).exits(0);
}

#[test]
fn a_regression_test_sets_its_own_argument_in_a_longer_list() {
    let system = |lines: &str| {
        let more = format!(
            "command = [{{ run = ['sh', '-c', 'sleep 0.1; ! test -e {{shared}}/bad'], violation = [1] }}]\n\
             fault = [{{ name = 'point', arguments = ['sh', '-c', '{lines}'], \
             start = ['touch', '{{shared}}/{{argument}}'] }}]"
        );
        script_system("", &more)
    };
    let Some(folder) = Folder::of(&system("echo bad")) else { return };
    folder.run_with(json!({ "own": "point" }), "--cluster virtual").exits(1);
    folder.unpack();
    folder.retest(&system("seq 1000; echo bad")).exits(1);
    folder.retest(&system("seq 1000")).exits(2);
    // Neither a fault that draws its argument nor one of another kind stands for it.
    let path = folder.here.join("bug/regression.json");
    let mut file: serde_json::Value =
        serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let faults = file["plan"]["schedule"]["faults"].as_array_mut().unwrap();
    let mut other = faults[0].clone();
    (other["id"], other["argument"]) = (9.into(), 1.into());
    (other["at"], other["lasts"]) = (json!({ "time": "1ms" }), "100ms".into());
    faults.insert(0, other);
    std::fs::write(path, file.to_string()).unwrap();
    folder.retest(&system("seq 1000")).exits(2);
    folder.run("--plan HERE/bug/regression.json --runs 1 --nemesis pause").exits(2);
}

#[test]
fn a_regression_test_passes_only_if_its_assertion_is_evaluated() {
    let Some(folder) = Folder::of_script(&report("sorted", "false"), IDLE) else { return };
    folder.run_calmly().exits(1);
    folder.unpack();
    let fixed = script_system(&report("sorted", "true"), IDLE);
    folder.retest(&fixed).exits(0);
    // Outside an archive, this text is no mask.
    folder.retest(&format!("# See [secret].\n{fixed}")).exits(0);
    let other = script_system(&report("other", "true"), IDLE);
    folder.retest(&other).exits(2).prints("no program evaluated assertion 'sorted'");
    let harmless = report("sorted", "true").replace("always", "sometimes");
    folder.retest(&script_system(&harmless, IDLE)).exits(2);
    let allowing =
        format!("{IDLE}\nclaim = [{{ faults = ['kill'], allows = ['failed assertion'] }}]");
    folder
        .retest(&script_system(&report("sorted", "false"), &allowing))
        .exits(2)
        .prints("now allows");
}

#[test]
fn a_regression_test_passes_only_if_its_command_runs() {
    for when in ["load", "after"] {
        let system = |name: &str, program: &str| {
            let own = format!("name = '{name}', when = '{when}', run = ['{program}']");
            let more = format!("command = [{{ run = ['true'] }}, {{ {own}, violation = [1] }}]");
            script_system("", &more)
        };
        let Some(folder) = Folder::of(&system("audit", "false")) else { return };
        folder.run_calmly().exits(1);
        folder.unpack();
        folder.retest(&system("audit", "true")).exits(0);
        folder.retest(&system("other", "true")).exits(2).prints("command audit did not pass");
    }
}

#[test]
fn a_regression_test_of_a_failover_needs_one() {
    let Some(folder) = Folder::of_script(&report("sorted", "false"), IDLE) else { return };
    folder.run_calmly().exits(1);
    folder.unpack();
    let path = folder.here.join("bug/regression.json");
    let file = std::fs::read_to_string(&path).unwrap();
    std::fs::write(path, file.replacen('{', r#"{"failover": true,"#, 1)).unwrap();
    let fixed = script_system(&report("sorted", "true"), IDLE);
    folder.retest(&fixed).exits(2).prints("no run had a failover");
}

#[test]
fn an_archive_asks_for_the_values_that_it_has_masked() {
    let more = format!("options = {{ api-token = 'Tulip7Harbour' }}\n{IDLE}");
    let Some(folder) = Folder::of_script(&report("sorted", "false"), &more) else { return };
    folder.tribunal.file("mine/word.txt", "Tulip7Harbour\n");
    folder.tribunal.file("mine/score.py", "print(goals[home])");
    folder.run_calmly().exits(1);
    folder.unpack();
    let retest =
        || folder.call("run --plan HERE/bug/regression.json --system HERE/bug/system/mine");
    for (name, line) in [("system.toml", 4), ("word.txt", 1)] {
        retest().exits(64).prints(&format!("{name}:{line}: the archive has left out a value"));
        let copy = folder.here.join("bug/system/mine").join(name);
        std::fs::copy(folder.here.join("mine").join(name), copy).unwrap();
    }
    retest().exits(1);
}

#[test]
fn commands_before_and_after_the_load_run_beside_a_client() {
    let system = |audit: &str| {
        let commands = format!(
            "command = [{{ name = 'suite', run = ['true'] }},
            {{ name = 'fill', when = 'before', run = ['touch', '{{shared}}/filled'] }},
            {{ name = 'audit', when = 'after', run = ['test', '-e', '{{shared}}/{audit}'], violation = [1] }}]"
        );
        commands + &PAIR.replace("FILES", "copy")
    };
    let Some(folder) = Folder::of(&system("filled")) else { return };
    let flags =
        "--cluster virtual --seed 1 --nemesis none --time-limit 2s --rate 20 --concurrency 1";
    folder.run(flags).exits(0).prints("did not run: suite;");
    folder.tribunal.file("mine/system.toml", &system("other"));
    folder.run(flags).exits(1).prints("Command 'audit'");
}

#[test]
fn a_command_that_stops_serving_without_a_fault_is_a_violation() {
    for (defect, words) in [("sleep 99", "did not end in time"), ("exit 75", "unavailable")] {
        let system = |run: u32| {
            let script =
                format!("cd {{shared}}; echo >>runs; [ $(wc -l <runs) != {run} ] || {defect}");
            let own = format!("run = ['sh', '-c', '{script}'], within = '1s', unavailable = [75]");
            script_system("", &format!("command = [{{ {own} }}]"))
        };
        let Some(folder) = Folder::of(&system(3)) else { return };
        folder.run_calmly().exits(1).prints(words).prints("no fault was in force");
        // The system may still be starting.
        folder.tribunal.file("mine/system.toml", &system(1));
        folder.run_calmly().exits(0);
    }
}

#[test]
fn a_command_that_always_hangs_on_one_node_is_no_pass() {
    let command =
        "command = [{ run = ['sh', '-c', 'test {node} = n1 || sleep 9'], within = '1s' }]";
    let system = script_system("", command).replace("max = 1, default = 1", "max = 2, default = 2");
    let Some(folder) = Folder::of(&system) else { return };
    folder.run_calmly().exits(2).prints("hung on n2 without a fault");
}

#[test]
fn commands_need_no_answer_of_a_follower_that_always_refuses() {
    let keys = r#"
workloads = ['register']
client = { port = 'it', program = 'python3', args = ['{here}/roles.py'], roles = true }
command = [
    { name = 'a', run = ['test', '{node}', '=', 'n2'], unavailable = [1] },
    { run = ['test', '{node}', '=', 'n2'], unavailable = [1], violation = [3], when = 'after' },
]"#;
    let system = script_system("", keys).replace("max = 1, default = 1", "max = 3, default = 2");
    let Some(folder) = Folder::of(&system) else { return };
    folder.tribunal.file("mine/roles.py", include_str!("evidence/roles.py"));
    let flags = "--cluster virtual --seed 1 --nemesis none --time-limit 1s --workload commands";
    folder.run(flags).exits(0);
}

#[test]
fn a_check_that_has_no_node_is_named() {
    let step = "step = [{ name = 'agree', when = 'check', on = 'others', run = ['false'], violation = 3 }]";
    let Some(folder) = Folder::of_script("", &format!("{IDLE}\n{step}")) else { return };
    folder.run_calmly().exits(0).prints("checks did not run: agree");
}

#[test]
fn conditions_count_as_in_python_but_a_build_remark_does_not() {
    let go_notice = "Go application under test compiled with CGO enabled";
    for (message, condition, exit) in [
        ("it", "[0]", 0),
        ("it", "0.0", 1),
        ("it", "null", 1),
        ("it", "\"false\"", 2),
        (go_notice, "false", 0),
    ] {
        let Some(folder) = Folder::of_script(&report(message, condition), IDLE) else { return };
        folder.run_calmly().exits(exit);
    }
}

#[test]
fn a_second_sdk_in_a_world_erases_no_assertion_of_the_first() {
    let first = report("it", "false");
    let second = report("it", "true ");
    for empties in [": >", "truncate -s 0 "] {
        let script = format!("{first}; {empties}$ANTITHESIS_SDK_LOCAL_OUTPUT; {second}");
        let Some(folder) = Folder::of_script(&script, IDLE) else { return };
        folder.run_calmly().exits(1);
    }
}

#[test]
fn an_sdk_that_has_opened_its_file_in_vain_is_named() {
    for (cluster, start, exit, words) in [
        ("virtual", "chmod 644 ", 2, "in a buffer"),
        ("process", ": >", 2, "emptied and closed without a line"),
        ("virtual", ": >>", 0, "no line has arrived"),
    ] {
        let script = format!("{start}$ANTITHESIS_SDK_LOCAL_OUTPUT");
        let Some(folder) = Folder::of_script(&script, IDLE) else { return };
        let flags = format!("--cluster {cluster} --nemesis none --time-limit 1s");
        folder.run(&flags).exits(exit).prints(words);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_client_that_hangs_is_replaced() {
    let Some(folder) = Folder::of(&PAIR.replace("FILES", "copy")) else { return };
    let hang = "        if f == 'cas' and __import__('os').system('mkdir /tmp/hung') == 0:\n            \
                __import__('signal').pthread_sigmask(0, range(1, 32))\n            \
                __import__('time').sleep(999)\n        print(";
    let client = include_str!("identity/client.py").replace("        print(", hang);
    folder.tribunal.file("mine/client.py", &client);
    let flags = "--cluster virtual --seed 1 --nemesis none --time-limit 15s --rate 10";
    folder.run(flags).exits(0).prints("Replaced 1 client program that hung");
    let claim = "claim = [{ faults = ['kill'], promise = 'ends-within 1s' }]";
    folder.tribunal.file("mine/system.toml", &(claim.to_owned() + &PAIR.replace("FILES", "copy")));
    folder
        .run(&format!("{flags} --concurrency 1"))
        .exits(2)
        .prints("may explain the missed deadline");
}

/// Checks a history in which process 0 performs these operations, given as `f value [more keys]`.
fn check(operations: &[&str], flags: &[&str]) -> Ended {
    let lines = operations.iter().map(|operation| {
        let (kind, rest) =
            operation.strip_prefix('!').map_or(("ok", *operation), |it| ("fail", it));
        let (f, value) = rest.split_once(' ').unwrap();
        let line = |kind| format!("{{:type :{kind}, :process 0, :f :{f}, :value {value}}}\n");
        line("invoke") + &line(kind)
    });
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.edn", &lines.collect::<String>());
    tribunal.call(&[&["check", file.to_str().unwrap()], flags].concat())
}

#[test]
fn a_history_whose_final_reads_all_failed_is_unknown() {
    let failed = "!read nil :final? true";
    let with_loss = ["add 1", "read [1]", "add 2", "read [1]", failed];
    for model in ["set", "set-full"] {
        check(&["add 1", "read [1]", "add 2", failed], &["--model", model]).exits(2);
        check(&with_loss, &["--model", model]).exits(2);
    }
    check(&with_loss, &["--model", "set-full-linearizable"]).exits(1);
    check(&with_loss[..4], &["--model", "set-full"]).exits(1);
    check(&["write 1", "read 1", failed], &["--model", "register"]).exits(2);
    check(&["write 1", "read 7", failed], &["--model", "register"]).exits(1);
}

#[test]
fn failed_final_reads_count_for_their_key_and_hide_no_invention() {
    let flags = ["--model", "set-full", "--keyed"];
    let ends = ["read [1 [1]] :final? true", "!read [2 nil] :final? true"];
    let with = |more: &[&str]| check(&[&["add [1 1]", "add [2 1]"], more, &ends].concat(), &flags);
    with(&["read [2 [1]]"]).exits(2).prints("none of 1 for 1 of the keys");
    with(&["read [2 []]"]).exits(2);
    with(&["read [2 []]", "add [1 2]"]).exits(1).prints("lost");
    with(&["read [2 [9]]"]).exits(1).prints("unexpected");
}

#[test]
fn a_no_break_space_in_a_history_is_named_or_accepted() {
    check(&["write 1 :time\u{a0}1"], &[]).exits(65).prints("has a no-break space");
    check(&["add 2", "read [1,\u{a0}2]"], &[]).exits(65).prints("has a no-break space");
    let tribunal = Tribunal::new();
    let log = "0 :invoke :write 1\n0 :ok :write 1\n1\u{a0}:invoke :read nil\n1\u{a0}:ok :read 7\n";
    let log = tribunal.file("pasted.log", log);
    tribunal.call(&["check", log.to_str().unwrap()]).exits(1);
}

#[test]
fn an_allowed_anomaly_of_a_file_hides_no_other() {
    let stale = ["write 1", "write 2", "read 1", "read 2"];
    let flags = ["--model", "register", "--allow", "stale read"];
    check(&stale, &flags[..2]).exits(1);
    check(&stale, &flags).exits(0).prints("--allow");
    check(&[&stale[..], &["read 7"]].concat(), &flags).exits(1).prints("value from nowhere");
    check(&stale, &["--model", "register", "--allow", "stale reed"]).exits(64).prints("stale read");
}

#[test]
fn an_error_of_a_file_names_a_no_break_space() {
    let Some(folder) = Folder::of("name =\u{a0}'pasted'") else { return };
    folder.run("--dry-run").exits(64).prints("column 7 has a no-break space (U+00A0)");
    folder.tribunal.file("schedule", "{\u{a0}}");
    folder.call("run --dry-run --schedule HERE/schedule").exits(64).prints("no-break space");
}
