//! Looks inside a virtual run: its diagram, packets, system calls, files and debugger.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::prerequisites::is_met;
use crate::support::{Ended, Tribunal, has_program, wait_until};
use crate::virtual_world::{descendants, has_worlds};

const SYSTEM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/virtual_looks");
const SECRET: &str = "open-sesame";
const WRONG_ANSWER: &str = r#"{"type": "ok", "value": 987654321}"#;

/// Store with a run in which the server has lied.
struct Liar(Tribunal);

impl Liar {
    fn new() -> Option<Liar> {
        Liar::with("--nemesis none --time-limit 400ms --rate 200")
    }

    fn with(flags: &str) -> Option<Liar> {
        let liar = (has_worlds() && has_program("python3")).then(|| Liar(Tribunal::new()))?;
        let run = format!("run --cluster virtual --seed 1 --concurrency 2 {flags}");
        Ended::of(&mut liar.command(&run)).exits(1).prints("repeats exactly");
        Some(liar)
    }

    fn command(&self, words: &str) -> Command {
        let mut command = self.0.command(&words.split(' ').collect::<Vec<_>>());
        command.args(["--system", SYSTEM]).env("LIAR_WORD", SECRET).current_dir(self.path(""));
        command
    }

    fn replay(&self, flags: &str) -> Ended {
        Ended::of(&mut self.command(&format!("replay {flags}")))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.store().with_file_name(name)
    }

    fn stored(&self, name: &str) -> PathBuf {
        self.0.store().join("latest").join(name)
    }

    /// Stops at the lie, where the file has been written, but not synced.
    fn shows_its_file(&self) -> Ended {
        let mut command = self.command("replay --until answer --files copy");
        let ended = Ended::of(command.args(["--exec", "cat /proc/{pid}/cwd/stage"])).exits(0);
        assert_eq!(ended.stdout, "about to lie");
        assert_eq!(fs::read_to_string(self.path("copy/n1/stage")).unwrap(), "about to lie");
        ended
    }
}

#[test]
fn page_and_calls_show_the_traffic_without_secrets() {
    let Some(liar) = Liar::new() else { return };
    let page = fs::read_to_string(liar.stored("report-register-none-1.html")).unwrap();
    let (_, rest) = page.split_once("<section id=\"messages\">").unwrap();
    let (diagram, _) = rest.split_once("</svg>").unwrap();
    for text in ["n1 → clients", "987654321}", "n1 fsync {data}/stage", "about to lie", "[secret]"]
    {
        assert!(diagram.contains(text), "no {text} in {diagram}");
    }
    assert!(!page.contains("<b>about"));
    let calls = liar
        .replay("--calls n1")
        .exits(0)
        .prints("the same bytes")
        .prints("\"stage\", O_WRONLY|O_CLOEXEC|O_CREAT|O_TRUNC, 0666) = ")
        .prints("<{data}/stage>, \"about to lie\", 12) = 12")
        // The filter leaves this call to the kernel.
        .prints("<{data}/stage>, 0, SEEK_CUR) = 0")
        .prints("<TCP n1:8000->clients:")
        .prints("[secret]");
    for text in [page, calls.stdout, fs::read_to_string(liar.stored("exchanges.json")).unwrap()] {
        assert!(!text.contains(SECRET));
    }
    liar.replay("--calls n2").exits(64).prints("no node n2");
    liar.replay("--until 1s --debug").exits(64).prints("add --process");
    liar.replay("--until answer:Z").exits(64).prints("no operation 'Z'");
    liar.replay("--until 1s --files .").exits(64).prints("new or empty folder");
    liar.replay("--pcap .").exits(64).prints("no regular file");
}

#[test]
fn a_world_stops_at_the_wrong_answer_of_the_same_run() {
    let Some(liar) = Liar::new() else { return };
    liar.shows_its_file().prints("n1 answers").prints(WRONG_ANSWER).prints("may hold secrets");
    let mut other = liar.command("replay --until answer");
    Ended::of(other.env("LIAR_WORD", "open-barley")).exits(3).prints("was not reproduced");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stop_is_verified_without_a_trace() {
    let Some(liar) = Liar::new() else { return };
    liar.replay("--until 1h").exits(64).prints("after the end");
    fs::remove_file(liar.stored("calls.trace")).unwrap();
    liar.replay("--until call:50").exits(0).prints("the same 50 system calls").prints("> n1");
    let mut other = liar.command("replay --until call:50");
    Ended::of(other.env("LIAR_WORD", "open-barley")).exits(3);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stopped_disk_shows_unsynced_data() {
    if is_met("TRIBUNAL_REQUIRE_FUSE", tribunal_disk::probe_device().map_err(|it| it.what))
        && let Some(liar) = Liar::with("--nemesis power --rate 200 --stop-on-violation")
    {
        liar.shows_its_file();
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_gdb_finds_the_wrong_answer_in_its_thread() {
    let Some(liar) = is_installed("gdb").then(Liar::new).flatten() else { return };
    let mut command = liar.command("replay --until answer");
    command.args(["--gdb", r#"printf "%s\n", $rsi"#, "--gdb", "thread apply all bt"]);
    let output = Ended::of(&mut command).exits(0).stdout;
    assert!(output.contains(WRONG_ANSWER) && output.contains("accept4"), "{output}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_wireshark_finds_no_flaw_in_a_capture() {
    let Some(liar) = is_installed("tshark").then(Liar::new).flatten() else { return };
    liar.replay("--pcap all.pcap").exits(0).prints("may hold secrets");
    let count = |filter: &str| {
        let mut tshark = Command::new("tshark");
        tshark.args(["-n", "-o", "tcp.check_checksum:true", "-Y", filter, "-r"]);
        Ended::of(tshark.arg(liar.path("all.pcap"))).exits(0).stdout.lines().count()
    };
    assert_eq!(count("tcp.srcport == 8000 && tcp contains \"987654321}\""), 1);
    assert_eq!(count("tcp.analysis.flags || tcp.checksum.status == 0 || _ws.malformed"), 0);
}

fn is_installed(program: &str) -> bool {
    Command::new(program).arg("--version").output().is_ok()
}

#[test]
fn nothing_of_a_stopped_world_survives_a_kill() {
    let Some(liar) = Liar::new() else { return };
    let mut command = liar.command("replay --until call:50");
    command.args(["--exec", "trap '' HUP TERM; sleep 600 & echo; wait"]);
    let mut replay = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    BufReader::new(replay.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
    let all = descendants(replay.id());
    replay.kill().and_then(|()| replay.wait()).unwrap();
    // The keeper, supervisor, controller and server; visitor, shell and its child.
    assert!(all.len() >= 7, "{all:?}");
    let runs = |id: &u32| fs::read(format!("/proc/{id}/cmdline")).is_ok_and(|it| !it.is_empty());
    wait_until("all have ended", || !all.iter().any(runs));
}
