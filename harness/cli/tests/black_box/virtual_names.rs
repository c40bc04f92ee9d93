//! Devices, temporary folders, sockets and dates of the nodes in a virtual world.

use std::fs;
use std::process::Command;
use std::time::UNIX_EPOCH;

use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

const SYSTEM: &str = r#"
name = "names"
nodes = { min = 2, max = 2, default = 2 }
ports = { unused = 7000 }

[[process]]
program = "python3"
args = ["-Su", "{here}/node.py", "{node}", "{here}", "{run}"]
ready = { line = "done" }

[[step]]
name = "client"
when = "ready"
outside = true
run = ["python3", "-S", "{here}/client.py"]

[[command]]
run = ["sleep", "2"]
"#;

const IMPORTS: &str = "import ctypes, fcntl, os, pathlib, socket, sys, tempfile, time\n";

/// Two nodes that run a script, and a program of the clients that runs another afterwards.
struct Nodes(Tribunal);

impl Nodes {
    /// The script of the nodes knows `node`, `here` and `run`. That of n2 begins 2 s later.
    fn new(script: &str, client: &str) -> Option<Nodes> {
        let tribunal = Tribunal::new();
        let start = "node, here, run = sys.argv[1:]; time.sleep(2 * (node == 'n2'))";
        tribunal
            .file("node.py", &format!("{IMPORTS}{start}\n{script}\nprint('done'); time.sleep(99)"));
        tribunal.file("client.py", &format!("{IMPORTS}{client}"));
        (has_worlds() && has_program("python3")).then_some(Nodes(tribunal))
    }

    fn command(&self, flags: &str) -> Command {
        let system = self.0.file("system.toml", SYSTEM);
        let mut command =
            self.0.command(&["run", "--system", system.parent().unwrap().to_str().unwrap()]);
        let fixed = "--cluster virtual --nemesis none --time-limit 7s";
        command.args(fixed.split(' ').chain(flags.split(' ')));
        command
    }

    fn run(&self, flags: &str) -> Ended {
        Ended::of(&mut self.command(flags))
    }

    /// Output of each node before it was done.
    fn printed(&self) -> [String; 2] {
        ["n1", "n2"].map(|node| {
            let log = self.0.store().join(format!("latest/nodes/{node}/stdout.log"));
            fs::read_to_string(log).unwrap().replace("done\n", "").trim().to_owned()
        })
    }
}

#[test]
fn a_node_has_a_device_with_its_address_alone() {
    let script = "print(sorted(it[1] for it in socket.if_nameindex()), \
                  os.popen('ip -4 -br address show eth0').read().split()[1:], \
                  socket.getaddrinfo('n1', 1, socket.AF_INET, flags=socket.AI_ADDRCONFIG)[0][4][0])";
    let Some(nodes) = Nodes::new(script, "").filter(|_| has_program("ip")) else { return };
    nodes.run("--seed 1 --verify").exits(0);
    let expected =
        [11, 12].map(|it| format!("['eth0', 'lo'] ['UP', '127.255.0.{it}/24'] 127.255.0.11"));
    assert_eq!(nodes.printed(), expected);
}

#[test]
fn each_node_has_its_own_folders_sockets_and_keys() {
    let script = "
folders = [tempfile.gettempdir(), '/var' + tempfile.gettempdir(), os.path.join('/dev', 'shm')]
files = [open(os.path.join(it, 'lock'), 'x') for it in folders]
server = socket.socket(socket.AF_UNIX); server.bind(b'\\0admin')
print([len(os.listdir(it)) for it in folders[1:]], ctypes.CDLL(None).shmget(7, 1, 0o3600))";
    let Some(nodes) = Nodes::new(script, "") else { return };
    let ended = nodes.run("--seed 1 --verify").exits(0);
    assert!(!ended.stdout.contains("Gaps"), "{ended:?}");
    assert_eq!(nodes.printed(), ["[1, 1] 0"; 2]);
}

#[test]
fn a_node_that_overwrites_a_named_file_has_its_own() {
    let script = "file = pathlib.Path('/tmp/mine'); file.write_text(node)
time.sleep(4); print(file.read_text())";
    let Some(nodes) = Nodes::new(script, "") else { return };
    nodes.run("--seed 1").exits(0);
    assert_eq!(nodes.printed(), ["n1", "n2"]);
}

#[test]
fn nodes_that_rely_on_a_named_file_share_it_and_are_named() {
    let script = "
os.makedirs('/tmp/keys', exist_ok=True); open('/tmp/keys/' + node, 'w')
lock = open('/tmp/leader', 'a')
try: fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB); print('leads')
except OSError: print('follows'); os.unlink('/tmp/leader')
time.sleep(4); print(sorted(os.listdir('/tmp/keys')), os.path.exists('/tmp/leader'))";
    let Some(nodes) = Nodes::new(script, "") else { return };
    nodes.run("--seed 1 --verify").exits(0).prints("shared by nodes: /tmp/leader (n1, n2).");
    assert_eq!(nodes.printed(), ["leads", "follows"].map(|it| format!("{it}\n['n1', 'n2'] False")));
}

#[test]
fn a_file_of_the_machine_that_two_nodes_use_is_named() {
    let Some(nodes) = Nodes::new("print(node, file=open(here + '/_log', 'a'))", "") else { return };
    nodes.run("--seed 1").exits(0).prints("/_log (n1, n2).");
}

#[test]
fn a_lock_of_a_shell_is_one_for_all_nodes() {
    let script = "print(os.system('exec 9>/tmp/lock; flock -n 9 && (sleep 99 &)') == 0)";
    let Some(nodes) = Nodes::new(script, "").filter(|_| has_program("flock")) else { return };
    nodes.run("--seed 1").exits(0);
    assert_eq!(nodes.printed(), ["True", "False"]);
}

#[test]
fn a_file_that_only_another_node_has_is_named() {
    let script = "path = os.path.join(tempfile.gettempdir(), 'token')
open(path, 'w') if node == 'n1' else ctypes.CDLL(None).open(path.encode(), 0)";
    let Some(nodes) = Nodes::new(script, "") else { return };
    nodes.run("--seed 1").exits(0).prints("refused: /tmp/token of another node");
}

#[test]
fn a_folder_of_an_earlier_run_is_named_unless_it_is_removed() {
    for (start, is_named) in [("", true), ("os.system('rm -rf ' + path); ", false)] {
        let script =
            format!("path = f'{{here}}/_{{run}}{{node}}'; {start}os.makedirs(path, exist_ok=True)");
        let Some(nodes) = Nodes::new(&script, "") else { return };
        let [first, second] =
            [(); 2].map(|()| nodes.run("--seed 1").exits(0).stdout.contains("left by"));
        assert_eq!((first, second), (false, is_named));
    }
}

#[test]
fn the_clients_reach_the_sockets_of_a_node() {
    let names = "names = lambda node: [os.path.join(tempfile.gettempdir(), node), '\\0' + node]\n";
    let script = "servers = [socket.socket(socket.AF_UNIX) for _ in range(2)]
for server, name in zip(servers, names(node)): server.bind(name); server.listen()";
    let client = "for name in names('n2'): socket.socket(socket.AF_UNIX).connect(name)";
    let Some(nodes) = Nodes::new(&[names, script].concat(), &[names, client].concat()) else {
        return;
    };
    nodes.run("--seed 1 --verify").exits(0);
}

#[test]
fn only_an_abstract_name_with_its_node_leads_to_another() {
    let script = "servers = [socket.socket(socket.AF_UNIX) for _ in range(2)]
for server, name in zip(servers, ['\\0admin', '\\0admin-n1']):
    if node == 'n1': server.bind(name); server.listen()
    else: print(server.connect_ex(name) == 0)";
    let Some(nodes) = Nodes::new(script, "") else { return };
    nodes.run("--seed 1").prints("an abstract Unix socket of another node (n2)");
    assert_eq!(nodes.printed()[1], "False\nTrue");
}

#[test]
fn a_file_of_an_earlier_run_with_this_seed_excuses_a_crash() {
    let script = "
file = open(f'{here}/_{run}-{node}', 'a+'); file.seek(0); is_used = file.read(); file.write('x')
file.close()
if is_used: print('done'); time.sleep(2.5 if node == 'n1' else 99); os.abort()";
    let Some(nodes) = Nodes::new(script, "") else { return };
    nodes.run("--seed 1").exits(0);
    nodes.run("--seed 2").exits(0);
    nodes
        .run("--seed 1 --recovery-limit 1s")
        .exits(2)
        .prints("left by an earlier run with this seed");
}

/// Bytes that give a certificate a life from 2020 to 2029.
const VALIDITY: &str = "\x30\x1e\x17\x0d200304050000Z\x17\x0d291231000000Z";

#[test]
fn the_date_follows_a_certificate_also_in_a_replay() {
    let Some(nodes) = Nodes::new("print(int(time.time()))", "") else { return };
    nodes.run("--seed 1").exits(0);
    assert_eq!(nodes.printed()[0], "1893456000");
    let path = nodes.0.file(".ca.der", VALIDITY);
    nodes.run("--seed 1").exits(0);
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs();
    assert!((now..now + 2 * 86_400).contains(&nodes.printed()[0].parse().unwrap()));
    fs::remove_file(&path).unwrap();
    nodes.0.call(&["replay", "--system", path.parent().unwrap().to_str().unwrap()]).exits(0);
}

#[test]
fn a_certificate_that_expires_only_in_the_world_is_named() {
    let script = format!("open('ca.der', 'w').write({VALIDITY:?}); open('ca.der')");
    let script = script.replace("\\u{1e}", "\\x1e").replace("\\u{17}", "\\x17");
    let Some(nodes) = Nodes::new(&script, "") else { return };
    nodes
        .run("--seed 1")
        .prints("not valid at the world's date: /run/tribunal/nodes/n1/data/ca.der");
}

#[test]
fn a_lent_folder_behaves_like_one_of_its_own() {
    let script = "
if node == 'n1':
    os.mkdir('/tmp/spool'); os.chdir('/tmp/spool'); open('/tmp/dump-n1', 'w'); time.sleep(3)
else: open('/tmp/new', 'w'); os.rename('/tmp/new', '/tmp/spool/mail'); os.chdir('/tmp/spool')
print(os.getcwd(), os.listdir(), os.path.islink('/tmp/spool'))";
    let client = "assert 'dump-n1' in os.listdir(tempfile.gettempdir())";
    let Some(nodes) = Nodes::new(script, client) else { return };
    nodes.run("--seed 1 --verify").exits(0);
    assert_eq!(nodes.printed(), ["/tmp/spool ['mail'] False"; 2]);
}

#[test]
fn a_crash_at_the_start_counts_if_another_seed_starts() {
    let Some(nodes) = Nodes::new("assert node == 'n1' or os.urandom(1)[0] < 128", "") else {
        return;
    };
    let mut runs = (1..=12).map(|seed| nodes.run(&format!("--seed {seed}")));
    assert!(runs.any(|it| it.stdout.contains("n2 crashes at only some of its starts")));
    Nodes::new("assert node == 'n1'", "").unwrap().run("--seed 1").exits(3);
}

#[test]
fn a_verbose_run_names_the_program_that_computes() {
    let Some(nodes) = Nodes::new("node == 'n2' and sum(range(20_000_000))", "") else { return };
    let ended = nodes.run("--seed 1 -v").exits(0);
    let line = ended.stdout.lines().find(|line| line.starts_with("  processor ")).unwrap();
    let place = |node| line.find(&format!(" on {node}: ")).unwrap_or(usize::MAX);
    assert!(place("n2") < place("n1"), "{line}");
}

#[test]
fn a_crash_after_a_recorded_delay_is_in_doubt() {
    let script = "print('done'); time.sleep(2.2 if node == 'n1' else 99); began = time.monotonic()
import select; files = select.poll()
for _ in range(60_000): files.poll(0); time.monotonic() > began + 5 and os.abort()";
    let Some(nodes) = Nodes::new(script, "") else { return };
    let ended = nodes.run("--seed 1 --recovery-limit 1s");
    ended.exits(2).prints(" on n1 for ").prints("because it polled");
}
