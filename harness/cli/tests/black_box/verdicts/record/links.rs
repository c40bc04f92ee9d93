//! Faults that a cluster cannot install as planned.

use std::net::TcpListener;
use std::os::unix::process::CommandExt;

use nix::libc;

use super::{run, stored, write_system};
use crate::support::{Ended, Tribunal, has_program};

/// Client that succeeds only if its node answers a connection with a byte.
const ASKING: &str = r#"
import socket
def change(message, answer):
    global node
    if message["type"] == "open":
        node = tuple(message["endpoint"].split(":"))
        return
    try:
        with socket.create_connection(node, 0.5) as connection:
            assert connection.recv(1)
    except (OSError, AssertionError):
        answer["type"] = "fail"
    else:
        answer["value"] = f"{os.getpid()} {message['id']}"
"#;

/// Server whose nodes answer only after `reaches_first()`.
const FORWARDING: &str = r#"
first = (sys.argv[2].split(":")[0], int(port))
with socket.create_server((host, int(port))) as listener:
    while True:
        with listener.accept()[0] as connection:
            try:
                if os.environ["TRIBUNAL_NODE"] == "n1" or reaches_first():
                    connection.send(b"y")
            except OSError:
                pass
"#;

const PARTITION: &str = "--workload unique-ids --nodes 3 --concurrency 3 --rate 20 \
                         --nemesis partition --time-limit 2s --recovery-limit 1s";

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_run_that_needs_udp_through_the_proxies_says_so() {
    if !has_program("python3") {
        return;
    }
    let udp = r#"
import threading
inbox = socket.socket(type=socket.SOCK_DGRAM)
inbox.bind((host, int(port)))
def echo():
    while True:
        inbox.sendto(*inbox.recvfrom(1))
threading.Thread(target=echo, daemon=True).start()
def reaches_first():
    with socket.socket(type=socket.SOCK_DGRAM) as out:
        out.settimeout(0.2)
        out.connect(first)
        out.send(b"?")
        return out.recv(1)
"#;
    let tribunal = Tribunal::new();
    write_system(&tribunal, ("", &format!("{udp}{FORWARDING}")), ("", ASKING));
    let ended = Ended::of(&mut run(&tribunal, PARTITION)).exits(2).prints("the nodes use UDP");
    assert!(!ended.stdout.contains("raise --"), "{}", ended.stdout);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_server_that_hides_its_sockets_is_named_as_the_cause() {
    if !has_program("python3") {
        return;
    }
    // A change of user has the same effect as this call of `PR_SET_DUMPABLE`, but needs root.
    let hidden = r#"
import ctypes
ctypes.CDLL(None).prctl(4, 0, 0, 0, 0)
def reaches_first():
    with socket.create_connection(first, 0.2) as out:
        return out.recv(1)
"#;
    let tribunal = Tribunal::new();
    write_system(&tribunal, ("", &format!("{hidden}{FORWARDING}")), ("", ASKING));
    let mut command = run(&tribunal, PARTITION);
    let as_in_a_container = || {
        const CAP_SYS_PTRACE: libc::c_ulong = 19;
        // SAFETY: the call has no pointers. It fails for other users than root, who lack the
        // capability anyway.
        unsafe { libc::prctl(libc::PR_CAPBSET_DROP, CAP_SYS_PTRACE) };
        Ok(())
    };
    // SAFETY: the closure only calls `prctl`, which is safe between fork and exec.
    unsafe { command.pre_exec(as_in_a_container) };
    let ended = Ended::of(&mut command).exits(2).prints("CAP_SYS_PTRACE");
    assert!(!ended.stdout.contains("raise --"), "{}", ended.stdout);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_faults_go_to_the_node_that_has_commands() {
    if !has_program("python3") {
        return;
    }
    let listeners = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let commands = "pause = ['true']\nresume = ['true']";
    let ids = "def change(message, answer): answer['value'] = f\"{os.getpid()} {message['id']}\"";
    for commanded in [0, 2] {
        let tribunal = Tribunal::new();
        write_system(&tribunal, ("", ""), ("", ids));
        let mut system = "name = 'theirs'\nworkloads = ['unique-ids']\n\
                          client = { program = 'python3', args = ['{here}/client.py'] }\n"
            .to_owned();
        for (index, listener) in listeners.iter().enumerate() {
            let commands = if index == commanded { commands } else { "" };
            let address = listener.local_addr().unwrap();
            system += &format!("[[node]]\naddress = '{address}'\n{commands}\n");
        }
        tribunal.file("system.toml", &system);
        // These commands do nothing, so the run proves nothing.
        let flags = "--workload unique-ids --nemesis pause --time-limit 2s --concurrency 3";
        Ended::of(&mut run(&tribunal, flags)).exits(2).prints("the nodes kept answering");
        assert!(!stored(&tribunal, "faults.jsonl").contains("skipped"));
        assert!(
            stored(&tribunal, &format!("nodes/n{}/stderr.log", commanded + 1)).contains("$ true")
        );
        let folder = tribunal.store().with_file_name("").display().to_string();
        let default = ["run", "--system", &folder, "--workload", "unique-ids", "--dry-run"];
        tribunal.call(&default).exits(0).prints(": pause on ");
    }
}
