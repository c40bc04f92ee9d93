//! Behaviour that only the namespace cluster has. The nodes are shell scripts.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use tribunal_cluster::{Cause, Companion, Control, NodeContext, NodeSpec, Probe};
use tribunal_history::{FaultKind, Link, LinkFault, LinkHeal, NodeId, NodeState};

use crate::prerequisites::is_met;
use crate::rig::{ClusterKind, Rig, STEP_TIMEOUT, chatter};

const IDLE: &str = "echo ready; exec tail -f /dev/null";

/// Nodes that run each script in a process; `None` if the machine refuses namespaces.
async fn scripts(shell: &'static str, scripts: &[&str]) -> Option<Rig> {
    let process = |script: &&str| Companion {
        program: shell.into(),
        args: vec!["-c".into(), (*script).into()],
        env: Vec::new(),
        ready: Probe::Line("ready".into()),
    };
    let processes: Vec<_> = scripts.iter().map(process).collect();
    let spec = move |context: &NodeContext| {
        let Companion { program, args, ready, .. } = processes[0].clone();
        let (companions, control) = (processes[1..].to_vec(), Control::None);
        NodeSpec { program, args, ready, companions, control, ..chatter(context) }
    };
    ClusterKind::namespace()?;
    Some(Rig::of(ClusterKind::NamespaceWithPorts, Box::new(spec), false, &[]).await)
}

#[tokio::test]
async fn a_node_has_its_own_name_and_processes() {
    let facts = "echo $$ $(uname -n) $(id -u) $(cat /proc/1/comm) $(grep CapEff /proc/$$/status)";
    let Some(mut rig) = scripts("sh", &[&format!("{facts} >&2; {IDLE}")]).await else { return };
    rig.install(1, FaultKind::Kill, &[2]).await;
    rig.heal(1).await;
    rig.install(2, FaultKind::Kill, &[2]).await;
    let (log, user) = (rig.log(2, "stderr.log"), nix::unistd::geteuid());
    assert_eq!(log.matches(&format!(" n2 {user} tribunal-init ")).count(), 2, "{log}");
    assert_eq!(log.contains("CapEff: 0000000000000000"), !user.is_root(), "{log}");
    if std::path::Path::new("/proc/sys/kernel/ns_last_pid").exists() {
        assert_ne!(log.lines().next(), log.lines().last(), "each start has other process ids");
    }
    rig.end().await;
}

#[tokio::test]
async fn a_daemon_is_paused_and_killed_with_its_node() {
    // The daemon is ready when its parent was reaped.
    let script = format!("setsid sh -c \"while kill -0 $$; do :; done; {IDLE}\" &");
    let Some(mut rig) = scripts("sh", &[&script]).await else { return };
    let paused = rig.install(1, FaultKind::Pause, &[1]).await;
    assert!(paused.text().contains("SIGSTOP to 1 process of n1"), "{paused:?}");
    rig.heal(1).await;
    rig.install(2, FaultKind::Kill, &[1]).await;
    rig.heal(2).await;
    assert!(rig.states.values().all(|state| *state == NodeState::Running));
    rig.end().await;
}

#[tokio::test]
async fn ends_of_servers_and_daemons_are_reported_truly() {
    let server = "mkfifo end; echo ready; read -r end <end; eval $end";
    let daemon = format!("sh -c \"while kill -0 $$; do :; done; \"'{server}' &");
    for script in [server, &daemon] {
        let Some(mut rig) = scripts("sh", &[script, IDLE]).await else { return };
        let ends =
            [("exit 0", "status 0"), ("exit 137", "status 137"), ("kill -40 $$", "signal 40")];
        for (node, (end, words)) in NodeId::all(3).zip(ends) {
            std::fs::write(rig.folder.path().join(format!("nodes/{node}/data/end")), end).unwrap();
            let (ended, state, cause, detail) = rig.next_change().await;
            assert_eq!((ended, state, cause), (node, NodeState::Down, Cause::Unasked), "{detail}");
            assert!(detail.contains(words), "{detail}");
        }
        rig.end().await;
    }
}

#[tokio::test]
async fn datagrams_arrive_outside_cuts() {
    let script = "import socket
s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('0.0.0.0', 9000)); s.settimeout(0.01)
print('ready', flush=True)
while True:
    try: print(socket.gethostbyaddr(s.recvfrom(1)[1][0])[0], flush=True)
    except socket.timeout: s.sendto(b'x', ('n1', 9000))";
    let python = std::process::Command::new("python3").arg("--version").output();
    if !is_met("TRIBUNAL_REQUIRE_PROGRAMS", python) {
        return;
    }
    let Some(mut rig) = scripts("python3", &[script]).await else { return };
    let hears = async |rig: &Rig, sender: &str| {
        let (start, by) = (rig.log(1, "stdout.log").len(), Instant::now() + STEP_TIMEOUT);
        loop {
            let heard = rig.log(1, "stdout.log").split_off(start);
            if heard.matches(sender).count() >= 30 {
                return heard;
            }
            assert!(Instant::now() < by, "n1 hears nothing from {sender}");
            sleep(Duration::from_millis(5)).await;
        }
    };
    hears(&rig, "n2").await;
    let hold = LinkFault::Hold { at_heal: LinkHeal::Deliver };
    rig.install_on(1, hold, &[Link::between(NodeId(2), NodeId(1))]).await;
    // Datagrams from before the cut may still wait.
    hears(&rig, "n3").await;
    assert!(!hears(&rig, "n3").await.contains("n2"));
    rig.heal(1).await;
    hears(&rig, "n2").await;
    rig.end().await;
}
