//! Relative timeouts.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_tracer::Clock::{Monotonic, Wall};
use tribunal_tracer::Needs;

use crate::node::{ALL, HOUR, Node, Process, SECOND, may_copy_descriptors, status, until};

const SHORT: i64 = SECOND / 100;

fn kinds() -> impl Iterator<Item = &'static str> {
    let calls = "poll ppoll select pselect epoll pwait pwait2 nanosleep sleep futex signal \
                 semaphore events";
    calls.split(' ').chain(may_copy_descriptors().then_some("timerfd"))
}

/// Makes a change, and waits until the node's one wait has followed it.
fn followed(node: &Node, change: impl FnOnce()) {
    let before = node.control.translated();
    change();
    until(|| node.control.translated() > before);
}

fn signal_tracer(process: &Process, signal: Signal) {
    kill(Pid::from_raw(status(process.pid(), "TracerPid:").parse().unwrap()), signal).unwrap();
}

#[test]
fn timeouts_pass_at_the_rate_of_the_clock() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    // The answer is awaited for less than 40 s.
    for (ppm, duration) in [(-500_000, SHORT), (i32::MAX, 40 * SECOND)] {
        node.control.set_rate(Monotonic, ppm);
        for kind in kinds() {
            assert!(process.ask(&format!("{kind} {duration}")) >= 0, "{kind} ended early");
        }
    }
    assert_eq!(node.control.gaps(), []);
}

#[test]
fn timeouts_in_progress_follow_drift_and_jumps() {
    let Some(node) = Node::new(ALL) else { return };
    let (mut process, control) = (node.start(), &node.control);
    for kind in kinds() {
        control.set_rate(Monotonic, 0);
        process.begin(&format!("{kind} {}", 2 * HOUR));
        control.jump(Wall, 3 * HOUR);
        followed(&node, || control.set_rate(Monotonic, -500_000));
        followed(&node, || control.jump(Monotonic, HOUR));
        control.jump(Monotonic, HOUR - SHORT);
        assert!(process.answer() >= 0, "{kind} ended early");
    }
    assert_eq!(control.gaps(), []);
}

#[test]
fn a_timeout_is_not_early_if_the_tracer_is_late() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    process.begin(&format!("select {}", 2 * SECOND));
    signal_tracer(&process, Signal::SIGSTOP);
    node.control.set_rate(Monotonic, -900_000);
    until(|| status(process.pid(), "State:").starts_with('t'));
    signal_tracer(&process, Signal::SIGCONT);
    assert!(process.answer() >= 0);
}

#[test]
fn a_handler_ends_a_timeout_and_gets_the_remainder() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.set_rate(Monotonic, -500_000);
    let mut process = node.start();
    process.ask(&format!("handle {}", libc::SIGUSR1));
    // The second call from the same place must not inherit the deadline of the first.
    for call in [libc::SYS_nanosleep, libc::SYS_nanosleep, libc::SYS_select, libc::SYS_pselect6] {
        process.begin(&format!("remainder {call} 7200"));
        followed(&node, || node.control.jump(Monotonic, HOUR));
        process.signal(Signal::SIGUSR1);
        assert!((3500..3600).contains(&process.answer()));
    }
}

#[test]
fn a_signal_without_a_handler_keeps_the_deadline() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    process.begin(&format!("epoll {}", 2 * HOUR));
    followed(&node, || node.control.jump(Monotonic, HOUR));
    followed(&node, || process.signal(Signal::SIGURG));
    node.control.jump(Monotonic, HOUR);
    assert!(process.answer() >= 0);
}

#[test]
fn alarms_and_socket_timeouts_are_gaps_only_if_early() {
    for kind in ["alarm", "socket"] {
        let Some(node) = Node::new(ALL) else { return };
        let mut process = node.start();
        for ppm in [0, 500_000, -500_000] {
            node.control.set_rate(Monotonic, ppm);
            process.ask(&format!("{kind} {SHORT}"));
            // The tracer looks at its timers before it handles a call.
            process.ask("direct 1");
            assert_eq!(node.has_gap(kind), ppm < 0, "{kind} at {ppm}");
        }
    }
}

#[test]
fn an_alarm_that_does_not_ring_is_no_gap() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.set_rate(Monotonic, -500_000);
    let mut process = node.start();
    process.ask(&format!("call {} 3600", libc::SYS_alarm));
    process.ask("direct 1");
    assert_eq!(node.control.gaps(), []);
}

#[test]
fn waits_that_no_fault_can_change_need_no_tracer() {
    for timeouts in [false, true] {
        let Some(node) = Node::new(Needs { timeouts, ..ALL }) else { return };
        let mut process = node.start();
        signal_tracer(&process, Signal::SIGSTOP);
        let kinds = if timeouts { &["poll", "epoll"][..] } else { &["poll", "sleep", "futex"] };
        for kind in kinds {
            process.ask(&format!("{kind} {}", if timeouts { 0 } else { SHORT }));
        }
        process.begin("await-input -1");
        signal_tracer(&process, Signal::SIGCONT);
    }
}

#[test]
fn a_periodic_timerfd_counts_the_ticks_of_a_jump() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    let timer = process.ask("hourly 1");
    for (half_hours, ticks) in [(181, 90), (3, 2)] {
        node.control.jump(Monotonic, half_hours * HOUR / 2);
        // Linux has this file if it can set ticks.
        if !may_copy_descriptors() || !std::fs::exists("/proc/self/timers").unwrap() {
            return until(|| node.has_gap("timerfd"));
        }
        assert_eq!(process.ask(&format!("ticks {timer}")), ticks);
    }
    assert!(!node.has_gap("timerfd"));
}

#[test]
fn a_timerfd_tells_its_remainder_by_the_clock_of_the_node() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.set_rate(Monotonic, 700_001);
    let mut process = node.start();
    let timer = process.ask("hourly 1");
    for command in ["left", "suspend"] {
        let seconds = process.ask(&format!("{command} {timer}"));
        assert!((3400..=3600).contains(&seconds), "{command}: {seconds}");
    }
}
