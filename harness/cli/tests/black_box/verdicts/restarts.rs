//! Verdicts on servers that lose data, recover late or never, or crash when they start.

use super::claims::Toy;
use crate::support::{Ended, has_program};
use crate::virtual_world::has_worlds;

const CLAIM: &str = "[[claim]]\nfaults = ['kill', 'pause']\npromise = 'linearizable'\n";
const ALLOWS_STALE: &str = "allows = ['stale read']\n";

/// Runs with one restart of the node that has the data.
fn run_with_restart(toy: &Toy, flags: &str) -> Ended {
    let kill = r#"{"tribunal_schedule": 1, "faults": [{"id": 1, "family": "kill", "kind": "kill",
        "targets": {"nodes": ["n1"]}, "at": "2s", "lasts": "300ms"}]}"#;
    let file = toy.tribunal.file("kill.json", kill);
    toy.run(&format!("--schedule {} --time-limit 4s --rate 100 {flags}", file.display()))
}

/// A system that refuses all requests for some seconds after a restart.
fn refusing_for(seconds: u32) -> Toy {
    let toy = Toy::claiming(&[CLAIM]);
    let until = format!("UNTIL = os.times().elapsed + {seconds} * os.path.exists(FILE)\nSTORE = ");
    toy.replace("server.py", "STORE = ", &until);
    let refusal =
        "    if os.times().elapsed < UNTIL:\n        raise Unsent('not yet')\n    request = ";
    toy.replace("server.py", "    request = ", refusal);
    toy
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_allowed_stale_reads_pass_but_hide_no_loss_of_data() {
    if has_program("python3") {
        let toy = Toy::claiming(&[CLAIM, ALLOWS_STALE]);
        let flags = "--option local-reads=1 --recovery-limit 3s";
        run_with_restart(&toy, flags).exits(0).prints("This is expected");
        toy.replace("server.py", "if os.path.exists(FILE)", "if False");
        run_with_restart(&toy, flags).exits(1).prints("Lost write");
        toy.tribunal.call(&["check", "latest"]).exits(1).prints("Lost write");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_system_that_recovers_late_passes_with_more_time() {
    if has_program("python3") {
        let toy = refusing_for(5);
        run_with_restart(&toy, "--nodes 1 --recovery-limit 1s").exits(0).prints("and gets 30.0 s");
        assert_eq!(std::fs::read_dir(toy.tribunal.store().join("runs")).unwrap().count(), 1);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_system_that_again_does_not_recover_is_invalid() {
    if has_program("python3") {
        let toy = refusing_for(1_000);
        run_with_restart(&toy, "--nodes 1 --recovery-limit 1s")
            .exits(1)
            .prints("no operation on n1 ended ok");
        toy.tribunal.call(&["check", "latest"]).exits(1);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_crash_at_the_start_counts_only_if_another_start_works() {
    if has_program("python3") {
        let toy = Toy::claiming(&[CLAIM]);
        let marker = toy.folder.join("started");
        let once = format!(
            "if not os.path.exists({marker:?}):\n    open({marker:?}, 'w')\n    sys.exit(7)\nSTORE = "
        );
        toy.replace("server.py", "STORE = ", &once);
        toy.run("--nodes 1 --time-limit 1s").exits(1).prints("crashes at only some of its starts");
        toy.tribunal.call(&["check", "latest"]).exits(1);
        toy.replace("server.py", "if not os.path.exists", "if os.path.exists");
        toy.run("--nodes 1 --time-limit 1s").exits(3).prints("did not start");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_replicas_that_are_all_late_have_lost_nothing() {
    if has_program("python3") {
        let eventual = CLAIM.replace("linearizable", "convergent");
        for levels in [[eventual.as_str(), ""], [CLAIM, ALLOWS_STALE]] {
            let toy = Toy::claiming(&levels);
            toy.replace("server.py", "class Store:", "OLD = {}\nclass Store:");
            toy.replace("server.py", "return seen\n", "return OLD.get(key)\n");
            let later = "threading.Timer(2, lambda: OLD.update({key: self.values[key]})).start()";
            toy.replace("server.py", "[key] = value\n", &format!("[key] = value; {later}\n"));
            toy.run("--time-limit 1s --rate 100").exits(0);
        }
    }
}

/// A system that refuses all requests after its first restart, but not in a repetition of the run.
fn refusing_once() -> Toy {
    let toy = refusing_for(1_000);
    let marker = toy.folder.join("stuck");
    let once = format!(
        "* (os.path.exists(FILE) and not os.path.exists({marker:?}) \
         and bool(open({marker:?}, 'w')))"
    );
    toy.replace("server.py", "* os.path.exists(FILE)", &once);
    toy
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_system_that_once_does_not_recover_never_passes() {
    if has_program("python3") {
        let toy = refusing_once();
        run_with_restart(&toy, "--nodes 1 --recovery-limit 6s --fail-on invalid")
            .exits(2)
            .prints("the system did not recover");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_system_that_recovers_only_its_reads_is_invalid() {
    if has_program("python3") {
        let toy = refusing_for(1_000);
        toy.replace("server.py", "< UNTIL:", "< UNTIL and b'read' not in body:");
        run_with_restart(&toy, "--nodes 1 --recovery-limit 1s")
            .exits(1)
            .prints("no write ended ok");
    }
}

/// Makes the system refuse only writes. The load draws its next `cas` seconds after the heal.
fn run_with_rare_cas(toy: &Toy) -> Ended {
    toy.replace("server.py", "< UNTIL:", "< UNTIL and b'write' in body:");
    let mix = "[[workload]]\nname = 'rare-cas'\nobject = 'register'\n\
               functions = { read = 20, write = 20, cas = 1 }\n[[claim]]";
    toy.replace("system.toml", "[[claim]]", mix);
    let kill = r#"{"tribunal_schedule": 1, "faults": [{"id": 1, "family": "kill", "kind": "kill",
        "targets": {"nodes": ["n1"]}, "at": "3700ms", "lasts": "300ms"}]}"#;
    let file = toy.tribunal.file("kill.json", kill);
    let line = format!(
        "run --system {} --schedule {} --workload rare-cas --cluster virtual --seed 4 --nodes 1 \
         --time-limit 4s --rate 25 --recovery-limit 2s",
        toy.folder.display(),
        file.display()
    );
    toy.tribunal.call(&line.split_whitespace().collect::<Vec<_>>())
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_only_a_stuck_function_shows_a_need_for_more_time() {
    if has_program("python3") && has_worlds() {
        run_with_rare_cas(&refusing_once()).exits(2).prints("the repetitions recovered quickly");
        run_with_rare_cas(&refusing_for(5)).exits(0).prints("and gets 30.0 s");
    }
}
