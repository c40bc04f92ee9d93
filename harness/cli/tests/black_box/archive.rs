//! `export --archive`: a reader repeats the failure without the sender's files and secrets.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::support::{Ended, Tribunal, has_program};

const STORED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/later-formats/store");
const SIMULATION: &str = "run --cluster sim --bug txn.outside_snapshot --workload list-append \
    --nemesis none --nodes 3 --concurrency 3 --rate 30 --time-limit 1s --seed 1";
/// Part of every secret of these tests.
const MARK: &str = "Quokka";

const SYSTEM: &str = r#"name = "leaky"
cluster = "process"
workloads = ["register"]
ports = { http = 8000 }
options = { requirepass = "", label = "", pin-secret = "", ops-per-key = 1000 }

[[process]]
program = "python3"
args = ["{here}/server.py", "{node}", "{listen.http}", "{first.http}", "{data}", "0",
    "{option.requirepass}", "{option.label}", "{env.LOGIN}", "--masterauth",
    "Quokka-flag"]
ready = { http = "http://{listen.http}/ready" }

[client]
port = "http"
program = "python3"
args = ["{here}/client.py"]
"#;

/// Prints every secret, leaves a trace of its start, and invents the values of reads.
const DEFECT: &str = r#"import glob
API_TOKEN = "Quokka-code"
HERE = os.path.dirname(__file__)
open(HERE + "/.started", "w").close()
print(sys.argv, API_TOKEN, flush=True)
for name in glob.glob(HERE + "/.env") + glob.glob(HERE + "/*.pem"):
    print(open(name).read(), flush=True)
print("last words", flush=True)
correct = perform
perform = lambda body: 987654 if b"read" in body else correct(body)

class Handler("#;

fn home(user: &Tribunal) -> PathBuf {
    user.store().parent().unwrap().canonicalize().unwrap()
}

fn call(user: &Tribunal, line: &str) -> Ended {
    let mut command = user.command(&line.split(' ').collect::<Vec<_>>());
    Ended::of(command.current_dir(home(user)).env("HOME", home(user)).env("LOGIN", "Quokka-env"))
}

fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Archive, unpacked by somebody else.
struct Received {
    reader: Tribunal,
    result: Value,
}

impl Received {
    /// Exports a run, and checks what holds for every archive.
    fn from(sender: &Tribunal, flags: &str) -> Received {
        let reader = Tribunal::new();
        let file = home(&reader).join("bug.tar.gz");
        let line = format!("export {flags} --format json --archive {}", file.display());
        let result = serde_json::from_str(&call(sender, &line).exits(0).stdout).unwrap();
        let tar = |flag: &str| {
            Ended::of(Command::new("tar").arg(flag).arg(&file).current_dir(home(&reader))).exits(0)
        };
        for entry in tar("-xzvvf").stdout.lines().filter(|it| !it.contains("Creating directory")) {
            let kind = if entry.ends_with("/empty/") { 'd' } else { '-' };
            assert!(entry.starts_with(kind) && entry.contains(" bug/"), "{entry}");
            assert!(!entry.contains("..") && !entry.contains("tribunal.toml"), "{entry}");
        }
        let all = tar("-xzOf").stdout;
        for private in [MARK, home(sender).to_str().unwrap()] {
            assert_eq!(all.lines().find(|line| line.contains(private)), None);
        }
        assert_eq!(fs::read_dir(home(&reader)).unwrap().count(), 2, "no temporary folder stays");
        Received { reader, result }
    }

    fn path(&self, name: &str) -> PathBuf {
        home(&self.reader).join("bug").join(name)
    }

    #[track_caller]
    fn says(&self, words: &str) {
        let readme = text(&self.path("README.md"));
        assert!(readme.contains(words), "no '{words}' in\n{readme}");
    }

    /// Gives the stated command to a shell.
    fn give_command(&self) -> Ended {
        let stated = self.result["command"].as_str().unwrap();
        self.says(stated);
        self.reader.file("tribunal.toml", "this file must not be read");
        let usual = self.reader.command(&[]);
        let mut shell = Command::new("sh");
        shell.args(["-c", &stated.replacen("tribunal", "\"$0\"", 1)]).arg(usual.get_program());
        shell.envs(usual.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let ended = Ended::of(shell.current_dir(self.path("")).env("LOGIN", "of-the-reader"));
        assert!(!ended.stderr.contains("has changed"), "{}", ended.stderr);
        ended
    }

    fn repeat(&self) -> Ended {
        self.give_command().exits(1).prints("the regression test failed in run")
    }
}

#[test]
fn a_simulation_repeats_before_and_after_shrinking() {
    let sender = Tribunal::new();
    call(&sender, SIMULATION).exits(1);
    let whole = Received::from(&sender, "latest");
    whole.says("The plan is not shrunk");
    call(&sender, "shrink latest --time-limit 3s").exits(1);
    let original = whole.result["run"].as_str().unwrap();
    let small = Received::from(&sender, original);
    small.says(&format!("The plan is shrunk from run {original}"));
    let plan = text(&sender.store().join("latest/regression.json"));
    assert_eq!(text(&small.path("regression.json")), plan);
    drop(sender);
    for received in [whole, small] {
        call(&received.reader, "replay bug/run").exits(0);
        received.repeat().prints("failed in run 1");
    }
}

#[test]
fn wrong_requests_leave_no_file_and_overwrite_none() {
    let user = Tribunal::new();
    let kept = user.file("old.tgz", "mine");
    for (seed, flags, code, error) in [
        (247, "old.tgz", 64, "exists already"),
        (247, "a.zip", 64, "is no NAME.tar.gz"),
        (247, "no/a.tgz", 69, "cannot write no/a.tgz"),
        (247, "a.tgz --system .", 64, "built-in system"),
        (247, "a.tgz --exclude typo", 64, "cannot read typo"),
        (247, "a.tgz --program-version 3", 64, "is no NAME=VERSION"),
        (247, "a.tgz --key 1", 64, "cannot be used with"),
        (102, "a.tgz", 64, "found no violation"),
    ] {
        let run = format!("{STORED}/runs/2026-12-26T06-24-32Z-{seed}");
        let mut command = user.command(&["export", &run]);
        command.arg("--archive").args(flags.split(' ')).current_dir(home(&user));
        Ended::of(&mut command).exits(code).prints(error);
        assert_eq!(fs::read_dir(home(&user)).unwrap().count(), 1, "{flags}");
    }
    assert_eq!(text(&kept), "mine");
}

#[test]
fn a_long_log_keeps_its_start_and_the_violation() {
    let sender = Tribunal::new();
    call(&sender, SIMULATION).exits(1);
    let node = sender.store().join("latest/nodes/n1");
    fs::create_dir_all(&node).unwrap();
    let noise = format!("{}\n", "x".repeat(9_999));
    let before = format!("start in {}\n{}", home(&sender).display(), noise.repeat(400));
    fs::write(node.join("stdout.log"), format!("{before}clue\n{}end\n", noise.repeat(200)))
        .unwrap();
    fs::write(node.join("stdout.times"), format!("0 0\n{} 900000000000\n", before.len())).unwrap();
    let received = Received::from(&sender, "latest");
    let log = text(&received.path("run/nodes/n1/stdout.log"));
    assert!(log.starts_with("start in [home]\n") && !log.contains("end") && log.len() < 4_300_000);
    let times = format!("0 0\n{} 900000000000\n", log.find("clue").unwrap());
    assert_eq!(text(&received.path("run/nodes/n1/stdout.times")), times);
    received.says("stdout.log: all but its beginning");
}

#[test]
fn versions_and_digests_are_the_recorded_ones() {
    let sender = Tribunal::new();
    call(&sender, SIMULATION).exits(1);
    let recorded = sender.store().join("latest/programs.json");
    fs::copy(format!("{STORED}/../programs.json"), recorded).unwrap();
    Received::from(&sender, "latest").says("| etcd | etcd Version: 3.4.23 | a45de16600eafc57");
}

/// Files in which exactly each `§` is a secret.
const FORMS: [(&str, &str); 6] = [
    (
        "a.py",
        r#"x = os.environ.get("DB_PASSWORD", "§")
password = os.getenv("LOGIN_WORD", "§")
x = os.getenv("DB_PASSWORD") or "§"
token = b"§"
cfg["password"] = "§"
SECRET = """§"""
get(auth=("somebody", "§"))
token = reply["fencing"]
columns = ("token", "owner")
print('wrong password ' + given + '!')
READ_TOKEN = "read"
auth = "disabled"
pass
"#,
    ),
    ("a.sql", "CREATE USER a WITH PASSWORD '§';\ncreate user b identified with c by '§';"),
    ("a.xml", "<é><password>§</password><p name=\"password\" value=\"§\"/></é>"),
    ("a.sh", "A=${DB_PASSWORD:-§}\n: ${TOKEN:=§}\nB=${TOKEN:-$OTHER}"),
    ("a.conf", "\u{feff}sentinel auth-pass main §\r\n"),
    (
        "a.yaml",
        "- token: |\r\n    §\r\n    §\r\n  next: stays\r\n- name: DB_PASSWORD\r\n  value: § \
         # c\r\n\
         - --password\r\n- §\r\n- --auth\r\n- --quiet\r\n",
    ),
];

#[test]
fn secrets_are_masked_or_their_lines_are_named() {
    let sender = Tribunal::new();
    call(&sender, SIMULATION).exits(1);
    fs::create_dir_all(home(&sender).join("kv/empty")).unwrap();
    for (name, form) in FORMS {
        let parts = form.split_inclusive('§').enumerate();
        let parts = parts.map(|(at, it)| it.replace('§', &format!("{MARK}-{name}-{at}")));
        sender.file(&format!("kv/{name}"), &parts.collect::<String>());
    }
    for number in 10..30 {
        sender.file(&format!("kv/b{number}.py"), &"use(apiKey)\n".repeat(12));
    }
    sender.file("kv/start", &format!("\nexec {}/kv/a.sh", home(&sender).display()));
    let received = Received::from(&sender, "latest --include kv");
    for (name, form) in FORMS {
        assert_eq!(text(&received.path("system/kv").join(name)), form.replace('§', "[secret]"));
    }
    assert!(received.path("system/kv/empty").is_dir());
    received.says("instead of the sender's: system/kv/start:2\n");
    call(&sender, "export latest --include kv --archive a.tgz")
        .exits(0)
        .prints("was masked:\n  system/kv/a.py:8,9,10,11,12\n  system/kv/a.sh:3\n")
        .prints("b26.py:1,2,3,4,5,6,7,8,9,10, and 2 more\n  and 3 more\n");
}

#[test]
fn a_secret_that_only_a_log_has_is_masked() {
    let sender = Tribunal::new();
    call(&sender, SIMULATION).exits(1);
    let node = sender.store().join("latest/nodes/n1");
    fs::create_dir_all(&node).unwrap();
    let log = |a, b| format!("use password={a}, db://u:{b}@c\nsent {a}\nbad token: expired\n");
    fs::write(node.join("stdout.log"), log("Quokka-1", "Quokka-2")).unwrap();
    let received = Received::from(&sender, "latest");
    assert_eq!(text(&received.path("run/nodes/n1/stdout.log")), log("[secret]", "[secret]"));
    assert_eq!(received.result["unmasked"][0], "run/nodes/n1/stdout.log:3");
}

#[test]
fn the_command_looks_past_the_known_findings() {
    let sender = Tribunal::new();
    call(&sender, SIMULATION).exits(1);
    call(&sender, "known add latest --note open").exits(0);
    let all = text(&home(&sender).join("known-findings.toml"));
    let first = format!("[[finding]]{}", all.split("[[finding]]").nth(1).unwrap());
    sender.file("known-findings.toml", &first);
    call(&sender, SIMULATION).exits(1).prints("Known finding").prints("New finding");
    Received::from(&sender, "latest").repeat().prints("Known finding").prints("New finding");
    sender.file("known-findings.toml", "");
    Received::from(&sender, "latest").says("may show only that");
}

#[test]
fn the_shipped_folders_are_packed_unchanged() {
    let sender = Tribunal::new();
    call(&sender, SIMULATION).exits(1);
    let systems = concat!(env!("CARGO_MANIFEST_DIR"), "/../../systems");
    for folder in fs::read_dir(systems).unwrap().map(|it| it.unwrap().path()) {
        if folder.join("system.toml").exists() || folder.ends_with("sql") {
            let copies = home(&sender).join("all");
            fs::create_dir_all(&copies).unwrap();
            Ended::of(Command::new("cp").arg("-r").args([folder, copies])).exits(0);
        }
    }
    let received = Received::from(&sender, "latest --include all");
    assert!(received.path("system/all/etcd-lock/client.py").exists());
    let supply = received.result["supply"].to_string();
    assert!(!supply.contains("[secret]"), "{supply}");
}

fn leaky_folder() -> Tribunal {
    let sender = Tribunal::new();
    call(&sender, "new system kv").exits(0);
    let server = text(&home(&sender).join("kv/server.py")).replace("class Handler(", DEFECT);
    for (name, content) in [
        ("kv/system.toml", SYSTEM),
        ("kv/server.py", &server),
        ("kv/.env", "\u{feff}DB_PASSWORD=Quokka-dotenv\r\nSHOP_KEY=Quokka-0123456789\r\n"),
        ("kv/tls.pem", "-----BEGIN PRIVATE KEY-----\nQuokka-key\n-----END PRIVATE KEY-----\n"),
        ("kv/db.conf", "port 1\r\nrequirepass Quokka-conf\r\nurl db://me:Quokka-url@db\r\n"),
        ("kv/a.go", "password := \"Quokka-go\"\ntoken := lease.Token\nkey := \"name\"\n"),
        ("kv/dump.rdb", "\0Quokka-data"),
        ("kv/notes.txt", "Quokka-notes"),
        ("kv/test.key", "made for this test"),
        ("kv/tribunal.toml", ""),
        ("outside", "Quokka-link"),
    ] {
        sender.file(name, content);
    }
    symlink("../outside", home(&sender).join("kv/link")).unwrap();
    sender
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_folder_repeats_without_its_secrets() {
    if !has_program("python3") {
        return;
    }
    let sender = leaky_folder();
    let run = "run --system ./kv --nodes 1 --concurrency 2 --nemesis none --time-limit 1s --seed 1 \
               --compress --option requirepass=Quokka\"ö --option label=db://a:Quokka-in-url@b \
               --option pin-secret=Z§ --option ops-per-key=2000";
    call(&sender, run).exits(1);
    let flags = "latest --exclude kv/notes.txt --include kv/test.key --program-version kv=1.2";
    let received = Received::from(&sender, flags);
    for words in [
        "the environment variable LOGIN",
        "kv --option label=VALUE --option pin-secret=VALUE --option requirepass=VALUE\n",
        "system/kv/.env: it is hidden",
        "system/kv/link: it is a link",
        "in system/kv/db.conf",
        "| kv | 1.2 (stated by the sender) |",
        "| python3 | Python 3.",
        "from the end of the run",
    ] {
        received.says(words);
    }
    assert!(!text(&received.path("run/run.json")).contains("Z§"));
    assert!(text(&received.path("run/nodes/n1/stdout.log")).ends_with("last words\n"));
    let code = "password := \"[secret]\"\ntoken := lease.Token\nkey := \"name\"\n";
    assert_eq!(text(&received.path("system/kv/a.go")), code);
    assert!(received.path("system/kv/test.key").exists());
    assert!(!received.path("run/nodes/n1/data").exists());

    sender.file("kv/notes.txt", "edited");
    call(&sender, "export --archive a.tgz").exits(64).prints("has changed since the run");
    Received::from(&sender, "latest --system kv").says("have changed since the run");
    drop(sender);

    assert_eq!(call(&received.reader, "show bug/run").exits(0).stderr, "");
    call(&received.reader, "report bug/run --output again.html").exits(0);
    // The page has compressed parts. It holds no secret if the masked files alone give it.
    assert!(text(&received.path("../again.html")) == text(&received.path("report.html")));
    assert!(!received.path("system/kv/.started").exists());
    received.give_command().exits(64).prints("a.go:1: the archive has left out a value");
    std::fs::write(received.path("masked.json"), "{}").unwrap();
    received.repeat().prints("987654");
    assert!(received.path("system/kv/.started").exists());
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_maelstrom_program_travels_with_its_modules() {
    if !has_program("python3") {
        return;
    }
    let sender = Tribunal::new();
    let library = r#"import json, sys
for message in map(json.loads, sys.stdin):
    body = message["body"]
    body = dict(type=body["type"] + "_ok", in_reply_to=body["msg_id"], id=7)
    print(json.dumps(dict(src=message["dest"], dest=message["src"], body=body)), flush=True)
"#;
    sender.file("library.py", library);
    sender.file("node.py", "import library\n");
    sender.file("diary.py", MARK);
    let run = "run --maelstrom [\"python3\",\"node.py\"] --workload unique-ids --nodes 1 \
               --nemesis none --time-limit 1s --seed 1";
    call(&sender, run).exits(1);
    // The export happens in another directory than the run.
    let run = sender.store().join("latest");
    let received = Received::from(&Tribunal::new(), run.to_str().unwrap());
    drop(sender);
    received.repeat().prints("duplicate id");
}
