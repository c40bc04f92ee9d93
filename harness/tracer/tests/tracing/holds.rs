//! Threads that are held at a send or a sync.

use std::net::UdpSocket;

use tribunal_tracer::{Clock, Needs};

use crate::node::{Node, Process, SYNCS, TIMEOUT, status, until};

const SENDS: Needs = Needs { clocks: false, timeouts: false, syncs: false, sends: true };

#[test]
fn the_chosen_send_of_all_processes_holds_one_thread() {
    let Some(node) = Node::new(SENDS) else { return };
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    node.control.hold_send(3);
    let (mut first, mut second) = (node.start(), node.start());
    first.ask("tcp");
    assert!(!node.control.is_send_held());
    second.tell(&format!("&udp {} 5", socket.local_addr().unwrap().port()));
    until(|| node.control.is_send_held());
    assert_eq!(second.ask("tcp"), 1);
    assert!(socket.recv(&mut [0]).is_ok() && socket.recv(&mut [0]).is_ok());
    socket.set_nonblocking(true).unwrap();
    assert!(socket.recv(&mut [0]).is_err());
    node.control.release_send();
    assert!(!node.control.is_send_held());
    assert_eq!(second.answer(), 5);
}

#[test]
fn arming_a_hold_causes_no_eintr() {
    let Some(node) = Node::new(SENDS) else { return };
    for _restart in 0..2 {
        let mut process = node.start();
        process.begin("await-input 3600000");
        let switches = || status(process.pid(), "voluntary_ctxt_switches:").parse::<u64>().unwrap();
        let before = switches();
        node.control.hold_send(1);
        until(|| switches() >= before + 2);
        assert_eq!(process.ask("tcp"), 1, "the result of epoll_wait");
        until(|| node.control.is_send_held());
        drop(process);
        node.control.release_send();
    }
}

#[test]
fn a_sync_returns_after_its_report_and_needs_no_stub() {
    let Some(node) = Node::new(SYNCS) else { return };
    let mut process = node.start();
    for _ in 0..2 {
        assert_eq!(process.ask(&format!("call {} 0", libc::SYS_syncfs)), 0);
    }
    process.ask("now 0");
    assert_eq!(node.control.readings(Clock::Wall), 0);
}

#[test]
fn a_sync_whose_report_fails_never_returns() {
    let Some(node) = Node::new(SYNCS) else { return };
    // A lookup in the directory of a process that has ended fails with ESRCH.
    let (other, mut launcher) = (node.start(), node.launcher());
    launcher.current_dir(format!("/proc/{}", other.pid()));
    let mut process = Process::start(launcher);
    drop(other);
    let tracer = status(process.pid(), "TracerPid:").parse().unwrap();
    let threads = status(tracer, "Threads:");
    process.tell(&format!("&call {} 0", libc::SYS_syncfs));
    until(|| status(tracer, "Threads:") != threads);
    (0..20).for_each(|_| process.ping());
    assert_eq!(status(process.pid(), "Threads:"), "2");
}
